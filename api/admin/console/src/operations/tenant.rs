//! One tenant as an operator sees it: settings, quotas, suspension, and invitations for its administrators.

use http::StatusCode;
use maud::{Markup, html};
use only1mcp_client::error_code;
use only1mcp_client::provisioning::mode;
use only1mcp_design::{Card, Field, Tone, callout, code_block, copyable, facts, format};
use only1mcp_domain::decide::Reason;
use only1mcp_domain::ids::TenantId;
use only1mcp_proto::admin as pb;
use only1mcp_proto::model::isolation_mode::Mode;
use only1mcp_proto::model::{SealMode, Tenant, TenantStatus};

use super::tenants::{console_url, isolation_text, path, status_badge, tier_text};
use super::{capacity, quotas};
use crate::context::Context;
use crate::error::ConsoleError;
use crate::page::Page;
use crate::params::segment;
use crate::reply::{Outcome, Reply};
use crate::widgets::ctl_command;

fn id(ctx: &Context) -> Result<TenantId, ConsoleError> {
    TenantId::new(ctx.params.get("id")).map_err(|_| ConsoleError::NotFound)
}

pub(super) async fn show(ctx: &Context) -> Outcome {
    page(ctx, Markup::default()).await?.reply()
}

/// Returns the tenant's page, with `notice` at its top.
async fn page(ctx: &Context, notice: Markup) -> Result<Page, ConsoleError> {
    let id = id(ctx)?;
    let request = pb::GetTenantRequest { consistency: ctx.admin.consistency(), tenant: id.to_string() };
    let response = match ctx.admin.call_once(request).await {
        Err(status) if error_code(&status).eq_ignore_ascii_case(Reason::TenantUnknown.code()) => {
            return Err(ConsoleError::NotFound);
        }
        response => response?,
    };
    let record = response.record.ok_or(ConsoleError::NotFound)?;
    let tenant = record.tenant.ok_or(ConsoleError::NotFound)?;
    let warnings = html! {
        @if tenant.status() == TenantStatus::Suspended {
            (callout(Tone::Warning, "Every call and login of this tenant is refused. Its records are kept."))
        }
        @if record.purge == "running" {
            (callout(Tone::Info, "The tenant's data is being deleted."))
        } @else if record.purge == "done" {
            (callout(Tone::Info, "The tenant is purged. Its ID cannot be used again."))
        }
        @for setting in &record.not_enforced {
            (callout(Tone::Info, html! { "Stored but not enforced: " (setting) }))
        }
    };
    let product_limits = response.capacity.iter().filter(|usage| quotas::label(&usage.bound).is_none());
    let usage = html! {
        @if !id.is_system() {
            (Card::new("Quotas")
                .note("Usage is measured in the background, and can be a few minutes old.")
                .flush(quotas::table(&tenant.quotas.unwrap_or_default(), &response.capacity)))
        }
        (capacity::card("Product limits", "They are the same for every tenant.", product_limits))
    };
    let switch = html! { @if tenant.id != ctx.tenant { a.button.primary href=(console_url(&tenant.id, "")) { "Switch to tenant" } } };
    Ok(Page::new(&tenant.name)
        .parent("Tenants", ctx.url("tenants"))
        .badge(status_badge(&tenant))
        .action(html! { @if record.purge.is_empty() { (actions(ctx, &id, &tenant)) } })
        .action(switch)
        .add(notice)
        .add(warnings)
        .add(html! { div.with-aside { div.stack { (usage) } (settings(ctx, &tenant)) } }))
}

fn settings(ctx: &Context, tenant: &Tenant) -> Card {
    let place = match mode(tenant) {
        Some(Mode::Hybrid(hybrid)) => {
            let ids: Vec<String> = hybrid.dedicated_nodes.iter().map(|id| format!("ID {id}")).collect();
            ids.join(", ")
        }
        Some(Mode::Physical(physical)) => physical.dedicated_cluster.clone(),
        Some(Mode::Logical(_)) | None => String::new(),
    };
    let seal_mode = match tenant.seal_mode() {
        SealMode::Journaled => "Journaled",
        SealMode::Sealed | SealMode::Unspecified => "Sealed",
        SealMode::BeforeDispatch => "Before dispatch",
        SealMode::Completion => "Completion",
    };
    let networks =
        tenant.network_config.as_ref().map(|config| config.ip_allowlist.join(", ")).unwrap_or_default();
    let billing = tenant.billing_account.clone().unwrap_or_default();
    let edit = format!("records/tenant/{}", segment(&tenant.id));
    let may_edit = ctx.may(&pb::tenants_methods::UPDATE_TENANT) && tenant.status() != TenantStatus::Closed;
    Card::new("Settings")
        .action(html! { @if may_edit { a.button.small href=(console_url(&tenant.id, &edit)) { "Advanced settings" } } })
        .body(facts([
            ("ID", copyable(&tenant.id)),
            ("Tier", html! { (tier_text(tenant.tier())) }),
            ("Token counting", html! { @if tenant.count_tokens() { "On" } @else { "Off" } }),
            (
                "Runs on",
                html! { (isolation_text(tenant)) @if !place.is_empty() { span.subtext { (place) } } },
            ),
            (
                "Data region",
                html! { @if tenant.data_region.is_empty() { "Any" } @else { (tenant.data_region) } },
            ),
            ("Encryption key", html! { (tenant.encryption_key_id) }),
            ("Domain", html! { (tenant.custom_domain()) }),
            ("Networks", html! { @if networks.is_empty() { "Any" } @else { (networks) } }),
            ("Seal mode", html! { (seal_mode) }),
            ("Reporting zone", html! { (tenant.reporting_zone.as_deref().unwrap_or("UTC")) }),
            ("Fiscal year", html! { "Begins in month " (tenant.fiscal_year_start.unwrap_or(1)) }),
            ("Cost center", html! { (tenant.cost_center) }),
            ("Billing account", html! { (billing.id) }),
            ("Billing contact", html! { (billing.contact) }),
            ("Created", format::date(tenant.created_at_ms)),
        ]))
}

fn actions(ctx: &Context, id: &TenantId, tenant: &Tenant) -> Markup {
    let (name, id_text) = (&tenant.name, id.as_str());
    match tenant.status() {
        _ if id.is_system() => Markup::default(),
        TenantStatus::Active | TenantStatus::Unspecified => {
            let consequence = html! {
                p { "Within seconds, every node refuses the tenant's calls and logins, and closes its MCP sessions. Its records are kept." }
                (ctl_command(&["tenant", "suspend", id_text]))
            };
            html! {
                (invite_button(ctx, id_text, "admin"))
                (ctx.confirm(&path(id_text, "suspend"), "danger", "Suspend", &format!("Suspend {name}?"), consequence))
            }
        }
        TenantStatus::Suspended => {
            let consequence = html! {
                p { "The tenant's people and services can log in and call tools again." }
                (ctl_command(&["tenant", "activate", id_text]))
            };
            ctx.confirm(&path(id_text, "resume"), "", "Resume", &format!("Resume {name}?"), consequence)
        }
        TenantStatus::Closed => {
            let consequence = html! {
                p { "Deletes the tenant's records, personal data, cost records and audit events, whatever their retention. This cannot be undone." }
                (Field::text("confirmation", "Type the tenant's ID to confirm").required())
                (ctl_command(&["tenant", "purge", id_text, "--yes"]))
            };
            ctx.confirm(&path(id_text, "purge"), "danger", "Purge", &format!("Purge {name}?"), consequence)
        }
    }
}

pub(super) fn invite_button(ctx: &Context, tenant: &str, principal: &str) -> Markup {
    let content = html! {
        p { "Creates a link with which a person of this tenant chooses a password. It replaces their earlier invitation." }
        (Field::text("principal", "Person's ID or email address").value(principal).required())
    };
    ctx.confirm(&path(tenant, "invite"), "", "Create invitation", "Create an invitation?", content)
}

pub(super) async fn suspend(ctx: &Context) -> Outcome {
    set_status(ctx, TenantStatus::Suspended, "The tenant is suspended.").await
}

pub(super) async fn resume(ctx: &Context) -> Outcome {
    set_status(ctx, TenantStatus::Active, "The tenant is active again.").await
}

pub(super) async fn purge(ctx: &Context) -> Outcome {
    let tenant = id(ctx)?.to_string();
    if ctx.form.get("confirmation") != tenant {
        let notice = callout(Tone::Warning, "Nothing was deleted: what you typed is not the tenant's ID.");
        return Box::pin(page(ctx, notice)).await?.status(StatusCode::UNPROCESSABLE_ENTITY).reply();
    }
    let request = pb::PurgeTenantRequest { options: Some(ctx.write_options()), tenant: tenant.clone() };
    ctx.admin.call(request).await?;
    Reply::redirect(ctx.url(&path(&tenant, "")), "The purge has begun.")
}

async fn set_status(ctx: &Context, status: TenantStatus, notice: &str) -> Outcome {
    let tenant = id(ctx)?.to_string();
    let options = Some(pb::WriteOptions { wait: true, ..ctx.write_options() });
    let request = pb::SetTenantStatusRequest { options, tenant: tenant.clone(), status: status.into() };
    ctx.admin.call(request).await?;
    Reply::redirect(ctx.url(&path(&tenant, "")), notice)
}

/// Returns the link, or an empty text if an earlier submission of the same form created it.
pub(super) async fn create_invitation(
    ctx: &Context,
    options: pb::WriteOptions,
    tenant: &str,
    principal: &str,
) -> Result<String, ConsoleError> {
    let request = pb::ResetCredentialRequest {
        options: Some(options),
        tenant: tenant.to_owned(),
        principal: principal.to_owned(),
        factors: false,
        invite: true,
        invite_to_provider: String::new(),
    };
    shown_once(ctx.admin.call(request).await.map(|response| response.invitation))
}

/// Returns a new secret, or an empty text if its write was repeated.
pub(super) fn shown_once(secret: Result<String, tonic::Status>) -> Result<String, ConsoleError> {
    match secret {
        Err(status) if error_code(&status) == "SECRET_NOT_RECOVERABLE" => Ok(String::new()),
        secret => Ok(secret?),
    }
}

pub(super) fn invitation(principal: &str, link: &str) -> Markup {
    html! {
        @if link.is_empty() {
            (callout(Tone::Info, "The invitation was created earlier and cannot be shown again. If you do not have it, create another."))
        } @else {
            p { "Send this link to " strong { (principal) } ". It works once, within three days, and is not shown again." }
            (code_block("Invitation link", link))
        }
    }
}

pub(super) async fn invite(ctx: &Context) -> Outcome {
    let (tenant, principal) = (id(ctx)?, ctx.form.get("principal"));
    let (status, notice) = match create_invitation(ctx, ctx.write_options(), tenant.as_str(), principal).await
    {
        Ok(link) => (StatusCode::OK, html! { (Card::new("Invitation").body(invitation(principal, &link))) }),
        Err(error) => (error.status(), error.callout()),
    };
    Box::pin(page(ctx, notice)).await?.status(status).reply()
}
