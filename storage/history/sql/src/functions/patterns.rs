//! `LIKE`, `SIMILAR TO` and regular expressions. Each pattern is translated to the syntax that Arrow reads.

use datafusion::common::{exec_err, plan_err};
use datafusion::error::Result;
use datafusion::logical_expr::{Expr, Operator, binary_expr};

use super::{Typed, call, scalar};
use crate::errors::unsupported;
use crate::values::{Kind, Row, Value};

#[derive(Clone, Copy)]
pub(crate) enum Syntax {
    Like,
    CaselessLike,
    Similar,
    Regex,
    CaselessRegex,
}

pub(crate) fn matches(syntax: Syntax, text: Typed, pattern: Typed, escape: Option<Typed>) -> Result<Expr> {
    let arguments = vec![pattern, escape.unwrap_or_else(|| Typed::string("\\"))];
    let is_text =
        |value: &&Typed| matches!(value.kind, Kind::Text | Kind::Char | Kind::Unknown | Kind::Jsonb);
    if let Some(other) = arguments.iter().chain([&text]).find(|value| !is_text(value)) {
        return plan_err!("patterns apply to text, not to {}: add ::text", other.kind);
    }
    let text = Typed::new(text.expr, Kind::Text);
    let pattern = match syntax {
        Syntax::Like | Syntax::CaselessLike => scalar::strict("like", arguments, Kind::Text, like),
        Syntax::Similar => scalar::strict("similar", arguments, Kind::Text, similar),
        Syntax::Regex | Syntax::CaselessRegex => {
            scalar::strict("regex", arguments, Kind::Text, |row| regex(row.text(0)?))
        }
    };
    Ok(match syntax {
        Syntax::Like => text.expr.like(pattern.expr),
        Syntax::CaselessLike => call("lower", vec![text])?.expr.like(call("lower", vec![pattern])?.expr),
        Syntax::Similar | Syntax::Regex => binary_expr(text.expr, Operator::RegexMatch, pattern.expr),
        Syntax::CaselessRegex => binary_expr(text.expr, Operator::RegexIMatch, pattern.expr),
    })
}

/// Returns the characters of a pattern, and whether each is escaped.
fn unescape(pattern: &str, escape: &str) -> Result<Vec<(char, bool)>> {
    if escape.chars().count() > 1 {
        return exec_err!("ESCAPE takes one character");
    }
    let (mut out, mut rest) = (Vec::new(), pattern.chars());
    while let Some(next) = rest.next() {
        out.push(match escape.starts_with(next).then(|| rest.next()) {
            None => (next, false),
            Some(Some(escaped)) => (escaped, true),
            Some(None) => return exec_err!("a pattern cannot end with its escape character"),
        });
    }
    Ok(out)
}

fn like(row: &Row<'_>) -> Result<Value> {
    let mut out = String::new();
    for character in unescape(row.text(0)?, row.text(1)?)? {
        match character {
            (next @ '\\', _) | (next @ ('%' | '_'), true) => out.extend(['\\', next]),
            (next, _) => out.push(next),
        }
    }
    Ok(out.into())
}

fn similar(row: &Row<'_>) -> Result<Value> {
    let (mut out, mut in_class) = (String::new(), false);
    for (next, is_escaped) in unescape(row.text(0)?, row.text(1)?)? {
        match next {
            '"' if is_escaped => return unsupported("a marker in SIMILAR TO", "remove it"),
            _ if is_escaped || next == '\\' => out.extend(['\\', next]),
            '%' if !in_class => out.push_str(".*"),
            '_' if !in_class => out.push('.'),
            '.' | '^' | '$' if !in_class => out.extend(['\\', next]),
            _ => {
                in_class = next == '[' || in_class && next != ']';
                out.push(next);
            }
        }
    }
    regex(&format!("^(?:{out})$"))
}

fn regex(pattern: &str) -> Result<Value> {
    // The last group always matches. It keeps DataFusion from rewriting the pattern, which mistreats NULL.
    Ok(format!("(?s)(?:{})(x?)", translate(pattern)?.0).into())
}

/// Also returns the original with `.` for each class and escape.
pub(super) fn translate(pattern: &str) -> Result<(String, String)> {
    let mut shape = String::new();
    let refuse = |what: String| {
        unsupported(
            format!("{what} in a regular expression"),
            "use classes, groups, quantifiers, anchors, \\d, \\s, \\w, and \\y for a word boundary",
        )
    };
    let characters = unescape(pattern, "\\")?;
    let (mut out, mut rest, mut class_start) = (String::new(), characters.as_slice(), None);
    while let [(next, is_escaped), after @ ..] = rest {
        rest = after;
        if class_start.is_none() {
            shape.push(if *is_escaped || *next == '[' { '.' } else { *next });
        }
        let following: String = rest.iter().take(8).map(|(next, _)| next).collect();
        match (*next, *is_escaped, class_start) {
            ('d', true, _) => out.push_str("[0-9]"),
            ('D', true, _) => out.push_str("[^0-9]"),
            ('s' | 'S' | 'w' | 'W' | 'n' | 'r' | 't' | 'A', true, _) => out.extend(['\\', *next]),
            ('y', true, None) => out.push_str("\\b"),
            ('m', true, None) => out.push_str("\\<"),
            ('M', true, None) => out.push_str("\\>"),
            (_, true, _) if next.is_alphanumeric() => return refuse(format!("\\{next}")),
            ('[', false, Some(_)) if following.starts_with([':', '.', '=']) => {
                let Some((name, class)) = CLASSES.iter().find(|(name, _)| following.starts_with(name)) else {
                    return refuse(format!("[{following}"));
                };
                out.push_str(class);
                rest = rest.get(name.len()..).unwrap_or_default();
            }
            (_, true, _) | ('[' | '&' | '~', _, Some(_)) => out.extend(next.escape_unicode()),
            ('{', _, None) if !following.starts_with(char::is_numeric) => out.push_str("\\{"),
            ('-', _, Some(_)) if following.starts_with('-') => return refuse("--".to_owned()),
            ('(', _, None)
                if following.starts_with('?')
                    && !["?:", "?i)"].iter().any(|known| following.starts_with(known)) =>
            {
                return refuse(format!("({following}"));
            }
            _ => {
                out.push(*next);
                class_start = match (next, class_start) {
                    ('[', None) => Some(out.len() + usize::from(following.starts_with('^'))),
                    (']', Some(start)) if out.len() > start + 1 => None,
                    _ => class_start,
                };
            }
        }
    }
    Ok((out, shape))
}

const CLASSES: [(&str, &str); 6] = [
    (":alpha:]", "\\p{Alphabetic}"),
    (":alnum:]", "\\p{Alphabetic}0-9"),
    (":digit:]", "0-9"),
    (":lower:]", "\\p{Lowercase}"),
    (":upper:]", "\\p{Uppercase}"),
    (":space:]", "\\s"),
];
