//! A call to admit, and the reasons for refusing it.

use only1mcp_cluster::{CallFacts, ModelDemand};
use only1mcp_domain::activity::ItemKind;
use only1mcp_domain::decide::{Denial, Reason};
use only1mcp_domain::ids::{CallId, Digest, UpstreamId};
use only1mcp_domain::ledger::{AccountKey, LimitId};
use only1mcp_domain::price::{CostError, QuoteError};
use only1mcp_domain::time::TimestampMs;

use crate::estimates::Estimated;
use crate::local_allowances::Shortage;
use crate::model_calls::Crowding;
use crate::routes::CompiledRoute;

/// A call to be admitted.
#[derive(Clone, Copy)]
pub(crate) struct CallToAdmit<'a> {
    pub(crate) id: CallId,
    pub(crate) facts: &'a CallFacts<'a>,
    pub(crate) kind: ItemKind,
    pub(crate) item: &'a str,
    pub(crate) upstream: &'a UpstreamId,
    pub(crate) route: &'a CompiledRoute,
    pub(crate) argument_digest: Digest,
    pub(crate) estimated: Option<Estimated>,
    pub(crate) model: Option<&'a ModelDemand>,
    pub(crate) crowding: Option<&'a Crowding<'a>>,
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
            QuoteError::NoPrice { .. } | QuoteError::NoRate { .. } | QuoteError::AmbiguousMetering => {
                Reason::NoPrice
            }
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
