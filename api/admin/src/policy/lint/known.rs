//! Finds names and patterns that match nothing known: often they are misspelled.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;

use only1mcp_domain::decide::{split_item, upstream_in};
use only1mcp_domain::ids::{RecordId, TenantId};
use only1mcp_domain::model::PROVIDER_TOOL_PREFIX;
use only1mcp_domain::model::{AnyRecord, CallConditions, Constraints, Glob, Permission, PinKind};
use only1mcp_domain::price::PriceSubject;
use only1mcp_domain::state::State;

use super::check::{Lint, beginning};
use crate::core::Core;
use crate::policy::tenant_records::of_tenant;

/// The upstreams and tools that a tenant can call.
pub(super) struct KnownTargets {
    /// Each with whether its tools are known, from their pins or from a list that this node has seen.
    upstreams: BTreeMap<String, bool>,
    tools: BTreeSet<String>,
    /// The upstreams that are model providers. Their declared models are among `tools`.
    providers: BTreeSet<String>,
}

impl KnownTargets {
    pub(super) fn new(core: &Core, state: &State, tenant: &TenantId) -> Self {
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
                let seen = core.ports.host.known_tools(owner, &upstream.id);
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

    pub(super) fn unlisted(&self) -> impl Iterator<Item = &str> {
        self.upstreams.iter().filter(|(_, is_listed)| !**is_listed).map(|(id, _)| id.as_str())
    }
}

impl Lint<'_> {
    /// Returns a sentence for each name in the record that leads nowhere.
    pub(super) fn unmatched(&self, record: &AnyRecord) -> Vec<String> {
        if let AnyRecord::ModelAlias(alias) = record {
            let missing = alias.targets.iter().filter(|item| !self.known().has_model(item));
            return missing.map(|item| format!("no provider declares the model {item}")).collect();
        }
        let Names { tools, upstreams, servers } = Names::of(record);
        let tools = tools.iter().filter(|pattern| !self.may_match(pattern));
        let upstreams = upstreams.iter().filter(|id| !self.known().upstreams.contains_key(**id));
        let servers =
            servers.iter().filter(|id| self.state.virtual_server(self.tenant, id.as_str()).is_none());
        tools
            .map(|pattern| format!("no known tool matches {pattern}"))
            .chain(upstreams.map(|id| format!("there is no upstream {id}")))
            .chain(servers.map(|id| format!("there is no virtual server {id}")))
            .collect()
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

/// The names that a record refers to.
#[derive(Default)]
struct Names<'r> {
    tools: BTreeSet<Glob>,
    upstreams: BTreeSet<&'r str>,
    servers: BTreeSet<&'r RecordId>,
}

impl<'r> Names<'r> {
    fn of(record: &'r AnyRecord) -> Self {
        let mut names = Self::default();
        match record {
            AnyRecord::Tenant(tenant) => names.constraints(&tenant.constraints),
            AnyRecord::Grant(grant) => names.constraints(&grant.conditions),
            AnyRecord::Role(role) => {
                names.tools.extend(role.permissions.iter().filter_map(Permission::pattern).cloned());
                names.constraints(&role.constraints);
            }
            AnyRecord::Restriction(rule) => names.rule(&rule.tools, rule.when.as_deref()),
            AnyRecord::Deny(rule) => names.rule(&rule.tools, rule.when.as_deref()),
            AnyRecord::Mask(mask) => names.rule(&mask.tools, None),
            AnyRecord::DataDeclaration(declared) => names.tools.extend(declared.tools.iter().cloned()),
            AnyRecord::ToolLabel(label) => names.tools.extend(label.tools.iter().cloned()),
            // A new tenant has a rule for all tools before it has any.
            AnyRecord::InspectionRule(rule) if rule.tools.as_str() != "*" => names.rule(&rule.tools, None),
            AnyRecord::RecordingRule(rule) => names.rule(&rule.tools, None),
            AnyRecord::AccessOffer(offer) => names.tools.extend(offer.tools.iter().cloned()),
            AnyRecord::VirtualServer(server) => {
                names.tools.extend(server.items.iter().filter_map(|item| Glob::new(item).ok()));
                names.upstreams.extend(Some(server.upstream.as_str()).filter(|id| !id.is_empty()));
            }
            AnyRecord::Budget(budget) => names.tools.extend(budget.scope.tools.iter().cloned()),
            AnyRecord::Metering(metering) => names.rule(&metering.tools, None),
            AnyRecord::Price(price) => {
                if let PriceSubject::Tool(tools) = &price.subject {
                    names.rule(tools, None);
                }
            }
            _ => {}
        }
        names
    }

    fn rule(&mut self, tools: &Glob, when: Option<&'r CallConditions>) {
        self.tools.insert(tools.clone());
        self.calls(when);
    }

    fn constraints(&mut self, constraints: &'r Constraints) {
        self.servers.extend(constraints.allowed_servers.iter().flatten());
        self.calls(constraints.calls.as_deref());
    }

    fn calls(&mut self, calls: Option<&'r CallConditions>) {
        let Some(calls) = calls else { return };
        self.tools.extend(calls.arguments.iter().filter_map(|one| one.tools.clone()));
        self.upstreams.extend(calls.upstreams.iter().map(|id| id.as_str()));
        self.servers.extend(&calls.servers);
    }
}
