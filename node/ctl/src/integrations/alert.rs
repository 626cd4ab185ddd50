//! `ctl alert`.

use clap::Subcommand;
use only1mcp_proto::admin as pb;
use only1mcp_proto::model::plain_record::Kind;
use serde_json::json;

use crate::client::session::Session;
use crate::parse::time_text;

const EXAMPLE: &str = "An alert is a record, which `ctl apply -f FILE` makes:
  alerts:
    - {id: refusals, filter: {kind: AccessDenied}, threshold: 20, window: 5m, sinks: [on-call]}
    - {id: waiting, watch: approval, sinks: [approvers]}
    - {id: spikes, watch: spike, group_by: [team], increase_min: 25, sinks: [finance]}

It can watch: events, first_use, budget, sink_lag, node_lost, certificate, approval, break_glass, capacity,
spike, average_spike";

#[derive(Subcommand, Debug)]
#[command(after_help = EXAMPLE)]
pub(crate) enum Command {
    /// Lists alerts, with the number of firing instances of each.
    List {
        /// The tenant; your own by default.
        #[arg(long, default_value = "")]
        tenant: String,
    },
    /// Lists the firing instances of an alert.
    Show {
        id: String,
        /// The tenant; your own by default.
        #[arg(long, default_value = "")]
        tenant: String,
    },
}

pub(crate) async fn run(session: &Session, command: Command) -> anyhow::Result<()> {
    let (Command::List { tenant } | Command::Show { tenant, .. }) = &command;
    let (mut alerts, mut instances) = (Vec::new(), Vec::new());
    for kind in ["alert", "matter"] {
        for stored in crate::records::list(session, kind, tenant).await? {
            let Some(pb::record::Kind::Plain(plain)) = stored.record.and_then(|record| record.kind) else {
                continue;
            };
            match plain.kind {
                Some(Kind::Alert(alert)) => alerts.push(alert),
                Some(Kind::Matter(instance)) => instances.push(instance),
                _ => {}
            }
        }
    }
    let Command::Show { id, .. } = &command else {
        let rows = alerts.iter().map(|alert| {
            let watch = if alert.watch.is_empty() { "events" } else { &alert.watch };
            let open = instances.iter().filter(|instance| instance.alert == alert.id).count();
            json!({"id": alert.id, "watch": watch, "enabled": alert.enabled, "sinks": alert.sinks, "open": open})
        });
        return session.printer.list(
            &[("ID", "id"), ("WATCH", "watch"), ("ENABLED", "enabled"), ("SINKS", "sinks"), ("OPEN", "open")],
            rows.collect(),
        );
    };
    anyhow::ensure!(alerts.iter().any(|alert| alert.id == *id), "there is no alert {id} in this tenant");
    instances.sort_by_key(|instance| instance.opened_at_ms);
    let rows = instances.iter().filter(|instance| instance.alert == *id).map(|instance| {
        json!({
            "subject": instance.subject, "count": instance.count, "since": time_text(instance.opened_at_ms),
            "last": time_text(instance.last_at_ms), "notices": instance.notices,
        })
    });
    session.printer.list(
        &[
            ("SUBJECT", "subject"),
            ("COUNT", "count"),
            ("SINCE", "since"),
            ("LAST", "last"),
            ("NOTICES", "notices"),
        ],
        rows.collect(),
    )
}
