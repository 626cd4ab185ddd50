//! Revokes a key, and disables or enables a person. Each waits until the whole cluster enforces it.

use maud::{Markup, html};
use only1mcp_design::{Field, Tone, callout};
use only1mcp_domain::secret::without_secret;
use only1mcp_proto::admin as pb;
use only1mcp_text::visible;
use pb::write_result::Wait;

use crate::bulk::{return_field, return_url};
use crate::context::Context;
use crate::error::ConsoleError;
use crate::page::Page;
use crate::params::segment;
use crate::reply::{Outcome, Reply};
use crate::security::period::moment;
use crate::widgets::ctl_command;
use crate::zone::time_input;

/// A button that revokes a key or login after a confirmation, and returns to this page. Empty if the caller may not.
pub(crate) fn revoke_key_button(ctx: &Context, key_id: &str, label: &str, is_rotated: bool) -> Markup {
    let content = html! {
        p {
            @if !label.is_empty() { strong { bdi { (visible(label)) } } " " }
            code { (key_id) } " stops working on every node, and its open sessions are closed. This cannot be undone."
        }
        @if ctx.caller.tenant == ctx.tenant && ctx.caller.key_id == key_id {
            (callout(Tone::Warning, "You are logged in with it, so you will be logged out."))
        }
        @if is_rotated { (successors_field()) }
        (leak_fields())
        (return_field(ctx))
        (ctl_command(&["key", "revoke", key_id, "--tenant", &ctx.tenant, "--wait"]))
    };
    ctx.confirm(
        &format!("keys/{}/revoke", segment(key_id)),
        "small danger",
        "Revoke",
        "Revoke this key?",
        content,
    )
}

/// Asks whether the successors of a rotated key end with it.
pub(crate) fn successors_field() -> Field {
    let choices = [("", "Choose…"), ("end", "Revoke them too"), ("keep", "Keep them valid")];
    Field::select("successors", "Keys that replaced it by rotation", choices)
}

/// Reads [`successors_field`].
pub(super) fn ends_successors(ctx: &Context) -> Option<bool> {
    Some(ctx.form.get("successors")).filter(|choice| !choice.is_empty()).map(|choice| choice == "end")
}

/// The part of a confirmation that [`revoke_key`] reads.
pub(crate) fn leak_fields() -> Markup {
    let effect = "Also ends the keys, invitations and passwords that were produced with it, and disconnects its owner's accounts at upstreams.";
    html! {
        (Field::checkbox("leaked", "It has leaked", false).hint(effect))
        (time_input("since", "Leaked since", None).hint("Needed if it has issued credentials to others. Older ones stay valid."))
    }
}

/// Returns the end of a sentence about what the key produced, and whether every node has confirmed it.
pub(crate) async fn revoke_key(ctx: &Context, key_id: &str) -> Result<(String, Wait), ConsoleError> {
    let since_ms = Some(moment(ctx.form.get("since"), ctx.now_ms)?).filter(|ms| *ms > 0);
    let leaked = !ctx.form.get("leaked").is_empty() || since_ms.is_some();
    let (options, tenant, key_id) = (waiting(ctx, None), ctx.tenant.clone(), key_id.to_owned());
    let end_successors = ends_successors(ctx);
    let done = ctx
        .admin
        .call(pb::RevokeKeyRequest { options, tenant, key_id, leaked, since_ms, end_successors })
        .await?;
    let products = match (done.produced_keys.len() + done.invited_people.len(), leaked) {
        (0, _) if !done.ended_successors.is_empty() => ", with its successors".to_owned(),
        (0, _) => String::new(),
        (count, true) => format!(", with all that it produced ({count})"),
        (count, false) => format!(", but not the keys and passwords that it produced ({count})"),
    };
    Ok((products, done.result.unwrap_or_default().wait()))
}

/// A button that disables a principal, or enables a disabled one, after a confirmation, and returns to this page. Empty
/// if the caller may not.
pub(crate) fn disable_person_button(
    ctx: &Context,
    principal_id: &str,
    name: &str,
    is_enabled: bool,
) -> Markup {
    let (verb, label, class, effect) = match is_enabled {
        true => (
            "disable",
            "Disable",
            "small danger",
            "is refused on every node, with every key and login. Roles and keys are kept, so this can be undone.",
        ),
        false => {
            ("enable", "Enable", "small", "regains all roles, and keys that are still valid work again.")
        }
    };
    let name = visible(if name.is_empty() { principal_id } else { name });
    let content = html! {
        p { strong { bdi { (name) } } " " @if name != principal_id { code { (principal_id) } " " } (effect) }
        @if is_enabled && ctx.caller.tenant == ctx.tenant && ctx.caller.principal == principal_id {
            (callout(Tone::Warning, "This is you. Only another administrator could enable you again."))
        }
        (return_field(ctx))
        (ctl_command(&["principal", verb, principal_id, "--tenant", &ctx.tenant, "--wait"]))
    };
    let question = if is_enabled { format!("Disable {name}?") } else { format!("Enable {name}?") };
    // Beside a key, the bare verb would seem to mean the key.
    let label = if ctx.path == "keys" { format!("{label} owner") } else { label.to_owned() };
    ctx.confirm(&format!("people/{}/{verb}", segment(principal_id)), class, &label, &question, content)
}

fn waiting(ctx: &Context, if_revision: Option<u64>) -> Option<pb::WriteOptions> {
    Some(pb::WriteOptions { wait: true, if_revision, ..ctx.write_options() })
}

pub(super) async fn key(ctx: &Context) -> Outcome {
    let key_id = without_secret(ctx.params.get("id"));
    let (products, wait) = revoke_key(ctx, key_id).await?;
    report(ctx, wait, &format!("Key {key_id} is revoked{products}"))
}

pub(super) async fn set_enabled(ctx: &Context, is_enabled: bool) -> Outcome {
    let request = pb::GetPrincipalRequest {
        consistency: ctx.admin.consistency(),
        tenant: ctx.tenant.clone(),
        principal: ctx.params.get("id").to_owned(),
    };
    let record = ctx.admin.call_once(request).await?.record;
    let record = record.ok_or(ConsoleError::NotFound)?;
    let mut principal = record.principal.ok_or(ConsoleError::NotFound)?;
    let name =
        visible(if principal.display_name.is_empty() { &principal.id } else { &principal.display_name });
    let state = if is_enabled { "enabled" } else { "disabled" };
    if principal.enabled == is_enabled {
        return Reply::redirect(return_url(ctx), format!("{name} is already {state}."));
    }
    principal.enabled = is_enabled;
    let options = waiting(ctx, Some(record.revision));
    let request = pb::UpdatePrincipalRequest { options, principal: Some(principal) };
    let result = ctx.admin.call(request).await?.result;
    report(ctx, result.unwrap_or_default().wait(), &format!("{name} is {state}"))
}

/// INVARIANT: P4
pub(super) fn report(ctx: &Context, wait: Wait, change: &str) -> Outcome {
    if wait == Wait::Everywhere {
        let notice = format!("{change}. It is in effect on all nodes.");
        return Reply::redirect(return_url(ctx), notice);
    }
    let warning = html! {
        (change) ", but not every node confirmed it in time. The change is stored and cannot be lost. A node that \
        lacks it stops admitting calls once its state is older than the cluster's staleness bound."
    };
    Page::new("Not confirmed by every node")
        .add(callout(Tone::Warning, warning))
        .add(html! {
            div.actions {
                a.button.primary href=(return_url(ctx)) { "Continue" }
                (ctx.link_button("cluster", "", "Check the nodes"))
            }
        })
        .reply()
}
