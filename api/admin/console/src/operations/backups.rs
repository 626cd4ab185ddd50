//! The recovery point, when backups were last taken, and how to take one.

use maud::{Markup, html};
use only1mcp_client::doctor::{self, Member, Observation};
use only1mcp_design::{Card, Stat, Table, Tone, badge, callout, code_block, format, stats};
use only1mcp_proto::admin as pb;

use super::cluster::frame;
use super::{findings, nodes};
use crate::context::Context;
use crate::reply::Outcome;

const COMMANDS: &str = "only1mcp ctl backup create --to /backups/only1mcp --keys backup-keys.yaml\n\
                        only1mcp ctl backup keys --recovery recovery-public.pem --to key-table";

/// A second key table would keep the keys of persons who are erased later.
const EXTRA_COMMANDS: &str = "# The schedule saves the key table. Keep no second copy.\n\
                              only1mcp ctl backup create --to /backups/only1mcp --keys backup-keys.yaml";

const RUNBOOKS: [&str; 3] = ["BackupOld", "BackupFailing", "RecoveryPointOld"];

/// The recovery point, or without a schedule the age of the newest backup.
pub(super) fn stat(ctx: &Context, status: &pb::StatusResponse, members: &[Member<'_>]) -> Stat {
    if let Some(schedule) = &status.backups {
        return recovery_point(schedule);
    }
    let taken = members.iter().filter_map(|member| Some((member.last_backup_ms()?, &member.status.name)));
    match taken.max() {
        Some((ms, node)) => {
            Stat::new("Last backup", format!("{} ago", format::duration(ctx.now_ms.saturating_sub(ms))))
                .note(Tone::Neutral, format!("From {node}"))
        }
        None if members.iter().any(|member| member.metrics.is_err()) => {
            Stat::new("Last backup", "Unknown").note(Tone::Neutral, "Not every node responded")
        }
        None => Stat::new("Last backup", "Never").note(Tone::Warning, "Schedule one daily"),
    }
}

fn recovery_point(schedule: &pb::BackupSchedule) -> Stat {
    let Some(age_ms) = schedule.age_ms else {
        return Stat::new("Recovery point", "Unknown").note(Tone::Warning, "No complete backup yet");
    };
    let stat = Stat::new("Recovery point", format!("{} ago", format::duration(age_ms)));
    match (doctor::is_recovery_point_current(schedule), schedule.failures) {
        (false, _) => stat.note(Tone::Danger, "Overdue"),
        (true, 0) => stat.note(Tone::Success, "On schedule"),
        (true, _) => stat.note(Tone::Warning, "The last run failed"),
    }
}

fn schedule_stats(ctx: &Context, schedule: &pb::BackupSchedule) -> Markup {
    let ago = |ms: u64| match ctx.now_ms.checked_sub(ms) {
        _ if ms == 0 => "Never".to_owned(),
        Some(age_ms) => format!("{} ago", format::duration(age_ms)),
        None => "Unknown".to_owned(),
    };
    stats([
        recovery_point(schedule),
        Stat::new("Last verified backup", ago(schedule.backup_at_ms)),
        Stat::new("Key table saved", ago(schedule.key_table_at_ms)),
        Stat::new("Interval", format::duration(schedule.interval_ms))
            .note(Tone::Neutral, format!("Last run on node {}", schedule.node)),
    ])
}

pub(super) async fn show(ctx: &Context) -> Outcome {
    let observation = Observation::read(&ctx.admin, &[]).await?;
    let (status, members) = (&observation.status, observation.members());
    let found = doctor::check(status, &members);
    let overdue =
        found.in_order().filter(|((_, runbook), _)| RUNBOOKS.contains(runbook)).flat_map(|(_, all)| all);
    let warnings = html! {
        @for finding in overdue {
            (callout(Tone::Warning, html! { (findings::sentence(&finding.detail)) ". " (findings::sentence(&finding.advice)) "." }))
        }
    };
    if let Some(schedule) = &status.backups {
        let commands = Card::new("Take an extra backup").body(code_block("Backup commands", EXTRA_COMMANDS));
        return frame(ctx, status).add(warnings).add(schedule_stats(ctx, schedule)).add(commands).reply();
    }
    let mut table = Table::new("Last backup by node").column("Node").column("Last backup").number("Age");
    for member in &members {
        let last_ms = member.last_backup_ms();
        let time = match last_ms {
            Some(ms) => format::time(ms),
            None if member.metrics.is_err() => badge(Tone::Neutral, "No response"),
            None => html! { span.muted { "Never" } },
        };
        let age = last_ms.map(|ms| format::duration(ctx.now_ms.saturating_sub(ms)));
        table.push([nodes::link(ctx, member.status), time, nodes::reported(age)]);
    }
    let note = "A backup from any one node covers the whole cluster. A node knows that it sent one, not that it was stored.";
    let instructions = html! {
        p {
            "A backup holds every secret of the cluster, so it is encrypted with your keys and never passes through a browser. "
            "To schedule verified backups, add a " code { "backup" } " section to each node's configuration. "
            "Otherwise run these commands daily, and check the result with " code { "only1mcp ctl backup verify" } "."
        }
        (code_block("Backup commands", COMMANDS))
    };
    frame(ctx, status)
        .add(warnings)
        .add(Card::new("Last backup by node").note(note).flush(ctx.list(table).nouns("node", "nodes")))
        .add(Card::new("Take a backup").body(instructions))
        .reply()
}
