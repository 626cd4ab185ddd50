//! Lists what a record of each kind refers to.

use std::collections::{BTreeMap, BTreeSet};

use only1mcp_domain::model::{
    AnyRecord, Approvers, AttributionTarget, CallConditions, Constraints, DenySubject, Glob, Permission,
};
use only1mcp_domain::price::PriceSubject;

/// The kinds whose references are checked when something is deleted.
pub(super) const REFERRING_KINDS: [&str; 28] = [
    "tenant",
    "role",
    "restriction",
    "deny",
    "budget",
    "price",
    "metering",
    "access_offer",
    "access_review",
    "agreement",
    "alert",
    "attribution",
    "catalogue",
    "data_declaration",
    "decoy",
    "framework",
    "inspection_exemption",
    "inspection_rule",
    "login_policy",
    "mask",
    "model_alias",
    "processing_activity",
    "provider",
    "recording_rule",
    "schedule",
    "sink",
    "tool_label",
    "virtual_server",
];

/// Whether other records can name one of this kind.
pub(super) fn is_referable(kind: &str) -> bool {
    [
        "upstream",
        "virtual_server",
        "role",
        "principal",
        "project",
        "sink",
        "checker",
        "budget",
        "schedule",
        "inspection_rule",
        "scim_group",
    ]
    .contains(&kind)
}

/// What a name must be.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Referent<'r> {
    Upstream,
    /// A record of this kind, in the same tenant.
    Record(&'static str),
    SharedUpstream,
    UpstreamOrServer,
    /// A rule of any kind, as events and approvals name it.
    Rule,
    Role,
    Principal,
    /// A principal of the tenant, or an operator.
    Actor,
    Project,
    CostCenter,
    Team,
    Model,
    Tenant,
    /// A group of this identity provider.
    Group(&'r str),
}

#[derive(Default)]
pub(super) struct References<'r> {
    pub(super) tools: BTreeSet<Glob>,
    pub(super) names: BTreeSet<(Referent<'r>, &'r str)>,
}

impl<'r> References<'r> {
    pub(super) fn of(record: &'r AnyRecord) -> Self {
        let mut found = Self::default();
        found.add_record(record);
        found
    }

    /// Has no wildcard arm, so that a new kind must list its references.
    fn add_record(&mut self, record: &'r AnyRecord) {
        use AnyRecord as R;
        use Referent::{CostCenter, Principal, Project, Record, Role, Upstream};
        match record {
            R::Tenant(tenant) => self
                .constraints(&tenant.constraints)
                .add(Referent::SharedUpstream, tenant.shared_upstreams.iter().flatten()),
            R::ApiKey(key) => self.patterns(&key.tools).add(Project, &key.projects),
            R::Grant(grant) => self.constraints(&grant.conditions).add(Project, &grant.projects),
            R::Role(role) => self
                .patterns(role.permissions.iter().filter_map(Permission::pattern))
                .constraints(&role.constraints),
            R::Restriction(rule) => self
                .patterns([&rule.tools])
                .calls(rule.when.as_deref())
                .add(Role, &rule.allowed_roles)
                .approvers(&rule.approvers),
            R::Deny(rule) => self.patterns([&rule.tools]).calls(rule.when.as_deref()).subject(&rule.subject),
            R::Upstream(upstream) => {
                self.texts(upstream.disabled_tools.iter().map(|tool| format!("{}__{tool}", upstream.id)))
            }
            R::Budget(budget) => {
                let scope = &budget.scope;
                self.patterns(&scope.tools).add(Upstream, &scope.upstream).add(Referent::Model, &scope.model);
                self.add(Principal, &scope.principal)
                    .add(Project, &scope.project)
                    .add(CostCenter, &scope.cost_center)
            }
            R::Price(price) => match &price.subject {
                PriceSubject::Tool(tools) => self.patterns([tools]),
                // Price lists are imported before their models are declared.
                PriceSubject::Model { .. } => self,
            },
            R::Metering(metering) => self.patterns([&metering.tools]),
            R::AccessOffer(offer) => self
                .patterns(&offer.tools)
                .add(Role, offer.askers.iter().chain(&offer.roles))
                .approvers(&offer.approvers),
            R::AccessReview(review) => self
                .add(Role, &review.roles)
                .add(Principal, review.reviewers.iter().chain(review.team_reviewers.values()))
                .add(Referent::Team, review.team_reviewers.keys()),
            R::Agreement(one) => self
                .add(Upstream, &one.upstreams)
                .add(Record("sink"), &one.sinks)
                .add(Record("checker"), &one.checkers),
            R::Alert(alert) => self.add(Record("sink"), &alert.sinks).filter(&alert.tenants, &alert.filter),
            R::Attribution(one) => match AttributionTarget::parse(one.id.as_str()) {
                Some(AttributionTarget::Project(id)) => self.add(Project, [id]),
                _ => self,
            },
            R::Catalog(one) => {
                self.add(Referent::UpstreamOrServer, &one.published).add(Upstream, &one.unpinned)
            }
            R::DataDeclaration(one) => self.patterns(&one.tools).patterns(&one.except_tools),
            R::Decoy(decoy) => self.add(Upstream, decoy.tool.split_once("__").map(|(id, _)| id)),
            R::Framework(one) => self.add(Record("schedule"), &one.schedules),
            R::Incident(one) => self
                .add(Upstream, [&one.upstream])
                .add(Referent::Actor, [&one.principal])
                .add(Record("api_key"), [&one.api_key]),
            R::InspectionExemption(one) => {
                self.patterns([&one.tools]).add(Record("inspection_rule"), [&one.rule])
            }
            R::InspectionRule(rule) => self
                .patterns([&rule.tools])
                .add(Role, rule.roles.iter().chain(&rule.except_roles))
                .add(Record("checker"), [&rule.checker])
                .approvers(&rule.approvers),
            R::LoginPolicy(policy) => self.add(Role, &policy.mfa_roles),
            R::Mask(mask) => {
                self.patterns([&mask.tools]).add(Role, mask.roles.iter().chain(&mask.except_roles))
            }
            R::ProcessingActivity(one) => self.add(Upstream, &one.upstreams),
            R::Provider(one) => {
                self.add(Role, one.roles.values()).add(Principal, [&one.scim_principal]);
                self.texts(one.scope_tools.values().flat_map(|tools| tools.split_whitespace()));
                self.add(Referent::Group(one.id.as_str()), one.roles.keys().chain(one.projects.keys()))
            }
            R::RecordingRule(rule) => {
                self.patterns([&rule.tools]).patterns(&rule.except_tools).add(Role, &rule.roles)
            }
            R::Schedule(one) => self.add(Record("sink"), &one.sinks).add(Referent::Actor, [&one.run_as]),
            R::Sink(sink) => self.filter(&sink.tenants, &sink.filter),
            R::ToolLabel(label) => self.patterns(&label.tools).patterns(&label.except_tools),
            R::VirtualServer(server) => self.texts(&server.items).add(Upstream, [&server.upstream]),
            // `known.rs` checks its targets.
            R::ModelAlias(_) => self,
            // These refer to nothing, or only the gateway writes their references.
            R::Principal(_)
            | R::Discount(_)
            | R::ExchangeRate(_)
            | R::Webhook(_)
            | R::Approval(_)
            | R::Baseline(_)
            | R::CheckResult(_)
            | R::Checker(_)
            | R::ClosedMonth(_)
            | R::Credential(_)
            | R::Dashboard(_)
            | R::EvidenceDocument(_)
            | R::Exposure(_)
            | R::Link(_)
            | R::AlertInstance(_)
            | R::NetworkRule(_)
            | R::Note(_)
            | R::Project(_)
            | R::RetentionPolicy(_)
            | R::ReviewCampaign(_)
            | R::ScheduleState(_)
            | R::ScimGroup(_)
            | R::ScimUser(_)
            | R::Sender(_)
            | R::StatementPolicy(_)
            | R::ToolPin(_)
            | R::UpstreamLogin(_) => self,
        };
    }

    /// An empty name or a wildcard refers to nothing in particular.
    fn add<T: AsRef<str> + ?Sized + 'r>(
        &mut self,
        referent: Referent<'r>,
        names: impl IntoIterator<Item = &'r T>,
    ) -> &mut Self {
        let names = names
            .into_iter()
            .map(<T as AsRef<str>>::as_ref)
            .filter(|name| !name.is_empty() && !name.contains('*'));
        self.names.extend(names.map(|name| (referent, name)));
        self
    }

    fn patterns(&mut self, tools: impl IntoIterator<Item = &'r Glob>) -> &mut Self {
        self.tools.extend(tools.into_iter().cloned());
        self
    }

    fn texts(&mut self, tools: impl IntoIterator<Item = impl AsRef<str>>) -> &mut Self {
        self.tools.extend(tools.into_iter().filter_map(|text| Glob::new(text).ok()));
        self
    }

    fn subject(&mut self, subject: &'r DenySubject) -> &mut Self {
        match subject {
            DenySubject::Everyone => self,
            DenySubject::Principal(id) => self.add(Referent::Principal, [id]),
            DenySubject::Role(id) => self.add(Referent::Role, [id]),
        }
    }

    fn approvers(&mut self, Approvers { roles, principals, relays }: &'r Approvers) -> &mut Self {
        self.add(Referent::Role, roles).add(Referent::Principal, principals.iter().chain(relays))
    }

    fn constraints(&mut self, of: &'r Constraints) -> &mut Self {
        self.add(Referent::Record("virtual_server"), of.allowed_servers.iter().flatten());
        self.add(Referent::Project, of.allowed_projects.iter().flatten()).calls(of.calls.as_deref())
    }

    fn calls(&mut self, calls: Option<&'r CallConditions>) -> &mut Self {
        let Some(calls) = calls else { return self };
        self.patterns(calls.arguments.iter().filter_map(|one| one.tools.as_ref()));
        self.add(Referent::Upstream, &calls.upstreams).add(Referent::Record("virtual_server"), &calls.servers)
    }

    /// The names in a filter over several tenants can be of any of them, and are not checked.
    fn filter(&mut self, tenants: &'r [String], filter: &'r BTreeMap<String, String>) -> &mut Self {
        for (field, text) in filter.iter().filter(|_| tenants.is_empty()) {
            let names = text.strip_prefix('!').unwrap_or(text).split('|').map(str::trim);
            match field.as_str() {
                "actor" | "impersonator" | "principal" => self.add(Referent::Actor, names),
                "upstream" => self.add(Referent::Upstream, names),
                "project" => self.add(Referent::Project, names),
                "cost_center" => self.add(Referent::CostCenter, names),
                "team" => self.add(Referent::Team, names),
                "rule" => self.add(Referent::Rule, names),
                "model" => self.add(Referent::Model, names),
                "budget" => self.add(Referent::Record("budget"), names),
                "item" | "tool" => self.texts(names.filter(|name| name.contains("__"))),
                _ => continue,
            };
        }
        self.add(Referent::Tenant, tenants)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn referring_kinds_exist() {
        for kind in REFERRING_KINDS {
            assert!(AnyRecord::kinds().contains(&kind), "{kind}");
        }
    }
}
