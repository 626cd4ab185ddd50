//! `VALUES`, `UNION`, `INTERSECT` and `EXCEPT`.

use datafusion::common::plan_err;
use datafusion::error::Result;
use datafusion::functions_window::row_number::row_number_udwf;
use datafusion::logical_expr::{Expr, JoinType, LogicalPlanBuilder, Operator, binary_expr, ident};
use sqlparser::ast::{SetOperator, SetQuantifier, Values};

use super::relation::{Item, Relation, has_subquery};
use super::scope::{Scope, find};
use crate::errors::unsupported;
use crate::functions::{Typed, casts};

impl Scope<'_> {
    pub(super) fn values(&self, values: &Values) -> Result<Relation> {
        let rows = values.rows.iter().map(|row| self.exprs(&row.content)).collect::<Result<Vec<_>>>()?;
        let (rows, items) = align(&rows)?;
        if rows.iter().flatten().any(|value| has_subquery(value) || value.contains_outer()) {
            return unsupported("a subquery or a column in VALUES", "write SELECT … UNION ALL SELECT …");
        }
        let mut relation = Relation::new(LogicalPlanBuilder::values(rows)?, items)?;
        relation.project(self)?;
        Ok(relation)
    }

    pub(super) fn set_operation(
        &self,
        mut left: Relation,
        operator: SetOperator,
        quantifier: SetQuantifier,
        mut right: Relation,
    ) -> Result<Relation> {
        let keeps_duplicates = matches!(quantifier, SetQuantifier::All | SetQuantifier::AllByName);
        if matches!(
            quantifier,
            SetQuantifier::ByName | SetQuantifier::AllByName | SetQuantifier::DistinctByName
        ) {
            match_names(&mut left.items, &mut right.items)?;
        }
        let mut sides = [left, right];
        let (rows, items) =
            align(&sides.each_ref().map(|side| side.items.iter().map(|item| item.value.clone()).collect()))?;
        for (side, row) in sides.iter_mut().zip(rows) {
            side.then(|plan| {
                plan.project(
                    row.into_iter().zip(1..).map(|(expr, position)| expr.alias(column_name(position))),
                )
            })?;
            side.items.iter_mut().zip(&items).for_each(|(own, aligned)| own.value = aligned.value.clone());
            side.order.clear();
        }
        let [mut left, mut right] = sides;
        if operator == SetOperator::Union {
            left.then(|plan| plan.union(right.plan))?;
        } else {
            let [own, others] = [&mut left, &mut right].map(|side| -> Result<_> {
                side.isolate(self)?;
                let mut keys = side.keys();
                // The nth copy of a row matches only the nth copy on the other side.
                if keeps_duplicates {
                    keys.push(self.number_rows(side, row_number_udwf(), keys.clone())?);
                }
                Ok(keys)
            });
            let on = own?
                .into_iter()
                .zip(others?)
                .map(|(own, other)| binary_expr(own, Operator::IsNotDistinctFrom, other));
            let kind =
                if operator == SetOperator::Intersect { JoinType::LeftSemi } else { JoinType::LeftAnti };
            left.then(|plan| plan.join_on(right.plan, kind, on))?;
        }
        left.project(self)?;
        if !keeps_duplicates {
            let keys = left.keys();
            self.deduplicate(&mut left, &keys)?;
        }
        Ok(left)
    }
}

/// Gives both sides the same columns in the same order. Those that a side lacks are NULL.
fn match_names(left: &mut Vec<Item>, right: &mut Vec<Item>) -> Result<()> {
    let absent = |item: &Item| Item { value: Typed::null(), ..item.clone() };
    for item in right.iter() {
        if find(left, None, &item.name)?.is_none() {
            left.push(absent(item));
        }
    }
    let matched =
        left.iter().map(|item| Ok(find(right, None, &item.name)?.cloned().unwrap_or_else(|| absent(item))));
    *right = matched.collect::<Result<_>>()?;
    Ok(())
}

/// Both PostgreSQL and DataFusion name the columns of `VALUES` like this.
fn column_name(position: usize) -> String {
    format!("column{position}")
}

/// Converts rows to common types. Returns their expressions, and the items of a plan that has them as its columns.
fn align(rows: &[Vec<Typed>]) -> Result<(Vec<Vec<Expr>>, Vec<Item>)> {
    let width = rows.first().map_or(0, Vec::len);
    if rows.iter().any(|row| row.len() != width) {
        return plan_err!(
            "all rows of VALUES, UNION, INTERSECT and EXCEPT must have the same number of columns"
        );
    }
    let (mut aligned, mut items) = (vec![Vec::new(); rows.len()], Vec::new());
    let mut add = |column: Vec<Expr>| {
        aligned.iter_mut().zip(column).for_each(|(row, expr)| row.push(expr));
        ident(column_name(aligned.first().map_or(0, Vec::len)))
    };
    for position in 0..width {
        let (values, kind) =
            casts::unify(rows.iter().filter_map(|row| row.get(position)).cloned().collect())?;
        let expr = add(values.iter().map(|value| value.expr.clone()).collect());
        let printed = values
            .into_iter()
            .map(|value| value.printed.filter(|printed| !printed.is_volatile()))
            .collect::<Option<_>>()
            .map(&mut add);
        items.push(Item::new(column_name(position + 1), Typed { expr, kind, printed }));
    }
    Ok((aligned, items))
}
