//! Declares every RPC once: its method, the authority that it needs, its handler, and whether it writes.
//!
//! The permission is checked before anything about the request's subject is looked up. A write's command is then also
//! checked against the domain's own table, which `apply` consults again. An RPC without a row fails the build.

use std::sync::Arc;

use only1mcp_domain::ids::{ApiKeyId, CommandId};
use only1mcp_domain::model::Permission::{
    AuditDelete, AuditExport, AuditView, CostBudgetSet, CostView, GlobalAdmin, GlobalRead, RecordingView,
    RoleAssign, ServerCreate, ServerDelete, ServerModify, ServerView, UserCreate, UserDelete,
    UserImpersonate, UserModify,
};
use only1mcp_proto::admin as pb;
use only1mcp_proto::grpc::Server;
use tokio_stream::wrappers::ReceiverStream;
use tonic::Response;

use super::declare::{register, services};
use crate::authority::RequiredAuthority::{
    self, Authenticated, InSystem, InTenant, Member, OfCommand, OfGateway, OwnKeyOr, ReadOr,
};
use crate::core::Core;
use crate::prices::import::MAP_BYTES_MAX;
use crate::write::impl_write;
use crate::{
    approvals, audit, backup, budgets, cluster, costs, decisions, people, policy, prices, principals,
    records, roles, schedules, sinks, statements, subjects, tenants, upstreams, webhooks,
};

/// The largest request that carries records. A gRPC server accepts 4 MiB by default.
const RECORDS_REQUEST_BYTES_MAX: usize = 16 << 20;

services! {
    Cluster in cluster_methods {
        unary STATUS: InSystem(GlobalRead) => cluster::status::status;
        unary READ_METRICS: InSystem(GlobalRead) => cluster::status::read_metrics;
        unary CREATE_JOIN_TOKEN: InSystem(GlobalAdmin) => cluster::join_token::create,
            secret(CreateJoinTokenRequest token_id);
        unary REMOVE_NODE: InSystem(GlobalAdmin) => cluster::handlers::remove_node, write(RemoveNodeRequest);
        unary TRANSFER_LEADER: InSystem(GlobalAdmin) => cluster::handlers::transfer_leader;
        unary GET_SETTINGS: InSystem(GlobalRead) => cluster::handlers::get_settings;
        unary SET_SETTINGS: InSystem(GlobalAdmin) => cluster::handlers::set_settings,
            conditional(SetSettingsRequest);
        unary PROMOTE_NODE: InSystem(GlobalAdmin) => cluster::handlers::promote_node,
            write(PromoteNodeRequest);
        unary FINISH_UPGRADE: InSystem(GlobalAdmin) => cluster::upgrade::finish, write(FinishUpgradeRequest);
        unary CONFIRM_CLOCK: InSystem(GlobalAdmin) => cluster::clock::confirm, write(ConfirmClockRequest);
        unary REPAIR_CLOCK: InSystem(GlobalAdmin) => cluster::clock::repair, write(RepairClockRequest);
        stream WATCH_CONFIGURATION: InTenant(GlobalRead) => cluster::watch::watch;
    }

    Tenants in tenants_methods {
        unary CREATE_TENANT: InSystem(GlobalAdmin) => tenants::create_tenant, write(CreateTenantRequest);
        unary GET_TENANT: InTenant(GlobalRead) => tenants::get_tenant;
        unary LIST_TENANTS: InSystem(GlobalRead) => tenants::list_tenants;
        unary UPDATE_TENANT: InSystem(GlobalAdmin) => tenants::update_tenant,
            conditional(UpdateTenantRequest);
        unary SET_TENANT_STATUS: InSystem(GlobalAdmin) => tenants::set_tenant_status,
            conditional(SetTenantStatusRequest);
        unary PURGE_TENANT: InSystem(GlobalAdmin) => tenants::purge_tenant, write(PurgeTenantRequest);
        unary LIST_TEMPLATES: Authenticated => tenants::list_templates;
    }

    Principals in principals_methods {
        unary CREATE_PRINCIPAL: InTenant(UserCreate) => principals::definitions::create_principal,
            write(CreatePrincipalRequest);
        unary GET_PRINCIPAL: ReadOr(UserModify) => principals::definitions::get_principal;
        unary LIST_PRINCIPALS: InTenant(GlobalRead) => principals::list::list;
        unary UPDATE_PRINCIPAL: InTenant(UserModify) => principals::definitions::update_principal,
            conditional(UpdatePrincipalRequest);
        unary DELETE_PRINCIPAL: InTenant(UserDelete) => principals::definitions::delete_principal,
            conditional(DeletePrincipalRequest);
        unary CREATE_KEY: InTenant(UserModify) => principals::keys::create, secret(CreateKeyRequest key_id);
        unary LIST_KEYS: ReadOr(UserModify) => principals::keys::list;
        // A caller's own key needs no permission.
        unary ROTATE_KEY: OwnKeyOr(UserModify) => principals::keys::rotate, secret(RotateKeyRequest key_id);
        unary REVOKE_KEY: OwnKeyOr(UserModify) => principals::revoke::revoke, write(RevokeKeyRequest);
        unary END_SESSIONS: OfCommand(UserModify) => principals::sessions::end, write(EndSessionsRequest);
        unary RESET_CREDENTIAL: InTenant(UserModify) => principals::reset::reset,
            write(ResetCredentialRequest);
        unary RUN_AS: InTenant(UserImpersonate) => principals::run_as::run_as, secret(RunAsRequest key_id);
        unary WHO_AM_I: Authenticated => principals::who_am_i::who_am_i;
        // Only a caller with GlobalRead or AuditView gets any (`people/names.rs`).
        unary GET_NAMES: Authenticated => people::names::get_names;
        unary LIST_GROUPS: InTenant(GlobalRead) => principals::groups::list;
    }

    SelfService in self_service_methods {
        unary LIST_OWN_KEYS: Authenticated => crate::self_service::keys::list;
        // The tenant's login policy decides, in `apply`.
        unary CREATE_OWN_KEY: Authenticated => crate::self_service::keys::create,
            secret(CreateOwnKeyRequest key_id);
        unary LIST_OWN_CONNECTIONS: Authenticated => crate::self_service::connections::list;
        unary DISCONNECT_UPSTREAM: Authenticated => crate::self_service::connections::disconnect,
            write(DisconnectUpstreamRequest);
        unary LIST_OWN_LIMITS: Authenticated => crate::self_service::limits::list;
        unary LIST_OWN_CALLS: Authenticated => crate::self_service::calls::list;
        unary GET_OWN_ENDPOINTS: Authenticated => crate::self_service::endpoints::get;
        unary LIST_OWN_MODELS: Authenticated => crate::self_service::models::list;
        stream EXPORT_OWN_DATA: Authenticated => crate::privacy::handlers::export_own;
        unary GET_PROGRESS: Authenticated => crate::progress::requests::get;
    }

    Roles in roles_methods {
        unary PUT_ROLE: InTenant(RoleAssign) => roles::definitions::put, conditional(PutRoleRequest);
        unary GET_ROLE: InTenant(GlobalRead) => roles::definitions::get;
        unary LIST_ROLES: InTenant(GlobalRead) => roles::definitions::list;
        unary DELETE_ROLE: InTenant(RoleAssign) => roles::definitions::delete, conditional(DeleteRoleRequest);
        unary CREATE_GRANT: InTenant(RoleAssign) => roles::grants::create, write(CreateGrantRequest);
        unary LIST_GRANTS: InTenant(GlobalRead) => roles::grants::list;
        unary REVOKE_GRANT: InTenant(RoleAssign) => roles::grants::revoke, write(RevokeGrantRequest);
        unary PUT_RESTRICTION: InTenant(RoleAssign) => roles::rules::put_restriction,
            conditional(PutRestrictionRequest);
        unary LIST_RESTRICTIONS: InTenant(GlobalRead) => roles::rules::list_restrictions;
        unary DELETE_RESTRICTION: InTenant(RoleAssign) => roles::rules::delete_restriction,
            write(DeleteRestrictionRequest);
        unary PUT_DENY: InTenant(RoleAssign) => roles::rules::put_deny, conditional(PutDenyRequest);
        unary LIST_DENIES: InTenant(GlobalRead) => roles::rules::list_denies;
        unary DELETE_DENY: InTenant(RoleAssign) => roles::rules::delete_deny, write(DeleteDenyRequest);
    }

    Records in records_methods, request_bytes_max = RECORDS_REQUEST_BYTES_MAX {
        unary TRY_PROVIDER: InTenant(GlobalAdmin) => records::handlers::try_provider;
        unary GET_SECRET_STATUS: InTenant(GlobalRead) => records::secret_references::get_status;
        // Each record is checked by itself: changes by the domain's table, reading by `records/access.rs`.
        unary APPLY: Member => records::apply::apply, conditional(ApplyRequest);
        unary GET_RECORD: Member => records::read::get;
        unary LIST_RECORDS: Member => records::read::list;
        unary LIST_KINDS: Authenticated => records::kinds::list;
        unary DELETE_RECORD: OfCommand(GlobalAdmin) => records::read::delete,
            conditional(DeleteRecordRequest);
        stream WATCH_RECORDS: Member => records::watch::watch;
        unary GET_SCHEMA: Authenticated => records::handlers::get_schema;
    }

    Decisions in decisions_methods {
        // For the caller's own rights. Questions about another principal also need GlobalRead (`decisions.rs`).
        unary CHECK: Authenticated => decisions::check;
        unary EXPLAIN: Authenticated => decisions::explain;
        unary CHECK_MANY: Authenticated => decisions::check_many;
        unary WHAT_CAN: Authenticated => decisions::surveys::what_can;
        unary LIST_UNPRICED_ITEMS: InTenant(CostView) => decisions::unpriced::list;
        unary WHO_CAN: InTenant(GlobalRead) => decisions::surveys::who_can;
    }

    Approvals in approvals_methods {
        // Rules and offers define who is authorized (`approvals/visibility.rs`).
        unary LIST_APPROVALS: Member => approvals::read::list;
        unary GET_APPROVAL: Authenticated => approvals::read::get;
        unary DECIDE_APPROVAL: Member => approvals::decide::decide, write(DecideApprovalRequest);
        unary END_APPROVAL: Member => approvals::decide::end, write(EndApprovalRequest);
        unary LIST_OFFERS: Member => approvals::ask::offers;
        unary ASK_FOR_ACCESS: Member => approvals::ask::ask, write(AskForAccessRequest);
        unary BREAK_GLASS: Member => approvals::ask::break_glass, write(BreakGlassRequest);
    }

    Policy in policy_methods, request_bytes_max = RECORDS_REQUEST_BYTES_MAX {
        unary TEST_POLICY: InTenant(GlobalRead) => policy::cases::test;
        unary LINT_POLICY: InTenant(GlobalRead) => policy::lint::lint;
        // It reveals every principal's rights, so it also needs GlobalRead (`policy/rehearse.rs`).
        stream REHEARSE_POLICY: InTenant(AuditView) => policy::rehearse::rehearse;
        stream SUM_OBSERVED: InTenant(AuditView) => policy::observed::sum;
    }

    Upstreams in upstreams_methods {
        // Creating an upstream needs another permission than changing one. Only operators may register one that starts a
        // process.
        unary PUT_UPSTREAM: OfCommand(ServerCreate) => upstreams::put, conditional(PutUpstreamRequest);
        unary GET_UPSTREAM: InTenant(ServerView) => upstreams::get_upstream;
        unary LIST_UPSTREAMS: InTenant(ServerView) => upstreams::list_upstreams;
        unary LIST_MODEL_ALIASES: InTenant(ServerView) => crate::model_aliases::list;
        unary DELETE_UPSTREAM: InTenant(ServerDelete) => upstreams::delete_upstream,
            write(DeleteUpstreamRequest);
        unary SET_UPSTREAM_ENABLED: InTenant(ServerModify) => upstreams::set_upstream_enabled,
            write(SetUpstreamEnabledRequest);
        unary SET_TOOL_ENABLED: InTenant(ServerModify) => upstreams::set_tool_enabled,
            write(SetToolEnabledRequest);
        unary RESET_UPSTREAM: InSystem(GlobalAdmin) => upstreams::reset_upstream, write(ResetUpstreamRequest);
        unary DELETE_HOMES: InSystem(GlobalAdmin) => crate::upstream_homes::delete, write(DeleteHomesRequest);
        // Only operators may try an upstream that starts a process, as with any change of it.
        unary TRY_UPSTREAM: InTenant(ServerModify) => upstreams::try_upstream;
    }

    // The gateway decides what the caller may list and call.
    Tools in tools_methods {
        unary LIST_TOOLS: Authenticated => crate::tools::list;
        unary CALL_TOOL: OfGateway => crate::tools::call;
        unary SURVEY_TOOLS: InTenant(ServerView) => crate::tool_settings::survey;
        unary PLAN_TOOL_CHANGE: InTenant(ServerView) => crate::tool_settings::plan;
    }

    Traffic in traffic_methods {
        unary SUMMARIZE_CALLS: InTenant(AuditView) => crate::traffic::report::summarize;
    }

    Budgets in budgets_methods {
        unary PUT_BUDGET: InTenant(CostBudgetSet) => budgets::definitions::put, conditional(PutBudgetRequest);
        unary GET_BUDGET: InTenant(CostView) => budgets::definitions::get;
        unary LIST_BUDGETS: InTenant(CostView) => budgets::definitions::list;
        unary DELETE_BUDGET: InTenant(CostBudgetSet) => budgets::definitions::delete,
            write(DeleteBudgetRequest);
        unary LIST_ACCOUNTS: InTenant(CostView) => budgets::accounts::list;
        unary FORCE_CLOSE: InSystem(GlobalAdmin) => budgets::force_close::force_close,
            write(ForceCloseRequest);
        unary RECALL: InTenant(CostBudgetSet) => budgets::recall::recall;
    }

    Webhooks in webhooks_methods {
        unary PUT_WEBHOOK: InTenant(CostBudgetSet) => webhooks::definitions::put,
            conditional(PutWebhookRequest);
        unary GET_WEBHOOK: InTenant(CostView) => webhooks::definitions::get;
        unary LIST_WEBHOOKS: InTenant(CostView) => webhooks::definitions::list;
        unary DELETE_WEBHOOK: InTenant(CostBudgetSet) => webhooks::definitions::delete,
            write(DeleteWebhookRequest);
    }

    Sinks in sinks_methods {
        unary LIST_SINKS: InTenant(GlobalRead) => sinks::list_sinks;
        unary TEST_SINK: InTenant(GlobalAdmin) => sinks::test_sink;
        unary RECONCILE_SINK: InTenant(GlobalAdmin) => sinks::reconcile_sink;
        unary REPLAY_ALERT: InTenant(AuditView) => crate::alerts::replay_alert;
    }

    Schedules in schedules_methods {
        unary LIST_SCHEDULES: InTenant(GlobalRead) => schedules::service::list;
        unary RUN_SCHEDULE: InTenant(GlobalAdmin) => schedules::service::run, write(RunScheduleRequest);
    }

    Prices in prices_methods, request_bytes_max = MAP_BYTES_MAX {
        stream IMPORT_PRICES: InTenant(CostBudgetSet) => prices::import::import;
        unary PUT_PRICE: InTenant(CostBudgetSet) => prices::entries::put, conditional(PutPriceRequest);
        unary GET_PRICE: InTenant(CostView) => prices::entries::get;
        unary LIST_PRICES: InTenant(CostView) => prices::list::prices;
        unary DELETE_PRICE: InTenant(CostBudgetSet) => prices::entries::delete, write(DeletePriceRequest);
        unary PUT_METERING: InTenant(CostBudgetSet) => prices::meterings::put,
            conditional(PutMeteringRequest);
        unary GET_METERING: InTenant(CostView) => prices::meterings::get;
        unary LIST_METERINGS: InTenant(CostView) => prices::meterings::list;
        unary DELETE_METERING: InTenant(CostBudgetSet) => prices::meterings::delete,
            write(DeleteMeteringRequest);
        unary PUT_DISCOUNT: InTenant(CostBudgetSet) => prices::discounts::put,
            conditional(PutDiscountRequest);
        unary GET_DISCOUNT: InTenant(CostView) => prices::discounts::get;
        unary LIST_DISCOUNTS: InTenant(CostView) => prices::list::discounts;
        unary DELETE_DISCOUNT: InTenant(CostBudgetSet) => prices::discounts::delete,
            write(DeleteDiscountRequest);
        // Rates hold for all tenants.
        unary PUT_EXCHANGE_RATE: InSystem(CostBudgetSet) => prices::rates::put, write(PutExchangeRateRequest);
        unary LIST_EXCHANGE_RATES: InTenant(CostView) => prices::rates::list;
        unary DELETE_EXCHANGE_RATE: InSystem(CostBudgetSet) => prices::rates::delete,
            write(DeleteExchangeRateRequest);
    }

    // For the caller's own calls, CostViewOwn also opens reports, lists, exports and FORECAST_COSTS: see `costs/scope.rs`.
    Costs in costs_methods {
        unary REPORT_COSTS: InTenant(CostView) => costs::report::report;
        stream EXPORT_COSTS: InTenant(CostView) => costs::export::export;
        unary LIST_COST_RECORDS: InTenant(CostView) => costs::list::list;
        unary CORRECT_COST: InTenant(CostBudgetSet) => costs::correct::correct, write(CorrectCostRequest);
        stream REPAIR_COSTS: InTenant(CostBudgetSet) => costs::repair::run::repair;
    }

    Forecasts in forecasts_methods {
        unary FORECAST_COSTS: InTenant(CostView) => costs::forecast::costs;
        unary FORECAST_BUDGETS: InTenant(CostView) => costs::forecast::budgets;
    }

    Sql in sql_methods {
        // The permissions are those of the tables that the query reads.
        stream RUN_QUERY: Member => crate::sql::handlers::run;
        unary DESCRIBE_TABLES: Authenticated => crate::sql::handlers::describe_tables;
    }

    Audit in audit_methods {
        unary QUERY_AUDIT: InTenant(AuditView) => audit::query::query;
        unary VERIFY_AUDIT: InTenant(AuditView) => audit::verify::verify;
        stream EXPORT_AUDIT: InTenant(AuditExport) => audit::export::export;
        unary GET_AUDIT_HEAD: InTenant(AuditView) => audit::head::get_audit_head;
        unary GET_CHECKPOINT: InTenant(AuditView) => audit::prove::checkpoint;
        unary PROVE_AUDIT: InTenant(AuditView) => audit::prove::event;
        // It lets the caller test guesses of what was in a call.
        unary CHECK_DIGEST: InTenant(AuditExport) => audit::check_digest::check;
        unary GET_SIGNERS: InTenant(AuditView) => audit::prove::signers;
        stream WATCH_AUDIT: InTenant(AuditView) => audit::watch::watch;
        unary GET_RETENTION: InTenant(AuditView) => audit::retention::show;
        // Retention holds for all tenants.
        unary SET_RETENTION: InSystem(GlobalAdmin) => audit::retention::set, conditional(SetRetentionRequest);
        unary RUN_RETENTION: InSystem(AuditDelete) => audit::retention::run, write(RunRetentionRequest);
        unary PLAN_RETENTION: InSystem(AuditDelete) => audit::retention::plan;
    }

    Incidents in incidents_methods {
        stream INVESTIGATE: InTenant(AuditView) => crate::incidents::investigate;
    }

    Recordings in recordings_methods {
        unary READ_RECORDING: InTenant(RecordingView) => crate::recordings::read::read;
    }

    DataAccessReports in data_access_reports_methods {
        unary LIST_DATA_ACCESS: InTenant(AuditView) => crate::data_access::list;
    }

    // A review names its reviewers, who need no permission: see `reviews/access.rs`.
    AccessReviews in access_reviews_methods {
        unary LIST_CAMPAIGNS: Member => crate::reviews::campaigns::list;
        unary LIST_REVIEW_ITEMS: Member => crate::reviews::items::list;
        unary DECIDE_GRANTS: Member => crate::reviews::campaigns::decide, write(DecideGrantsRequest);
        unary START_CAMPAIGN: InTenant(RoleAssign) => crate::reviews::campaigns::start,
            write(StartCampaignRequest);
        unary CLOSE_CAMPAIGN: InTenant(RoleAssign) => crate::reviews::campaigns::close,
            write(CloseCampaignRequest);
        stream REPORT_CAMPAIGN: InTenant(AuditView) => crate::reviews::report::report;
    }

    // Also needs GlobalRead.
    EvidencePacks in evidence_packs_methods {
        stream EXPORT_EVIDENCE_PACK: InTenant(AuditExport) => crate::packs::export::export;
    }

    Controls in controls_methods {
        unary GET_CONTROL_STATUS: InTenant(GlobalRead) => crate::controls::status::get;
    }

    Statements in statements_methods {
        stream CLOSE_MONTH: InTenant(CostBudgetSet) => statements::handlers::close_month;
        stream PREVIEW_MONTH: InTenant(CostView) => statements::handlers::preview;
        stream GET_STATEMENTS: InTenant(CostView) => statements::handlers::get;
        stream SUM_PROVIDER_USAGE: InTenant(CostView) => statements::provider::sum_usage;
    }

    Backups in backups_methods {
        // Backups hold every secret of the cluster.
        stream CREATE_BACKUP: InSystem(GlobalAdmin) => backup::image::create, write(CreateBackupRequest);
        stream READ_SEGMENT: InSystem(GlobalAdmin) => backup::segment::read;
    }

    Privacy in privacy_methods {
        // Encrypted profiles and recorded content need more (`privacy/export.rs`).
        stream EXPORT_SUBJECT: InTenant(GlobalRead) => crate::privacy::handlers::export_subject;
        unary GET_PROCESSING_RECORD: InTenant(GlobalRead) => crate::privacy::reports::processing_record;
        unary GET_IMPACT_INPUT: InTenant(GlobalRead) => crate::privacy::reports::impact_input;
    }

    Subjects in subjects_methods {
        unary GET_SUBJECT: InTenant(GlobalRead) => subjects::status::subject;
        unary ERASE_SUBJECT: InTenant(UserDelete) => subjects::handlers::erase_subject,
            write(EraseSubjectRequest);
        // A principal who may erase a person's data may not thereby lift a hold that forbids it.
        unary HOLD_SUBJECT: InTenant(GlobalAdmin) => subjects::handlers::hold_subject,
            write(HoldSubjectRequest);
        unary GET_ERASURE: InSystem(GlobalRead) => subjects::status::erasure;
        unary RENEW_ERASURE: InSystem(GlobalAdmin) => subjects::handlers::renew_erasure,
            write(RenewErasureRequest);
        unary READ_KEY_TABLE: InSystem(GlobalAdmin) => subjects::key_table::page, write(ReadKeyTableRequest);
    }
}
