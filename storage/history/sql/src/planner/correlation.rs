//! DataFusion turns a subquery that refers to an outer query into a join. This module avoids or refuses the forms for
//! which that join has another result.

use datafusion::common::tree_node::{Transformed, TreeNode as _};
use datafusion::error::{DataFusionError, Result};
use datafusion::logical_expr::utils::{conjunction, split_conjunction_owned};
use datafusion::logical_expr::{BinaryExpr, Expr, LogicalPlan, Operator, lit};

use super::relation::{Columns, Relation, has_subquery};
use super::scope::Scope;
use crate::errors::unsupported;
use crate::functions::{Typed, scalar};
use crate::values::Kind;

fn refuse<T>() -> Result<T> {
    unsupported(
        "a subquery of this form or in this place",
        "join a grouped subquery instead, or use a window function or DISTINCT ON",
    )
}

/// Replaces DataFusion's errors about a subquery, which show its internals.
pub(crate) fn explain<T>(error: DataFusionError) -> Result<T> {
    let root = error.find_root();
    let is_about_subquery = matches!(root, DataFusionError::Plan(text) | DataFusionError::NotImplemented(text)
        if ["Physical plan does not support", "orrelated", "subquery can only", "outer reference", "single expression"].iter().any(|words| text.contains(words)));
    if is_about_subquery || matches!(root, DataFusionError::SchemaError(..)) { refuse() } else { Err(error) }
}

pub(super) fn is_correlated(plan: &LogicalPlan) -> bool {
    !plan.all_out_ref_exprs().is_empty()
}

/// An aggregation without groups has a row even for an outer row that nothing matches. DataFusion restores that row
/// correctly only if the aggregation is the last step.
pub(super) fn check(plan: &LogicalPlan, is_last: bool) -> Result<()> {
    if let LogicalPlan::Aggregate(aggregate) = plan
        && aggregate.group_expr.first().map_or(!is_last, |group| matches!(group, Expr::GroupingSet(_)))
        && is_correlated(plan)
    {
        return refuse();
    }
    let is_last = matches!(plan, LogicalPlan::Subquery(_))
        || is_last && matches!(plan, LogicalPlan::Projection(_) | LogicalPlan::SubqueryAlias(_));
    plan.inputs().into_iter().try_for_each(|input| check(input, is_last))
}

/// DataFusion joins on a cast of a column after it has grouped by the column itself. This hides the casts that give
/// different values the same result.
pub(super) fn hide_casts(condition: Expr) -> Result<Expr> {
    let hidden = condition.transform_up(|mut expr| {
        for side in inner_sides(&mut expr) {
            let is_target =
                |kind: &Kind| matches!(side, Expr::Cast(cast) if *cast.field.data_type() == kind.data_type());
            if let Some(kind) = [Kind::Date, Kind::Double].into_iter().find(is_target) {
                *side = scalar::strict("identity", vec![Typed::new(side.clone(), kind)], kind, |row| {
                    Ok(row.value(0).clone())
                })
                .expr;
            }
        }
        Ok(Transformed::yes(expr))
    });
    Ok(hidden?.data)
}

/// Returns the computed side of a comparison with a value of an outer query.
fn inner_sides(condition: &mut Expr) -> impl Iterator<Item = &mut Expr> {
    let sides = match condition {
        Expr::BinaryExpr(BinaryExpr { left, right, .. })
            if left.contains_outer() || right.contains_outer() =>
        {
            Some([&mut **left, right])
        }
        _ => None,
    };
    sides.into_iter().flatten().filter(|side| {
        side.any_column_refs() && side.try_as_col().is_none() && !side.contains_outer() && !has_subquery(side)
    })
}

impl Scope<'_> {
    /// Applies `WHERE`. What it equates with a value of an outer query becomes a column, by which DataFusion can group.
    pub(super) fn filter(&self, relation: &mut Relation, condition: Expr) -> Result<()> {
        if !condition.contains_outer() {
            return relation.then(|plan| plan.filter(condition));
        }
        let (mut linked, own): (Vec<Expr>, Vec<Expr>) =
            split_conjunction_owned(condition).into_iter().partition(Expr::contains_outer);
        let mut columns = Columns::default();
        linked
            .iter_mut()
            .filter(|condition| matches!(condition, Expr::BinaryExpr(BinaryExpr { op: Operator::Eq, .. })))
            .flat_map(inner_sides)
            .for_each(|side| *side = columns.add(side, self));
        relation.then(|plan| {
            let plan = conjunction(own).into_iter().try_fold(plan, |plan, own| plan.filter(own))?;
            columns.append_to(plan)?.filter(conjunction(linked).unwrap_or(lit(true)))
        })
    }
}
