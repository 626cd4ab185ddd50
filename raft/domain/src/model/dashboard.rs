//! Dashboards: named lists of queries, each with the chart that shows its result.

use std::collections::BTreeMap;

use crate::ids::{RecordId, TenantId};
use crate::model::named;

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
