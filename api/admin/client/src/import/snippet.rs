//! Completes what people copy from a README, a chat or the middle of a file to a client's configuration.

use serde_json::{Value, json};
use url::{Host, Url};

use super::clients::is_server;
use super::{parse, redaction};

const UNNAMED: &str = "server";

/// Errors: a clause that quotes no value.
pub(super) fn document(text: &str) -> Result<Value, String> {
    let text = without_fence(text.trim_start_matches('\u{feff}'));
    let document = match url_of(text.trim()) {
        Some(url) => json!({"url": url}),
        None if !text.contains('{') => return Err("it is neither a URL nor JSON".to_owned()),
        // Word processors and chats replace quotes and spaces.
        None => object(text).or_else(|problem| {
            object(&text.replace(['“', '”', '„'], "\"").replace('\u{a0}', " ")).map_err(|_| problem)
        })?,
    };
    if !is_server(&document) {
        return Ok(document);
    }
    let field = |name: &str| document.get(name).and_then(Value::as_str);
    let name = field("name").map(str::to_owned).or_else(|| name_of(field("url")?));
    let name = name.unwrap_or_else(|| UNNAMED.to_owned());
    Ok(json!({"mcpServers": {name: document}}))
}

fn without_fence(text: &str) -> &str {
    let inner = text.trim().strip_prefix("```").and_then(|rest| rest.split_once('\n'));
    inner.map_or(text, |(_, inner)| inner.trim_end_matches('`'))
}

/// Also reads members without the braces around them.
fn object(text: &str) -> Result<Value, String> {
    let members = || parse::json(&format!("{{{text}\n}}"));
    if text.trim_start().starts_with('"') {
        return members();
    }
    parse::json(text.trim_end().trim_end_matches([',', ';']))
        .or_else(|problem| members().map_err(|_| problem))
}

/// A text without a scheme needs a path, because a pasted token must not be looked up as a host name.
fn url_of(text: &str) -> Option<String> {
    let text = text.strip_prefix('<').and_then(|rest| rest.strip_suffix('>')).unwrap_or(text);
    let text = text.trim_matches(['"', '\'', '`']).split('#').next()?;
    if text.contains(|c: char| c.is_whitespace() || c == '"') {
        return None;
    }
    if let Some((scheme, rest)) = text.split_once("://") {
        return Some(format!("{}://{rest}", scheme.to_lowercase()));
    }
    let (host, _) = text.split_once('/')?;
    (host.contains('.') && !redaction::looks_random(host)).then(|| format!("https://{text}"))
}

/// `https://mcp.linear.app/sse` is named `linear`.
fn name_of(url: &str) -> Option<String> {
    let url = Url::parse(url).ok()?;
    let Host::Domain(host) = url.host()? else { return None };
    let mut labels = host.rsplit_once('.').map_or(host, |(rest, _)| rest).split('.');
    let is_generic = |label: &str| ["api", "localhost", "mcp", "www"].contains(&label);
    labels.find(|label| !is_generic(label) && !redaction::looks_random(label)).map(str::to_owned)
}
