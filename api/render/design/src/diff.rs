//! Shows what changed between two texts, line by line.

use std::time::Duration;

use maud::{Markup, html};
use only1mcp_text::visible;
use similar::{ChangeTag, TextDiff};

/// Unchanged lines around each change.
const CONTEXT_LINES: usize = 6;
/// The shortest diff can take quadratic time, and upstreams choose the texts. After this time, a longer one is shown.
const SEARCH_TIMEOUT: Duration = Duration::from_millis(100);

/// Renders a unified diff. Control and invisible characters are shown as escapes, so that no change can hide.
pub fn diff(label: &str, before: &str, after: &str) -> Markup {
    let lines = TextDiff::configure().timeout(SEARCH_TIMEOUT).diff_lines(before, after);
    html! {
        pre.diff tabindex="0" role="group" aria-label=(label) {
            @for (index, group) in lines.grouped_ops(CONTEXT_LINES).iter().enumerate() {
                @if index > 0 { span.muted { "  …" } }
                @for change in group.iter().flat_map(|operation| lines.iter_changes(operation)) {
                    @let line = visible(change.value().trim_end_matches('\n'));
                    @match change.tag() {
                        ChangeTag::Delete => del { "- " (line) },
                        ChangeTag::Insert => ins { "+ " (line) },
                        ChangeTag::Equal => span { "  " (line) },
                    }
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn changed_lines_stay_visible_text() {
        let html = diff("Changes", "same\nold\n", "same\n<b>\u{202e}\n").into_string();
        assert!(html.contains("<del>- old</del><ins>+ &lt;b&gt;\\u202e</ins>"), "{html}");
    }
}
