//! Aggregate functions, with or without a window.

use std::sync::Arc;

use datafusion::arrow::compute::SortOptions;
use datafusion::common::plan_err;
use datafusion::error::Result;
use datafusion::functions_aggregate::all_default_aggregate_functions;
use datafusion::logical_expr::expr::{AggregateFunction, WindowFunction, WindowFunctionParams};
use datafusion::logical_expr::{AggregateUDF, Expr, Signature, SortExpr, Volatility, lit};

use super::casts::{self, convert};
use super::collect::Collect;
use super::scalar::{self, Compute, Unkeyed};
use super::{Typed, arrays, call, conditional, json, percentile, statistics, sum};
use crate::errors::unsupported;
use crate::values::Kind::{self, Bigint, Bool, Double, Int, Real, Text};
use crate::values::{NUMERIC, Row, Value, number};

/// What a call has besides its arguments.
#[derive(Clone, Default)]
pub(crate) struct Clauses {
    pub(crate) is_distinct: bool,
    pub(crate) filter: Option<Box<Expr>>,
    pub(crate) order: Vec<SortExpr>,
    /// The expression of `WITHIN GROUP` is then the first argument.
    pub(crate) is_within_group: bool,
    pub(crate) window: Option<WindowFunctionParams>,
}

impl Clauses {
    /// Returns `None` if there is no such aggregate.
    pub(crate) fn aggregate(&self, name: &str, arguments: &[Typed]) -> Result<Option<Typed>> {
        let doubles = || {
            arguments.iter().map(|value| Ok(convert(value.clone(), Double)?.expr)).collect::<Result<Vec<_>>>()
        };
        let planned = match (name, arguments) {
            (_, [_, fraction])
                if name.contains("ntile_") && (self.is_distinct || fraction.expr.any_column_refs()) =>
            {
                unsupported(
                    format!("{name} with DISTINCT or a fraction that varies"),
                    "write a number, and use a subquery",
                )
            }
            ("percentile_cont" | "quantile_cont" | "approx_percentile_cont", [value, fraction]) => {
                self.percentile_cont(name, value, fraction)
            }
            ("percentile_disc", [value, fraction]) if self.is_within_group => {
                self.without_nulls(value).collect(
                    name,
                    vec![value.clone(), convert(fraction.clone(), Double)?],
                    value.kind,
                    statistics::percentile_disc,
                )
            }
            ("approx_percentile_cont", [value, fraction, _centroids]) => {
                return self.aggregate(name, &[value.clone(), fraction.clone()]);
            }
            ("approx_percentile_cont_with_weight", [_, _, _]) if self.order.iter().all(|key| key.asc) => {
                self.native(name, doubles()?, Double)
            }
            ("mode", [value]) if self.is_within_group => {
                self.without_nulls(value).collect(name, vec![value.clone()], value.kind, statistics::mode)
            }
            _ if self.is_within_group => {
                unsupported(format!("{name} WITHIN GROUP"), "use percentile_cont, percentile_disc or mode")
            }
            ("count", []) => self.native(name, vec![lit(1_i64)], Bigint),
            ("count", [value]) => self.native(name, vec![value.key()], Bigint),
            ("count", _) => self.native(name, arguments.iter().map(Typed::key).collect(), Bigint),
            ("approx_distinct", [value]) => self.native(name, vec![value.key()], Bigint),
            ("grouping", [_, ..]) => self.native(name, arguments.iter().map(Typed::key).collect(), Int),
            ("sum", [value]) => self.sum(value),
            ("avg" | "mean", [value]) => {
                let kind = match value.kind {
                    Int => Bigint,
                    Real => Double,
                    other => other,
                };
                call("/", vec![self.sum(&convert(value.clone(), kind)?)?, self.count(value)?])
            }
            ("min" | "max", [value]) if matches!(value.kind, Kind::Array(_)) => {
                Self { order: vec![value.key().sort(name == "min", false)], ..self.without_nulls(value) }
                    .collect(name, vec![value.clone()], value.kind, |row| Ok(row.value(0).clone()))
            }
            ("min" | "max", [value]) => {
                self.native(name, vec![value.expr.clone()], value.clone().resolved().kind)
            }
            // Unlike DataFusion's `bool_and` and `bool_or`, these work in every window frame.
            ("bool_and" | "every", [value]) => self.native("min", vec![value.clone().condition()?], Bool),
            ("bool_or", [value]) => self.native("max", vec![value.clone().condition()?], Bool),
            ("bit_and" | "bit_or" | "bit_xor" | "any_value" | "first_value" | "last_value", [value]) => {
                self.native(name, vec![value.expr.clone()], value.clone().resolved().kind)
            }
            ("median", [value]) if matches!(value.kind, Kind::Numeric(_)) => {
                let halves = value
                    .kind
                    .digits()
                    .map_or(NUMERIC, |digits| Kind::numeric(digits.whole + 1, digits.scale + 1, false));
                self.native(name, vec![convert(value.clone(), halves)?.expr], halves)
            }
            ("median" | "approx_median", [_]) => self.native(name, doubles()?, Double),
            (
                "variance" | "var" | "var_samp" | "var_pop" | "stddev" | "stddev_samp" | "stddev_pop",
                [value],
            ) => match value.kind.digits() {
                Some(_) => self.spread(name, value),
                None => self.native(&name.replace("variance", "var"), doubles()?, Double),
            },
            ("var_sample", _) => return self.aggregate("var_samp", arguments),
            ("var_population", _) => return self.aggregate("var_pop", arguments),
            ("nth_value", [value, position]) if position.as_integer().is_some() => {
                self.native(name, scalar::exprs(arguments.to_vec()), value.clone().resolved().kind)
            }
            ("regr_count", [_, _]) => self.native(name, doubles()?, Bigint),
            ("regr_r2", [_, _]) => {
                // A horizontal line fits perfectly, where DataFusion has no result.
                let has_line = self.native("regr_slope", doubles()?, Double)?.expr.is_not_null();
                conditional::case(
                    &[has_line],
                    vec![
                        conditional::coalesce(vec![
                            self.native(name, doubles()?, Double)?,
                            Typed::integer(1),
                        ])?,
                        Typed::null(),
                    ],
                )
            }
            (
                "corr" | "covar" | "covar_pop" | "covar_samp" | "regr_slope" | "regr_intercept" | "regr_avgx"
                | "regr_avgy" | "regr_sxx" | "regr_syy" | "regr_sxy",
                [_, _],
            ) => self.native(name, doubles()?, Double),
            ("string_agg", [value, separator]) => self.without_nulls(value).collect(
                name,
                vec![convert(value.clone(), Text)?, convert(separator.clone(), Text)?],
                Text,
                join,
            ),
            ("jsonb_agg" | "json_agg", [_]) => {
                self.collect(name, arguments.to_vec(), json::kind_of(name), json::array)
            }
            ("jsonb_object_agg" | "json_object_agg", [_, _]) => {
                self.collect(name, arguments.to_vec(), json::kind_of(name), json::object)
            }
            ("array_agg", [value]) => self.ordered_if_distinct(arguments).collect(
                name,
                vec![casts::output(value.clone())?],
                arrays::kind_of(value.kind)?,
                json::array,
            ),
            _ => return Ok(None),
        };
        planned.map(Some)
    }

    fn apply(&self, function: Arc<AggregateUDF>, args: Vec<Expr>) -> Expr {
        let (distinct, filter) = (self.is_distinct, self.filter.clone());
        let order = if matches!(function.name(), "nth_value" | "first_value" | "last_value") {
            self.order.clone()
        } else {
            Vec::new()
        };
        match self.window.clone() {
            Some(window) => WindowFunction {
                fun: function.into(),
                params: WindowFunctionParams { args, filter, distinct, ..window },
            }
            .into(),
            None => Expr::AggregateFunction(AggregateFunction::new_udf(
                function, args, distinct, filter, order, None,
            )),
        }
    }

    fn native(&self, name: &str, arguments: Vec<Expr>, result: Kind) -> Result<Typed> {
        let mut all = all_default_aggregate_functions().into_iter();
        match all
            .find(|function| function.name() == name || function.aliases().iter().any(|alias| alias == name))
        {
            Some(function) => Ok(Typed::stored_as(self.apply(function, arguments), result)),
            None => plan_err!("there is no aggregate {name}"),
        }
    }

    fn count(&self, value: &Typed) -> Result<Typed> {
        self.native("count", vec![value.expr.clone()], Bigint)
    }

    fn sum(&self, value: &Typed) -> Result<Typed> {
        let result = match (value.kind, value.kind.digits()) {
            (Int, _) => Bigint,
            (_, Some(digits)) => {
                Kind::numeric(digits.whole + sum::SPARE_DIGITS, digits.scale, digits.is_fixed)
            }
            // Each step is rounded to a real.
            (Real, _) => {
                return self.without_nulls(value).collect("real_sum", vec![value.clone()], Real, |row| {
                    let add = |sum: f64, value: &Value| Ok(number::to_real(sum + value.double()?)?.into());
                    row.values.iter().try_fold(0.0, add).map(Value::Double)
                });
            }
            (Kind::Interval, _) if self.is_distinct => {
                return unsupported("a sum of distinct intervals", "use SELECT DISTINCT in a subquery");
            }
            // Subtracting the floats that leave a frame would leave their rounding errors behind.
            (Double, _)
                if self.window.as_ref().is_some_and(|window| !window.window_frame.is_ever_expanding()) =>
            {
                return self.without_nulls(value).collect(
                    "sliding_sum",
                    vec![value.clone()],
                    Double,
                    |row| row.values.iter().map(Value::double).sum::<Result<f64>>().map(Value::Double),
                );
            }
            (Double | Kind::Interval, _) => value.kind,
            (other, _) => return plan_err!("sum and avg take numbers or intervals, not {other}"),
        };
        Ok(Typed::stored_as(self.apply(Arc::new(sum::widening()), vec![value.expr.clone()]), result))
    }

    /// Computes a variance or a standard deviation from exact sums.
    fn spread(&self, name: &str, value: &Typed) -> Result<Typed> {
        if self.is_distinct {
            return unsupported(format!("{name}(DISTINCT …)"), "use SELECT DISTINCT in a subquery");
        }
        let value = casts::to_numeric(value.repeated()?)?;
        let squares = self.sum(&call("*", vec![value.clone(), value.clone()])?)?;
        Ok(scalar::strict(
            "spread",
            vec![Typed::string(name), self.count(&value)?, self.sum(&value)?, squares],
            NUMERIC,
            statistics::spread,
        ))
    }

    fn percentile_cont(&self, name: &str, value: &Typed, fraction: &Typed) -> Result<Typed> {
        let fraction = convert(fraction.clone(), Double)?;
        let is_descending = self.is_within_group && self.order.iter().any(|key| !key.asc);
        if value.kind == Kind::Interval {
            let sorted =
                Self { order: vec![value.key().sort(!is_descending, false)], ..self.without_nulls(value) };
            return sorted.collect(
                name,
                vec![value.clone(), fraction],
                value.kind,
                statistics::percentile_cont,
            );
        }

        let mirror = |value| if is_descending { call("-", vec![value]) } else { Ok(value) };
        let arguments = vec![mirror(convert(value.clone(), Double)?)?.expr, fraction.expr];
        mirror(match name {
            "approx_percentile_cont" => self.native(name, arguments, Double)?,
            _ => Typed::new(self.apply(percentile::continuous(), arguments), Double),
        })
    }

    fn without_nulls(&self, value: &Typed) -> Self {
        let filter =
            self.filter.iter().fold(value.expr.clone().is_not_null(), |own, filter| filter.clone().and(own));
        Self { filter: Some(Box::new(filter)), ..self.clone() }
    }

    /// PostgreSQL finds distinct values by sorting them.
    fn ordered_if_distinct(&self, values: &[Typed]) -> Self {
        let keys = values.iter().filter(|_| self.is_distinct).map(|value| value.key().sort(true, false));
        Self { order: self.order.iter().cloned().chain(keys).collect(), ..self.clone() }
    }

    fn collect(&self, name: &str, values: Vec<Typed>, result: Kind, finish: Compute) -> Result<Typed> {
        let order = self.ordered_if_distinct(&values).order;
        let function = Collect {
            name: name.to_owned(),
            kinds: scalar::kinds(&values),
            order: order.iter().map(|key| SortOptions::new(!key.asc, key.nulls_first)).collect(),
            is_distinct: self.is_distinct,
            result,
            signature: Signature::variadic_any(Volatility::Immutable),
            finish: Unkeyed(finish),
        };
        let arguments =
            scalar::exprs(values).into_iter().chain(order.into_iter().map(|key| key.expr)).collect();
        Ok(Typed::new(
            Self { is_distinct: false, ..self.clone() }.apply(Arc::new(function.into()), arguments),
            result,
        )
        .resolved())
    }
}

fn join(row: &Row<'_>) -> Result<Value> {
    let parts = row.values.as_chunks().0.iter().flat_map(|[text, separator]| [separator, text]).skip(1);
    parts.filter(|part| !part.is_null()).map(Value::text).collect::<Result<_>>().map(Value::Text)
}
