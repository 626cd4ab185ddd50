//! The last use of grants, and the permissions that were never used.

use only1mcp_domain::activity::{Admission, Record};
use only1mcp_domain::command::{Command, RecordCommand};
use only1mcp_domain::limits::*;
use only1mcp_domain::model::{Grant, GrantUsage, Permission};
use only1mcp_domain::row::Table;
use only1mcp_domain::time::TimestampMs;

use crate::apply_world::*;
use crate::logins::{at_level, put, set_level};

/// Applies calls of `bot` under its grant `g-bot`, and returns whether a row of activity was written.
fn call(world: &mut World, items: &[&str]) -> bool {
    let revision = world.state.policy_revision;
    let admit = |item: &&str| {
        Record::Admission(Box::new(Admission {
            caller: caller("acme", "bot"),
            grant: grant_id("g-bot"),
            role_path: vec![role_id("files")],
            item: (*item).to_owned(),
            ..admission(revision)
        }))
    };
    let incarnation = world.open(1);
    let calls = batch(1, incarnation, 1, items.iter().map(admit).collect());
    let applied = world.submit(&node(1), Command::Activity(calls));
    applied.rows.iter().any(|row| row.key.table() == Some(Table::GrantActivity))
}

fn usage(world: &World, id: &str) -> GrantUsage {
    world.state.grant_usage(&world.state.grants[&(tenant_id("acme"), grant_id(id))].value)
}

fn unused(world: &World, id: &str) -> Vec<String> {
    usage(world, id).unused_permissions.iter().map(Permission::text).collect()
}

fn with_bot(feature_level: u32) -> World {
    let mut world = at_level(feature_level);
    let permissions = ["ServerView", "ToolExecute(files__read)", "ToolExecute(files__write)", "RoleAssign"];
    world.must(put_role("acme", "files", &permissions, &[]));
    world.must(put(grant("acme", "g-bot", "bot", "files")));
    world
}

#[test]
fn calls_and_changes_use_permissions_and_write_once_an_hour() {
    let mut world = with_bot(RELEASE_24);
    assert_eq!((usage(&world, "g-bot").last_used_at, unused(&world, "g-bot").len()), (None, 3));
    assert!(call(&mut world, &["files__read"]));
    assert!(!call(&mut world, &["files__read"]));
    assert_eq!(unused(&world, "g-bot"), ["ToolExecute(files__write)", "RoleAssign"]);

    world.now_ms += 3_600_000;
    world.tick();
    assert!(call(&mut world, &["files__read"]));
    assert_eq!(usage(&world, "g-bot").last_used_at, Some(TimestampMs(world.now_ms)));

    let revoke = RecordCommand::RevokeGrant { tenant: tenant_id("acme"), grant: grant_id("g-dev") };
    world.submit(&by_key("acme", "bot"), Command::Record(revoke)).outcome.unwrap();
    assert_eq!(unused(&world, "g-bot"), ["ToolExecute(files__write)"]);
    world.assert_mirrored();

    world.must(put(grant("acme", "g-bot", "bot", "viewer")));
    assert_eq!(
        usage(&world, "g-bot"),
        GrantUsage::default(),
        "another role starts anew, and viewing is not recorded"
    );
    world.assert_mirrored();
}

#[test]
fn use_before_the_feature_level_is_unknown() {
    let mut world = with_bot(RELEASE_24 - 1);
    assert!(!call(&mut world, &["files__read"]));
    assert!(!usage(&world, "g-bot").is_recorded);
    world.now_ms += 1_000;
    world.tick();
    set_level(&mut world, RELEASE_24);
    assert_eq!(usage(&world, "g-bot").recorded_since, Some(TimestampMs(world.now_ms)));
    world.must(put(Grant { created_at: TimestampMs(world.now_ms), ..grant("acme", "new", "dev", "files") }));
    assert_eq!(usage(&world, "new").recorded_since, None);
}

#[test]
fn call_uses_the_first_permission_that_covers_it() {
    let mut world = with_bot(RELEASE_24);
    world.must(put_role("acme", "files", &["ToolExecute(files__read)", "ToolAll"], &[]));
    call(&mut world, &["files__read"]);
    assert_eq!(unused(&world, "g-bot"), ["ToolAll"]);
}

#[test]
fn grant_is_idle_only_while_it_is_known_to_be_unused() {
    let idle_since = |world: &World, id: &str| {
        let (state, tenant) = (&world.state, tenant_id("acme"));
        let stored = &state.grants[&(tenant.clone(), grant_id(id))];
        state.grant_idle_since(&stored.value, &state.roles_in_rules(&tenant)).map(|at| at.0 - START_MS)
    };
    let mut world = with_bot(RELEASE_24 - 1);
    assert_eq!(idle_since(&world, "g-bot"), None);
    world.now_ms = START_MS + 1_000;
    world.tick();
    set_level(&mut world, RELEASE_24);
    assert_eq!(idle_since(&world, "g-bot"), Some(1_000), "since the upgrade");

    let created_at = TimestampMs(START_MS + 2_000);
    world.must(put(Grant { created_at, ..grant("acme", "new", "bot", "developer") }));
    world.now_ms = START_MS + 3_000;
    world.tick();
    call(&mut world, &["files__read"]);
    assert_eq!((idle_since(&world, "g-bot"), idle_since(&world, "new")), (Some(3_000), Some(2_000)));
    world.must(restriction("acme", "developers", "files__*", &["developer"]));
    assert_eq!(idle_since(&world, "new"), Some(3_000), "calls under another grant may need this role");
}

#[test]
fn extended_used_permissions_max() {
    let mut world = with_bot(RELEASE_24);
    let mut use_patterns = |numbers: std::ops::Range<usize>| {
        let items: Vec<String> = numbers.map(|number| format!("files__t{number}")).collect();
        for part in items.chunks(ROLE_PERMISSIONS_MAX - 1) {
            let texts: Vec<String> = part.iter().map(|item| format!("ToolExecute({item})")).collect();
            let permissions: Vec<&str> = texts.iter().map(String::as_str).chain(["RoleAssign"]).collect();
            world.must(put_role("acme", "files", &permissions, &[]));
            call(&mut world, &Vec::from_iter(part.iter().map(String::as_str)));
        }
        unused(&world, "g-bot")
    };
    assert_eq!(use_patterns(0..USED_PERMISSIONS_MAX - 1), ["RoleAssign"]);
    assert!(use_patterns(USED_PERMISSIONS_MAX - 1..USED_PERMISSIONS_MAX + 1).is_empty());
}
