//! Validation and event descriptions of decoys.

use only1mcp_domain::decide::split_item;
use only1mcp_domain::ids::{Digest, TenantId, UpstreamId};
use only1mcp_domain::limits;
use only1mcp_domain::model::{Decoy, Permission};
use only1mcp_domain::state::State;

use crate::describe::texts_by_name;
use crate::json::Object;
use crate::kinds::tenant::not_found;
use crate::records::Kind;
use crate::validate::{Check, description, ensure, filled, invalid, list, text};

fn is_same_record(decoy: &Decoy, other: &Decoy) -> bool {
    (&decoy.tenant, &decoy.id) == (&other.tenant, &other.id)
}

fn check_tool(decoy: &Decoy, state: &State, old: Option<&Decoy>) -> Check {
    text("tool", &decoy.tool, limits::DECOY_TOOL_BYTES_MAX)?;
    let is_plain = decoy.tool.chars().all(|c| c.is_ascii_alphanumeric() || "_-".contains(c));
    ensure(is_plain, "tool", "has other characters than letters, digits, '_' and '-'")?;
    let (upstream, name) = split_item(&decoy.tool)
        .and_then(|(upstream, name)| Some((UpstreamId::new(upstream).ok()?, name)))
        .filter(|(_, name)| !name.is_empty())
        .ok_or_else(|| invalid("tool", "must be UPSTREAM__NAME"))?;
    list("arguments", decoy.arguments.len())?;
    for (argument, meaning) in &decoy.arguments {
        filled("arguments", argument, limits::NAME_BYTES_MAX)?;
        text("arguments", meaning, limits::LABEL_BYTES_MAX)?;
    }
    let other = state.decoy_tool(&decoy.tenant, &decoy.tool).filter(|other| !is_same_record(decoy, other));
    ensure(other.is_none(), "tool", "belongs to another decoy")?;
    if old.is_some_and(|old| old.tool == decoy.tool) {
        return Ok(());
    }
    let owner = [decoy.tenant.clone(), TenantId::system()]
        .into_iter()
        .find(|owner| state.upstreams.contains_key(&(owner.clone(), upstream.clone())))
        .ok_or_else(|| not_found("upstream", upstream.as_str()))?;
    let record = state.upstreams.get(&(owner.clone(), upstream.clone()));
    let is_provider = record.is_some_and(|record| record.value.is_model_provider());
    ensure(!is_provider, "tool", "belongs to a model provider: choose an MCP server")?;
    let is_real = state.tool_pin(&owner, &upstream, name).is_some();
    ensure(!is_real, "tool", "is a real tool of the upstream: choose another name")
}

fn check_key_digest(decoy: &Decoy, state: &State) -> Check {
    let is_digest = Digest::parse_hex(&decoy.key_digest).is_some();
    ensure(is_digest, "key_digest", "is not a SHA3-256 in lower-case hex: use `ctl decoy create-key`")?;
    ensure(decoy.arguments.is_empty(), "arguments", "is only for decoy tools")?;
    let other = state.decoy_with_digest(&decoy.key_digest).filter(|other| !is_same_record(decoy, other));
    ensure(other.is_none(), "key_digest", "belongs to another decoy")
}

impl Kind for Decoy {
    /// An alert may revoke the key of whoever calls a decoy.
    const PERMISSION: Permission = Permission::GlobalAdmin;
    const SINCE_LEVEL: u32 = limits::release_24::PROTECTION;

    type Options = ();

    fn describe(&self, _level: u32) -> String {
        Object::new()
            .text("id", &self.id)
            .text("tool", &self.tool)
            .text("description", &self.description)
            .object("arguments", texts_by_name(&self.arguments))
            .text("key_digest", &self.key_digest)
            .bounded()
    }

    fn check(&self, state: &State, old: Option<&Self>, (): &()) -> Check {
        text("id", self.id.as_str(), limits::NAME_BYTES_MAX - Self::ACTOR_PREFIX.len())?;
        description(&self.description)?;
        match (self.tool.is_empty(), self.key_digest.is_empty()) {
            (false, true) => check_tool(self, state, old),
            (true, false) => check_key_digest(self, state),
            (true, true) => Err(invalid("tool", "is empty: name a tool, or use `ctl decoy create-key`")),
            (false, false) => Err(invalid("key_digest", "cannot be combined with `tool`: make two decoys")),
        }
    }
}
