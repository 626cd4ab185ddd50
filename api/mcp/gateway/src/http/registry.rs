//! The interface of the official MCP registry, v0.1, over what a tenant has published. Clients read it without credentials, so
//! it names no tool and no address of an upstream, and a tenant that has published nothing looks like none.

use std::collections::HashMap;
use std::sync::Arc;

use axum::extract::{Path, Request, State};
use http::header::{ACCESS_CONTROL_ALLOW_HEADERS, ACCESS_CONTROL_ALLOW_METHODS, ACCESS_CONTROL_ALLOW_ORIGIN};
use http::{HeaderValue, Method, StatusCode};
use only1mcp_domain::ids::TenantId;
use serde_json::{Value, json};

use crate::http::Frontend;
use crate::http::answer::{Answer, empty, json};
use crate::http::headers::authority;

const SCHEMA: &str = "https://static.modelcontextprotocol.io/schemas/2025-12-11/server.schema.json";
/// An entry is an address, which stays while the tools behind it change.
const VERSION: &str = "1.0.0";
/// The schema's bound on titles and descriptions.
const TEXT_CHARS_MAX: usize = 100;
const PAGE_MAX: usize = 100;

pub(super) async fn serve(
    State(frontend): State<Arc<Frontend>>,
    Path(mut named): Path<HashMap<String, String>>,
    request: Request,
) -> Answer {
    let incoming = super::routes::read(request, [named.remove("tenant"), None]);
    let found = || {
        let tenant = frontend
            .authenticator
            .named_tenant(&incoming, authority(&incoming.headers, &incoming.uri).as_deref())
            .ok()??;
        select(frontend.published(&tenant)?, named.get("path")?, incoming.uri.query().unwrap_or_default())
    };
    let mut answer = match incoming.method {
        Method::OPTIONS => empty(StatusCode::NO_CONTENT),
        Method::GET | Method::HEAD => match found() {
            Some(found) => json(StatusCode::OK, found.to_string()),
            None => json(StatusCode::NOT_FOUND, r#"{"error":"no such server is published here"}"#),
        },
        _ => empty(StatusCode::METHOD_NOT_ALLOWED),
    };
    let cors = [
        (ACCESS_CONTROL_ALLOW_ORIGIN, "*"),
        (ACCESS_CONTROL_ALLOW_METHODS, "GET, OPTIONS"),
        (ACCESS_CONTROL_ALLOW_HEADERS, "Authorization, Content-Type, *"),
    ];
    answer.headers_mut().extend(cors.map(|(name, value)| (name, HeaderValue::from_static(value))));
    answer
}

fn select(mut entries: Vec<(String, Value)>, path: &str, query: &str) -> Option<Value> {
    if path.trim_end_matches('/') != "servers" {
        let (name, version) = path.strip_prefix("servers/")?.rsplit_once("/versions")?;
        let (_, entry) = entries.into_iter().find(|(known, _)| known == name)?;
        return match version.trim_matches('/') {
            "" => Some(json!({"servers": [entry], "metadata": {"count": 1}})),
            "latest" | VERSION => Some(entry),
            _ => None,
        };
    }
    let asked: HashMap<_, _> = url::form_urlencoded::parse(query.as_bytes()).collect();
    let get = |name: &str| asked.get(name).map_or("", |value| value.as_ref());
    let (search, is_version) =
        (get("search").to_lowercase(), ["", "latest", VERSION].contains(&get("version")));
    entries.retain(|(name, _)| is_version && name.contains(&search) && name.as_str() > get("cursor"));
    entries.sort_by(|a, b| a.0.cmp(&b.0));
    let rest =
        entries.split_off(get("limit").parse().unwrap_or(PAGE_MAX).clamp(1, PAGE_MAX).min(entries.len()));
    let metadata = match entries.last().filter(|_| !rest.is_empty()) {
        Some((last, _)) => json!({"count": entries.len(), "nextCursor": last}),
        None => json!({"count": entries.len()}),
    };
    Some(
        json!({"servers": entries.into_iter().map(|(_, entry)| entry).collect::<Value>(), "metadata": metadata}),
    )
}

impl Frontend {
    /// Returns the entries with their names.
    fn published(&self, tenant: &TenantId) -> Option<Vec<(String, Value)>> {
        let state = self.cluster.state();
        let catalog = state
            .catalog(tenant)
            .filter(|one| !one.published.is_empty() && state.is_active(tenant) == Some(true))?;
        let base = format!("{}/t/{tenant}", catalog.address);
        let key =
            json!({"name": "X-API-Key", "description": "Your API key", "isRequired": true, "isSecret": true});
        let headers = if state.browser_providers(tenant).next().is_some() { json!([]) } else { json!([key]) };
        let entries = catalog.published.iter().filter_map(|id| {
            let (server, name) = (state.virtual_server(tenant, id)?, format!("{}/{id}", catalog.namespace));
            let short = |text: &String| if text.is_empty() { id } else { text }.chars().take(TEXT_CHARS_MAX).collect::<String>();
            let entry = json!({
                "server": {
                    "$schema": SCHEMA,
                    "name": name,
                    "title": short(&server.title),
                    "description": short(&server.description),
                    "version": VERSION,
                    "remotes": [{"type": "streamable-http", "url": format!("{base}/s/{id}/mcp"), "headers": headers}],
                },
                "_meta": {"io.modelcontextprotocol.registry/official": {"status": "active", "isLatest": true}},
            });
            Some((name, entry))
        });
        Some(entries.collect())
    }
}
