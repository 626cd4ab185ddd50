//! The types of expressions. Several share an Arrow type, so only the planner can tell them apart.

use std::fmt;

use datafusion::arrow::datatypes::{DECIMAL128_MAX_PRECISION, DataType, TimeUnit};
use only1mcp_tables::{MONEY_DIGITS, MONEY_SCALE, Type};

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) enum Kind {
    /// A string literal or NULL, which takes the type that its place requires.
    Unknown,
    Bool,
    /// Computed with 64 bits. It differs from `Bigint` in the type of its sum.
    Int,
    Bigint,
    Numeric(Digits),
    Real,
    Double,
    Text,
    /// `char(n)`, stored with its padding, which comparisons and a cast to text ignore.
    Char,
    /// `bytea`, stored as it is printed: `\x` and hexadecimal digits.
    Bytea,
    Date,
    Time,
    Timestamp,
    /// Stored without its zone, which is always UTC.
    Timestamptz,
    Interval,
    Json,
    Jsonb,
    /// It has one dimension, and is stored as a JSON array of texts.
    Array(&'static Kind),
}

/// The digits that a numeric has before and after its point.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Digits {
    pub(crate) whole: u8,
    pub(crate) scale: u8,
    /// Whether PostgreSQL prints every value with `scale` decimals.
    pub(crate) is_fixed: bool,
}

/// Arrow's largest decimal has ten more, which a sum needs.
const DIGITS_MAX: u8 = 66;
const SCALE_MAX: u8 = 40;

/// A numeric whose digits depend on its value, such as a quotient.
pub(crate) const NUMERIC: Kind = Kind::numeric(DIGITS_MAX, SCALE_MAX, false);

impl Kind {
    /// Returns a numeric with as many of these digits as can be stored.
    pub(crate) const fn numeric(whole: u8, scale: u8, is_fixed: bool) -> Self {
        let (scale, is_fixed) = if scale > SCALE_MAX { (SCALE_MAX, false) } else { (scale, is_fixed) };
        let whole = if whole > DIGITS_MAX - scale { DIGITS_MAX - scale } else { whole };
        Self::Numeric(Digits { whole, scale, is_fixed })
    }

    /// Returns `None` unless this is an integer or a numeric.
    pub(crate) fn digits(self) -> Option<Digits> {
        match self {
            Self::Int | Self::Bigint => Some(Digits { whole: 19, scale: 0, is_fixed: true }),
            Self::Numeric(digits) => Some(digits),
            _ => None,
        }
    }

    pub(crate) fn has_varying_scale(self) -> bool {
        self.digits().is_some_and(|digits| !digits.is_fixed)
    }

    pub(crate) fn is_number(self) -> bool {
        self.digits().is_some() || matches!(self, Self::Real | Self::Double)
    }

    /// Returns `None` for an array.
    pub(crate) fn array(self) -> Option<Self> {
        const ELEMENTS: &[Kind] = &[
            Kind::Bool,
            Kind::Int,
            Kind::Bigint,
            Kind::Real,
            Kind::Double,
            Kind::Text,
            Kind::Char,
            Kind::Bytea,
            Kind::Date,
            Kind::Time,
            Kind::Timestamp,
            Kind::Timestamptz,
            Kind::Interval,
            Kind::Json,
            Kind::Jsonb,
        ];
        match self {
            Self::Numeric(_) => Some(&NUMERIC),
            Self::Unknown => Some(&Self::Text),
            _ => ELEMENTS.iter().find(|kind| **kind == self),
        }
        .map(Self::Array)
    }

    pub(crate) fn has_date(self) -> bool {
        matches!(self, Self::Date | Self::Timestamp | Self::Timestamptz)
    }

    /// Returns the type of a column that holds values of both types.
    pub(crate) fn common(self, other: Self) -> Option<Self> {
        let either = |kinds: [Self; 2]| kinds.into_iter().find(|kind| [self, other].contains(kind));
        match (self, other) {
            _ if self == other => Some(self),
            (Self::Unknown, kind) | (kind, Self::Unknown) => Some(kind),
            (Self::Int | Self::Bigint, Self::Int | Self::Bigint) => Some(Self::Bigint),
            (Self::Text | Self::Char, Self::Text | Self::Char) => Some(self),
            (Self::Array(Self::Int | Self::Bigint), Self::Array(Self::Int | Self::Bigint)) => {
                Self::Bigint.array()
            }
            _ if self.has_date() && other.has_date() => either([Self::Timestamptz, Self::Timestamp]),
            _ if self.is_number() && other.is_number() => either([Self::Double, Self::Real]).or_else(|| {
                let (left, right) = self.digits().zip(other.digits())?;
                let is_fixed = left.is_fixed && right.is_fixed && left.scale == right.scale;
                Some(Self::numeric(left.whole.max(right.whole), left.scale.max(right.scale), is_fixed))
            }),
            _ => None,
        }
    }

    pub(crate) fn data_type(self) -> DataType {
        match self {
            Self::Unknown
            | Self::Text
            | Self::Char
            | Self::Bytea
            | Self::Json
            | Self::Jsonb
            | Self::Array(_) => DataType::Utf8View,
            Self::Bool => DataType::Boolean,
            Self::Int | Self::Bigint => DataType::Int64,
            Self::Numeric(Digits { whole, scale, .. }) => match (whole + scale).max(1) {
                digits @ ..=DECIMAL128_MAX_PRECISION => DataType::Decimal128(digits, scale.cast_signed()),
                digits => DataType::Decimal256(digits, scale.cast_signed()),
            },
            Self::Real | Self::Double => DataType::Float64,
            Self::Date => DataType::Date32,
            Self::Time => DataType::Time64(TimeUnit::Microsecond),
            Self::Timestamp | Self::Timestamptz => DataType::Timestamp(TimeUnit::Microsecond, None),
            Self::Interval => DataType::Decimal128(DECIMAL128_MAX_PRECISION, 0),
        }
    }

    /// Returns the type that a result shows. Whatever has no type of its own there is text.
    pub(crate) fn result_type(self) -> Type {
        match self {
            Self::Bool => Type::Boolean,
            Self::Int | Self::Bigint => Type::Bigint,
            Self::Numeric(_) => Type::Numeric,
            Self::Real | Self::Double => Type::Double,
            Self::Date => Type::Date,
            Self::Timestamp | Self::Timestamptz => Type::Timestamp,
            Self::Json | Self::Jsonb => Type::Json,
            Self::Unknown
            | Self::Text
            | Self::Char
            | Self::Bytea
            | Self::Time
            | Self::Interval
            | Self::Array(_) => Type::Text,
        }
    }
}

impl From<Type> for Kind {
    fn from(column: Type) -> Self {
        let scale = MONEY_SCALE.cast_unsigned();
        match column {
            Type::Json => Self::Jsonb,
            Type::Text => Self::Text,
            Type::Bigint => Self::Bigint,
            Type::Numeric => Self::numeric(MONEY_DIGITS - scale, scale, true),
            Type::Boolean => Self::Bool,
            Type::Timestamp => Self::Timestamptz,
            Type::Double => Self::Double,
            Type::Date => Self::Date,
        }
    }
}

impl fmt::Display for Kind {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Bool => out.write_str("boolean"),
            Self::Int => out.write_str("integer"),
            Self::Numeric(_) => out.write_str("numeric"),
            Self::Double => out.write_str("double precision"),
            Self::Array(_) => out.write_str("array"),
            other => out.write_str(&format!("{other:?}").to_lowercase()),
        }
    }
}
