//! Calls of functions, with the clauses that they may have.

use datafusion::common::plan_err;
use datafusion::common::tree_node::TreeNode as _;
use datafusion::error::Result;
use datafusion::logical_expr::expr::{NullTreatment, WindowFunctionParams};
use datafusion::logical_expr::{Expr, JoinType, LogicalPlan, lit};
use sqlparser::ast::{
    self, DuplicateTreatment, Function, FunctionArg, FunctionArgExpr, FunctionArgumentClause,
    FunctionArguments, OrderByExpr,
};

use super::query::sort_keys;
use super::relation::contains;
use super::scope::{Scope, object_name};
use super::windows;
use crate::errors::unsupported;
use crate::functions::aggregates::Clauses;
use crate::functions::{self, Typed, conditional, set_returning};
use crate::values::Kind;

/// Returns a text that is equal for equal rows, and never NULL.
fn row_key(values: Vec<Typed>) -> Result<Typed> {
    let keys = values.iter().map(|value| Typed::stored_as(value.key(), Kind::Text));
    Ok(Typed::new(functions::call("jsonb_build_array", keys.collect())?.expr, Kind::Text))
}

impl Scope<'_> {
    pub(super) fn function(&self, call: &Function) -> Result<Typed> {
        let name = object_name(&call.name);
        self.planner.builds_json.set(self.planner.builds_json.get() || name.contains("json"));
        let (arguments, order, is_distinct) = self.arguments(&name, call)?;
        let mut clauses = Clauses {
            is_distinct,
            filter: call
                .filter
                .as_ref()
                .map(|filter| self.expr(filter)?.condition().map(Box::new))
                .transpose()?,
            order: sort_keys(self, order, |key| self.expr(key))?,
            is_within_group: !call.within_group.is_empty(),
            window: call.over.as_ref().map(|over| self.window(over)).transpose()?,
        };
        let is_plain = !is_distinct && order.is_empty() && call.filter.is_none();
        let null_treatment = call.null_treatment.map(|treatment| match treatment {
            ast::NullTreatment::IgnoreNulls => NullTreatment::IgnoreNulls,
            ast::NullTreatment::RespectNulls => NullTreatment::RespectNulls,
        });
        if let Some(window) = clauses.window.clone().filter(|_| is_plain)
            && let Some(value) =
                windows::function(&name, &arguments, &WindowFunctionParams { null_treatment, ..window })?
        {
            return Ok(value);
        }
        if call.null_treatment.is_some() {
            return unsupported(call, "use FILTER (WHERE … IS NOT NULL)");
        }
        if let Some(input) = self.input.filter(|_| order.is_empty() && !is_distinct && call.over.is_none()) {
            clauses.order.clone_from(&input.order);
        }
        match clauses.aggregate(&name, &arguments)? {
            Some(value) if value.expr.contains_outer() && !value.expr.any_column_refs() => unsupported(
                "an aggregate of an outer query in a subquery",
                "compute it in a subquery in FROM",
            ),
            Some(_)
                if call.over.is_none()
                    && arguments.iter().any(|value| {
                        contains(&value.expr, |expr| {
                            matches!(expr, Expr::AggregateFunction(_) | Expr::WindowFunction(_))
                        })
                    }) =>
            {
                plan_err!("{name} cannot contain an aggregate or a window function: use a subquery")
            }
            Some(value) => Ok(value),
            None if is_plain && call.over.is_none() => {
                self.scalar(&name, arguments, call.args == FunctionArguments::None)
            }
            None => unsupported(
                call,
                "use an aggregate or window function that the manual lists under \"SQL queries\"",
            ),
        }
    }

    /// Returns the arguments, their order, and whether they are distinct.
    pub(super) fn arguments<'a>(
        &self,
        name: &str,
        call: &'a Function,
    ) -> Result<(Vec<Typed>, &'a [OrderByExpr], bool)> {
        let list = match (&call.args, &call.parameters) {
            (FunctionArguments::None, _) => return Ok((Vec::new(), &[], false)),
            (FunctionArguments::List(list), FunctionArguments::None) => list,
            _ => return unsupported(call, "use string_agg or jsonb_agg"),
        };
        let order = match list.clauses.as_slice() {
            [] => &call.within_group,
            [FunctionArgumentClause::OrderBy(order)] if call.within_group.is_empty() => order,
            _ => return unsupported(call, "use only DISTINCT, ORDER BY and FILTER"),
        };
        let is_distinct = list.duplicate_treatment == Some(DuplicateTreatment::Distinct);
        let mut arguments = self.exprs(call.within_group.iter().map(|key| &key.expr))?;
        for argument in &list.args {
            match argument {
                FunctionArg::Unnamed(FunctionArgExpr::Expr(ast::Expr::Tuple(values))) if name == "count" => {
                    arguments.push(row_key(self.exprs(values)?)?)
                }
                FunctionArg::Unnamed(FunctionArgExpr::QualifiedWildcard(table)) if name == "count" => {
                    arguments.push(self.counted_row(&object_name(table), is_distinct)?)
                }
                FunctionArg::Unnamed(FunctionArgExpr::Expr(expr))
                    if matches!(name, "date" | "date_trunc" | "to_char") =>
                {
                    arguments.push(self.day_operand(expr)?)
                }
                FunctionArg::Unnamed(FunctionArgExpr::Expr(expr)) => arguments.push(self.expr(expr)?),
                FunctionArg::Unnamed(FunctionArgExpr::Wildcard)
                    if name == "count" && list.args.len() == 1 => {}
                _ if name == "make_interval" => return unsupported(name, "write n * INTERVAL '1 day'"),
                other => {
                    return unsupported(format!("the argument {other}"), "pass single values, by position");
                }
            }
        }
        Ok((arguments, order, is_distinct))
    }

    /// Plans the argument of `count(table.*)`, which is NULL where an outer join found no row.
    fn counted_row(&self, table: &str, is_distinct: bool) -> Result<Typed> {
        let items = self.input.iter().flat_map(|input| &input.items).filter(|item| item.is_in(Some(table)));
        let values: Vec<Typed> = items.map(|item| item.value.clone()).collect();
        let (Some(input), Some(first)) = (self.input, values.first()) else {
            return plan_err!("{table}.* names no table of FROM");
        };
        let row = if is_distinct { row_key(values.clone())? } else { Typed::integer(1) };
        if !input
            .plan
            .exists(|step| Ok(matches!(step, LogicalPlan::Join(join) if join.join_type != JoinType::Inner)))?
        {
            return Ok(row);
        }
        // Unlike a row of a subquery, a stored row always has some value.
        let source = first.expr.try_as_col().and_then(|column| column.relation.as_ref());
        let is_stored = |step: &LogicalPlan| match step {
            LogicalPlan::SubqueryAlias(named) if Some(&named.alias) == source => {
                matches!(*named.input, LogicalPlan::TableScan(_))
            }
            _ => false,
        };
        if !input.plan.exists(|step| Ok(is_stored(step)))? {
            return unsupported(
                format!("count({table}.*) of a subquery with an outer join"),
                "count a column that is never NULL",
            );
        }
        let is_present = values.into_iter().fold(lit(false), |any, value| any.or(value.expr.is_not_null()));
        conditional::case(&[is_present], vec![row, Typed::null()])
    }

    fn scalar(&self, name: &str, arguments: Vec<Typed>, is_keyword: bool) -> Result<Typed> {
        let now = |kind| Typed::constant(self.planner.now_us, kind);
        match (name, arguments.as_slice()) {
            ("now" | "current_timestamp" | "transaction_timestamp" | "statement_timestamp", []) => {
                now(Kind::Timestamptz)
            }
            ("localtimestamp", []) => now(Kind::Timestamp),
            ("current_date" | "today", []) => now(Kind::Date),
            ("localtime" | "current_time", []) => now(Kind::Time),
            ("age", [since]) => functions::call(name, vec![now(Kind::Date)?, since.clone()]),
            // Such as a column named `user`.
            _ if is_keyword => self.column(None, name),
            _ => match set_returning::columns(name, &arguments)?.as_deref() {
                None => functions::call(name, arguments),
                Some([column]) => set_returning::each_element(column.array.clone()),
                Some(_) => unsupported(format!("the rows of {name} as values"), "call it in FROM"),
            },
        }
    }
}
