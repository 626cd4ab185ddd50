//! Checks and describes the adjustments for an upstream's authorization server, and the settings of personal keys.

use only1mcp_domain::limits;
use only1mcp_domain::model::{
    Flow, OAuth, OAuthOptions, PersonalKey, SessionMode, Transport, Upstream, is_reserved_header,
};

use crate::json::Object;
use crate::validate::{Check, ensure, filled, gateway_address, list, one_of, text};

/// Parameters that have a setting of their own, or that would undo the protection of a login.
const RESERVED_PARAMETERS: [&str; 13] = [
    "audience",
    "client_id",
    "client_secret",
    "code_challenge",
    "code_challenge_method",
    "redirect_uri",
    "request",
    "request_uri",
    "resource",
    "response_mode",
    "response_type",
    "scope",
    "state",
];

pub(super) fn describe(object: Object, OAuth { options, key, .. }: &OAuth) -> Object {
    let parameters = options.authorize_parameters.iter().map(|(name, value)| format!("{name}={value}"));
    let named = [
        ("client_auth", &options.client_auth),
        ("key_header", &key.header),
        ("key_prefix", &key.prefix),
        ("key_instructions", &key.instructions),
    ];
    named
        .into_iter()
        .filter(|(_, value)| !value.is_empty())
        .fold(object, |object, (name, value)| object.text(name, value))
        .some_texts("authorize_parameters", parameters)
        .set_flag("omit_resource", options.omit_resource)
}

pub(super) fn check_options(OAuth { flow, options, key, .. }: &OAuth) -> Check {
    const FIELD: &str = "oauth.authorize_parameters";
    let problem = "must be personal_key with key_header, key_prefix or key_instructions";
    ensure(*key == PersonalKey::default(), "oauth.flow", problem)?;
    one_of("oauth.client_auth", &options.client_auth, &[OAuthOptions::BASIC, OAuthOptions::POST])?;
    list(FIELD, options.authorize_parameters.len())?;
    options.authorize_parameters.iter().try_for_each(|(name, value)| {
        ensure(*flow == Flow::Login, FIELD, "needs the flow login")?;
        filled(FIELD, name, limits::NAME_BYTES_MAX)?;
        text(FIELD, value, limits::URL_BYTES_MAX)?;
        let is_reserved = RESERVED_PARAMETERS.contains(&name.trim().to_ascii_lowercase().as_str());
        ensure(!is_reserved, FIELD, &format!("names {name}, which the gateway controls"))
    })
}

pub(super) fn check_personal_key(upstream: &Upstream, oauth: &OAuth) -> Check {
    const HEADER: &str = "oauth.key_header";
    let OAuth { key, address, .. } = oauth;
    ensure(
        matches!(upstream.transport, Transport::Http { .. }),
        "oauth.flow",
        "is personal_key, which needs an upstream with a URL: the processes of a stdio upstream share their files, so \
         one person's could read another's key",
    )?;
    ensure(
        *oauth == OAuth { key: key.clone(), address: address.clone(), ..OAuth::new(Flow::PersonalKey) },
        "oauth.flow",
        "is personal_key, which takes only address, key_header, key_prefix and key_instructions",
    )?;
    ensure(
        upstream.session_mode == SessionMode::PerSession && !upstream.handling.warm,
        "oauth.flow",
        "needs a caller, so it goes with neither a shared stateless session nor warm",
    )?;
    let name = key.header_name().to_ascii_lowercase();
    text(HEADER, &name, limits::NAME_BYTES_MAX)?;
    let is_name = name.bytes().all(|byte| byte.is_ascii_alphanumeric() || matches!(byte, b'-' | b'_'));
    ensure(is_name, HEADER, "has other characters than letters, digits, - and _")?;
    // Some servers read `_` as `-`.
    let name = name.replace('_', "-");
    ensure(
        !is_reserved_header(&name) && name != "cookie",
        HEADER,
        &format!("names {name}, which the gateway sets itself"),
    )?;
    let configured = upstream.headers.iter().map(|header| &header.name);
    let mut others =
        configured.chain(&upstream.handling.forward_headers).chain([&upstream.handling.identity_header]);
    let is_taken = others.any(|other| other.replace('_', "-").eq_ignore_ascii_case(&name));
    ensure(!is_taken, HEADER, &format!("names {name}, which the upstream already gets: remove that header"))?;
    text("oauth.key_prefix", &key.prefix, limits::NAME_BYTES_MAX)?;
    ensure(key.prefix.is_ascii(), "oauth.key_prefix", "holds a character that no header's value has")?;
    text(
        "oauth.key_instructions",
        &key.instructions.replace(['\n', '\r', '\t'], " "),
        limits::DESCRIPTION_BYTES_MAX,
    )?;
    gateway_address("oauth.address", address)
}
