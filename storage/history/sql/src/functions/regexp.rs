//! The `regexp_` functions. PostgreSQL takes the longest match where this library takes the first, so each match is
//! checked against that rule.

use std::cell::RefCell;
use std::collections::BTreeMap;

use datafusion::common::exec_err;
use datafusion::error::Result;
use regex_automata::meta::Regex;
use regex_automata::nfa::thompson::pikevm::{Cache, PikeVM};
use regex_automata::util::captures::Captures;
use regex_automata::{Anchored, Input, MatchKind, Span};

use super::catalog::Body::Rows;
use super::catalog::Overload;
use super::patterns;
use crate::errors::{fit, invalid, unsupported};
use crate::values::Kind::{Array, Bigint, Bool, Int, Text};
use crate::values::{Row, Value};

#[rustfmt::skip]
pub(super) const OVERLOADS: &[Overload] = &[
    ("regexp_like", &[Text, Text], Bool, Rows(like)),
    ("regexp_like", &[Text, Text, Text], Bool, Rows(like)),
    ("regexp_match", &[Text, Text], Array(&Text), Rows(groups)),
    ("regexp_match", &[Text, Text, Text], Array(&Text), Rows(groups)),
    ("regexp_replace", &[Text, Text, Text], Text, Rows(replace)),
    ("regexp_replace", &[Text, Text, Text, Text], Text, Rows(replace)),
    ("regexp_count", &[Text, Text], Int, Rows(count)),
    ("regexp_count", &[Text, Text, Bigint], Int, Rows(count)),
    ("regexp_count", &[Text, Text, Bigint, Text], Int, Rows(count)),
    ("regexp_instr", &[Text, Text], Int, Rows(position)),
    ("regexp_instr", &[Text, Text, Bigint], Int, Rows(position)),
    ("regexp_instr", &[Text, Text, Bigint, Bigint], Int, Rows(position)),
    ("regexp_instr", &[Text, Text, Bigint, Bigint, Text], Int, Rows(position)),
];

const COMPILED_MAX: usize = 32;

thread_local! {
    static COMPILED: RefCell<BTreeMap<[String; 2], Pattern>> = RefCell::default();
}

struct Pattern {
    first: Regex,
    every: PikeVM,
    cache: Cache,
    /// The pattern with `.` for each class and escape.
    shape: String,
}

impl Pattern {
    fn new(pattern: &str, flags: &str) -> Result<Self> {
        if let Some(flag) = flags.chars().find(|flag| !"ics".contains(*flag)) {
            return unsupported(format!("the flag {flag} here"), "use i, c or s, and g in regexp_replace");
        }
        let (translated, shape) = patterns::translate(pattern)?;
        let case = if flags.rfind('i') > flags.rfind('c') { "i" } else { "" };
        let translated = format!("(?s{case}){translated}");
        let Ok(first) = Regex::new(&translated) else {
            return exec_err!("'{pattern}' is not a valid regular expression, or is too large");
        };
        let every = PikeVM::builder()
            .configure(PikeVM::config().match_kind(MatchKind::All))
            .build(&translated)
            .map_err(invalid)?;
        Ok(Self {
            first,
            cache: every.create_cache(),
            every,
            shape: shape.replace("(?i)", "").replace("(?:", "("),
        })
    }

    /// The first quantifier decides whether PostgreSQL wants the shortest match.
    fn is_lazy(&self) -> Result<bool> {
        let lazy = ["*?", "+?", "??", "}?"].iter().filter_map(|lazy| self.shape.find(lazy)).min();
        if lazy.is_some() && ["|", "{", ")*", ")+", ")?"].iter().any(|other| self.shape.contains(other)) {
            return unsupported(
                "a non-greedy quantifier with |, a bound or a repeated group",
                "write a class such as [^,]*",
            );
        }
        Ok(lazy.is_some() && lazy == self.shape.find(['*', '+', '?']))
    }

    /// Returns up to `limit` matches, from the character with the number `start`.
    fn find(&mut self, text: &str, start: usize, limit: usize) -> Result<Vec<(Span, Captures)>> {
        let (mut found, is_lazy) = (Vec::new(), self.is_lazy()?);
        let mut next = text.char_indices().map(|(at, _)| at).chain([text.len()]).nth(start - 1);
        while let Some(at) = next.filter(|_| found.len() < limit) {
            let mut captures = self.first.create_captures();
            self.first.captures(Input::new(text).range(at..), &mut captures);
            let Some(span) = captures.get_group(0) else { break };
            let input = Input::new(text).range(span.start..).anchored(Anchored::Yes).earliest(is_lazy);
            if self.every.find(&mut self.cache, input).map(|wanted| wanted.span()) != Some(span) {
                return unsupported(
                    "a regular expression with matches of several lengths",
                    "put longer alternatives first, and anchor non-greedy patterns with $",
                );
            }
            next = match span.is_empty() {
                true => text.split_at(span.end).1.chars().next().map(|skipped| span.end + skipped.len_utf8()),
                false => Some(span.end),
            };
            found.push((span, captures));
        }
        Ok(found)
    }

    /// Errors: PostgreSQL may divide the match among the groups in another way.
    fn group<'t>(&self, text: &'t str, captures: &Captures, number: usize) -> Result<Option<&'t str>> {
        let overlaps = |choice: &str| {
            let starts = || {
                choice.split('|').map(|word| {
                    word.split(['.', '*', '+', '?', '{']).next().unwrap_or_default().to_lowercase()
                })
            };
            starts().any(|start| starts().filter(|other| other.starts_with(&start)).count() > 1)
        };
        if number > 0
            && ([")*", ")+", "){"].iter().any(|repeated| self.shape.contains(repeated))
                || self.shape.split(['(', ')']).any(overlaps))
        {
            return unsupported(
                "reading a group beside repeated groups or alternatives that start alike",
                "write a class such as ([a-z]+)",
            );
        }
        let rest = self.shape.replace("(.*?)", ".*?").replace("(.+?)", ".+?");
        let mut lazy = ["*?", "+?", "??"]
            .iter()
            .flat_map(|lazy| rest.match_indices(lazy))
            .map(|(at, _)| rest.split_at(at).0);
        if number > 0 && lazy.any(|before| before.matches('(').count() > before.matches(')').count()) {
            return unsupported("a non-greedy quantifier in a longer group", "write a class such as [^,]*");
        }
        Ok(captures.get_group(number).and_then(|span| text.get(span.range())))
    }
}

fn with_pattern(
    row: &Row<'_>,
    flags: &str,
    apply: impl FnOnce(&mut Pattern, &str) -> Result<Value>,
) -> Result<Value> {
    let key = [row.text(1)?, flags].map(str::to_owned);
    COMPILED.with_borrow_mut(|compiled| {
        let mut pattern = compiled.remove(&key).map_or_else(|| Pattern::new(row.text(1)?, flags), Ok)?;
        let result = apply(&mut pattern, row.text(0)?);
        if compiled.len() >= COMPILED_MAX {
            compiled.pop_last();
        }
        compiled.insert(key, pattern);
        result
    })
}

fn flags<'a>(row: &'a Row<'_>, position: usize) -> Result<&'a str> {
    row.values.get(position).map_or(Ok(""), Value::text)
}

fn ordinal(row: &Row<'_>, position: usize) -> Result<usize> {
    match row.values.get(position).map_or(Ok(1), Value::int)? {
        number @ 1.. => fit(number),
        _ => exec_err!("positions and matches are counted from 1"),
    }
}

fn like(row: &Row<'_>) -> Result<Value> {
    with_pattern(row, flags(row, 2)?, |pattern, text| Ok(pattern.first.is_match(text).into()))
}

fn count(row: &Row<'_>) -> Result<Value> {
    with_pattern(row, flags(row, 3)?, |pattern, text| {
        fit(pattern.find(text, ordinal(row, 2)?, usize::MAX)?.len()).map(Value::Int)
    })
}

fn position(row: &Row<'_>) -> Result<Value> {
    with_pattern(row, flags(row, 4)?, |pattern, text| {
        let number = ordinal(row, 3)?;
        let found = pattern.find(text, ordinal(row, 2)?, number)?;
        fit(found.get(number - 1).map_or(0, |(span, _)| text.split_at(span.start).0.chars().count() + 1))
            .map(Value::Int)
    })
}

fn groups(row: &Row<'_>) -> Result<Value> {
    with_pattern(row, flags(row, 2)?, |pattern, text| {
        let Some((_, captures)) = pattern.find(text, 1, 1)?.pop() else { return Ok(Value::Null) };
        let numbers = usize::from(captures.group_len() > 1)..captures.group_len();
        let groups = numbers.map(|number| pattern.group(text, &captures, number));
        Ok(groups.collect::<Result<serde_json::Value>>()?.to_string().into())
    })
}

fn replace(row: &Row<'_>) -> Result<Value> {
    let flags = flags(row, 3)?;
    with_pattern(row, &flags.replace('g', ""), |pattern, text| {
        let (mut out, mut copied) = (String::new(), 0);
        for (span, captures) in pattern.find(text, 1, if flags.contains('g') { usize::MAX } else { 1 })? {
            out.extend(text.get(copied..span.start));
            copied = span.end;
            let mut rest = row.text(2)?.chars().peekable();
            while let Some(next) = rest.next() {
                match rest.next_if(|after| next == '\\' && matches!(after, '1'..='9' | '&' | '\\')) {
                    None | Some('\\') => out.push(next),
                    Some(group) => {
                        out.extend(pattern.group(text, &captures, fit(group.to_digit(10).unwrap_or(0))?)?)
                    }
                }
            }
        }
        out.extend(text.get(copied..));
        Ok(out.into())
    })
}
