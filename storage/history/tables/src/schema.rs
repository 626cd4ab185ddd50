//! The list of tables, and the description of a table and its columns.

use only1mcp_domain::model::Permission;

use crate::value::Value;
use crate::{
    AUDIT_LOG, CALLS, COST_RECORDS, DELIVERED_TOKENS, FINDINGS, GRANTS, PRINCIPALS, UPSTREAMS,
    USER_ACCESS_SUMMARY,
};

/// The digits of an amount of money. Ten more fit into a 128-bit sum.
pub const MONEY_DIGITS: u8 = 28;
/// The digits after the decimal point: amounts are whole pico-USD.
pub const MONEY_SCALE: i8 = 12;
/// In a table with this column, a scan can be limited to a period.
pub const TIME_COLUMN: &str = "timestamp";

pub static TABLES: [&Table; 9] = [
    &COST_RECORDS,
    &AUDIT_LOG,
    &CALLS,
    &USER_ACCESS_SUMMARY,
    &PRINCIPALS,
    &GRANTS,
    &UPSTREAMS,
    &FINDINGS,
    &DELIVERED_TOKENS,
];

pub fn table(name: &str) -> Option<&'static Table> {
    TABLES.into_iter().find(|table| table.name == name)
}

#[derive(Debug)]
pub struct Table {
    pub name: &'static str,
    pub description: &'static str,
    /// A reader needs all of these in the tenant.
    pub permissions: &'static [Permission],
    pub columns: &'static [Column],
    /// Columns that need a further permission.
    pub restricted: &'static [(&'static str, Permission)],
    /// Returns the query that defines the table, if it is a view of others.
    pub view: Option<fn() -> String>,
}

impl Table {
    pub fn position(&self, column: &str) -> Option<usize> {
        self.columns.iter().position(|known| known.name == column)
    }

    /// Returns the further permission that a column needs.
    pub fn permission_of(&self, column: &str) -> Option<&'static Permission> {
        self.restricted.iter().find(|(name, _)| *name == column).map(|(_, permission)| permission)
    }
}

#[derive(Debug)]
pub struct Column {
    pub name: &'static str,
    pub kind: Type,
    pub description: &'static str,
}

/// The type of a column of a table or of a result.
#[derive(Clone, Copy, PartialEq, Eq, Debug, prost::Enumeration)]
pub enum Type {
    Text = 0,
    Bigint = 1,
    /// In a table, an amount in USD.
    Numeric = 2,
    Boolean = 3,
    Timestamp = 4,
    Json = 5,
    /// Only in results, like `Date`.
    Double = 6,
    Date = 7,
}

impl Type {
    pub fn name(self) -> &'static str {
        match self {
            Self::Text => "text",
            Self::Bigint => "bigint",
            Self::Numeric => "numeric",
            Self::Boolean => "boolean",
            Self::Timestamp => "timestamp",
            Self::Json => "json",
            Self::Double => "double",
            Self::Date => "date",
        }
    }
}

/// Returns a row's value in one column.
pub(crate) type Getter<R> = for<'r> fn(&'r R) -> Value<'r>;

/// A record that is a row of a table.
pub trait Row: Sized + 'static {
    const COLUMNS: &'static [Column];
    /// In the order of the columns.
    const GETTERS: &'static [Getter<Self>];
}

/// Implements [`Row`]. Each column is one entry: `name: Type, "description" => value;`.
macro_rules! columns {
    ($row:ident: $record:ty; $($name:ident: $kind:ident, $description:literal => $value:expr;)*) => {
        impl $crate::schema::Row for $record {
            const COLUMNS: &'static [$crate::schema::Column] = &[$($crate::schema::Column {
                name: stringify!($name),
                kind: $crate::schema::Type::$kind,
                description: $description,
            }),*];
            const GETTERS: &'static [$crate::schema::Getter<Self>] = &[$(|$row| $crate::value::Value::from($value)),*];
        }
    };
}

pub(crate) use columns;
