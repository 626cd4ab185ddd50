//! A dashboard together with the results of its queries.

use std::collections::BTreeMap;

use only1mcp_domain::model::{Dashboard, Widget, WidgetType};
use only1mcp_text::time;

use crate::format::heading;

/// The rows of one result that are kept. A daily chart of five years fits.
const ROWS_MAX: usize = 2_000;

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Column {
    pub name: String,
    /// `text`, `bigint`, `numeric`, `double`, `boolean`, `timestamp`, `date` or `json`.
    pub r#type: String,
}

/// One value for each column; `None` is NULL. Numbers are exact decimals, and timestamps are RFC 3339.
pub type Row = Vec<Option<String>>;

#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct QueryResult {
    pub columns: Vec<Column>,
    pub rows: Vec<Row>,
    /// The number of further rows, which were not kept.
    pub rows_dropped: u64,
}

impl QueryResult {
    pub fn new(columns: Vec<Column>) -> Self {
        Self { columns, ..Self::default() }
    }

    /// Adds a row, or only counts it if the result is too long to show.
    pub fn push(&mut self, row: Row) {
        if self.rows.len() < ROWS_MAX { self.rows.push(row) } else { self.rows_dropped += 1 }
    }
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct WidgetView {
    pub id: String,
    pub title: String,
    pub kind: WidgetType,
    /// The error is a message for the viewer.
    pub result: Result<QueryResult, String>,
}

impl WidgetView {
    pub fn new(widget: &Widget, result: Result<QueryResult, String>) -> Self {
        let title = if widget.title.is_empty() { heading(&widget.id) } else { widget.title.clone() };
        let kind = WidgetType::parse(&widget.r#type).unwrap_or(WidgetType::Table);
        Self { id: widget.id.clone(), title, kind, result }
    }
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DashboardView {
    pub title: String,
    pub tenant: String,
    /// When the queries ran.
    pub at_ms: u64,
    pub params: BTreeMap<String, String>,
    pub widgets: Vec<WidgetView>,
}

impl DashboardView {
    /// Returns a view without widgets. `given` overrides the dashboard's default parameters.
    pub fn new(dashboard: &Dashboard, given: &BTreeMap<String, String>, at_ms: u64) -> Self {
        let title =
            if dashboard.title.is_empty() { heading(dashboard.id.as_str()) } else { dashboard.title.clone() };
        let params = dashboard.params.iter().chain(given).map(|(name, value)| (name.clone(), value.clone()));
        Self {
            title,
            tenant: dashboard.tenant.to_string(),
            at_ms,
            params: params.collect(),
            widgets: Vec::new(),
        }
    }

    /// Returns the tenant, the time and the parameters, which are shown below the title.
    pub(crate) fn context(&self) -> Vec<String> {
        let at = time::timestamp(self.at_ms).map(|at| time::format(at, time::UTC_MINUTE));
        let params = self.params.iter().map(|(name, value)| format!("{name} = {value}"));
        std::iter::once(format!("Tenant {}", self.tenant)).chain(at).chain(params).collect()
    }
}

/// Returns those of a dashboard's parameters that a query mentions, because its widgets need different ones.
pub fn parameters(query: &str, all: &BTreeMap<String, String>) -> BTreeMap<String, String> {
    let names = query
        .split('$')
        .skip(1)
        .filter_map(|rest| rest.split(|c: char| !c.is_ascii_alphanumeric() && c != '_').next());
    names.filter_map(|name| Some((name.to_owned(), all.get(name)?.clone()))).collect()
}
