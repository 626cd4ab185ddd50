//! What sinks and alerts refuse, and that a notice is given once.

use only1mcp_domain::command::Command;
use only1mcp_domain::ids::{NodeId, RecordId};
use only1mcp_domain::limits::*;
use only1mcp_domain::model::{Alert, AlertEvaluation, AlertInstance, AlertSource, AlertStep, Sink, SinkType};

use crate::apply_world::*;
use crate::logins::{at_level, put};

fn sink(id: usize, kind: SinkType, url: &str) -> Sink {
    Sink { url: url.into(), ..Sink::new(tenant_id("acme"), RecordId::new(format!("s{id}")).unwrap(), kind) }
}

fn alert(id: usize) -> Alert {
    Alert::new(tenant_id("acme"), RecordId::new(format!("a{id}")).unwrap(), AlertSource::Events)
}

#[test]
fn sinks_per_tenant_max_alerts_per_tenant_max_and_alert_text_bytes_max() {
    let (mut world, syslog) =
        (at_level(release_17::SINKS), |id| put(sink(id, SinkType::Syslog, "tls://logs:6514")));
    at_level(release_17::SINKS - 1).refused(syslog(0));
    let worded = |bytes| put(Alert { text: "x".repeat(bytes), ..alert(0) });
    for command in (0..SINKS_PER_TENANT_MAX)
        .map(syslog)
        .chain((0..ALERTS_PER_TENANT_MAX).map(alert).map(put))
        .chain([worded(ALERT_TEXT_BYTES_MAX)])
    {
        world.must(command);
    }
    for command in [syslog(999), put(alert(999)), worded(ALERT_TEXT_BYTES_MAX + 1)] {
        assert!(world.refused(command).to_string().contains("at most"));
    }
    world.assert_mirrored();
}

#[test]
fn refusals_name_the_field() {
    let (elastic, bucket) = (
        || sink(0, SinkType::Elastic, "https://logs"),
        || Sink { node_identity: true, ..sink(0, SinkType::S3, "s3://logs") },
    );
    let filter = |field: &str, pattern: &str| [(field.into(), pattern.into())].into();
    let mut world = at_level(release_17::SINKS);
    for (command, expected) in [
        (put(Sink { tenants: vec!["*".into()], ..elastic() }), "tenants"),
        (put(Sink { url: "http://logs".into(), ..elastic() }), "https"),
        (put(Sink { index: "../_all".into(), ..elastic() }), "index"),
        (put(Sink { table: "t".into(), ..elastic() }), "means nothing"),
        (put(Sink { filter: filter("kind", "AccessDenied|Typo"), ..elastic() }), "none of LoginSuccess"),
        (
            put(Sink { table: "t\"; --".into(), ..sink(0, SinkType::Postgres, "postgres://db/audit") }),
            "table",
        ),
        (put(sink(0, SinkType::Postgres, "postgres://me:hush@db/audit")), "`secret`"),
        (put(Sink { personal: "clear".into(), ..bucket() }), "erasure"),
        (put(Sink { form: "parquet".into(), retention_days: 9, ..bucket() }), "Security Lake"),
        (put(Sink { lock: "compliance".into(), ..bucket() }), "retention_days"),
        (put(Alert { tenants: vec!["other".into()], ..alert(0) }), "tenants"),
        (put(Alert { watch: "node_lost".into(), ..alert(0) }), "`system`"),
        (put(Alert { title: "{ip_address}".into(), ..alert(0) }), "unknown field"),
        (put(Alert { sinks: vec!["nowhere".into()], ..alert(0) }), "nowhere"),
    ] {
        let refusal = world.refused(command).to_string();
        assert!(refusal.contains(expected), "{expected}: {refusal}");
    }
}

#[test]
fn notice_that_is_proposed_twice_or_under_an_old_fence_leaves_one_event() {
    let (mut world, alert) = (at_level(release_17::SINKS), alert(0));
    world.must(put(alert.clone()));
    let after = world.state.singleton_jobs[&alert.job()].assigned_at;
    world.submit(&node(1), Command::AssignJob { job: alert.job(), node: NodeId(1), after }).outcome.unwrap();
    let (job, events) = (world.state.singleton_jobs[&alert.job()].clone(), world.events.len());
    let taken = [after, job.assigned_at, job.assigned_at].map(|fence| {
        let notice =
            Some((AlertStep::Raise, AlertInstance { notices: 1, ..AlertInstance::new(&alert, "x", 0) }));
        let found = AlertEvaluation { notice, ..AlertEvaluation::new(&alert, fence, job.cursor) };
        world.submit(&node(1), Command::ReportAlertEvaluation(Box::new(found))).outcome.is_ok()
    });
    assert_eq!((taken, world.events.len()), ([false, true, false], events + 1));
    world.assert_mirrored();
}

#[test]
fn capacity_alerts_wait_for_their_level() {
    let capacity = |threshold| put(Alert { watch: "capacity".into(), threshold, ..alert(0) });
    let mut earlier = at_level(release_24::GROWTH - 1);
    let unknown = earlier.refused(put(Alert { watch: "unknown".into(), ..alert(0) })).to_string();
    assert!(!unknown.contains("capacity"), "{unknown}");
    assert_eq!(earlier.refused(capacity(0)).to_string(), unknown.replace("unknown", "capacity"));
    let mut world = at_level(release_24::GROWTH);
    world.must(capacity(100));
    assert!(world.refused(capacity(101)).to_string().contains("threshold"));
}

#[test]
fn sink_that_changes_to_costs_begins_with_the_first_call() {
    let mut world = at_level(FEATURE_LEVEL_MAX);
    let events =
        Sink { user: "audit".into(), ..sink(0, SinkType::Postgres, "postgres://db.example.com/audit") };
    for (sink, is_from_start) in
        [(events.clone(), false), (Sink { form: Sink::COSTS.to_owned(), ..events }, true)]
    {
        world.must(put(sink.clone()));
        assert_eq!(world.state.singleton_jobs[&sink.job()].cursor.0 == 0, is_from_start);
    }
}
