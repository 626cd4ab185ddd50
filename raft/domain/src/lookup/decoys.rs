//! Finds decoys by what a caller presents: a tool's name, or a key.

use std::ops::Bound;

use imbl::{OrdMap, OrdSet};

use super::First;
use crate::ids::{RecordId, TenantId, UpstreamId};
use crate::model::Decoy;
use crate::state::State;

#[derive(Clone, PartialEq, Debug, Default)]
pub(crate) struct Decoys {
    tools: OrdSet<(TenantId, String, RecordId)>,
    /// By digest. A presented key names no tenant.
    keys: OrdMap<String, (TenantId, RecordId)>,
}

impl Decoys {
    pub(crate) fn update(&mut self, old: Option<&Decoy>, new: Option<&Decoy>) {
        let by_tool = |decoy: &Decoy| (decoy.tenant.clone(), decoy.tool.clone(), decoy.id.clone());
        if let Some(old) = old {
            self.tools.remove(&by_tool(old));
            self.keys.remove(&old.key_digest);
        }
        let Some(new) = new else { return };
        if new.tool.is_empty() {
            self.keys.insert(new.key_digest.clone(), (new.tenant.clone(), new.id.clone()));
        } else {
            self.tools.insert(by_tool(new));
        }
    }
}

impl State {
    /// Returns the decoy with this exposed name. Every tool call asks, so it is cheap while there are none.
    pub fn decoy_tool(&self, tenant: &TenantId, item: &str) -> Option<&Decoy> {
        if self.lookup.decoys.tools.is_empty() {
            return None;
        }
        let (owner, tool, id) = self.decoy_tools_from(tenant, item).next()?;
        (tool == item).then(|| self.decoy(owner, id))?
    }

    /// Returns the decoys that are listed with the tools of an upstream, in the order of their names.
    pub fn decoy_tools_of(&self, tenant: &TenantId, upstream: &UpstreamId) -> Vec<&Decoy> {
        let prefix = format!("{upstream}__");
        let own = self.decoy_tools_from(tenant, &prefix).take_while(|(_, tool, _)| tool.starts_with(&prefix));
        own.filter_map(|(owner, _, id)| self.decoy(owner, id)).collect()
    }

    /// Returns the decoy whose key has this text.
    pub fn decoy_key(&self, presented: &str) -> Option<&Decoy> {
        if self.lookup.decoys.keys.is_empty() {
            return None;
        }
        self.decoy_with_digest(&Decoy::digest_of(presented))
    }

    pub fn decoy_with_digest(&self, digest: &str) -> Option<&Decoy> {
        let (tenant, id) = self.lookup.decoys.keys.get(digest)?;
        self.decoy(tenant, id)
    }

    fn decoy(&self, tenant: &TenantId, id: &RecordId) -> Option<&Decoy> {
        self.plain.decoys.get(&(tenant.clone(), id.clone())).map(|record| &record.value)
    }

    /// Returns a tenant's decoy tools from the name `start` on.
    fn decoy_tools_from<'s: 'a, 'a>(
        &'s self,
        tenant: &'a TenantId,
        start: &'a str,
    ) -> impl Iterator<Item = &'s (TenantId, String, RecordId)> {
        let from = (Bound::Included(First(tenant.as_str(), start)), Bound::Unbounded);
        self.lookup.decoys.tools.range(from).take_while(move |(owner, _, _)| owner == tenant)
    }
}
