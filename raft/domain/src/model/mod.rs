//! The records of the replicated state, one kind in each file. They are plain data: the rules are in `apply` and
//! `decide`.

mod access_offer;
mod agreement;
pub(crate) mod alert;
mod alert_instance;
mod api_key;
mod approval;
mod archive_key;
mod attribution;
mod backup;
mod baseline;
mod beta_flags;
mod budget;
mod budget_override;
mod call_conditions;
mod catalog;
mod chargeback;
mod check_result;
mod checker;
mod clock;
mod constraint;
mod credential;
mod dashboard;
mod data_declaration;
mod decoy;
mod detector;
mod evidence_document;
mod exposure;
mod forwarded_headers;
mod framework;
mod grant;
mod grant_activity;
mod group;
mod home;
mod incident;
mod inspection_exemption;
mod inspection_rule;
mod issuer;
mod kind_info;
mod lease;
mod link;
mod login;
mod login_policy;
mod mask;
mod model_alias;
mod model_preset;
mod model_provider;
mod network_rule;
mod node;
mod note;
mod oauth;
pub(crate) mod past;
mod permission;
mod principal;
mod processing_activity;
mod project;
mod proof;
pub mod protocol;
mod provider;
mod provider_fields;
mod provision;
mod record;
mod recording;
mod retention;
mod review;
mod rewind;
mod role;
mod rule;
mod run;
mod sandbox;
mod schedule;
mod scim_group;
mod scim_user;
mod sender;
mod settings;
mod singleton_job;
mod sink;
mod sink_fields;
pub(crate) mod sink_type;
mod stop;
mod subject;
mod tags;
mod tenant;
mod tool_label;
mod tool_observation;
mod tool_pin;
mod upstream;
mod upstream_login;
mod upstream_tls;
mod url;
mod virtual_server;
mod webhook;

pub use access_offer::AccessOffer;
pub use agreement::{Agreement, Recipient};
pub use alert::{Alert, AlertSource, fill_template};
pub use alert_instance::{AlertEvaluation, AlertInstance, AlertStep, KeyRevocation, KeySpared};
pub use api_key::{ApiKey, JoinToken, RunAs, SelfService, TokenRule};
pub use approval::calls_bytes;
pub use approval::{
    Approval, ApprovalChange, ApprovalStatus, ApprovalStep, ApprovalSubject, Approvers, StandingApproval,
};
pub use archive_key::ArchiveKey;
pub use attribution::{Attribution, AttributionTarget};
pub use backup::{BackupReport, BackupStatus};
pub use baseline::Baseline;
pub use beta_flags::{ANY_FLAG, BetaFlags};
pub use budget::{Budget, BudgetScope, Dimension, Measure, PeriodKind};
pub use budget_override::BudgetOverride;
pub use call_conditions::{
    ArgumentCondition, CallConditions, Environment, IfAbsent, Pattern, Quantifier, prefix_warning,
};
pub use catalog::Catalog;
pub use chargeback::{
    CloseMonth, ClosedMonth, IssuedStatement, STATEMENT_ACTION, StatementPolicy, TEMPLATE_ACTION,
    statement_number,
};
pub use check_result::{CheckReport, CheckResult, CheckStatus};
pub use checker::{Checker, CheckerType};
pub use clock::{ClockAdjustment, ClockRewind, ClockState, Rewinds};
pub use constraint::{Constraints, TimeWindow, Weekdays};
pub use credential::{Credential, Invitation};
pub use dashboard::{Dashboard, Widget, WidgetType};
pub use data_declaration::{DataClass, DataDeclaration};
pub use decoy::Decoy;
pub use detector::Detector;
pub use evidence_document::EvidenceDocument;
pub use exposure::{ExposingCall, Exposure};
pub use forwarded_headers::{CREDENTIAL_HEADERS, is_reserved_header};
pub use framework::{Framework, FrameworkControl};
pub use grant::Grant;
pub use grant_activity::{GrantActivities, GrantActivity, GrantActivityRow, GrantUsage};
pub use group::Group;
pub use home::{ClaimHome, DeleteHomes, HomeGeneration, HomeId, HomeLocation};
pub use incident::{Incident, IncidentStep};
pub use inspection_exemption::{InspectionExemption, ValueDigest};
pub use inspection_rule::{
    CustomDetector, InspectedCalls, InspectionAction, InspectionRule, NotChecked, Place,
};
pub use issuer::{ConditionsMet, Issuer, KeptRights, KeyTerms};
pub use kind_info::{KindGroup, KindInfo, ReplayImpact};
pub use lease::{Lease, LeaseStatus, LeaseStep, LeaseUpdate};
pub use link::Link;
pub use login::{Login, NewLogin, Renewal};
pub use login_policy::LoginPolicy;
pub use mask::Mask;
pub use model_alias::{ModelAlias, TargetRank};
pub use model_preset::{ModelApi, ModelEndpoint, ModelPreset};
pub use model_provider::{DeclaredModel, ModelProvider, PROVIDER_TOOL_PREFIX, REGIONAL};
pub use network_rule::{NetworkRule, RequestRate, RequestRateError};
pub use node::{NodeRecord, NodeRole};
pub use note::Note;
pub use oauth::{Flow, OAuth, OAuthOptions, PersonalKey, TokenChange, TokenStep};
pub use past::{PolicyHistory, PolicyHistoryRow, PreviousRecord, Version};
pub use permission::{Glob, GlobError, Permission};
pub use principal::{Principal, PrincipalKind};
pub use processing_activity::ProcessingActivity;
pub use project::Project;
pub(crate) use proof::named;
pub use proof::{AuthStep, Counter, Method, Proof, Reset, StoredSecrets};
pub use protocol::{Preset, Protocol};
pub use provider::Provider;
pub use provision::{Provision, Provisioned};
pub use record::{AnyRecord, PlainRecords, RecordName};
pub use recording::{CallPart, PartPlan, REST_OF_STREAM, RecordingPlan, RecordingRule};
pub use retention::{
    AppliedDrop, CostFileRewrite, PayloadDrop, Purge, Retention, RetentionDays, RetentionPolicy,
    TenantRetention,
};
pub use review::{
    AccessReview, REVIEW_CLOSE_ACTION, REVIEW_OPEN_ACTION, REVIEW_OUTCOME_ACTION, REVIEW_REMIND_ACTION,
    REVIEW_REVOKE_ACTION, ReviewCampaign, ReviewCommand, ReviewOutcome, ReviewStep,
};
pub use rewind::{HistoryUnavailable, Rewind};
pub use role::{BUILT_IN_ROLES, Role, built_in_roles};
pub use rule::{DenyRule, DenySubject, RateLimit, RatePeriod, ToolRestriction};
pub use run::{RUN_CHAIN_DETAIL, Run, RunScope, RunUsage, run_chain};
pub use sandbox::{HomeMode, LandlockAbi, Sandbox, SandboxMode};
pub use schedule::{Delivery, Frequency, ReportKind, RunRequest, RunResult, Schedule, ScheduleState};
pub use scim_group::ScimGroup;
pub use scim_user::ScimUser;
pub use sender::Sender;
pub use settings::{ClusterSettings, SealMode};
pub use singleton_job::{JobId, SingletonJob};
pub use sink::Sink;
pub use sink_type::SinkType;
pub use stop::Stop;
pub use subject::{
    Confidential, EncryptedSlot, Erased, Erasure, GenerationOffer, HeldGenerations, Personal, SlotPart,
    Subject, SubjectKey, TenantKey, WrappedKey,
};
pub use tags::{CostTags, Tags, is_tag_key, is_tag_value};
pub use tenant::{
    BillingAccount, Branding, IsolationMode, NetworkConfig, Quota, ResourceQuotas, Tenant, TenantStatus,
    TenantTier,
};
pub use tool_label::{CallFlow, FlowLabel, FlowLabels, ToolLabel};
pub use tool_observation::{Look, ObservedTool, ToolObservation};
pub use tool_pin::pin_kind_name;
pub use tool_pin::{PinKind, ToolPin};
pub use upstream::{Handling, HeaderSecret, SessionMode, Transport, Upstream};
pub use upstream_login::UpstreamLogin;
pub use upstream_tls::UpstreamTls;
pub use upstream_tls::client_key;
pub use url::{is_encrypted_or_local, is_on_loopback};
pub use virtual_server::VirtualServer;
pub use webhook::{Disabled, OldKey, Webhook, WebhookEvent};
