//! A plan together with the columns that a query sees in it.

use datafusion::common::tree_node::{Transformed, TreeNode as _, TreeNodeRecursion};
use datafusion::common::{Column, plan_err};
use datafusion::error::Result;
use datafusion::logical_expr::{Expr, LogicalPlan, LogicalPlanBuilder, SortExpr, ident};
use sqlparser::ast::TableAlias;

use super::scope::{Scope, name};
use crate::functions::Typed;
use crate::values::Kind;

#[derive(Clone)]
pub(super) struct Item {
    pub(super) table: Option<String>,
    pub(super) name: String,
    /// The text of a computed column without an alias, which heads it in the result.
    pub(super) label: Option<String>,
    pub(super) value: Typed,
    /// Whether `USING` has replaced it, so that only its qualified name refers to it.
    pub(super) is_merged: bool,
}

impl Item {
    pub(super) fn new(name: String, value: Typed) -> Self {
        Self { table: None, name, label: None, value, is_merged: false }
    }

    /// Whether `table.*`, or `*`, includes it.
    pub(super) fn is_in(&self, table: Option<&str>) -> bool {
        if table.is_some() { self.table.as_deref() == table } else { !self.is_merged }
    }
}

/// The items and the order are expressions over the columns of the plan.
#[derive(Clone)]
pub(super) struct Relation {
    pub(super) plan: LogicalPlan,
    pub(super) items: Vec<Item>,
    /// DataFusion drops sorts in subqueries, so the order is passed on and applied wherever it matters.
    pub(super) order: Vec<SortExpr>,
}

impl Relation {
    pub(super) fn new(plan: LogicalPlanBuilder, items: Vec<Item>) -> Result<Self> {
        Ok(Self { plan: plan.build()?, items, order: Vec::new() })
    }

    /// Adds a step to the plan.
    pub(super) fn then(
        &mut self,
        step: impl FnOnce(LogicalPlanBuilder) -> Result<LogicalPlanBuilder>,
    ) -> Result<()> {
        self.plan = step(std::mem::take(&mut self.plan).into())?.build()?;
        Ok(())
    }

    pub(super) fn sort(&mut self) -> Result<()> {
        let order = self.order.clone();
        self.then(|plan| if order.is_empty() { Ok(plan) } else { plan.sort(order) })
    }

    pub(super) fn keys(&self) -> Vec<Expr> {
        self.items.iter().map(|item| item.value.key()).collect()
    }

    /// Replaces the outermost expressions for which `replacement` has one. Where it fails for the printed form of a
    /// numeric, that form becomes unknown.
    pub(super) fn replace(
        &mut self,
        mut replacement: impl FnMut(&Expr) -> Result<Option<Expr>>,
    ) -> Result<()> {
        let mut rewrite = |expr: Expr| {
            let rewritten = expr.transform_down(|expr| {
                Ok(replacement(&expr)?.map_or(Transformed::no(expr), |new| {
                    Transformed::new(new, true, TreeNodeRecursion::Jump)
                }))
            });
            rewritten.map(|rewritten| rewritten.data)
        };
        for Item { value, .. } in &mut self.items {
            value.expr = rewrite(std::mem::take(&mut value.expr))?;
            value.printed = value.printed.take().and_then(|printed| rewrite(printed).ok());
        }
        self.order
            .iter_mut()
            .try_for_each(|key| rewrite(std::mem::take(&mut key.expr)).map(|expr| key.expr = expr))
    }

    /// Computes the items and the order, which then are plain columns. A literal without a type stays one.
    pub(super) fn project(&mut self, scope: &Scope<'_>) -> Result<()> {
        let mut columns = Columns::default();
        for Item { value, .. } in &mut self.items {
            let column = if value.expr.is_volatile() {
                columns.push(&value.expr, scope)
            } else {
                columns.add(&value.expr, scope)
            };
            value.printed = value
                .printed
                .take()
                .filter(|printed| !printed.is_volatile() && !has_subquery(printed))
                .map(|printed| columns.add(&printed, scope));
            if value.kind != Kind::Unknown {
                value.expr = column;
            }
        }
        for key in &mut self.order {
            key.expr = columns.add(&key.expr, scope);
        }
        self.then(|plan| plan.project(columns.aliased()))
    }

    /// Gives the columns a table name that no other part of the plan has.
    pub(super) fn isolate(&mut self, scope: &Scope<'_>) -> Result<()> {
        let table = scope.fresh_name();
        self.replace(|expr| {
            Ok(expr.try_as_col().map(|column| Column::new(Some(table.as_str()), column.name()).into()))
        })?;
        self.then(|plan| plan.alias(table))
    }

    pub(super) fn resolve_literals(&mut self) {
        self.items.iter_mut().for_each(|item| item.value = item.value.clone().resolved());
    }

    pub(super) fn rename(&mut self, alias: &TableAlias) -> Result<()> {
        self.items.retain(|item| !item.is_merged);
        if alias.columns.len() > self.items.len()
            || alias.columns.iter().any(|column| column.data_type.is_some())
        {
            return plan_err!(
                "{} takes at most {} column names, without types",
                alias.name,
                self.items.len()
            );
        }
        self.items.iter_mut().for_each(|item| item.table = Some(name(&alias.name)));
        for (item, column) in self.items.iter_mut().zip(&alias.columns) {
            (item.name, item.label) = (name(&column.name), None);
        }
        Ok(())
    }
}

/// The expressions that a step of the plan computes, with their generated names.
#[derive(Default)]
pub(super) struct Columns(Vec<(Expr, String)>);

impl Columns {
    pub(super) fn get(&self, expr: &Expr) -> Option<Expr> {
        self.0.iter().find(|(known, _)| known == expr).map(|(_, name)| ident(name))
    }

    /// Returns the column of an expression, which is computed only once.
    pub(super) fn add(&mut self, expr: &Expr, scope: &Scope<'_>) -> Expr {
        self.get(expr).unwrap_or_else(|| self.push(expr, scope))
    }

    fn push(&mut self, expr: &Expr, scope: &Scope<'_>) -> Expr {
        let name = scope.fresh_name();
        self.0.push((expr.clone(), name.clone()));
        ident(name)
    }

    pub(super) fn aliased(&self) -> Vec<Expr> {
        self.0.iter().map(|(expr, name)| expr.clone().alias(name)).collect()
    }

    /// Adds the columns to those that a plan has.
    pub(super) fn append_to(&self, plan: LogicalPlanBuilder) -> Result<LogicalPlanBuilder> {
        let own = plan.schema().columns().into_iter().map(Expr::Column);
        if self.0.is_empty() { Ok(plan) } else { plan.project(own.chain(self.aliased())) }
    }
}

pub(super) fn contains(expr: &Expr, is_wanted: impl Fn(&Expr) -> bool) -> bool {
    expr.exists(|expr| Ok(is_wanted(expr))).unwrap_or(true)
}

pub(super) fn has_subquery(expr: &Expr) -> bool {
    contains(expr, is_subquery)
}

pub(super) fn is_subquery(expr: &Expr) -> bool {
    matches!(expr, Expr::ScalarSubquery(_) | Expr::Exists(_) | Expr::InSubquery(_))
}
