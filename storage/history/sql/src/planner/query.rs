//! `WITH`, `ORDER BY` and `LIMIT` around the body of a query.

use datafusion::common::plan_err;
use datafusion::error::Result;
use datafusion::functions_window::rank::rank_udwf;
use datafusion::logical_expr::{Expr, SortExpr, lit};
use sqlparser::ast::{self, LimitClause, OrderBy, OrderByExpr, OrderByKind, OrderBySort, Query, SetExpr};

use super::relation::Relation;
use super::scope::{NamedQuery, Scope, find, name};
use crate::errors::unsupported;
use crate::functions::{Typed, casts};
use crate::values::Kind;

impl Scope<'_> {
    pub(super) fn query(&self, query: &Query) -> Result<Relation> {
        let Query {
            with,
            body,
            order_by,
            limit_clause: _,
            fetch: _,
            locks: _,
            for_clause,
            settings,
            format_clause,
            pipe_operators,
        } = query;
        if for_clause.is_some() || settings.is_some() || format_clause.is_some() || !pipe_operators.is_empty()
        {
            return unsupported("a clause that PostgreSQL does not have", "remove it");
        }
        if with.as_ref().is_some_and(|with| with.recursive) {
            return unsupported("WITH RECURSIVE", "list the rows with VALUES, or join once for each level");
        }
        let mut queries = Vec::new();
        for named in with.iter().flat_map(|with| &with.cte_tables) {
            let mut relation = Scope { queries: &queries, ..self.inner(None) }.query(&named.query)?;
            relation.rename(&named.alias)?;
            if queries.iter().any(|earlier| earlier.name == name(&named.alias.name)) {
                return plan_err!("WITH defines {} twice", named.alias.name);
            }
            queries.push(NamedQuery { name: name(&named.alias.name), relation, is_used: false.into() });
        }
        let order = match order_by {
            None => &[][..],
            Some(OrderBy { kind: OrderByKind::Expressions(keys), interpolate: None }) => keys,
            Some(other) => return unsupported(other, "list the columns"),
        };
        let scope = Scope { queries: &queries, ..self.inner(None) };
        scope.limit(scope.body(body, order)?, query)
    }

    pub(super) fn body(&self, body: &SetExpr, order: &[OrderByExpr]) -> Result<Relation> {
        let mut relation = match body {
            SetExpr::Select(select) => return self.select(select, order),
            SetExpr::Query(query) => self.query(query)?,
            SetExpr::Values(values) => self.values(values)?,
            SetExpr::SetOperation { left, op, set_quantifier, right } => {
                self.set_operation(self.body(left, &[])?, *op, *set_quantifier, self.body(right, &[])?)?
            }
            other => return unsupported(other, "write SELECT * FROM"),
        };
        if !order.is_empty() {
            let scope = Scope { outputs: &relation.items, ..self.inner(Some(&relation)) };
            relation.order = sort_keys(&scope, order, |key| scope.output(key))?;
            relation.project(self)?;
        }
        Ok(relation)
    }

    /// Plans an expression that may be the position or the name of a column of the result.
    pub(super) fn output(&self, expr: &ast::Expr) -> Result<Typed> {
        let item = match expr {
            ast::Expr::Nested(inner) => return self.output(inner),
            ast::Expr::Identifier(identifier) => find(self.outputs, None, &name(identifier))?,
            ast::Expr::Value(value) if matches!(value.value, ast::Value::Number(..)) => {
                match value
                    .to_string()
                    .parse::<usize>()
                    .ok()
                    .and_then(|position| self.outputs.get(position.checked_sub(1)?))
                {
                    None => return plan_err!("the select list has no column {value}"),
                    item => item,
                }
            }
            _ => None,
        };
        item.map_or_else(|| self.expr(expr), |item| Ok(item.value.clone()))
    }

    fn limit(&self, mut relation: Relation, query: &Query) -> Result<Relation> {
        let count = |count: &ast::Expr| -> Result<Expr> {
            Ok(casts::convert(Scope::new(self.planner).expr(count)?, Kind::Bigint)?.expr)
        };
        let (mut fetch, skip) = match &query.limit_clause {
            None => (None, None),
            Some(LimitClause::LimitOffset { limit, offset, limit_by }) if limit_by.is_empty() => (
                limit.as_ref().map(count).transpose()?,
                offset.as_ref().map(|offset| count(&offset.value)).transpose()?,
            ),
            Some(other) => return unsupported(other, "write LIMIT n OFFSET m"),
        };
        if let Some(clause) = &query.fetch {
            if clause.percent || fetch.is_some() || clause.with_ties && query.order_by.is_none() {
                return unsupported(clause, "write ORDER BY … LIMIT n");
            }
            let rows = clause.quantity.as_ref().map_or(Ok(lit(1_i64)), count)?;
            if clause.with_ties {
                let rank = self.number_rows(&mut relation, rank_udwf(), Vec::new())?;
                let within =
                    (rank - skip.clone().unwrap_or(lit(0_i64))).lt_eq(rows.clone()).and(rows.gt(lit(0_i64)));
                relation.then(|plan| plan.filter(within))?;
            } else {
                fetch = Some(rows);
            }
        }
        if fetch.is_some() || skip.is_some() {
            relation.sort()?;
            relation.then(|plan| plan.limit_by_expr(skip, fetch))?;
        }
        Ok(relation)
    }
}

/// NULL is larger than every value.
pub(super) fn sort_keys(
    scope: &Scope<'_>,
    keys: &[OrderByExpr],
    plan: impl Fn(&ast::Expr) -> Result<Typed>,
) -> Result<Vec<SortExpr>> {
    let keys = keys.iter().map(|key| {
        let is_ascending = match (&key.options.sort, &key.with_fill) {
            (None | Some(OrderBySort::Asc), None) => true,
            (Some(OrderBySort::Desc), None) => false,
            _ => return unsupported(format!("ORDER BY {key}"), "use ASC or DESC"),
        };
        // A row is never NULL itself, and its values are not names or positions of the result.
        let (values, nulls_first) = match &key.expr {
            ast::Expr::Tuple(values) => (scope.exprs(values)?, None),
            value => (vec![plan(value)?], key.options.nulls_first),
        };
        values
            .iter()
            .map(|value| Ok(value.key().sort(is_ascending, nulls_first.unwrap_or(!is_ascending))))
            .collect()
    });
    Ok(keys.collect::<Result<Vec<Vec<_>>>>()?.concat())
}
