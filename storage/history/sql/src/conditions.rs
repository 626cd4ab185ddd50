//! Recognizes the conditions by which the node can skip rows.

use datafusion::logical_expr::{BinaryExpr, Expr, Operator};
use datafusion::scalar::ScalarValue;
use only1mcp_tables::TIME_COLUMN;

use crate::values::time::MILLISECOND_US;

/// The times `from_ms..to_ms`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Period {
    pub(crate) from_ms: u64,
    pub(crate) to_ms: u64,
}

impl Period {
    pub(crate) const ALL: Self = Self { from_ms: 0, to_ms: u64::MAX };

    /// Returns exactly the times that meet a condition, if it compares the time column with a constant.
    pub(crate) fn of(condition: &Expr) -> Option<Self> {
        let (TIME_COLUMN, operator, ScalarValue::TimestampMicrosecond(Some(at), None)) =
            comparison(condition)?
        else {
            return None;
        };
        let floor = at.div_euclid(MILLISECOND_US);
        let first_after = u64::try_from(floor + 1).unwrap_or(0);
        let first_at = u64::try_from(floor + i64::from(at % MILLISECOND_US != 0)).unwrap_or(0);
        Some(match operator {
            Operator::GtEq => Self { from_ms: first_at, ..Self::ALL },
            Operator::Gt => Self { from_ms: first_after, ..Self::ALL },
            Operator::Lt => Self { to_ms: first_at, ..Self::ALL },
            Operator::LtEq => Self { to_ms: first_after, ..Self::ALL },
            Operator::Eq => Self { from_ms: first_at, to_ms: first_after },
            _ => return None,
        })
    }

    pub(crate) fn and(self, other: Self) -> Self {
        Self { from_ms: self.from_ms.max(other.from_ms), to_ms: self.to_ms.min(other.to_ms) }
    }
}

/// Returns the column and the text of a condition `column = 'text'`.
pub(crate) fn equality(condition: &Expr) -> Option<(String, String)> {
    let (column, Operator::Eq, value) = comparison(condition)? else { return None };
    Some((column.to_owned(), value.try_as_str()??.to_owned()))
}

/// Returns a comparison of a column with a constant, with the column on the left.
fn comparison(condition: &Expr) -> Option<(&str, Operator, &ScalarValue)> {
    let Expr::BinaryExpr(BinaryExpr { left, op, right }) = condition else { return None };
    match (left.as_ref(), right.as_ref()) {
        (Expr::Column(column), Expr::Literal(value, _)) => Some((column.name(), *op, value)),
        (Expr::Literal(value, _), Expr::Column(column)) => Some((column.name(), op.swap()?, value)),
        _ => None,
    }
}
