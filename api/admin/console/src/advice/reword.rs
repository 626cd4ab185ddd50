//! Applies the tables. Links come only from those, never from the text, which may quote an upstream.

use maud::{Markup, html};

use super::tables::{COMMANDS, LEADS, PHRASES};
use crate::context::Context;
use crate::text::with_code;

/// Begins a target that is a field.
const FIELD_PREFIX: char = '#';

/// A text, and the target of its link or nothing.
type Part<'t> = (&'t str, &'static str);

pub(crate) fn plain(text: &str) -> String {
    parts(text).into_iter().map(|(text, _)| text).collect()
}

/// Links to the pages that the reader may open.
pub(crate) fn render(ctx: &Context, text: &str) -> Markup {
    render_with(ctx, text, &|_, label| html! { (label) })
}

/// `field` renders the link to a field, from its path and the link's text.
pub(crate) fn render_with(ctx: &Context, text: &str, field: &dyn Fn(&str, &str) -> Markup) -> Markup {
    html! {
        @for (text, target) in parts(text) {
            @if let Some(path) = target.strip_prefix(FIELD_PREFIX) { (field(path, text)) }
            @else if target.is_empty() { (with_code(text)) }
            @else { span.advice { (ctx.anchor(target, text)) } }
        }
    }
}

fn parts(mut rest: &str) -> Vec<Part<'_>> {
    let mut parts = Vec::new();
    loop {
        let found = PHRASES.iter().filter_map(|(from, to)| Some((rest.split_once(*from)?, *to)));
        let Some(((before, after), replacement)) = found.min_by_key(|((before, _), _)| before.len()) else {
            break;
        };
        push_commands(before, &mut parts);
        parts.extend(replacement.split(['[', ']']).map(|part| part.split_once('|').unwrap_or((part, ""))));
        rest = after;
    }
    push_commands(rest, &mut parts);
    parts
}

fn push_commands<'t>(mut rest: &'t str, parts: &mut Vec<Part<'t>>) {
    while let Some((before, inner)) = rest.split_once('`')
        && let Some((code, after)) = inner.split_once('`')
    {
        if let Some(page) = page_of(code) {
            let is_first = before.is_empty() || before.ends_with(". ");
            let lead = LEADS.into_iter().find_map(|(from, to)| Some((before.strip_suffix(from)?, to)));
            let (before, lead) = lead.unwrap_or((before, ""));
            parts.extend([
                (before, ""),
                (lead, ""),
                (if is_first { "The " } else { "the " }, ""),
                page,
                (" page", ""),
            ]);
        } else {
            parts.push((rest.strip_suffix(after).unwrap_or(rest), ""));
        }
        rest = after;
    }
    parts.push((rest, ""));
}

fn page_of(code: &str) -> Option<Part<'static>> {
    let command = code.trim_start_matches("only1mcp ").strip_prefix("ctl ")?;
    let found = COMMANDS.iter().find(|(starts, ..)| starts.iter().any(|start| command.starts_with(start)));
    found.map(|(_, title, path)| (*title, *path))
}

#[cfg(test)]
mod tests {
    use only1mcp_domain::decide::Reason;

    use super::*;

    #[test]
    fn commands_become_pages() {
        assert_eq!(
            plain("Replace each with `ctl key rotate ID --ttl 90d`."),
            "Replace each on the API keys page."
        );
        assert_eq!(plain("`a`: see `ctl secret list`"), "`a`: see the Secret references page");
        let unchanged = "run `only1mcp cluster recover` [a|keys] `";
        assert_eq!(plain(unchanged), unchanged);
        for reason in Reason::ALL.iter() {
            assert!(!plain(reason.ask()).contains("ctl "), "{}", reason.ask());
        }
    }

    #[test]
    fn advice_of_connection_tests_names_no_flag() {
        for line in include_str!("../../../../mcp/gateway/src/probe.rs").lines().map(plain) {
            assert!(!line.contains("--") && !line.contains("`upstream "), "{line}");
        }
    }

    #[test]
    fn every_target_is_a_page() {
        let of_phrases = PHRASES.iter().flat_map(|(from, _)| parts(from)).map(|(_, target)| target);
        for target in of_phrases.chain(COMMANDS.iter().map(|(.., path)| *path)) {
            let is_page = crate::route::find(&http::Method::GET, target).is_some();
            assert!(is_page || target.is_empty() || target.starts_with(FIELD_PREFIX), "{target}");
        }
    }
}
