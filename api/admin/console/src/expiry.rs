//! The warning before a session expires, and what the scripts need to know about the session.

use axum::response::{IntoResponse as _, Response};
use http::request::Parts;
use maud::{Markup, html};
use only1mcp_design::dialog;
use only1mcp_domain::hex;
use sha2::{Digest as _, Sha256};

use crate::context::Context;
use crate::dispatch::Console;
use crate::error::ConsoleError;
use crate::page::Page;

/// Serves `/console/-/session`: the remaining milliseconds. Like a page, it counts as activity unless it is a fragment.
pub(crate) async fn serve(console: &Console, request: &Parts) -> Result<Response, ConsoleError> {
    let session = console.authenticate(request).await?.ok_or(ConsoleError::NoSession)?;
    let remaining = session.remaining().ok_or(ConsoleError::NoSession)?;
    let mut response = remaining.as_millis().to_string().into_response();
    session.record_activity(response.headers_mut());
    console.port.set_authenticated(response.extensions_mut());
    Ok(response)
}

/// For `session.js` and `drafts.js`. `data-posted` is the status of a page that answers a form.
pub(crate) fn markup(ctx: &Context, page: &Page) -> Markup {
    let Some(remaining) = ctx.session.remaining() else { return Markup::default() };
    let owner = Sha256::digest(format!("{}/{}", ctx.caller.tenant, ctx.caller.principal));
    let owner = hex::prefix(&owner, 12);
    let posted = ctx.form.iter().next().map(|_| page.status.as_u16());
    let content = html! {
        div.stack {
            p data-when="idle" { "You will be logged out in " strong data-countdown {} " unless you continue." }
            p data-when="final" { "It reaches its maximum length in " strong data-countdown {} " and cannot be extended." }
            p data-when="ended" { "You were logged out." }
            p.muted { "This browser keeps your unsaved input, except for secrets." }
            div.actions {
                button.button.primary type="button" data-when="idle" data-stay { "Stay logged in" }
                button.button.primary type="button" data-when="ended" data-reload { "Log in again" }
            }
        }
    };
    html! {
        div #session data-owner=(owner) data-remaining=(remaining.as_millis()) data-posted=[posted] {
            template { (dialog("expiry", "Your session", content)) }
        }
    }
}
