//! The list of tenants, from which an operator also switches to one.

use maud::{Markup, html};
use only1mcp_client::provisioning::mode;
use only1mcp_design::{Empty, Field, Table, Tone, badge, format, icon, icons};
use only1mcp_proto::admin as pb;
use only1mcp_proto::model::isolation_mode::Mode;
use only1mcp_proto::model::{Tenant, TenantStatus, TenantTier};

use crate::context::Context;
use crate::dispatch::ROOT;
use crate::list::WINDOW_ROWS;
use crate::page::Page;
use crate::params::segment;
use crate::reply::Outcome;
use crate::widgets::{PAGE_PARAM, panel};

pub(super) fn status_badge(tenant: &Tenant) -> Markup {
    match tenant.status() {
        TenantStatus::Active | TenantStatus::Unspecified => badge(Tone::Success, "Active"),
        TenantStatus::Suspended => badge(Tone::Warning, "Suspended"),
        TenantStatus::Closed => badge(Tone::Neutral, "Closed"),
    }
}

pub(super) fn tier_text(tier: TenantTier) -> &'static str {
    match tier {
        TenantTier::Starter | TenantTier::Unspecified => "Starter",
        TenantTier::Professional => "Professional",
        TenantTier::Enterprise => "Enterprise",
        TenantTier::Unlimited => "Unlimited",
    }
}

pub(super) fn isolation_text(tenant: &Tenant) -> &'static str {
    match mode(tenant) {
        Some(Mode::Logical(_)) | None => "Shared nodes",
        Some(Mode::Hybrid(_)) => "Dedicated nodes",
        Some(Mode::Physical(_)) => "Dedicated cluster",
    }
}

/// Returns the URL of a path in any tenant's console.
pub(super) fn console_url(tenant: &str, path: &str) -> String {
    format!("{ROOT}/{}/{path}", segment(tenant))
}

/// Returns the path of a tenant's page, or of an action below it.
pub(super) fn path(tenant: &str, action: &str) -> String {
    format!("tenants/{}/{action}", segment(tenant)).trim_end_matches('/').to_owned()
}

pub(super) async fn list(ctx: &Context) -> Outcome {
    let search = ctx.query.get("q");
    let request = pb::ListTenantsRequest {
        consistency: ctx.admin.consistency(),
        page_size: WINDOW_ROWS,
        page_token: ctx.query.get(PAGE_PARAM).to_owned(),
        search: search.to_owned(),
    };
    let page = ctx.admin.call_once(request).await?;
    let empty =
        Empty::new(icons::LuSearchX, "No tenant matches", "Search for a part of a tenant's name or ID.");
    let table = Table::new("Tenants").column("Tenant").column("Status").column("Tier").column("Runs on");
    let mut table = table.column("Data region").number("Storage").column("Created").actions().empty(empty);
    for record in &page.records {
        let Some(tenant) = &record.tenant else { continue };
        let switch = html! {
            @if tenant.id == ctx.tenant {
                (badge(Tone::Info, "Current"))
            } @else {
                a.button.small href=(console_url(&tenant.id, "")) aria-label={ "Switch to " (tenant.id) } { "Switch" }
            }
        };
        table.push([
            html! { (ctx.anchor(&path(&tenant.id, ""), html! { bdi { (tenant.name) } })) @if tenant.name != tenant.id { span.subtext { (tenant.id) } } },
            status_badge(tenant),
            html! { (tier_text(tenant.tier())) },
            html! { (isolation_text(tenant)) },
            html! { @if tenant.data_region.is_empty() { span.muted { "Any" } } @else { (tenant.data_region) } },
            html! { (format::bytes(record.storage_bytes)) },
            format::date(tenant.created_at_ms),
            switch,
        ]);
    }
    Page::new("Tenants")
        .description("Each tenant has its own people, upstreams, budgets and audit events.")
        .action(ctx.link_button("tenants/-/new", "primary", html! { (icon(icons::LuPlus)) "Create tenant" }))
        .add(ctx.filters(Field::input("search", "q", "Search").value(search).placeholder("Name or ID")))
        .add(panel(ctx.list(table).nouns("tenant", "tenants").next(&page.next_page_token)))
        .reply()
}
