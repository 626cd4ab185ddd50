//! What decoys and intrusion watches refuse, which keys an alert may revoke, and the event of an idle key.

use only1mcp_domain::Rejection;
use only1mcp_domain::activity::{KEY_REFUSED_ACTION, KEY_RESUMED_ACTION, Record};
use only1mcp_domain::audit::carries_proposer_signature;
use only1mcp_domain::command::{Changes, Command, RecordChange, RecordCommand, RecordWrite};
use only1mcp_domain::ids::{AuditIndex, NodeId, RecordId};
use only1mcp_domain::limits::*;
use only1mcp_domain::model::{
    Alert, AlertEvaluation, AlertSource, ApiKey, Baseline, Decoy, Grant, KeyRevocation, KeySpared,
};
use only1mcp_domain::time::TimestampMs;

use crate::apply_world::*;
use crate::logins::{at_level, put};

const DAY_MS: u64 = 24 * 3_600_000;

fn id(text: &str) -> RecordId {
    RecordId::new(text).unwrap()
}

fn alert(watch: AlertSource) -> Alert {
    Alert::new(tenant_id("acme"), id("a"), watch)
}

fn decoy_tool(name: &str, tool: &str) -> Decoy {
    Decoy { tool: tool.to_owned(), ..Decoy::new(tenant_id("acme"), id(name)) }
}

fn decoy_key(name: &str, key: &str) -> Decoy {
    Decoy { key_digest: Decoy::digest_of(key), ..Decoy::new(tenant_id("acme"), id(name)) }
}

fn delete(kind: &str, name: &str) -> Command {
    let write = RecordWrite::Delete {
        kind: kind.into(),
        tenant: tenant_id("acme"),
        name: name.into(),
        if_revision: None,
    };
    Command::Change(Changes {
        source: None,
        take_over: false,
        list: vec![RecordChange { write, signature: None }],
    })
}

/// Returns a world in which node 1 evaluates the alert.
fn watched_by(alert: &Alert) -> World {
    watch(at_level(release_24::PROTECTION), alert)
}

fn watch(mut world: World, alert: &Alert) -> World {
    world.must(put(alert.clone()));
    let after = world.state.singleton_jobs[&alert.job()].assigned_at;
    world.submit(&node(1), Command::AssignJob { job: alert.job(), node: NodeId(1), after }).outcome.unwrap();
    world
}

fn report(
    world: &mut World,
    alert: &Alert,
    fill: impl FnOnce(&mut AlertEvaluation),
) -> Result<(), Rejection> {
    let job = &world.state.singleton_jobs[&alert.job()];
    let mut found = AlertEvaluation::new(alert, job.assigned_at, job.cursor);
    fill(&mut found);
    world.submit(&node(1), Command::ReportAlertEvaluation(Box::new(found))).outcome.map(drop)
}

fn revoke(world: &mut World, alert: &Alert, tenant: &str, key: &str) -> Result<(), Rejection> {
    let (tenant, key) = (tenant_id(tenant), key_id(key));
    let revocation =
        KeyRevocation { tenant, key, cause: AuditIndex(1), evidence: "It called a decoy.".to_owned() };
    report(world, alert, |found| found.revocation = Some(revocation))
}

#[test]
fn watches_and_decoys_wait_for_their_level() {
    let mut earlier = at_level(release_24::PROTECTION - 1);
    // Members of the previous version must compute the same text.
    let unknown =
        earlier.refused(put(Alert { watch: "unknown".into(), ..alert(AlertSource::Events) })).to_string();
    assert_eq!(earlier.refused(put(alert(AlertSource::Decoy))).to_string(), unknown);
    earlier.refused(put(decoy_tool("d", "files__secrets")));
}

#[test]
fn refusals_name_the_field() {
    use AlertSource::{DormantKey, Events, NewNetwork, ResultVolume, RevokedKey};
    let mut world = at_level(release_24::PROTECTION);
    world.must(put(decoy_tool("tool", "files__secrets")));
    world.must(put(decoy_key("key", "text")));
    let named = |bytes: usize| decoy_tool("long", &format!("files__{}", "x".repeat(bytes - 7)));
    world.must(put(named(DECOY_TOOL_BYTES_MAX)));
    for (command, expected) in [
        (put(Alert { revoke_key: true, ..alert(Events) }), "revoke_key"),
        (put(Alert { revoke_key: true, ..alert(RevokedKey) }), "revoke_key"),
        (put(Alert { learning_ms: 1, ..alert(DormantKey) }), "learning"),
        (put(Alert { learning_ms: BASELINE_DAYS * DAY_MS + 1, ..alert(NewNetwork) }), "learning"),
        (put(Alert { bytes_min: 1, ..alert(NewNetwork) }), "bytes_min"),
        (put(Alert { group_by: vec!["item".into()], ..alert(NewNetwork) }), "group_by"),
        (put(Alert { threshold: KEY_IDLE_DAYS_MIN - 1, ..alert(DormantKey) }), "at least 7"),
        (put(Alert { threshold: 100, ..alert(ResultVolume) }), "above 100"),
        (put(Alert { title: "{evidence}".into(), ..alert(Events) }), "unknown field"),
        (put(decoy_tool("d", "")), "is empty"),
        (put(decoy_tool("d", "secrets")), "UPSTREAM__NAME"),
        (put(decoy_tool("d", "files__a b")), "other characters"),
        (put(decoy_tool("d", "nowhere__secrets")), "nowhere"),
        (put(decoy_tool("d", "files__secrets")), "another decoy"),
        (put(named(DECOY_TOOL_BYTES_MAX + 1)), "at most"),
        (put(decoy_key("d", "text")), "another decoy"),
        (put(Decoy { key_digest: "text".into(), ..decoy_key("d", "") }), "SHA3-256"),
        (put(Decoy { tool: "files__x".into(), ..decoy_key("d", "") }), "two decoys"),
    ] {
        let refusal = world.refused(command).to_string();
        assert!(refusal.contains(expected), "{expected}: {refusal}");
    }
    world.must(put(Alert { threshold: KEY_IDLE_DAYS_MIN, title: "{evidence}".into(), ..alert(DormantKey) }));
}

#[test]
fn decoys_are_found_only_in_their_tenant_and_while_they_exist() {
    let (mut world, acme) = (at_level(release_24::PROTECTION), tenant_id("acme"));
    world.must(put(decoy_tool("tool", "files__old")));
    world.must(put(decoy_tool("tool", "files__secrets")));
    world.must(put(decoy_key("key", "text")));
    world.assert_mirrored();
    let state = &world.state;
    let found =
        ["files__secrets", "files__secret", "files__old"].map(|tool| state.decoy_tool(&acme, tool).is_some());
    assert_eq!(found, [true, false, false]);
    assert!(state.decoy_tool(&tenant_id("system"), "files__secrets").is_none());
    assert_eq!(
        ["files", "file"].map(|upstream| state.decoy_tools_of(&acme, &upstream_id(upstream)).len()),
        [1, 0]
    );
    assert!(state.decoy_key("text").is_some() && state.decoy_key("other").is_none());
    world.must(delete("decoy", "tool"));
    world.must(delete("decoy", "key"));
    assert!(
        world.state.decoy_tool(&acme, "files__secrets").is_none() && world.state.decoy_key("text").is_none()
    );
    world.assert_mirrored();
}

#[test]
fn revocation_that_is_proposed_twice_leaves_one_event() {
    let alert = Alert { revoke_key: true, ..alert(AlertSource::Decoy) };
    let mut world = watched_by(&alert);
    let events = world.events.len();
    let taken = [(); 2].map(|()| revoke(&mut world, &alert, "acme", "key-dev").is_ok());
    assert_eq!((taken, world.events.len()), ([true, false], events + 1));
    let event = world.last_event();
    assert_eq!(
        (&*event.action, &*event.resource.id, event.detail("alert")),
        ("api_key.revoke", "key-dev", Some("acme/a"))
    );
    assert!(world.state.api_keys[&key_id("key-dev")].value.revoked_at.is_some());

    // INVARIANT: P7
    assert_eq!(world.state.revocable_key(&alert, &key_id("key-root")).err(), Some(KeySpared::OtherTenant));
    assert!(revoke(&mut world, &alert, "system", "key-root").is_err());
    world.must(put(Alert { revoke_key: false, ..alert.clone() }));
    assert!(revoke(&mut world, &alert, "acme", "key-bot").is_err());
    world.assert_mirrored();
}

#[test]
fn last_administrator_is_spared_until_another_can_work() {
    let alert = Alert { revoke_key: true, ..alert(AlertSource::Decoy) };
    let mut world = watched_by(&alert);
    let temporary = Grant {
        expires_at: Some(TimestampMs(START_MS + DAY_MS)),
        ..grant("acme", "g-temporary", "dev", "admin")
    };
    world.must(Command::Record(RecordCommand::CreateGrant(temporary)));
    let for_tools = ApiKey { tools: vec![glob("*")], ..key("acme", "ann", "key-tools") };
    world.must(Command::Record(RecordCommand::CreateApiKey(for_tools)));
    assert_eq!(
        world.state.revocable_key(&alert, &key_id("key-ann")).err(),
        Some(KeySpared::LastAdministrator)
    );
    assert!(revoke(&mut world, &alert, "acme", "key-ann").is_err());
    assert!(revoke(&mut world, &alert, "acme", "key-tools").is_ok());

    world.must(Command::Record(RecordCommand::CreateApiKey(key("acme", "ann", "key-second"))));
    assert!(revoke(&mut world, &alert, "acme", "key-ann").is_ok());
    assert!(revoke(&mut world, &alert, "acme", "key-second").is_err());
}

#[test]
fn last_administrator_keeps_one_of_the_keys_that_the_revoked_one_made() {
    let alert = Alert { revoke_key: true, ..alert(AlertSource::Decoy) };
    let mut world = watch(at_level(FEATURE_LEVEL_MAX), &alert);
    for id in ["second", "third"] {
        let create = Command::Record(RecordCommand::CreateApiKey(key("acme", "ann", id)));
        world.submit(&by_key("acme", "ann"), create).outcome.unwrap();
    }
    revoke(&mut world, &alert, "acme", "key-ann").unwrap();
    assert_eq!(
        ["key-ann", "second", "third"].map(|id| crate::logins::is_good(&world, id)),
        [false, false, true]
    );
}

#[test]
fn baseline_values_max_and_baselines_end_with_their_alert() {
    let alert = alert(AlertSource::NewNetwork);
    let mut world = watched_by(&alert);
    let with = |count| Baseline { values: vec![7; count], ..Baseline::new(&alert, "acme key-dev", START_MS) };
    let foreign = Baseline::new(&Alert { id: id("b"), ..alert.clone() }, "acme key-dev", START_MS);
    let baselines = [with(BASELINE_VALUES_MAX), with(BASELINE_VALUES_MAX + 1), foreign];
    let taken =
        baselines.map(|baseline| report(&mut world, &alert, |found| found.baselines.push(baseline)).is_ok());
    assert_eq!((taken, world.state.baselines_of(&alert).len()), ([true, false, false], 1));
    world.refused(put(with(1)));
    world.assert_mirrored();
    world.must(delete("alert", "a"));
    assert!(world.state.plain.baselines.is_empty());
    world.assert_mirrored();
}

#[test]
fn learning_alerts_per_tenant_max() {
    let mut world = at_level(release_24::PROTECTION);
    let numbered =
        |number: usize| put(Alert { id: id(&format!("a{number}")), ..alert(AlertSource::ResultVolume) });
    for number in 0..LEARNING_ALERTS_PER_TENANT_MAX {
        world.must(numbered(number));
    }
    assert!(world.refused(numbered(99)).to_string().contains("at most"));
}

#[test]
fn key_idle_days_min() {
    for (level, idle_ms, is_recorded) in [
        (release_24::PROTECTION, KEY_IDLE_MS_MIN, true),
        (release_24::PROTECTION, KEY_IDLE_MS_MIN - 1, false),
        (release_24::PROTECTION - 1, KEY_IDLE_MS_MIN, false),
    ] {
        let mut world = at_level(level);
        let incarnation = world.open(1);
        world.now_ms += idle_ms;
        world.tick();
        let used = Record::KeyUsed { key: key_id("key-dev"), at: TimestampMs(world.now_ms) };
        world.submit(&node(1), Command::Activity(batch(1, incarnation, 1, vec![used; 2]))).outcome.unwrap();
        let events = world.events.iter().filter(|event| event.action == KEY_RESUMED_ACTION);
        assert_eq!(events.count(), usize::from(is_recorded), "{level} {idle_ms}");
    }
}

#[test]
fn verifiers_demand_no_signature_on_what_nodes_report_about_keys() {
    assert_eq!([KEY_REFUSED_ACTION, KEY_RESUMED_ACTION].map(carries_proposer_signature), [false; 2]);
}
