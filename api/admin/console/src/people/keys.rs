//! The API keys and logins of one account that can still be used.

use maud::{Markup, html};
use only1mcp_design::{Card, Empty, Selection, Table, Tone, badge, icon, icons};
use only1mcp_domain::agent::AgentId;
use only1mcp_proto::admin as pb;
use only1mcp_proto::model as m;
use only1mcp_text::visible;

use super::person;
use crate::context::Context;
use crate::error::ConsoleError;
use crate::list::WINDOW_ROWS;
use crate::security;
use crate::time::{key_last_used, relative_or_never};

async fn list(ctx: &Context, id: &str, logins: bool) -> Result<pb::ListKeysResponse, ConsoleError> {
    let request = pb::ListKeysRequest {
        tenant: ctx.tenant.clone(),
        principal: id.to_owned(),
        page_size: WINDOW_ROWS,
        statuses: ["active", "rotating", "waiting"].map(str::to_owned).to_vec(),
        logins: Some(logins),
        order_by: "created desc".to_owned(),
        ..Default::default()
    };
    Ok(ctx.admin.call_once(request).await?)
}

fn describe(key: &m::ApiKeyInfo) -> Markup {
    let Some(login) = &key.login else {
        return html! {
            bdi { @if key.label.is_empty() { "Unnamed key" } @else { (visible(&key.label)) } }
            span.subtext { code { (key.id) } }
            @if let Some(by) = &key.run_as { span.subtext { "Used by " (by.tenant) "/" (by.principal) " to act as this person" } }
            @if let Some(token) = &key.token { span.subtext { "For tokens of " (visible(&token.issuer)) } }
            @if !key.tools.is_empty() { span.subtext { "Only " (visible(&key.tools.join(", "))) } }
        };
    };
    html! {
        bdi { (visible(&login.client)) }
        span.subtext { "Through " (login.provider) @if login.second_factor { ", with a second factor" } }
        @if let Some(agent) = login.agent.as_ref().filter(|id| !AgentId::is_self_registered(id)) { span.subtext { "Agent " bdi { (visible(agent)) } } }
    }
}

fn with_table(ctx: &Context, card: Card, mut table: Table, list: &pb::ListKeysResponse, noun: &str) -> Card {
    table = table.column("Created").column("Last used").column("Expires").actions();
    for record in &list.records {
        let Some(key) = &record.key else { continue };
        let time = |at| relative_or_never(at, ctx.now_ms);
        let end = key.revoked_at_ms.into_iter().chain(key.expires_at_ms).min();
        table.push_selectable(
            Selection { value: &key.id, label: &key.id, is_checked: false },
            [
                describe(key),
                time(Some(key.created_at_ms)),
                key_last_used(key, ctx.now_ms),
                html! {
                    (time(end))
                    @if record.status == "rotating" { " " (badge(Tone::Warning, "Replaced")) }
                    @if record.status == "waiting" { " " (badge(Tone::Warning, "Awaits second factor")) }
                },
                security::revoke_key_button(ctx, &key.id, &key.label, key.revoked_at_ms.is_some()),
            ],
        );
    }
    let note = if list.next_page_token.is_empty() { "" } else { "Older ones are under All keys" };
    let revoke = html! { button.button.small.danger { "Revoke selected" } };
    card.flush(
        ctx.list(table).named(noun).nouns(noun, &format!("{noun}s")).note(note).bulk("keys/revoke", revoke),
    )
}

pub(super) async fn cards(ctx: &Context, principal: &m::Principal) -> Result<Markup, ConsoleError> {
    let id = principal.id.as_str();
    let (keys, logins) = tokio::try_join!(Box::pin(list(ctx, id, false)), Box::pin(list(ctx, id, true)))?;
    let all = ctx.link("keys", &[("principal", id)]);
    let create = format!("{}/new-key", person::path(id));
    let key_card = Card::new("API keys")
        .action(html! { @if let Some(url) = all { a.button.small href=(url) { "All keys" } } })
        .action(ctx.link_button(&create, "small", html! { (icon(icons::LuPlus)) "Create key" }));
    let no_keys = Empty::new(
        icons::LuKeyRound,
        "No active keys",
        "A script or an agent needs a key to call tools in this name.",
    );
    let no_logins = html! { div.card-body { p.muted { "Not logged in anywhere." } } };
    Ok(html! {
        (with_table(ctx, key_card, Table::new("API keys").column("Key").empty(no_keys), &keys, "key"))
        @if !person::is_service(principal) || !logins.records.is_empty() {
            (with_table(ctx, Card::new("Logins"), Table::new("Logins").column("Client").empty(no_logins), &logins, "login"))
        }
    })
}
