//! Parses the text of a query, refuses everything but one SELECT, and binds its parameters.

use std::collections::BTreeMap;
use std::ops::ControlFlow;

use datafusion::common::{plan_datafusion_err, plan_err};
use datafusion::error::Result;

use sqlparser::ast::{self, Query, Select, Value, ValueWithSpan, VisitMut as _, VisitorMut};
use sqlparser::dialect::PostgreSqlDialect;
use sqlparser::parser::{Parser, ParserError};
use sqlparser::tokenizer::{Token, TokenWithSpan, Tokenizer};

const NOT_SELECT: &str = "a query must be exactly one SELECT statement";

/// Parameters that the query does not use are ignored, so that one set can serve several queries.
pub(crate) fn parse(text: &str, parameters: &BTreeMap<String, String>) -> Result<Box<Query>> {
    let mut statements = statements(text).map_err(|error| {
        plan_datafusion_err!("{}", error.to_string().replacen("sql parser error", "syntax error", 1))
    })?;
    let (Some(ast::Statement::Query(mut query)), true) = (statements.pop(), statements.is_empty()) else {
        return plan_err!("{NOT_SELECT}");
    };
    match query.visit(&mut Binder(parameters)) {
        ControlFlow::Continue(()) => Ok(query),
        ControlFlow::Break(problem) => plan_err!("{problem}"),
    }
}

/// Spells out `ISNULL`, which the parser would take for an alias.
fn statements(text: &str) -> Result<Vec<ast::Statement>, ParserError> {
    let is_word = |token: &Token, text| matches!(token, Token::Word(word) if word.quote_style.is_none() && word.value.eq_ignore_ascii_case(text));
    let mut tokens: Vec<TokenWithSpan> = Vec::new();
    for next in Tokenizer::new(&PostgreSqlDialect {}, text).tokenize_with_location()? {
        let mut earlier = tokens.iter().filter(|earlier| !matches!(earlier.token, Token::Whitespace(_)));
        if is_word(&next.token, "ISNULL")
            && !earlier.next_back().is_some_and(|last| is_word(&last.token, "AS"))
        {
            tokens
                .extend(["IS", "NULL"].map(|word| TokenWithSpan::new(Token::make_keyword(word), next.span)));
        } else {
            tokens.push(next);
        }
    }
    Parser::new(&PostgreSqlDialect {}).with_tokens_with_locations(tokens).parse_statements()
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

    /// `ROW(a, b)` is another spelling of `(a, b)`.
    fn pre_visit_expr(&mut self, expr: &mut ast::Expr) -> ControlFlow<String> {
        let value = |argument: &ast::FunctionArg| match argument {
            ast::FunctionArg::Unnamed(ast::FunctionArgExpr::Expr(value)) => Some(value.clone()),
            _ => None,
        };
        if let ast::Expr::Function(ast::Function { name, args: ast::FunctionArguments::List(list), .. }) =
            expr
            && name.to_string().eq_ignore_ascii_case("row")
            && list.args.len() > 1
            && let Some(values) = list.args.iter().map(value).collect()
        {
            *expr = ast::Expr::Tuple(values);
        }
        ControlFlow::Continue(())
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
