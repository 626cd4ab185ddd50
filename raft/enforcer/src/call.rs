//! A call to admit, and the reasons for refusing it.

use std::net::IpAddr;
use std::sync::Arc;

use bytestring::ByteString;
use only1mcp_cluster::ModelDemand;
use only1mcp_domain::activity::{Caller, ItemKind};
use only1mcp_domain::agent::AgentId;
use only1mcp_domain::decide::{Denial, Hints, Reason};
use only1mcp_domain::ids::{
    ApiKeyId, CallId, Digest, McpSessionId, PrincipalId, ProjectId, RecordId, TenantId, UpstreamId,
};
use only1mcp_domain::inspection::{ArgumentReport, Finding};
use only1mcp_domain::ledger::{AccountKey, LimitId};
use only1mcp_domain::model::Tags;
use only1mcp_domain::price::{CostError, QuoteError};
use only1mcp_domain::time::TimestampMs;

use crate::estimates::Estimated;
use crate::local_allowances::Shortage;
use crate::model_calls::Crowding;
use crate::routes::{CompiledRoute, RouteKey};

/// What the gateway knows about one request.
#[derive(Clone, Debug)]
pub struct CallFacts {
    /// The tenant whose item is used.
    pub tenant: TenantId,
    pub caller_tenant: TenantId,
    pub principal: PrincipalId,
    pub key: Option<ApiKeyId>,
    pub agent: Option<AgentId>,
    /// The id of its agent session, as sent; empty if there is none.
    pub agent_session: String,
    pub session: Option<McpSessionId>,
    pub project: Option<ProjectId>,
    /// The virtual server that it came through.
    pub server: Option<RecordId>,
    pub ip: Option<IpAddr>,
    pub mfa: bool,
    pub user_agent: String,
    pub request_id: String,
    /// Tags supplied by the call. They apply as far as its tenant allows.
    pub tags: Tags,
    /// Size of its arguments as received.
    pub input_bytes: u64,
    /// The estimate for its arguments; `None` if its tenant counts no tokens.
    pub argument_tokens: Option<u64>,
    /// Its arguments as received; `None` where nothing is called yet.
    pub arguments: Option<ByteString>,
    /// The annotations of its tool; `None` if they were not looked up.
    pub hints: Option<Hints>,
    /// What inspection rules made of its arguments; `None` if none has run.
    pub inspected: Option<Arc<ArgumentReport>>,
    /// The purpose that the caller stated; empty if there is none.
    pub purpose: String,
}

impl CallFacts {
    pub fn route_key<'a>(&'a self, upstream: &'a UpstreamId, item: &'a str) -> RouteKey<'a> {
        let Self { key, caller_tenant, principal, project, tenant, .. } = self;
        RouteKey {
            key: key.as_ref(),
            caller_tenant,
            principal,
            project: project.as_ref(),
            tenant,
            upstream,
            item,
        }
    }

    /// Returns as many findings in its arguments as a record holds.
    pub(crate) fn findings(&self) -> Vec<Finding> {
        let mut findings = self.inspected.as_ref().map(|report| report.findings.clone()).unwrap_or_default();
        Finding::bound(&mut findings);
        findings
    }

    /// Returns the caller without its agent session, which may have to be encrypted first.
    pub(crate) fn caller(&self) -> Caller {
        Caller {
            tenant: self.caller_tenant.clone(),
            principal: self.principal.clone(),
            key: self.key.clone(),
            session: self.session,
            project: self.project.clone(),
            ip: self.ip,
            user_agent: self.user_agent.clone(),
            personal: None,
            request_id: self.request_id.clone(),
            agent: self.agent.clone(),
            agent_session: String::new(),
        }
    }
}

/// A call to be admitted.
#[derive(Clone, Copy)]
pub(crate) struct CallToAdmit<'a> {
    pub(crate) id: CallId,
    pub(crate) facts: &'a CallFacts,
    pub(crate) kind: ItemKind,
    pub(crate) item: &'a str,
    pub(crate) upstream: &'a UpstreamId,
    pub(crate) route: &'a CompiledRoute,
    pub(crate) argument_digest: Digest,
    pub(crate) estimated: Option<Estimated>,
    pub(crate) model: Option<&'a ModelDemand>,
    pub(crate) crowding: Option<&'a Crowding>,
}

impl CallToAdmit<'_> {
    pub(crate) fn provider_tools(&self) -> &[String] {
        self.model.map(|demand| demand.provider_tools.as_slice()).unwrap_or_default()
    }
}

/// Why a call or session was not admitted, and the details returned to the caller.
#[derive(Debug)]
pub(crate) struct NotAdmitted {
    pub(crate) reason: Reason,
    /// The decision, if the policy refused.
    pub(crate) denial: Option<Denial>,
    /// The exhausted limit, and the start of its next period.
    pub(crate) limit: Option<(AccountKey, TimestampMs)>,
    /// The request needs more than the whole limit, so no later period admits it.
    pub(crate) never_fits: bool,
    /// Extra detail for the caller, such as a pricing error.
    pub(crate) detail: Option<String>,
}

impl From<Reason> for NotAdmitted {
    fn from(reason: Reason) -> Self {
        Self { reason, denial: None, limit: None, never_fits: false, detail: None }
    }
}

impl From<Denial> for NotAdmitted {
    fn from(denial: Denial) -> Self {
        let (reason, detail) = (denial.reason, denial.clause.clone().filter(|clause| clause != denial.ask()));
        Self { denial: Some(denial), detail, ..reason.into() }
    }
}

impl From<Shortage> for NotAdmitted {
    fn from(shortage: Shortage) -> Self {
        let (reason, account, end) = match shortage {
            Shortage::Exceeded { account, end } => (Reason::BudgetExceeded, account, end),
            Shortage::Unavailable { account, end } | Shortage::PeriodOver { account, end } => {
                (Reason::BudgetUnavailable, account, end)
            }
            Shortage::Concurrency { account, end } => match account.limit {
                LimitId::QuotaConnections => (Reason::ConnectionsExceeded, account, end),
                _ => (Reason::ConcurrencyExceeded, account, end),
            },
            Shortage::TooManyAccounts { account, end } => (Reason::AccountsExhausted, account, end),
            Shortage::Overloaded => return Reason::Overloaded.into(),
        };
        Self { limit: Some((account, end)), ..reason.into() }
    }
}

impl From<QuoteError> for NotAdmitted {
    fn from(fault: QuoteError) -> Self {
        let reason = match fault {
            QuoteError::NoPrice { .. }
            | QuoteError::NoRate { .. }
            | QuoteError::NoVariant
            | QuoteError::AmbiguousMetering => Reason::NoPrice,
            QuoteError::NoBound { .. } => Reason::NoBound,
        };
        Self { detail: Some(fault.to_string()), ..reason.into() }
    }
}

/// A price that cannot be computed counts as missing.
impl From<CostError> for NotAdmitted {
    fn from(_: CostError) -> Self {
        Reason::NoPrice.into()
    }
}
