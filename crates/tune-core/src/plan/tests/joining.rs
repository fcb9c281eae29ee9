//! What the hosts remember, where the state is lost, old, or somewhere else.

use super::*;
use crate::identity::Identity;
use crate::state::Mark;

fn named(name: &str) -> Identity {
    Identity { folder: None, name: Some(name.to_owned()), origin: None }
}

fn put(fleet: &mut Fleet, ledgers: &[Ledger]) {
    fleet.machines.get_mut(&host("a")).unwrap().ledgers = ledgers.to_vec();
}

fn plan(fleet: &Fleet, operation: &Operation) -> Plan {
    fleet.plan(operation, &Selection::default())
}

fn codes(plan: &Plan) -> Vec<crate::problem::Code> {
    plan.problems.iter().map(|mistake| mistake.problem.code).collect()
}

fn revert(from: &str, to: &str) -> Step {
    Step::Revert(Change { before: text(from), after: text(to) })
}

/// `x` is 10 and was 60, `y` is 1 and was 0, and a ledger of run 3 says so; the configuration asks for `x` only.
fn a_tuned_host(lineage: &str, identity: Identity) -> Fleet {
    let mut fleet = a_fleet();
    fleet.set("a", "x", "10");
    fleet.set("a", "y", "1");
    let told = ledger(lineage, 3, &[("x", Some("60"), &["10"]), ("y", Some("0"), &["1"])]);
    put(&mut fleet, &[Ledger { identity, ..told }]);
    fleet
}

#[test]
fn another_checkout_of_the_same_configuration_goes_on_as_the_same_owner() {
    let mut fleet = a_tuned_host("first", named("db"));
    fleet.state.identity = named("db");
    let planned = plan(&fleet, &Operation::Apply);
    assert_eq!((planned.problems.len(), planned.owed.len()), (0, 0));
    assert_eq!((step_of(&planned, "x"), step_of(&planned, "y")), (Step::Keep, revert("1", "0")));
    let joined = planned.joined.as_deref().unwrap();
    assert_eq!(joined.lineage, "first");
    let record = &planned.hosts.values().next().unwrap().ledger;
    assert_eq!(*record, Some(Mark { lineage: "first".to_owned(), epoch: 3 }));
    fleet.execute(&Operation::Destroy, &Selection::default());
    assert_eq!((fleet.live("a", "x"), fleet.live("a", "y")), (text("60"), text("0")));
}

#[test]
fn another_configuration_is_refused_by_name_and_left_alone() {
    let mut fleet = a_tuned_host("first", named("db"));
    fleet.state.identity = named("web");
    let planned = plan(&fleet, &Operation::Apply);
    assert_eq!(codes(&planned), [CLAIMED]);
    assert!(planned.problems[0].problem.label.contains("toy.t` of the configuration \"db\""), "{planned:?}");
    let destroyed = plan(&fleet, &Operation::Destroy);
    assert!(!destroyed.has_work() && destroyed.owed.is_empty());
}

#[test]
fn where_nobody_says_whose_it_is_only_what_is_asked_for_is_taken_over() {
    let mut fleet = a_tuned_host("first", Identity::default());
    let planned = plan(&fleet, &Operation::Apply);
    assert_eq!((planned.problems.len(), step_of(&planned, "x")), (0, Step::Keep));
    let owed = |plan: &Plan| -> Vec<String> {
        plan.owed.iter().flat_map(|owed| &owed.items).map(|id| id.key.0.clone()).collect()
    };
    assert_eq!(owed(&planned), ["y"]);
    assert!(planned.owed[0].reason.contains("tune state import -from-hosts"));
    // The doubt outlives the plan, also in the ledger that is written from the state.
    fleet.want("t", "a", &[("x", "20")]);
    assert_eq!(owed(&fleet.apply()), ["y"]);
    assert_eq!((fleet.live("a", "x"), fleet.live("a", "y")), (text("20"), text("1")));
    assert_eq!(fleet.state.doubted.len(), 1);
    put(&mut fleet, &[]);
    assert_eq!(owed(&fleet.execute(&Operation::Destroy, &Selection::default())), ["y"]);
    assert_eq!((fleet.live("a", "x"), fleet.live("a", "y")), (text("60"), text("1")));
    // Whoever asks for it makes it their own.
    fleet.want("t", "a", &[("x", "20"), ("y", "1")]);
    fleet.apply();
    fleet.execute(&Operation::Destroy, &Selection::default());
    assert_eq!((fleet.live("a", "y"), fleet.state.items.len()), (text("0"), 0));
}

#[test]
fn a_destroy_that_remembers_nothing_names_what_stays() {
    let mut fleet = a_tuned_host("first", Identity::default());
    fleet.resources.clear();
    let named = plan(&fleet, &Operation::Destroy);
    assert_eq!((named.has_work(), named.owed.len(), named.advice[0].1.code), (false, 0, crate::plan::OTHERS));
    fleet.want("t", "a", &[("x", "10")]);
    fleet.machines.get_mut(&host("a")).unwrap().is_away = true;
    let away = plan(&fleet, &Operation::Destroy);
    assert_eq!((away.owed.len(), away.owed[0].reason.as_str()), (1, "away"));
    // A state that is there may have been made of the other hosts alone.
    fleet.state.lineage = "toys".to_owned();
    assert_eq!(plan(&fleet, &Operation::Destroy).owed, away.owed);
}

#[test]
fn what_an_older_state_does_not_know_is_put_back_too() {
    let mut fleet = a_fleet();
    fleet.set("a", "y", "0");
    fleet.apply();
    let old = fleet.state.clone();
    fleet.want("t", "a", &[("x", "20"), ("y", "1")]);
    fleet.apply();
    put(&mut fleet, &[ledger("toys", 2, &[("x", Some("60"), &["20"]), ("y", Some("0"), &["1"])])]);
    // An import counts on from the last run, so the number of the run alone does not tell that the state is old.
    for last_run in [1, 2] {
        let mut fleet = fleet.clone();
        fleet.state = State { last_run, ..old.clone() };
        fleet.execute(&Operation::Destroy, &Selection::default());
        assert_eq!((fleet.live("a", "x"), fleet.live("a", "y")), (text("60"), text("0")));
        assert_eq!(fleet.state.items.len(), 0);
    }
}

#[test]
fn a_newer_ledger_lets_go_of_what_is_back_and_of_nothing_else() {
    let mut fleet = a_fleet();
    fleet.set("a", "y", "0");
    fleet.want("t", "a", &[("x", "10"), ("y", "1")]);
    fleet.apply();
    fleet.resources.clear();
    fleet.set("a", "x", "60");
    put(&mut fleet, &[ledger("toys", 2, &[])]);
    let planned = plan(&fleet, &Operation::Apply);
    assert_eq!(steps(&planned), [("toy.t y".to_owned(), "Revert".to_owned())]);
    // A ledger that is gone says nothing at all.
    put(&mut fleet, &[]);
    assert_eq!(steps(&plan(&fleet, &Operation::Apply)).len(), 2);
}

#[test]
fn what_was_given_up_is_not_taken_in_again() {
    let mut fleet = a_tuned_host("toys", Identity::default());
    fleet.state.lineage = "toys".to_owned();
    fleet.state.last_run = 4;
    let id = ItemId { host: HostId("id of host.a".to_owned()), kind: "toy".to_owned(), key: "y".into() };
    fleet.state.given_up.insert(id, 4);
    let planned = plan(&fleet, &Operation::Apply);
    assert_eq!(steps(&planned), [("toy.t x".to_owned(), "Keep".to_owned())]);
    // Who asks for it again gets the original of then, while the value is still ours.
    fleet.want("t", "a", &[("x", "10"), ("y", "1")]);
    let again = plan(&fleet, &Operation::Apply);
    assert_eq!(again.resources[&toy("t")].items[1].adopt, Some(Adopted::Recovered(Some(text("0")))));
}

#[test]
fn either_value_of_an_interrupted_run_is_ours() {
    for live in ["10", "20"] {
        let mut fleet = a_fleet();
        fleet.apply();
        fleet.set("a", "x", live);
        put(&mut fleet, &[ledger("toys", 2, &[("x", Some("60"), &["10", "20"])])]);
        fleet.resources.clear();
        assert_eq!(step_of(&plan(&fleet, &Operation::Apply), "x"), revert(live, "60"));
    }
}

#[test]
fn what_a_run_let_go_of_is_not_resurrected_by_a_ledger_that_was_not_tidied() {
    let mut fleet = a_fleet();
    fleet.state.lineage = "toys".to_owned();
    fleet.state.last_run = 1;
    put(&mut fleet, &[ledger("toys", 1, &[("x", Some("60"), &["60", "10"])])]);
    fleet.set("a", "x", "33");
    fleet.apply();
    assert!(matches!(&record(&fleet, "x").original, Original::Known { raw, .. } if *raw == text("33")));
}

#[test]
fn an_older_state_says_so() {
    let mut fleet = a_tuned_host("toys", Identity::default());
    fleet.state.lineage = "toys".to_owned();
    fleet.state.last_run = 2;
    let planned = plan(&fleet, &Operation::Apply);
    let advice: Vec<_> = planned.advice.iter().map(|(_, advice)| advice.code).collect();
    assert_eq!((planned.problems.len(), advice), (0, vec![STALE_STATE]));
}

#[test]
fn what_carries_our_mark_is_recorded_as_it_is_and_that_is_said() {
    let mut fleet = a_fleet();
    fleet.machines.get_mut(&host("a")).unwrap().is_marked = true;
    let planned = plan(&fleet, &Operation::Apply);
    let adopted = planned.resources[&toy("t")].items[0].adopt.clone();
    assert_eq!(adopted, Some(Adopted::Read { raw: text("60"), next_boot: Some("Text(\"60\")".to_owned()) }));
    assert_eq!(planned.advice.iter().map(|(_, advice)| advice.code).collect::<Vec<_>>(), [PERHAPS_OURS]);
    fleet.execute(&Operation::Apply, &Selection::default());
    fleet.execute(&Operation::Destroy, &Selection::default());
    assert_eq!(fleet.live("a", "x"), text("60"));
}
