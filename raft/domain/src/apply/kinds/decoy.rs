//! Validation and event descriptions of decoys.

use crate::apply::describe::texts_by_name;
use crate::apply::json::Object;
use crate::apply::kinds::tenant::not_found;
use crate::apply::records::{CountBound, Kind, sum, texts};
use crate::apply::validate::{Check, description, ensure, filled, invalid, list, text};
use crate::decide::split_item;
use crate::ids::{Digest, RecordId, TenantId, UpstreamId};
use crate::limits;
use crate::lookup::Lookup;
use crate::model::{Decoy, KindGroup, KindInfo, Permission, ReplayImpact};
use crate::state::State;

impl Decoy {
    fn is_same_record(&self, other: &Self) -> bool {
        (&self.tenant, &self.id) == (&other.tenant, &other.id)
    }

    fn check_tool(&self, state: &State, old: Option<&Self>) -> Check {
        text("tool", &self.tool, limits::DECOY_TOOL_BYTES_MAX)?;
        let is_plain = self.tool.chars().all(|c| c.is_ascii_alphanumeric() || "_-".contains(c));
        ensure(is_plain, "tool", "has other characters than letters, digits, '_' and '-'")?;
        let (upstream, name) = split_item(&self.tool)
            .and_then(|(upstream, name)| Some((UpstreamId::new(upstream).ok()?, name)))
            .filter(|(_, name)| !name.is_empty())
            .ok_or_else(|| invalid("tool", "must be UPSTREAM__NAME"))?;
        list("arguments", self.arguments.len())?;
        for (argument, meaning) in &self.arguments {
            filled("arguments", argument, limits::NAME_BYTES_MAX)?;
            text("arguments", meaning, limits::LABEL_BYTES_MAX)?;
        }
        let other = state.decoy_tool(&self.tenant, &self.tool).filter(|other| !self.is_same_record(other));
        ensure(other.is_none(), "tool", "belongs to another decoy")?;
        if old.is_some_and(|old| old.tool == self.tool) {
            return Ok(());
        }
        let owner = [self.tenant.clone(), TenantId::system()]
            .into_iter()
            .find(|owner| state.upstreams.contains_key(&(owner.clone(), upstream.clone())))
            .ok_or_else(|| not_found("upstream", upstream.as_str()))?;
        let record = state.upstreams.get(&(owner.clone(), upstream.clone()));
        let is_provider = record.is_some_and(|record| record.value.is_model_provider());
        ensure(!is_provider, "tool", "belongs to a model provider: choose an MCP server")?;
        let is_real = state.tool_pin(&owner, &upstream, name).is_some();
        ensure(!is_real, "tool", "is a real tool of the upstream: choose another name")
    }

    fn check_key_digest(&self, state: &State) -> Check {
        let is_digest = Digest::parse_hex(&self.key_digest).is_some();
        ensure(is_digest, "key_digest", "is not a SHA3-256 in lower-case hex: use `ctl decoy create-key`")?;
        ensure(self.arguments.is_empty(), "arguments", "is only for decoy tools")?;
        let other = state.decoy_with_digest(&self.key_digest).filter(|other| !self.is_same_record(other));
        ensure(other.is_none(), "key_digest", "belongs to another decoy")
    }
}

impl Kind for Decoy {
    const INFO: KindInfo = KindInfo::new("decoy", "decoy")
        .summary("A tool or key that no legitimate caller uses. An alert reports each use.")
        .listed(KindGroup::Alerts, 50)
        .columns("tool description")
        .main("id tool description arguments")
        .impact(ReplayImpact::None)
        .not_replayed(
            "Nobody can have called a tool that does not exist yet, so there is nothing to replay.",
        );
    /// An alert may revoke the key of whoever calls a decoy.
    const PERMISSION: Permission = Permission::GlobalAdmin;
    const BOUND: CountBound = (|_| limits::DECOYS_PER_TENANT_MAX, "decoys in one tenant");
    const SINCE_LEVEL: u32 = limits::FEATURE_LEVEL_PROTECTION;

    type Options = ();

    fn key(&self) -> (TenantId, RecordId) {
        (self.tenant.clone(), self.id.clone())
    }

    fn tenant(&self) -> &TenantId {
        &self.tenant
    }

    fn size_bytes(&self) -> usize {
        sum([
            texts([self.tenant.as_str(), self.id.as_str(), &self.tool, &self.description, &self.key_digest]),
            texts(self.arguments.iter().flat_map(|(argument, meaning)| [argument, meaning])),
        ])
    }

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
            (false, true) => self.check_tool(state, old),
            (true, false) => self.check_key_digest(state),
            (true, true) => Err(invalid("tool", "is empty: name a tool, or use `ctl decoy create-key`")),
            (false, false) => Err(invalid("key_digest", "cannot be combined with `tool`: make two decoys")),
        }
    }

    fn index(lookup: &mut Lookup, old: Option<&Self>, new: Option<&Self>) {
        lookup.decoys.update(old, new);
    }
}
