//! `ctl alert replay`.

use std::path::PathBuf;

use anyhow::{bail, ensure};
use clap::Args;
use only1mcp_domain::model::AlertSource;
use only1mcp_proto::admin as pb;
use only1mcp_proto::model::Alert;
use serde_json::{Value, json};

use super::alert::{alerts, as_alert, watch_name};
use super::sink::patient;
use crate::client::session::Session;
use crate::output::line;
use crate::parse::{past_time, time_text};

const EXAMPLES: &str = "Examples:
  only1mcp ctl alert replay                              the tenant's alerts, enabled or not
  only1mcp ctl alert replay --watch new_network --from 30d
  only1mcp ctl alert replay -f intrusion-alerts.yaml     the alerts of a file, before it is applied

Alerts on events and the intrusion watches can be replayed.";
const COLUMNS: [(&str, &str); 6] = [
    ("ALERT", "alert"),
    ("TIME", "time"),
    ("EVENT", "index"),
    ("COUNT", "count"),
    ("REVOKES KEY", "revokes_key"),
    ("EVIDENCE", "evidence"),
];

#[derive(Args, Debug)]
#[command(after_help = EXAMPLES)]
pub(crate) struct ReplayArgs {
    /// The id of a stored alert; all of them by default.
    #[arg(conflicts_with_all = ["watch", "file"])]
    id: Option<String>,
    /// Replay an intrusion watch with its default settings, without storing an alert.
    #[arg(long, conflicts_with = "file", value_parser = intrusion_watch)]
    watch: Option<String>,
    /// The threshold of --watch.
    #[arg(long, requires = "watch")]
    threshold: Option<u32>,
    /// Replay the alerts of a file, a directory, or - for standard input.
    #[arg(short, long, value_name = "PATH")]
    file: Option<PathBuf>,
    /// The start of the period, such as 30d or 2026-12-01.
    #[arg(long, visible_alias = "since", value_name = "TIME", value_parser = past_time, default_value = "7d")]
    from: u64,
    #[arg(long, default_value = "")]
    tenant: String,
}

fn intrusion_watch(name: &str) -> Result<String, String> {
    let names: Vec<_> =
        AlertSource::ALL.iter().filter(|watch| watch.is_of_intrusions()).map(|watch| watch.name()).collect();
    if names.contains(&name) {
        Ok(name.to_owned())
    } else {
        Err(format!("choose one of {}", names.join(", ")))
    }
}

pub(super) async fn run(session: &Session, args: ReplayArgs) -> anyhow::Result<()> {
    let mut replays = Vec::new();
    for request in requests(session, args).await? {
        let name = request.definition.as_ref().map_or(&request.alert, |alert| &alert.id).clone();
        let answer = session.call_once(patient(request)).await;
        // The server's error names a field, but not which of several alerts has it.
        let replay = answer.inspect_err(|_| eprintln!("cannot replay the alert {name}"))?;
        replays.push((name, replay));
    }
    let firings = |(name, replay): &(String, pb::ReplayAlertResponse)| -> Vec<Value> {
        replay.firings.iter().map(|firing| firing_json(name, firing)).collect()
    };
    if session.printer.is_table() || session.printer.is_csv() {
        session.printer.list(&COLUMNS, replays.iter().flat_map(firings).collect())?;
    } else {
        let to_json = |one: &(String, pb::ReplayAlertResponse)| {
            let (name, replay) = one;
            json!({
                "alert": name, "total": replay.total, "keys_revoked": replay.keys_revoked,
                "unreadable": replay.unreadable, "complete": replay.complete,
                "reached": time_text(replay.reached_ms), "firings": firings(one),
            })
        };
        session.printer.list(&[], replays.iter().map(to_json).collect())?;
    }
    if session.printer.is_table() {
        let summaries: Vec<_> = replays.iter().map(|(name, replay)| summary(name, replay)).collect();
        line(&format!("\n{}", summaries.join("\n")))?;
    }
    if let Some((name, replay)) = replays.iter().find(|(_, replay)| !replay.complete) {
        let reached = time_text(replay.reached_ms);
        bail!(
            "the replay of {name} stopped at {reached}: choose a later --from, or narrow the alert's filter"
        );
    }
    Ok(())
}

async fn requests(session: &Session, args: ReplayArgs) -> anyhow::Result<Vec<pb::ReplayAlertRequest>> {
    let ReplayArgs { id, watch, threshold, file, from, tenant } = args;
    let base = pb::ReplayAlertRequest { tenant, from_ms: from.max(1), ..Default::default() };
    let stored = |alert: String| pb::ReplayAlertRequest { alert, ..base.clone() };
    let given = |alert: Alert| pb::ReplayAlertRequest {
        tenant: if alert.tenant.is_empty() { base.tenant.clone() } else { alert.tenant.clone() },
        definition: Some(alert),
        ..base.clone()
    };
    let can_replay =
        |alert: &Alert| AlertSource::parse(watch_name(alert)).is_none_or(AlertSource::can_be_replayed);
    let requests: Vec<_> = match (id, watch, file) {
        (Some(id), ..) => vec![stored(id)],
        (_, Some(watch), _) => {
            let threshold = threshold.unwrap_or_default();
            vec![given(Alert { id: watch.clone(), watch, threshold, ..Default::default() })]
        }
        (_, _, Some(file)) => {
            let records = crate::records::load(&file, &base.tenant)?.records.into_iter();
            records.filter_map(|wanted| as_alert(wanted.record)).filter(can_replay).map(given).collect()
        }
        (None, None, None) => {
            let all = alerts(session, &base.tenant).await?.into_iter();
            all.filter(can_replay).map(|alert| stored(alert.id)).collect()
        }
    };
    ensure!(!requests.is_empty(), "there is no alert that can be replayed: try --watch refused_tools");
    Ok(requests)
}

fn firing_json(alert: &str, firing: &pb::AlertFiring) -> Value {
    json!({
        "alert": alert, "time": time_text(firing.at_ms), "index": firing.index, "tenant": firing.tenant,
        "principal": firing.principal, "key": firing.key, "count": firing.count, "revokes_key": firing.revokes_key,
        "evidence": firing.evidence,
    })
}

fn summary(name: &str, replay: &pb::ReplayAlertResponse) -> String {
    let mut text = match replay.total {
        0 => format!("{name} would not have fired"),
        1 => format!("{name} would have fired once"),
        total => format!("{name} would have fired {total} times"),
    };
    if !replay.complete {
        text += &format!(" before {}", time_text(replay.reached_ms));
    }
    if replay.total > replay.firings.len() as u64 {
        text += &format!(" (the first {} are shown)", replay.firings.len());
    }
    if replay.keys_revoked > 0 {
        text += &format!("; keys revoked: {}", replay.keys_revoked);
    }
    if replay.unreadable > 0 {
        text += &format!(
            "; {} events were skipped: ask a node that can decrypt their addresses",
            replay.unreadable
        );
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn incomplete_replay_says_how_far_it_got() {
        let mut replay = pb::ReplayAlertResponse { reached_ms: 1_000, ..Default::default() };
        assert_eq!(summary("a", &replay), format!("a would not have fired before {}", time_text(1_000)));
        replay.complete = true;
        assert_eq!(summary("a", &replay), "a would not have fired");
    }
}
