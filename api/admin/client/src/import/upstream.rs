//! The record of one server. `ctl apply` takes all records or none, so a server that it would refuse is found here.

use std::collections::BTreeSet;

use only1mcp_domain::limits;
use serde_json::{Map, Value, json};

use super::found::{ImportedConfig, Server, basic};
use super::redaction;
use super::text::{Piece, Text};
use super::variables::{Variables, escaped};

/// Brings a server into the form that an upstream has. Errors: why it cannot be one.
pub(super) fn prepare(server: &mut Server, found: &mut ImportedConfig) -> Result<(), String> {
    let named = server.headers.iter().chain(&server.env).map(|(_, text)| text);
    if named.chain(server.oauth.iter().map(|(_, text)| text)).any(Text::may_reference_secret) {
        return Err("it has a secret reference, which would send it one of your secrets".to_owned());
    }
    move_credentials(server)?;
    for (name, _) in server.headers.extract_if(.., |(_, value)| value.0.is_empty()) {
        found.leave(format!("{}: the header {name}", server.place), "is empty");
    }
    let has_key = server.headers.iter().any(|(name, _)| name.eq_ignore_ascii_case("authorization"));
    let names: BTreeSet<String> = server.headers.iter().map(|(name, _)| name.to_lowercase()).collect();
    let tools: BTreeSet<String> = std::mem::take(&mut server.disabled_tools).into_iter().collect();
    server.disabled_tools = tools.into_iter().filter(|tool| !tool.is_empty()).collect();

    let is_name =
        |name: &str, max: usize| (1..=max).contains(&name.len()) && !name.contains(char::is_control);
    let is_argument =
        |text: &Text| text.shape().len() <= limits::ARGUMENT_BYTES_MAX && !text.shape().contains('\0');
    let is_variable = |(name, value): &(String, Text)| {
        is_name(name, limits::NAME_BYTES_MAX) && !name.contains('=') && is_argument(value)
    };
    let is_header = |(name, value): &(String, Text)| {
        let value = value.shape();
        let is_value = value.len() <= limits::HEADER_VALUE_BYTES_MAX
            && value.chars().all(|c| matches!(c, ' '..='~' | '\t'));
        is_value && is_name(name, limits::NAME_BYTES_MAX) && http::HeaderName::try_from(name).is_ok()
    };
    let are_names = |names: &[String], max| {
        names.len() <= limits::LIST_MAX && names.iter().all(|name| is_name(name, max))
    };
    let values = server.env.iter().chain(&server.headers).map(|(_, text)| text);
    let oauth = server.oauth.iter().map(|(_, text)| text);
    let mut pieces = values.chain(oauth).chain(&server.words).chain(&server.url).flat_map(|text| &text.0);
    let is_ours =
        |piece: &Piece| matches!(piece, Piece::Variable { name, .. } if name.starts_with("ONLY1MCP_"));
    let checks = [
        (
            !pieces.any(is_ours),
            "it would be given a variable of this gateway, such as the key of the caller who applies it",
        ),
        (server.url.as_ref().is_none_or(is_address), "its address is not a plain http or https address"),
        (server.words.len() <= limits::UPSTREAM_ARGS_MAX + 1, "it has too many arguments"),
        (server.words.iter().all(is_argument), "an argument is too long or contains a zero byte"),
        (
            server.words.first().is_none_or(|word| is_name(&word.shape(), usize::MAX)),
            "its command is not a valid name",
        ),
        (server.env.len() <= limits::UPSTREAM_ARGS_MAX, "it has too many variables"),
        (server.env.iter().all(is_variable), "a variable is too long or has an invalid name"),
        (server.headers.len() <= limits::UPSTREAM_HEADERS_MAX, "it has too many headers"),
        (server.headers.iter().all(is_header), "a header is too long or contains invalid characters"),
        (names.len() == server.headers.len(), "it has two values for one header"),
        (server.oauth.is_empty() || !has_key, "it has both OAuth and an Authorization header"),
        (
            are_names(&server.disabled_tools, limits::TOOL_NAME_BYTES_MAX),
            "its disabled tools are too many or too long",
        ),
        (are_names(&server.scopes, limits::LABEL_BYTES_MAX), "its scopes are too many or too long"),
    ];
    checks.into_iter().find(|(holds, _)| !holds).map_or(Ok(()), |(_, problem)| Err(problem.to_owned()))
}

fn is_address(url: &Text) -> bool {
    let shape = url.shape();
    let rest = shape.strip_prefix("https://").or_else(|| shape.strip_prefix("http://"));
    let has_host = rest.is_some_and(|rest| rest.starts_with(|c| c != '/' && c != '?'));
    let is_plain = shape.chars().all(|c| c.is_ascii_graphic() && !"\"<>\\^`{|}#".contains(c));
    let begins_outside = matches!(url.0.first(), Some(Piece::Variable { .. } | Piece::Asked { .. }));
    (has_host || begins_outside) && is_plain && shape.len() <= limits::URL_BYTES_MAX
}

/// `https://user:password@host` becomes a header.
fn move_credentials(server: &mut Server) -> Result<(), String> {
    let Some(url) = &server.url else { return Ok(()) };
    let shape = url.shape();
    let authority = shape.split_once("://").and_then(|(_, rest)| rest.split(['/', '?']).next());
    let Some((credentials, _)) = authority.and_then(|authority| authority.rsplit_once('@')) else {
        return Ok(());
    };
    let whole = url
        .literal()
        .ok_or("its address contains credentials and variables: move the credentials to a header")?;
    server.url = Some(Text::plain(&whole.replacen(&format!("{credentials}@"), "", 1)));
    let encoded = format!("pair={}", credentials.replace('+', "%2B").replace('&', "%26"));
    let pair: String = url::form_urlencoded::parse(encoded.as_bytes()).map(|(_, pair)| pair).collect();
    server.authorize(basic(&if pair.contains(':') { pair } else { format!("{pair}:") }));
    Ok(())
}

/// Returns a description that a record can have.
pub(super) fn description(text: &str, place: &str, found: &mut ImportedConfig) -> String {
    if redaction::looks_random(text) {
        found.leave(format!("{place}.description"), "may hold a secret");
        return String::new();
    }
    let text = text.trim().replace(char::is_control, " ");
    let fits = text.char_indices().take_while(|(at, c)| at + c.len_utf8() <= limits::DESCRIPTION_BYTES_MAX);
    let short: String = fits.map(|(_, c)| c).collect();
    if short.len() < text.len() {
        found.leave(format!("{place}.description"), "is too long and was truncated");
    }
    escaped(&short)
}

pub(super) fn record(server: &Server, id: &str, description: String, variables: &mut Variables) -> Value {
    let transport = match (&server.url, server.words.split_first()) {
        (Some(url), _) => json!({"http": variables.write(&redaction::address(url), id, "address")}),
        (None, first) => {
            let command =
                first.map(|(word, _)| variables.write(&redaction::argument("", word), id, "program"));
            let pairs = server.words.iter().zip(server.words.iter().skip(1)).zip(1..);
            let args = pairs.map(|((before, word), number): (_, u32)| {
                variables.write(
                    &redaction::argument(&before.shape(), word),
                    id,
                    &format!("argument {number}"),
                )
            });
            let args: Vec<String> = args.collect();
            json!({"stdio": filled(json!({"command": command, "args": args, "env": values(&server.env, id, variables)}))})
        }
    };
    let headers = if server.has_unknown_header {
        let mut ask = |part: &str| {
            variables.write(&Text::asked(format!("the {part}, which is encrypted there")), id, part)
        };
        json!([{"name": ask("header name"), "value": ask("header value")}])
    } else {
        values(&server.headers, id, variables)
    };
    let mut oauth = Map::new();
    for (name, text) in &server.oauth {
        let text = match *name {
            "client_secret" => redaction::whole(text),
            "issuer" | "token_url" | "authorize_url" => redaction::address(text),
            _ => text.clone(),
        };
        oauth.insert((*name).to_owned(), variables.write(&text, id, name).into());
    }
    let texts = |texts: &[String]| texts.iter().map(|text| escaped(text)).collect::<Vec<_>>();
    oauth.insert("scopes".to_owned(), texts(&server.scopes).into());
    filled(json!({
        "id": id,
        "description": description,
        "enabled": (server.is_off || !server.held_by.is_empty()).then_some(false),
        "transport": transport,
        "headers": headers,
        "oauth": filled(oauth.into()),
        "disabled_tools": texts(&server.disabled_tools),
        "call_timeout": server.timeout_seconds.map(|seconds| format!("{seconds}s")),
        "concurrency_max": server.concurrency_max,
        "models": server.models.as_ref().map(super::models::settings),
    }))
}

fn values(named: &[(String, Text)], id: &str, variables: &mut Variables) -> Value {
    let write = |(name, text): &(String, Text)| {
        (name.clone(), variables.write(&redaction::value(name, text), id, name).into())
    };
    named.iter().map(write).collect::<Map<String, Value>>().into()
}

/// Leaves out the fields that hold nothing.
pub(super) fn filled(mut record: Value) -> Value {
    if let Some(fields) = record.as_object_mut() {
        fields.retain(|_, value| *value == false || !super::fields::is_blank(value));
    }
    record
}
