//! The device authorization grant: the person confirms a code in a browser on any machine. Source: RFC 8628.

use std::time::Duration;

use anyhow::Context as _;
use serde_json::{Value, json};

use super::now_ms;
use crate::output::Printer;
use crate::{Failure, Gateway, text_of};

const GRANT: &str = "urn:ietf:params:oauth:grant-type:device_code";
/// The default interval between polls, and what `slow_down` adds to it.
const STEP_S: u64 = 5;
const UNAVAILABLE: &str = "NO_DEVICE_LOGIN";

/// Returns the id of the client that it has registered, and the tokens.
pub(super) fn log_in(
    gateway: &Gateway,
    printer: &Printer,
    resource: &str,
) -> anyhow::Result<(String, Value)> {
    let client =
        gateway.post_json("register", None, &json!({"client_name": "only1", "grant_types": [GRANT]}));
    let client = client.map_err(explain)?;
    let client_id = text_of(&client, "client_id").context("the gateway returned no client_id")?;
    let form = [("client_id", client_id), ("resource", resource)];
    let codes = gateway.post_form("device_authorization", &form).map_err(explain)?;
    let text = |name| text_of(&codes, name).with_context(|| format!("the gateway returned no {name}"));
    let seconds = |name| codes.get(name).and_then(Value::as_u64);
    printer.prompt(&format!(
        "Log in here, in a browser on any machine:\n\n  {}\n\nApprove only if the page shows the code {}. You can also type it at {}",
        text("verification_uri_complete")?,
        text("user_code")?,
        text("verification_uri")?,
    ))?;
    let form = [("grant_type", GRANT), ("client_id", client_id), ("device_code", text("device_code")?)];
    let until_ms = now_ms().saturating_add(seconds("expires_in").unwrap_or(0).saturating_mul(1_000));
    let mut interval_s = seconds("interval").unwrap_or(STEP_S);
    loop {
        std::thread::sleep(Duration::from_secs(interval_s));
        match gateway.post_form("token", &form) {
            Ok(tokens) => return Ok((client_id.to_owned(), tokens)),
            Err(failure) if failure.code == "authorization_pending" => {}
            Err(failure) if failure.code == "slow_down" => interval_s += STEP_S,
            // The person should not start again because a node restarts.
            Err(failure) if failure.is_temporary() && now_ms() < until_ms => {
                interval_s = interval_s.max(STEP_S)
            }
            Err(failure) => return Err(explain(failure).into()),
        }
    }
}

/// Whether the login failed because the gateway does not offer this grant.
pub(super) fn is_unavailable(error: &anyhow::Error) -> bool {
    error.downcast_ref::<Failure>().is_some_and(|failure| failure.code == UNAVAILABLE)
}

fn explain(failure: Failure) -> Failure {
    match failure.code.as_str() {
        "access_denied" => Failure::new("LOGIN_REFUSED", failure.message),
        "expired_token" => {
            Failure::new("LOGIN_TIMEOUT", "nobody approved the login within ten minutes: try again")
        }
        "unauthorized_client" => Failure::new(UNAVAILABLE, failure.message),
        // An earlier version wants a redirect URI from every client.
        "invalid_client_metadata" => Failure::new(UNAVAILABLE, "the gateway is too old for a device login"),
        _ => failure,
    }
}
