//! Finds patterns that match no known tool: often the tool's name is misspelled.

use std::collections::BTreeMap;
use std::sync::Arc;

use only1mcp_domain::apply::AnyRecord;
use only1mcp_domain::ids::{TenantId, UpstreamId};
use only1mcp_domain::model::{Glob, Permission};
use only1mcp_domain::price::PriceSubject;
use only1mcp_domain::state::State;

/// The names of the tools that a tenant can call, by upstream. `None`: this node has not seen the upstream's list.
pub(super) struct KnownTools(BTreeMap<UpstreamId, Option<Arc<[String]>>>);

impl KnownTools {
    pub(super) fn new(
        state: &State,
        tenant: &TenantId,
        seen: impl Fn(&TenantId, &UpstreamId) -> Option<Arc<[String]>>,
    ) -> Self {
        let of = |owner: &TenantId| owner == tenant || owner.is_system();
        let visible = state.upstreams.keys().filter(|(owner, _)| of(owner));
        Self(visible.map(|(owner, id)| (id.clone(), seen(owner, id))).collect())
    }

    /// Whether the pattern matches a known tool, or names an upstream whose tools are not known.
    fn may_match(&self, pattern: &Glob) -> bool {
        self.0.iter().any(|(upstream, tools)| match tools {
            Some(tools) => tools.iter().any(|tool| pattern.matches(tool)),
            None => pattern.as_ref().starts_with(&format!("{upstream}__")),
        })
    }

    /// Returns what to tell about a record; `None` if nothing.
    pub(super) fn warning(&self, record: &AnyRecord) -> Option<String> {
        if let AnyRecord::Provider(provider) = record
            && provider.is_unfinished()
        {
            return Some(format!("provider {}: {}", provider.id, only1mcp_identity::UNFINISHED));
        }
        let unknown: Vec<&Glob> =
            patterns(record).into_iter().filter(|pattern| !self.may_match(pattern)).collect();
        let first = unknown.first()?;
        let name = record.name();
        Some(format!("{} {}: no known tool matches {first}", name.kind, name.name))
    }
}

fn patterns(record: &AnyRecord) -> Vec<&Glob> {
    let all = match record {
        AnyRecord::Restriction(rule) => vec![&rule.tools],
        AnyRecord::Deny(rule) => vec![&rule.tools],
        AnyRecord::Role(role) => role.permissions.iter().filter_map(pattern).collect(),
        AnyRecord::Budget(budget) => budget.scope.tools.iter().collect(),
        AnyRecord::Metering(metering) => vec![&metering.tools],
        AnyRecord::Price(price) => match &price.subject {
            PriceSubject::Tool(tools) => vec![tools],
            PriceSubject::Model { .. } => Vec::new(),
        },
        _ => Vec::new(),
    };
    all.into_iter().filter(|pattern| pattern.as_ref() != "*").collect()
}

fn pattern(permission: &Permission) -> Option<&Glob> {
    match permission {
        Permission::ToolExecute(pattern) | Permission::ToolView(pattern) => Some(pattern),
        _ => None,
    }
}
