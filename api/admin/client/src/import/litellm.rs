//! `mcp_servers` in the configuration of LiteLLM's proxy. Source: LiteLLM 1.114.

use only1mcp_domain::limits::{CALL_TIMEOUT_MS_MAX, UPSTREAM_CONCURRENCY_MAX};
use serde_json::Value;

use super::fields::{Fields, has_key, is_blank};
use super::found::{ImportedConfig, NO_EQUAL, NO_SERVER, Server, basic};
use super::litellm_models;
use super::text::{Dialect, Text};

/// Fields of a server that restrict nothing.
const HARMLESS: [&str; 9] = [
    "alias",
    "extra_headers",
    "instructions",
    "protocol_version",
    "server_id",
    "spec_version",
    "timeout",
    "tool_name_to_description",
    "tool_name_to_display_name",
];

pub(super) fn read(mut top: Fields, found: &mut ImportedConfig) -> Result<(), String> {
    let aliases = top.peek("litellm_settings").and_then(|settings| settings.get("mcp_aliases")).cloned();
    for (name, place, value) in top.object("mcp_servers")?.rest() {
        let server =
            Fields::of(place.clone(), value).and_then(|one| server(&name, one, aliases.as_ref(), found));
        found.add(&place, server);
    }
    litellm_models::read(&mut top, found)?;
    let has_models = !found.aliases.is_empty();
    let mut settings = top.object("litellm_settings")?;
    if has_models {
        let mut router = top.object("router_settings")?;
        litellm_models::fallbacks([&mut router, &mut settings], found)?;
        found.leave_rest(&mut router, NO_EQUAL);
    }
    let mut rest = top.object("general_settings")?.rest();
    rest.extend(settings.rest());
    rest.extend(top.rest());
    for (name, place, value) in rest {
        let guards_calls = name == "guardrails" && value.to_string().contains("mcp_call");
        if guards_calls || matches!(name.as_str(), "allowed_ips" | "mcp_required_fields") {
            found.servers.iter_mut().for_each(|server| server.held_by.push(place.clone()));
            found.leave(place, "has no equivalent here, and restricts every server");
        } else if has_models && matches!(name.as_str(), "guardrails" | "max_budget") && !is_blank(&value) {
            let providers = found.servers.iter_mut().filter(|server| server.models.is_some());
            providers.for_each(|server| server.held_by.push(place.clone()));
            found.leave(place, "restricts every model: write a rule or a budget for it");
        } else if name == "include" {
            found.leave(place, "includes other files: import each one separately");
        } else {
            found.leave(place, if has_models { "is neither an MCP server nor a model" } else { NO_SERVER });
        }
    }
    Ok(())
}

pub(super) fn value(fields: &mut Fields, name: &str) -> Result<Option<Text>, String> {
    Ok(fields.text(name)?.map(|text| Text::read(text.trim(), Dialect::Environ)))
}

fn server(
    name: &str,
    mut fields: Fields,
    aliases: Option<&Value>,
    found: &mut ImportedConfig,
) -> Result<Server, String> {
    let mut server = Server::new(name, &fields.place);
    if fields.peek("spec_path").is_some() {
        return Err("it is an HTTP API: add it with `ctl upstream add --openapi`".to_owned());
    }
    match fields.text("transport")?.map(|kind| kind.trim().to_lowercase()).as_deref() {
        Some("stdio") => server.take_program(&mut fields, "command", Dialect::Environ)?,
        None | Some("http" | "sse") => {
            server.url = Some(value(&mut fields, "url")?.ok_or("it has no url")?);
            server.take_headers(&mut fields, "static_headers", Dialect::Environ)?;
            credentials(&mut server, &mut fields, found)?;
        }
        Some(_) => return Err("its transport is not one of stdio, http and sse".to_owned()),
    }
    let mut info = fields.object("mcp_info")?;
    server.description = fields
        .text("description")?
        .map_or_else(|| info.text("description"), |own| Ok(Some(own)))?
        .unwrap_or_default();
    for (name, place, value) in info.rest() {
        if name.contains("allowlist") || has_key(&value, &|key| key.contains("allowlist")) {
            found.hold(&mut server, place, "may restrict the server's tools");
        } else {
            found.leave(place, NO_EQUAL);
        }
    }
    server.timeout_seconds = fields.number("timeout", CALL_TIMEOUT_MS_MAX / 1_000);
    server.concurrency_max = fields.number("max_concurrent_requests", UPSTREAM_CONCURRENCY_MAX.into());
    access(&mut server, &mut fields, aliases, found)?;
    found.judge_rest(&mut server, &mut fields, &HARMLESS);
    Ok(server)
}

fn access(
    server: &mut Server,
    fields: &mut Fields,
    aliases: Option<&Value>,
    found: &mut ImportedConfig,
) -> Result<(), String> {
    // A tool may be named with any name of its server before it.
    let own = ["alias", "server_id"].into_iter().filter_map(|field| fields.peek(field)?.as_str());
    let listed = aliases.and_then(Value::as_object).into_iter().flatten();
    let listed = listed.filter(|(_, to)| **to == server.name).map(|(alias, _)| alias.as_str());
    let prefixes: Vec<String> = own
        .chain(listed)
        .chain([server.name.as_str()])
        .map(|name| format!("{}-", name.replace(' ', "_")))
        .collect();
    let spellings = |tools: Vec<String>| {
        let bare =
            tools.iter().flat_map(|tool| prefixes.iter().filter_map(|prefix| tool.strip_prefix(prefix)));
        bare.map(str::to_owned).chain(tools.iter().cloned()).collect::<Vec<_>>()
    };
    server.disabled_tools = spellings(fields.texts("disallowed_tools")?);
    server.allowed_tools = spellings(fields.texts("allowed_tools")?);
    if server.disabled_tools.iter().any(|tool| tool.starts_with("os.environ/")) {
        found.hold(server, fields.at("disallowed_tools"), "names a tool by a variable");
    }
    if !server.allowed_tools.is_empty() {
        let why = "became a role, but roles with ToolAll would reach the other tools too: put those into disabled_tools";
        found.hold(server, fields.at("allowed_tools"), why);
    }
    server.groups = fields.texts("access_groups")?;
    if fields.flag("allow_all_keys")? == Some(true) && !std::mem::take(&mut server.groups).is_empty() {
        found.leave(fields.at("access_groups"), "has no effect together with allow_all_keys");
    }
    if fields.flag("available_on_public_internet")? == Some(false) {
        let why = "restricts callers to internal networks: use a role's ip_allowlist condition instead";
        found.hold(server, fields.at("available_on_public_internet"), why);
    }
    Ok(())
}

fn credentials(server: &mut Server, fields: &mut Fields, found: &mut ImportedConfig) -> Result<(), String> {
    let kind = fields.text("auth_type")?.unwrap_or_else(|| "none".to_owned());
    match kind.as_str() {
        "none" => return Ok(()),
        "oauth2" => return oauth(server, fields, found),
        "api_key" | "bearer_token" | "basic" | "authorization" | "token" => {}
        _ => {
            found.hold(server, fields.at("auth_type"), "is an authentication method that cannot be imported");
            return Ok(());
        }
    }
    let field =
        if fields.peek("authentication_token").is_some() { "authentication_token" } else { "auth_value" };
    let Some(secret) = value(fields, field)? else {
        found.hold(
            server,
            fields.at("auth_type"),
            "has no auth_value: callers supplied their own credentials, which this gateway never forwards",
        );
        return Ok(());
    };
    match (kind.as_str(), secret.literal()) {
        ("api_key", _) => server.headers.push(("X-API-Key".to_owned(), secret)),
        ("bearer_token", _) => server.authorize(secret.with_scheme("Bearer")),
        ("token", _) => server.authorize(secret.with_scheme("token")),
        ("basic", Some(pair)) if pair.contains(':') => {
            server.authorize(basic(pair.trim_start_matches("Basic ")))
        }
        ("basic", Some(_)) => server.authorize(secret.with_scheme("Basic")),
        ("basic", None) => {
            server.authorize(Text::asked("USER:PASSWORD of auth_value, in Base64").with_scheme("Basic"));
        }
        _ => server.authorize(secret),
    }
    Ok(())
}

fn oauth(server: &mut Server, fields: &mut Fields, found: &mut ImportedConfig) -> Result<(), String> {
    let has = |name| fields.peek(name).is_some();
    let has_client = has("client_id") && (has("issuer") || has("token_url"));
    let is_login = match fields.peek("oauth2_flow").and_then(Value::as_str) {
        Some("client_credentials") => false,
        Some("authorization_code") => true,
        // Older files have none, and LiteLLM inferred it like this.
        None => {
            let is_machine =
                has("client_id") && has("client_secret") && has("token_url") && !has("authorization_url");
            let flow = if is_machine { "client_credentials" } else { "authorization_code" };
            let why = format!("has no oauth2_flow, and {flow} is assumed: add oauth2_flow to confirm it");
            found.hold(server, fields.at("auth_type"), &why);
            !is_machine
        }
        Some(_) => {
            return Err("its oauth2_flow is neither client_credentials nor authorization_code".to_owned());
        }
    };
    let has_addresses = !is_login || has("authorization_url") == has("token_url");
    fields.take("oauth2_flow");
    server.scopes = fields.words("scopes")?;
    if is_login {
        server.log_in();
    } else if has_client {
        server.oauth.push(("flow", Text::plain("client_credentials")));
    } else {
        return Err("client credentials need client_id, and token_url or issuer".to_owned());
    }
    // Half of a client is left to be named.
    if has_client && has_addresses {
        for name in ["client_id", "client_secret", "issuer", "token_url", "audience"] {
            server.oauth.extend(value(fields, name)?.map(|text| (name, text)));
        }
        server.oauth.extend(value(fields, "authorization_url")?.map(|text| ("authorize_url", text)));
    }
    Ok(())
}
