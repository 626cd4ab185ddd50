//! Subqueries in expressions. DataFusion turns them into joins, and refuses those for which it cannot.

use std::sync::Arc;

use datafusion::common::{Spans, exec_err, plan_err};
use datafusion::error::Result;
use datafusion::functions_aggregate::expr_fn::{count, first_value, max, min};
use datafusion::logical_expr::expr::{Exists, InSubquery};
use datafusion::logical_expr::{
    Expr, Limit, LogicalPlan, LogicalPlanBuilder, Operator, Subquery, binary_expr, lit, when,
};
use datafusion::scalar::ScalarValue;
use sqlparser::ast::Query;

use super::correlation::{self, is_correlated};
use super::operators::compare_rows;
use super::scope::{Scope, outer_reference};
use crate::functions::{Typed, conditional, scalar};
use crate::values::Kind;

pub(super) fn of(plan: LogicalPlan) -> Result<Subquery> {
    correlation::check(&plan, true)?;
    Ok(Subquery {
        outer_ref_columns: plan.all_out_ref_exprs(),
        subquery: Arc::new(plan),
        spans: Spans::new(),
    })
}

/// If a correlated subquery is an aggregation without groups, returns that, `HAVING`, and the first column.
fn single_row(plan: &LogicalPlan) -> Option<(LogicalPlanBuilder, Expr, Expr)> {
    let LogicalPlan::Projection(projection) = plan else { return None };
    let (input, having) = match projection.input.as_ref() {
        LogicalPlan::Filter(filter) => (filter.input.as_ref(), filter.predicate.clone()),
        input => (input, lit(true)),
    };
    let is_single = matches!(input, LogicalPlan::Aggregate(aggregate) if aggregate.group_expr.is_empty());
    let first = projection.expr.first().filter(|_| is_single && is_correlated(plan))?;
    Some((input.clone().into(), having, first.clone().unalias()))
}

fn exists(plan: LogicalPlanBuilder) -> Result<Expr> {
    Ok(Expr::Exists(Exists::new(of(plan.build()?)?, false)))
}

impl Scope<'_> {
    /// Returns the plan of a subquery and its columns.
    fn subquery(&self, query: &Query) -> Result<(LogicalPlanBuilder, Vec<Typed>)> {
        let relation = self.query(query)?;
        Ok((relation.plan.into(), relation.items.into_iter().map(|item| item.value.resolved()).collect()))
    }

    fn only(&self, plan: LogicalPlanBuilder, column: Expr) -> Result<Subquery> {
        plan.project([column.alias(self.fresh_name())])?.build().and_then(of)
    }

    fn total(&self, plan: &LogicalPlanBuilder, aggregate: Expr) -> Result<Expr> {
        let plan = plan.clone().aggregate(Vec::<Expr>::new(), [aggregate.alias(self.fresh_name())])?;
        Ok(Expr::ScalarSubquery(of(plan.build()?)?))
    }

    pub(super) fn exists(&self, query: &Query) -> Result<Expr> {
        let (plan, _) = self.subquery(query)?;
        match single_row(plan.plan()) {
            Some((row, having, _)) => Ok(Expr::ScalarSubquery(self.only(row, having)?).is_true()),
            None => exists(plan),
        }
    }

    pub(super) fn scalar_subquery(&self, query: &Query) -> Result<Typed> {
        let (plan, columns) = self.subquery(query)?;
        let [value] = columns.as_slice() else {
            return plan_err!("a subquery that is a value must have one column");
        };
        if let Some((row, having, first)) = single_row(plan.plan()) {
            return Ok(Typed::new(
                Expr::ScalarSubquery(self.only(row, when(having, first).end()?)?),
                value.kind,
            ));
        }
        if let LogicalPlan::Limit(Limit { skip: None, fetch: Some(rows), input }) = plan.plan()
            && **rows == lit(1_i64)
            && is_correlated(input)
        {
            let (input, order) = match input.as_ref() {
                LogicalPlan::Sort(sort) => (&sort.input, sort.expr.clone()),
                _ => (input, Vec::new()),
            };
            return Ok(Typed::new(
                self.total(&input.clone().into(), first_value(value.expr.clone(), order))?,
                value.kind,
            ));
        }
        if !is_correlated(plan.plan()) || plan.plan().max_rows().is_some_and(|rows| rows <= 1) {
            return Ok(Typed::new(Expr::ScalarSubquery(self.only(plan, value.expr.clone())?), value.kind));
        }
        let arguments = vec![
            Typed::new(self.total(&plan, min(value.expr.clone()))?, value.kind),
            Typed::new(self.total(&plan, count(lit(1_i64)))?, Kind::Bigint),
        ];
        Ok(scalar::lenient("single", arguments, value.kind, |row| match row.int(1)? {
            0 | 1 => Ok(row.value(0).clone()),
            _ => exec_err!("a subquery that is a value returned more than one row"),
        }))
    }

    /// Plans `values operator ANY (query)`.
    pub(super) fn any_row(&self, values: &[Typed], operator: Operator, query: &Query) -> Result<Expr> {
        let (plan, columns) = self.subquery(query)?;
        if columns.len() == 1 && single_row(plan.plan()).is_some() {
            return Ok(self.exists(query)?.and(compare_rows(
                values,
                operator,
                &[self.scalar_subquery(query)?],
            )?));
        }
        let (is_true, is_unknown) = if let ([value], [column]) = (values, columns.as_slice()) {
            let [value, column] = conditional::comparable(value.clone(), column.clone())?;
            let against = |extreme: fn(Expr) -> Expr| {
                self.total(&plan, extreme(column.clone()))
                    .map(|extreme| binary_expr(value.clone(), operator, extreme))
            };
            let is_true = match operator {
                Operator::Eq => {
                    return Ok(Expr::InSubquery(InSubquery::new(
                        Box::new(value),
                        self.only(plan, column)?,
                        false,
                    )));
                }
                Operator::Lt | Operator::LtEq => against(max)?,
                Operator::Gt | Operator::GtEq => against(min)?,
                _ => against(min)?.or(against(max)?),
            };
            let has_null = self.total(&plan, max(column.is_null()))?;
            (is_true, has_null.clone().or(has_null.is_not_null().and(value.is_null())))
        } else {
            let values = values
                .iter()
                .map(|value| self.input.map_or(Ok(value.clone()), |input| outer_reference(value, input)));
            let comparison = compare_rows(&values.collect::<Result<Vec<_>>>()?, operator, &columns)?;
            (exists(plan.clone().filter(comparison.clone())?)?, exists(plan.filter(comparison.is_null())?)?)
        };
        when(is_true, lit(true)).when(is_unknown, lit(ScalarValue::Boolean(None))).otherwise(lit(false))
    }
}
