//! When backups were last taken, and how to take one.

use maud::html;
use only1mcp_client::doctor::{self, Member, Observation};
use only1mcp_design::{Card, Stat, Table, Tone, badge, callout, code_block, format};

use super::cluster::frame;
use super::{findings, nodes};
use crate::reply::Outcome;
use crate::visit::Visit;

const COMMANDS: &str = "only1mcp ctl backup create --to /backups/only1mcp --keys backup-keys.yaml\n\
                        only1mcp ctl backup keys --recovery recovery-public.pem --to key-table";

/// The age of the newest backup.
pub(super) fn stat(visit: &Visit, members: &[Member<'_>]) -> Stat {
    let taken = members.iter().filter_map(|member| Some((member.last_backup_ms()?, &member.status.name)));
    match taken.max() {
        Some((ms, node)) => {
            Stat::new("Last backup", format!("{} ago", format::duration(visit.now_ms.saturating_sub(ms))))
                .note(Tone::Neutral, format!("From {node}"))
        }
        None if members.iter().any(|member| member.metrics.is_err()) => {
            Stat::new("Last backup", "Unknown").note(Tone::Neutral, "Not every node responded")
        }
        None => Stat::new("Last backup", "Never").note(Tone::Warning, "Schedule one daily"),
    }
}

pub(super) async fn show(visit: &Visit) -> Outcome {
    let observation = Observation::read(&visit.admin, &[]).await?;
    let (status, members) = (&observation.status, observation.members());
    let found = doctor::check(status, &members);
    let overdue =
        found.in_order().filter(|((_, runbook), _)| *runbook == "BackupOld").flat_map(|(_, all)| all);
    let warnings = html! {
        @for finding in overdue {
            (callout(Tone::Warning, html! { (findings::sentence(&finding.detail)) ". " (findings::sentence(&finding.advice)) "." }))
        }
    };
    let mut table =
        Table::new("Last backup by node").column("Node").column("Last backup (UTC)").number("Age");
    for member in &members {
        let last_ms = member.last_backup_ms();
        let time = match last_ms {
            Some(ms) => format::time(ms),
            None if member.metrics.is_err() => badge(Tone::Neutral, "No response"),
            None => html! { span.muted { "Never" } },
        };
        let age = last_ms.map(|ms| format::duration(visit.now_ms.saturating_sub(ms)));
        table.push([nodes::link(visit, member.status), time, nodes::reported(age)]);
    }
    let note = "A backup from any one node covers the whole cluster. A node knows that it sent one, not that it was stored.";
    let instructions = html! {
        p {
            "A backup holds every secret of the cluster, so it is encrypted with your keys and never passes through a browser. "
            "Run these commands daily, and check the result with " code { "only1mcp ctl backup verify" } "."
        }
        (code_block("Backup commands", COMMANDS))
    };
    frame(visit, status)
        .add(warnings)
        .add(Card::new("Last backup by node").note(note).flush(table))
        .add(Card::new("Take a backup").body(instructions))
        .reply()
}
