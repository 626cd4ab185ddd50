//! The kinds of administered records, one file each: its checks, what it refers to, its permission, its bound and how
//! events describe it. The mechanism that they share is in `apply/records/`.

mod access_offer;
mod alert;
pub(in crate::apply) mod api_key;
mod approval;
mod budget;
mod caller_headers;
mod catalogue;
mod credential;
mod deny;
mod discount;
mod exchange_rate;
mod grant;
mod link;
mod login_policy;
mod mask;
pub(in crate::apply) mod matter;
mod metering;
mod note;
pub(in crate::apply) mod price;
pub(in crate::apply) mod principal;
mod project;
mod provider;
mod residency;
mod restriction;
pub(in crate::apply) mod role;
mod role_graph;
mod scim_group;
mod scim_user;
mod sender;
mod sink;
pub(in crate::apply) mod tenant;
mod token_rule;
pub(in crate::apply) mod tool_pin;
pub(in crate::apply) mod upstream;
pub(in crate::apply) mod upstream_login;
mod upstream_oauth;
mod virtual_server;
pub(in crate::apply) mod webhook;

use std::sync::Arc;

use imbl::OrdMap;

pub use self::access_offer::AccessOffer;
pub use self::alert::{Alert, Watch, fill_template};
pub use self::catalogue::Catalogue;
pub use self::credential::Credential;
pub use self::link::Link;
pub use self::login_policy::LoginPolicy;
pub use self::mask::Mask;
pub use self::matter::{AlertStep, Findings, Matter};
pub use self::note::Note;
pub use self::project::Project;
pub use self::provider::{Preset, Protocol, Provider};
pub use self::scim_group::ScimGroup;
pub use self::scim_user::ScimUser;
pub use self::sender::Sender;
pub use self::sink::{Sink, SinkType};
pub use self::tool_pin::ToolPin;
pub use self::upstream_login::UpstreamLogin;
pub use self::virtual_server::VirtualServer;
use crate::apply::records::{EachKind, Kind, KindVisitor, RecordVisitor, Stored, kinds, rows};
use crate::ids::{
    ApiKeyId, BudgetId, DiscountId, GrantId, MeteringId, PriceId, PrincipalId, RecordId, RoleId, RuleId,
    TenantId, UpstreamId, WebhookId,
};
use crate::model::{
    ApiKey, Approval, Budget, DenyRule, Grant, Principal, Role, Tenant, ToolRestriction, Upstream, Webhook,
};
use crate::price::{Currency, Discount, ExchangeRate, Metering, PriceEntry};
use crate::row::{RowValue, Table};
use crate::state::{State, Versioned};
use crate::time::TimestampMs;

kinds! {
    // Kinds with tables of their own: the type, its key, and its map in the state. No kind is added here any more.
    tables {
        Tenant(Tenant: TenantId) in tenants = Tenants;
        Principal(Principal: (TenantId, PrincipalId)) in principals = Principals;
        ApiKey(ApiKey: ApiKeyId) in api_keys = ApiKeys;
        Role(Role: (TenantId, RoleId)) in roles = Roles;
        Grant(Grant: (TenantId, GrantId)) in grants = Grants;
        Restriction(ToolRestriction: (TenantId, RuleId)) in restrictions = Restrictions;
        Deny(DenyRule: (TenantId, RuleId)) in denies = Denies;
        Upstream(Upstream: (TenantId, UpstreamId)) in upstreams = Upstreams;
        Budget(Budget: (TenantId, BudgetId)) in budgets = Budgets;
        Price(Arc<PriceEntry>: (TenantId, PriceId)) in prices = Prices;
        Metering(Arc<Metering>: (TenantId, MeteringId)) in meterings = Meterings;
        Discount(Arc<Discount>: (TenantId, DiscountId)) in discounts = Discounts;
        ExchangeRate(ExchangeRate: (Currency, TimestampMs)) in rates = Rates;
        Webhook(Webhook: (TenantId, WebhookId)) in webhooks = Webhooks;
    }
    // All others, in the order of their names.
    plain {
        /// What people may ask for.
        AccessOffer(AccessOffer) in access_offers;
        /// What people are told of.
        Alert(Alert) in alerts;
        /// What waits for a person's decision, or has one.
        Approval(Approval) in approvals;
        /// How a tenant's tools are put before clients.
        Catalogue(Catalogue) in catalogues;
        /// A person's password and second factors.
        Credential(Credential) in credentials;
        /// Which person a login at an identity provider belongs to.
        Link(Link) in links;
        /// How long a tenant's logins last, and who needs a second factor.
        LoginPolicy(LoginPolicy) in login_policies;
        /// What is taken out of answers.
        Mask(Mask) in masks;
        /// What alerts have found.
        Matter(Matter) in matters;
        /// What administrators should know of a tenant.
        Note(Note) in notes;
        /// The environments of projects.
        Project(Project) in projects;
        /// Where a company's people log in.
        Provider(Provider) in providers;
        /// The groups and people that a provider keeps here.
        ScimGroup(ScimGroup) in scim_groups;
        ScimUser(ScimUser) in scim_users;
        /// How mail and text messages reach people.
        Sender(Sender) in senders;
        /// Where events and notices are sent.
        Sink(Sink) in sinks;
        /// The approved definitions of tools.
        ToolPin(ToolPin) in tool_pins;
        /// People's tokens for upstreams.
        UpstreamLogin(UpstreamLogin) in upstream_logins;
        /// Choices of items, each at an address of its own.
        VirtualServer(VirtualServer) in virtual_servers;
    }
}
