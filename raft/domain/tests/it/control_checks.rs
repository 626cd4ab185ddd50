//! What the checks of `only1mcp-controls` name, and how they depend on recorded results and on evidence.

use only1mcp_controls::{NodeFacts, Nodes, control_statuses, evaluate};
use only1mcp_domain::command::{Command, JobProgress};
use only1mcp_domain::ids::{NodeId, RecordId};
use only1mcp_domain::limits::*;
use only1mcp_domain::model::CheckStatus::{Met, NotMet, Outside, Unknown};
use only1mcp_domain::model::{CheckResult, CheckStatus, Framework, FrameworkControl, JobId, Sink, SinkType};

use crate::apply_world::*;
use crate::control_results::{DAY_MS, advance, document, healthy, monitored, run_job};
use crate::logins::put;

fn id(text: &str) -> RecordId {
    RecordId::new(text).unwrap()
}

fn result_of(world: &World, tenant: &str, nodes: &Nodes, check: &str) -> CheckResult {
    let results = evaluate(&world.state, &tenant_id(tenant), &["soc2", "hipaa"], nodes);
    results.into_iter().find(|result| result.id.as_str() == check).unwrap()
}

fn result(world: &World, check: &str) -> CheckResult {
    result_of(world, "acme", &healthy(world), check)
}

fn status(world: &World, check: &str) -> CheckStatus {
    result(world, check).status()
}

#[test]
fn accounts_become_dormant_and_keys_old() {
    let mut world = monitored();
    advance(&mut world, 90 * DAY_MS);
    assert_eq!(status(&world, "dormant_accounts"), Met);
    advance(&mut world, 1);
    assert!(result(&world, "dormant_accounts").finding.contains(": ann, dev."), "bot has no role");
    assert_eq!(status(&world, "key_rotation"), Met);
    advance(&mut world, 276 * DAY_MS);
    assert!(result(&world, "key_rotation").finding.contains(": key-ann, key-bot, key-dev."));
}

#[test]
fn silent_node_ends_no_lapse_and_loses_no_backup() {
    let mut world = monitored();
    assert_eq!(result_of(&world, "acme", &Nodes::default(), "encryption").status(), Unknown);
    let mut nodes = healthy(&world);
    nodes.answered.push(NodeFacts { name: "plain-node".into(), ..NodeFacts::default() });
    run_job(&mut world, &nodes);
    assert_eq!(
        result_of(&world, "acme", &nodes, "encryption").finding,
        "Data is stored unencrypted on at least one node."
    );
    assert!(result_of(&world, "system", &nodes, "encryption").finding.contains("plain-node"));

    // Whichever node is down: the unencrypted one, or the one that took the backup.
    for answered in nodes.answered {
        let partial = Nodes { answered: vec![answered], ..Nodes::default() };
        assert_eq!(run_job(&mut world, &partial), 0);
    }
    let replaced = Nodes { answered: vec![NodeFacts::default()], ..healthy(&world) };
    advance(&mut world, BACKUP_AGE_MS_MAX);
    assert_eq!(result_of(&world, "acme", &replaced, "backups").status(), Met);
    advance(&mut world, 1);
    assert_eq!(result_of(&world, "acme", &Nodes::default(), "backups").status(), NotMet);
}

fn report_failures(world: &mut World, job: JobId, attempts: u32) {
    let after = world.state.singleton_jobs[&job].assigned_at;
    world.submit(&node(1), Command::AssignJob { job: job.clone(), node: NodeId(1), after }).outcome.unwrap();
    let (fence, cursor) = (world.state.last_applied, world.state.singleton_jobs[&job].cursor);
    let progress = JobProgress { job, fence, cursor, attempts, last_error: String::new() };
    world.submit(&node(1), Command::AdvanceJob(progress)).outcome.unwrap();
}

#[test]
fn sink_that_keeps_failing_recovers_only_by_delivering() {
    let mut world = monitored();
    assert_eq!(status(&world, "sinks"), NotMet);
    let sink = Sink {
        url: "https://siem.example.com".into(),
        secret: "token".into(),
        tenants: vec!["*".into()],
        ..Sink::new(tenant_id("system"), id("operators-siem"), SinkType::Splunk)
    };
    world.must(put(sink.clone()));
    for (attempts, expected) in [(0, Met), (7, Unknown), (8, NotMet), (1, NotMet), (0, Met)] {
        report_failures(&mut world, sink.job(), attempts);
        let sinks = result(&world, "sinks");
        assert_eq!(sinks.status(), expected, "{attempts}");
        assert!(!sinks.finding.contains("operators-siem"));
        let nodes = healthy(&world);
        run_job(&mut world, &nodes);
    }
}

#[test]
fn retention_names_the_short_classes() {
    let mut world = monitored();
    assert_eq!(status(&world, "retention"), Met);
    assert!(result(&world, "hipaa_retention").remedy.contains("set authentication=2192 configuration=2192`"));
    world.state.retention.days.authentication = 364;
    assert_eq!(status(&world, "retention"), NotMet);
}

#[test]
fn controls_have_both_numberings_and_follow_their_evidence() {
    let mut world = monitored();
    let control = |id: &str, standard_id: &str| FrameworkControl {
        id: id.into(),
        standard_ids: vec![standard_id.into()],
        description: "Own words".into(),
        ..Default::default()
    };
    let controls = vec![control("CC1.2", "CC6.4"), control("HR-1", "CC1.4")];
    world.must(put(Framework { controls, ..Framework::new(tenant_id("acme"), id("soc2")) }));
    world.must(put(document("hosting", world.now_ms + 10)));
    let find = |world: &World, id: &str| {
        let results = evaluate(&world.state, &tenant_id("acme"), &["soc2"], &healthy(world));
        let all = control_statuses(&world.state, &tenant_id("acme"), "soc2", &results);
        let found = all.into_iter().find(|control| control.id == id).unwrap();
        (found.status, found.also_known_as.join(" "))
    };
    assert_eq!(find(&world, "CC6.4"), (Outside, "CC1.2".to_owned()));
    assert_eq!(find(&world, "CC1.4"), (Outside, "HR-1".to_owned()));
    assert_eq!((find(&world, "CC6.1").0, find(&world, "CC7.5").0), (NotMet, Met));
    advance(&mut world, 10);
    assert_eq!(find(&world, "CC6.4").0, NotMet);
}
