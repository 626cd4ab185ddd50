//! How locks grow, and who may reset whom. The tests of `api/identity/login` go through the rest as a person does.

use only1mcp_domain::audit::{EventKind, EventOutcome};
use only1mcp_domain::command::{Command, RecordCommand};
use only1mcp_domain::limits::*;
use only1mcp_domain::model::*;

use crate::apply_world::*;
use crate::login_policy::{pass_ms, with};
use crate::logins::*;

fn failure(method: Method, counter: Counter) -> Command {
    let (tenant, principal, provider) = (tenant_id("acme"), principal_id("dev"), provider().id);
    let (step, method, counter) = (AuthStep::Failed, Some(method), Some(counter));
    Command::Prove(Box::new(Proof {
        tenant,
        principal,
        provider,
        step,
        method,
        counter,
        version: 0,
        login: None,
        kept: None,
    }))
}

pub fn reset(person: &str) -> Command {
    Command::ResetCredential(Reset {
        tenant: tenant_id("acme"),
        principal: principal_id(person),
        factors: true,
        invitation: None,
        address: String::new(),
        is_unseen: false,
    })
}

/// FAILURES_MAX, LOCK_MS, LOCK_MS_MAX
#[test]
fn only_locks_that_no_stranger_causes_grow() {
    for (method, counter, kind, growth) in [
        (Method::Password, Counter::Password, EventKind::LoginFailure, 1u64),
        (Method::Totp, Counter::SecondFactor, EventKind::MfaFailure, 2),
    ] {
        let mut world = with(provider());
        for round in 0..9 {
            for _ in 0..FAILURES_MAX {
                world.submit(&node(1), failure(method, counter)).outcome.unwrap();
                assert_eq!(
                    (world.last_event().kind, world.last_event().outcome),
                    (kind, EventOutcome::Failure)
                );
            }
            pass_ms(&mut world, (LOCK_MS * growth.pow(round)).min(LOCK_MS_MAX) - 1);
            assert!(world.submit(&node(1), failure(method, counter)).outcome.is_err());
            pass_ms(&mut world, 1);
        }
        world.assert_mirrored();
        let (tenant, principal) = (tenant_id("acme"), principal_id("dev"));
        world.must(Command::Record(RecordCommand::DeletePrincipal { tenant, principal, if_revision: None }));
        assert!(world.state.plain.credentials.is_empty());
    }
}

#[test]
fn nobody_resets_their_own_or_those_of_somebody_mightier() {
    let mut world = with(provider());
    world.must(put_role("acme", "helpdesk", &["UserModify"], &["developer"]));
    world.must(put(grant("acme", "g", "bot", "helpdesk")));
    log_in(&mut world, login("l1", "dev", "k1", &[], false)).unwrap();
    for (by, whose, may) in [
        ("ann", "ann", false),
        ("bot", "ann", false),
        ("dev", "ann", false),
        ("ann", "bot", false),
        ("bot", "dev", true),
    ] {
        assert_eq!(
            world.submit(&by_key("acme", by), reset(whose)).outcome.is_ok(),
            may,
            "{by} resets {whose}"
        );
    }
    assert!(!is_good(&world, "k1") && is_good(&world, "key-dev"));
    assert_eq!(world.refused(failure(Method::Password, Counter::Password)).code(), "FORBIDDEN");
}

#[test]
fn person_belongs_to_the_company_or_has_a_password() {
    let invite = |person| {
        let invitation = Some((key_id("invitation"), Default::default()));
        Command::ResetCredential(Reset {
            tenant: tenant_id("acme"),
            principal: principal_id(person),
            factors: false,
            invitation,
            address: String::new(),
            is_unseen: false,
        })
    };
    let mut world = with(provider());
    world.must(invite("ann"));
    assert!(
        log_in(&mut world, login("l1", "ann", "k1", &[], false)).is_err(),
        "nobody claims her by mail address"
    );
    log_in(&mut world, login("l2", "dev", "k2", &[], false)).unwrap();
    assert!(world.refused(invite("dev")).to_string().contains("company's provider"));
}

#[test]
fn helpdesk_does_not_give_an_expected_administrator_its_own_address() {
    let mut world = with(provider());
    world.must(put_role("acme", "helpdesk", &["UserModify"], &[]));
    world.must(put(grant("acme", "g", "bot", "helpdesk")));
    let change = |world: &mut World, enabled| {
        let ann = Principal { email: "me@acme.example".to_owned(), enabled, ..principal("acme", "ann") };
        world.submit(&by_key("acme", "bot"), put(ann)).outcome.is_ok()
    };
    assert!(change(&mut world, true), "nobody is known by address yet");
    world.must(put(only1mcp_domain::model::Provider {
        mail_domains: vec!["acme.example".to_owned()],
        ..provider()
    }));
    assert!(!change(&mut world, true) && change(&mut world, false));
}
