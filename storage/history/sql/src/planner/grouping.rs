//! `GROUP BY` and `DISTINCT`.

use datafusion::common::plan_err;
use datafusion::common::tree_node::{Transformed, TreeNode as _};
use datafusion::error::Result;
use datafusion::functions_aggregate::expr_fn::{count, first_value};
use datafusion::logical_expr::{Aggregate, Expr, GroupingSet, ident, lit, when};
use sqlparser::ast::{self, GroupByExpr};

use super::relation::{Columns, Item, Relation, contains, has_subquery, is_subquery};
use super::scope::{Scope, name};
use crate::errors::unsupported;
use crate::functions::Typed;
use crate::functions::set_returning::list_of;

/// PostgreSQL's limit.
const SETS_MAX: usize = 4_096;

type Sets = Vec<Vec<Typed>>;

fn has_aggregate(expr: &Expr) -> bool {
    contains(expr, |expr| matches!(expr, Expr::AggregateFunction(_)))
}

impl Scope<'_> {
    /// Aggregates the relation if the query asks for it, and returns whether it did.
    pub(super) fn group(
        &self,
        relation: &mut Relation,
        clause: &GroupByExpr,
        has_having: bool,
    ) -> Result<bool> {
        let aggregates_rows = has_having
            || relation
                .items
                .iter()
                .map(|item| &item.value.expr)
                .chain(relation.order.iter().map(|key| &key.expr))
                .any(has_aggregate);
        let mut sets = match clause {
            GroupByExpr::Expressions(elements, _) if elements.is_empty() && !aggregates_rows => {
                return Ok(false);
            }
            GroupByExpr::Expressions(elements, modifiers) if modifiers.is_empty() => {
                product(elements.iter().map(|element| self.sets(element)))?
            }
            GroupByExpr::All(modifiers) if modifiers.is_empty() => vec![
                self.outputs
                    .iter()
                    .map(|item| item.value.clone())
                    .filter(|value| !has_aggregate(&value.expr))
                    .collect(),
            ],
            other => return unsupported(other, "write GROUP BY ROLLUP (…)"),
        };
        // Rows that are grouped by a function's rows are expanded first.
        let returns_rows = |key: &Typed| contains(&key.expr, |expr| list_of(expr).is_some());
        let width = relation.items.len();
        if sets.iter().flatten().any(returns_rows) {
            relation.items.extend(sets.iter().flatten().map(|key| Item::new(String::new(), key.clone())));
            self.expand(relation, false)?;
        }
        for (key, item) in sets.iter_mut().flatten().zip(relation.items.split_off(width)) {
            *key = item.value;
        }
        self.aggregate(relation, &sets)?;
        Ok(true)
    }

    fn aggregate(&self, relation: &mut Relation, sets: &Sets) -> Result<()> {
        let (values, is_plain) = (sets.concat(), sets.len() == 1);
        // A plain column keeps its name, by which a subquery may refer to it.
        let (mut computed, mut aggregates, mut groupings) =
            (Columns::default(), Columns::default(), Vec::new());
        let mut column = |value: &Typed| match value.key() {
            key @ Expr::Column(_) => key,
            key => computed.add(&key, self),
        };
        let sets: Vec<Vec<Expr>> = sets.iter().map(|set| unique(set.iter().map(&mut column))).collect();
        let keys = unique(sets.concat());
        let key_of = |expr: &Expr| computed.get(expr).or_else(|| keys.contains(expr).then(|| expr.clone()));
        relation.replace(|expr| {
            Ok(match expr {
                Expr::Literal(..)
                    if key_of(expr).is_none_or(|key| sets.iter().all(|set| set.contains(&key))) =>
                {
                    None
                }
                Expr::Literal(..) => {
                    return unsupported("a constant in a grouping set", "compute it in a subquery");
                }
                _ if key_of(expr).is_some() => key_of(expr),
                // Values with the same key may be printed differently, and the first one counts.
                _ if is_plain
                    && values
                        .iter()
                        .any(|value| value.expr == *expr || value.printed.as_ref() == Some(expr)) =>
                {
                    Some(aggregates.add(&first_value(expr.clone(), Vec::new()), self))
                }
                _ if values.iter().any(|value| value.expr == *expr) => {
                    let key = values
                        .iter()
                        .find(|value| value.expr == *expr)
                        .and_then(|value| key_of(&value.key()));
                    let first = aggregates.add(&first_value(expr.clone(), Vec::new()), self);
                    key.map(|key| when(key.is_not_null(), first).end()).transpose()?
                }
                Expr::AggregateFunction(call) if call.func.name() == "grouping" => {
                    let Some(keys) = call.params.args.iter().map(key_of).collect() else {
                        return plan_err!("grouping takes expressions of GROUP BY");
                    };
                    groupings.push(call.func.call(keys));
                    groupings.last().map(|grouping| ident(grouping.schema_name().to_string()))
                }
                Expr::AggregateFunction(_) => Some(aggregates.add(expr, self)),
                Expr::Column(_) => {
                    let item = self
                        .input
                        .iter()
                        .flat_map(|input| &input.items)
                        .find(|item| item.value.expr == *expr);
                    return plan_err!(
                        "the column {} must appear in GROUP BY or be used in an aggregate function",
                        item.map_or("", |item| &item.name)
                    );
                }
                _ => None,
            })
        })?;
        if keys.is_empty() {
            aggregates.add(&count(lit(1_i64)), self);
        }
        // DataFusion plans subqueries in projections, but not in aggregations.
        let mut hoist = |expr: Expr| {
            Ok(if is_subquery(&expr) {
                Transformed::yes(computed.add(&expr, self))
            } else {
                Transformed::no(expr)
            })
        };
        let aggregates = aggregates
            .aliased()
            .into_iter()
            .chain(unique(groupings))
            .map(|aggregate| Ok(aggregate.transform_down(&mut hoist)?.data));
        let aggregates: Vec<Expr> = aggregates.collect::<Result<_>>()?;
        // Summaries apply only to an aggregation directly over the table.
        if is_plain && !computed.aliased().iter().any(has_subquery) {
            let plain = values.iter().map(Typed::key).filter(|key| matches!(key, Expr::Column(_)));
            return relation.then(|plan| plan.aggregate(unique(plain.chain(computed.aliased())), aggregates));
        }
        let groups = if is_plain { keys } else { vec![Expr::GroupingSet(GroupingSet::GroupingSets(sets))] };
        relation.then(|plan| computed.append_to(plan)?.aggregate(groups, aggregates))?;
        // DataFusion later removes its column for the number of the set, so no other step may list it.
        let columns = relation
            .plan
            .schema()
            .columns()
            .into_iter()
            .filter(|column| column.name() != Aggregate::INTERNAL_GROUPING_ID);
        relation.then(|plan| plan.project(columns.map(Expr::Column)))
    }

    /// Returns the grouping sets that one element of `GROUP BY` stands for.
    fn sets(&self, element: &ast::Expr) -> Result<Sets> {
        let plan = |lists: &[Vec<ast::Expr>]| {
            lists
                .iter()
                .map(|list| list.iter().map(|key| self.group_key(key)).collect())
                .collect::<Result<Sets>>()
        };
        match element {
            ast::Expr::GroupingSets(lists) => plan(lists),
            ast::Expr::Tuple(list) => plan(std::slice::from_ref(list)),
            ast::Expr::Rollup(lists) => {
                (0..=lists.len()).rev().map(|length| Ok(plan(lists.split_at(length).0)?.concat())).collect()
            }
            ast::Expr::Cube(lists) => {
                product(plan(lists)?.into_iter().map(|list| Ok(vec![list, Vec::new()])))
            }
            key => Ok(vec![vec![self.group_key(key)?]]),
        }
    }

    /// Unlike in `ORDER BY`, a column of the input comes before one of the result.
    fn group_key(&self, key: &ast::Expr) -> Result<Typed> {
        let value = match key {
            ast::Expr::Nested(inner) => self.group_key(inner)?,
            ast::Expr::Identifier(column)
                if self.input.iter().flat_map(|input| &input.items).any(|item| item.name == name(column)) =>
            {
                self.expr(key)?
            }
            _ => self.output(key)?,
        };
        if has_aggregate(&value.expr) { plan_err!("GROUP BY cannot use an aggregate") } else { Ok(value) }
    }

    /// Keeps the first row for each value of the keys. The relation must be projected.
    pub(super) fn deduplicate(&self, relation: &mut Relation, keys: &[Expr]) -> Result<()> {
        let (mut groups, mut others, order) =
            (Columns::default(), Columns::default(), relation.order.clone());
        for key in keys {
            groups.add(key, self);
        }
        relation.replace(|expr| {
            Ok(expr.try_as_col().map(|_| {
                groups
                    .get(expr)
                    .unwrap_or_else(|| others.add(&first_value(expr.clone(), order.clone()), self))
            }))
        })?;
        relation.then(|plan| plan.aggregate(groups.aliased(), others.aliased()))
    }
}

fn product(mut factors: impl Iterator<Item = Result<Sets>>) -> Result<Sets> {
    factors.try_fold(vec![Vec::new()], |sets: Sets, factor| {
        let factor = factor?;
        if sets.len() * factor.len() > SETS_MAX {
            return plan_err!("a query can have at most {SETS_MAX} grouping sets");
        }
        Ok(sets.iter().flat_map(|set| factor.iter().map(|more| [set.as_slice(), more].concat())).collect())
    })
}

pub(super) fn unique(exprs: impl IntoIterator<Item = Expr>) -> Vec<Expr> {
    let mut unique = Vec::new();
    for expr in exprs {
        if !unique.contains(&expr) {
            unique.push(expr);
        }
    }
    unique
}
