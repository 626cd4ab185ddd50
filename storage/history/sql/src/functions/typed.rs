//! An expression of DataFusion together with its type in PostgreSQL.

use datafusion::common::plan_err;
use datafusion::error::Result;
use datafusion::functions::string::expr_fn::rtrim;
use datafusion::logical_expr::{Expr, cast, lit};
use datafusion::scalar::ScalarValue;

use super::{arrays, casts, scalar};
use crate::errors::{fit, unsupported};
use crate::values::{Interval, Kind, Value, json, number};

#[derive(Clone, PartialEq, Debug)]
pub(crate) struct Typed {
    /// Has the Arrow type of `kind`, so that DataFusion's own coercion has nothing to do.
    pub(crate) expr: Expr,
    pub(crate) kind: Kind,
    /// Computes a numeric of varying scale as text, with the trailing zeros that a decimal array cannot keep.
    pub(crate) printed: Option<Expr>,
}

impl Typed {
    pub(crate) fn new(expr: Expr, kind: Kind) -> Self {
        Self { expr, kind, printed: None }
    }

    /// Wraps an expression whose Arrow type may be another one for the same values.
    pub(crate) fn stored_as(expr: Expr, kind: Kind) -> Self {
        Self::new(cast(expr, kind.data_type()), kind)
    }

    pub(crate) fn constant(value: impl Into<Value>, kind: Kind) -> Result<Self> {
        let array = Value::array([Ok(value.into())].into_iter(), kind)?;
        Ok(Self::new(lit(ScalarValue::try_from_array(&array, 0)?), kind))
    }

    pub(crate) fn null() -> Self {
        Self::new(lit(ScalarValue::Utf8View(None)), Kind::Unknown)
    }

    pub(crate) fn string(text: &str) -> Self {
        Self::new(lit(ScalarValue::Utf8View(Some(text.to_owned()))), Kind::Unknown)
    }

    pub(crate) fn integer(value: i64) -> Self {
        Self::new(lit(value), if i32::try_from(value).is_ok() { Kind::Int } else { Kind::Bigint })
    }

    pub(crate) fn numeric(text: &str) -> Result<Self> {
        let value = number::parse(text)?;
        let scale = fit(number::scale(&value))?;
        let whole = fit::<u8>(value.digits())?.saturating_sub(scale);
        Self::constant(value, Kind::numeric(whole, scale, true))
    }

    pub(crate) fn as_str(&self) -> Option<&str> {
        self.expr.as_literal()?.try_as_str()?
    }

    pub(crate) fn as_integer(&self) -> Option<i64> {
        match self.expr.as_literal()? {
            ScalarValue::Int64(value) => *value,
            _ => None,
        }
    }

    pub(crate) fn as_interval(&self) -> Option<Interval> {
        let literal =
            casts::convert(self.clone(), Kind::Interval).ok()?.expr.as_literal()?.to_array().ok()?;
        Value::read(&literal, 0, Kind::Interval).ok()?.interval().ok()
    }

    /// Makes text of a literal that nothing else gave a type.
    pub(crate) fn resolved(self) -> Self {
        if self.kind == Kind::Unknown { Self::new(self.expr, Kind::Text) } else { self }
    }

    pub(crate) fn condition(self) -> Result<Expr> {
        match self.kind {
            Kind::Bool | Kind::Unknown => Ok(casts::convert(self, Kind::Bool)?.expr),
            other => plan_err!("a condition must be boolean, not {other}"),
        }
    }

    /// Returns an expression that sorts as the value does, and is equal for equal values, such as `1 day` and `24 hours`.
    pub(crate) fn key(&self) -> Expr {
        match self.kind {
            Kind::Interval => {
                scalar::strict("length", vec![self.clone()], Kind::Bigint, |row| {
                    Ok(row.interval(0)?.length_us().into())
                })
                .expr
            }
            Kind::Json | Kind::Jsonb => {
                scalar::strict("key", vec![self.clone()], Kind::Text, |row| {
                    Ok(json::sort_key(row.text(0)?)?.into())
                })
                .expr
            }
            Kind::Array(_) => scalar::strict("key", vec![self.clone()], Kind::Text, arrays::key).expr,
            Kind::Char => cast(rtrim(vec![self.expr.clone()]), Kind::Text.data_type()),
            _ => self.expr.clone(),
        }
    }

    /// Returns a copy for a plan that computes the value more than once.
    pub(crate) fn repeated(&self) -> Result<Self> {
        match self.expr.is_volatile() {
            true => unsupported("a random value in this place", "compute it in a subquery in FROM"),
            false => Ok(self.clone()),
        }
    }
}
