//! The members of the cluster, and the transfer of leadership.

use maud::{Markup, html};
use only1mcp_client::doctor::{Member, Observation};
use only1mcp_design::{Card, Table, Tone, badge, callout, copyable, facts, format};
use only1mcp_proto::admin as pb;

use super::{capacity, derived, findings};
use crate::context::Context;
use crate::error::ConsoleError;
use crate::page::Page;
use crate::reply::{Outcome, Reply};
use crate::widgets::ctl_command;

/// Returns the name of a node, or else its id.
pub(super) fn name(status: &pb::StatusResponse, id: u64) -> String {
    let member = status.members.iter().find(|member| member.id == id);
    member.map_or_else(|| format!("node {id}"), |member| member.name.clone())
}

/// The node's name, which opens its details.
pub(super) fn link(ctx: &Context, node: &pb::MemberStatus) -> Markup {
    html! { a.nowrap href=(ctx.url(&format!("cluster/nodes/{}", node.id))) data-panel { (node.name) } }
}

/// A figure that a node may not have reported.
pub(super) fn reported(value: Option<String>) -> Markup {
    html! { @if let Some(value) = value { (value) } @else { span.muted { "–" } } }
}

fn state(member: &Member<'_>) -> Markup {
    match (member.status.reachable(), &member.why_not) {
        (false, _) => badge(Tone::Danger, "Unreachable"),
        (true, Some(_)) => badge(Tone::Warning, "Not ready"),
        (true, None) if member.metrics.is_err() => badge(Tone::Neutral, "Reachable"),
        (true, None) => badge(Tone::Success, "Ready"),
    }
}

fn role(node: &pb::MemberStatus) -> Markup {
    html! { @if node.leader { (badge(Tone::Info, "Leader")) } @else if node.role == "voter" { "Voter" } @else { "Learner" } }
}

fn location(node: &pb::MemberStatus) -> Option<String> {
    let parts: Vec<&str> =
        [&node.region, &node.zone].into_iter().map(String::as_str).filter(|part| !part.is_empty()).collect();
    (!parts.is_empty()).then(|| parts.join(" / "))
}

fn lag(node: &pb::MemberStatus) -> Markup {
    reported(node.lag_entries.map(|entries| format::quantity(entries, "entry", "entries")))
}

pub(super) fn table(ctx: &Context, members: &[Member<'_>]) -> Table {
    let table = Table::new("Nodes").column("Node").column("Status").column("Role").column("Region / zone");
    let mut table = table.column("Version").number("Lag").number("State age").number("Disk free").actions();
    for member in members {
        let node = member.status;
        table.push([
            html! { (link(ctx, node)) span.subtext { "ID " (node.id) } },
            state(member),
            role(node),
            reported(location(node)),
            html! { (node.version) },
            lag(node),
            reported(node.freshness_ms.map(format::duration)),
            reported(node.disk_free_bytes.map(format::bytes)),
            lead_button(ctx, member, "small"),
        ]);
    }
    table
}

fn lead_button(ctx: &Context, member: &Member<'_>, class: &str) -> Markup {
    let node = member.status;
    if node.leader || node.role != "voter" || !node.reachable() {
        return Markup::default();
    }
    let consequence = html! {
        p { "Calls and changes wait briefly while leadership moves. None is lost." }
        (ctl_command(&["cluster", "transfer", &node.id.to_string()]))
    };
    let question = format!("Make {} the leader?", node.name);
    ctx.confirm(&format!("cluster/nodes/{}/lead", node.id), class, "Make leader", &question, consequence)
}

fn id(ctx: &Context) -> Result<u64, ConsoleError> {
    ctx.params.get("id").parse().map_err(|_| ConsoleError::NotFound)
}

pub(super) async fn show(ctx: &Context) -> Outcome {
    let id = id(ctx)?;
    let observation = Observation::read(&ctx.admin, &["sessions_open"]).await?;
    let members = observation.members();
    let member = members.iter().find(|member| member.status.id == id).ok_or(ConsoleError::NotFound)?;
    let node = member.status;
    let overview = facts([
        ("ID", html! { (node.id) }),
        ("Role", role(node)),
        ("Region / zone", reported(location(node))),
        (
            "Version",
            html! { (node.version) @if let Some(level) = node.feature_level_max { ", supports feature level " (level) } },
        ),
        ("Joined", format::time(node.joined_at_ms)),
        ("HTTP address", copyable(&node.http_address)),
        ("Admin address", copyable(&node.admin_address)),
        ("Peer address", copyable(&node.peer_address)),
    ]);
    let health = facts([
        ("Applied log index", reported(node.applied_index.map(format::count))),
        ("Lag", lag(node)),
        ("State age", reported(node.freshness_ms.map(format::duration))),
        ("Clock offset", reported(node.clock_offset_ms.map(|ms| format!("{ms:+} ms")))),
        ("Disk free", reported(node.disk_free_bytes.map(format::bytes))),
        ("Open MCP sessions", reported(member.value("sessions_open").map(|count| format!("{count:.0}")))),
    ]);
    Page::new(&node.name)
        .parent("Cluster", ctx.url("cluster"))
        .badge(state(member))
        .action(lead_button(ctx, member, ""))
        .add(html! { @if let Some(why) = &member.why_not { (callout(Tone::Warning, findings::sentence(why))) } })
        .add(html! { div.columns { (Card::new("Node").body(overview)) (Card::new("Health").body(health)) } })
        .add(capacity::card("Limits", "", &node.capacity))
        .add(derived::card(node.derived.as_ref()))
        .reply()
}

pub(super) async fn lead(ctx: &Context) -> Outcome {
    let request = pb::TransferLeaderRequest { node: id(ctx)? };
    ctx.admin.call(request).await?;
    let status = ctx.admin.call_once(pb::StatusRequest {}).await?;
    Reply::redirect(ctx.url("cluster"), format!("{} is now the leader.", name(&status, request.node)))
}
