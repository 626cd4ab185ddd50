//! Finds names and patterns that match nothing known: often they are misspelled.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;

use only1mcp_domain::decide::{split_item, upstream_in};
use only1mcp_domain::ids::TenantId;
use only1mcp_domain::lookup::of_tenant;
use only1mcp_domain::model::PROVIDER_TOOL_PREFIX;
use only1mcp_domain::model::{AnyRecord, Glob, PinKind};
use only1mcp_domain::state::State;

use super::check::{Lint, beginning};
use super::references::References;
use crate::node::NodePort;

/// The upstreams and tools that a tenant can call.
pub struct KnownTargets {
    /// Each with whether its tools are known, from their pins or from a list that this node has seen.
    upstreams: BTreeMap<String, bool>,
    tools: BTreeSet<String>,
    /// The upstreams that are model providers. Their declared models are among `tools`.
    providers: BTreeSet<String>,
}

impl KnownTargets {
    pub(crate) fn new(node: &dyn NodePort, state: &State, tenant: &TenantId) -> Self {
        let mut known =
            Self { upstreams: BTreeMap::new(), tools: BTreeSet::new(), providers: BTreeSet::new() };
        for owner in BTreeSet::from([tenant, &TenantId::system()]) {
            let is_meant = |id| upstream_in(state, tenant, id).is_some_and(|found| found.tenant == *owner);
            for upstream in of_tenant(&state.upstreams, owner).filter(|upstream| is_meant(&upstream.id)) {
                if let Some(provider) = upstream.model_provider() {
                    known.upstreams.insert(upstream.id.to_string(), true);
                    known.providers.insert(upstream.id.to_string());
                    known.tools.extend(
                        provider.models.iter().map(|model| format!("{}__{}", upstream.id, model.name)),
                    );
                    continue;
                }
                let seen = node.known_tools(owner, &upstream.id);
                known.upstreams.insert(upstream.id.to_string(), seen.is_some());
                known.tools.extend(seen.iter().flat_map(|tools| tools.iter().cloned()));
            }
            let pins = of_tenant(&state.plain.tool_pins, owner);
            for pin in pins
                .filter(|pin| pin.kind == PinKind::Tool && !pin.tool.is_empty() && is_meant(&pin.upstream))
            {
                known.upstreams.insert(pin.upstream.to_string(), true);
                known.tools.insert(format!("{}__{}", pin.upstream, pin.tool));
            }
        }
        known
    }

    fn has_model(&self, item: &str) -> bool {
        self.tools.contains(item) && split_item(item).is_some_and(|(id, _)| self.providers.contains(id))
    }

    pub(super) fn has_upstream(&self, id: &str) -> bool {
        self.upstreams.contains_key(id)
    }

    pub(super) fn upstreams(&self) -> impl Iterator<Item = &str> {
        self.upstreams.keys().map(String::as_str)
    }

    /// Returns the tools and models, and `UPSTREAM__*` for each upstream whose tools are unknown.
    pub(crate) fn items(&self) -> impl Iterator<Item = String> {
        self.tools.iter().cloned().chain(self.unlisted().map(|id| format!("{id}__*")))
    }

    pub fn unlisted(&self) -> impl Iterator<Item = &str> {
        self.upstreams.iter().filter(|(_, is_listed)| !**is_listed).map(|(id, _)| id.as_str())
    }
}

impl Lint<'_> {
    /// Returns a sentence for each name in the record that leads nowhere.
    pub(super) fn unmatched(&self, record: &AnyRecord) -> Vec<String> {
        if let AnyRecord::ModelAlias(alias) = record {
            let missing = alias.targets.iter().filter(|item| !self.known().has_model(item));
            return missing
                .map(|item| format!("no model provider declares the model {item}{}", self.similar_item(item)))
                .collect();
        }
        let References { tools, names } = References::of(record);
        // A shared price or metering also applies to the upstreams of other tenants.
        let is_shared =
            self.tenant.is_system() && matches!(record, AnyRecord::Price(_) | AnyRecord::Metering(_));
        let fits_any_upstream = |pattern: &Glob| {
            self.state
                .upstreams
                .keys()
                .any(|(owner, id)| !owner.is_system() && pattern.can_match_items_of(id))
        };
        tools
            .iter()
            .filter(|pattern| !(self.may_match(pattern) || (is_shared && fits_any_upstream(pattern))))
            .map(|pattern| format!("no known tool matches {pattern}{}", self.similar_item(pattern.as_str())))
            .chain(names.into_iter().filter_map(|(referent, name)| self.missing(record, referent, &name)))
            .collect()
    }

    /// Suggests a correction of the upstream or of the tool, or the upstream that is missing in front of a tool.
    fn similar_item(&self, typed: &str) -> String {
        let known = self.known();
        let is_near =
            |one: &str, other: &str| strsim::damerau_levenshtein(one, other) <= 2.min(one.len() / 2);
        let tools = known.tools.iter().take_while(|_| self.spend(1)).filter_map(|tool| tool.split_once("__"));
        let found = match typed.split_once("__") {
            _ if !self.may_read("upstream") => None,
            Some((id, name)) if known.has_upstream(id) => tools
                .filter(|(of, own)| *of == id && is_near(name, own))
                .min_by_key(|(_, own)| strsim::damerau_levenshtein(name, own)),
            Some((id, name)) => known.upstreams().find(|other| is_near(id, other)).map(|id| (id, name)),
            None => tools.filter(|(_, own)| *own == typed).min(),
        };
        found.map(|(id, name)| format!(" (did you mean \"{id}__{name}\"?)")).unwrap_or_default()
    }

    fn may_match(&self, pattern: &Glob) -> bool {
        if pattern.as_str() == "*" {
            return true;
        }
        let (known, start) = (self.known(), beginning(pattern));
        let is_undecidable = match split_item(start) {
            // There is no list of the tools that a provider runs.
            Some((id, name)) if known.providers.contains(id) => name.starts_with(PROVIDER_TOOL_PREFIX),
            None if split_item(pattern.as_str())
                .is_some_and(|(_, name)| name.starts_with(PROVIDER_TOOL_PREFIX))
                && !known.providers.is_empty() =>
            {
                true
            }
            // Resources are matched by their addresses, of which there is no list.
            Some((id, name)) => {
                known.upstreams.get(id).is_some_and(|is_listed| !is_listed || name.contains(':'))
            }
            None => {
                !start.is_empty()
                    && !pattern.is_exact()
                    && known.unlisted().any(|id| format!("{id}_").starts_with(start))
            }
        };
        let near = known.tools.range::<str, _>((Bound::Included(start), Bound::Unbounded));
        let mut near = near.take_while(|tool| tool.starts_with(start));
        is_undecidable || near.any(|tool| !self.spend(1) || pattern.matches(tool))
    }
}
