//! What the names in an expression refer to.

use std::cell::Cell;
use std::sync::Arc;

use datafusion::common::plan_err;
use datafusion::common::tree_node::{Transformed, TreeNode as _};
use datafusion::error::Result;
use datafusion::logical_expr::{Expr, ExprSchemable as _};
use sqlparser::ast::{Ident, NamedWindowDefinition, ObjectName};

use super::relation::{Item, Relation};
use crate::channel::Channel;
use crate::functions::Typed;

/// What all parts of a statement share.
pub(super) struct Planner {
    pub(super) channel: Arc<Channel>,
    pub(super) now_us: i64,
    pub(super) names_used: Cell<u64>,
    pub(super) builds_json: Cell<bool>,
}

/// A query of `WITH`.
#[derive(Clone)]
pub(super) struct NamedQuery {
    pub(super) name: String,
    pub(super) relation: Relation,
    pub(super) is_used: Cell<bool>,
}

#[derive(Clone, Copy)]
pub(super) struct Scope<'a> {
    pub(super) planner: &'a Planner,
    pub(super) outer: Option<&'a Scope<'a>>,
    pub(super) queries: &'a [NamedQuery],
    pub(super) input: Option<&'a Relation>,
    /// The select list, for names that nothing else has.
    pub(super) outputs: &'a [Item],
    pub(super) windows: &'a [NamedWindowDefinition],
}

pub(super) fn name(identifier: &Ident) -> String {
    if identifier.quote_style.is_some() {
        identifier.value.clone()
    } else {
        identifier.value.to_ascii_lowercase()
    }
}

/// Returns a name without the schema in which PostgreSQL would have it.
pub(super) fn object_name(object: &ObjectName) -> String {
    let parts: Vec<String> =
        object.0.iter().map(|part| part.as_ident().map_or_else(|| part.to_string(), name)).collect();
    match parts.as_slice() {
        [schema, name] if schema == "public" || schema == "pg_catalog" => name.clone(),
        _ => parts.join("."),
    }
}

/// Errors: different columns have the name.
pub(super) fn find<'a>(items: &'a [Item], table: Option<&str>, name: &str) -> Result<Option<&'a Item>> {
    let mut found = items.iter().filter(|item| item.name == name && item.is_in(table));
    match found.next() {
        Some(first) if found.any(|other| other.value != first.value) => {
            plan_err!("the name {name} is ambiguous: add the name of its table")
        }
        first => Ok(first),
    }
}

impl<'a> Scope<'a> {
    pub(super) fn new(planner: &'a Planner) -> Self {
        Self { planner, outer: None, queries: &[], input: None, outputs: &[], windows: &[] }
    }

    pub(super) fn inner(&'a self, input: Option<&'a Relation>) -> Self {
        Self { outer: Some(self), input, ..Self::new(self.planner) }
    }

    /// Returns this scope and those around it.
    pub(super) fn levels(&self) -> impl Iterator<Item = &Scope<'_>> {
        std::iter::successors(Some(self), |scope| scope.outer)
    }

    pub(super) fn fresh_name(&self) -> String {
        format!("_{}", self.planner.names_used.replace(self.planner.names_used.get() + 1))
    }

    pub(super) fn column(&self, table: Option<&str>, name: &str) -> Result<Typed> {
        for (depth, input) in
            self.levels().enumerate().filter_map(|(depth, scope)| Some((depth, scope.input?)))
        {
            match find(&input.items, table, name)? {
                Some(item) if depth == 0 => return Ok(item.value.clone()),
                Some(item) => return outer_reference(&item.value, input),
                None if table.is_some() && input.items.iter().any(|item| item.is_in(table)) => break,
                None => {}
            }
        }
        if let Some(item) = find(self.outputs, None, name)?.filter(|_| table.is_none()) {
            return item.value.repeated();
        }
        let qualified = |table: Option<&str>, name: &str| {
            table.map_or_else(|| name.to_owned(), |table| format!("{table}.{name}"))
        };
        let known: Vec<String> = self
            .input
            .iter()
            .flat_map(|input| &input.items)
            .map(|item| qualified(table.and(item.table.as_deref()), &item.name))
            .collect();
        let hint =
            if known.is_empty() { String::new() } else { format!(" Valid fields are {}.", known.join(", ")) };
        plan_err!("No field named {}.{hint}", qualified(table, name))
    }
}

pub(super) fn outer_reference(value: &Typed, input: &Relation) -> Result<Typed> {
    let expr = value.expr.clone().transform_up(|expr| {
        let Expr::Column(column) = &expr else { return Ok(Transformed::no(expr)) };
        Ok(Transformed::yes(Expr::OuterReferenceColumn(
            expr.to_field(input.plan.schema())?.1,
            column.clone(),
        )))
    });
    Ok(Typed::new(expr?.data, value.kind))
}
