//! `DataImport` events, and the `diff` of changes.

use only1mcp_domain::audit::{AuditEvent, EventKind, carries_proposer_signature};
use only1mcp_domain::command::{Changes, Command, RecordCommand};
use only1mcp_domain::ids::SourceId;
use only1mcp_domain::limits::release_35::COST_BASIS as LEVEL;
use only1mcp_domain::model::{Principal, Sink, Tenant, Transport, Upstream};
use only1mcp_domain::price::Meter;

use crate::apply_world::*;
use crate::logins::{at_level, put};

fn kinds(world: &mut World, command: Command) -> Vec<EventKind> {
    let before = world.events.len();
    world.submit(&operator(), command);
    world.events[before..].iter().map(|event| event.kind).collect()
}

fn from_source(source: &str, tenant: &str) -> Command {
    let Command::Change(changes) = put(upstream(tenant, "wiki")) else { panic!() };
    Command::Change(Changes { source: Some(SourceId::new(source).unwrap()), ..changes })
}

#[test]
fn import_adds_one_event_to_those_of_its_records() {
    let usual = kinds(&mut at_level(LEVEL), from_source("import-co/repo", "acme"));
    assert_eq!(usual.len(), 1);
    let import = |tenant| from_source("system/import-litellm", tenant);
    assert_eq!(kinds(&mut at_level(LEVEL - 1), import("acme")), usual);
    let mut world = at_level(LEVEL);
    assert!(!kinds(&mut world, import("unknown")).contains(&EventKind::DataImport));
    assert_eq!(kinds(&mut world, import("acme")), [EventKind::DataImport, usual[0]]);
    let event = &world.events[world.events.len() - 2];
    assert_eq!((event.tenant.as_str(), event.detail("imported")), ("acme", Some("1")));
    assert!(!carries_proposer_signature(&event.action));

    let price = Box::new(crate::prices::price("acme", "p", "wiki__*", Meter::Call, "1"));
    let import = Command::Record(RecordCommand::ImportPrice { price, if_revision: None });
    assert_eq!(kinds(&mut world, import), [EventKind::DataImport, EventKind::ConfigurationChange]);
}

#[test]
fn change_has_a_diff_without_personal_data() {
    for (level, expected) in [(LEVEL - 1, None), (LEVEL, Some(r#"{"cost_center":{"old":"a","new":"b"}}"#))] {
        let mut world = at_level(level);
        for center in ["a", "b"] {
            world.must(put(Tenant { cost_center: center.into(), ..tenant("acme") }));
        }
        assert_eq!(world.last_event().diff.as_deref(), expected);
        for email in ["a@example.com", "b@example.com"] {
            world.must(put(Principal { email: email.into(), ..principal("acme", "eve") }));
            assert_eq!(world.last_event().diff, None);
        }
    }
}

#[test]
fn erasable_text_in_a_diff_is_decrypted_like_that_in_a_state() {
    let diff = Some(r#"{"title":{"old":null,"new":"[encrypted:1:AA]"}}"#.to_owned());
    let event = AuditEvent { diff, ..at_level(LEVEL).last_event().clone() };
    let shown = event.replace_erasable(|_| "\"".to_owned());
    assert_eq!(shown.field("diff"), r#"{"title":{"old":null,"new":"\""}}"#);
}

#[test]
fn diff_names_changes_of_redacted_fields() {
    let mut world = at_level(LEVEL);
    for secret in ["one", "two"] {
        world.must(put(Sink { secret: secret.into(), ..crate::control_world::pager() }));
    }
    assert_eq!(world.last_event().diff.as_deref(), Some(r#"{"secret":null}"#));
    for token in ["one", "two"] {
        let transport = Transport::Http { url: format!("https://wiki.example.com/mcp?token={token}") };
        world.must(put(Upstream { transport, ..upstream("acme", "wiki") }));
    }
    assert_eq!(world.last_event().diff.as_deref(), Some(r#"{"transport.url":null}"#));
}
