//! The records of the replicated state, one kind in each file. They are plain data: the rules are in `apply` and
//! `decide`.

mod api_key;
mod approval;
mod budget;
mod call_conditions;
mod constraint;
mod duty;
mod grant;
mod login;
mod node;
mod oauth;
mod permission;
mod principal;
mod proof;
mod provision;
mod retention;
mod role;
mod rule;
mod settings;
mod sighting;
mod subject;
mod tags;
mod tenant;
mod upstream;
mod webhook;

pub use api_key::{ApiKey, JoinToken, RunAs, TokenRule};
pub use approval::{
    Approval, ApprovalChange, ApprovalStatus, ApprovalStep, Approvers, StandingApproval, Wanted,
};
pub use budget::{Budget, BudgetScope, Dimension, Measure, PeriodKind};
pub use call_conditions::{
    ArgumentCondition, CallConditions, Environment, IfAbsent, Pattern, Quantifier, prefix_warning,
};
pub use constraint::{Constraints, TimeWindow, Weekdays};
pub use duty::{Duty, DutyId};
pub use grant::Grant;
pub use login::{Login, NewLogin, Renewal};
pub use node::{NodeRecord, NodeRole};
pub use oauth::{Flow, OAuth, TokenChange, TokenStep};
pub use permission::{Glob, GlobError, Permission};
pub use principal::{Principal, PrincipalKind};
pub(crate) use proof::named;
pub use proof::{Counter, Kept, Method, Proof, Reset, Step};
pub use provision::{Provision, Provisioned};
pub use retention::{Dropped, PayloadDrop, Retention, RetentionDays};
pub use role::{BUILT_IN_ROLES, Role, built_in_roles};
pub use rule::{DenyRule, DenySubject, RateLimit, RatePeriod, ToolRestriction};
pub use settings::{ClusterSettings, SealMode};
pub use sighting::{Look, SeenTool, Sighting};
pub use subject::{
    Confidential, Erased, Erasure, Held, Offer, Personal, Slot, SlotPart, Subject, SubjectKey, TenantKey,
    WrappedKey,
};
pub use tags::{CostTags, Tags, is_tag_key, is_tag_value};
pub use tenant::{
    BillingAccount, Branding, IsolationMode, NetworkConfig, Quota, ResourceQuotas, Tenant, TenantStatus,
    TenantTier,
};
pub use upstream::{Handling, HeaderSecret, SessionMode, Transport, Upstream};
pub use webhook::{Disabled, OldKey, Webhook, WebhookEvent};
