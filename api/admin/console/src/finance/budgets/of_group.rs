//! What the page of a group shows and changes of its budgets and spend.

use maud::{Markup, html};
use only1mcp_dashboards::money_text;
use only1mcp_design::{Card, Field, Stat, Tone, stats};
use only1mcp_proto::admin as pb;
use only1mcp_proto::model::{BudgetScope, Measure, PeriodKind};
use pb::plan_tool_change_response::Write;

use super::cells::{self, amount_text};
use crate::context::Context;
use crate::error::ConsoleError;
use crate::finance::costs::omissions;
use crate::finance::money::total_text;
use crate::list::WINDOW_ROWS;
use crate::params::segment;
use crate::rejection::Rejection;
use crate::task;

const FIELD: &str = "budget";
/// What [`FIELD`] showed.
const SHOWN_FIELD: &str = "had_budget";

#[derive(Default)]
pub(crate) struct GroupBudgets {
    /// The monthly budget in USD for all its calls, with its revision.
    monthly: Option<(pb::Budget, u64)>,
    /// The other budgets that name the group.
    others: Vec<pb::Budget>,
    forecast: Option<pb::BudgetForecast>,
    /// This month, by person; `None` if it is unknown.
    spend: Option<pb::ReportCostsResponse>,
    /// What selects the group in a cost report.
    key: String,
}

fn scope(group: &str) -> Option<BudgetScope> {
    Some(BudgetScope { group: Some(group.to_owned()), ..Default::default() })
}

impl GroupBudgets {
    async fn stored(ctx: &Context, group: &pb::GroupInfo) -> Result<Self, ConsoleError> {
        let mut found = Self::default();
        let request = pb::ListBudgetsRequest {
            tenant: ctx.tenant.clone(),
            page_size: WINDOW_ROWS,
            ..Default::default()
        };
        for record in ctx.admin.list_all(request).await? {
            let Some(budget) = record.budget else { continue };
            let is_monthly = (budget.measure(), budget.period()) == (Measure::Cost, PeriodKind::Month);
            let named = budget.scope.as_ref().and_then(|scope| scope.group.as_ref());
            let Some(named) = named.filter(|name| **name == group.id || group.former_names.contains(name))
            else {
                continue;
            };
            if is_monthly && budget.per.is_none() && budget.scope == scope(named) && found.monthly.is_none() {
                found.monthly = Some((budget, record.revision));
            } else {
                found.others.push(budget);
            }
        }
        Ok(found)
    }

    /// Empty for a caller who may not see costs, and for the group of everybody.
    pub(crate) async fn load(ctx: &Context, group: &pb::GroupInfo) -> Result<Self, ConsoleError> {
        if !ctx.may(&pb::budgets_methods::LIST_BUDGETS) || group.name == "*" {
            return Ok(Self::default());
        }
        let mut found = Self::stored(ctx, group).await?;
        if let Some((budget, _)) = &found.monthly {
            let request = pb::ForecastBudgetsRequest { budget: budget.id.clone(), ..Default::default() };
            found.forecast = cells::forecasts(ctx, request).await?.pop();
        }
        found.key.clone_from(if group.id.is_empty() { &group.name } else { &group.id });
        let request = pb::ReportCostsRequest {
            tenant: ctx.tenant.clone(),
            period: "this-month".to_owned(),
            by: pb::CostDimension::Principal.into(),
            groups_max: WINDOW_ROWS,
            group_name: found.key.clone(),
            ..Default::default()
        };
        found.spend = ctx.admin.call(request).await.ok().filter(|report| !report.too_many_groups);
        Ok(found)
    }

    pub(crate) fn figures(&self, ctx: &Context) -> Markup {
        let spend = self.spend.as_ref().map(|report| {
            let total = report.total.clone().unwrap_or_default();
            let label = if report.groups_unrecorded.is_some() {
                "Known spend this month"
            } else {
                "Spend this month"
            };
            Stat::new(label, total_text(&total.cost, total.unpriced_calls))
                .note(Tone::Neutral, "Of whoever was a member at the call")
                .link(ctx.link("costs", &[("group", &self.key), ("by", "principal")]))
        });
        let used = self.monthly.as_ref().map(|(budget, _)| {
            let posted = self.forecast.as_ref().map_or("0", |forecast| &forecast.posted);
            Stat::new("Budget used", money_text(posted))
                .note(
                    Tone::Neutral,
                    format!("Of {} · {}", money_text(&budget.amount), cells::start_text(budget)),
                )
                .link(ctx.link(&format!("budgets/{}", segment(&budget.id)), &[]))
        });
        html! {
            @if spend.is_some() || used.is_some() { (stats(spend.into_iter().chain(used))) }
            @if let Some(report) = &self.spend { (omissions(report)) }
        }
    }

    /// Empty if it is unknown.
    pub(crate) fn spend_of(&self, ctx: &Context, principal: &str) -> Markup {
        let Some(report) = &self.spend else { return Markup::default() };
        match report.groups.iter().find(|one| one.key == principal) {
            Some(own) => html! {
                a href=(ctx.url_with("costs", &[("principal", principal), ("group", &self.key)])) { (total_text(&own.cost, own.unpriced_calls)) }
            },
            None => {
                html! { @if report.rest.is_none() && report.groups_unrecorded.is_none() { span.muted { (money_text("0")) } } }
            }
        }
    }

    pub(crate) fn card(&self, ctx: &Context, rejection: &Rejection) -> Markup {
        let stored = self.monthly.as_ref().map_or("", |(budget, _)| &budget.amount);
        let typed = ctx.form.all(FIELD).next().unwrap_or(stored);
        let is_soft = self.monthly.as_ref().is_some_and(|(budget, _)| budget.soft);
        let field = Field::text(FIELD, "US dollars a month")
            .value(typed)
            .placeholder("No limit")
            .with_hidden(SHOWN_FIELD, stored)
            .read_only(!ctx.may(&pb::budgets_methods::PUT_BUDGET))
            .error(rejection.error(FIELD))
            .hint(if is_soft {
                "For all members together. It only reports."
            } else {
                "For all members together. When it is used up, their calls are refused."
            });
        let others = html! {
            @for budget in &self.others {
                p { (ctx.anchor(&format!("budgets/{}", segment(&budget.id)), cells::name(budget))) ": " (amount_text(budget, &budget.amount)) " " (cells::period_text(budget)) }
            }
        };
        html! { @if self.spend.is_some() || self.monthly.is_some() { (Card::new("Budget").body(html! { (field) (task::suffix_field()) (others) })) } }
    }

    /// Returns the write of the monthly budget, if the form has changed its amount.
    pub(crate) async fn entered(
        ctx: &Context,
        group: &pb::GroupInfo,
    ) -> Result<Result<Option<Write>, Rejection>, ConsoleError> {
        let typed = ctx.form.get(FIELD);
        if typed == ctx.form.get(SHOWN_FIELD) {
            return Ok(Ok(None));
        }
        let amount = match Some(typed).filter(|text| !text.is_empty()).map(task::amount).transpose() {
            Ok(amount) => amount.map(|amount| amount.normalize().to_string()),
            Err(why) => return Ok(Err(Rejection::at(FIELD, why))),
        };
        let (budget, if_revision) = Self::stored(ctx, group).await?.monthly.unwrap_or_else(|| {
            // Usage outlives a deleted budget, and a new one with the same id would inherit it.
            let id = format!("{}-{}", task::slug(&group.name, "group"), task::suffix(ctx));
            let (measure, period) = (Measure::Cost.into(), PeriodKind::Month.into());
            let (tenant, description) = (ctx.tenant.clone(), group.name.clone());
            (
                pb::Budget {
                    tenant,
                    id,
                    description,
                    scope: scope(&group.id),
                    measure,
                    period,
                    ..Default::default()
                },
                0,
            )
        });
        let name =
            pb::RecordName { kind: "budget".to_owned(), tenant: ctx.tenant.clone(), name: budget.id.clone() };
        let record = amount.map(|amount| pb::Record {
            kind: Some(pb::record::Kind::Budget(pb::Budget { amount, ..budget })),
        });
        Ok(Ok((record.is_some() || if_revision > 0).then_some(Write {
            name: Some(name),
            record,
            if_revision,
        })))
    }
}
