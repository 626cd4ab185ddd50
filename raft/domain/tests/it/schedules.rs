//! What schedules and dashboards refuse, and that a run completes once.

use only1mcp_domain::command::{Changes, Command, RecordChange, RecordWrite};
use only1mcp_domain::ids::{NodeId, RecordId};
use only1mcp_domain::limits::*;
use only1mcp_domain::model::*;

use crate::apply_world::*;
use crate::logins::{at_level, put};

const DAY_MS: u64 = 24 * 3_600_000;

fn id(text: impl AsRef<str>) -> RecordId {
    RecordId::new(text.as_ref()).unwrap()
}

fn chat(name: &str) -> Sink {
    Sink {
        secret: "https://chat.example/hook".into(),
        ..Sink::new(tenant_id("acme"), id(name), SinkType::Slack)
    }
}

fn schedule() -> Schedule {
    let new = Schedule::new(tenant_id("acme"), id("costs"), ReportKind::CostReport, Frequency::Daily);
    Schedule { sinks: vec!["chat".into()], run_as: "bot".into(), ..new }
}

fn dashboard(widgets: usize, query_bytes: usize) -> Dashboard {
    let widget = |n| Widget {
        id: format!("w{n}"),
        r#type: "table".into(),
        title: String::new(),
        query: "x".repeat(query_bytes),
    };
    let widgets = (0..widgets).map(widget).collect();
    Dashboard {
        tenant: tenant_id("acme"),
        id: id("d"),
        title: String::new(),
        params: Default::default(),
        widgets,
    }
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

fn world() -> World {
    let mut world = at_level(release_24::ANALYTICS);
    world.must(put(chat("chat")));
    world
}

fn deliveries(world: &World) -> Vec<Delivery> {
    world.state.plain.schedule_states[&(tenant_id("acme"), id("costs"))].value.deliveries.clone()
}

/// Creates the schedule and assigns its job. Returns a successful result for yesterday.
fn assigned(world: &mut World) -> RunResult {
    world.must(put(schedule()));
    let (job, to_ms) = (schedule().job(), world.state.log_time.0);
    let after = world.state.singleton_jobs[&job].assigned_at;
    world.submit(&node(1), Command::AssignJob { job: job.clone(), node: NodeId(1), after }).outcome.unwrap();
    RunResult {
        tenant: tenant_id("acme"),
        schedule: id("costs"),
        fence: world.state.singleton_jobs[&job].assigned_at,
        sink: "chat".into(),
        request: 0,
        from_ms: to_ms - DAY_MS,
        to_ms,
        error: String::new(),
        will_retry: false,
    }
}

/// Returns whether the result is accepted, and how many events it leaves.
fn record(world: &mut World, result: &RunResult) -> (bool, usize) {
    let before = world.events.len();
    let outcome = world.submit(&node(1), Command::RecordRun(Box::new(result.clone()))).outcome;
    (outcome.is_ok(), world.events.len() - before)
}

#[test]
fn nothing_changes_below_the_feature_level() {
    let bucket = Sink {
        url: "s3://b".into(),
        node_identity: true,
        ..Sink::new(tenant_id("acme"), id("b"), SinkType::S3)
    };
    let placeholder = Sink { enabled: false, ..Sink::new(tenant_id("acme"), id("m"), SinkType::Mail) };
    let (mut earlier, mut later) = (at_level(release_24::ANALYTICS - 1), world());
    for (command, expected) in [
        (put(Sink { form: Sink::REPORTS.into(), ..bucket }), "is none of export, parquet, costs"),
        (put(placeholder.clone()), "names nobody"),
        (put(schedule()), "needs feature level 21"),
        (put(dashboard(1, 1)), "needs feature level 21"),
    ] {
        let refusal = earlier.refused(command.clone()).to_string();
        assert!(refusal.ends_with(expected), "{refusal}");
        later.must(command);
    }
    assert!(later.refused(put(Sink { enabled: true, ..placeholder })).to_string().contains("names nobody"));
    let alert =
        Alert { sinks: vec!["b".into()], ..Alert::new(tenant_id("acme"), id("a"), AlertSource::Events) };
    assert!(later.refused(put(alert)).to_string().contains("only scheduled reports"));
    later.assert_mirrored();
}

#[test]
fn refusals_name_the_field() {
    let mut world = world();
    world.must(put(Sink {
        url: "tls://logs:6514".into(),
        ..Sink::new(tenant_id("acme"), id("siem"), SinkType::Syslog)
    }));
    type Edit = fn(&mut Schedule);
    let cases: [(Edit, &str); 16] = [
        (|s| s.id = id("a/b"), "id"),
        (|s| s.frequency.clear(), "frequency: must be one of daily"),
        (|s| s.day = "mon".into(), "day: does not apply"),
        (|s| (s.frequency, s.day) = ("monthly".into(), "29".into()), "1 to 28"),
        (|s| s.at = "24:00".into(), "at: must be"),
        (|s| s.zone = "../etc".into(), "zone"),
        (
            |s| (s.frequency, s.period) = ("weekly".into(), "month_to_date".into()),
            "needs the frequency daily",
        ),
        (|s| s.format = "pdf".into(), "format"),
        (|s| s.query = "SELECT 1".into(), "query: does not apply"),
        (|s| s.report = "sql".into(), "query: is empty"),
        (|s| (s.report, s.dashboard) = ("dashboard".into(), "nowhere".into()), "nowhere"),
        (|s| s.report = "statements".into(), "monthly"),
        (|s| s.layout = "cloudability".into(), "focus_version 1.0 or 1.1"),
        (|s| s.sinks.clear(), "sinks: is empty"),
        (|s| s.sinks = vec!["siem".into()], "cannot receive reports"),
        (|s| s.run_as = "nobody".into(), "nobody"),
    ];
    for (edit, expected) in cases {
        let mut wrong = schedule();
        edit(&mut wrong);
        let refusal = world.refused(put(wrong)).to_string();
        assert!(refusal.contains(expected), "{expected}: {refusal}");
    }
}

#[test]
fn fiscal_year_needs_its_level_a_month_and_a_long_period() {
    let fiscal = |frequency: &str, fiscal_year_start| {
        put(Schedule { frequency: frequency.into(), fiscal_year_start, ..schedule() })
    };
    assert!(world().refused(fiscal("yearly", 12)).to_string().contains("feature level 30"));
    let mut world = at_level(only1mcp_domain::limits::release_35::COST_BASIS);
    world.must(put(chat("chat")));
    world.must(fiscal("yearly", 12));
    assert!(world.refused(fiscal("yearly", 13)).to_string().contains("1 to 12"));
    assert!(world.refused(fiscal("monthly", 4)).to_string().contains("quarterly or yearly"));
}

#[test]
fn bounds_hold_on_both_sides() {
    let mut world = world();
    let names: Vec<String> = (0..=SCHEDULE_LIST_MAX).map(|number| format!("s{number}")).collect();
    for name in &names {
        world.must(put(chat(name)));
    }
    let sinks = |count: usize| put(Schedule { sinks: names[..count].to_vec(), ..schedule() });
    let start = |ago_ms: u64| put(Schedule { start_at_ms: START_MS - ago_ms, ..schedule() });
    for (within, beyond) in [
        (sinks(SCHEDULE_LIST_MAX), sinks(SCHEDULE_LIST_MAX + 1)),
        (start(BACKFILL_MS_MAX - DAY_MS), start(BACKFILL_MS_MAX + 1)),
        (put(dashboard(WIDGETS_MAX, 1)), put(dashboard(WIDGETS_MAX + 1, 1))),
        (put(dashboard(1, SAVED_QUERY_BYTES_MAX)), put(dashboard(1, SAVED_QUERY_BYTES_MAX + 1))),
    ] {
        world.must(within);
        world.refused(beyond);
    }
}

#[test]
fn only_operators_lend_their_authority_and_scheduled_dashboards_need_an_administrator() {
    let mut world = world();
    let as_operator =
        || put(Schedule { run_as: "root".into(), run_as_tenant: "system".into(), ..schedule() });
    assert!(world.submit(&by_key("acme", "ann"), as_operator()).outcome.is_err());
    world.must(as_operator());
    world.submit(&by_key("acme", "ann"), put(schedule())).outcome.unwrap();

    world.must(put_role("acme", "finance", &["CostBudgetSet"], &[]));
    world.must(put(grant("acme", "g-finance", "bot", "finance")));
    world.submit(&by_key("acme", "bot"), put(dashboard(1, 1))).outcome.unwrap();
    world.must(put(Schedule { report: "dashboard".into(), dashboard: "d".into(), ..schedule() }));
    assert!(world.submit(&by_key("acme", "bot"), put(dashboard(1, 2))).outcome.is_err());
}

#[test]
fn what_a_schedule_uses_stays_until_it_is_deleted() {
    let mut world = world();
    world.must(put(dashboard(1, 1)));
    world.must(put(Schedule { report: "dashboard".into(), dashboard: "d".into(), ..schedule() }));
    let retyped = put(Sink { r#type: "pagerduty".into(), ..chat("chat") });
    for command in [delete("sink", "chat"), delete("dashboard", "d"), retyped] {
        assert!(world.refused(command).to_string().contains("the schedule costs"));
    }
    world.refused(delete("schedule_state", "costs"));
    for command in [delete("schedule", "costs"), delete("sink", "chat"), delete("dashboard", "d")] {
        world.must(command);
    }
    assert!(
        world.state.plain.schedule_states.is_empty()
            && !world.state.singleton_jobs.contains_key(&schedule().job())
    );
    world.assert_mirrored();
}

#[test]
fn run_completes_once_and_a_repeated_failure_is_one_event() {
    let mut world = world();
    let success = assigned(&mut world);
    let failure = RunResult { error: "down".into(), will_retry: true, ..success.clone() };
    assert_eq!(record(&mut world, &RunResult { fence: success.fence - 1, ..success.clone() }), (false, 0));
    assert_eq!(
        record(&mut world, &RunResult { to_ms: success.to_ms + DAY_MS, ..success.clone() }),
        (false, 0)
    );
    assert_eq!([record(&mut world, &failure), record(&mut world, &failure)], [(true, 1), (true, 0)]);
    assert_eq!(
        (deliveries(&world)[0].until_ms, world.state.singleton_jobs[&schedule().job()].attempts),
        (0, 2)
    );
    assert_eq!([record(&mut world, &success), record(&mut world, &success)], [(true, 1), (false, 0)]);
    assert_eq!(record(&mut world, &failure), (false, 0));
    let Delivery { until_ms, attempts, last_error, .. } = deliveries(&world).remove(0);
    assert_eq!((until_ms, attempts, last_error), (success.to_ms, 0, String::new()));
    world.assert_mirrored();
}

#[test]
fn manual_run_leaves_the_cursor_and_only_one_is_pending() {
    let mut world = world();
    let result = assigned(&mut world);
    let request = Command::RequestRun(RunRequest {
        tenant: tenant_id("acme"),
        schedule: id("costs"),
        from_ms: 1,
        to_ms: 2,
    });
    assert!(world.submit(&by_key("acme", "dev"), request.clone()).outcome.is_err());
    world.must(request.clone());
    let result = RunResult { request: world.state.last_applied, ..result };
    assert!(world.refused(request.clone()).to_string().contains("previous manual run"));
    assert_eq!([record(&mut world, &result), record(&mut world, &result)], [(true, 1), (false, 0)]);
    assert_eq!(deliveries(&world)[0].until_ms, 0);
    world.must(request);
}

#[test]
fn paused_schedule_and_new_sink_begin_now_and_other_changes_keep_the_backlog() {
    let mut world = world();
    let start_at_ms = START_MS - 9 * DAY_MS;
    let since = |world: &World| deliveries(world).iter().map(|one| one.since_ms).collect::<Vec<_>>();
    world.must(put(chat("other")));
    world.must(put(Schedule { start_at_ms, ..schedule() }));
    let both = Schedule {
        start_at_ms,
        at: "07:00".into(),
        sinks: vec!["chat".into(), "other".into()],
        ..schedule()
    };
    world.must(put(both.clone()));
    assert_eq!(since(&world), [start_at_ms, world.state.log_time.0]);
    world.must(put(Schedule { enabled: false, ..both.clone() }));
    world.must(put(both));
    assert_eq!(since(&world), [world.state.log_time.0; 2]);
}
