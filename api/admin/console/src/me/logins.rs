//! The caller's logins, and the upstreams at which it has an account of its own.

use futures_util::future::try_join3;
use maud::{Markup, html};
use only1mcp_design::{Card, Empty, Table, Tone, badge, format, icon, icons};
use only1mcp_proto::admin as pb;

use super::connect::endpoints;
use super::keys::{DESCRIPTION, has_ended, last_used, name, own_keys, revoke_button};
use crate::context::Context;
use crate::error::ConsoleError;
use crate::page::Page;
use crate::params::segment;
use crate::reply::{Outcome, Reply};

async fn connections(ctx: &Context) -> Result<Vec<pb::OwnConnection>, ConsoleError> {
    let request = pb::ListOwnConnectionsRequest::default();
    Ok(ctx.admin.call(request).await?.connections)
}

pub(super) async fn show(ctx: &Context) -> Outcome {
    let loading = try_join3(own_keys(ctx), connections(ctx), endpoints(ctx));
    let (own, connections, known) = Box::pin(loading).await?;
    let account = html! {
        @if !known.login_address.is_empty() {
            a.button href={ (known.login_address) "/t/" (ctx.tenant) "/account" } {
                "Password and second factors" (icon(icons::LuExternalLink))
            }
        }
    };
    let logins = Card::new("Logins").note("The clients and browsers that you are logged in with.");
    let connected = Card::new("Connected upstreams").note("Services whose tools use your own account there.");
    Page::new("My logins")
        .description(DESCRIPTION)
        .action(account)
        .add(logins.flush(ctx.list(login_table(ctx, &own.records)).nouns("login", "logins")))
        .add(connected.flush(
            ctx.list(connection_table(ctx, &connections)).nouns("upstream", "upstreams").named("upstreams"),
        ))
        .reply()
}

fn login_table(ctx: &Context, records: &[pb::KeyRecord]) -> Table {
    let none = Empty::new(
        icons::LuLogIn,
        "No active logins",
        "A client appears here when you log in to it with a browser.",
    );
    let table = Table::new("Logins")
        .column("Client")
        .column("Identity provider")
        .column("Second factor")
        .column("Logged in");
    let mut table = table.column("Last used").column("Expires").actions().empty(none);
    for key in records.iter().filter(|record| !has_ended(record)).filter_map(|record| record.key.as_ref()) {
        let Some(login) = &key.login else { continue };
        table.push([
            html! { strong { (name(key)) } @if key.id == ctx.caller.key_id { " " (badge(Tone::Info, "This browser")) } },
            html! { (login.provider) },
            match (login.second_factor, login.waits) {
                (true, _) => badge(Tone::Success, "Verified"),
                (false, true) => badge(Tone::Warning, "Waiting"),
                (false, false) => html! { span.muted { "Not used" } },
            },
            format::relative(key.created_at_ms, ctx.now_ms),
            last_used(ctx, key),
            key.expires_at_ms.map(|at| format::relative(at, ctx.now_ms)).unwrap_or_default(),
            revoke_button(ctx, key),
        ]);
    }
    table
}

fn connection_table(ctx: &Context, connections: &[pb::OwnConnection]) -> Table {
    let none =
        Empty::new(icons::LuLink, "Nothing to connect", "None of your tools needs an account of your own.");
    let mut table =
        Table::new("Connected upstreams").column("Upstream").column("Status").actions().empty(none);
    for connection in connections {
        table.push([
            html! { strong { (connection.upstream) } bdi.subtext { (connection.description) } },
            match connection.connected {
                true if connection.outdated => badge(Tone::Warning, "Upstream changed: connect again"),
                true => badge(Tone::Success, "Connected"),
                false => badge(Tone::Neutral, "Not connected"),
            },
            connection_buttons(ctx, connection),
        ]);
    }
    table
}

fn connection_buttons(ctx: &Context, connection: &pb::OwnConnection) -> Markup {
    let pb::OwnConnection { upstream, connected, connect_url, personal_key, .. } = connection;
    let action = match (personal_key, connected) {
        (true, true) => "Replace key",
        (true, false) => "Enter key",
        (false, true) => "Reconnect",
        (false, false) => "Connect",
    };
    let effect = html! {
        p { "The gateway deletes your " @if *personal_key { "key" } @else { "tokens" }
            ", and your clients lose this upstream's tools. To also withdraw the "
            "authorization at " (upstream) ", do so in its settings." }
    };
    let path = format!("me/connections/{}/disconnect", segment(upstream));
    html! {
        @if !connect_url.is_empty() { a.button.small href=(connect_url) { (action) } }
        @if *connected { (ctx.confirm(&path, "small danger", "Disconnect", &format!("Disconnect {upstream}?"), &effect)) }
    }
}

pub(super) async fn disconnect(ctx: &Context) -> Outcome {
    let upstream = ctx.params.get("id");
    let request =
        pb::DisconnectUpstreamRequest { options: Some(ctx.write_options()), upstream: upstream.to_owned() };
    ctx.admin.call(request).await?;
    Reply::redirect(ctx.url("me/logins"), format!("Disconnected {upstream}."))
}
