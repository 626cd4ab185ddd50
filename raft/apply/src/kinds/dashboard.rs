//! Validation and event descriptions of dashboards. Queries are only stored here: they are parsed when they run.

use std::collections::BTreeMap;

use only1mcp_domain::free_text::{recorded_query, recorded_values};
use only1mcp_domain::ids::TenantId;
use only1mcp_domain::limits;
use only1mcp_domain::lookup::of_tenant;
use only1mcp_domain::model::{Dashboard, Permission, Schedule, Widget, WidgetType};
use only1mcp_domain::records::Record as _;
use only1mcp_domain::state::State;

use crate::authority::Required;
use crate::change::Change;
use crate::describe::texts_by_name;
use crate::json::Object;
use crate::kinds::framework::check_not_report;
use crate::records::{Kind, WriteMode};
use crate::validate::{Check, distinct, ensure, filled, invalid, list, list_of, one_of, text};

/// Checks the size and the characters of a SQL statement.
pub(super) fn query(field: &str, query: &str) -> Check {
    ensure(!query.trim().is_empty(), field, "is empty")?;
    text(field, &query.replace(['\n', '\r', '\t'], " "), limits::SAVED_QUERY_BYTES_MAX)
}

pub(super) fn params(params: &BTreeMap<String, String>) -> Check {
    list("params", params.len())?;
    params.iter().try_for_each(|(name, value)| {
        filled("params", name, limits::NAME_BYTES_MAX)?;
        let is_name = name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_');
        ensure(is_name, "params", "has a name with other characters than letters, digits and _")?;
        text("params", value, limits::DESCRIPTION_BYTES_MAX)
    })
}

fn check_widget(widget: &Widget) -> Check {
    filled("widgets.id", &widget.id, limits::NAME_BYTES_MAX)?;
    let field = |name| format!("widgets.{}.{name}", widget.id);
    let types: Vec<&str> = WidgetType::ALL.iter().map(|kind| kind.name()).collect();
    ensure(!widget.r#type.is_empty(), &field("type"), &format!("is missing: use {}", types.join(", ")))?;
    one_of(&field("type"), &widget.r#type, &types)?;
    text(&field("title"), &widget.title, limits::LABEL_BYTES_MAX)?;
    query(&field("query"), &widget.query)
}

fn schedule_of<'s>(dashboard: &'s Dashboard, state: &'s State) -> Option<&'s Schedule> {
    of_tenant(&state.plain.schedules, &dashboard.tenant)
        .find(|schedule| schedule.dashboard == dashboard.id.as_str())
}

fn check_not_in_framework(dashboard: &Dashboard, state: &State) -> Check {
    check_not_report(state, Dashboard::NAME, (&dashboard.tenant, &dashboard.id), |framework| {
        &framework.queries
    })
}

impl Kind for Dashboard {
    const PERMISSION: Permission = Permission::CostBudgetSet;
    const SINCE_LEVEL: u32 = limits::release_24::ANALYTICS;
    type Options = ();

    fn describe(&self, level: u32) -> String {
        let widgets = self.widgets.iter().fold(Object::new(), |all, one| {
            let widget = Object::new().text("type", &one.r#type).text("title", &one.title);
            all.object(&one.id, widget.text("query", recorded_query(level, &one.query)))
        });
        let object = Object::new().text("id", &self.id).text("title", &self.title);
        object
            .object("params", texts_by_name(&recorded_values(level, &self.params)))
            .object("widgets", widgets)
            .bounded()
    }

    /// A schedule runs the queries with the permissions of its own principal, so changing them changes the schedule.
    /// Likewise, only those who may change a framework may change its reports.
    fn needed_to_put(&self, state: &State, _must: WriteMode) -> Required {
        let is_used = schedule_of(self, state).is_some() || check_not_in_framework(self, state).is_err();
        Required::within(&self.tenant, if is_used { Schedule::PERMISSION } else { Self::PERMISSION })
    }

    fn check(&self, state: &State, _old: Option<&Self>, (): &()) -> Check {
        if self.saved_query().is_none() {
            check_not_in_framework(self, state)?;
        }
        text("title", &self.title, limits::LABEL_BYTES_MAX)?;
        params(&self.params)?;
        ensure(!self.widgets.is_empty(), "widgets", "is empty")?;
        list_of("widgets", self.widgets.len(), limits::WIDGETS_MAX)?;
        self.widgets.iter().try_for_each(check_widget)?;
        distinct("widgets", &self.widgets.iter().map(|widget| &widget.id).collect::<Vec<_>>())
    }

    fn check_unused(&self, state: &State) -> Check {
        check_not_in_framework(self, state)?;
        schedule_of(self, state).map_or(Ok(()), |schedule| {
            Err(invalid(Self::NAME, format!("is used by the schedule {}: change that first", schedule.id)))
        })
    }

    /// No decision depends on it.
    fn announce(_change: &mut Change<'_>, _tenant: &TenantId) {}
}
