//! `only1 status`: who the caller is at the gateway.

use only1mcp_text::time::time_text;
use serde_json::json;

use crate::login::{SavedLogin, WHO_AM_I};
use crate::output::Printer;
use crate::{Caller, Options, Source, text_of};

pub(crate) fn print(options: &Options, printer: &Printer) -> anyhow::Result<()> {
    let caller = Caller::find(options)?;
    let who = caller.call(WHO_AM_I, &json!({}))?;
    let (credential, logins) = match caller.source {
        Source::Run => ("run", Vec::new()),
        Source::Key => ("key", SavedLogin::all()?),
        Source::Login => ("login", SavedLogin::all()?),
    };
    printer.record(&json!({
        "gateway": caller.address(),
        "principal": who.get("principal"),
        "name": who.get("displayName"),
        "roles": who.get("roles"),
        "credential": credential,
        "ends_at": text_of(&who, "endsAtMs").and_then(|ms| ms.parse().ok()).map(time_text),
        "saved_logins": logins.iter().map(|login| &login.issuer).collect::<Vec<_>>(),
    }))
}
