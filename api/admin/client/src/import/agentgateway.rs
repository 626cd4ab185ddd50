//! The MCP targets in the configuration of agentgateway, with the policies on the way to each. Rules in CEL are named
//! and never translated.

use serde_json::Value;

use super::fields::{Fields, has_key, is_blank};
use super::found::{ImportedConfig, NO_EQUAL, NO_SERVER, Server};
use super::text::{Dialect, Text};

/// The lists through which targets are reached.
const LEVELS: [&str; 5] = ["binds", "listeners", "routes", "backends", "routeGroups"];
/// Fields on the way that restrict nothing.
const HARMLESS: [&str; 14] = [
    "failureMode",
    "gatewayName",
    "gateways",
    "hostname",
    "hostnames",
    "name",
    "namespace",
    "port",
    "prefixMode",
    "protocol",
    "ruleName",
    "statefulMode",
    "tls",
    "weight",
];
const LOGINS: [&str; 5] = ["apiKey", "basicAuth", "jwtAuth", "mcpAuthentication", "oidc"];
const RULE: &str = "is a rule, which is not translated: write roles, restrictions, denies or limits for it";

/// The settings that a target inherits from the levels above it.
#[derive(Clone, Default)]
struct Inherited {
    held_by: Vec<String>,
    headers: Vec<(String, Text)>,
    has_tls: bool,
}

pub(super) fn read(mut top: Fields, found: &mut ImportedConfig) -> Result<(), String> {
    let mut above = Inherited::default();
    let mut inner = serde_json::Map::new();
    // Routes refer to these two by name, so any rule of the file may be meant for them.
    let mut named = serde_json::Map::new();
    let mut has_rules = false;
    for (name, place, value) in top.rest() {
        let is_rule = has_key(&value, &is_rule);
        has_rules |= is_rule;
        match name.as_str() {
            "binds" | "routes" | "mcp" => drop(inner.insert(name, value)),
            "backends" | "routeGroups" => drop(named.insert(name, value)),
            "policies" | "frontendPolicies" | "gateways"
                if is_rule || (name == "policies" && !is_blank(&value)) =>
            {
                above.hold(place, RULE, found);
            }
            _ => found.leave(place, NO_SERVER),
        }
    }
    level(Fields::of(String::new(), inner.into())?, above.clone(), found)?;
    above.held_by.extend(has_rules.then(|| "the rules of routes that may forward to it".to_owned()));
    level(Fields::of(String::new(), named.into())?, above, found)
}

fn is_rule(key: &str) -> bool {
    let key = key.to_lowercase();
    ["authorization", "authz", "ratelimit", "extproc", "guard"].iter().any(|word| key.contains(word))
}

fn level(mut fields: Fields, mut above: Inherited, found: &mut ImportedConfig) -> Result<(), String> {
    let mut below = Vec::new();
    for name in LEVELS {
        below.extend(fields.list(name)?);
    }
    below.extend(fields.take("mcp").map(|mcp| (fields.at("mcp"), mcp)));
    let targets = fields.list("targets")?;
    above.policies(fields.object("policies")?, found)?;
    for (name, place, value) in fields.rest() {
        let is_by_path = name == "matches" && !has_key(&value, &|key| key == "headers" || key == "query");
        if is_by_path || HARMLESS.contains(&name.as_str()) {
            found.leave(place, NO_EQUAL);
        } else {
            above.hold(place, "has no equivalent here, and may restrict the servers below it", found);
        }
    }
    for (place, value) in below {
        if has_key(&value, &|key| key == "targets") {
            level(Fields::of(place, value)?, above.clone(), found)?;
        } else {
            found.leave(place, NO_SERVER);
        }
    }
    for (place, value) in targets {
        let server = Fields::of(place.clone(), value).and_then(|one| target(one, above.clone(), found));
        found.add(&place, server);
    }
    Ok(())
}

impl Inherited {
    fn hold(&mut self, place: String, why: &str, found: &mut ImportedConfig) {
        self.held_by.push(place.clone());
        found.leave(place, why);
    }

    fn set(&mut self, name: &str, value: Text) {
        self.headers.retain(|(known, _)| !known.eq_ignore_ascii_case(name));
        self.headers.push((name.to_owned(), value));
    }

    fn policies(&mut self, mut policies: Fields, found: &mut ImportedConfig) -> Result<(), String> {
        let mut modifier = policies.object("requestHeaderModifier")?;
        for how in ["add", "set"] {
            if modifier.peek(how).is_some_and(Value::is_object) {
                for (name, value) in modifier.pairs(how)? {
                    self.set(&name, Text::read(&value, Dialect::Shell));
                }
            }
        }
        for (name, place, value) in modifier.rest().into_iter().chain(policies.rest()) {
            self.has_tls |= name == "backendTLS";
            match (name.as_str(), bearer(&value)) {
                ("backendAuth", Some(key)) => self.set("Authorization", key.with_scheme("Bearer")),
                ("backendTLS", _) if is_blank(&value) => {}
                ("cors" | "csrf" | "remove" | "responseHeaderModifier" | "retry" | "timeout", _) => {
                    found.leave(place, NO_EQUAL);
                }
                _ if LOGINS.contains(&name.as_str()) => {
                    found.leave(
                        place,
                        "configures how callers log in: here they use the gateway's keys and identity providers",
                    );
                }
                _ if is_rule(&name) => self.hold(place, RULE, found),
                _ => self.hold(place, "has no equivalent here, and may restrict the servers below it", found),
            }
        }
        Ok(())
    }
}

/// The key of a `backendAuth` that has nothing else. A file that holds it is not read.
fn bearer(auth: &Value) -> Option<Text> {
    fn only<'v>(value: &'v Value, name: &str) -> Option<&'v Value> {
        value.as_object().filter(|map| map.len() == 1)?.get(name)
    }
    let key = only(auth, "key")?;
    let key = only(key, "value").unwrap_or(key);
    match only(key, "file") {
        Some(file) => Some(Text::asked(format!("the key in the file {}", file.as_str()?))),
        None => Some(Text::read(key.as_str()?.trim(), Dialect::Shell)),
    }
}

fn target(mut fields: Fields, mut above: Inherited, found: &mut ImportedConfig) -> Result<Server, String> {
    let mut server = Server::new(&fields.text("name")?.ok_or("it has no name")?, &fields.place);
    above.policies(fields.object("policies")?, found)?;
    server.held_by = above.held_by;
    let kind = ["stdio", "mcp", "sse"].into_iter().find(|kind| fields.peek(kind).is_some());
    let kind =
        kind.ok_or("it is not one of stdio, mcp and sse; add an HTTP API with `ctl upstream add --openapi`")?;
    let mut how = fields.object(kind)?;
    if kind == "stdio" {
        server.take_program(&mut how, "cmd", Dialect::Shell)?;
    } else {
        let host = how.text("host")?.ok_or("it names a backend instead of a host")?;
        let port = how.text("port")?.map(|port| format!(":{port}")).unwrap_or_default();
        let path = how.text("path")?.unwrap_or_default();
        let is_whole = host.contains("://") || (host.starts_with('$') && port.is_empty());
        let scheme = match (is_whole, above.has_tls) {
            (true, _) => "",
            (false, true) => "https://",
            (false, false) => "http://",
        };
        let url = format!("{scheme}{host}{port}{path}");
        let url = if above.has_tls { url.replacen("http://", "https://", 1) } else { url };
        server.url = Some(Text::read(&url, Dialect::Shell));
        server.headers = above.headers;
    }
    found.judge_rest(&mut server, &mut how, &["clear_env", "clearEnv"]);
    found.judge_rest(&mut server, &mut fields, &[]);
    Ok(server)
}
