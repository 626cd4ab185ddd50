//! Dashboards: named lists of queries, each with the chart that shows its result.

use std::collections::BTreeMap;

use crate::ids::{RecordId, TenantId};
use crate::limits;
use crate::model::{KindGroup, KindInfo, ReplayImpact, named};
use crate::records::{CountBound, Record, sum, texts};

named! {
    WidgetType {
        Metric = "metric",
        PieChart = "pie_chart",
        LineChart = "line_chart",
        BarChart = "bar_chart",
        Table = "table",
    }
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Dashboard {
    pub tenant: TenantId,
    pub id: RecordId,
    /// Empty: derived from the id.
    pub title: String,
    /// The default values of `$NAME` in queries.
    pub params: BTreeMap<String, String>,
    pub widgets: Vec<Widget>,
}

impl Dashboard {
    /// The id of the dashboard that every tenant has without a record. Schedules can name it since release 35.
    pub const BUILT_IN_ID: &str = "usage";

    /// The id of a saved query's widget.
    pub const QUERY_WIDGET: &'static str = "query";

    /// Returns the SQL if this is a saved query: a dashboard whose only widget is a table with the id `query`.
    pub fn saved_query(&self) -> Option<&str> {
        let [only] = self.widgets.as_slice() else { return None };
        let is_query = only.id == Self::QUERY_WIDGET && only.r#type == WidgetType::Table.name();
        is_query.then_some(only.query.as_str())
    }
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Widget {
    pub id: String,
    /// The name of a [`WidgetType`].
    pub r#type: String,
    /// Empty: derived from the id.
    pub title: String,
    /// One SELECT statement. It runs with the permissions of whoever views the dashboard.
    pub query: String,
}

impl Record for Dashboard {
    const INFO: KindInfo = KindInfo::new("dashboard", "dashboard")
        .summary("A page of charts and tables, each from a SQL query.")
        .listed(KindGroup::Alerts, 130)
        .columns("params")
        .page("dashboards")
        .impact(ReplayImpact::None)
        .not_replayed(KindInfo::NOT_ACCESS);
    const BOUND: CountBound = (|_| limits::DASHBOARDS_PER_TENANT_MAX, "dashboards in one tenant");

    fn size_bytes(&self) -> usize {
        sum([
            texts([self.tenant.as_str(), self.id.as_str(), &self.title]),
            texts(self.params.iter().flat_map(|(name, value)| [name, value])),
            texts(self.widgets.iter().flat_map(|one| [&one.id, &one.r#type, &one.title, &one.query])),
        ])
    }
}
