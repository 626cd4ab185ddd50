//! Looks up the names that a record refers to, and suggests a similar one for each that does not exist.

use only1mcp_domain::ids::{PrincipalId, TenantId};
use only1mcp_domain::lookup::of_tenant;
use only1mcp_domain::model::{AnyRecord, Attribution, BUILT_IN_ROLES, InspectionRule, RecordName};
use only1mcp_domain::price::PriceSubject;
use only1mcp_files::did_you_mean;

use super::check::Lint;
use super::references::Referent;
use crate::tenant_records::SYSTEM;

/// The names among which a similar one is looked for.
const CANDIDATES_MAX: usize = 2_000;
const STEPS_PER_CANDIDATE: usize = 5;
const STEPS_PER_DECRYPTION: usize = 200;
/// The kinds that events and approvals name as their rule.
const CITED_KINDS: [&str; 5] = ["restriction", "deny", "access_offer", "data_declaration", "inspection_rule"];

type Names<'n> = Box<dyn Iterator<Item = String> + 'n>;

/// Returns a model's name without the provider or upstream in front.
pub(crate) fn model_base_name(name: &str) -> &str {
    let name = name.rsplit_once('/').map_or(name, |(_, last)| last);
    name.split_once("__").map_or(name, |(_, last)| last)
}

impl Referent<'_> {
    /// Returns its noun, and the kind whose readers may know which ones exist.
    fn words(self) -> (&'static str, &'static str) {
        match self {
            Self::Upstream => ("upstream", "upstream"),
            Self::Record(kind) => (kind, kind),
            Self::SharedUpstream => ("shared upstream", "upstream"),
            Self::UpstreamOrServer => ("upstream or virtual server", "upstream"),
            Self::Rule => ("rule", "restriction"),
            Self::Role => ("role", "role"),
            Self::Principal | Self::Actor => ("person or service account", "principal"),
            Self::Project => ("project", "budget"),
            Self::CostCenter => ("cost center", "attribution"),
            Self::Team => ("team", "attribution"),
            Self::Model => ("model", "price"),
            Self::Tenant => ("tenant", "tenant"),
            Self::Group(_) => ("provisioned group", "scim_group"),
        }
    }
}

impl Lint<'_> {
    pub(super) fn missing(&self, record: &AnyRecord, referent: Referent<'_>, name: &str) -> Option<String> {
        let (noun, kind) = referent.words();
        // Whoever may set a budget may look up an address.
        let becomes_id =
            matches!((record, referent), (AnyRecord::Budget(_), Referent::Principal)) && name.contains('@');
        let is_checked = match referent {
            Referent::Upstream | Referent::Record("virtual_server") => true,
            Referent::Rule => self.is_for_writer() && CITED_KINDS.into_iter().all(|kind| self.may_read(kind)),
            // INVARIANT: P7
            Referent::Tenant if !self.tenant.is_system() => false,
            _ => self.is_for_writer() && (becomes_id || self.may_read(kind)),
        };
        if !is_checked || self.exists(record, referent, name) || self.is_exhausted() {
            return None;
        }
        if becomes_id {
            return Some(format!(
                "nobody has the email address {name}. A person who is added later would get it as a permanent ID, which \
                 stays in the audit trail after an erasure. Check the address, or add the person first"
            ));
        }
        Some(format!(
            "there is no {} {name}{}",
            noun.replace('_', " "),
            self.suggestion(kind, name, &mut self.names(referent))
        ))
    }

    /// Returns ` (did you mean …?)` for those who may read records of `kind`, or nothing.
    fn suggestion(&self, kind: &str, typed: &str, known: &mut dyn Iterator<Item = String>) -> String {
        if !self.may_read(kind) {
            return String::new();
        }
        let known: Vec<String> =
            known.take(CANDIDATES_MAX).take_while(|_| self.spend(STEPS_PER_CANDIDATE)).collect();
        did_you_mean(typed, known.iter().map(String::as_str))
    }

    fn exists(&self, record: &AnyRecord, referent: Referent<'_>, name: &str) -> bool {
        let has = |kind: &str| self.state.record(&self.name(kind, &name)).is_some();
        let any = |is_meant: &dyn Fn(&str) -> bool| {
            self.names(referent).any(|known| !self.spend(1) || is_meant(&known))
        };
        match referent {
            Referent::Upstream => self.known().has_upstream(name),
            Referent::Record(kind) => has(kind),
            Referent::Rule => match name.strip_prefix(InspectionRule::RULE_PREFIX) {
                Some(id) => self.exists(record, Referent::Record("inspection_rule"), id),
                None => CITED_KINDS.into_iter().any(|kind| kind != "inspection_rule" && has(kind)),
            },
            Referent::Role => BUILT_IN_ROLES.contains(&name) || has("role"),
            Referent::Principal => has("principal"),
            Referent::Actor => {
                let of_system = RecordName { tenant: TenantId::system(), ..self.name("principal", &name) };
                has("principal") || self.state.record(&of_system).is_some()
            }
            Referent::Project => {
                let holder = match record {
                    AnyRecord::Grant(grant) => Some(&grant.principal),
                    AnyRecord::ApiKey(key) => Some(&key.principal),
                    _ => None,
                };
                holder.is_some_and(|id| self.is_in_project(id, name)) || any(&|known| known == name)
            }
            Referent::Model => any(&|known| model_base_name(known) == model_base_name(name)),
            // Groups are only known if the provider provisions them.
            Referent::Group(_) => {
                self.names(referent).next().is_none() || any(&|known| known.eq_ignore_ascii_case(name))
            }
            Referent::SharedUpstream
            | Referent::UpstreamOrServer
            | Referent::CostCenter
            | Referent::Team
            | Referent::Tenant => any(&|known| known == name),
        }
    }

    fn is_in_project(&self, principal: &PrincipalId, project: &str) -> bool {
        let found = self.state.principals.get(&(self.tenant.clone(), principal.clone()));
        found.is_some_and(|one| one.value.projects.iter().any(|id| id.as_str() == project))
    }

    fn names<'n>(&'n self, referent: Referent<'n>) -> Names<'n> {
        let (state, tenant) = (self.state, self.tenant);
        let ids = |kind: &str| {
            state.records_after(kind, tenant, None, CANDIDATES_MAX).into_iter().map(|(id, _)| id)
        };
        let upstreams = || self.known().upstreams().map(str::to_owned);
        match referent {
            Referent::Upstream => Box::new(upstreams()),
            Referent::Record(kind) => Box::new(ids(kind)),
            Referent::Rule => {
                let inspecting =
                    ids("inspection_rule").map(|id| format!("{}{id}", InspectionRule::RULE_PREFIX));
                Box::new(ids("restriction").chain(ids("deny")).chain(inspecting))
            }
            Referent::SharedUpstream => {
                Box::new(of_tenant(&state.upstreams, &SYSTEM).map(|one| one.id.to_string()))
            }
            Referent::UpstreamOrServer => Box::new(
                upstreams()
                    .chain(of_tenant(&state.plain.virtual_servers, tenant).map(|one| one.id.to_string())),
            ),
            Referent::Role => Box::new(BUILT_IN_ROLES.map(str::to_owned).into_iter().chain(ids("role"))),
            Referent::Principal | Referent::Actor => {
                Box::new(state.principals_of(tenant).map(|one| one.id.to_string()))
            }
            Referent::Project => {
                let declared = of_tenant(&state.plain.projects, tenant).map(|one| one.id.to_string());
                let mapped =
                    of_tenant(&state.plain.providers, tenant).flat_map(|one| one.projects.values().cloned());
                let held =
                    state.principals_of(tenant).take_while(|_| self.spend(1)).flat_map(|one| &one.projects);
                Box::new(declared.chain(mapped).chain(held.map(ToString::to_string)))
            }
            Referent::CostCenter => {
                let own = state
                    .tenants
                    .get(tenant)
                    .map(|one| one.value.cost_center.clone())
                    .filter(|name| !name.is_empty());
                Box::new(
                    own.into_iter()
                        .chain(self.attributed(|one| (&one.cost_center, &one.cost_center_attribute))),
                )
            }
            Referent::Team => self.attributed(|one| (&one.team, &one.team_attribute)),
            Referent::Model => Box::new(
                [tenant.clone(), TenantId::system()].into_iter().flat_map(|owner| self.models_of(&owner)),
            ),
            Referent::Tenant => Box::new(state.tenants.keys().map(ToString::to_string)),
            Referent::Group(provider) => {
                let groups = of_tenant(&state.plain.scim_groups, tenant)
                    .filter(move |one| one.provider.as_str() == provider);
                Box::new(groups.flat_map(|one| one.names().cloned()))
            }
        }
    }

    /// `fields` returns an attribution's own value, and the attribute of principals that holds further ones.
    fn attributed(&self, fields: fn(&Attribution) -> (&String, &String)) -> Names<'_> {
        let all = || of_tenant(&self.state.plain.attributions, self.tenant).map(fields);
        let of_principals =
            all().filter(|(_, attribute)| !attribute.is_empty()).flat_map(move |(_, attribute)| {
                let principals = self
                    .state
                    .principals_of(self.tenant)
                    .take_while(move |_| self.spend(STEPS_PER_DECRYPTION));
                principals.filter_map(move |one| self.node.attribute(self.state, one, attribute))
            });
        Box::new(all().map(|(value, _)| value.clone()).chain(of_principals).filter(|name| !name.is_empty()))
    }

    fn models_of(&self, owner: &TenantId) -> Vec<String> {
        let mut names: Vec<&str> = Vec::new();
        for upstream in
            of_tenant(&self.state.upstreams, owner).filter(|one| self.known().has_upstream(one.id.as_str()))
        {
            for model in upstream.model_provider().into_iter().flat_map(|provider| &provider.models) {
                names.extend([model.name.as_str(), model.provider_id(), upstream.priced_as(model).1]);
            }
        }
        names.extend(
            of_tenant(&self.state.meterings, owner).flat_map(|one| one.models()).map(|(_, model)| model),
        );
        names.extend(self.state.current_prices(owner).filter_map(|price| match &price.subject {
            PriceSubject::Model { model, .. } => Some(model.as_str()),
            PriceSubject::Tool(_) => None,
        }));
        names.into_iter().map(str::to_owned).collect()
    }
}
