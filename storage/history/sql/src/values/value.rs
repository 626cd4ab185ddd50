//! Single values, which functions read from arrays and write to them.

use std::sync::Arc;

use bigdecimal::BigDecimal;
use bigdecimal::num_bigint::BigInt;
use datafusion::arrow::array::{
    Array as _, ArrayRef, AsArray as _, BooleanArray, PrimitiveArray, StringViewArray,
};
use datafusion::arrow::datatypes::{
    ArrowPrimitiveType, DataType, Date32Type, Decimal128Type, Decimal256Type, Float64Type, Int64Type,
    Time64MicrosecondType, TimestampMicrosecondType,
};
use datafusion::common::internal_err;
use datafusion::error::Result;

use super::time::{self, DAY_US};
use super::{Interval, Kind, number};
use crate::errors::{fit, overflow};

#[derive(Clone, PartialEq, Debug)]
pub(crate) enum Value {
    Null,
    Bool(bool),
    /// Also dates and timestamps, in microseconds since 1970, and times, since midnight. As the result of a function
    /// it can be a short numeric, in units of its last digit.
    Int(i64),
    Numeric(BigDecimal),
    Double(f64),
    Text(String),
    Interval(Interval),
}

/// The arguments of a function for one row.
pub(crate) struct Row<'a> {
    pub(crate) values: &'a [Value],
    pub(crate) kinds: &'a [Kind],
    pub(crate) result: Kind,
}

/// Defines the conversions to and from each variant, and the method of `Row` that returns such an argument.
macro_rules! variants {
    ($($variant:ident($owned:ty): $name:ident -> $returned:ty = $get:expr;)*) => {$(
        impl From<$owned> for Value {
            fn from(value: $owned) -> Self {
                Self::$variant(value)
            }
        }

        impl Value {
            pub(crate) fn $name(&self) -> Result<$returned> {
                match self {
                    Self::$variant(value) => Ok($get(value)),
                    _ => internal_err!("expected a value of type {}", stringify!($name)),
                }
            }
        }

        impl Row<'_> {
            pub(crate) fn $name(&self, position: usize) -> Result<$returned> {
                self.value(position).$name()
            }
        }
    )*};
}

variants! {
    Bool(bool): bool -> bool = Clone::clone;
    Int(i64): int -> i64 = Clone::clone;
    Numeric(BigDecimal): numeric -> &BigDecimal = std::convert::identity;
    Double(f64): double -> f64 = Clone::clone;
    Text(String): text -> &str = String::as_str;
    Interval(Interval): interval -> Interval = Clone::clone;
}

impl<T: Into<Self>> From<Option<T>> for Value {
    fn from(value: Option<T>) -> Self {
        value.map_or(Self::Null, Into::into)
    }
}

impl Row<'_> {
    pub(crate) fn value(&self, position: usize) -> &Value {
        self.values.get(position).unwrap_or(&Value::Null)
    }

    pub(crate) fn kind(&self, position: usize) -> Kind {
        self.kinds.get(position).copied().unwrap_or(Kind::Unknown)
    }
}

impl Value {
    pub(crate) fn is_null(&self) -> bool {
        matches!(self, Self::Null)
    }

    pub(crate) fn read(array: &ArrayRef, row: usize, kind: Kind) -> Result<Self> {
        let decimal = |units: BigInt, scale: i8| {
            let value = BigDecimal::new(units, scale.into());
            Self::Numeric(if kind.has_varying_scale() { number::trimmed(&value) } else { value })
        };
        Ok(match *array.data_type() {
            DataType::Null => Self::Null,
            _ if array.is_null(row) => Self::Null,
            DataType::Boolean => array.as_boolean().value(row).into(),
            DataType::Int64 => array.as_primitive::<Int64Type>().value(row).into(),
            DataType::Float64 => array.as_primitive::<Float64Type>().value(row).into(),
            DataType::Utf8View if kind.is_number() => {
                number::parse(array.as_string_view().value(row))?.into()
            }
            DataType::Utf8View => array.as_string_view().value(row).to_owned().into(),
            DataType::Date32 => (i64::from(array.as_primitive::<Date32Type>().value(row)) * DAY_US).into(),
            DataType::Time64(_) => array.as_primitive::<Time64MicrosecondType>().value(row).into(),
            DataType::Timestamp(..) => array.as_primitive::<TimestampMicrosecondType>().value(row).into(),
            DataType::Decimal128(_, scale) => match array.as_primitive::<Decimal128Type>().value(row) {
                packed if kind == Kind::Interval => Interval::unpack(packed)?.into(),
                units => decimal(units.into(), scale),
            },
            DataType::Decimal256(_, scale) => {
                let bytes = array.as_primitive::<Decimal256Type>().value(row).to_le_bytes();
                decimal(BigInt::from_signed_bytes_le(&bytes), scale)
            }
            ref other => return internal_err!("{kind} is stored as {other}"),
        })
    }

    /// Errors: a value does not fit the type.
    pub(crate) fn array(values: impl Iterator<Item = Result<Self>>, kind: Kind) -> Result<ArrayRef> {
        let values = values.map(|value| value.map(|value| (!value.is_null()).then_some(value)));
        match kind {
            Kind::Bool => {
                let values = values.map(|value| value?.map(|value| value.bool()).transpose());
                Ok(Arc::new(values.collect::<Result<Vec<_>>>().map(BooleanArray::from)?))
            }
            Kind::Int | Kind::Bigint => primitive::<Int64Type>(values, kind, Self::int),
            // Arrow compares the bits of floats, so zero and NaN must have one form each.
            Kind::Real | Kind::Double => primitive::<Float64Type>(values, kind, |value| {
                value.double().map(|value| if value.is_nan() { f64::NAN } else { value + 0.0 })
            }),
            Kind::Numeric(digits) if matches!(kind.data_type(), DataType::Decimal128(..)) => {
                primitive::<Decimal128Type>(values, kind, |value| match value {
                    Self::Int(units) => Ok((*units).into()),
                    _ => number::units(value.numeric()?, digits)?.to_i128().ok_or_else(overflow),
                })
            }
            Kind::Numeric(digits) => {
                primitive::<Decimal256Type>(values, kind, |value| number::units(value.numeric()?, digits))
            }
            Kind::Date => primitive::<Date32Type>(values, kind, |value| {
                fit(time::checked(value.int()?)?.div_euclid(DAY_US))
            }),
            Kind::Time => {
                primitive::<Time64MicrosecondType>(values, kind, |value| Ok(value.int()?.rem_euclid(DAY_US)))
            }
            Kind::Timestamp | Kind::Timestamptz => {
                primitive::<TimestampMicrosecondType>(values, kind, |value| time::checked(value.int()?))
            }
            Kind::Interval => primitive::<Decimal128Type>(values, kind, |value| Ok(value.interval()?.pack())),
            Kind::Unknown
            | Kind::Text
            | Kind::Char
            | Kind::Bytea
            | Kind::Json
            | Kind::Jsonb
            | Kind::Array(_) => {
                let texts = values.map(|value| match value? {
                    None => Ok(None),
                    Some(Self::Text(text)) => Ok(Some(text)),
                    Some(other) => Ok(Some(other.numeric()?.to_plain_string())),
                });
                Ok(Arc::new(texts.collect::<Result<StringViewArray>>()?))
            }
        }
    }
}

fn primitive<T: ArrowPrimitiveType>(
    values: impl Iterator<Item = Result<Option<Value>>>,
    kind: Kind,
    convert: impl Fn(&Value) -> Result<T::Native>,
) -> Result<ArrayRef> {
    let array: Result<PrimitiveArray<T>> =
        values.map(|value| value?.as_ref().map(&convert).transpose()).collect();
    Ok(Arc::new(array?.with_data_type(kind.data_type())))
}
