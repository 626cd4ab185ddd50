//! Parses templates: HTML with `{{name}}`, `{{#name}}…{{/name}}`, `{{^name}}…{{/name}}` and `{{?list}}…{{/list}}`.
//!
//! There are no expressions, includes or raw values, and lists do not nest, so rendering takes linear time. A placeholder
//! may stand only in text, where escaping is enough to keep a value from becoming markup.

use crate::view::{Head, Row, View};

const DEPTH_MAX: usize = 8;
/// Elements whose content is not parsed as HTML text.
const RAW_ELEMENTS: [&str; 2] = ["script", "style"];

#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("line {line}: {problem}")]
pub struct TemplateError {
    pub line: usize,
    pub problem: String,
}

#[derive(Clone, Debug)]
pub(crate) enum Node {
    Literal(String),
    Value(String),
    /// Its content once for each row.
    Each(String, Vec<Node>),
    /// Its content if the text or list is not empty, or with `false`, if it is.
    If(String, bool, Vec<Node>),
}

struct Parser<'a> {
    source: &'a str,
    rest: &'a str,
}

pub(crate) fn parse(source: &str) -> Result<Vec<Node>, TemplateError> {
    Parser { source, rest: source }.nodes(None, 0, false)
}

impl<'a> Parser<'a> {
    fn error(&self, problem: impl Into<String>) -> TemplateError {
        let read = self.source.strip_suffix(self.rest).unwrap_or_default();
        TemplateError { line: read.matches('\n').count() + 1, problem: problem.into() }
    }

    /// Parses up to the end of `section`, or of the template.
    fn nodes(
        &mut self,
        section: Option<&str>,
        depth: usize,
        in_list: bool,
    ) -> Result<Vec<Node>, TemplateError> {
        let mut nodes = Vec::new();
        while let Some((literal, later)) = self.rest.split_once("{{") {
            nodes.push(Node::Literal(literal.to_owned()));
            self.rest = later;
            if !ends_in_text(literal) {
                return Err(self
                    .error("a placeholder may appear only in text, not in a tag, comment, style or script"));
            }
            let (tag, later) =
                later.split_once("}}").ok_or_else(|| self.error("`{{` is not closed by `}}`"))?;
            let tag = tag.trim();
            let name = tag.strip_prefix(['#', '^', '?', '/']).unwrap_or(tag).trim();
            let sigil = tag.chars().next().filter(|_| name != tag);
            if sigil == Some('/') && section != Some(name) {
                return Err(self.error(format!("the section {name:?} is not the one that is open")));
            }
            let is_list = View::LISTS.contains(&name);
            if sigil != Some('/') {
                self.check_name(name, in_list)?;
            }
            self.rest = later;
            nodes.push(match sigil {
                Some('/') => return Ok(nodes),
                None if is_list => return Err(self.error(format!("{name} is a list: write {{{{#{name}}}}}"))),
                None => Node::Value(name.to_owned()),
                Some(_) if depth == DEPTH_MAX => {
                    return Err(self.error(format!("sections are nested more than {DEPTH_MAX} deep")));
                }
                Some('#') if is_list && in_list => {
                    return Err(self.error("lists cannot be nested"));
                }
                Some('#') if is_list => Node::Each(name.to_owned(), self.nodes(Some(name), depth + 1, true)?),
                Some(sigil) => {
                    Node::If(name.to_owned(), sigil != '^', self.nodes(Some(name), depth + 1, in_list)?)
                }
            });
        }
        nodes.push(Node::Literal(std::mem::take(&mut self.rest).to_owned()));
        match section {
            Some(name) => Err(self.error(format!("the section {name} is not closed by {{{{/{name}}}}}"))),
            None => Ok(nodes),
        }
    }

    fn check_name(&self, name: &str, in_list: bool) -> Result<(), TemplateError> {
        let known: Vec<&'a str> = [if in_list { Row::NAMES } else { &[] }, Head::NAMES, View::LISTS].concat();
        match known.contains(&name) {
            true => Ok(()),
            false => Err(self.error(format!("{name:?} is not known here; use one of {}", known.join(", ")))),
        }
    }
}

/// Whether HTML that begins in text also ends in text.
fn ends_in_text(html: &str) -> bool {
    let html = html.to_ascii_lowercase();
    let mut rest = html.as_str();
    while let Some((_, markup)) = rest.split_once('<') {
        let raw = RAW_ELEMENTS.iter().find(|name| markup.starts_with(**name));
        let later = match raw {
            Some(name) => markup.split_once(&format!("</{name}")).and_then(|(_, end_tag)| after_tag(end_tag)),
            None if markup.starts_with("!--") => markup.split_once("-->").map(|(_, later)| later),
            None if markup.starts_with(|c: char| !c.is_ascii_alphabetic() && !"/!?".contains(c)) => {
                Some(markup)
            }
            None => after_tag(markup),
        };
        let Some(later) = later else { return false };
        rest = later;
    }
    true
}

/// Returns what follows the `>` that ends a tag.
fn after_tag(mut tag: &str) -> Option<&str> {
    loop {
        let (before, after) = tag.split_at_checked(tag.find(['>', '"', '\''])?)?;
        let mut chars = after.chars();
        tag = match chars.next()? {
            '>' => return Some(chars.as_str()),
            quote if before.trim_end().ends_with('=') => chars.as_str().split_once(quote)?.1,
            _ => chars.as_str(),
        };
    }
}
