//! The caller's API keys, and their revocation.

use maud::{Markup, html};
use only1mcp_design::{Empty, Table, Tone, badge, callout, format, icon, icons};
use only1mcp_domain::query::keys::OwnKeyRefusal;
use only1mcp_proto::admin as pb;
use only1mcp_proto::model::ApiKeyInfo;
use only1mcp_text::visible;

use crate::context::Context;
use crate::error::ConsoleError;
use crate::page::Page;
use crate::params::segment;
use crate::reply::{Outcome, Reply};
use crate::security::{leak_fields, revoke_key, runs, successors_field};
use crate::time::key_last_used;
use crate::widgets::{ctl_command, panel};

pub(super) const DESCRIPTION: &str = "Everything that can act in your name.";

pub(super) async fn own_keys(ctx: &Context) -> Result<pb::ListOwnKeysResponse, ConsoleError> {
    Ok(ctx.admin.call(pb::ListOwnKeysRequest::default()).await?)
}

pub(super) fn has_ended(record: &pb::KeyRecord) -> bool {
    matches!(record.status.as_str(), "expired" | "revoked")
}

/// Names a key by its label, or a login by its client.
pub(super) fn name(key: &ApiKeyInfo) -> String {
    let client = key.login.as_ref().map_or("", |login| login.client.as_str());
    visible([client, key.label.as_str()].into_iter().find(|text| !text.is_empty()).unwrap_or(&key.id))
}

pub(super) fn last_used(ctx: &Context, key: &ApiKeyInfo) -> Markup {
    key_last_used(key, ctx.now_ms)
}

/// Says why the caller cannot create a key now; `None` if it can.
pub(super) fn obstacle(own: &pb::ListOwnKeysResponse) -> Option<String> {
    let is = |refusal: OwnKeyRefusal| own.cannot_create == refusal.code();
    Some(if is(OwnKeyRefusal::Disabled) {
        "People cannot create their own keys in this tenant. Connect your client with a login instead, or ask an \
         administrator to allow own keys on the page API keys."
            .to_owned()
    } else if is(OwnKeyRefusal::NotAPerson) {
        "Only people create their own keys. An administrator creates those of a service account.".to_owned()
    } else if !own.cannot_create.is_empty() {
        "The key that you logged in with cannot create keys. Log in as yourself.".to_owned()
    } else if own.keys_valid >= own.keys_max {
        let allowed = format::quantity(own.keys_max.into(), "key", "keys");
        format!("You can have {allowed} of your own. Revoke one to create another.")
    } else {
        return None;
    })
}

/// The button that revokes a key or ends a login.
pub(super) fn revoke_button(ctx: &Context, key: &ApiKeyInfo) -> Markup {
    let (label, question, effect) = match key.login {
        Some(_) => {
            ("End login", format!("End the login of {}?", name(key)), "The client has to log in again.")
        }
        None => {
            ("Revoke", format!("Revoke {}?", name(key)), "Clients that use this key stop working at once.")
        }
    };
    let is_for_tools = key.self_service.is_some() || !key.tools.is_empty();
    let content = html! {
        p {
            (effect)
            @if key.login.is_none() && !is_for_tools { " So do the keys that you created with it." }
            @if key.id == ctx.caller.key_id { " " strong { "You are logged out of this console." } }
        }
        @if key.self_service.is_none() && key.revoked_at_ms.is_some() { (successors_field()) }
        @if key.self_service.is_none() { (leak_fields()) }
        (ctl_command(&["key", "revoke", &key.id]))
    };
    ctx.confirm(&format!("me/keys/{}/revoke", segment(&key.id)), "small danger", label, &question, content)
}

pub(super) async fn show(ctx: &Context) -> Outcome {
    let own = own_keys(ctx).await?;
    let obstacle = obstacle(&own);
    let mut keys: Vec<_> =
        own.records.iter().filter_map(|record| Some((record, record.key.as_ref()?))).collect();
    keys.retain(|(_, key)| key.login.is_none());
    keys.sort_by_key(|(record, _)| has_ended(record));
    let create = |class: &str| match obstacle {
        None => ctx.link_button("me/keys/new", class, html! { (icon(icons::LuPlus)) "Create key" }),
        Some(_) => Markup::default(),
    };
    let advice = obstacle
        .as_deref()
        .unwrap_or("A key lets a script, or a client that cannot log in, call your tools.");
    let table = Table::new("API keys").column("Name").column("Status").column("Scope").column("Created");
    let table = table.column("Last used").column("Expires").actions();
    let mut table =
        table.empty(Empty::new(icons::LuKeyRound, "You have no API keys", advice).action(create("")));
    for (record, key) in &keys {
        let ends_at = key.expires_at_ms.into_iter().chain(key.revoked_at_ms).min();
        table.push([
            html! { strong { (name(key)) } span.subtext { code { (key.id) } } },
            status(record),
            scope(key),
            html! { (format::date(key.created_at_ms)) span.subtext { (creator(key)) } },
            last_used(ctx, key),
            match ends_at {
                Some(at) if has_ended(record) => html! { span.muted { "Ended " (format::date(at)) } },
                Some(at) => format::relative(at, ctx.now_ms),
                None => html! { span.muted { "Never" } },
            },
            html! { @if !has_ended(record) { (revoke_button(ctx, key)) } },
        ]);
    }
    let summary = match own.keys_max {
        0 => String::new(),
        max => format!("{} of {max} keys of your own in use", own.keys_valid),
    };
    Page::new("My keys").description(DESCRIPTION)
        .action(create("primary"))
        .add(html! { @if let Some(text) = obstacle.as_ref().filter(|_| !keys.is_empty()) { (callout(Tone::Neutral, text)) } })
        .add(panel(ctx.list(table).nouns("key", "keys").note(&summary)))
        .reply()
}

pub(super) async fn show_runs(ctx: &Context) -> Outcome {
    Page::new("My runs").description(runs::DESCRIPTION).add(runs::own(ctx).await?).reply()
}

fn status(record: &pb::KeyRecord) -> Markup {
    match record.status.as_str() {
        "active" => badge(Tone::Success, "Active"),
        "rotating" => badge(Tone::Warning, "Being replaced"),
        "revoked" => badge(Tone::Neutral, "Revoked"),
        _ => badge(Tone::Neutral, "Expired"),
    }
}

fn scope(key: &ApiKeyInfo) -> Markup {
    html! {
        @if !key.tools.is_empty() { code { (key.tools.join(", ")) } }
        @else if key.self_service.is_some() { "All my tools" }
        @else { "All my permissions" }
        @if !key.projects.is_empty() { span.subtext { "In " (key.projects.join(", ")) } }
    }
}

fn creator(key: &ApiKeyInfo) -> String {
    match (&key.run_as, &key.self_service, &key.rotated_from) {
        (Some(by), ..) => format!("for {} to act as you: {}", by.principal, visible(&by.reason)),
        (_, Some(_), _) => "by you".to_owned(),
        (.., Some(_)) => "by rotation".to_owned(),
        _ => match key.terms.as_ref().and_then(|terms| terms.issued_by.as_ref()) {
            Some(issuer) => format!("by {}", issuer.principal),
            None => "by an administrator".to_owned(),
        },
    }
}

pub(super) async fn revoke(ctx: &Context) -> Outcome {
    let own = own_keys(ctx).await?;
    let mut keys = own.records.iter().filter_map(|record| record.key.as_ref());
    let key = keys.find(|key| key.id == ctx.params.get("id")).ok_or(ConsoleError::NotFound)?;
    let (products, _) = revoke_key(ctx, &key.id).await?;
    match key.login {
        Some(_) => Reply::redirect(ctx.url("me/logins"), format!("Ended the login of {}.", name(key))),
        None => Reply::redirect(ctx.url("me/keys"), format!("Revoked {}{}.", name(key), products)),
    }
}
