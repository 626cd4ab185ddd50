//! The errors of administrative requests, and the one map from them to `tonic::Status`: a stable code, a public
//! message, and a hint when to retry.

use std::time::Duration;

use only1mcp_chargeback::ChargebackError;
use only1mcp_domain::decide::Reason;
use only1mcp_domain::ids::{AuditIndex, CommandId, DecisionId, Revision, TenantId};
use only1mcp_domain::model::Permission;
use only1mcp_domain::outcome::Rejection;
use tonic::{Code, Status};
use tonic_types::{ErrorDetails, StatusExt as _};

use crate::ports::{ProposeError, ReadError, WriteFailure};
pub use crate::sql::SqlError;

/// `google.rpc.ErrorInfo.domain` of every error of this product.
pub const ERROR_DOMAIN: &str = "only1mcp";

/// Ends the message of `AuditFetching`.
pub(crate) const FETCHING_ADVICE: &str = "; try again, or ask another node";

/// Kinds of records that belong to the cluster, or whose id already names the tenant.
const KINDS_WITHOUT_TENANT: [&str; 5] = ["account", "duty", "exchange rate", "node", "tenant"];

/// Why an administrative request failed.
#[derive(Clone, PartialEq, Debug, thiserror::Error)]
pub enum AdminError {
    #[error("no valid credentials: {}", reason.ask())]
    Unauthenticated { reason: Reason },
    #[error("no valid credentials: send `authorization: Bearer <API key>` or use a client certificate")]
    NoCredentials,
    #[error("the token is not valid: {why}")]
    TokenRefused { why: String },
    #[error(
        "this needs the admin port: the public port serves only your own tools, models, limits, runs, approvals and costs"
    )]
    AdminPortOnly,
    #[error("{method} needs {} in tenant {tenant}: {ask}; decision {decision}", permission.text())]
    Denied {
        reason: Reason,
        ask: Box<str>,
        decision: DecisionId,
        revision: Revision,
        method: &'static str,
        permission: Permission,
        tenant: String,
    },
    /// A condition of the caller's tenant, or the scope of its key, refuses a method that needs no permission.
    #[error("{method} is refused in tenant {tenant}: {}; decision {decision}", reason.ask())]
    CallerRefused {
        reason: Reason,
        decision: DecisionId,
        revision: Revision,
        method: &'static str,
        tenant: String,
    },
    /// No permission would help: a rule or an offer names who may.
    #[error("{detail}; decision {decision}")]
    NotEntitled { code: &'static str, detail: String, decision: DecisionId },
    #[error("{}", crate::wording::rejection(.0))]
    Rejected(#[from] Rejection),
    #[error("there is no {kind} {id:?} in tenant {tenant}")]
    NotFound { kind: String, id: String, tenant: TenantId },
    #[error("{field}: {problem}")]
    Invalid { field: String, problem: String },
    #[error("no quorum is reachable: nothing was changed")]
    Unavailable,
    #[error(
        "this node is low on disk space and cannot accept this write: ask another node, or give this one more space"
    )]
    DiskLow,
    #[error("the tenant's data stays in region {region}: ask a node there")]
    WrongRegion { region: String },
    #[error("no key for the tenant's data: {detail}")]
    TenantKey { detail: String },
    #[error("this node's state is older than asked for")]
    Stale,
    #[error("the outcome is unknown: retry with the same command_id {command_id}")]
    OutcomeUnknown { command_id: CommandId },
    #[error("consensus refused the request: {detail}")]
    MembershipRefused { detail: String },
    #[error("the leader did not change in time")]
    TransferUnknown,
    #[error("the page token does not belong to this list: start the list again")]
    PageTokenInvalid,
    #[error("the state that this page token refers to is no longer kept on this node: start the list again")]
    PageTokenStale,
    #[error("too many requests of this kind at once")]
    Overloaded,
    #[error("nothing more of this answer was read for {minutes} minutes, so the response is truncated")]
    NotRead { minutes: u64 },
    #[error("the audit trail could not be read on this node")]
    AuditUnreadable,
    #[error("{detail}{}", FETCHING_ADVICE)]
    AuditFetching { code: &'static str, detail: String },
    /// The request has waited for what `AuditFetching` named.
    #[error("{why}: {detail}; ask another node")]
    NotCaughtUp { code: &'static str, why: &'static str, detail: String },
    #[error(
        "payloads were dropped from the segment that begins with event {first}, and its file has been \
         replaced: make the backup from a new image; what was sent already is not sent again"
    )]
    SegmentReplaced { first: AuditIndex },
    #[error(
        "the payload of event {index} was dropped, which event {record} records: without it the export cannot be \
         verified; export up to {record} or further"
    )]
    RecordOutside { index: AuditIndex, record: AuditIndex },
    #[error("the cost records could not be read on this node")]
    CostsUnreadable,
    #[error("cost records expired while they were being read: repeat the request")]
    CostsExpired,
    #[error("prices, budgets or corrections have changed since the preview: preview again")]
    PreviewOutdated,
    #[error(
        "the report did not finish in time; this node keeps the daily totals computed so far: allow more time"
    )]
    ReportUnfinished,
    #[error("the period has more policy changes than one query can cover: ask for a shorter one")]
    PeriodTooLong,
    #[error("the policy of that time is not known: {detail}")]
    PastNotKept { detail: String },
    #[error("{kind} {name:?}: {error}")]
    InRecord { position: u32, kind: String, name: String, error: Box<AdminError> },
    #[error(
        "the changes need {bytes} bytes in the log, and one entry has {max}: apply them in parts, with --in-parts"
    )]
    ChangesTooLarge { bytes: usize, max: usize },
    #[error("{detail}. Nothing was changed: confirm it, for example with `--allow-shorter-retention`")]
    RetentionShortened { detail: String },
    #[error(
        "{detail}. Nothing was changed: check the price and its unit, or confirm it with `--allow-unusual-price`"
    )]
    PriceUnusual { detail: String },
    #[error("{detail}. Nothing was changed: give it a later start, or confirm it with `--allow-backdating`")]
    PriceBackdated { detail: String },
    #[error(transparent)]
    Sql(#[from] SqlError),
    #[error(transparent)]
    Chargeback(#[from] ChargebackError),
    #[error("the gateway did not answer the request: {detail}")]
    ToolsUnavailable { detail: String },
    #[error("this node has stopped")]
    Stopped,
    #[error("internal error: {detail}")]
    Internal { detail: &'static str },
}

impl AdminError {
    pub fn invalid(field: impl Into<String>, problem: impl ToString) -> Self {
        Self::Invalid { field: field.into(), problem: crate::wording::problem(&problem.to_string()) }
    }

    pub fn not_found(kind: &str, id: impl ToString) -> Self {
        Self::Rejected(Rejection::NotFound { kind: kind.to_owned(), id: id.to_string() })
    }

    /// The error for a record that is missing in a tenant.
    pub fn not_found_in(kind: &str, (tenant, id): (&TenantId, impl ToString)) -> Self {
        Self::NotFound { kind: kind.to_owned(), id: id.to_string(), tenant: tenant.clone() }
    }

    /// Converts a rejection by `apply`, and adds the tenant that was searched. The rejection's own text cannot name it,
    /// because that text is hashed into the chain.
    pub(crate) fn refused(rejection: Rejection, tenant: &TenantId) -> Self {
        match rejection {
            Rejection::NotFound { kind, id } if !KINDS_WITHOUT_TENANT.contains(&kind.as_str()) => {
                Self::NotFound { kind, id, tenant: tenant.clone() }
            }
            other => Self::Rejected(other),
        }
    }

    /// Returns the stable public code.
    pub fn code(&self) -> String {
        let code = match self {
            Self::Unauthenticated { reason }
            | Self::Denied { reason, .. }
            | Self::CallerRefused { reason, .. } => {
                return reason.code().to_ascii_uppercase();
            }
            Self::Rejected(rejection) => rejection.code(),
            Self::InRecord { error, .. } => return error.code(),
            Self::ChangesTooLarge { .. } => "CHANGES_TOO_LARGE",
            Self::RetentionShortened { .. } => "RETENTION_SHORTENED",
            Self::PriceUnusual { .. } => "PRICE_UNUSUAL",
            Self::PriceBackdated { .. } => "PRICE_BACKDATED",
            Self::NoCredentials => "NO_CREDENTIALS",
            Self::TokenRefused { .. } => "KEY_UNKNOWN",
            Self::AdminPortOnly => "ADMIN_PORT_ONLY",
            Self::NotFound { .. } => "NOT_FOUND",
            Self::Invalid { .. } => "INVALID",
            Self::Unavailable => "UNAVAILABLE",
            Self::DiskLow => "DISK_LOW",
            Self::WrongRegion { .. } => "WRONG_REGION",
            Self::TenantKey { .. } => "TENANT_KEY",
            Self::Stale => "STALE",
            Self::OutcomeUnknown { .. } => "OUTCOME_UNKNOWN",
            Self::MembershipRefused { .. } => "MEMBERSHIP_REFUSED",
            Self::TransferUnknown => "TRANSFER_UNKNOWN",
            Self::PageTokenInvalid => "PAGE_TOKEN_INVALID",
            Self::PageTokenStale => "PAGE_TOKEN_STALE",
            Self::Overloaded => "OVERLOADED",
            Self::NotRead { .. } => "NOT_READ",
            Self::AuditUnreadable => "AUDIT_UNREADABLE",
            Self::AuditFetching { code, .. }
            | Self::NotCaughtUp { code, .. }
            | Self::NotEntitled { code, .. } => code,
            Self::SegmentReplaced { .. } => "SEGMENT_REPLACED",
            Self::RecordOutside { .. } => "RECORD_OUTSIDE",
            Self::CostsUnreadable => "COSTS_UNREADABLE",
            Self::PastNotKept { .. } => "PAST_NOT_KEPT",
            Self::CostsExpired => "COSTS_EXPIRED",
            Self::PreviewOutdated => "PREVIEW_OUTDATED",
            Self::PeriodTooLong | Self::ReportUnfinished => "PERIOD_TOO_LONG",
            Self::Sql(error) => error.code(),
            Self::Chargeback(error) => error.code(),
            Self::ToolsUnavailable { .. } => "TOOLS_UNAVAILABLE",
            Self::Stopped => "STOPPED",
            Self::Internal { .. } => "INTERNAL",
        };
        code.to_owned()
    }

    fn grpc_code(&self) -> Code {
        match self {
            Self::Unauthenticated { .. } | Self::NoCredentials | Self::TokenRefused { .. } => {
                Code::Unauthenticated
            }
            Self::Denied { .. }
            | Self::CallerRefused { .. }
            | Self::NotEntitled { .. }
            | Self::AdminPortOnly => Code::PermissionDenied,
            Self::Rejected(rejection) => rejection_code(rejection),
            Self::InRecord { error, .. } => error.grpc_code(),
            Self::Sql(error) => error.grpc_code(),
            Self::Chargeback(error) => chargeback_code(error),
            Self::NotFound { .. } => Code::NotFound,
            Self::Invalid { .. } | Self::PageTokenInvalid => Code::InvalidArgument,
            Self::Unavailable
            | Self::DiskLow
            | Self::Stale
            | Self::Stopped
            | Self::AuditFetching { .. }
            | Self::NotCaughtUp { .. } => Code::Unavailable,
            Self::OutcomeUnknown { .. } | Self::TransferUnknown => Code::DeadlineExceeded,
            Self::MembershipRefused { .. }
            | Self::RecordOutside { .. }
            | Self::PastNotKept { .. }
            | Self::WrongRegion { .. }
            | Self::ToolsUnavailable { .. }
            | Self::RetentionShortened { .. }
            | Self::PriceUnusual { .. }
            | Self::PriceBackdated { .. }
            | Self::TenantKey { .. } => Code::FailedPrecondition,
            Self::PageTokenStale
            | Self::NotRead { .. }
            | Self::SegmentReplaced { .. }
            | Self::PreviewOutdated
            | Self::CostsExpired => Code::Aborted,
            Self::Overloaded
            | Self::PeriodTooLong
            | Self::ReportUnfinished
            | Self::ChangesTooLarge { .. } => Code::ResourceExhausted,
            Self::AuditUnreadable | Self::CostsUnreadable | Self::Internal { .. } => Code::Internal,
        }
    }

    /// Returns when to repeat the same request, if that can help.
    pub(crate) fn retry_after(&self) -> Option<Duration> {
        match self {
            Self::Unavailable | Self::Stale | Self::Overloaded | Self::Stopped => {
                Some(Duration::from_millis(500))
            }
            Self::AuditFetching { .. } | Self::CostsExpired | Self::ReportUnfinished => {
                Some(Duration::from_secs(1))
            }
            Self::OutcomeUnknown { .. } | Self::TransferUnknown => Some(Duration::from_millis(250)),
            // An operator has to free disk space first.
            Self::InRecord { error, .. } => error.retry_after(),
            Self::DiskLow
            | Self::NotCaughtUp { .. }
            | Self::PreviewOutdated
            | Self::RetentionShortened { .. }
            | Self::PriceUnusual { .. }
            | Self::PriceBackdated { .. }
            | Self::ChangesTooLarge { .. }
            | Self::WrongRegion { .. }
            | Self::TenantKey { .. }
            | Self::Unauthenticated { .. }
            | Self::NoCredentials
            | Self::TokenRefused { .. }
            | Self::AdminPortOnly
            | Self::Denied { .. }
            | Self::CallerRefused { .. }
            | Self::NotEntitled { .. }
            | Self::Rejected(_)
            | Self::Chargeback(_)
            | Self::NotFound { .. }
            | Self::Invalid { .. }
            | Self::MembershipRefused { .. }
            | Self::PageTokenInvalid
            | Self::PageTokenStale
            | Self::NotRead { .. }
            | Self::AuditUnreadable
            | Self::SegmentReplaced { .. }
            | Self::RecordOutside { .. }
            | Self::CostsUnreadable
            | Self::PeriodTooLong
            | Self::PastNotKept { .. }
            | Self::Sql(_)
            | Self::ToolsUnavailable { .. }
            | Self::Internal { .. } => None,
        }
    }

    /// Returns the fields of the error as machine-readable names and values.
    fn metadata(&self) -> Vec<(&'static str, String)> {
        match self {
            Self::Denied { decision, revision, method, permission, tenant, .. } => vec![
                ("decision", decision.to_string()),
                ("policy_revision", revision.to_string()),
                ("method", (*method).to_owned()),
                ("permission", permission.text()),
                ("tenant", tenant.clone()),
            ],
            Self::CallerRefused { decision, revision, method, tenant, .. } => vec![
                ("decision", decision.to_string()),
                ("policy_revision", revision.to_string()),
                ("method", (*method).to_owned()),
                ("tenant", tenant.clone()),
            ],
            Self::OutcomeUnknown { command_id } => vec![
                ("command_id", command_id.to_string()),
                ("hint", "retry with the same command_id".to_owned()),
            ],
            Self::Rejected(Rejection::RevisionMismatch { expected, found }) => {
                vec![("expected_revision", expected.to_string()), ("found_revision", found.to_string())]
            }
            Self::NotEntitled { decision, .. } => vec![("decision", decision.to_string())],
            Self::NotFound { tenant, .. } => vec![("tenant", tenant.to_string())],
            Self::InRecord { position, kind, name, error } => {
                let mut all = error.metadata();
                all.extend([
                    ("position", position.to_string()),
                    ("kind", kind.clone()),
                    ("name", name.clone()),
                ]);
                all
            }
            Self::Rejected(Rejection::SecretNotRecoverable { id }) => vec![("id", id.clone())],
            Self::Invalid { field, .. } | Self::Rejected(Rejection::Invalid { field, .. }) => {
                vec![("field", field.clone())]
            }
            _ => Vec::new(),
        }
    }
}

fn rejection_code(rejection: &Rejection) -> Code {
    match rejection {
        Rejection::NotFound { .. } => Code::NotFound,
        Rejection::AlreadyExists { .. } => Code::AlreadyExists,
        Rejection::RevisionMismatch { .. } => Code::Aborted,
        Rejection::Forbidden { .. } | Rejection::Escalation { .. } | Rejection::BeyondEntitlement { .. } => {
            Code::PermissionDenied
        }
        Rejection::Invalid { .. } | Rejection::Cycle { .. } => Code::InvalidArgument,
        Rejection::LimitReached { .. } | Rejection::QuotaExceeded { .. } => Code::ResourceExhausted,
        Rejection::NotFormed {}
        | Rejection::AlreadyFormed {}
        | Rejection::InUse { .. }
        | Rejection::BuiltIn { .. }
        | Rejection::CommandIdConflict {}
        | Rejection::SecretNotRecoverable { .. }
        | Rejection::TokenInvalid {}
        | Rejection::NodeBarred { .. }
        | Rejection::JournalUnposted { .. }
        | Rejection::Fenced { .. }
        | Rejection::Gap { .. }
        | Rejection::BatchMismatch { .. }
        | Rejection::LastAdministrator {}
        | Rejection::TenantClosed { .. }
        | Rejection::RetentionTooEarly { .. }
        | Rejection::OtherSource { .. }
        | Rejection::JobFenced { .. } => Code::FailedPrecondition,
        Rejection::PartRefused { by, .. } => rejection_code(by),
    }
}

fn chargeback_code(error: &ChargebackError) -> Code {
    match error {
        ChargebackError::NotAMonth { .. }
        | ChargebackError::UnknownZone { .. }
        | ChargebackError::TooLarge => Code::InvalidArgument,
        ChargebackError::NotEnded { .. }
        | ChargebackError::NotNext { .. }
        | ChargebackError::TooEarly { .. }
        | ChargebackError::Closed { .. }
        | ChargebackError::Open { .. }
        | ChargebackError::RecordsExpired { .. }
        | ChargebackError::StatementsExpired { .. }
        | ChargebackError::NoRate { .. } => Code::FailedPrecondition,
        ChargebackError::TooManyCostCenters => Code::ResourceExhausted,
        ChargebackError::LedgerMismatch { .. } | ChargebackError::Malformed { .. } => Code::Internal,
    }
}

impl From<AdminError> for Status {
    fn from(error: AdminError) -> Self {
        let mut details = ErrorDetails::new();
        let metadata = error.metadata().into_iter().map(|(name, value)| (name.to_owned(), value));
        details.set_error_info(
            error.code(),
            ERROR_DOMAIN,
            metadata.collect::<std::collections::HashMap<_, _>>(),
        );
        if let Some(delay) = error.retry_after() {
            details.set_retry_info(Some(delay));
        }
        if let AdminError::Invalid { field, problem } = &error {
            details.add_bad_request_violation(field, problem);
        }
        Status::with_error_details(error.grpc_code(), error.to_string(), details)
    }
}

impl From<ReadError> for AdminError {
    fn from(error: ReadError) -> Self {
        match error {
            ReadError::NotReady | ReadError::Behind { .. } => Self::Unavailable,
            ReadError::Stale => Self::Stale,
            ReadError::Stopped { detail } => {
                tracing::warn!(detail, "administrative read on a stopped node");
                Self::Stopped
            }
        }
    }
}

/// Converts the failure to propose the write named `command_id`.
pub fn proposal(failure: WriteFailure, command_id: CommandId) -> AdminError {
    match failure {
        WriteFailure::DiskLow => AdminError::DiskLow,
        WriteFailure::WrongRegion { region } => AdminError::WrongRegion { region },
        WriteFailure::TenantKey { detail } => AdminError::TenantKey { detail },
        WriteFailure::MembershipRefused { detail } => AdminError::MembershipRefused { detail },
        WriteFailure::Propose(ProposeError::NotReady) => AdminError::Unavailable,
        WriteFailure::Propose(ProposeError::TooLarge { bytes, max }) => {
            AdminError::ChangesTooLarge { bytes, max }
        }
        WriteFailure::Propose(why @ (ProposeError::Unknown { .. } | ProposeError::Stopped { .. })) => {
            tracing::info!(%why, "the outcome of an administrative write is unknown");
            AdminError::OutcomeUnknown { command_id }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn status_carries_code_domain_metadata_and_retry_hint() {
        let status = Status::from(AdminError::OutcomeUnknown { command_id: CommandId([0xab; 16]) });
        assert_eq!(status.code(), Code::DeadlineExceeded);
        let details = status.get_error_details();
        let info = details.error_info().unwrap();
        assert_eq!((info.reason.as_str(), info.domain.as_str()), ("OUTCOME_UNKNOWN", ERROR_DOMAIN));
        assert_eq!(info.metadata.get("command_id").unwrap(), &"ab".repeat(16));
        assert!(details.retry_info().is_some());
        assert!(status.message().contains("same command_id"));
    }

    #[test]
    fn missing_audit_segment_can_be_retried() {
        let detail = "events 1 to 9 are not on this node yet".to_owned();
        let status = Status::from(AdminError::AuditFetching { code: "AUDIT_SEGMENT_LACKING", detail });
        assert_eq!(status.code(), Code::Unavailable);
        let details = status.get_error_details();
        assert_eq!(details.error_info().unwrap().reason, "AUDIT_SEGMENT_LACKING");
        assert!(details.retry_info().is_some());
    }

    #[test]
    fn not_found_names_the_searched_tenant() {
        let tenant = TenantId::new("acme").unwrap();
        let refused = |kind: &str| {
            let rejection = Rejection::NotFound { kind: kind.to_owned(), id: "x".to_owned() };
            Status::from(AdminError::refused(rejection, &tenant))
        };
        for status in [refused("role"), AdminError::not_found_in("role", (&tenant, "x")).into()] {
            assert_eq!(status.message(), r#"there is no role "x" in tenant acme"#);
            let details = status.get_error_details();
            let info = details.error_info().unwrap();
            assert_eq!((status.code(), info.reason.as_str()), (Code::NotFound, "NOT_FOUND"));
            assert_eq!(info.metadata.get("tenant").map(String::as_str), Some("acme"));
        }
        assert_eq!(refused("node").message(), r#"there is no node "x""#);
    }

    #[test]
    fn rejections_keep_their_code() {
        let status = Status::from(AdminError::from(Rejection::RevisionMismatch { expected: 3, found: 4 }));
        assert_eq!(status.code(), Code::Aborted);
        assert_eq!(status.get_error_details().error_info().unwrap().reason, "REVISION_MISMATCH");
        assert!(status.get_error_details().retry_info().is_none());
    }
}
