//! Comparisons, and the expressions that choose one of several values.

use datafusion::error::Result;
use datafusion::functions::core::expr_fn;
use datafusion::logical_expr::{Case, Expr, Operator, binary_expr};

use super::{Typed, casts, scalar};
use crate::values::Kind;

pub(crate) fn compare(left: Typed, operator: Operator, right: Typed) -> Result<Expr> {
    let [left, right] = comparable(left, right)?;
    Ok(binary_expr(left, operator, right))
}

/// Returns two expressions that DataFusion compares as PostgreSQL compares the values.
pub(crate) fn comparable(left: Typed, right: Typed) -> Result<[Expr; 2]> {
    let [left, right] = match (left.kind, right.kind) {
        (Kind::Real, other) | (other, Kind::Real) if other.is_number() => {
            [casts::convert(left, Kind::Double)?, casts::convert(right, Kind::Double)?]
        }
        (Kind::Text, time) | (time, Kind::Text) if time.has_date() => {
            [casts::convert(left, time)?, casts::convert(right, time)?]
        }
        (Kind::Char, Kind::Text) => [casts::convert(left, Kind::Text)?, right],
        _ => casts::unify_pair(left, right)?,
    };
    Ok([left.key(), right.key()])
}

/// `results` has one more value than `conditions`, for `ELSE`.
pub(crate) fn case(conditions: &[Expr], results: Vec<Typed>) -> Result<Typed> {
    choose(results, |mut results| {
        let otherwise = results.pop().map(Box::new);
        let branches = conditions.iter().cloned().map(Box::new).zip(results.into_iter().map(Box::new));
        Expr::Case(Case::new(None, branches.collect(), otherwise))
    })
}

pub(crate) fn coalesce(values: Vec<Typed>) -> Result<Typed> {
    choose(values, expr_fn::coalesce)
}

fn choose(values: Vec<Typed>, build: impl Fn(Vec<Expr>) -> Expr) -> Result<Typed> {
    let (values, kind) = casts::unify(values)?;
    let printed = values.iter().map(|value| value.printed.clone()).collect::<Option<_>>().map(&build);
    Ok(Typed { expr: build(scalar::exprs(values)), kind, printed })
}

pub(super) fn nullif(value: &Typed, other: &Typed) -> Result<Typed> {
    let is_equal = compare(value.repeated()?, Operator::Eq, other.clone())?;
    // The result has the type in which the first operand is compared.
    let value = match (value.kind, other.kind) {
        (Kind::Int | Kind::Bigint | Kind::Unknown, Kind::Numeric(_)) => casts::to_numeric(value.clone())?,
        (Kind::Unknown, kind) => casts::convert(value.clone(), kind)?,
        (Kind::Int | Kind::Bigint | Kind::Numeric(_), Kind::Real | Kind::Double) => {
            casts::convert(value.clone(), Kind::Double)?
        }
        _ => value.clone(),
    };
    case(&[is_equal], vec![Typed::null(), value])
}

/// Plans `greatest` or `least`.
pub(super) fn extreme(values: Vec<Typed>, function: fn(Vec<Expr>) -> Expr) -> Result<Typed> {
    let (values, kind) = casts::unify(values)?;
    let keys: Vec<Expr> = values.iter().map(Typed::key).collect();
    let best = function(keys.clone());
    let has_key = matches!(kind, Kind::Interval | Kind::Json | Kind::Jsonb | Kind::Array(_));
    if !has_key && !kind.has_varying_scale() || best.is_volatile() {
        return Ok(Typed::new(function(scalar::exprs(values)), kind));
    }
    // Equal values may be printed differently, and the first one counts.
    let conditions: Vec<Expr> = keys.into_iter().map(|key| key.eq(best.clone())).collect();
    let first = case(&conditions, values.into_iter().chain([Typed::null()]).collect())?;
    Ok(if has_key { first } else { Typed { expr: best, ..first } })
}
