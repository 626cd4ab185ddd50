//! Reads filters. The parser is our own because Entra ID goes beyond the grammar: values without quotes, and
//! `emails[type eq "work"].value eq "…"`.
//! Source: RFC 7644, 3.4.2.2.

use std::cmp::Ordering::{Greater, Less};

use jiff::Timestamp;
use serde_json::Value;

use crate::answer::Problem;
use crate::filter::{EQUAL, Filter, Test, UNEQUAL};
use crate::schema::{Path, Type, resolve};
use crate::values::canonical;

const BYTES_MAX: usize = 2048;
/// Maximum nesting of brackets and parentheses.
const DEPTH_MAX: usize = 16;

/// Resolves attribute names at this position in a filter.
type Scope<'s> = &'s dyn Fn(&str) -> Option<Path>;

/// Returns the filter and a name in it that the scope does not know, if there is one.
pub(crate) fn parse<'t>(text: &'t str, scope: Scope<'_>) -> Result<(Filter, Option<&'t str>), Problem> {
    if text.len() > BYTES_MAX {
        return Err(Problem::filter(format!("a filter can have at most {BYTES_MAX} bytes")));
    }
    let mut parser = Parser { rest: text, depth: 0, unknown: None };
    let filter = parser.any(scope)?;
    if parser.rest.trim().is_empty() {
        Ok((filter, parser.unknown))
    } else {
        Err(parser.lacks("`and` or `or`"))
    }
}

struct Parser<'t> {
    rest: &'t str,
    depth: usize,
    unknown: Option<&'t str>,
}

impl<'t> Parser<'t> {
    fn any(&mut self, scope: Scope<'_>) -> Result<Filter, Problem> {
        let mut any = vec![self.all(scope)?];
        while self.keyword("or") {
            any.push(self.all(scope)?);
        }
        Ok(<[Filter; 1]>::try_from(any).map_or_else(Filter::Any, |[only]| only))
    }

    fn all(&mut self, scope: Scope<'_>) -> Result<Filter, Problem> {
        let mut all = vec![self.term(scope)?];
        while self.keyword("and") {
            all.push(self.term(scope)?);
        }
        Ok(Filter::All(all))
    }

    fn term(&mut self, scope: Scope<'_>) -> Result<Filter, Problem> {
        match (self.keyword("not"), self.sign("(")) {
            (true, true) => return Ok(Filter::Not(Box::new(self.until(")", scope)?))),
            (true, false) => return Err(self.lacks("(")),
            (false, true) => return self.until(")", scope),
            (false, false) => {}
        }
        let path = self.path(scope)?;
        if !self.sign("[") {
            return self.comparison(path);
        }
        let parts = path.last().map(|last| last.parts).unwrap_or_default();
        let scope = |name: &str| resolve(parts, name);
        let mut inner = vec![self.until("]", &scope)?];
        if self.sign(".") {
            let part = self.path(&scope)?;
            inner.push(self.comparison(part)?);
        }
        Ok(if path.is_empty() { Filter::Never } else { Filter::Within(path, Box::new(Filter::All(inner))) })
    }

    fn until(&mut self, closing: &str, scope: Scope<'_>) -> Result<Filter, Problem> {
        if self.depth == DEPTH_MAX {
            return Err(Problem::filter(format!("a filter can be nested at most {DEPTH_MAX} levels deep")));
        }
        self.depth += 1;
        let inner = self.any(scope)?;
        self.depth -= 1;
        if self.sign(closing) { Ok(inner) } else { Err(self.lacks(closing)) }
    }

    /// Empty for an unknown attribute.
    fn path(&mut self, scope: Scope<'_>) -> Result<Path, Problem> {
        let name = self.word();
        if name.is_empty() {
            return Err(self.lacks("an attribute"));
        }
        Ok(scope(name).unwrap_or_else(|| {
            self.unknown.get_or_insert(name);
            Path::new()
        }))
    }

    fn comparison(&mut self, mut path: Path) -> Result<Filter, Problem> {
        let (test, value) = match self.word().to_ascii_lowercase().as_str() {
            "pr" => (UNEQUAL, None),
            "eq" => (EQUAL, self.value()?),
            "ne" => (UNEQUAL, self.value()?),
            "gt" => (Test::Is(Greater), self.value()?),
            "le" => (Test::IsNot(Greater), self.value()?),
            "lt" => (Test::Is(Less), self.value()?),
            "ge" => (Test::IsNot(Less), self.value()?),
            "co" => (Test::Contains, self.value()?),
            "sw" => (Test::Starts, self.value()?),
            "ew" => (Test::Ends, self.value()?),
            _ => return Err(self.lacks("an operator")),
        };
        if value.is_some() {
            // `members eq "…"` means their `value`.
            path.extend(path.last().and_then(|last| last.part("value")));
        }
        let Some(&last) = path.last() else { return Ok(Filter::Never) };
        let unfit = || Problem::filter(format!("{} cannot be compared in this way", last.name));
        match (last.of, value) {
            (_, None) if test == UNEQUAL => Ok(Filter::Present(path)),
            (_, None) if test == EQUAL => Ok(Filter::Not(Box::new(Filter::Present(path)))),
            (_, None) | (Type::Complex, _) => Err(unfit()),
            (Type::Boolean | Type::Binary, _) if test != EQUAL && test != UNEQUAL => Err(unfit()),
            (Type::Time, Some(time)) if time.parse::<Timestamp>().is_err() => Err(unfit()),
            (_, Some(text)) => {
                Ok(Filter::Compare(path, test, canonical(last, &Value::String(text)).map_err(|_| unfit())?))
            }
        }
    }

    /// None for `null`. All else is text until its attribute says otherwise, so `007` keeps its zeros.
    fn value(&mut self) -> Result<Option<String>, Problem> {
        let word = self.word();
        if !word.is_empty() {
            return Ok((word != "null").then(|| word.to_owned()));
        }
        let mut quoted = serde_json::Deserializer::from_str(self.rest).into_iter::<String>();
        let text = quoted.next().and_then(Result::ok).ok_or_else(|| self.lacks("a value"))?;
        self.rest = self.rest.get(quoted.byte_offset()..).unwrap_or_default();
        Ok(Some(text))
    }

    fn word(&mut self) -> &'t str {
        let rest = self.rest.trim_start();
        let end = rest.find(|c: char| c.is_whitespace() || "()[]\"".contains(c));
        let (word, rest) = rest.split_at(end.unwrap_or(rest.len()));
        self.rest = rest;
        word
    }

    fn keyword(&mut self, keyword: &str) -> bool {
        let before = self.rest;
        let is_there = self.word().eq_ignore_ascii_case(keyword);
        if !is_there {
            self.rest = before;
        }
        is_there
    }

    fn sign(&mut self, sign: &str) -> bool {
        let rest = self.rest.trim_start().strip_prefix(sign);
        self.rest = rest.unwrap_or(self.rest);
        rest.is_some()
    }

    fn lacks(&self, what: &str) -> Problem {
        Problem::filter(format!("the filter lacks {what}, {} bytes before its end", self.rest.len()))
    }
}
