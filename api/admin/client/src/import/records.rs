//! Makes the records of what was found: an id for each name, upstreams, virtual servers, and the roles and restrictions
//! that keep a server to those who had it.

use std::collections::{BTreeMap, BTreeSet};

use only1mcp_domain::ids::{TenantId, UpstreamId};
use only1mcp_domain::limits::{LIST_MAX, SLUG_BYTES_MAX, TOOL_NAME_BYTES_MAX, UPSTREAMS_PER_TENANT_MAX};
use serde_json::{Map, Value, json};

use super::found::{ImportedConfig, Server};
use super::upstream::{self, description, filled};
use super::variables::Variables;

#[derive(Default)]
pub(super) struct Records {
    pub(super) upstreams: Vec<Value>,
    virtual_servers: Vec<Value>,
    model_aliases: Vec<Value>,
    /// The permissions of each role.
    roles: BTreeMap<String, BTreeSet<String>>,
    restrictions: Vec<Value>,
    /// The upstreams that are switched off only here, each with the fields that are the reason.
    pub(super) held: Vec<(String, Vec<String>)>,
}

pub(super) fn make(
    found: &mut ImportedConfig,
    product: &str,
    tenant: Option<&TenantId>,
    variables: &mut Variables,
) -> Records {
    let mut servers = Vec::new();
    for mut server in std::mem::take(&mut found.servers) {
        match upstream::prepare(&mut server, found) {
            Ok(()) if servers.len() < UPSTREAMS_PER_TENANT_MAX => servers.push(server),
            Ok(()) => found.leave_server(&server.place, "a tenant cannot have more upstreams"),
            Err(problem) => found.leave_server(&server.place, &problem),
        }
    }
    let is_shared = tenant.is_none_or(|tenant| tenant.as_str() == "system");
    let names: Vec<&str> = servers.iter().map(|server| server.name.as_str()).collect();
    let server_ids = ids(&names);
    let groups: BTreeSet<String> = servers.iter().flat_map(|server| server.groups.clone()).collect();
    let groups: Vec<&str> = groups.iter().map(String::as_str).collect();
    let group_ids: BTreeMap<&str, String> = groups.iter().copied().zip(ids(&groups)).collect();

    let mut records = Records::default();
    for (server, id) in servers.iter_mut().zip(&server_ids) {
        if server.name != *id {
            found.notes.push(format!("{} is named {id}", server.place));
        }
        if is_shared && !server.groups.is_empty() {
            let why = "needs --tenant: a restriction in `system` would not bind the tenants that share the upstream";
            found.hold(server, format!("{}.access_groups", server.place), why);
        }
        let roles = server.groups.iter().filter_map(|group| group_ids.get(group.as_str()));
        let roles: BTreeSet<String> = roles.map(|group| format!("{product}-group-{group}")).collect();
        records.access(server, id, product, roles);
        let description = description(&server.description, &server.place, found);
        records.upstreams.push(upstream::record(server, id, description, variables));
        if !server.held_by.is_empty() {
            records.held.push((id.clone(), server.held_by.clone()));
        }
    }
    let by_place = servers.iter().map(|server| server.place.as_str()).zip(&server_ids).collect();
    records.select(found, &by_place);
    records.model_aliases = super::models::aliases(found, &by_place);
    notes(&servers, is_shared, !records.roles.is_empty(), found);
    records
}

impl Records {
    fn access(&mut self, server: &Server, id: &str, product: &str, mut roles: BTreeSet<String>) {
        if !roles.is_empty() {
            self.restrictions.push(
                json!({"id": format!("{product}-{id}"), "tools": format!("{id}__*"), "allowed_roles": roles}),
            );
        } else if !server.allowed_tools.is_empty() {
            roles.insert(format!("{product}-tools-{id}"));
        }
        let allowed = server.allowed_tools.iter().filter_map(|tool| item(id, tool));
        let all = server.allowed_tools.is_empty().then(|| format!("{id}__*"));
        let permissions: Vec<String> =
            allowed.chain(all).map(|item| format!("ToolExecute({item})")).collect();
        for role in roles {
            self.roles.entry(role).or_default().extend(permissions.iter().cloned());
        }
    }

    fn select(&mut self, found: &mut ImportedConfig, by_place: &BTreeMap<&str, &String>) {
        let selections = std::mem::take(&mut found.selections);
        let names: Vec<&str> = selections.iter().map(|selection| selection.name.as_str()).collect();
        for (selection, id) in selections.iter().zip(ids(&names)) {
            let items =
                selection.tools.iter().filter_map(|(place, tool)| item(by_place.get(place.as_str())?, tool));
            let items: BTreeSet<String> = items.collect();
            if items.is_empty() || items.len() > LIST_MAX {
                found.leave_server(&selection.place, "it has no tool of an imported upstream, or too many");
                continue;
            }
            let description = description(&selection.description, &selection.place, found);
            self.virtual_servers.push(filled(json!({"id": id, "description": description, "items": items})));
        }
    }

    pub(super) fn counts(&self) -> [(&'static str, usize); 5] {
        [
            ("upstream", self.upstreams.len()),
            ("virtual server", self.virtual_servers.len()),
            ("model alias", self.model_aliases.len()),
            ("role", self.roles.len()),
            ("restriction", self.restrictions.len()),
        ]
    }

    pub(super) fn file(&self, product: &str, tenant: Option<&TenantId>) -> Map<String, Value> {
        let roles = self.roles.iter().map(|(id, permissions)| json!({"id": id, "permissions": permissions}));
        let file = filled(json!({
            "tenant": tenant.map(TenantId::as_str),
            "source": format!("{}{product}", only1mcp_domain::audit::IMPORT_SOURCE_PREFIX),
            "upstreams": self.upstreams,
            "virtual_servers": self.virtual_servers,
            "model_aliases": self.model_aliases,
            "roles": roles.collect::<Vec<_>>(),
            "restrictions": self.restrictions,
        }));
        file.as_object().cloned().unwrap_or_default()
    }
}

/// The pattern for exactly this tool. A `*` in its name was no wildcard there.
fn item(id: &str, tool: &str) -> Option<String> {
    let is_plain = !tool.is_empty() && tool.chars().all(|c| c.is_ascii_graphic() && !"*$()".contains(c));
    Some(format!("{id}__{tool}")).filter(|item| is_plain && item.len() <= TOOL_NAME_BYTES_MAX)
}

/// Returns a distinct id for each name. A name that is an id already keeps it.
fn ids(names: &[&str]) -> Vec<String> {
    let mut reserved: BTreeSet<&str> =
        names.iter().copied().filter(|name| UpstreamId::new(name).is_ok()).collect();
    let mut taken: BTreeSet<String> = reserved.iter().map(|name| (*name).to_owned()).collect();
    let id = |name: &&str| {
        if reserved.remove(*name) {
            return (*name).to_owned();
        }
        let words = name.split(|c: char| !c.is_ascii_alphanumeric()).filter(|word| !word.is_empty());
        let base = words.collect::<Vec<_>>().join("-").to_ascii_lowercase();
        let base = if base.is_empty() { "server" } else { &base };
        let numbered = |number: usize| {
            let end = if number == 1 { String::new() } else { format!("-{number}") };
            let start: String = base.chars().take(SLUG_BYTES_MAX - end.len()).collect();
            format!("{}{end}", start.trim_end_matches('-'))
        };
        (1..=names.len() + 1).map(numbered).find(|id| taken.insert(id.clone())).unwrap_or_default()
    };
    names.iter().map(id).collect()
}

/// Differences in behavior that remain although every field was imported.
fn notes(servers: &[Server], is_shared: bool, has_roles: bool, found: &mut ImportedConfig) {
    let is_local = |url: String| ["//localhost", "//127.", "//[::1]"].iter().any(|host| url.contains(host));
    let has_models = servers.iter().any(|server| server.models.is_some());
    let all = [
        (has_models, "models need a role with ModelUse(PROVIDER__*); ToolAll does not include them"),
        (
            has_models,
            "APIs are not translated: a request skips models and fallbacks that do not serve its API",
        ),
        (
            has_models,
            "after applying, `ctl model provider test ID` tests a provider and names models without a price",
        ),
        (
            servers.iter().any(|server| server.url.is_none()),
            "commands run on the nodes and see the nodes' files: install them there; only operators can apply them",
        ),
        (
            servers.iter().filter_map(|server| server.url.as_ref()).any(|url| is_local(url.shape())),
            "a loopback address now means each node's own host",
        ),
        (has_roles, "nobody has the new roles until `ctl grant create` grants them"),
        (
            servers.iter().any(|server| server.models.is_none()),
            "anyone with ToolAll, such as `developer`, can use unrestricted upstreams with these secrets",
        ),
        (
            !servers.is_empty() && is_shared,
            "operators choose a tenant with --tenant: upstreams in `system` are shared with every tenant",
        ),
    ];
    found.notes.extend(all.into_iter().filter(|(holds, _)| *holds).map(|(_, note)| note.to_owned()));
}
