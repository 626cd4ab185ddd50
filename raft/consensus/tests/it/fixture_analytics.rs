//! Adds to the fixture what feature level 21 introduced: attributions, spike alerts, dashboards, schedules with their
//! runs, and a closed month.

use only1mcp_domain::command::{Changes, Command, RecordChange, RecordWrite, Via};
use only1mcp_domain::ids::{NodeId, RecordId, TenantId};
use only1mcp_domain::model::{
    Alert, AlertSource, AnyRecord, Attribution, CloseMonth, ClosedMonth, Dashboard, Frequency,
    IssuedStatement, ReportKind, RunRequest, RunResult, Schedule, Sink, SinkType, StatementPolicy, Widget,
};

use crate::world::World;

fn id(text: &str) -> RecordId {
    RecordId::new(text).unwrap()
}

fn records(schedule: Schedule) -> [AnyRecord; 7] {
    let tenant = TenantId::system;
    let attribution = Attribution {
        tenant: tenant(),
        id: id("principal/root"),
        cost_center: "4711".into(),
        team: "platform".into(),
        cost_center_attribute: String::new(),
        team_attribute: String::new(),
        group: String::new(),
    };
    let chat = Sink {
        secret: "https://chat.example/hook".into(),
        ..Sink::new(tenant(), id("finance"), SinkType::Slack)
    };
    let bucket = Sink {
        url: "s3://lake".into(),
        form: Sink::REPORTS.into(),
        node_identity: true,
        ..Sink::new(tenant(), id("lake"), SinkType::S3)
    };
    let spikes = Alert {
        sinks: vec!["finance".into()],
        increase_min: "25".into(),
        ..Alert::new(tenant(), id("spikes"), AlertSource::Spike)
    };
    let widget = Widget {
        id: "total".into(),
        r#type: "metric".into(),
        title: "Total".into(),
        query: "SELECT $n".into(),
    };
    let params = [("n".to_owned(), "1".to_owned())].into();
    let dashboard =
        Dashboard { tenant: tenant(), id: id("spend"), title: "Spend".into(), params, widgets: vec![widget] };
    let policy = StatementPolicy {
        tenant: tenant(),
        id: id("default"),
        zone: "Europe/Berlin".into(),
        currency: String::new(),
        markup_percent: "7.5".into(),
        title: "Statement".into(),
        issuer: "IT".into(),
        note: String::new(),
        template: String::new(),
    };
    [
        attribution.into(),
        chat.into(),
        bucket.into(),
        spikes.into(),
        dashboard.into(),
        policy.into(),
        schedule.into(),
    ]
}

fn closing(now_ms: u64) -> CloseMonth {
    let month = ClosedMonth {
        tenant: TenantId::system(),
        id: id("2020-01"),
        starts_at_ms: 1_577_836_800_000,
        ends_at_ms: 1_580_515_200_000,
        closed_at_ms: now_ms,
        currency: "USD".into(),
        usd_per_unit: "1".into(),
        markup_percent: "0".into(),
        cost_usd: "3".into(),
        total: "3.00".into(),
        statements: 2,
        issued_usd: String::new(),
        part_starts: Vec::new(),
        part_sizes: Vec::new(),
        template_events: 0,
        corrections_through: 0,
    };
    let statement =
        |usd: i128| IssuedStatement { cost: usd * 1_000_000_000_000, content: format!("{{\"usd\":{usd}}}") };
    CloseMonth {
        month,
        issued_before: 0,
        template: "<p>template</p>".into(),
        statements: [1, 2].map(statement).into(),
    }
}

pub async fn add(world: &mut World) {
    let (tenant, node) = (TenantId::system(), NodeId(1));
    let schedule = Schedule {
        sinks: vec!["lake".into()],
        run_as: "root".into(),
        tables: vec!["cost_records".into()],
        ..Schedule::new(tenant.clone(), id("tables"), ReportKind::Tables, Frequency::Daily)
    };
    let job = schedule.job();
    let put = |record| RecordChange {
        write: RecordWrite::Put { record: Box::new(record), if_revision: None },
        signature: None,
    };
    let changes = Changes { source: None, take_over: false, list: records(schedule).map(put).into() };
    world.command(1, Command::Change(changes), Via::ApiKey).await;

    let after = world.handle(1).state().singleton_jobs[&job].assigned_at;
    world.command(1, Command::AssignJob { job: job.clone(), node, after }, Via::Node(node)).await;
    let request = RunRequest { tenant: tenant.clone(), schedule: id("tables"), from_ms: 1, to_ms: 2 };
    world.command(1, Command::RequestRun(request), Via::ApiKey).await;
    let state = world.handle(1).state();
    let result = RunResult {
        tenant: tenant.clone(),
        schedule: id("tables"),
        fence: state.singleton_jobs[&job].assigned_at,
        sink: "lake".into(),
        request: state.plain.schedule_states[&(tenant, id("tables"))].value.request,
        from_ms: 1,
        to_ms: 2,
        error: "the bucket does not answer".into(),
        will_retry: false,
    };
    world.command(1, Command::RecordRun(Box::new(result)), Via::Node(node)).await;
    world.command(1, Command::CloseMonth(Box::new(closing(state.log_time.0))), Via::ApiKey).await;
}
