//! Expressions, by their form.

use datafusion::error::Result;
use datafusion::logical_expr::{Operator, lit};
use sqlparser::ast::{
    AccessExpr, CaseWhen, CastKind, CeilFloorKind, DataType, DateTimeField, Expr, Subscript, TrimWhereField,
    Value,
};

use super::casts;
use super::scope::{Scope, name, object_name};
use crate::errors::unsupported;
use crate::functions::{self, Typed, arrays, conditional};
use crate::values::Kind;

impl Scope<'_> {
    pub(super) fn exprs<'a>(&self, exprs: impl IntoIterator<Item = &'a Expr>) -> Result<Vec<Typed>> {
        exprs.into_iter().map(|expr| self.expr(expr)).collect()
    }

    pub(super) fn call<'a>(
        &self,
        name: &str,
        arguments: impl IntoIterator<Item = &'a Expr>,
    ) -> Result<Typed> {
        functions::call(name, self.exprs(arguments)?)
    }

    pub(super) fn expr(&self, expr: &Expr) -> Result<Typed> {
        match expr {
            Expr::Identifier(column) => self.column(None, &name(column)),
            Expr::CompoundIdentifier(parts) => match parts.as_slice() {
                [table, column] => self.column(Some(&name(table)), &name(column)),
                [schema, table, column] if name(schema) == "public" => {
                    self.column(Some(&name(table)), &name(column))
                }
                _ => unsupported(expr, "write table.column"),
            },
            Expr::CompoundFieldAccess { root, access_chain } => self.access(root, access_chain),
            Expr::Array(array) => arrays::literal(self.exprs(&array.elem)?),
            Expr::Value(value) => literal(&value.value),
            Expr::Nested(inner) => self.expr(inner),
            Expr::Collate { expr, collation } if matches!(object_name(collation).as_str(), "C" | "POSIX") => {
                self.expr(expr)
            }
            Expr::Collate { collation, .. } => unsupported(
                format!("the collation {collation}"),
                "text is ordered by code point; order by lower(…) to ignore case",
            ),
            Expr::TypedString(typed) => casts::cast(literal(&typed.value.value)?, &typed.data_type, false),
            // As a numeric, a literal such as 1e300 would have too many digits.
            Expr::Cast {
                expr,
                data_type: target @ (DataType::Float8 | DataType::Float(_) | DataType::DoublePrecision),
                ..
            } if matches!(&**expr, Expr::Value(literal) if matches!(literal.value, Value::Number(..))) => {
                casts::cast(Typed::string(&expr.to_string()), target, false)
            }
            Expr::Cast { kind, expr, data_type, format: None } => casts::cast(
                if *data_type == DataType::Date { self.day_operand(expr) } else { self.expr(expr) }?,
                data_type,
                matches!(kind, CastKind::TryCast | CastKind::SafeCast),
            ),
            Expr::Interval(interval) => casts::interval(self.expr(&interval.value)?, interval),
            Expr::Function(call) => self.function(call),
            Expr::Case { operand, conditions, else_result, .. } => {
                self.case(operand.as_deref(), conditions, else_result.as_deref())
            }
            Expr::Subquery(query) => self.scalar_subquery(query),
            Expr::UnaryOp { op, expr } => self.unary(*op, expr),
            Expr::BinaryOp { left, op, right } => self.binary(left, op, right),
            Expr::AtTimeZone { timestamp, time_zone } => self.at_time_zone(timestamp, time_zone, false),
            Expr::Extract { field, expr, .. } => functions::call(
                "extract",
                vec![Typed::string(field.to_string().trim_matches('\'')), self.expr(expr)?],
            ),
            Expr::Ceil { expr, field: CeilFloorKind::DateTimeField(DateTimeField::NoDateTime) } => {
                self.call("ceil", [&**expr])
            }
            Expr::Floor { expr, field: CeilFloorKind::DateTimeField(DateTimeField::NoDateTime) } => {
                self.call("floor", [&**expr])
            }
            Expr::Position { expr, r#in } => self.call("strpos", [&**r#in, expr]),
            Expr::Substring { expr, substring_from, substring_for, shorthand, .. } => {
                let start = Expr::value(Value::Number("1".to_owned(), false));
                let arguments = [expr, substring_from.as_deref().unwrap_or(&start)]
                    .into_iter()
                    .chain(substring_for.as_deref());
                self.call(if *shorthand { "substr" } else { "substring" }, arguments)
            }
            Expr::Trim { trim_where, trim_what, expr, trim_characters } => {
                let name = match trim_where {
                    Some(TrimWhereField::Leading) => "ltrim",
                    Some(TrimWhereField::Trailing) => "rtrim",
                    Some(TrimWhereField::Both) | None => "btrim",
                };
                self.call(
                    name,
                    [&**expr].into_iter().chain(trim_what.as_deref()).chain(trim_characters.iter().flatten()),
                )
            }
            Expr::Overlay { expr, overlay_what, overlay_from, overlay_for } => self.call(
                "overlay",
                [&**expr, overlay_what, overlay_from].into_iter().chain(overlay_for.as_deref()),
            ),
            _ => Ok(Typed::new(self.predicate(expr)?, Kind::Bool)),
        }
    }

    /// Plans `value[index]`. The parser also counts the dot of `table.column[index]` as an access.
    fn access(&self, root: &Expr, chain: &[AccessExpr]) -> Result<Typed> {
        let (value, subscripts) = match (root, chain) {
            (Expr::Identifier(table), [AccessExpr::Dot(Expr::Identifier(column)), rest @ ..]) => {
                (self.column(Some(&name(table)), &name(column))?, rest)
            }
            _ => (self.expr(root)?, chain),
        };
        subscripts.iter().try_fold(value, |value, access| match access {
            AccessExpr::Subscript(Subscript::Index { index }) => arrays::subscript(value, self.expr(index)?),
            other => unsupported(other, "select one element, as in [1]"),
        })
    }

    fn case(&self, operand: Option<&Expr>, branches: &[CaseWhen], otherwise: Option<&Expr>) -> Result<Typed> {
        let operand = operand.map(|operand| self.expr(operand)).transpose()?;
        let conditions = branches.iter().map(|branch| match &operand {
            Some(operand) => {
                conditional::compare(operand.repeated()?, Operator::Eq, self.expr(&branch.condition)?)
            }
            None => self.expr(&branch.condition)?.condition(),
        });
        let mut results = self.exprs(branches.iter().map(|branch| &branch.result))?;
        results.push(otherwise.map_or(Ok(Typed::null()), |otherwise| self.expr(otherwise))?);
        conditional::case(&conditions.collect::<Result<Vec<_>>>()?, results)
    }
}

fn literal(value: &Value) -> Result<Typed> {
    match value {
        Value::Null => Ok(Typed::null()),
        Value::Boolean(value) => Ok(Typed::new(lit(*value), Kind::Bool)),
        Value::Number(digits, false) => number(digits),
        Value::SingleQuotedString(text)
        | Value::EscapedStringLiteral(text)
        | Value::UnicodeStringLiteral(text) => Ok(Typed::string(text)),
        Value::DollarQuotedString(text) => Ok(Typed::string(&text.value)),
        other => {
            unsupported(format!("the literal {other}"), "write a decimal number, or text in single quotes")
        }
    }
}

pub(super) fn number(digits: &str) -> Result<Typed> {
    let digits = digits.replace('_', "");
    digits.parse().map(Typed::integer).or_else(|_| Typed::numeric(&digits))
}
