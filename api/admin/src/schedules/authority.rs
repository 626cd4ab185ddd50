//! The authority with which a schedule runs. It is checked at every run, by the same evaluator as a request.

use std::time::Duration;

use only1mcp_domain::decide::Decision;
use only1mcp_domain::ids::PrincipalId;
use only1mcp_domain::model::{Permission, ReportKind, Schedule};
use tokio::time::Instant;

use crate::authority::RequiredAuthority;
use crate::call::{AdminCall, Identity};
use crate::core::Core;
use crate::error::AdminError;
use crate::ports::View;

/// How long a run waits for the cluster. Reading history may take longer (`progress`).
const DEADLINE: Duration = Duration::from_mins(10);

/// Returns a request of the schedule's principal. It has no key, address or second factor, so a role that depends on one
/// of them does not apply. INVARIANT: P5
pub(super) fn call_of(schedule: &Schedule, method: &'static str) -> Result<AdminCall, AdminError> {
    let principal =
        PrincipalId::new(&schedule.run_as).map_err(|error| AdminError::invalid("run_as", error))?;
    Ok(AdminCall {
        method,
        identity: Identity {
            tenant: schedule.run_as_tenant(),
            principal,
            key: None,
            mfa: false,
            agent: None,
        },
        ip: None,
        user_agent: String::new(),
        request_id: format!("{}{}", crate::call::SCHEDULE_REQUEST_PREFIX, schedule.id),
        deadline: Instant::now() + DEADLINE,
        is_public: false,
        tool_deadline: tokio::time::Instant::now(),
        newest_pages: false,
        request_digest: None,
    })
}

/// Queries also need the permissions of each table that they read.
fn permissions(schedule: &Schedule) -> Vec<Permission> {
    match schedule.report() {
        ReportKind::CostReport | ReportKind::CostExport | ReportKind::Dashboard => vec![Permission::CostView],
        ReportKind::Statements | ReportKind::PriceImport => {
            vec![Permission::CostView, Permission::CostBudgetSet]
        }
        ReportKind::Sql => Vec::new(),
        ReportKind::Tables => {
            let tables = super::tables::selected(schedule).unwrap_or_default();
            tables.iter().flat_map(|table| table.permissions).cloned().collect()
        }
    }
}

/// Checks the permissions of the report, and records a refusal.
pub(super) fn authorize(
    core: &Core,
    call: &AdminCall,
    view: &View,
    schedule: &Schedule,
) -> Result<(), AdminError> {
    permissions(schedule).into_iter().try_for_each(|permission| {
        core.authorize_need(call, view, &schedule.tenant, &RequiredAuthority::InTenant(permission))
    })
}

/// Describes why [`authorize`] would fail. Nothing is recorded.
pub(super) fn refusal(core: &Core, call: &AdminCall, view: &View, schedule: &Schedule) -> Option<String> {
    permissions(schedule).iter().find_map(|permission| {
        let Decision::Deny(denial) = core.decide(call, view, &schedule.tenant, permission) else {
            return None;
        };
        let (principal, code) = (&schedule.run_as, denial.reason.code().to_ascii_uppercase());
        Some(format!(
            "{principal} is denied {} ({code}): set run_as to a principal that has it without conditions",
            permission.text()
        ))
    })
}
