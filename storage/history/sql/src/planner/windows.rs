//! Window functions.

use std::sync::Arc;

use datafusion::common::plan_err;
use datafusion::error::Result;
use datafusion::functions_window::all_default_window_functions;
use datafusion::logical_expr::expr::{WindowFunction, WindowFunctionParams};
use datafusion::logical_expr::{Expr, SortExpr, WindowFrame, WindowFrameBound, WindowFrameUnits, WindowUDF};
use datafusion::scalar::ScalarValue;
use sqlparser::ast::{self, Ident, NamedWindowDefinition, NamedWindowExpr, WindowSpec, WindowType};

use super::grouping::unique;
use super::query::sort_keys;
use super::relation::{Columns, Relation};
use super::scope::{Scope, name};
use crate::errors::{fit, unsupported};
use crate::functions::{Typed, casts, conditional};
use crate::values::{Interval, Kind};

impl Scope<'_> {
    pub(super) fn window(&self, over: &WindowType) -> Result<WindowFunctionParams> {
        let spec = match over {
            WindowType::WindowSpec(spec) => inherit(spec, self.windows)?,
            WindowType::NamedWindow(window) => named(window, self.windows)?,
        };
        // A window cannot refer to itself.
        let scope = Scope { windows: &[], ..*self };
        let mut order_by = sort_keys(&scope, &spec.order_by, |key| scope.expr(key))?;
        let window_frame = match &spec.window_frame {
            None => WindowFrame::new((!order_by.is_empty()).then_some(false)),
            Some(frame) => {
                let units = match frame.units {
                    ast::WindowFrameUnits::Rows => WindowFrameUnits::Rows,
                    ast::WindowFrameUnits::Range => WindowFrameUnits::Range,
                    ast::WindowFrameUnits::Groups => WindowFrameUnits::Groups,
                };
                let end = frame.end_bound.as_ref().unwrap_or(&ast::WindowFrameBound::CurrentRow);
                if matches!(
                    (&frame.start_bound, end),
                    (ast::WindowFrameBound::Following(None), _) | (_, ast::WindowFrameBound::Preceding(None))
                ) {
                    return plan_err!("a window frame cannot start after all rows or end before them");
                }
                let frame = WindowFrame::new_bounds(
                    units,
                    scope.bound(&frame.start_bound, units)?,
                    scope.bound(end, units)?,
                );
                frame.regularize_order_bys(&mut order_by)?;
                if let ([key], [written], false) =
                    (order_by.as_mut_slice(), spec.order_by.as_slice(), frame.can_accept_multi_orderby())
                {
                    key.expr = range_key(scope.expr(&written.expr)?, &frame)?;
                }
                frame
            }
        };
        let partition_by = scope.exprs(&spec.partition_by)?.iter().map(Typed::key).collect();
        Ok(WindowFunctionParams {
            args: Vec::new(),
            partition_by,
            order_by,
            window_frame,
            filter: None,
            null_treatment: None,
            distinct: false,
        })
    }

    fn bound(&self, bound: &ast::WindowFrameBound, units: WindowFrameUnits) -> Result<WindowFrameBound> {
        let offset = |offset: &Option<Box<ast::Expr>>| {
            let Some(offset) = offset else { return Ok(ScalarValue::UInt64(None)) };
            let value = self.expr(offset)?;
            // DataFusion converts the text of an offset to the type that the key needs.
            match (units, value.as_integer(), value.as_interval()) {
                (
                    WindowFrameUnits::Range,
                    _,
                    Some(Interval { months: months @ 0.., days: days @ 0.., micros: micros @ 0.. }),
                ) => Ok(format!("{months} months {days} days {micros} microseconds").into()),
                (WindowFrameUnits::Range, ..)
                    if offset.to_string().parse::<f64>().is_ok_and(|offset| offset >= 0.0) =>
                {
                    Ok(offset.to_string().into())
                }
                (_, Some(rows @ 0..), _) => Ok(ScalarValue::UInt64(Some(fit(rows)?))),
                _ => unsupported(
                    format!("the offset {offset} of a window frame"),
                    "write a number or an interval that is not negative",
                ),
            }
        };
        Ok(match bound {
            ast::WindowFrameBound::CurrentRow => WindowFrameBound::CurrentRow,
            ast::WindowFrameBound::Preceding(rows) => WindowFrameBound::Preceding(offset(rows)?),
            ast::WindowFrameBound::Following(rows) => WindowFrameBound::Following(offset(rows)?),
        })
    }

    /// Replaces window functions by columns. A window without an order sees the rows in that of the input.
    pub(super) fn compute_windows(&self, relation: &mut Relation, input_order: &[SortExpr]) -> Result<()> {
        let (mut keys, mut windows) = (Columns::default(), Columns::default());
        relation.replace(|expr| {
            let Expr::WindowFunction(window) = expr else { return Ok(None) };
            let WindowFunction { fun, mut params } = window.as_ref().clone();
            let counts_peers = fun.name().ends_with("rank") || fun.name() == "cume_dist";
            if params.order_by.is_empty() && !counts_peers {
                params.order_by = input_order.to_vec();
            }
            let arguments = params.args.iter_mut().filter(|argument| argument.any_column_refs());
            for key in params
                .partition_by
                .iter_mut()
                .chain(params.order_by.iter_mut().map(|key| &mut key.expr))
                .chain(arguments)
            {
                if key.try_as_col().is_none() {
                    *key = keys.add(key, self);
                }
            }
            params.partition_by = unique(params.partition_by);
            Ok(Some(windows.add(&WindowFunction { fun, params }.into(), self)))
        })?;
        relation.then(|plan| {
            windows
                .aliased()
                .into_iter()
                .try_fold(keys.append_to(plan)?, |plan, window| plan.window([window]))
        })
    }

    /// Adds a column that numbers or ranks the rows of each partition in the order of the relation.
    pub(super) fn number_rows(
        &self,
        relation: &mut Relation,
        function: Arc<WindowUDF>,
        partition_by: Vec<Expr>,
    ) -> Result<Expr> {
        let (mut window, mut columns) = (WindowFunction::new(function, Vec::new()), Columns::default());
        (window.params.partition_by, window.params.order_by) = (unique(partition_by), relation.order.clone());
        let column = columns.add(&window.into(), self);
        relation.then(|plan| plan.window(columns.aliased()))?;
        Ok(Typed::stored_as(column, Kind::Bigint).expr)
    }
}

/// Converts the key of a `RANGE` frame to a type in which its offsets are exact.
fn range_key(key: Typed, frame: &WindowFrame) -> Result<Expr> {
    let is_interval = frame.to_string().contains("months");
    let kind = match key.kind {
        kind if kind.has_date() && is_interval => Kind::Timestamp,
        Kind::Numeric(_) if !is_interval => crate::values::NUMERIC,
        kind if kind.is_number() && !is_interval => kind,
        other => {
            return unsupported(
                format!("this RANGE over {other}"),
                "use numbers for a number, intervals for a date, or ROWS",
            );
        }
    };
    Ok(casts::convert(key, kind)?.expr)
}

/// Returns `None` if there is no such window function.
pub(super) fn function(
    name: &str,
    arguments: &[Typed],
    window: &WindowFunctionParams,
) -> Result<Option<Typed>> {
    let Some(function) = all_default_window_functions().into_iter().find(|function| function.name() == name)
    else {
        return Ok(None);
    };
    let call = |args, kind| {
        Typed::stored_as(
            WindowFunction {
                fun: function.clone().into(),
                params: WindowFunctionParams { args, ..window.clone() },
            }
            .into(),
            kind,
        )
        .resolved()
    };
    let count = |count: &Typed| match count.expr.any_column_refs() || *count == Typed::null() {
        true => unsupported(format!("{name} with a count that varies or is NULL"), "write a number"),
        false => Ok(casts::convert(count.clone(), Kind::Bigint)?.expr),
    };
    Ok(Some(match (name, arguments) {
        ("row_number" | "rank" | "dense_rank", []) => call(Vec::new(), Kind::Bigint),
        ("percent_rank" | "cume_dist", []) => call(Vec::new(), Kind::Double),
        ("ntile", [groups]) => call(vec![count(groups)?], Kind::Int),
        ("lag" | "lead" | "first_value" | "last_value", [value]) => {
            call(vec![value.expr.clone()], value.kind)
        }
        ("lag" | "lead" | "nth_value", [value, rows]) => {
            call(vec![value.expr.clone(), count(rows)?], value.kind)
        }
        // DataFusion takes only a constant default, and converts it to the type of the value.
        ("lag" | "lead", [value, rows, default]) => {
            let has_row =
                call(vec![value.expr.clone().is_null(), count(rows)?], Kind::Bool).expr.is_not_null();
            conditional::case(
                &[has_row],
                vec![call(vec![value.expr.clone(), count(rows)?], value.kind), default.clone()],
            )?
        }
        _ => return plan_err!("{name} does not take {} arguments", arguments.len()),
    }))
}

fn named(window: &Ident, definitions: &[NamedWindowDefinition]) -> Result<WindowSpec> {
    match definitions {
        [] => plan_err!("there is no window {window}"),
        [earlier @ .., last] if name(&last.0) != name(window) => named(window, earlier),
        [earlier @ .., NamedWindowDefinition(_, NamedWindowExpr::NamedWindow(other))] => {
            named(other, earlier)
        }
        [earlier @ .., NamedWindowDefinition(_, NamedWindowExpr::WindowSpec(spec))] => inherit(spec, earlier),
    }
}

fn inherit(spec: &WindowSpec, definitions: &[NamedWindowDefinition]) -> Result<WindowSpec> {
    let Some(window) = &spec.window_name else { return Ok(spec.clone()) };
    let base = named(window, definitions)?;
    if !spec.partition_by.is_empty()
        || base.window_frame.is_some()
        || !spec.order_by.is_empty() && !base.order_by.is_empty()
    {
        return plan_err!("a window can only add an order and a frame to the window {window}");
    }
    Ok(WindowSpec {
        partition_by: base.partition_by,
        order_by: [base.order_by, spec.order_by.clone()].concat(),
        ..spec.clone()
    })
}
