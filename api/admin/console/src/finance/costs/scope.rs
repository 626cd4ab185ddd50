//! Which cost records a page is about. A link to the rows of a total is a narrower scope, so they add up to that total.
//!
//! In a URL, a scope is `period`, a parameter for each filtered dimension, `no=DIMENSION` for records without a value,
//! and `budget`.

use only1mcp_client::period::TimeRange;
use only1mcp_proto::admin as pb;
use pb::CostDimension as By;

use super::dimension::Dimension;
use super::period::Period;
use super::{OVERVIEW, RECORDS};
use crate::context::Context;
use crate::error::ConsoleError;
use crate::params::with_query;

#[derive(Clone)]
pub(crate) struct Scope {
    pub(super) period: Period,
    /// An empty value selects the records without one.
    pub(super) filter: Vec<(Dimension, String)>,
    /// Unless it is empty, only what was posted on this budget counts.
    pub(super) budget: String,
}

impl Scope {
    pub(crate) fn new(period: Period) -> Self {
        Self { period, filter: Vec::new(), budget: String::new() }
    }

    pub(super) fn of_request(ctx: &Context) -> Result<Self, ConsoleError> {
        Ok(Self::filtered_as(ctx, Period::of_request(ctx).map_err(ConsoleError::Invalid)?))
    }

    /// Returns the scope with the filters of the request, in any period.
    pub(super) fn filtered_as(ctx: &Context, period: Period) -> Self {
        let given = ctx.query.iter().filter(|(_, value)| !value.is_empty());
        let conditions = given.map(|(name, value)| if name == "no" { (value, "") } else { (name, value) });
        let mut scope = Self::new(period).on_budget(ctx.query.get("budget"));
        for (name, value) in conditions {
            if let Some(dimension) = Dimension::parse(name).filter(|dimension| !dimension.is_calendar()) {
                scope = scope.with(dimension, value);
            }
        }
        scope
    }

    pub(crate) fn with(&self, dimension: impl Into<Dimension>, value: &str) -> Self {
        let dimension = dimension.into();
        let mut scope = self.without(&dimension);
        scope.filter.push((dimension, value.to_owned()));
        scope
    }

    pub(super) fn without(&self, dimension: &Dimension) -> Self {
        let mut scope = self.clone();
        scope.filter.retain(|(other, _)| other != dimension);
        scope
    }

    pub(crate) fn on_budget(&self, budget: &str) -> Self {
        Self { budget: budget.to_owned(), ..self.clone() }
    }

    pub(super) fn during(&self, period: Period) -> Self {
        Self { period, ..self.clone() }
    }

    /// Returns the first of `dimensions` that has no filter.
    pub(super) fn first_open(&self, dimensions: &[By]) -> Option<Dimension> {
        let mut all = dimensions.iter().map(|by| Dimension::from(*by));
        all.find(|dimension| self.filter.iter().all(|(filtered, _)| filtered != dimension))
    }

    /// Returns the parameters of the URL, apart from the period.
    pub(super) fn filter_params(&self) -> Vec<(String, String)> {
        let conditions = self.filter.iter().map(|(dimension, value)| match value.as_str() {
            "" => ("no".to_owned(), dimension.name()),
            _ => (dimension.name(), value.clone()),
        });
        let budget = (!self.budget.is_empty()).then(|| ("budget".to_owned(), self.budget.clone()));
        conditions.chain(budget).collect()
    }

    pub(super) fn url(&self, ctx: &Context, path: &str, more: &[(&str, &str)]) -> String {
        let filter = self.filter_params();
        let filter = filter.iter().map(|(name, value)| (name.as_str(), value.as_str()));
        let period = [("period", self.period.text.as_str())];
        with_query(&ctx.url(path), period.into_iter().chain(filter).chain(more.iter().copied()))
    }

    /// Returns the URL of the report. Without a dimension, the page chooses one.
    pub(crate) fn report_url(&self, ctx: &Context, by: Option<Dimension>) -> String {
        self.url(ctx, OVERVIEW, &[("by", &by.map(|by| by.name()).unwrap_or_default())])
    }

    pub(crate) fn records_url(&self, ctx: &Context) -> String {
        self.url(ctx, RECORDS, &[])
    }

    /// Returns the URL of those records that had usage without a price.
    pub(crate) fn unpriced_url(&self, ctx: &Context) -> String {
        self.url(ctx, RECORDS, &[("unpriced", "true")])
    }

    pub(super) fn conditions(&self) -> Vec<pb::CostCondition> {
        let condition = |(dimension, value): &(Dimension, String)| pb::CostCondition {
            dimension: Some(dimension.grouping()),
            value: value.clone(),
        };
        self.filter.iter().map(condition).collect()
    }

    /// Returns the `limit` field of requests.
    pub(super) fn limit(&self) -> String {
        if self.budget.is_empty() { String::new() } else { format!("budget/{}", self.budget) }
    }

    pub(crate) fn request(&self, ctx: &Context, by: &Dimension, groups_max: u32) -> pb::ReportCostsRequest {
        let TimeRange { from_ms, to_ms } = self.period.range;
        pb::ReportCostsRequest {
            tenant: ctx.tenant.clone(),
            from_ms,
            to_ms,
            by: by.by.into(),
            tag: by.tag.clone(),
            groups_max,
            zone: ctx.calendar.zone_name().to_owned(),
            limit: self.limit(),
            filter: self.conditions(),
            ..Default::default()
        }
    }
}

/// A node computes only a few reports at once, so the request is repeated while it is busy.
pub(crate) async fn report(
    ctx: &Context,
    request: pb::ReportCostsRequest,
) -> Result<pb::ReportCostsResponse, ConsoleError> {
    Ok(ctx.admin.call(request).await?)
}
