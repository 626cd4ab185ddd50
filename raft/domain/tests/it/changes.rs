//! Tests of several changes in one entry, and of the sources that make records.

use only1mcp_domain::command::{Actor, Changes, Command, RecordChange, RecordCommand, RecordWrite};
use only1mcp_domain::ids::{RecordId, SourceId};
use only1mcp_domain::limits;
use only1mcp_domain::model::{AnyRecord, ClusterSettings, Note, Permission, RecordName};
use only1mcp_domain::outcome::{Applied, Rejection};
use only1mcp_domain::row::RowValue;
use only1mcp_domain::state::Versioned;

use crate::apply_world::*;

fn at_level(level: u32) -> World {
    let mut world = World::with_acme();
    let settings = ClusterSettings { feature_level: level, ..ClusterSettings::new("test") };
    world.must(Command::SetSettings { settings, if_revision: None });
    world
}

fn put(record: impl Into<AnyRecord>) -> RecordWrite {
    RecordWrite::Put { record: Box::new(record.into()), if_revision: None }
}

fn delete(kind: &str, name: &str) -> RecordWrite {
    let tenant = tenant_id("acme");
    RecordWrite::Delete { kind: kind.to_owned(), tenant, name: name.to_owned(), if_revision: None }
}

fn all(writes: Vec<RecordWrite>) -> Changes {
    let list = writes.into_iter().map(|write| RecordChange { write, signature: None }).collect();
    Changes { source: None, take_over: false, list }
}

fn by(source: &str, writes: Vec<RecordWrite>) -> Changes {
    Changes { source: Some(SourceId::new(source).unwrap()), ..all(writes) }
}

fn submit(world: &mut World, actor: &Actor, changes: Changes) -> Applied {
    let applied = world.submit(actor, Command::Change(changes));
    world.assert_mirrored();
    applied
}

/// The position and the reason of the refused change.
fn refused(applied: Applied) -> (u64, Rejection) {
    match applied.outcome {
        Err(Rejection::PartRefused { position, by }) => (position, *by),
        other => panic!("{other:?}"),
    }
}

fn note(id: &str) -> Note {
    let id = RecordId::new(id).unwrap();
    Note {
        tenant: tenant_id("acme"),
        id,
        title: "Limits".to_owned(),
        description: "Ask Ann.\nOr Ben.".to_owned(),
        link: String::new(),
    }
}

#[test]
fn changes_are_applied_together_with_an_event_each() {
    let mut world = at_level(limits::FEATURE_LEVEL_MAX);
    let changes = all(vec![
        put(role("acme", "writer", &["ToolExecute(files__*)"], &[])),
        put(principal("acme", "eve")),
        put(grant("acme", "g-eve", "eve", "writer")),
        put(note("limits")),
        delete("grant", "g-dev"),
    ]);
    let applied = submit(&mut world, &operator(), changes);
    assert!(applied.outcome.is_ok(), "{:?}", applied.outcome);
    let actions: Vec<&str> =
        world.events[world.events.len() - 5..].iter().map(|e| e.action.as_str()).collect();
    assert_eq!(actions, ["role.put", "principal.put", "grant.put", "note.put", "grant.revoke"]);
    assert_eq!(applied.audit.len(), 5);
}

#[test]
fn one_refused_change_refuses_all() {
    let mut world = at_level(limits::FEATURE_LEVEL_MAX);
    let changes =
        all(vec![put(principal("acme", "eve")), put(grant("acme", "g", "eve", "missing")), put(note("n"))]);
    let applied = submit(&mut world, &operator(), changes);
    assert_eq!(applied.audit.len(), 1, "only the refused change leaves an event");
    assert_eq!(world.last_event().action, "grant.put");
    assert_eq!(world.last_event().reason, "NOT_FOUND");
    let missing = Rejection::NotFound { kind: "role".to_owned(), id: "missing".to_owned() };
    assert_eq!(refused(applied), (1, missing));
}

/// Nobody can first give themselves a right, and then use it in the same entry.
#[test]
fn changes_are_judged_by_earlier_authority() {
    let mut world = at_level(limits::FEATURE_LEVEL_MAX);
    let assigner = by_certificate("acme", "lead");
    world.must(Command::Record(RecordCommand::CreatePrincipal(principal("acme", "lead"))));
    world.must(put_role("acme", "leads", &["RoleAssign", "UserCreate"], &[]));
    world.must(Command::Record(RecordCommand::CreateGrant(grant("acme", "g-lead", "lead", "leads"))));
    let own_role = put(role("acme", "leads", &["RoleAssign", "UserCreate", "CostBudgetSet"], &[]));
    let (position, reason) = refused(submit(&mut world, &assigner, all(vec![own_role])));
    assert_eq!((position, reason.code()), (0, "ESCALATION"));
    // What the actor may do works, for members of the new role as well.
    let allowed = all(vec![put(principal("acme", "eve")), put(grant("acme", "g-eve", "eve", "leads"))]);
    assert!(submit(&mut world, &assigner, allowed).outcome.is_ok());
    let (position, reason) =
        refused(submit(&mut world, &assigner, all(vec![put(principal("acme", "fay")), put(note("n"))])));
    let needed = Permission::UserModify.text();
    assert_eq!((position, reason), (1, Rejection::Forbidden { permission: format!("{needed} in acme") }));
}

/// Below level 9 a role's own new permissions counted as held, so its members could add any.
#[test]
fn role_member_cannot_add_permissions_to_the_role() {
    for (level, refuses) in [(limits::release_17::RECORDS - 1, false), (limits::release_17::RECORDS, true)] {
        let mut world = at_level(level);
        world.must(Command::Record(RecordCommand::CreatePrincipal(principal("acme", "lead"))));
        world.must(put_role("acme", "leads", &["RoleAssign"], &[]));
        world.must(Command::Record(RecordCommand::CreateGrant(grant("acme", "g-lead", "lead", "leads"))));
        let more = put_role("acme", "leads", &["RoleAssign", "GlobalAdmin"], &[]);
        let outcome = world.submit(&by_certificate("acme", "lead"), more).outcome;
        assert_eq!(outcome.is_err(), refuses, "level {level}: {outcome:?}");
    }
}

#[test]
fn last_administrator_cannot_go_by_changes() {
    let mut world = at_level(limits::FEATURE_LEVEL_MAX);
    let remove = RecordWrite::Delete {
        kind: "grant".to_owned(),
        tenant: tenant_id("system"),
        name: "first-administrator".to_owned(),
        if_revision: None,
    };
    let (position, reason) = refused(submit(&mut world, &operator(), all(vec![put(note("n")), remove])));
    assert_eq!((position, reason), (1, Rejection::LastAdministrator {}));
}

#[test]
fn source_marks_what_it_creates_and_nothing_else() {
    let mut world = at_level(limits::FEATURE_LEVEL_MAX);
    let name =
        |id: &str| RecordName { kind: "note".to_owned(), tenant: tenant_id("acme"), name: id.to_owned() };
    let owner = |world: &World, id: &str| world.state.sources.get(&name(id)).map(|source| source.to_string());
    assert!(submit(&mut world, &operator(), all(vec![put(note("by-hand"))])).outcome.is_ok());
    let both = || vec![put(note("by-hand")), put(note("new"))];
    assert!(submit(&mut world, &operator(), by("repo", both())).outcome.is_ok());
    assert_eq!((owner(&world, "by-hand"), owner(&world, "new").as_deref()), (None, Some("repo")));
    assert_eq!(world.last_event().details.last().unwrap(), &("source".to_owned(), "repo".to_owned()));

    // Another source may neither change nor delete it, unless it takes it over.
    let (position, reason) = refused(submit(&mut world, &operator(), by("other", both())));
    assert_eq!((position, reason.code()), (1, "OTHER_SOURCE"));
    let (_, reason) = refused(submit(&mut world, &operator(), by("other", vec![delete("note", "new")])));
    assert_eq!(reason.code(), "OTHER_SOURCE");
    let taken = Changes { take_over: true, ..by("other", both()) };
    assert!(submit(&mut world, &operator(), taken).outcome.is_ok());
    assert_eq!(owner(&world, "by-hand").as_deref(), Some("other"));

    // Without a source, records are changed by hand and keep their mark until they are deleted.
    assert!(submit(&mut world, &operator(), all(vec![put(note("new"))])).outcome.is_ok());
    assert_eq!(owner(&world, "new").as_deref(), Some("other"));
    assert!(submit(&mut world, &operator(), all(vec![delete("note", "new")])).outcome.is_ok());
    assert_eq!(owner(&world, "new"), None);
}

#[test]
fn unknown_kinds_and_revisions_are_refused() {
    let mut world = at_level(limits::FEATURE_LEVEL_MAX);
    for (kind, name) in [("nothing", "x"), ("note", "no such"), ("role", "admin"), ("tenant", "acme")] {
        let (position, reason) = refused(submit(&mut world, &operator(), all(vec![delete(kind, name)])));
        assert_eq!(position, 0);
        assert!(matches!(reason.code(), "NOT_FOUND" | "BUILT_IN" | "INVALID"), "{kind}: {reason}");
    }
    let stale = RecordWrite::Put { record: Box::new(note("n").into()), if_revision: Some(7) };
    let (_, reason) = refused(submit(&mut world, &operator(), all(vec![stale])));
    assert_eq!(reason, Rejection::RevisionMismatch { expected: 7, found: 0 });
}

#[test]
fn changes_max() {
    let mut world = at_level(limits::FEATURE_LEVEL_MAX);
    let many = |count: usize| all(vec![delete("note", "none"); count]);
    let (_, reason) = refused(submit(&mut world, &operator(), many(limits::CHANGES_MAX)));
    assert_eq!(reason.code(), "NOT_FOUND");
    let (_, reason) = refused(submit(&mut world, &operator(), many(limits::CHANGES_MAX + 1)));
    assert_eq!(reason.code(), "LIMIT_REACHED");
    assert_eq!(refused(submit(&mut world, &operator(), many(0))).1.code(), "INVALID");
    let mut old = at_level(limits::release_17::RECORDS - 1);
    assert_eq!(refused(submit(&mut old, &operator(), many(1))).1.code(), "INVALID");
}

#[test]
fn records_per_tenant_max() {
    let mut world = at_level(limits::FEATURE_LEVEL_MAX);
    let rows = world.state.rows().into_iter().filter_map(|row| row.value);
    let notes = (0..limits::RECORDS_PER_TENANT_MAX - 1)
        .map(|n| RowValue::from(Versioned { revision: 1, value: note(&format!("n{n}")) }));
    world.state = only1mcp_domain::State::from_rows(rows.chain(notes)).unwrap();
    let add = |id: &str| Command::Change(all(vec![put(note(id))]));
    assert!(world.submit(&operator(), add("last")).outcome.is_ok());
    let (_, reason) = refused(world.submit(&operator(), add("more")));
    assert_eq!(reason.code(), "LIMIT_REACHED");
    assert!(world.submit(&operator(), add("last")).outcome.is_ok(), "a change is no further record");
}
