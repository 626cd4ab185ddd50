//! `ctl alert`.

use clap::Subcommand;
use only1mcp_domain::model::AlertSource;
use only1mcp_proto::admin as pb;
use only1mcp_proto::model::plain_record::Kind;
use only1mcp_proto::model::{Alert, AlertInstance};
use serde_json::json;

use super::alert_replay::{self, ReplayArgs};
use crate::client::session::Session;
use crate::parse::time_text;

const EXAMPLE: &str = "An alert is a record, which `ctl apply -f FILE` creates:
  alerts:
    - {id: refusals, filter: {kind: AccessDenied}, threshold: 20, window: 5m, sinks: [on-call]}
    - {id: waiting, watch: approval, sinks: [approvers]}
    - {id: spikes, watch: spike, group_by: [team], increase_min: 25, sinks: [finance]}
    - {id: decoys, watch: decoy, revoke_key: true, sinks: [on-call]}

It can watch: events, first_use, budget, sink_lag, node_lost, certificate, approval, break_glass, capacity,
spike, average_spike
Intrusion watches: decoy, revoked_key, dormant_key, refused_tools, new_network, result_volume";

#[derive(Subcommand, Debug)]
#[command(after_help = EXAMPLE)]
pub(crate) enum Command {
    /// Lists alerts, with the number of firing instances of each.
    List {
        #[arg(long, default_value = "")]
        tenant: String,
    },
    /// Lists the firing instances of an alert.
    Show {
        /// The id of the alert.
        id: String,
        #[arg(long, default_value = "")]
        tenant: String,
    },
    /// Replays past events through alerts, and shows when they would have fired. It notifies nobody and revokes
    /// nothing.
    Replay(ReplayArgs),
}

pub(crate) async fn run(session: &Session, command: Command) -> anyhow::Result<()> {
    match command {
        Command::List { tenant } => list(session, &tenant).await,
        Command::Show { id, tenant } => show(session, &id, &tenant).await,
        Command::Replay(args) => Box::pin(alert_replay::run(session, args)).await,
    }
}

/// Returns the content of a record of a kind without a message of its own.
pub(super) fn plain_kind(record: pb::Record) -> Option<Kind> {
    match record.kind? {
        pb::record::Kind::Plain(plain) => plain.kind,
        _ => None,
    }
}

pub(super) fn as_alert(record: pb::Record) -> Option<Alert> {
    match plain_kind(record)? {
        Kind::Alert(alert) => Some(alert),
        _ => None,
    }
}

pub(super) fn watch_name(alert: &Alert) -> &str {
    if alert.watch.is_empty() { "events" } else { &alert.watch }
}

pub(super) async fn alerts(session: &Session, tenant: &str) -> anyhow::Result<Vec<Alert>> {
    let stored = crate::records::list(session, "alert", tenant).await?;
    Ok(stored.into_iter().filter_map(|known| as_alert(known.record?)).collect())
}

async fn instances(session: &Session, tenant: &str) -> anyhow::Result<Vec<AlertInstance>> {
    let as_instance = |known: pb::KnownRecord| match plain_kind(known.record?)? {
        Kind::AlertInstance(instance) => Some(instance),
        _ => None,
    };
    Ok(crate::records::list(session, "matter", tenant).await?.into_iter().filter_map(as_instance).collect())
}

async fn list(session: &Session, tenant: &str) -> anyhow::Result<()> {
    let (alerts, instances) = (alerts(session, tenant).await?, instances(session, tenant).await?);
    let rows = alerts.iter().map(|alert| {
        let open = instances.iter().filter(|instance| instance.alert == alert.id).count();
        json!({"id": alert.id, "watch": watch_name(alert), "enabled": alert.enabled, "sinks": alert.sinks, "open": open})
    });
    session.printer.list(
        &[("ID", "id"), ("WATCH", "watch"), ("ENABLED", "enabled"), ("SINKS", "sinks"), ("OPEN", "open")],
        rows.collect(),
    )
}

async fn show(session: &Session, id: &str, tenant: &str) -> anyhow::Result<()> {
    let (alerts, mut instances) = (alerts(session, tenant).await?, instances(session, tenant).await?);
    let Some(alert) = alerts.iter().find(|alert| alert.id == id) else {
        anyhow::bail!("there is no alert {id} in this tenant");
    };
    instances.sort_by_key(|instance| instance.opened_at_ms);
    let rows = instances.iter().filter(|instance| instance.alert == id).map(|instance| {
        let counted = |text: &str| text.replace("{count}", &instance.count.to_string());
        json!({
            "subject": instance.subject, "count": instance.count, "since": time_text(instance.opened_at_ms),
            "last": time_text(instance.last_at_ms), "notices": instance.notices,
            "title": counted(&instance.title), "text": counted(&instance.text),
        })
    });
    let mut columns = vec![
        ("SUBJECT", "subject"),
        ("COUNT", "count"),
        ("SINCE", "since"),
        ("LAST", "last"),
        ("NOTICES", "notices"),
    ];
    if AlertSource::parse(&alert.watch).is_some_and(AlertSource::is_of_intrusions) {
        columns.push(("TEXT", "text"));
    }
    session.printer.list(&columns, rows.collect())
}
