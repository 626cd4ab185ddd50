//! Lets an aggregation over `cost_records` read summaries, in which one row stands for many records of one day.
//!
//! The result is the same if the aggregation only sums measures and counts rows, and if its groups and conditions treat
//! all records of such a row alike. A condition that compares the time with a constant does not, so the node uses a
//! summary only where all its records meet that condition. Whether there is a summary for the columns is up to the node.

use std::sync::Arc;

use datafusion::arrow::datatypes::DataType;
use datafusion::common::Column;
use datafusion::common::tree_node::{Transformed, TreeNode as _, TreeNodeRecursion};
use datafusion::datasource::provider_as_source;
use datafusion::error::Result;
use datafusion::execution::SessionState;
use datafusion::functions::core::expr_fn::coalesce;
use datafusion::functions_aggregate::sum::sum;
use datafusion::logical_expr::expr::{AggregateFunction, ScalarFunction};
use datafusion::logical_expr::simplify::SimplifyContext;
use datafusion::logical_expr::utils::{split_conjunction, split_conjunction_owned};
use datafusion::logical_expr::{Aggregate, Expr, Filter, LogicalPlan, LogicalPlanBuilder, Projection, lit};
use datafusion::optimizer::simplify_expressions::ExprSimplifier;
use only1mcp_tables::costs::{COUNT_COLUMN, MEASURES};
use only1mcp_tables::{COST_RECORDS, TIME_COLUMN};

use crate::channel::Channel;
use crate::conditions::Period;
use crate::table::NodeTable;

/// Rewrites a plan that is not yet optimized.
pub(crate) fn rewrite(
    plan: LogicalPlan,
    state: &SessionState,
    channel: &Arc<Channel>,
) -> Result<LogicalPlan> {
    let rewritten = plan.transform_up_with_subqueries(|node| {
        let LogicalPlan::Aggregate(aggregate) = &node else { return Ok(Transformed::no(node)) };
        let is_eligible = aggregate.group_expr.iter().all(is_uniform)
            && aggregate.aggr_expr.iter().all(|expr| classify(expr).is_some());
        if !is_eligible {
            return Ok(Transformed::no(node));
        }
        match summarized(&aggregate.input, Period::ALL, state, channel)? {
            Some(input) => aggregate_summaries(aggregate, input).map(Transformed::yes),
            None => Ok(Transformed::no(node)),
        }
    });
    Ok(rewritten?.data)
}

enum Aggregation {
    /// It gives the same result over summaries.
    Unchanged,
    /// It counts the rows that meet a condition, or all.
    Count(Option<Box<Expr>>),
}

/// Returns `None` if the aggregation needs single records.
fn classify(expr: &Expr) -> Option<Aggregation> {
    let Expr::AggregateFunction(AggregateFunction { func, params }) = expr.clone().unalias() else {
        return None;
    };
    if !params.order_by.is_empty() || !params.filter.as_deref().is_none_or(is_uniform) {
        return None;
    }
    match (func.name(), params.distinct, params.args.as_slice()) {
        ("count", false, [Expr::Literal(value, _)]) if !value.is_null() => {
            Some(Aggregation::Count(params.filter))
        }
        ("sum", false, [Expr::Column(column)]) if MEASURES.contains(&column.name()) => {
            Some(Aggregation::Unchanged)
        }
        ("count", true, [value]) | ("min" | "max", _, [value]) if is_uniform(value) => {
            Some(Aggregation::Unchanged)
        }
        _ => None,
    }
}

/// Whether an expression has the same value for all records of one day that differ only in their measures.
fn is_uniform(expr: &Expr) -> bool {
    let is_time = |expr: &Expr| matches!(expr, Expr::Column(column) if column.name() == TIME_COLUMN);
    let is_day_or_longer = |unit: &Expr| {
        let unit = unit.as_literal().and_then(|unit| unit.try_as_str()?).map(str::to_lowercase);
        matches!(unit.as_deref(), Some("day" | "week" | "month" | "quarter" | "year"))
    };
    let visited = expr.apply(|node| {
        Ok(match node {
            Expr::Cast(cast) if is_time(&cast.expr) && *cast.field.data_type() == DataType::Date32 => {
                TreeNodeRecursion::Jump
            }
            Expr::ScalarFunction(ScalarFunction { func, args })
                if func.name() == "date_trunc"
                    && matches!(args.as_slice(), [unit, time] if is_day_or_longer(unit) && is_time(time)) =>
            {
                TreeNodeRecursion::Jump
            }
            Expr::Column(column) if !is_time(node) && !MEASURES.contains(&column.name()) => {
                TreeNodeRecursion::Continue
            }
            Expr::ScalarFunction(_) if !node.is_volatile_node() => TreeNodeRecursion::Continue,
            Expr::Alias(_)
            | Expr::Literal(..)
            | Expr::BinaryExpr(_)
            | Expr::Like(_)
            | Expr::Not(_)
            | Expr::IsNull(_)
            | Expr::IsNotNull(_)
            | Expr::Between(_)
            | Expr::Case(_)
            | Expr::Cast(_)
            | Expr::InList(_) => TreeNodeRecursion::Continue,
            _ => TreeNodeRecursion::Stop,
        })
    });
    visited.is_ok_and(|end| end != TreeNodeRecursion::Stop)
}

/// Returns `input` over summaries, if it only filters `cost_records` and its conditions allow that.
fn summarized(
    input: &LogicalPlan,
    period: Period,
    state: &SessionState,
    channel: &Arc<Channel>,
) -> Result<Option<LogicalPlanBuilder>> {
    match input {
        LogicalPlan::TableScan(scan)
            if scan.table_name.table() == COST_RECORDS.name && scan.projection.is_none() =>
        {
            let table = provider_as_source(Arc::new(NodeTable::summarized_costs(period, channel.clone())));
            LogicalPlanBuilder::scan(scan.table_name.clone(), table, None).map(Some)
        }
        LogicalPlan::SubqueryAlias(alias) => summarized(&alias.input, period, state, channel)?
            .map(|input| input.alias(alias.alias.clone()))
            .transpose(),
        LogicalPlan::Filter(filter) => {
            let Some(own) = period_of(filter, state) else { return Ok(None) };
            let input = summarized(&filter.input, period.and(own), state, channel)?;
            input.map(|input| input.filter(filter.predicate.clone())).transpose()
        }
        _ => Ok(None),
    }
}

/// Returns the period to which a filter limits the time. `None` if it tells the records of a day apart in another way.
fn period_of(filter: &Filter, state: &SessionState) -> Option<Period> {
    let schema = filter.input.schema();
    let context = SimplifyContext::builder()
        .with_schema(schema.clone())
        .with_config_options(state.config_options().clone());
    let simplifier = ExprSimplifier::new(context.build());
    let mut period = Period::ALL;
    for condition in
        split_conjunction(&filter.predicate).into_iter().filter(|condition| !is_uniform(condition))
    {
        let simplified = simplifier.simplify(simplifier.coerce(condition.clone(), schema).ok()?).ok()?;
        for bound in split_conjunction_owned(simplified) {
            period = period.and(Period::of(&bound)?);
        }
    }
    Some(period)
}

/// Aggregates `input` as `original` does, with the same columns. Counts become sums of [`COUNT_COLUMN`].
fn aggregate_summaries(original: &Aggregate, input: LogicalPlanBuilder) -> Result<LogicalPlan> {
    let mut outputs: Vec<Expr> = original.schema.columns().into_iter().map(Expr::Column).collect();
    let mut aggregations = Vec::new();
    let first = outputs.len().saturating_sub(original.aggr_expr.len());
    for (expr, output) in original.aggr_expr.iter().zip(outputs.iter_mut().skip(first)) {
        let Some(Aggregation::Count(filter)) = classify(expr) else {
            aggregations.push(expr.clone());
            continue;
        };
        let mut count = sum(Expr::Column(Column::new_unqualified(COUNT_COLUMN)));
        if let Expr::AggregateFunction(function) = &mut count {
            function.params.filter = filter;
        }
        let (name, sum_name) =
            (expr.schema_name().to_string(), format!("{COUNT_COLUMN} {}", aggregations.len()));
        *output = coalesce(vec![Expr::Column(Column::new_unqualified(&sum_name)), lit(0_i64)]).alias(name);
        aggregations.push(count.alias(sum_name));
    }
    let aggregate = Aggregate::try_new(Arc::new(input.build()?), original.group_expr.clone(), aggregations)?;
    Projection::try_new(outputs, Arc::new(LogicalPlan::Aggregate(aggregate))).map(LogicalPlan::Projection)
}
