//! Fills a template with a statement.

use only1mcp_documents::escape;

use crate::template_syntax::{Node, TemplateError, parse};
use crate::view::{Row, View};

pub const BUILT_IN_TEMPLATE: &str = include_str!("statement.html");

/// Precedes every template, so that no page runs a script or loads anything.
const PREAMBLE: &str = "<!doctype html>\n<meta charset=\"utf-8\">\n<meta http-equiv=\"Content-Security-Policy\" \
    content=\"default-src 'none'; style-src 'unsafe-inline'; img-src data:; font-src data:; base-uri 'none'; \
    form-action 'none'\">\n";
const PAGE_BYTES_MAX: usize = 4 << 20;

/// A template that has been checked.
#[derive(Clone, Debug)]
pub struct Template {
    own: Vec<Node>,
    built_in: Vec<Node>,
}

impl Template {
    /// An empty source stands for the built-in template.
    pub fn parse(source: &str) -> Result<Self, TemplateError> {
        let built_in = parse(BUILT_IN_TEMPLATE)?;
        Ok(Self { own: if source.is_empty() { built_in.clone() } else { parse(source)? }, built_in })
    }

    /// A closed month's template cannot be changed, so a page that grows too large uses the built-in one instead of failing.
    pub(crate) fn render(&self, view: &View) -> String {
        let page = |nodes| {
            let mut page = PREAMBLE.to_owned();
            fill(nodes, view, None, &mut page).map(|()| page)
        };
        page(&self.own).or_else(|| page(&self.built_in)).unwrap_or_default()
    }
}

/// Returns `None` as soon as the page is too large.
fn fill(nodes: &[Node], view: &View, row: Option<&Row>, page: &mut String) -> Option<()> {
    let text =
        |name: &str| row.and_then(|row| row.get(name)).or_else(|| view.head.get(name)).unwrap_or_default();
    for node in nodes {
        match node {
            Node::Literal(literal) => page.push_str(literal),
            Node::Value(name) => escape(text(name), page),
            Node::Each(name, content) => {
                for row in view.list(name).unwrap_or_default() {
                    fill(content, view, Some(row), page)?;
                }
            }
            Node::If(name, wanted, content) => {
                let is_empty = view.list(name).map_or_else(|| text(name).is_empty(), <[Row]>::is_empty);
                if is_empty != *wanted {
                    fill(content, view, row, page)?;
                }
            }
        }
        if page.len() > PAGE_BYTES_MAX {
            return None;
        }
    }
    Some(())
}
