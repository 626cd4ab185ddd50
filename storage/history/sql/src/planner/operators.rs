//! Operators and predicates.

use datafusion::common::plan_err;
use datafusion::error::Result;
use datafusion::logical_expr::{Expr, Operator, lit, when};
use sqlparser::ast::{BinaryOperator, Expr as Sql, UnaryOperator, Value, ValueWithSpan};

use super::expressions::number;
use super::relation::{contains, has_subquery};
use super::scope::{Scope, object_name};
use crate::errors::unsupported;
use crate::functions::conditional::compare;
use crate::functions::patterns::{self, Syntax};
use crate::functions::{self, Typed, arrays, casts};
use crate::values::Kind;

impl Scope<'_> {
    pub(super) fn unary(&self, operator: UnaryOperator, operand: &Sql) -> Result<Typed> {
        match (operator, operand) {
            (UnaryOperator::Not, _) => Ok(Typed::new(!self.expr(operand)?.condition()?, Kind::Bool)),
            (UnaryOperator::Minus, Sql::Value(ValueWithSpan { value: Value::Number(digits, false), .. })) => {
                number(&format!("-{digits}"))
            }
            // A sign binds more tightly than `^`, but not in the parser.
            (UnaryOperator::Minus, Sql::BinaryOp { left, op: BinaryOperator::PGExp, right }) => {
                functions::call("^", vec![self.unary(operator, left)?, self.expr(right)?])
            }
            (UnaryOperator::Minus, _) => self.call("-", [operand]),
            (UnaryOperator::Plus, _) => functions::call("-", vec![self.call("-", [operand])?]),
            _ => unsupported(format!("the operator {operator}"), "use a function, such as abs or sqrt"),
        }
    }

    pub(super) fn binary(&self, left: &Sql, operator: &BinaryOperator, right: &Sql) -> Result<Typed> {
        let symbol = operator.to_string();
        let syntax = match symbol.trim_start_matches('!') {
            "~" => Some(Syntax::Regex),
            "~*" => Some(Syntax::CaselessRegex),
            "~~" => Some(Syntax::Like),
            "~~*" => Some(Syntax::CaselessLike),
            _ => None,
        };
        // The parser groups these in another way than PostgreSQL.
        if syntax.is_some() && matches!(right, Sql::BinaryOp { .. })
            || symbol == "^"
                && matches!(right, Sql::UnaryOp { expr, .. } if matches!(**expr, Sql::BinaryOp { .. }))
        {
            return unsupported(format!("{symbol} {right}"), "add parentheses");
        }
        let condition = match (operator, comparison(operator), syntax) {
            (BinaryOperator::And | BinaryOperator::Or, ..) => {
                let (mut first, mut operands) = (left, vec![right]);
                while let Sql::BinaryOp { left, op, right } = first
                    && op == operator
                {
                    operands.push(right);
                    first = left;
                }
                let conditions =
                    operands.into_iter().chain([first]).rev().map(|operand| self.expr(operand)?.condition());
                let needs_all = *operator == BinaryOperator::And;
                connect(guard(&conditions.collect::<Result<Vec<_>>>()?, needs_all)?, needs_all)
            }
            (_, Some(operator), _) => compare_rows(&self.row(left)?, operator, &self.row(right)?)?,
            (_, _, Some(syntax)) => negate_if(
                symbol.starts_with('!'),
                patterns::matches(syntax, self.expr(left)?, self.expr(right)?, None)?,
            ),
            _ => return self.call(&symbol, [left, right]),
        };
        Ok(Typed::new(condition, Kind::Bool))
    }

    pub(super) fn predicate(&self, predicate: &Sql) -> Result<Expr> {
        let condition = |operand| self.expr(operand)?.condition();
        let each = |row, test: fn(Expr) -> Expr| {
            self.row(row)
                .map(|values| connect(values.into_iter().map(|value| test(value.expr)).collect(), true))
        };
        let matches = |syntax, text, pattern, escape: Option<&Sql>| {
            patterns::matches(syntax, self.expr(text)?, self.expr(pattern)?, self.exprs(escape)?.pop())
        };
        Ok(match predicate {
            Sql::IsNull(operand) => each(operand, Expr::is_null)?,
            Sql::IsNotNull(operand) => each(operand, Expr::is_not_null)?,
            Sql::IsTrue(operand) => condition(operand)?.is_true(),
            Sql::IsNotTrue(operand) => condition(operand)?.is_not_true(),
            Sql::IsFalse(operand) => condition(operand)?.is_false(),
            Sql::IsNotFalse(operand) => condition(operand)?.is_not_false(),
            Sql::IsUnknown(operand) => condition(operand)?.is_null(),
            Sql::IsNotUnknown(operand) => condition(operand)?.is_not_null(),
            Sql::IsDistinctFrom(left, right) => {
                compare_rows(&self.row(left)?, Operator::IsDistinctFrom, &self.row(right)?)?
            }
            Sql::IsNotDistinctFrom(left, right) => {
                compare_rows(&self.row(left)?, Operator::IsNotDistinctFrom, &self.row(right)?)?
            }
            Sql::Between { expr, negated, low, high } => {
                let value: Vec<Typed> = self.row(expr)?.iter().map(Typed::repeated).collect::<Result<_>>()?;
                negate_if(
                    *negated,
                    compare_rows(&value, Operator::GtEq, &self.row(low)?)?.and(compare_rows(
                        &value,
                        Operator::LtEq,
                        &self.row(high)?,
                    )?),
                )
            }
            Sql::InList { expr, list, negated } => negate_if(*negated, self.in_list(expr, list)?),
            Sql::InSubquery { expr, subquery, negated } => {
                negate_if(*negated, self.any_row(&self.row(expr)?, Operator::Eq, subquery)?)
            }
            Sql::Exists { subquery, negated } => negate_if(*negated, self.exists(subquery)?),
            Sql::AnyOp { left, compare_op, right, .. } => self.any(left, comparison(compare_op), right)?,
            Sql::AllOp { left, compare_op, right } => {
                !self.any(left, comparison(compare_op).and_then(|operator| operator.negate()), right)?
            }
            Sql::Like { negated, any: false, expr, pattern, escape_char } => {
                negate_if(*negated, matches(Syntax::Like, expr, pattern, escape_char.as_deref())?)
            }
            Sql::ILike { negated, any: false, expr, pattern, escape_char } => {
                negate_if(*negated, matches(Syntax::CaselessLike, expr, pattern, escape_char.as_deref())?)
            }
            Sql::SimilarTo { negated, expr, pattern, escape_char } => {
                negate_if(*negated, matches(Syntax::Similar, expr, pattern, escape_char.as_deref())?)
            }
            other => {
                return unsupported(
                    other,
                    "use single values, with the operators that the manual lists under \"SQL queries\"",
                );
            }
        })
    }

    /// Plans `(a, b)`, `ROW(a, b)`, or one value.
    pub(super) fn row(&self, row: &Sql) -> Result<Vec<Typed>> {
        match row {
            Sql::Tuple(values) => self.exprs(values),
            Sql::Function(call) if object_name(&call.name) == "row" => Ok(self.arguments("row", call)?.0),
            value => self.exprs([value]),
        }
    }

    fn in_list(&self, value: &Sql, list: &[Sql]) -> Result<Expr> {
        if !list.iter().all(|item| matches!(item, Sql::Value(literal) if literal.value != Value::Null)) {
            return self.any_of(value, Operator::Eq, list);
        }
        let values = casts::unify(self.exprs(list.iter().chain([value]))?)?.0;
        let mut keys: Vec<Expr> = values.iter().map(Typed::key).collect();
        Ok(keys.pop().unwrap_or_default().in_list(keys, false))
    }

    fn any(&self, value: &Sql, operator: Option<Operator>, among: &Sql) -> Result<Expr> {
        match (operator, among) {
            (Some(operator), Sql::Subquery(query)) => self.any_row(&self.row(value)?, operator, query),
            (Some(operator), Sql::Array(array)) => self.any_of(value, operator, &array.elem),
            (Some(operator), array) => arrays::any(self.expr(value)?, operator, self.expr(array)?),
            _ => {
                unsupported("this form of ANY or ALL", "compare with a subquery or ARRAY[…], or use IN or OR")
            }
        }
    }

    fn any_of(&self, value: &Sql, operator: Operator, list: &[Sql]) -> Result<Expr> {
        let value: Vec<Typed> = self.row(value)?.iter().map(Typed::repeated).collect::<Result<_>>()?;
        let conditions = list.iter().map(|item| compare_rows(&value, operator, &self.row(item)?));
        Ok(connect(conditions.collect::<Result<_>>()?, false))
    }
}

fn negate_if(is_negated: bool, condition: Expr) -> Expr {
    if is_negated { !condition } else { condition }
}

/// DataFusion computes all operands of `AND` and `OR`. This skips a division or a cast for the rows that earlier
/// conditions on its columns decide, as in `n <> 0 AND cost / n > 1`.
fn guard(conditions: &[Expr], needs_all: bool) -> Result<Vec<Expr>> {
    let can_fail = |expr: &Expr| matches!(expr, Expr::ScalarFunction(call) if (matches!(call.name(), "/" | "%") || call.name().starts_with("text to")) && call.args.last().is_some_and(Expr::any_column_refs));
    let guarded = conditions.iter().enumerate().map(|(position, condition)| {
        let earlier = conditions.iter().take(if contains(condition, can_fail) { position } else { 0 });
        let guards: Vec<Expr> = earlier
            .filter(|earlier| {
                !earlier.is_volatile()
                    && !has_subquery(earlier)
                    && !earlier.column_refs().is_disjoint(&condition.column_refs())
            })
            .cloned()
            .collect();
        if guards.is_empty() {
            return Ok(condition.clone());
        }
        when(negate_if(needs_all, connect(guards, needs_all)), lit(!needs_all)).otherwise(condition.clone())
    });
    guarded.collect()
}

/// Joins conditions by `AND` or `OR` in a balanced tree, so that a long list needs little stack.
fn connect(mut conditions: Vec<Expr>, needs_all: bool) -> Expr {
    if conditions.len() < 2 {
        return conditions.pop().unwrap_or(lit(needs_all));
    }
    let (right, left) =
        (connect(conditions.split_off(conditions.len() / 2), needs_all), connect(conditions, needs_all));
    if needs_all { left.and(right) } else { left.or(right) }
}

fn comparison(operator: &BinaryOperator) -> Option<Operator> {
    Some(match operator {
        BinaryOperator::Eq => Operator::Eq,
        BinaryOperator::NotEq => Operator::NotEq,
        BinaryOperator::Spaceship => Operator::IsNotDistinctFrom,
        BinaryOperator::Lt => Operator::Lt,
        BinaryOperator::LtEq => Operator::LtEq,
        BinaryOperator::Gt => Operator::Gt,
        BinaryOperator::GtEq => Operator::GtEq,
        _ => return None,
    })
}

pub(super) fn compare_rows(left: &[Typed], operator: Operator, right: &[Typed]) -> Result<Expr> {
    let ([left, more_left @ ..], [right, more_right @ ..], true) = (left, right, left.len() == right.len())
    else {
        return plan_err!("both sides of a comparison must have the same number of columns");
    };
    let first = |operator| compare(left.clone(), operator, right.clone());
    let rest = || compare_rows(more_left, operator, more_right);
    Ok(match operator {
        _ if more_left.is_empty() => first(operator)?,
        Operator::Eq | Operator::IsNotDistinctFrom => first(operator)?.and(rest()?),
        Operator::Lt | Operator::LtEq => first(Operator::Lt)?.or(first(Operator::Eq)?.and(rest()?)),
        Operator::Gt | Operator::GtEq => first(Operator::Gt)?.or(first(Operator::Eq)?.and(rest()?)),
        _ => first(operator)?.or(rest()?),
    })
}
