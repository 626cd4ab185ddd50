//! Calls of functions that return rows, in `FROM` and in the select list.

use datafusion::common::{Column, NullHandling, UnnestOptions};
use datafusion::error::Result;
use datafusion::logical_expr::{Expr, JoinType, LogicalPlanBuilder, lit};
use sqlparser::ast::{FunctionArg, FunctionArgExpr, JoinConstraint, TableFactor};

use super::relation::{Columns, Item, Relation};
use super::scope::{Scope, name, object_name};
use crate::errors::unsupported;
use crate::functions::set_returning::{columns, each_element, list_of, ordinality};

const ADVICE: &str = "use generate_series, unnest, jsonb_each_text or jsonb_array_elements";

/// Whether the rows of a call depend on those of the tables before it.
pub(super) fn is_lateral(call: &Relation) -> bool {
    call.items.iter().any(|item| item.value.expr.any_column_refs())
}

impl Scope<'_> {
    /// Plans `factor` if it is a call. Its items are not expanded yet, and may refer to `before`.
    pub(super) fn table_call(
        &self,
        factor: &TableFactor,
        before: Option<&Relation>,
    ) -> Result<Option<Relation>> {
        let scope = self.inner(before);
        let positional = |arguments: &[FunctionArg]| {
            let planned = arguments.iter().map(|argument| match argument {
                FunctionArg::Unnamed(FunctionArgExpr::Expr(expr)) => scope.expr(expr),
                other => unsupported(format!("the argument {other}"), "pass single values, by position"),
            });
            planned.collect::<Result<Vec<_>>>()
        };
        let (function, arguments, is_numbered, alias) = match factor {
            TableFactor::Table { name, args: Some(call), with_ordinality, alias, sample: None, .. } => {
                (object_name(name), positional(&call.args)?, with_ordinality, alias)
            }
            TableFactor::Function { name, args, with_ordinality, alias, .. } => {
                (object_name(name), positional(args)?, with_ordinality, alias)
            }
            TableFactor::UNNEST { array_exprs, with_offset: false, with_ordinality, alias, .. } => {
                ("unnest".to_owned(), scope.exprs(array_exprs)?, with_ordinality, alias)
            }
            _ => return Ok(None),
        };
        if arguments.iter().any(|argument| argument.expr.contains_outer()) {
            return unsupported(
                format!("{function} of an outer query's column"),
                "call it in that query's FROM",
            );
        }
        let Some(mut columns) = columns(&function, &arguments)? else {
            return unsupported(format!("{function} in FROM"), ADVICE);
        };
        let implied =
            alias.as_ref().filter(|_| columns.len() == 1).map_or(function.clone(), |alias| name(&alias.name));
        if *is_numbered {
            columns.push(ordinality(&columns)?);
        }
        let items = columns.into_iter().map(|column| {
            let item = Item::new(column.name.unwrap_or(&implied).to_owned(), each_element(column.array)?);
            Ok(Item { table: Some(function.clone()), ..item })
        });
        let mut call = Relation::new(LogicalPlanBuilder::empty(true), items.collect::<Result<_>>()?)?;
        alias.iter().try_for_each(|alias| call.rename(alias))?;
        Ok(Some(call))
    }

    /// Joins each row of `left` with the rows that `call` returns for it.
    pub(super) fn join_call(
        &self,
        mut left: Relation,
        call: Relation,
        kind: JoinType,
        constraint: &JoinConstraint,
    ) -> Result<Relation> {
        left.items.extend(call.items);
        self.expand(&mut left, kind == JoinType::Left)?;
        left.project(self)?;
        let condition = match constraint {
            JoinConstraint::On(condition) => Some(self.inner(Some(&left)).row_condition(condition)?),
            JoinConstraint::None => Some(lit(true)),
            JoinConstraint::Using(_) | JoinConstraint::Natural => None,
        };
        match condition.filter(|on| kind == JoinType::Inner || kind == JoinType::Left && *on == lit(true)) {
            Some(condition) => self.filter(&mut left, condition).map(|()| left),
            None => unsupported("this join with a function", "write JOIN … ON, or LEFT JOIN … ON true"),
        }
    }

    /// Repeats each row for the elements that its items stand for. Shorter arrays are padded with NULL.
    pub(super) fn expand(&self, relation: &mut Relation, keeps_empty: bool) -> Result<()> {
        let (mut lists, mut calls) = (Columns::default(), Vec::<(Expr, Expr)>::new());
        relation.replace(|expr| {
            if let Some((_, column)) = calls.iter().find(|(call, _)| call == expr) {
                return Ok(Some(column.clone()));
            }
            let column = list_of(expr).map(|list| lists.add(&list, self));
            calls.extend(column.clone().map(|column| (expr.clone(), column)));
            Ok(column)
        })?;
        let columns: Vec<Column> =
            calls.iter().filter_map(|(_, column)| column.try_as_col().cloned()).collect();
        if columns.is_empty() {
            return Ok(());
        }
        let empty = if keeps_empty { NullHandling::PreserveAndExpandEmpty } else { NullHandling::Drop };
        let options = UnnestOptions::new().with_null_handling(empty);
        relation.then(|plan| lists.append_to(plan)?.unnest_columns_with_options(columns, options))
    }
}
