//! Plans a whole statement, and describes its result.

use std::sync::Arc;

use datafusion::arrow::datatypes::DataType;
use datafusion::error::Result;
use datafusion::logical_expr::{Expr, LogicalPlan, cast};
use only1mcp_tables::protocol::{Header, ResultColumn};
use sqlparser::ast::Query;

use super::relation::Item;
use super::scope::{Planner, Scope};
use crate::channel::Channel;
use crate::errors::fit;
use crate::functions::{Typed, casts, scalar};
use crate::values::time::MILLISECOND_US;
use crate::values::{Kind, json};

pub(crate) fn plan(query: &Query, now_ms: u64, channel: &Arc<Channel>) -> Result<(Header, LogicalPlan)> {
    let now_us = fit::<i64>(now_ms)?.saturating_mul(MILLISECOND_US);
    let planner =
        Planner { channel: channel.clone(), now_us, names_used: 0.into(), builds_json: false.into() };
    let scope = Scope::new(&planner);
    let mut relation = scope.query(query)?;
    relation.sort()?;
    let columns = relation
        .items
        .iter()
        .map(|item| Ok(printable(item.value.clone(), &planner)?.alias(scope.fresh_name())));
    let columns: Vec<Expr> = columns.collect::<Result<_>>()?;
    relation.then(|plan| plan.project(columns))?;
    Ok((header(&relation.items), relation.plan))
}

fn printable(value: Typed, planner: &Planner) -> Result<Expr> {
    Ok(match value.kind {
        Kind::Interval | Kind::Time | Kind::Array(_) => casts::convert(value, Kind::Text)?.expr,
        Kind::Real => cast(value.expr, DataType::Float32),
        Kind::Json | Kind::Jsonb if planner.builds_json.get() => {
            scalar::strict("trim_numbers", vec![value], Kind::Text, |row| {
                Ok(json::trim_numbers(row.text(0)?).into())
            })
            .expr
        }
        _ => value.expr,
    })
}

/// Columns with the same name get that of their table too, or else their position.
fn header(items: &[Item]) -> Header {
    let mut columns: Vec<ResultColumn> = Vec::new();
    for item in items {
        let is_ambiguous =
            items.iter().filter(|other| other.label.is_none() && other.name == item.name).count() > 1;
        let mut name = match (&item.label, &item.table) {
            (Some(label), _) => label.clone(),
            (_, Some(table)) if is_ambiguous => format!("{table}.{}", item.name),
            _ => item.name.clone(),
        };
        while columns.iter().any(|earlier| earlier.name == name) {
            name = format!("{name}:{}", columns.len() + 1);
        }
        columns.push(ResultColumn { name, kind: item.value.kind.result_type().into() });
    }
    Header { columns }
}
