//! Checks and describes how the gateway gets tokens for an upstream.

use only1mcp_domain::model::{Flow, OAuth, SessionMode, Transport, Upstream};
use only1mcp_domain::{limits, redact};

use super::upstream_oauth_options as options;
use crate::json::Object;
use crate::validate::{Check, document, ensure, filled, gateway_address, list, safe_url, text};

pub(super) fn describe(oauth: &OAuth) -> Object {
    let addresses = [
        ("issuer", &oauth.issuer),
        ("authorize_url", &oauth.authorize_url),
        ("token_url", &oauth.token_url),
        ("address", &oauth.address),
    ];
    let object = Object::new()
        .text("flow", oauth.flow.name())
        .text("client_id", &oauth.client_id)
        .texts("scopes", &oauth.scopes)
        .text("audience", &oauth.audience);
    addresses
        .into_iter()
        .filter(|(_, url)| !url.is_empty())
        .fold(options::describe(object, oauth), |object, (name, url)| object.text(name, redact::address(url)))
}

pub(super) fn check(upstream: &Upstream, oauth: &OAuth) -> Check {
    if oauth.flow == Flow::PersonalKey {
        return options::check_personal_key(upstream, oauth);
    }
    options::check_options(oauth)?;
    ensure(matches!(upstream.transport, Transport::Http { .. }), "oauth", "is for upstreams over HTTP")?;
    let has_header = upstream.headers.iter().any(|header| header.name.eq_ignore_ascii_case("authorization"));
    ensure(!has_header, "oauth", "does not go with a header Authorization")?;
    text("oauth.client_id", &oauth.client_id, limits::URL_BYTES_MAX)?;
    let is_service_account = oauth.flow == Flow::ServiceAccount;
    if is_service_account {
        ensure(
            upstream.is_model_provider(),
            "oauth.flow",
            "is service_account, which is for model providers",
        )?;
        ensure(oauth.client_id.is_empty(), "oauth.client_id", "does not apply to a service account")?;
        document("oauth.client_secret", &oauth.client_secret)?;
    } else {
        text("oauth.client_secret", &oauth.client_secret, limits::HEADER_VALUE_BYTES_MAX)?;
    }
    text("oauth.audience", &oauth.audience, limits::URL_BYTES_MAX)?;
    list("oauth.scopes", oauth.scopes.len())?;
    oauth.scopes.iter().try_for_each(|scope| filled("oauth.scopes", scope, limits::LABEL_BYTES_MAX))?;
    let addresses = [
        ("oauth.issuer", &oauth.issuer),
        ("oauth.authorize_url", &oauth.authorize_url),
        ("oauth.token_url", &oauth.token_url),
    ];
    addresses
        .into_iter()
        .filter(|(_, url)| !url.is_empty())
        .try_for_each(|(field, url)| safe_url(field, url))?;
    let is_login = oauth.flow == Flow::Login;
    let registers = is_login && oauth.token_url.is_empty() && oauth.client_secret.is_empty();
    ensure(registers || is_service_account || !oauth.client_id.is_empty(), "oauth.client_id", "is empty")?;
    // Otherwise the upstream could choose where the client secret is sent.
    let names_server = oauth.client_id.is_empty() || !oauth.issuer.is_empty() || !oauth.token_url.is_empty();
    ensure(names_server, "oauth.issuer", "is empty: say where the client is registered, or give token_url")?;
    ensure(
        !is_login || oauth.authorize_url.is_empty() == oauth.token_url.is_empty(),
        "oauth.authorize_url",
        "and token_url go together",
    )?;
    if !upstream.is_personal() {
        return ensure(oauth.address.is_empty(), "oauth.address", "is for logins and token exchange");
    }
    let is_for_all = upstream.session_mode == SessionMode::SharedStateless || upstream.handling.warm;
    ensure(
        !is_for_all,
        "oauth.flow",
        "needs a caller, so it goes with neither a shared stateless session nor warm",
    )?;
    gateway_address("oauth.address", &oauth.address)
}
