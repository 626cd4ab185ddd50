//! The recorded results of a tenant's control checks. A singleton job computes them, and `apply` turns their changes into
//! audit events.

use crate::ids::{RecordId, TenantId};
use crate::limits;
use crate::lookup::of_tenant;
use crate::model::{KindGroup, KindInfo, ReplayImpact, named};
use crate::records::{CountBound, Record, sum, texts};
use crate::state::State;
use crate::time::DAY_MS;

named! {
    /// The status of a check, or of a control.
    CheckStatus {
        Met = "met",
        NotMet = "not_met",
        /// Something other than the gateway is responsible, or there is nothing to examine.
        Outside = "outside",
        /// Evidence is still missing. This status is never recorded.
        Unknown = "unknown",
    }
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct CheckResult {
    pub tenant: TenantId,
    /// The name of a built-in check, or [`crate::model::EvidenceDocument::check_id`].
    pub id: RecordId,
    /// The name of a [`CheckStatus`].
    pub status: String,
    pub finding: String,
    /// Empty if the check is met.
    pub remedy: String,
    /// The controls that depend on the check, each as `STANDARD:ID`.
    pub controls: Vec<String>,
    /// For backups: the time of the newest one, which outlives the node that took it.
    pub observed_at_ms: u64,
    /// When the check got this status. `apply` sets this field and the next.
    pub since_ms: u64,
    /// The time of the tenant's last daily summary.
    pub summarized_at_ms: u64,
}

impl CheckResult {
    /// The action of the event for a changed status. Like the next three, it is reported by a node and has no signature.
    pub const CHANGE_ACTION: &'static str = "admin.control.change";
    /// The action of the daily event that shows that a tenant's checks run.
    pub const SUMMARY_ACTION: &'static str = "admin.control.summary";
    /// The action of the daily event for each check that is still not met.
    pub const UNMET_ACTION: &'static str = "admin.control.unmet";
    /// The action of the event that ends the monitoring of a tenant.
    pub const STOP_ACTION: &'static str = "admin.control.stop";

    pub fn status(&self) -> CheckStatus {
        CheckStatus::parse(&self.status).unwrap_or(CheckStatus::Unknown)
    }
}

/// All results of one tenant. They replace the recorded ones, so none end its monitoring.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct CheckReport {
    pub tenant: TenantId,
    /// The assignment by which the proposer holds [`crate::model::JobId::Controls`].
    pub fence: u64,
    pub results: Vec<CheckResult>,
}

impl State {
    /// Returns the recorded results of a tenant, in the order of their ids.
    pub fn check_results<'s>(&'s self, tenant: &'s TenantId) -> impl Iterator<Item = &'s CheckResult> {
        of_tenant(&self.plain.check_results, tenant)
    }

    /// Whether the tenant's checks have had no summary on this UTC day.
    pub fn is_check_summary_due(&self, tenant: &TenantId) -> bool {
        self.check_results(tenant).all(|result| result.summarized_at_ms / DAY_MS < self.log_time.0 / DAY_MS)
    }
}

impl Record for CheckResult {
    const INFO: KindInfo = KindInfo::new("check_result", "check result")
        .summary("The last recorded result of each control check.")
        .listed(KindGroup::Alerts, 120)
        .columns("status since finding")
        .read_only("The checks of a tenant with a framework run every minute, and record what has changed.")
        .page("compliance")
        .impact(ReplayImpact::None);
    const BOUND: CountBound = (|_| limits::CHECK_RESULTS_PER_TENANT_MAX, "check results in one tenant");

    fn size_bytes(&self) -> usize {
        sum([
            texts([self.tenant.as_str(), self.id.as_str()]),
            texts([&self.status, &self.finding, &self.remedy]),
            texts(&self.controls),
        ])
    }
}
