//! `ctl sink`.

use anyhow::{Context as _, ensure};
use clap::{Args, Subcommand};
use only1mcp_proto::admin as pb;
use serde_json::{Value, json};
use tokio::time::{Duration, Instant};

use crate::audit::WALK;
use crate::client::session::Session;
use crate::output::line;
use crate::parse::past_time;

/// Missing events that are named by their index.
const NAMED_MAX: usize = 1_000;
const EXAMPLE: &str = "A sink is a record, which `ctl apply -f FILE` creates:
  sinks:
    - {id: siem, type: splunk, url: 'https://splunk.example.com:8088', secret: '${HEC_TOKEN}'}

Types for the trail: splunk, syslog, datadog, elastic, beats, otlp, postgres, s3, file, webhook
Types for alerts:    mail, sms, slack, teams, pagerduty, jira, servicenow";

#[derive(Subcommand, Debug)]
#[command(after_help = EXAMPLE)]
pub(crate) enum Command {
    /// Lists sinks with their lag and last error.
    List {
        #[arg(long, default_value = "")]
        tenant: String,
    },
    /// Shows a sink's delivery progress and its delivery guarantee.
    Show(SinkRef),
    /// Sends a test event, and reports any problem. An incident or ticket is opened and closed again.
    Test(SinkRef),
    /// Asks the receiver which events it has, and sends the missing ones again.
    Reconcile(ReconcileArgs),
}

#[derive(Args, Debug)]
pub(crate) struct SinkRef {
    /// The id of the sink.
    id: String,
    #[arg(long, default_value = "")]
    tenant: String,
}

#[derive(Args, Debug)]
pub(crate) struct ReconcileArgs {
    #[command(flatten)]
    named: SinkRef,
    /// Earliest time, such as 2026-12-31, or as a duration before now. Events from before the sink was created count
    /// too.
    #[arg(long, visible_alias = "since", value_name = "TIME", value_parser = past_time, default_value = "24h")]
    from: u64,
    /// First event, in place of a time.
    #[arg(long, conflicts_with = "from")]
    from_index: Option<u64>,
    /// Last event; 0: the last that was delivered.
    #[arg(long, default_value_t = 0)]
    to_index: u64,
    /// Only report missing events.
    #[arg(long)]
    dry_run: bool,
    /// Send the whole range again, for receivers that cannot be queried.
    #[arg(long, conflicts_with = "dry_run")]
    all: bool,
}

pub(crate) async fn run(session: &Session, command: Command) -> anyhow::Result<()> {
    match command {
        Command::List { tenant } => {
            let columns = [
                ("ID", "id"),
                ("TYPE", "type"),
                ("ENABLED", "enabled"),
                ("PERSONAL", "personal"),
                ("NODE", "node"),
                ("LAG", "lag"),
                ("LAST ERROR", "last_error"),
            ];
            session.printer.list(&columns, list(session, tenant).await?.iter().map(to_json).collect())
        }
        Command::Show(SinkRef { id, tenant }) => {
            let found = list(session, tenant).await?.into_iter().find(|sink| sink.id == id);
            session
                .printer
                .record(&to_json(&found.with_context(|| format!("there is no sink {id} in this tenant"))?))
        }
        Command::Test(SinkRef { id, tenant }) => {
            let request = patient(pb::TestSinkRequest { tenant, sink: id.clone(), definition: None });
            let pb::TestSinkResponse { problem, guarantee } = session.call_once(request).await?;
            if !session.printer.is_table() {
                session
                    .printer
                    .record(&json!({"sink": id, "works": problem.is_empty(), "problem": problem}))?;
            } else if problem.is_empty() {
                line(&format!("sink {id} accepted the test\nguarantee: {guarantee}"))?;
            }
            ensure!(problem.is_empty(), "sink {id}: {problem}");
            Ok(())
        }
        Command::Reconcile(args) => reconcile(session, args).await,
    }
}

/// A receiver may take longer than `--timeout` gives a node.
pub(super) fn patient<T>(message: T) -> tonic::Request<T> {
    let mut request = tonic::Request::new(message);
    request.set_timeout(WALK);
    request
}

async fn list(session: &Session, tenant: String) -> anyhow::Result<Vec<pb::SinkStatus>> {
    Ok(session.call_once(pb::ListSinksRequest { consistency: session.consistency(), tenant }).await?.sinks)
}

fn to_json(sink: &pb::SinkStatus) -> Value {
    json!({
        "id": sink.id, "type": sink.r#type, "enabled": sink.enabled, "personal": sink.personal,
        "guarantee": sink.guarantee, "node": sink.node, "cursor": sink.cursor, "lag": sink.lag, "lag_ms": sink.lag_ms,
        "attempts": sink.attempts, "last_error": sink.last_error,
    })
}

async fn reconcile(session: &Session, args: ReconcileArgs) -> anyhow::Result<()> {
    let ReconcileArgs { named: SinkRef { id, tenant }, from, from_index, to_index, dry_run, all } = args;
    let (from_ms, from_index) = from_index.map_or((from, 0), |index| (0, index));
    let mut request =
        pb::ReconcileSinkRequest { tenant, sink: id.clone(), from_index, to_index, from_ms, dry_run, all };
    let (mut compared, mut missing, mut indexes, mut reported_at) = (0, 0, Vec::new(), Instant::now());
    loop {
        let part = session.call_once(patient(request.clone())).await?;
        let again = if compared == 0 {
            String::new()
        } else {
            format!("; continue with --from-index {}", request.from_index)
        };
        ensure!(part.problem.is_empty(), "sink {id}: {}{again}", part.problem);
        (compared, missing) = (compared + part.compared, missing + part.missing.len());
        indexes.extend(part.missing.iter().take(NAMED_MAX - indexes.len()).copied());
        if part.next_index == 0 {
            break;
        }
        (request.from_index, request.to_index, request.from_ms) = (part.next_index, part.to_index, 0);
        if reported_at.elapsed() > Duration::from_secs(2) {
            eprintln!("at event {} of {}", part.next_index, part.to_index);
            reported_at = Instant::now();
        }
    }
    let sent = if dry_run { 0 } else { missing };
    let sentence = if all {
        format!("{sent} events sent again")
    } else {
        format!("{compared} events compared, {missing} missing, {sent} sent again")
    };
    session
        .printer
        .done(&sentence, &json!({"compared": compared, "missing": missing, "sent": sent, "indexes": indexes}))
}
