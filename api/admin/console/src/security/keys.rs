//! The tenant's API keys and logins.

use maud::{Markup, html};
use only1mcp_design::{Card, Empty, Field, Selection, Table, Tone, badge, format, icon, icons};
use only1mcp_domain::secret::without_secret;
use only1mcp_proto::admin as pb;
use only1mcp_proto::model as m;
use only1mcp_text::visible;

use super::person::{self, Person};
use super::{disable_person_button, revoke_key_button};
use crate::context::Context;
use crate::error::ConsoleError;
use crate::list::ServerOrder;
use crate::names::Names;
use crate::page::Page;
use crate::params::segment;
use crate::reply::{Outcome, Reply};
use crate::time::{key_last_used, relative_or_never};
use crate::widgets::{PAGE_PARAM, ctl_command, panel};

/// The statuses of keys that can still be used.
pub(super) const VALID: [&str; 3] = ["active", "rotating", "waiting"];
const STATUSES: [(&str, &str); 4] =
    [("", "Valid"), ("expired", "Expired"), ("revoked", "Revoked"), ("all", "Any")];
const TYPES: [(&str, &str); 3] = [("", "Keys and logins"), ("keys", "API keys"), ("logins", "Logins")];
const ORDER: ServerOrder = ServerOrder {
    columns: &[
        ("Key", "name"),
        ("Owner", "owner"),
        ("Status", "status"),
        ("Last used", "last_used"),
        ("Created", "created"),
        ("Expires", "expires"),
    ],
    default: "-created",
};

/// Returns a key of this tenant, if it still exists and the caller may read it.
pub(super) async fn get(ctx: &Context, id: &str) -> Option<pb::KeyRecord> {
    if id.is_empty() || !ctx.may(&pb::principals_methods::LIST_KEYS) {
        return None;
    }
    let request =
        pb::ListKeysRequest { tenant: ctx.tenant.clone(), key_id: id.to_owned(), ..Default::default() };
    ctx.admin.call_once(request).await.ok()?.records.pop()
}

pub(super) fn label(record: &pb::KeyRecord) -> String {
    match &record.key {
        Some(m::ApiKeyInfo { login: Some(login), .. }) if !login.client.is_empty() => {
            format!("Login from {}", login.client)
        }
        Some(key) if !key.label.is_empty() => key.label.clone(),
        Some(key) if key.login.is_some() => "Login".to_owned(),
        _ => "Unnamed key".to_owned(),
    }
}

pub(super) fn status(record: &pb::KeyRecord) -> Markup {
    match record.status.as_str() {
        "revoked" => badge(Tone::Danger, "Revoked"),
        "expired" => badge(Tone::Neutral, "Expired"),
        _ if record.principal_disabled => badge(Tone::Warning, "Owner disabled"),
        "rotating" => badge(Tone::Warning, "Being replaced"),
        "waiting" => badge(Tone::Info, "Needs second factor"),
        _ => badge(Tone::Success, "Active"),
    }
}

/// Empty if the key is no longer valid.
pub(super) fn revoke_button(ctx: &Context, record: &pb::KeyRecord) -> Markup {
    let key = record.key.as_ref().filter(|_| VALID.contains(&record.status.as_str()));
    key.map(|key| revoke_key_button(ctx, &key.id, &label(record), key.revoked_at_ms.is_some()))
        .unwrap_or_default()
}

pub(super) async fn show(ctx: &Context) -> Outcome {
    let filters = ctx.filters(html! {
        (Field::input("search", "key", "Name or key ID").value(without_secret(ctx.query.get("key"))))
        (person::field(ctx))
        (Field::select("type", "Type", TYPES).value(ctx.query.get("type")))
        (Field::select("status", "Status", STATUSES).value(ctx.query.get("status")))
    });
    let page = Page::new("API keys")
        .description("Every key and login of this tenant. A revocation is enforced on all nodes before it is confirmed.")
        .action(html! {
            @if let Some(url) = ctx.link("keys/new", &[("principal", ctx.query.get("principal"))]) {
                a.button.primary href=(url) { (icon(icons::LuPlus)) "Create key" }
            }
        })
        .add(Box::pin(super::own_keys::card(ctx)).await?)
        .add(filters);
    let person = match Person::of_query(ctx).await {
        Ok(person) => person,
        Err(choices) => return page.add(choices).reply(),
    };
    let (bar, list) = tokio::join!(Box::pin(person.bar(ctx)), Box::pin(list(ctx, &person.id)));
    match list {
        Ok(list) => {
            page.add(bar).add(list).add(ctl_command(&["key", "list", "--tenant", &ctx.tenant])).reply()
        }
        Err(error) => page.status(error.status()).add(error.callout()).reply(),
    }
}

/// Asks whom a new key is for, and leads to that account's form.
pub(super) async fn choose_owner(ctx: &Context) -> Outcome {
    let form_path = |id: &str| format!("people/{}/new-key", segment(id));
    let (error, choices) = match Person::of_query(ctx).await {
        Ok(person) if person.exists => return Reply::redirect(ctx.url(&form_path(&person.id)), ""),
        Ok(person) if person.id.is_empty() => ("", Markup::default()),
        Ok(_) => ("Nobody matches. Check the spelling, or add them first.", Markup::default()),
        Err(choices) => ("", choices),
    };
    let form = html! {
        form.stack method="get" action=(ctx.url(&ctx.path)) {
            (Field::text("principal", "Owner").value(ctx.query.get("principal")).required().focus(true).error(error)
                .hint("The name, email address or ID of a person or service account."))
            div.actions {
                button.button.primary { "Continue" }
                @if ctx.caller.tenant == ctx.tenant { (ctx.link_button(&form_path(&ctx.caller.principal), "", "For myself")) }
                (ctx.link_button("people/-/new", "", "New service account"))
            }
        }
    };
    Page::new("Create an API key")
        .parent("API keys", ctx.url("keys"))
        .description("A key acts as its owner, with the owner's roles.")
        .add(html! { div.narrow.stack { (Card::new("").body(form)) (choices) } })
        .reply()
}

async fn list(ctx: &Context, principal: &str) -> Result<Markup, ConsoleError> {
    let search = without_secret(ctx.query.get("key"));
    let key_id = if get(ctx, search).await.is_some() { search } else { "" };
    let statuses = match ctx.query.get("status") {
        // A search for one key should find it.
        "" if key_id.is_empty() => VALID.map(str::to_owned).to_vec(),
        "" | "all" => Vec::new(),
        status => vec![status.to_owned()],
    };
    let request = pb::ListKeysRequest {
        consistency: ctx.admin.consistency(),
        tenant: ctx.tenant.clone(),
        principal: principal.to_owned(),
        page_size: ctx.page_rows(),
        page_token: ctx.query.get(PAGE_PARAM).to_owned(),
        statuses,
        logins: Some(ctx.query.get("type")).filter(|kind| !kind.is_empty()).map(|kind| kind == "logins"),
        key_id: key_id.to_owned(),
        search: search.to_owned(),
        order_by: ORDER.order_by(ctx),
        ..Default::default()
    };
    let page = ctx.admin.call_once(request).await?;
    let owners =
        page.records.iter().filter_map(|record| Some(record.key.as_ref()?.principal.clone())).collect();
    let names = Names::load(ctx, owners).await;
    let empty = match ctx.query.iter().next() {
        Some(_) => {
            Empty::new(icons::LuSearchX, "No keys match", "Choose another status, or remove a filter.")
        }
        None => Empty::new(
            icons::LuKeyRound,
            "No valid keys",
            "People get a login when they connect a client. Scripts and agents need a key.",
        ),
    };
    let columns = ["Key", "Owner", "Status", "Scope", "Last used", "Created", "Expires"];
    let mut table =
        columns.into_iter().fold(Table::new("API keys and logins"), Table::column).actions().empty(empty);
    for record in &page.records {
        let Some(key) = &record.key else { continue };
        let cells = cells(ctx, &names, record, key);
        if VALID.contains(&record.status.as_str()) {
            table.push_selectable(
                Selection { value: &key.id, label: &label(record), is_checked: false },
                cells,
            );
        } else {
            table.push(cells);
        }
    }
    let list = ctx
        .list(table)
        .nouns("key or login", "keys and logins")
        .sorted_by_server(Some(&ORDER))
        .total(page.total)
        .next(&page.next_page_token)
        .bulk("keys/revoke", html! { button.button.small.danger { "Revoke selected" } });
    Ok(html! { div.quiet-actions { (panel(list)) } })
}

fn cells(ctx: &Context, names: &Names, record: &pb::KeyRecord, key: &m::ApiKeyInfo) -> [Markup; 8] {
    let time = |ms| relative_or_never(ms, ctx.now_ms);
    let name = html! { bdi { (visible(&label(record))) } };
    let ends_at_ms = [key.expires_at_ms, key.revoked_at_ms].into_iter().flatten().min();
    [
        html! {
            @if let Some(url) = ctx.link("audit", &[("key", &key.id)]) { a href=(url) title="Events of this key" { (name) } } @else { (name) }
            span.subtext.mono { (key.id) }
        },
        names.link(ctx, &key.principal),
        status(record),
        scope(key),
        key_last_used(key, ctx.now_ms),
        format::relative(key.created_at_ms, ctx.now_ms),
        time(ends_at_ms),
        html! {
            (revoke_button(ctx, record))
            // The bar above the table has this button if the list is of one person.
            @if ctx.query.get("principal").is_empty() {
                (disable_person_button(ctx, &key.principal, names.text(&key.principal), !record.principal_disabled))
            }
        },
    ]
}

fn scope(key: &m::ApiKeyInfo) -> Markup {
    let tools = visible(&key.tools.join(", "));
    html! {
        @if key.tools.is_empty() { span.muted { @if key.self_service.is_some() { "Tool calls only" } @else { "Unrestricted" } } } @else { code.clamp { (tools) } }
        @if !key.projects.is_empty() { span.subtext { "Projects: " (key.projects.join(", ")) } }
        @if let Some(login) = &key.login {
            span.subtext { "Through " (login.provider) @if login.second_factor { ", with a second factor" } }
        }
        @if let Some(rule) = &key.token { span.subtext { "Tokens of " (visible(&rule.issuer)) } }
        @if let Some(by) = &key.run_as { span.subtext { "Impersonated by " (by.principal) } }
    }
}
