//! A tenant's reporting zone and fiscal year.

use only1mcp_domain::model::Tenant;
use only1mcp_reports::{PeriodError, ReportingCalendar};

use crate::error::AdminError;

pub(crate) fn of(tenant: &Tenant) -> Result<ReportingCalendar, AdminError> {
    let zone = tenant.reporting_zone.as_deref().unwrap_or_default();
    ReportingCalendar::new(zone, tenant.fiscal_year_start.unwrap_or_default()).map_err(|error| {
        let is_zone = matches!(error, PeriodError::UnknownZone(_));
        AdminError::invalid(if is_zone { "reporting_zone" } else { "fiscal_year_start" }, error)
    })
}

/// An empty value removes a setting.
pub(crate) fn complete(tenant: &mut Tenant) -> Result<(), AdminError> {
    tenant.reporting_zone.take_if(|zone| zone.is_empty());
    tenant.fiscal_year_start.take_if(|month| *month == 0);
    of(tenant).map(drop)
}
