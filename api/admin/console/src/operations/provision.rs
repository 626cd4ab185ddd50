//! Provisions a tenant: the form, a review, and the result with its secrets.
//!
//! The tenant and its records are one entry of the log, and every write has a command id that follows from the reviewed
//! form. So submitting it again, on any node, finishes what a lost node began.

use http::StatusCode;
use maud::{Markup, html};
use only1mcp_client::provisioning::{
    administrator_records, check_nodes, find, find_tenant, monitoring_records, progress_note, run_source,
};
use only1mcp_design::{Card, Tone, callout, code_block, copyable, facts};
use only1mcp_domain::hex;
use only1mcp_domain::time::DAY_MS;
use only1mcp_proto::admin as pb;

use super::provision_form::{Choices, Errors, NewTenant, PATH, frame};
use super::tenant::{create_invitation, invitation, invite_button, shown_once};
use super::tenants::{console_url, isolation_text, path};
use super::{nodes, quotas};
use crate::context::Context;
use crate::error::ConsoleError;
use crate::reply::Outcome;
use crate::text::capitalized;
use crate::widgets::ctl_command;

const KEY_LIFETIME_MS: u64 = 7 * DAY_MS;
/// The built-in actions that need a hook or a mail server.
const SKIPPED_ACTIONS: &str = "allocate_ip_range,send_welcome_email,schedule_onboarding_call";
/// The name of the review's buttons.
const STEP_FIELD: &str = "step";

/// Why the form is shown again.
enum Rejection {
    Field(&'static str, String),
    Other(ConsoleError),
}

impl From<tonic::Status> for Rejection {
    fn from(status: tonic::Status) -> Self {
        Self::Other(status.into())
    }
}

impl Rejection {
    fn of(field: &'static str, error: anyhow::Error) -> Self {
        match error.downcast::<tonic::Status>() {
            Ok(status) => status.into(),
            Err(error) => Self::Field(field, ConsoleError::Invalid(error.to_string()).sentence()),
        }
    }
}

pub(super) async fn start(ctx: &Context) -> Outcome {
    let choices = Choices::read(ctx).await?;
    choices.page(ctx, &choices.defaults(ctx), &Errors::new(), Markup::default()).reply()
}

pub(super) async fn submit(ctx: &Context) -> Outcome {
    let choices = Box::pin(Choices::read(ctx)).await?;
    let form = |errors: &Errors, notice| choices.page(ctx, &ctx.form, errors, notice);
    let step = ctx.form.get(STEP_FIELD);
    let new = match choices.validate(&ctx.form) {
        Ok(_) if step == "edit" => return form(&Errors::new(), Markup::default()).reply(),
        Ok(new) => Box::new(new),
        Err(errors) => return form(&errors, Markup::default()).status(StatusCode::BAD_REQUEST).reply(),
    };
    let is_confirmed = step == "confirm";
    match Box::pin(create(ctx, &choices.status, &new, !is_confirmed)).await {
        Ok(()) if is_confirmed => Box::pin(welcome(ctx, &new)).await,
        Ok(()) => review(ctx, &choices.status, &new),
        Err(Rejection::Field(field, text)) => {
            form(&Errors::from([(field, text)]), Markup::default()).status(StatusCode::BAD_REQUEST).reply()
        }
        // The tenant may exist by now, and only the same form can finish it. The error page says to reload.
        Err(Rejection::Other(error)) if error.is_temporary() => Err(error),
        Err(Rejection::Other(error)) => form(&Errors::new(), error.callout()).status(error.status()).reply(),
    }
}

/// Creates the tenant with its records, unless an earlier submission of this form did.
async fn create(
    ctx: &Context,
    status: &pb::StatusResponse,
    new: &NewTenant,
    dry_run: bool,
) -> Result<(), Rejection> {
    let (admin, id) = (&ctx.admin, new.tenant.id.as_str());
    let options = pb::WriteOptions { wait: true, ..ctx.write_options() };
    let run = options.command_id.get(..8).map(hex::encode);
    let source = run_source(run.as_deref().unwrap_or("console"));
    // The records only fill in what is missing, so another tenant with this id would get our administrator.
    match Box::pin(find_tenant(admin, id)).await? {
        Some(known) if run.is_some() && known.source.ends_with(&source) => return Ok(()),
        Some(_) => {
            return Err(Rejection::Field("id", "A tenant with this ID exists.".to_owned()));
        }
        None => {}
    }
    if Box::pin(find(admin, progress_note(id))).await?.is_some() {
        let text = "ctl tenant provision has begun this tenant. Finish or undo that run with ctl.";
        return Err(Rejection::Field("id", text.to_owned()));
    }
    if !new.dedicated_nodes().is_empty() {
        let checked = Box::pin(check_nodes(admin, status, &new.tenant, new.dedicated_nodes())).await;
        checked.map_err(|error| Rejection::of("isolation", error))?;
    }
    let mut records = vec![pb::Record { kind: Some(pb::record::Kind::Tenant(new.tenant.clone())) }];
    records.extend(
        administrator_records(id, &new.admin, &new.email, &new.address)
            .map_err(|error| Rejection::of("admin", error))?,
    );
    records.extend(monitoring_records(id).map_err(|error| Rejection::of("id", error))?);
    let records = records.into_iter().map(|record| pb::WantedRecord {
        record: Some(record),
        only_if_missing: true,
        ..Default::default()
    });
    let request = pb::ApplyRequest {
        options: Some(options),
        source,
        records: records.collect(),
        dry_run,
        ..Default::default()
    };
    admin.call(request).await?;
    Ok(())
}

fn review(ctx: &Context, status: &pb::StatusResponse, new: &NewTenant) -> Outcome {
    let tenant = &new.tenant;
    let names: Vec<String> = new.dedicated_nodes().iter().map(|id| nodes::name(status, *id)).collect();
    let summary = facts([
        ("Name", html! { bdi { (tenant.name) } " " code.muted { (tenant.id) } }),
        ("Template", html! { (capitalized(&new.template)) }),
        ("Runs on", html! { (isolation_text(tenant)) @if !names.is_empty() { ": " (names.join(", ")) } }),
        ("MCP URL", html! { code { (mcp_url(new)) } }),
        ("Administrator", html! { (new.admin) @if !new.email.is_empty() { " (" (new.email) ")" } }),
        (
            "Credentials",
            html! { "An invitation to choose a password" @if new.wants_key { ", and an API key for 7 days" } },
        ),
        ("Alerts", html! { "On refusals and budgets" }),
    ]);
    let kept = ctx.form.iter().filter(|(name, _)| !name.starts_with('_') && *name != STEP_FIELD);
    let confirmation = html! {
        @for (name, value) in kept { input type="hidden" name=(name) value=(value); }
        (summary)
        (command(new))
        div.actions {
            button.button.primary name=(STEP_FIELD) value="confirm" { "Create tenant" }
            button.button name=(STEP_FIELD) value="edit" { "Back" }
        }
    };
    let limits = tenant.quotas.unwrap_or_default();
    let limits =
        facts(quotas::QUOTAS.iter().map(|quota| (quota.label, html! { (quota.limit_text(&limits)) })));
    frame(ctx, "Review the new tenant")
        .description("Nothing is created yet. A tenant can later be suspended or closed, but never deleted.")
        .add(html! {
            div.columns { (Card::new("Tenant").body(ctx.post_form(PATH, confirmation))) (Card::new("Quotas").body(limits)) }
        })
        .reply()
}

fn mcp_url(new: &NewTenant) -> String {
    format!("{}/t/{}/mcp", new.address, new.tenant.id)
}

fn command(new: &NewTenant) -> Markup {
    let nodes = new.dedicated_nodes().iter().map(u64::to_string).collect::<Vec<_>>().join(",");
    let options: [(&str, &str); 9] = [
        ("--template", &new.template),
        ("--name", &new.tenant.name),
        ("--isolation", if nodes.is_empty() { "logical" } else { "hybrid" }),
        ("--dedicated-node", &nodes),
        ("--address", &new.address),
        ("--admin", &new.admin),
        ("--admin-email", &new.email),
        ("--admin-key", if new.wants_key { "7d" } else { "" }),
        ("--skip", SKIPPED_ACTIONS),
    ];
    let mut arguments = vec!["tenant", "provision", new.tenant.id.as_str()];
    arguments.extend(
        options.into_iter().filter(|(_, value)| !value.is_empty()).flat_map(|(flag, value)| [flag, value]),
    );
    ctl_command(&arguments)
}

/// Creates the administrator's credentials, and shows them. The invitation comes last, because it is easier to replace.
async fn welcome(ctx: &Context, new: &NewTenant) -> Outcome {
    let id = new.tenant.id.as_str();
    let (key_options, invitation_options) = (ctx.write_options(), ctx.write_options());
    let key = match new.wants_key {
        true => Some(Box::pin(create_key(ctx, key_options, new)).await?),
        false => None,
    };
    let link = Box::pin(create_invitation(ctx, invitation_options, id, &new.admin)).await?;
    let access = html! {
        (invitation(&new.admin, &link))
        @if link.is_empty() { div.actions { (invite_button(ctx, id, &new.admin)) } }
        @if let Some(key) = &key {
            @if key.is_empty() {
                (callout(Tone::Info, html! {
                    "The API key was created earlier and cannot be shown again. If you do not have it, "
                    a href=(console_url(id, "keys")) { "revoke it" } "."
                }))
            } @else {
                p { "This API key expires in 7 days, and is not shown again." }
                (code_block("API key", key))
            }
        }
    };
    let addresses = facts([("MCP URL", copyable(&mcp_url(new))), ("Tenant ID", copyable(id))]);
    frame(ctx, &format!("{} is ready", new.tenant.name))
        .action(ctx.link_button(&path(id, ""), "", "View tenant"))
        .action(html! { a.button.primary href=(console_url(id, "")) { "Switch to tenant" } })
        .add(html! { div.stack.narrow { (Card::new("First administrator").body(access)) (Card::new("Connect").body(addresses)) } })
        .reply()
}

/// Returns the key, or an empty text if an earlier submission of the same form created it.
async fn create_key(
    ctx: &Context,
    options: pb::WriteOptions,
    new: &NewTenant,
) -> Result<String, ConsoleError> {
    let request = pb::CreateKeyRequest {
        options: Some(options),
        tenant: new.tenant.id.clone(),
        principal: new.admin.clone(),
        label: "provisioning".to_owned(),
        ttl_ms: KEY_LIFETIME_MS,
        ..Default::default()
    };
    shown_once(ctx.admin.call(request).await.map(|response| response.key))
}
