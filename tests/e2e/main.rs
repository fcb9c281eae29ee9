//! The whole program from outside: the real binary, run as a person or a script runs it. One binary for all of these
//! tests; a test of its own finds files that are forgotten here.

#![cfg(test)]

mod bad_input;
mod broken;
mod ci;
mod cilium;
mod cli;
mod comments;
mod examples;
mod fmt;
mod fuzz;
mod gitea;
mod habits;
mod hosts;
mod kubernetes;
mod released;
mod secrets;
mod shares;
mod support;
mod systems;
mod talos;
mod testing;
mod tidy;
mod tools;
mod way_back;
