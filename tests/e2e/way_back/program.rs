//! Random programs with the real binary: applies, kills, lost states, owners that upgrade, and things that are made anew.
//! After the destroy, a stranger sees what the owner left. `TUNE_SEED` plays another one.

use std::fs;
use std::process::Stdio;

use super::{APPLY, DESTROY};
use crate::kubernetes::wait_until;
use crate::secrets::run;
use crate::systems::{System, on_every_system};

#[derive(Debug, Clone, Copy)]
enum Act {
    Apply,
    Kill,
    LoseState,
    Upgrade,
    MakeAnew,
    Destroy,
}

/// Returns every act once, in an order of the seed's.
fn shuffled(mut seed: u64) -> Vec<Act> {
    let mut acts = vec![Act::Apply, Act::Kill, Act::LoseState, Act::Upgrade, Act::MakeAnew, Act::Destroy];
    acts.sort_by_cached_key(|_| {
        seed = seed.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        seed >> 33
    });
    acts
}

fn any_program(system: &dyn System) {
    let seed: u64 = std::env::var("TUNE_SEED").map_or(0, |seed| seed.parse().unwrap());
    let acts = shuffled(system.name().bytes().fold(seed, |seed, byte| seed.wrapping_mul(31) ^ u64::from(byte)));
    system.make_anew("first");
    let mut before = system.in_sight();
    let mut project = system.project("nonsensitive(var.it)", "");
    for (turn, act) in [Act::Apply].into_iter().chain(acts).chain([Act::Destroy]).enumerate() {
        println!("{act:?}");
        let value = format!("ours{turn}");
        project = project.variable("TUNE_VAR_it", &value);
        match act {
            Act::Apply => {}
            Act::Kill => {
                let mut child = project.command().args(APPLY.split(' ')).stdout(Stdio::null()).spawn().unwrap();
                wait_until("it is about to write", || system.ledger().contains(&value));
                child.kill().unwrap();
                child.wait().unwrap();
            }
            Act::LoseState => fs::remove_dir_all(project.path().join(".tune")).unwrap(),
            Act::Upgrade => system.upgrade(&before.0),
            Act::MakeAnew => {
                let is_machine = system.make_anew("second");
                before = system.in_sight();
                if is_machine {
                    assert!(run(&project, DESTROY, 1).contains("another machine answers"));
                    run(&project, &format!("state rm {}", run(&project, "state list", 0)), 0);
                }
            }
            Act::Destroy => {
                run(&project, DESTROY, 0);
                assert_eq!(system.in_sight(), before);
            }
        }
        if turn <= 6 {
            run(&project, APPLY, 0);
            assert_eq!(system.value(), value);
        }
    }
}

on_every_system!(any_program);
