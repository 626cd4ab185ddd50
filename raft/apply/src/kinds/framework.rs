//! Validation and event descriptions of compliance frameworks.

use only1mcp_domain::ids::{RecordId, TenantId};
use only1mcp_domain::limits;
use only1mcp_domain::lookup::of_tenant;
use only1mcp_domain::model::{Framework, FrameworkControl, Permission};
use only1mcp_domain::state::State;

use crate::change::Change;
use crate::json::Object;
use crate::records::Kind;
use crate::validate::{Check, description, distinct, ensure, filled, invalid, list, one_of, text};

/// Refuses to take a report away from a framework. `reports` returns a framework's reports of the kind `kind`.
pub(super) fn check_not_report(
    state: &State,
    kind: &str,
    (tenant, id): (&TenantId, &RecordId),
    reports: fn(&Framework) -> &Vec<String>,
) -> Check {
    let mut frameworks = of_tenant(&state.plain.frameworks, tenant);
    let user = frameworks.find(|framework| reports(framework).iter().any(|report| report == id.as_str()));
    user.map_or(Ok(()), |framework| {
        Err(invalid(kind, format!("is a report of the framework {}: change that first", framework.id)))
    })
}

fn check_texts(field: &str, items: &[String], bytes_max: usize) -> Check {
    list(field, items.len())?;
    items.iter().try_for_each(|item| filled(field, item, bytes_max))
}

fn check_control(control: &FrameworkControl) -> Check {
    filled("controls.id", &control.id, limits::NAME_BYTES_MAX)?;
    check_texts("controls.standard_ids", &control.standard_ids, limits::NAME_BYTES_MAX)?;
    text("controls.category", &control.category, limits::LABEL_BYTES_MAX)?;
    description(&control.description)?;
    check_texts("controls.implementation", &control.implementation, limits::DESCRIPTION_BYTES_MAX)?;
    check_texts("controls.evidence", &control.evidence, limits::DESCRIPTION_BYTES_MAX)
}

fn describe_control(control: &FrameworkControl) -> Object {
    Object::new()
        .some_texts("standard_ids", &control.standard_ids)
        .text("category", &control.category)
        .text("description", &control.description)
        .some_texts("implementation", &control.implementation)
        .some_texts("evidence", &control.evidence)
}

fn check_reports(framework: &Framework, state: &State) -> Check {
    let Framework { tenant, schedules, queries, .. } = framework;
    check_texts("schedules", schedules, limits::NAME_BYTES_MAX)?;
    check_texts("queries", queries, limits::NAME_BYTES_MAX)?;
    distinct("schedules", &schedules.iter().chain(queries).collect::<Vec<_>>())?;
    for id in schedules {
        let problem = format!("there is no schedule {id} with `report: sql`");
        ensure(state.scheduled_query(tenant, id).is_some(), "schedules", &problem)?;
    }
    queries.iter().try_for_each(|id| {
        ensure(state.saved_query(tenant, id).is_some(), "queries", &format!("there is no saved query {id}"))
    })
}

impl Kind for Framework {
    const PERMISSION: Permission = Permission::GlobalAdmin;
    const SINCE_LEVEL: u32 = limits::RELEASE_24;
    type Options = ();

    fn describe(&self, _level: u32) -> String {
        let controls =
            self.controls.iter().fold(Object::new(), |all, one| all.object(&one.id, describe_control(one)));
        Object::new()
            .text("id", &self.id)
            .text("standard", self.standard())
            .object("controls", controls)
            .texts("schedules", &self.schedules)
            .texts("queries", &self.queries)
            .text("reporting_frequency", &self.reporting_frequency)
            .text("auditor", &self.auditor)
            .texts("report_sections", &self.report_sections)
            .bounded()
    }

    fn check(&self, state: &State, _old: Option<&Self>, (): &()) -> Check {
        text("standard", &self.standard, limits::NAME_BYTES_MAX)?;
        list("controls", self.controls.len())?;
        self.controls.iter().try_for_each(check_control)?;
        distinct("controls", &self.controls.iter().map(|control| &control.id).collect::<Vec<_>>())?;
        one_of("reporting_frequency", &self.reporting_frequency, &["monthly", "quarterly", "annual"])?;
        text("auditor", &self.auditor, limits::LABEL_BYTES_MAX)?;
        check_texts("report_sections", &self.report_sections, limits::LABEL_BYTES_MAX)?;
        check_reports(self, state)
    }

    /// No decision depends on it.
    fn announce(_change: &mut Change<'_>, _tenant: &TenantId) {}
}
