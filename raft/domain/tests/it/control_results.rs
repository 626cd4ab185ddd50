//! Evidence documents, the recording of check results, and the history that `only1mcp-controls` derives from the events.

use std::collections::BTreeSet;

use only1mcp_controls::{Coverage, Directory, History, NodeFacts, Nodes, Timeline, check_report, standard};
use only1mcp_domain::Rejection;
use only1mcp_domain::command::{Changes, Command, RecordChange, RecordWrite};
use only1mcp_domain::ids::{NodeId, RecordId};
use only1mcp_domain::limits::*;
use only1mcp_domain::model::CheckStatus::{Met, NotMet, Outside};
use only1mcp_domain::model::{CheckReport, CheckResult, EvidenceDocument, Framework, JobId};

use crate::apply_world::*;
use crate::limits::{assert_maximum, letters};
use crate::logins::{at_level, provider, put};

pub const DAY_MS: u64 = 24 * 3_600_000;
const ASSIGN: Command = Command::AssignJob { job: JobId::Controls, node: NodeId(1), after: 0 };

/// Returns a world in which acme has a framework, and node 1 holds the job.
pub fn monitored() -> World {
    let mut world = at_level(RELEASE_24);
    world.tick();
    world.must(put(Framework::new(tenant_id("acme"), RecordId::new("soc2").unwrap())));
    world.submit(&node(1), ASSIGN).outcome.unwrap();
    world
}

/// Returns the facts of one node that is encrypted and has just taken a backup.
pub fn healthy(world: &World) -> Nodes {
    let facts = NodeFacts { data_key_age_ms: Some(0), last_backup_ms: world.now_ms, ..NodeFacts::default() };
    Nodes { answered: vec![facts], is_complete: true, directory: Directory::Differs(BTreeSet::new()) }
}

pub fn advance(world: &mut World, ms: u64) {
    world.now_ms += ms;
    world.tick();
}

fn due_report(world: &World, nodes: &Nodes) -> Option<CheckReport> {
    check_report(
        &world.state,
        &tenant_id("acme"),
        nodes,
        world.state.singleton_jobs[&JobId::Controls].assigned_at,
    )
}

/// Does what the job does for acme, and returns the number of events.
pub fn run_job(world: &mut World, nodes: &Nodes) -> usize {
    let Some(report) = due_report(world, nodes) else { return 0 };
    let applied = world.submit(&node(1), Command::RecordChecks(Box::new(report)));
    applied.outcome.unwrap();
    world.assert_mirrored();
    applied.audit.len()
}

fn run_after(world: &mut World, ms: u64) -> usize {
    advance(world, ms);
    let nodes = healthy(world);
    run_job(world, &nodes)
}

pub fn document(id: &str, expires_at_ms: u64) -> EvidenceDocument {
    EvidenceDocument {
        tenant: tenant_id("acme"),
        id: RecordId::new(id).unwrap(),
        title: "Certificate".into(),
        controls: vec!["soc2:CC6.4".into(), "gdpr:Article 28".into()],
        reference: "https://docs.example.com/certificate.pdf".into(),
        sha256: "ab".repeat(32),
        issuer: String::new(),
        expires_at_ms,
    }
}

pub fn delete(kind: &str, name: &str) -> Command {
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

fn timeline(world: &World, from_ms: u64, to_ms: u64) -> Timeline {
    let mut history = History::new(from_ms, to_ms);
    (1..).zip(&world.events).for_each(|(index, event)| history.push(index, event));
    history.finish()
}

#[test]
fn evidence_and_the_job_wait_for_their_feature_level() {
    let mut world = at_level(RELEASE_24 - 1);
    world.refused(put(document("hosting", 1)));
    assert!(world.submit(&node(1), ASSIGN).outcome.is_err());
}

#[test]
fn invalid_evidence_is_refused() {
    let (mut world, valid) = (monitored(), document("hosting", 1));
    for (document, problem) in [
        (EvidenceDocument { controls: Vec::new(), ..valid.clone() }, "name at least one"),
        (EvidenceDocument { controls: vec!["CC6.4".into()], ..valid.clone() }, "STANDARD:ID"),
        (EvidenceDocument { controls: vec!["soc2:A,B".into()], ..valid.clone() }, "STANDARD:ID"),
        (EvidenceDocument { sha256: "AB".repeat(32), ..valid.clone() }, "hexadecimal"),
        (EvidenceDocument { reference: String::new(), ..valid.clone() }, "reference"),
        (EvidenceDocument { expires_at_ms: 0, ..valid.clone() }, "expires_at"),
    ] {
        let refusal = world.refused(put(document)).to_string();
        assert!(refusal.contains(problem), "{refusal} lacks {problem}");
    }
    world.must(put(valid));
}

#[test]
fn evidence_id_bytes_max_and_controls_per_check_max() {
    let world = monitored();
    assert_maximum(&world, EVIDENCE_ID_BYTES_MAX, |bytes| put(document(&letters(bytes), 1)));
    assert!(RecordId::new(document(&letters(EVIDENCE_ID_BYTES_MAX), 1).check_id()).is_ok());
    assert_maximum(&world, CONTROLS_PER_CHECK_MAX, |count| {
        put(EvidenceDocument {
            controls: (0..count).map(|n| format!("own:{n}")).collect(),
            ..document("d", 1)
        })
    });
}

#[test]
fn evidence_documents_per_tenant_max_and_check_results_per_tenant_max() {
    let mut world = monitored();
    for n in 0..EVIDENCE_DOCUMENTS_PER_TENANT_MAX {
        world.must(put(document(&format!("d{n}"), 1)));
    }
    world.refused(put(document("one-more", 1)));
    let mut report = due_report(&world, &healthy(&world)).unwrap();
    while report.results.len() <= CHECK_RESULTS_PER_TENANT_MAX {
        let id = RecordId::new(format!("more{}", report.results.len())).unwrap();
        report.results.push(CheckResult { id, ..report.results[0].clone() });
    }
    assert!(world.submit(&node(1), Command::RecordChecks(Box::new(report.clone()))).outcome.is_err());
    report.results.pop();
    world.submit(&node(1), Command::RecordChecks(Box::new(report))).outcome.unwrap();
}

#[test]
fn largest_report_fits_into_an_entry() {
    /// More than the encoding adds to one text.
    const OVERHEAD_BYTES: usize = 16;
    let mut world = monitored();
    let controls = (0..CONTROLS_PER_CHECK_MAX).map(|n| format!("{n:03}:{}", letters(NAME_BYTES_MAX - 4)));
    world.must(put(EvidenceDocument {
        title: letters(LABEL_BYTES_MAX),
        controls: controls.collect(),
        ..document(&letters(EVIDENCE_ID_BYTES_MAX), 1)
    }));
    let bytes = |result: &CheckResult| {
        let texts = [&result.status, &result.finding, &result.remedy].into_iter().chain(&result.controls);
        texts.map(|text| text.len() + OVERHEAD_BYTES).sum::<usize>() + 2 * NAME_BYTES_MAX
    };
    let sizes: Vec<usize> = due_report(&world, &healthy(&world)).unwrap().results.iter().map(bytes).collect();
    let other_documents = (EVIDENCE_DOCUMENTS_PER_TENANT_MAX - 1) * sizes.iter().max().unwrap();
    assert!(sizes.iter().sum::<usize>() + other_documents <= ENTRY_BYTES_MAX);
}

#[test]
fn only_the_holder_of_the_job_records_results_and_only_once() {
    let mut world = monitored();
    let report = due_report(&world, &healthy(&world)).unwrap();
    let record = |fence| Command::RecordChecks(Box::new(CheckReport { fence, ..report.clone() }));
    world.refused(record(report.fence));
    world.refused(put(report.results[0].clone()));
    let fenced = world.submit(&node(1), record(report.fence - 1));
    assert!(matches!(fenced.outcome, Err(Rejection::JobFenced { .. })) && fenced.audit.is_empty());

    assert_eq!(
        world.submit(&node(1), record(report.fence)).audit.len(),
        15,
        "a summary and each known check"
    );
    assert!(world.submit(&node(1), record(report.fence)).audit.is_empty());
    assert_eq!(due_report(&world, &healthy(&world)), None);
    world.refused(delete("check_result", "backups"));
}

#[test]
fn events_of_any_period_give_its_lapses() {
    let mut world = monitored();
    let day = |n: u64| START_MS + n * DAY_MS;
    world.must(put(document("hosting", day(2))));
    run_after(&mut world, 0);
    for n in 1..=6 {
        if n == 5 {
            world.must(put(document("hosting", day(100))));
        }
        run_after(&mut world, DAY_MS);
    }
    // The lapse lies within the period, covers it, and ends with its first event.
    for (from_ms, to_ms, end) in
        [(day(1), day(6), Some(day(5))), (day(3), day(4), None), (day(4) + 1, day(6), Some(day(5)))]
    {
        let timeline = timeline(&world, from_ms, to_ms);
        let lapse = timeline.lapses.iter().find(|lapse| lapse.check == "evidence.hosting").unwrap();
        assert_eq!(
            (lapse.from_ms, lapse.to_ms, lapse.controls_of("gdpr")),
            (day(2), end, vec!["Article 28"])
        );
        assert!(lapse.finding.contains("expired") && timeline.unmonitored.is_empty(), "{timeline:?}");
        assert_eq!(timeline.at_start["evidence.hosting"], if from_ms < day(2) { Met } else { NotMet });
        assert_eq!(timeline.at_start["encryption"], Met);
    }
}

#[test]
fn check_without_a_lapse_was_not_necessarily_met() {
    let mut world = monitored();
    world.must(put(provider()));
    run_after(&mut world, 0);
    for (id, after_ms) in [("before-the-summary", 2), ("with-the-summary", DAY_MS), ("after-it", 2)] {
        world.must(put(document(id, START_MS + 100 * DAY_MS)));
        run_after(&mut world, after_ms);
    }
    let at_start = timeline(&world, START_MS + 1, world.now_ms + 1).at_start;
    assert_eq!((at_start["lockout"], at_start.len()), (Outside, 14), "{at_start:?}");
}

#[test]
fn time_before_a_new_check_and_time_with_a_silent_node_are_not_met() {
    let mut world = monitored();
    // An older node holds the job, and does not know one check.
    let mut report = due_report(&world, &healthy(&world)).unwrap();
    report.results.retain(|result| result.id.as_str() != "transport");
    world.submit(&node(1), Command::RecordChecks(Box::new(report))).outcome.unwrap();
    run_after(&mut world, 10);
    advance(&mut world, 10);
    let silent = Nodes { is_complete: false, ..healthy(&world) };
    run_job(&mut world, &silent);
    run_after(&mut world, 10);
    run_after(&mut world, DAY_MS);

    let coverage = |timeline: &Timeline, id: &str| {
        timeline
            .coverage(standard("iso27001").unwrap().controls.iter().find(|control| control.id == id).unwrap())
    };
    let whole = timeline(&world, START_MS, START_MS + 40);
    let times = |check, status| -> Vec<(u64, u64)> {
        whole
            .times_with(check, status)
            .iter()
            .map(|time| (time.start - START_MS, time.end - START_MS))
            .collect()
    };
    assert_eq!(times("transport", None), [(0, 10)]);
    assert_eq!(times("encryption", Some(Met)), [(0, 20), (30, 40)]);
    assert_eq!(times("verified_chain", None), [(0, 40)], "nothing was verified");
    let expected = [Coverage::Whole, Coverage::Part, Coverage::None, Coverage::None];
    assert_eq!(["8.13", "8.24", "5.25", "7.1"].map(|id| coverage(&whole, id)), expected);
    assert_eq!(coverage(&timeline(&world, START_MS - 1, START_MS + 40), "8.13"), Coverage::Part);
    assert_eq!(coverage(&timeline(&world, START_MS + 31, world.now_ms + 1), "8.24"), Coverage::Whole);
}

#[test]
fn times_without_checks_are_gaps() {
    let mut world = monitored();
    run_after(&mut world, 0);
    run_after(&mut world, 3 * DAY_MS);
    world.must(delete("framework", "soc2"));
    run_after(&mut world, 1_000);
    assert!(world.state.plain.check_results.is_empty());

    let timeline = timeline(&world, START_MS - 5, world.now_ms + 7);
    let second_day = (START_MS / DAY_MS + 1) * DAY_MS;
    let gaps = [START_MS - 5..START_MS, second_day..START_MS + 3 * DAY_MS, world.now_ms..world.now_ms + 7];
    assert_eq!(timeline.unmonitored, gaps);
    assert!(timeline.at_start.is_empty());
}
