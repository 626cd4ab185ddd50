//! How much of each limit is used.

use std::cmp::Reverse;

use maud::{Markup, html};
use only1mcp_design::{Card, Empty, Table, format, icons, meter};
use only1mcp_proto::admin as pb;
use only1mcp_proto::model::CapacityUsage;

use super::cluster::frame;
use super::quotas;
use crate::context::Context;
use crate::reply::Outcome;
use crate::text::capitalized;

/// The limits of tenants that the page shows.
const TENANT_ROWS_MAX: usize = 15;

const LABELS: [(&str, &str); 8] = [
    ("disk_bytes", "Disk"),
    ("snapshot_bytes", "Database size"),
    ("sessions", "MCP sessions"),
    ("sessions_per_principal", "MCP sessions of one caller"),
    ("closed_sessions", "Recently closed MCP sessions"),
    ("cluster_accounts", "Budget and rate limit accounts"),
    ("accounts", "Budget and rate limit accounts"),
    ("persons", "People, including deleted ones"),
];

pub(super) async fn show(ctx: &Context) -> Outcome {
    let status = ctx.admin.call_once(pb::StatusRequest {}).await?;
    let of_cluster =
        status.capacity.iter().filter(|usage| usage.tenant.is_empty()).map(|usage| ("Cluster", usage));
    let of_nodes =
        status.members.iter().flat_map(|node| node.capacity.iter().map(|usage| (node.name.as_str(), usage)));
    let mut shared: Vec<_> = of_cluster.chain(of_nodes).filter(|(_, usage)| usage.used > 0).collect();
    shared.sort_by_key(|(_, usage)| Reverse(percent(usage.used, usage.limit)));
    let of_tenants = status.capacity.iter().filter(|usage| !usage.tenant.is_empty());
    let of_tenants = of_tenants.take(TENANT_ROWS_MAX).map(|usage| (usage.tenant.as_str(), usage));
    let note = format!("The {TENANT_ROWS_MAX} fullest limits. A tenant's page shows all of its own.");
    frame(ctx, &status)
        .add(
            Card::new("Cluster and nodes")
                .note("Doctor and alerts warn at 80%.")
                .flush(ctx.list(table("Scope", shared)).nouns("limit", "limits")),
        )
        .add(
            Card::new("Tenants")
                .note(&note)
                .flush(ctx.list(table("Tenant", of_tenants)).nouns("limit", "limits").named("tenants")),
        )
        .reply()
}

/// A table of limits, each with the name of its owner.
fn table<'u>(owner: &str, rows: impl IntoIterator<Item = (&'u str, &'u CapacityUsage)>) -> Table {
    let empty = Empty::new(
        icons::LuGauge,
        "Not measured yet",
        "Usage is measured a few seconds after a node starts.",
    );
    let table = Table::new(&format!("Limits by {}", owner.to_lowercase())).column("Limit").column(owner);
    let mut table = table.number("Used").number("Maximum").column("Usage").empty(empty);
    for (owner, usage) in rows {
        let [name, used, limit, bar] = cells(usage);
        table.push([name, html! { span.nowrap { (owner) } }, used, limit, bar]);
    }
    table
}

/// The limits of one node or tenant, or nothing if there are none.
pub(super) fn card<'u>(
    title: &str,
    note: &str,
    limits: impl IntoIterator<Item = &'u CapacityUsage>,
) -> Markup {
    let mut table = Table::new(title).column("Limit").number("Used").number("Maximum").column("Usage");
    let mut limits = limits.into_iter().peekable();
    let is_empty = limits.peek().is_none();
    limits.for_each(|usage| table.push(cells(usage)));
    html! { @if !is_empty { (Card::new(title).note(note).flush(table)) } }
}

/// Returns a limit's name, its use, its maximum, and a bar.
fn cells(usage: &CapacityUsage) -> [Markup; 4] {
    let label = label(&usage.bound);
    let amount = |value: u64| {
        if usage.bound.ends_with("_bytes") { format::bytes(value) } else { format::count(value) }
    };
    let name = html! {
        span title=(usage.bound) { (label) }
        @if !usage.subject.is_empty() { span.subtext { "Highest: " (usage.subject) } }
        @if let Some(ms) = usage.full_in_ms { span.subtext { "Full in " (format::duration(ms)) " at the current rate" } }
    };
    [
        name,
        html! { (amount(usage.used)) },
        html! { (amount(usage.limit)) },
        meter(&label, percent(usage.used, usage.limit)),
    ]
}

/// A limit of zero is full.
pub(super) fn percent(used: u64, limit: u64) -> u64 {
    let percent = (u128::from(used) * 100).checked_div(limit.into()).unwrap_or(100);
    u64::try_from(percent).unwrap_or(u64::MAX)
}

fn label(bound: &str) -> String {
    if let Some(label) = quotas::label(bound) {
        return format!("{label} (quota)");
    }
    if let Some((_, label)) = LABELS.iter().find(|(known, _)| *known == bound) {
        return (*label).to_owned();
    }
    capitalized(
        &bound.trim_end_matches("_bytes").replace("api_", "API ").replace("scim_", "SCIM ").replace('_', " "),
    )
}
