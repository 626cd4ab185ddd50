//! Validation and event descriptions of dashboards. Queries are only stored here: they are parsed when they run.

use std::collections::BTreeMap;

use crate::apply::authority::Required;
use crate::apply::change::Change;
use crate::apply::describe::texts_by_name;
use crate::apply::json::Object;
use crate::apply::kinds::framework::check_not_report;
use crate::apply::records::{CountBound, Kind, WriteMode, sum, texts};
use crate::apply::validate::{Check, distinct, ensure, filled, invalid, list, list_of, one_of, text};
use crate::free_text::{recorded_query, recorded_values};
use crate::ids::{RecordId, TenantId};
use crate::limits;
use crate::lookup::of_tenant;
use crate::model::{Dashboard, KindGroup, KindInfo, Permission, ReplayImpact, Schedule, Widget, WidgetType};
use crate::state::State;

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

impl Dashboard {
    fn schedule<'s>(&'s self, state: &'s State) -> Option<&'s Schedule> {
        of_tenant(&state.plain.schedules, &self.tenant)
            .find(|schedule| schedule.dashboard == self.id.as_str())
    }

    fn check_not_in_framework(&self, state: &State) -> Check {
        check_not_report(state, Self::NAME, (&self.tenant, &self.id), |framework| &framework.queries)
    }
}

impl Kind for Dashboard {
    const INFO: KindInfo = KindInfo::new("dashboard", "dashboard")
        .summary("A page of charts and tables, each from a SQL query.")
        .listed(KindGroup::Alerts, 130)
        .columns("params")
        .page("dashboards")
        .impact(ReplayImpact::None)
        .not_replayed(KindInfo::NOT_ACCESS);
    const PERMISSION: Permission = Permission::CostBudgetSet;
    const BOUND: CountBound = (|_| limits::DASHBOARDS_PER_TENANT_MAX, "dashboards in one tenant");
    const SINCE_LEVEL: u32 = limits::FEATURE_LEVEL_ANALYTICS;
    type Options = ();

    fn key(&self) -> (TenantId, RecordId) {
        (self.tenant.clone(), self.id.clone())
    }

    fn tenant(&self) -> &TenantId {
        &self.tenant
    }

    fn size_bytes(&self) -> usize {
        sum([
            texts([self.tenant.as_str(), self.id.as_str(), &self.title]),
            texts(self.params.iter().flat_map(|(name, value)| [name, value])),
            texts(self.widgets.iter().flat_map(|one| [&one.id, &one.r#type, &one.title, &one.query])),
        ])
    }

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
        let is_used = self.schedule(state).is_some() || self.check_not_in_framework(state).is_err();
        Required::within(&self.tenant, if is_used { Schedule::PERMISSION } else { Self::PERMISSION })
    }

    fn check(&self, state: &State, _old: Option<&Self>, (): &()) -> Check {
        if self.saved_query().is_none() {
            self.check_not_in_framework(state)?;
        }
        text("title", &self.title, limits::LABEL_BYTES_MAX)?;
        params(&self.params)?;
        ensure(!self.widgets.is_empty(), "widgets", "is empty")?;
        list_of("widgets", self.widgets.len(), limits::WIDGETS_MAX)?;
        self.widgets.iter().try_for_each(check_widget)?;
        distinct("widgets", &self.widgets.iter().map(|widget| &widget.id).collect::<Vec<_>>())
    }

    fn check_unused(&self, state: &State) -> Check {
        self.check_not_in_framework(state)?;
        self.schedule(state).map_or(Ok(()), |schedule| {
            Err(invalid(Self::NAME, format!("is used by the schedule {}: change that first", schedule.id)))
        })
    }

    /// No decision depends on it.
    fn announce(_change: &mut Change<'_>, _tenant: &TenantId) {}
}
