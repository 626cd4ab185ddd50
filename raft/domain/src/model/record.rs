//! The list of all record kinds, and the types that hold a record of any kind.

use std::sync::Arc;

use imbl::OrdMap;

use crate::ids::{RecordId, TenantId};
use crate::model::*;
use crate::price::{Discount, ExchangeRate, Metering, PriceEntry};
use crate::state::Versioned;

/// Invokes the macro `$generate` with the list of all kinds, so that their types, storage and visitors come from one
/// list. The caller imports the kinds' types.
#[macro_export]
macro_rules! for_all_kinds {
    ($generate:path $(, $argument:ident)?) => {
        $generate! {
            $($argument)?
            // Kinds with tables of their own: the type and its map in the state. No kind is added here
            // anymore.
            tables {
                Tenant(Tenant) in tenants = Tenants;
                Principal(Principal) in principals = Principals;
                ApiKey(ApiKey) in api_keys = ApiKeys;
                Role(Role) in roles = Roles;
                Grant(Grant) in grants = Grants;
                Restriction(ToolRestriction) in restrictions = Restrictions;
                Deny(DenyRule) in denies = Denies;
                Upstream(Upstream) in upstreams = Upstreams;
                Budget(Budget) in budgets = Budgets;
                Price(Arc<PriceEntry>) in prices = Prices;
                Metering(Arc<Metering>) in meterings = Meterings;
                Discount(Arc<Discount>) in discounts = Discounts;
                ExchangeRate(ExchangeRate) in rates = Rates;
                Webhook(Webhook) in webhooks = Webhooks;
            }
            // All others, in the order of their names.
            plain {
                /// Roles and tools that users may request.
                AccessOffer(AccessOffer) in access_offers;
                /// Recurring reviews of grants.
                AccessReview(AccessReview) in access_reviews;
                /// Business associate agreements.
                Agreement(Agreement) in agreements;
                /// Alert rules.
                Alert(Alert) in alerts;
                /// Pending and decided approval requests.
                Approval(Approval) in approvals;
                /// The cost centers and teams of principals, projects and keys.
                Attribution(Attribution) in attributions;
                /// What alerts have learned about keys and principals.
                Baseline(Baseline) in baselines;
                /// Other amounts for single subjects of budgets.
                BudgetOverride(BudgetOverride) in budget_overrides;
                /// How a tenant's tools are presented to clients.
                Catalog(Catalog) in catalogs;
                /// The recorded results of control checks.
                CheckResult(CheckResult) in check_results;
                /// Services that inspection rules ask about the content of calls.
                Checker(Checker) in checkers;
                /// Months whose statements are issued.
                ClosedMonth(ClosedMonth) in closed_months;
                /// A user's password and second factors.
                Credential(Credential) in credentials;
                /// Queries with the charts that show them.
                Dashboard(Dashboard) in dashboards;
                /// Which tools carry health data or customers' personal data.
                DataDeclaration(DataDeclaration) in data_declarations;
                /// Tools and keys whose use is a sign of intrusion.
                Decoy(Decoy) in decoys;
                /// References to evidence from outside the gateway.
                EvidenceDocument(EvidenceDocument) in evidence_documents;
                /// The labeled content that keys have received.
                Exposure(Exposure) in exposures;
                /// The controls and reports of compliance standards.
                Framework(Framework) in frameworks;
                /// People who get the same tools, models and budgets.
                Group(Group) in groups;
                /// Security incidents, with their legal holds.
                Incident(Incident) in incidents;
                /// Values and findings that inspection rules ignore.
                InspectionExemption(InspectionExemption) in inspection_exemptions;
                /// Rules on the content of calls.
                InspectionRule(InspectionRule) in inspection_rules;
                /// Until when people keep what an identity provider gave them.
                Lease(Lease) in leases;
                /// Which user a login at an identity provider belongs to.
                Link(Link) in links;
                /// How long a tenant's logins last, and who needs a second factor.
                LoginPolicy(LoginPolicy) in login_policies;
                /// Redactions of tool results.
                Mask(Mask) in masks;
                /// Alert instances.
                AlertInstance(AlertInstance) in alert_instances;
                /// Names for models and their fallbacks.
                ModelAlias(ModelAlias) in model_aliases;
                /// Rules on client addresses, all in the tenant `system`.
                NetworkRule(NetworkRule) in network_rules;
                /// Notes for administrators.
                Note(Note) in notes;
                /// The purposes in the record of processing.
                ProcessingActivity(ProcessingActivity) in processing_activities;
                /// The environments of projects.
                Project(Project) in projects;
                /// Identity providers.
                Provider(Provider) in providers;
                /// The tools whose arguments and results are recorded.
                RecordingRule(RecordingRule) in recording_rules;
                /// The retention of audit events, in the tenant `system`.
                RetentionPolicy(RetentionPolicy) in retention_policies;
                /// The open and closed campaigns of access reviews.
                ReviewCampaign(ReviewCampaign) in review_campaigns;
                /// Reports that are delivered regularly, and the progress of each.
                Schedule(Schedule) in schedules;
                ScheduleState(ScheduleState) in schedule_states;
                /// Groups and users provisioned by SCIM.
                ScimGroup(ScimGroup) in scim_groups;
                ScimUser(ScimUser) in scim_users;
                /// Email and SMS settings.
                Sender(Sender) in senders;
                /// Destinations of events and notifications.
                Sink(Sink) in sinks;
                /// The terms of a tenant's chargeback statements.
                StatementPolicy(StatementPolicy) in statement_policies;
                /// Revocations and disabled records that outlast a deletion.
                Stop(Stop) in stops;
                /// What tools do with data, for flow rules.
                ToolLabel(ToolLabel) in tool_labels;
                /// The approved definitions of tools.
                ToolPin(ToolPin) in tool_pins;
                /// Users' tokens for upstreams.
                UpstreamLogin(UpstreamLogin) in upstream_logins;
                /// Selections of items, each served at its own URL.
                VirtualServer(VirtualServer) in virtual_servers;
            }
        }
    };
}

macro_rules! record_types {
    (
        tables { $($variant:ident($kind:ty) in $map:ident = $table:ident;)* }
        plain { $($(#[$doc:meta])* $new:ident($new_kind:ty) in $new_map:ident;)* }
    ) => {
        /// A record of any kind.
        #[derive(Clone, PartialEq, Debug)]
        pub enum AnyRecord {
            $($variant($kind),)*
            $($new($new_kind),)*
        }

        /// The records of the kinds without a table of their own.
        #[derive(Clone, PartialEq, Debug, Default)]
        pub struct PlainRecords {
            $($(#[$doc])* pub $new_map: OrdMap<(TenantId, RecordId), Versioned<$new_kind>>,)*
        }

        $(record_types!(@from $variant($kind));)*
        $(record_types!(@from $new($new_kind));)*
    };
    (@from $variant:ident($kind:ty)) => {
        impl From<$kind> for AnyRecord {
            fn from(record: $kind) -> Self {
                Self::$variant(record)
            }
        }
    };
}

for_all_kinds!(record_types);

/// Identifies one record.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct RecordName {
    pub kind: String,
    pub tenant: TenantId,
    pub name: String,
}
