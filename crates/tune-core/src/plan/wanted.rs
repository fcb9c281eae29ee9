//! What the configuration claims: every resource's desired items, with overlaps found before anything is read.

use std::collections::{BTreeMap, BTreeSet};

use super::{CLAIMED_TWICE, Mistake, NO_SUCH_ADDRESS, Operation, Plan, Related, Request, secrets};
use crate::address::Address;
use crate::contract::{self, Desired, DesiredItem, Kind, Kinds, NOT_A_HOST, no_shell};
use crate::graph;
use crate::item::ItemKey;
use crate::ledger::{Ledger, LedgerEntry};
use crate::path::AttributePath;
use crate::problem::Problem;
use crate::resource::{Host, Resource, Transport};
use crate::state::State;

/// What the selected part of a configuration wants.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Wanted {
    /// Desired items by resource; empty when desired values come from the record.
    pub desired: BTreeMap<Address, Desired>,
    /// Every resource that the selection covers, those of the state included.
    pub selected: BTreeSet<Address>,
    /// Every item that any resource of the configuration wants, selected or not, with that resource.
    pub claimed: BTreeMap<(Address, String, ItemKey), Address>,
    /// Whether nothing was remembered before the hosts were asked: the state is new, or lost, or somewhere else.
    pub afresh: bool,
    /// By host, what only its own ledger names.
    pub heard: BTreeMap<Address, BTreeSet<(String, ItemKey)>>,
    /// The states of other folders that have applied just what is written here: copies of one configuration.
    pub copies: BTreeSet<String>,
    /// By API, the objects that are not the recorded ones any more.
    pub made_anew: BTreeMap<Address, BTreeSet<String>>,
    /// Resources that stand for a guest and that are no part of the plan. Where a machine goes down, it counts all the
    /// same which of them run on it. One that only the state remembers has no desired items here.
    pub bystanders: BTreeMap<Address, Option<Desired>>,
    /// Whether the bystanders are asked where they run.
    pub asks_bystanders: bool,
    /// Hosts that go down with a machine, and of which nothing is wanted but who they are: one may run `tune`.
    pub strangers: BTreeSet<Address>,
}

impl Wanted {
    /// Returns the same for a request of which only what is remembered differs.
    pub fn renewed(self, request: &Request<'_>) -> Result<Self, Vec<Mistake>> {
        let Self { afresh, heard, copies, made_anew, asks_bystanders, strangers, .. } = self;
        Ok(Self { afresh, heard, copies, made_anew, asks_bystanders, strangers, ..wanted(request)? })
    }

    /// Returns whether every host of the configuration is asked, also where nothing is wanted or remembered: its ledger may
    /// know more.
    pub(super) fn asks_everywhere(&self, request: &Request<'_>) -> bool {
        self.afresh || (*request.operation == Operation::Destroy && request.selection.target.is_empty())
    }

    /// Returns whether the configuration asks for what a ledger names, under the name that it has there.
    pub(super) fn asks_for(&self, host: &Address, (kind, key): &(String, ItemKey), entry: &LedgerEntry) -> bool {
        let owner = self.claimed.get(&(host.clone(), kind.clone(), key.clone()));
        owner.is_some_and(|owner| owner.to_string() == entry.address)
    }

    /// Returns whether the configuration asks for all that a ledger names, under the same names and with the same values.
    pub(super) fn asks_for_all(&self, request: &Request<'_>, host: &Address, ledger: &Ledger) -> bool {
        if !ledger.entries.iter().all(|(key, entry)| self.asks_for(host, key, entry)) {
            return false;
        }
        let owners: BTreeSet<Address> =
            ledger.entries.values().filter_map(|entry| entry.address.parse().ok()).collect();
        let resources =
            owners.into_iter().filter_map(|it| Some((it.clone(), request.resources.get(&it)?.clone()))).collect();
        items(request.kinds, request.hosts, &resources).unwrap_or_default().iter().all(|(address, desired)| {
            let kind = desired.kind_of_items(&address.kind);
            desired.items.iter().all(|item| {
                let mut ours =
                    ledger.entries.get(&(kind.to_owned(), item.key.clone())).into_iter().flat_map(|it| &it.ours);
                ours.any(|ours| request.kinds.get(kind).is_some_and(|kind| kind.same(&item.key, ours, &item.want)))
            })
        })
    }

    /// Has those asked from now on that a plan shows to matter too: where a machine goes down, the bystanders, and then
    /// who runs on it. Returns whether that makes a difference.
    pub fn ask_more(&mut self, request: &Request<'_>, plan: &Plan) -> bool {
        if !plan.takes_machines_down() {
            return false;
        }
        if !std::mem::replace(&mut self.asks_bystanders, true) && !self.bystanders.is_empty() {
            return true;
        }
        let known: BTreeSet<&Address> = plan.hosts.values().map(|planned| &planned.host.address).collect();
        let down = plan.members().flat_map(|member| &member.down).filter(|host| request.hosts.contains_key(*host));
        let strangers: Vec<&Address> = down.filter(|host| !known.contains(*host)).collect();
        let before = self.strangers.len();
        if request.rolling.controller.is_some() {
            self.strangers.extend(strangers.into_iter().cloned());
        }
        self.strangers.len() > before
    }

    /// Returns the bystanders that are asked.
    pub(super) fn asked_bystanders(&self) -> impl Iterator<Item = (&Address, Option<&Desired>)> {
        let asked = self.bystanders.iter().filter(|_| self.asks_bystanders);
        asked.map(|(address, desired)| (address, desired.as_ref()))
    }

    /// Returns whether what is recorded for a resource is asked for.
    pub(super) fn asks_recorded(&self, owner: &Address) -> bool {
        self.selected.contains(owner) || (self.asks_bystanders && self.bystanders.get(owner) == Some(&None))
    }
}

/// Returns what is wanted, or every mistake in the resources' attributes and every item that two resources claim.
pub fn wanted(request: &Request<'_>) -> Result<Wanted, Vec<Mistake>> {
    let all = items(request.kinds, request.hosts, request.resources)?;
    // How a secret is written must not stand in the way back.
    if *request.operation == Operation::Apply {
        refuse(secrets::in_the_clear(request.kinds, request.resources, &all, request.state))?;
    }
    let selected = selected(request)?;
    let is_wanted = |address: &Address| *request.operation == Operation::Apply && selected.contains(address);
    let bystanders = bystanders(request, &all, is_wanted);
    let claim = |(address, desired): (&Address, &Desired)| -> Vec<((Address, String, ItemKey), Address)> {
        let kind = desired.kind_of_items(&address.kind);
        let claim = |item: &DesiredItem| (desired.host.clone(), kind.to_owned(), item.key.clone());
        desired.items.iter().map(|item| (claim(item), address.clone())).collect()
    };
    let claimed = all.iter().flat_map(claim).collect();
    let wanted =
        Wanted { selected, claimed, bystanders, afresh: request.state.lineage.is_empty(), ..Wanted::default() };
    if *request.operation != Operation::Apply {
        return Ok(wanted);
    }
    let desired = all.into_iter().filter(|(address, _)| wanted.selected.contains(address)).collect();
    Ok(Wanted { desired, ..wanted })
}

/// Guests whose resources are not planned from the configuration. One that left it is asked by what is recorded.
fn bystanders(
    request: &Request<'_>,
    all: &BTreeMap<Address, Desired>,
    is_wanted: impl Fn(&Address) -> bool,
) -> BTreeMap<Address, Option<Desired>> {
    let configured = all.iter().filter(|(address, desired)| desired.guest.is_some() && !is_wanted(address));
    let recorded = request.state.resources.iter();
    let recorded = recorded.filter(|(address, record)| record.guest.is_some() && !all.contains_key(*address));
    let recorded = recorded.map(|(address, _)| (address.clone(), None));
    configured.map(|(address, desired)| (address.clone(), Some(desired.clone()))).chain(recorded).collect()
}

/// Returns every resource's desired items, or all mistakes; this is what `validate` checks as well.
pub fn desired(
    kinds: &Kinds,
    hosts: &BTreeMap<Address, Host>,
    resources: &BTreeMap<Address, Resource>,
) -> Result<BTreeMap<Address, Desired>, Vec<Mistake>> {
    let all = items(kinds, hosts, resources)?;
    refuse(secrets::in_the_clear(kinds, resources, &all, &State::default()))?;
    Ok(all)
}

fn refuse(mistakes: Vec<Mistake>) -> Result<(), Vec<Mistake>> {
    if mistakes.is_empty() { Ok(()) } else { Err(mistakes) }
}

fn items(
    kinds: &Kinds,
    hosts: &BTreeMap<Address, Host>,
    resources: &BTreeMap<Address, Resource>,
) -> Result<BTreeMap<Address, Desired>, Vec<Mistake>> {
    let mut desired = BTreeMap::new();
    let mut mistakes = Vec::new();
    for (address, resource) in resources {
        let kind = kinds.get(address.kind.as_str()).expect("the configuration was checked against these kinds");
        let here = kind.desired(resource).and_then(|wanted| match hosts.get(&wanted.host) {
            Some(host) => on_host(kinds, &**kind, host, wanted),
            None => Ok(wanted),
        });
        match here {
            Ok(wanted) => {
                desired.insert(address.clone(), wanted);
            }
            Err(problems) => {
                let mistake = |problem| Mistake { address: address.clone(), problem, related: None };
                mistakes.extend(problems.into_iter().map(mistake));
            }
        }
    }
    mistakes.extend(overlaps(kinds, &desired));
    refuse(mistakes).map(|()| desired)
}

/// Returns what a resource wants on this host, which depends on how the host is reached.
fn on_host(kinds: &Kinds, kind: &dyn Kind, host: &Host, wanted: Desired) -> Result<Desired, Vec<Problem>> {
    let name = kind.schema().kind;
    match (kind.connection(), host.transport.registered()) {
        (own, there) if own == there => Ok(wanted),
        (Some(own), _) => {
            let message = format!("a `{name}` needs a host with `connection = \"{own}\"`");
            let label = format!("`{}` is reached in another way", host.address);
            Err(vec![Problem::new(NOT_A_HOST, AttributePath::attribute("host"), message, label)])
        }
        (None, _) => {
            let judge = judge_on(kinds, name, &host.transport).ok_or_else(|| vec![no_shell(name)])?;
            judge.translate(name, wanted)
        }
    }
}

/// Returns the kind that knows what a change of a resource of the kind `name` does on a host: its own, unless the host is
/// reached in a way that another kind is for.
pub(super) fn judge_on<'k>(kinds: &'k Kinds, name: &str, transport: &Transport) -> Option<&'k dyn Kind> {
    let own = kinds.get(name).map(|kind| &**kind);
    let there = transport.registered();
    if own.is_some_and(|own| own.connection() == there) {
        return own;
    }
    there.map_or(own, |_| kinds.values().find(|kind| kind.connection() == there).map(|kind| &**kind))
}

fn overlaps(kinds: &Kinds, desired: &BTreeMap<Address, Desired>) -> Vec<Mistake> {
    let mut owners: BTreeMap<(&Address, &str, &ItemKey), (&Address, &AttributePath)> = BTreeMap::new();
    let mut mistakes = Vec::new();
    for (address, resource) in desired {
        let kind = resource.kind_of_items(&address.kind);
        for item in &resource.items {
            let claim = (&resource.host, kind, &item.key);
            let Some((first, path)) = owners.get(&claim) else {
                owners.insert(claim, (address, &item.path));
                continue;
            };
            let label = contract::label(kinds, kind, &item.key);
            mistakes.push(Mistake {
                address: address.clone(),
                problem: Problem::new(
                    CLAIMED_TWICE,
                    item.path.clone(),
                    format!("`{label}` on `{}` is managed by two resources, `{first}` and `{address}`", resource.host),
                    "managed here as well",
                )
                .with_help(if address.block() == first.block() {
                    "let each instance manage something else, or write one resource without `count` and `for_each`"
                } else {
                    "manage it in one resource only"
                }),
                related: Some(Related {
                    address: (*first).clone(),
                    path: (*path).clone(),
                    label: "first managed here".to_owned(),
                }),
            });
        }
    }
    mistakes
}

/// Terraform's rules: `-target` brings along what its resources depend on, `-exclude` what depends on them.
fn selected(request: &Request<'_>) -> Result<BTreeSet<Address>, Vec<Mistake>> {
    let mut depends_on: BTreeMap<Address, BTreeSet<Address>> = BTreeMap::new();
    for (address, record) in &request.state.resources {
        depends_on.insert(address.clone(), record.depends_on.clone());
    }
    for (address, resource) in request.resources {
        depends_on.insert(address.clone(), resource.depends_on.clone());
    }
    let selection = request.selection;
    let mistakes: Vec<Mistake> = [&selection.target, &selection.exclude, &selection.overwrite_drift]
        .into_iter()
        .flatten()
        .filter(|wanted| !depends_on.keys().any(|address| wanted.selects(address)))
        .map(|wanted| Mistake {
            address: wanted.clone(),
            problem: Problem::new(
                NO_SUCH_ADDRESS,
                AttributePath::default(),
                format!("`{wanted}` is neither in the configuration nor in the state"),
                "",
            ),
            related: None,
        })
        .collect();
    if !mistakes.is_empty() {
        return Err(mistakes);
    }
    let matching = |wanted: &[Address]| -> Vec<Address> {
        depends_on.keys().filter(|address| wanted.iter().any(|wanted| wanted.selects(address))).cloned().collect()
    };
    let dependents = graph::reversed(&depends_on);
    // A revert goes the other way round: what depends on a resource is put back before it.
    let brought_along = if *request.operation == Operation::Destroy { &dependents } else { &depends_on };
    let mut chosen = if selection.target.is_empty() {
        depends_on.keys().cloned().collect()
    } else {
        graph::with_dependencies(matching(&selection.target), brought_along)
    };
    let left_out = if *request.operation == Operation::Destroy { &depends_on } else { &dependents };
    for address in graph::with_dependencies(matching(&selection.exclude), left_out) {
        chosen.remove(&address);
    }
    chosen.retain(|address| depends_on.contains_key(address));
    Ok(chosen)
}
