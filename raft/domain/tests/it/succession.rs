//! The next holder of an id inherits neither usage nor observers.

use only1mcp_domain::command::Command;
use only1mcp_domain::decide::RolePath;
use only1mcp_domain::ledger::{AccountKey, CallUse, principal_of, uses};
use only1mcp_domain::limits::*;
use only1mcp_domain::model::*;

use crate::apply_world::*;
use crate::approvals::{delete, id};
use crate::endings::{accepts, assert_closed_from};
use crate::ledger::{Books, account, ask, budget, ended, part};
use crate::logins::{at_level, log_in, login, provider, put, set_level};

fn create(name: &str) -> Command {
    put(principal("acme", name))
}

/// The subjects of the accounts that count a call of `dev` per principal, without repetitions.
fn subjects(world: &World) -> Vec<String> {
    let call = CallUse {
        tenant: &tenant_id("acme"),
        caller_tenant: &tenant_id("acme"),
        principal: &principal_id("dev"),
        project: None,
        item: "files__read",
        upstream: &upstream_id("files"),
        model: "",
        owner: &Default::default(),
        groups: &[],
        path: &RolePath { grant: grant_id("g-dev"), roles: vec![role_id("developer")] },
    };
    let all = uses(&world.state, &call).into_iter().map(|one| one.account.subject.to_string());
    let mut all: Vec<String> = all.filter(|subject| !subject.is_empty()).collect();
    all.dedup();
    all
}

fn books(budget: Budget) -> Books {
    let mut books = Books::new(&[budget]);
    set_level(&mut books.world, release_35::DELEGATION);
    books
}

#[test]
fn next_holder_gets_new_accounts_and_late_reports_reach_the_old_ones() {
    let mut books = books(Budget { per: Some(Dimension::Principal), ..budget("each", 5) });
    let [old, new] = ["dev", "dev#2"].map(|name| AccountKey { subject: name.into(), ..account("each") });
    books.post(1, vec![ask(false, 1, vec![part(old.clone(), 5, 5)])]);
    books.world.must(delete("principal", "dev"));
    assert_closed_from(release_35::SUCCESSION, &books.world, |world| {
        world.must(create("dev"));
        subjects(world) != ["dev#2"]
    });

    set_level(&mut books.world, release_35::SUCCESSION);
    books.world.must(create("dev"));
    books.post(1, vec![ended(1, old.clone(), 5, true), ask(false, 2, vec![part(new.clone(), 5, 5)])]);
    let state = &books.world.state;
    let numbers = [&old, &new]
        .map(|key| &state.ledger.accounts[key])
        .map(|one| (one.posted, one.outstanding(), one.overrun));
    assert_eq!(numbers, [(5, 0, 0), (0, 5, 0)]);
    assert_eq!([&old, &new].map(|key| state.current_budget_subject(key)), [None, Some("dev")]);

    books.world.must(delete("principal", "dev"));
    books.world.must(create("dev"));
    assert_eq!(subjects(&books.world), ["dev#3"]);
    assert_eq!(["dev", "dev#3"].map(principal_of), ["dev"; 2]);
}

#[test]
fn adoption_and_enabling_reset_no_usage() {
    let mut world = at_level(release_35::SUCCESSION);
    world.must(put(provider()));
    log_in(&mut world, login("l1", "dev", "k1", &[], false)).unwrap();
    world.must(put(Principal { enabled: false, ..principal("acme", "dev") }));
    world.must(create("dev"));
    assert_eq!(subjects(&world), ["dev"]);
}

#[test]
fn new_budget_does_not_continue_the_account_of_a_deleted_principal() {
    let scope = BudgetScope { principal: Some(principal_id("dev")), ..BudgetScope::default() };
    let named = |name| Budget { scope: scope.clone(), ..budget(name, 5) };
    let mut books = books(named("own"));
    books.post(1, vec![ended(1, account("own"), 5, false)]);
    for is_created in [false, true] {
        assert_closed_from(release_35::SUCCESSION, &books.world, |world| {
            world.must(delete("principal", "dev"));
            world.must(delete("budget", "own"));
            if is_created {
                world.must(create("dev"));
            }
            world.must(put(named("other")));
            accepts(world, put(named("own")))
        });
    }
}

#[test]
fn id_is_not_reused_while_a_filter_names_it() {
    let sink = |name| Sink {
        secret: "https://chat.example/hook".into(),
        ..Sink::new(tenant_id("acme"), id(name), SinkType::Slack)
    };
    for pattern in ["jim", "!k* | jim"] {
        let filter = std::collections::BTreeMap::from([("actor".to_owned(), pattern.to_owned())]);
        let alert = Alert::new(tenant_id("acme"), id("watch"), AlertSource::Events);
        let alert = Alert { sinks: vec!["chat".into()], filter, ..alert };
        assert_closed_from(release_35::SUCCESSION, &at_level(release_35::DELEGATION), |world| {
            world.must(put(sink("chat")));
            world.must(put(alert.clone()));
            for name in ["jim", "kim"] {
                world.must(create(name));
                world.must(delete("principal", name));
            }
            world.must(create("kim"));
            let leaks = accepts(world, create("jim"));
            world.must(delete("alert", "watch"));
            world.must(create("jim"));
            leaks
        });
    }
}

#[test]
fn role_is_not_reused_while_a_recording_rule_names_it() {
    let role = || put_role("acme", "temps", &[], &[]);
    assert_closed_from(release_35::SUCCESSION, &at_level(release_35::DELEGATION), |world| {
        world.must(role());
        world.must(put(RecordingRule { roles: vec![role_id("temps")], ..crate::recording::rule("r", "*") }));
        world.must(delete("role", "temps"));
        let leaks = accepts(world, role());
        world.must(delete("recording_rule", "r"));
        world.must(role());
        leaks
    });
}
