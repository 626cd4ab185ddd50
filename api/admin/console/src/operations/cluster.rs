//! The cluster at a glance, and the frame that its tabs share.

use std::collections::{BTreeMap, BTreeSet};

use maud::{Markup, html};
use only1mcp_client::clock::ClockProblem;
use only1mcp_client::doctor::{self, Findings, Member, Observation, Verdict};
use only1mcp_design::{Card, Stat, Table, Tone, callout, format, stats, tabs};
use only1mcp_proto::admin as pb;

use super::{backups, findings, nodes};
use crate::context::Context;
use crate::page::Page;
use crate::reply::{Outcome, Reply};
use crate::widgets::ctl_command;

const TABS: [(&str, &str); 4] = [
    ("Overview", "cluster"),
    ("Keys and certificates", "cluster/keys"),
    ("Backups", "cluster/backups"),
    ("Capacity", "cluster/capacity"),
];

/// Returns a page with the cluster's heading and tabs.
pub(super) fn frame(ctx: &Context, status: &pb::StatusResponse) -> Page {
    let links = TABS.map(|(text, path)| (text, ctx.url(path), ctx.path == path));
    let description = html! {
        strong { (status.cluster_name) } ", as reported by " (nodes::name(status, status.node)) "."
    };
    Page::new("Cluster").description(description).add(tabs("Cluster", links))
}

pub(super) async fn show(ctx: &Context) -> Outcome {
    let observation = Observation::read(&ctx.admin, &[]).await?;
    let (status, members) = (&observation.status, observation.members());
    let found = doctor::check(status, &members);
    frame(ctx, status)
        .add(summary(ctx, status, &members, &found))
        .add(upgrade(ctx, status))
        .add(clock(status))
        .add(findings::card(&found))
        .add(Card::new("Nodes").flush(ctx.list(nodes::table(ctx, &members)).nouns("node", "nodes")))
        .add(regions(&members))
        .reply()
}

fn summary(ctx: &Context, status: &pb::StatusResponse, members: &[Member<'_>], found: &Findings) -> Markup {
    let count = |verdict| found.count(verdict) as u64;
    let health = match (count(Verdict::Wrong), count(Verdict::Soon) + count(Verdict::Unknown)) {
        (0, 0) => Stat::new("Health", "Healthy").note(Tone::Success, "All checks pass"),
        (0, warnings) => Stat::new("Health", "Healthy")
            .note(Tone::Warning, format::quantity(warnings, "warning", "warnings")),
        (problems, _) => Stat::new("Health", "Degraded")
            .note(Tone::Danger, format::quantity(problems, "problem", "problems")),
    };
    let voters: Vec<_> = members.iter().filter(|member| member.status.role == "voter").collect();
    let up = voters.iter().filter(|voter| voter.status.reachable()).count();
    let (tone, margin) = match up.checked_sub(voters.len() / 2 + 1) {
        None => (Tone::Danger, "No quorum".to_owned()),
        Some(0) => (Tone::Warning, "Tolerates no failure".to_owned()),
        Some(spare) => {
            (Tone::Neutral, format!("Tolerates {}", format::quantity(spare as u64, "failure", "failures")))
        }
    };
    let leader = status.leader.map_or_else(|| "None".to_owned(), |leader| nodes::name(status, leader));
    let versions: BTreeSet<&str> = members.iter().map(|member| member.status.version.as_str()).collect();
    stats([
        health,
        Stat::new("Voters up", format!("{up} of {}", voters.len())).note(tone, margin),
        Stat::new("Leader", leader).note(Tone::Neutral, format!("Term {}", format::count(status.term))),
        Stat::new("Version", Vec::from_iter(versions).join(", "))
            .note(Tone::Neutral, format!("Feature level {}", status.feature_level)),
        backups::stat(ctx, status, members).link(ctx.link("cluster/backups", &[])),
    ])
}

/// It has no button, because the true time must come from outside the cluster.
fn clock(status: &pb::StatusResponse) -> Markup {
    let Some((problem, clock)) = ClockProblem::of(status).zip(status.clock) else { return Markup::default() };
    let command = if matches!(problem, ClockProblem::LogAhead { .. }) { "repair" } else { "confirm" };
    let content = html! {
        p {
            "This node's clock shows " (format::time(clock.host_time_ms)) ", and log time is " (format::time(status.log_time_ms))
            ". Retention and other deletions act as of " (format::time(status.log_time_ms.saturating_sub(clock.unconfirmed_ms)))
            ". If the node's clock is right, run:"
        }
        (ctl_command(&["cluster", "clock", command]))
    };
    callout(Tone::Warning, content)
}

fn upgrade(ctx: &Context, status: &pb::StatusResponse) -> Markup {
    if doctor::pending_feature_level(status).is_none() {
        return Markup::default();
    }
    let consequence = html! {
        p { "This cannot be undone: nodes of older versions can no longer join." }
        (ctl_command(&["cluster", "upgrade", "finish"]))
    };
    let content = html! {
        div.callout-action {
            p {
                "Every node runs the new version. New features stay off until you finish the upgrade."
            }
            (ctx.confirm("cluster/upgrade", "small", "Finish upgrade", "Finish the upgrade?", consequence))
        }
    };
    callout(Tone::Info, content)
}

pub(super) async fn finish_upgrade(ctx: &Context) -> Outcome {
    let request = pb::FinishUpgradeRequest { options: Some(ctx.write_options()) };
    ctx.admin.call(request).await?;
    Reply::redirect(ctx.url("cluster"), "The upgrade is finished.")
}

/// Shows where the nodes are, if they are in more than one region.
fn regions(members: &[Member<'_>]) -> Markup {
    let mut regions: BTreeMap<&str, Vec<&pb::MemberStatus>> = BTreeMap::new();
    for member in members {
        regions.entry(&member.status.region).or_default().push(member.status);
    }
    let mut table = Table::new("Regions")
        .column("Region")
        .column("Zones")
        .number("Voters")
        .number("Learners")
        .number("Up");
    for (region, nodes) in &regions {
        let zones: BTreeSet<&str> =
            nodes.iter().map(|node| node.zone.as_str()).filter(|zone| !zone.is_empty()).collect();
        let with_role = |role: &str| nodes.iter().filter(|node| node.role == role).count();
        table.push([
            html! { @if region.is_empty() { span.muted { "Not set" } } @else { (region) } },
            html! { (Vec::from_iter(zones).join(", ")) },
            html! { (with_role("voter")) },
            html! { (with_role("learner")) },
            html! { (nodes.iter().filter(|node| node.reachable()).count()) " of " (nodes.len()) },
        ]);
    }
    html! { @if regions.len() > 1 { (Card::new("Regions").flush(table)) } }
}
