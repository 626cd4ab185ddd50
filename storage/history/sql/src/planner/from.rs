//! Tables and joins.

use std::collections::BTreeMap;
use std::sync::Arc;

use datafusion::common::plan_err;
use datafusion::common::tree_node::TreeNodeRecursion;
use datafusion::datasource::provider_as_source;
use datafusion::error::Result;
use datafusion::logical_expr::{Expr, JoinType, LogicalPlan, LogicalPlanBuilder, Operator, ident, lit};
use only1mcp_tables::TABLES;
use sqlparser::ast::{Join, JoinConstraint, JoinOperator, TableFactor, TableWithJoins};

use super::correlation::is_correlated;
use super::relation::{Item, Relation};
use super::scope::{Scope, find, object_name};
use super::set_returning::is_lateral;
use super::subqueries;
use crate::errors::unsupported;
use crate::functions::{Typed, casts, conditional};
use crate::statement;
use crate::table::NodeTable;

impl Scope<'_> {
    pub(super) fn from(&self, tables: &[TableWithJoins]) -> Result<Relation> {
        let Some((first, others)) = tables.split_first() else {
            return Relation::new(LogicalPlanBuilder::empty(true), Vec::new());
        };
        others.iter().try_fold(self.joined(first, None)?, |left, table| {
            let keeps_left = |join| matches!(join_type(join), Ok((JoinType::Inner | JoinType::Left, _)));
            if table.joins.iter().all(keeps_left)
                && let Some(call) = self.table_call(&table.relation, Some(&left))?.filter(is_lateral)
            {
                let first = self.join_call(left, call, JoinType::Inner, &JoinConstraint::None)?;
                return self.join_all(first, &table.joins);
            }
            let right = self.joined(table, Some(&left))?;
            self.join(left, right, JoinType::Inner, &JoinConstraint::None)
        })
    }

    fn joined(&self, table: &TableWithJoins, before: Option<&Relation>) -> Result<Relation> {
        self.join_all(self.factor(&table.relation, before)?, &table.joins)
    }

    fn join_all(&self, first: Relation, joins: &[Join]) -> Result<Relation> {
        joins.iter().try_fold(first, |left, join| {
            let (kind, constraint) = join_type(join)?;
            if let Some(call) = self.table_call(&join.relation, Some(&left))?.filter(is_lateral) {
                return self.join_call(left, call, kind, constraint);
            }
            let right = self.factor(&join.relation, Some(&left))?;
            self.join(left, right, kind, constraint)
        })
    }

    /// `before` is what a lateral subquery may refer to.
    fn factor(&self, factor: &TableFactor, before: Option<&Relation>) -> Result<Relation> {
        if let Some(mut call) = self.table_call(factor, None)? {
            self.expand(&mut call, false)?;
            return self.derived(call, false);
        }
        let (mut relation, alias) = match factor {
            TableFactor::Table {
                name,
                alias,
                args: None,
                with_hints,
                version: None,
                with_ordinality: false,
                partitions,
                json_path: None,
                sample: None,
                index_hints,
            } if with_hints.is_empty() && partitions.is_empty() && index_hints.is_empty() => {
                let name = object_name(name);
                let mut relation = self.table(&name)?;
                relation.items.iter_mut().for_each(|item| item.table = Some(name.clone()));
                (relation, alias)
            }
            TableFactor::Derived { lateral, subquery, alias, sample: None } => {
                (self.derived(self.inner(before.filter(|_| *lateral)).query(subquery)?, *lateral)?, alias)
            }
            TableFactor::NestedJoin { table_with_joins, alias } => {
                (self.joined(table_with_joins, None)?, alias)
            }
            other => return unsupported(other, "read a table, a subquery or VALUES"),
        };
        alias.iter().try_for_each(|alias| relation.rename(alias))?;
        Ok(relation)
    }

    fn derived(&self, mut relation: Relation, is_lateral: bool) -> Result<Relation> {
        relation.resolve_literals();
        relation.project(self)?;
        if is_lateral && is_correlated(&relation.plan) {
            relation.plan = LogicalPlan::Subquery(subqueries::of(relation.plan)?);
        }
        relation.isolate(self)?;
        Ok(relation)
    }

    fn table(&self, name: &str) -> Result<Relation> {
        if let Some(query) = self.levels().flat_map(|scope| scope.queries).find(|query| query.name == name) {
            if query.is_used.replace(true) {
                query.relation.plan.apply_with_subqueries(|step| {
                    match step.expressions().iter().any(Expr::is_volatile) {
                        true => unsupported(
                            format!("reading {name} twice, which has random values"),
                            "read it once",
                        ),
                        false => Ok(TreeNodeRecursion::Continue),
                    }
                })?;
            }
            return self.derived(query.relation.clone(), false);
        }
        let Some(table) = only1mcp_tables::table(name) else {
            return plan_err!(
                "there is no table {name}; the tables are {}",
                TABLES.map(|table| table.name).join(", ")
            );
        };
        if let Some(definition) = table.view {
            let query = statement::parse(&definition(), &BTreeMap::new())?;
            return self.derived(Scope::new(self.planner).query(&query)?, false);
        }
        let source = provider_as_source(Arc::new(NodeTable::new(table, self.planner.channel.clone())));
        let items = table.columns.iter().map(|column| {
            Item::new(column.name.to_owned(), Typed::new(ident(column.name), column.kind.into()))
        });
        let mut relation =
            Relation::new(LogicalPlanBuilder::scan(table.name, source, None)?, items.collect())?;
        relation.isolate(self)?;
        Ok(relation)
    }

    fn join(
        &self,
        mut left: Relation,
        mut right: Relation,
        kind: JoinType,
        constraint: &JoinConstraint,
    ) -> Result<Relation> {
        let shared: Vec<String> = match constraint {
            JoinConstraint::Using(names) => names.iter().map(object_name).collect(),
            JoinConstraint::Natural => {
                let is_shared =
                    |item: &&Item| !item.is_merged && right.items.iter().any(|other| other.name == item.name);
                left.items.iter().filter(is_shared).map(|item| item.name.clone()).collect()
            }
            JoinConstraint::On(_) | JoinConstraint::None => Vec::new(),
        };
        let (mut items, mut conditions) = (Vec::new(), Vec::new());
        for name in shared {
            let (left, right) = (merge(&mut left, &name)?, merge(&mut right, &name)?);
            conditions.push(conditional::compare(left.clone(), Operator::Eq, right.clone())?);
            let [left, right] = casts::unify_pair(left, right)?;
            let value = match kind {
                JoinType::Full => conditional::coalesce(vec![left, right])?,
                JoinType::Right => right,
                _ => left,
            };
            items.push(Item::new(name, value));
        }
        let left_width = items.len() + left.items.len();
        items.extend(left.items.into_iter().chain(right.items));
        let left = LogicalPlanBuilder::from(left.plan);
        let mut joined = Relation::new(left.clone().cross_join(right.plan.clone())?, items)?;
        if let JoinConstraint::On(condition) = constraint {
            conditions.push(self.inner(Some(&joined)).row_condition(condition)?);
        }
        if kind != JoinType::Inner || !conditions.is_empty() {
            joined.plan = left
                .join_on(right.plan, kind, conditions.into_iter().reduce(Expr::and).or(Some(lit(true))))?
                .build()?;
        }
        if matches!(kind, JoinType::LeftSemi | JoinType::LeftAnti) {
            joined.items.truncate(left_width);
        }
        Ok(joined)
    }
}

/// Takes a column of `USING` from one side.
fn merge(side: &mut Relation, name: &str) -> Result<Typed> {
    let Some(value) = find(&side.items, None, name)?.map(|item| item.value.clone()) else {
        return plan_err!("USING needs the column {name} on both sides");
    };
    side.items.iter_mut().for_each(|item| item.is_merged |= item.name == name);
    Ok(value)
}

fn join_type(join: &Join) -> Result<(JoinType, &JoinConstraint)> {
    Ok(match &join.join_operator {
        JoinOperator::Join(on) | JoinOperator::Inner(on) | JoinOperator::CrossJoin(on) => {
            (JoinType::Inner, on)
        }
        JoinOperator::Left(on) | JoinOperator::LeftOuter(on) => (JoinType::Left, on),
        JoinOperator::Right(on) | JoinOperator::RightOuter(on) => (JoinType::Right, on),
        JoinOperator::LeftSemi(on) => (JoinType::LeftSemi, on),
        JoinOperator::LeftAnti(on) => (JoinType::LeftAnti, on),
        JoinOperator::FullOuter(on) => (JoinType::Full, on),
        _ => return unsupported(join, "use an inner or outer join, or EXISTS"),
    })
}
