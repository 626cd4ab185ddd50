//! Completes a schedule, and makes the checks that need time zone tables or the API's dimensions.

use only1mcp_domain::ids::SYSTEM_TENANT;
use only1mcp_domain::model::{Frequency, ReportKind, Schedule};
use only1mcp_reports::{Calendar, dimensions};

use crate::call::Identity;
use crate::error::AdminError;
use crate::ports::View;

pub(crate) fn complete(
    mut schedule: Schedule,
    caller: &Identity,
    view: &View,
) -> Result<Schedule, AdminError> {
    let state = &view.state;
    let stored = state.plain.schedules.get(&(schedule.tenant.clone(), schedule.id.clone()));
    let reporting_zone =
        state.tenants.get(&schedule.tenant).and_then(|tenant| tenant.value.reporting_zone.as_ref());
    if let Some(zone) = reporting_zone.filter(|_| schedule.zone.is_empty()) {
        // A schedule keeps its zone, because a change would repeat or skip some hours.
        schedule.zone = match (schedule.report(), stored) {
            (ReportKind::Tables, _) => String::new(),
            (_, Some(stored)) => stored.value.zone.clone(),
            (ReportKind::Statements, None) => {
                only1mcp_chargeback::zone_of(state, &schedule.tenant).to_owned()
            }
            (_, None) => zone.clone(),
        };
    }
    // Leaving it out must not move the periods.
    if schedule.fiscal_year_start == 0
        && matches!(schedule.frequency(), Frequency::Quarterly | Frequency::Yearly)
    {
        schedule.fiscal_year_start = stored.map_or(0, |stored| stored.value.fiscal_year_start);
    }
    if schedule.run_as.is_empty() {
        // A tenant's administrator cannot change a schedule that goes on running as an operator.
        let kept = stored
            .map(|stored| &stored.value)
            .filter(|old| old.run_as_tenant.is_empty() || caller.tenant.is_system());
        let tenant = if caller.tenant.is_system() { SYSTEM_TENANT } else { "" };
        (schedule.run_as, schedule.run_as_tenant) = match kept {
            Some(old) => (old.run_as.clone(), old.run_as_tenant.clone()),
            None => (caller.principal.to_string(), tenant.to_owned()),
        };
    }
    if schedule.run_as_tenant == schedule.tenant.as_str() {
        schedule.run_as_tenant.clear();
    }
    Calendar::of(&schedule).map_err(|problem| AdminError::invalid("zone", problem))?;
    super::tables::selected(&schedule)?;
    dimensions(&schedule.by).map_err(|problem| AdminError::invalid("by", problem))?;
    Ok(schedule)
}
