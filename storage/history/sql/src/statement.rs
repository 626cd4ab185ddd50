//! Parses the text of a query, refuses everything but one SELECT, and binds its parameters.

use std::collections::BTreeMap;
use std::ops::ControlFlow;

use datafusion::common::{plan_datafusion_err, plan_err};
use datafusion::error::Result;
use datafusion::sql::parser::Statement;
use datafusion::sql::sqlparser::ast::{
    self, Expr, Query, Select, SelectItem, Value, ValueWithSpan, VisitMut as _, VisitorMut,
};
use datafusion::sql::sqlparser::dialect::PostgreSqlDialect;
use datafusion::sql::sqlparser::parser::Parser;

const NOT_SELECT: &str = "a query must be exactly one SELECT statement";

/// Parameters that the query does not use are ignored, so that one set can serve several queries.
pub(crate) fn parse(text: &str, parameters: &BTreeMap<String, String>) -> Result<Statement> {
    let mut statements = Parser::parse_sql(&PostgreSqlDialect {}, text).map_err(|error| {
        plan_datafusion_err!("{}", error.to_string().replacen("sql parser error", "syntax error", 1))
    })?;
    let (Some(ast::Statement::Query(mut query)), true) = (statements.pop(), statements.is_empty()) else {
        return plan_err!("{NOT_SELECT}");
    };
    match query.visit(&mut Binder(parameters)) {
        ControlFlow::Continue(()) => Ok(Statement::Statement(Box::new(ast::Statement::Query(query)))),
        ControlFlow::Break(problem) => plan_err!("{problem}"),
    }
}

/// Returns the text of each computed column that has no alias, by position. DataFusion's own names for them show its
/// internals, and change with its versions. The list ends at a `*`, after which positions are unknown.
pub(crate) fn computed_columns(statement: &Statement) -> Vec<Option<String>> {
    let Statement::Statement(statement) = statement else { return Vec::new() };
    let ast::Statement::Query(query) = statement.as_ref() else { return Vec::new() };
    let items = query.body.as_select().into_iter().flat_map(|select| &select.projection);
    let names = items.map_while(|item| match item {
        SelectItem::UnnamedExpr(Expr::Identifier(_) | Expr::CompoundIdentifier(_))
        | SelectItem::ExprWithAlias { .. } => Some(None),
        SelectItem::UnnamedExpr(expr) => Some(Some(expr.to_string())),
        _ => None,
    });
    names.collect()
}

/// Replaces placeholders in the syntax tree, so a value is never parsed as SQL.
struct Binder<'a>(&'a BTreeMap<String, String>);

fn refuse_if(is_refused: bool) -> ControlFlow<String> {
    if is_refused { ControlFlow::Break(NOT_SELECT.to_owned()) } else { ControlFlow::Continue(()) }
}

impl VisitorMut for Binder<'_> {
    type Break = String;

    /// Only a write can be a statement inside a query.
    fn pre_visit_statement(&mut self, _: &mut ast::Statement) -> ControlFlow<String> {
        refuse_if(true)
    }

    fn pre_visit_query(&mut self, query: &mut Query) -> ControlFlow<String> {
        refuse_if(!query.locks.is_empty())
    }

    fn pre_visit_select(&mut self, select: &mut Select) -> ControlFlow<String> {
        refuse_if(select.into.is_some())
    }

    fn pre_visit_value(&mut self, value: &mut ValueWithSpan) -> ControlFlow<String> {
        if let Value::Placeholder(placeholder) = &value.value {
            let name = placeholder.trim_start_matches('$');
            let Some(text) = self.0.get(name) else {
                return ControlFlow::Break(format!(
                    "the parameter {placeholder} has no value: add --param {name}=VALUE"
                ));
            };
            value.value = Value::SingleQuotedString(text.clone());
        }
        ControlFlow::Continue(())
    }
}
