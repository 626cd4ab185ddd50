//! The links of the sidebar, in groups that fold so that they fit a laptop's screen.

use maud::{Markup, html};
use only1mcp_design::{icon, icons};

use crate::context::Context;
use crate::menu::{self, Entry, GROUPS, PINNED};
use crate::page::Page;

/// With up to so many entries, all groups are open.
const UNFOLDED_ENTRIES: usize = 14;

pub(crate) fn render(ctx: &Context, page: &Page) -> Markup {
    let permitted = |entries: &'static [Entry]| -> Vec<&'static Entry> {
        entries.iter().filter(|entry| entry.is_open_to(ctx)).collect()
    };
    let pinned = permitted(PINNED);
    let groups = GROUPS.iter().map(|(heading, entries)| (*heading, permitted(entries)));
    let groups: Vec<_> = groups.filter(|(_, entries)| !entries.is_empty()).collect();
    let is_folded =
        pinned.len() + groups.iter().map(|(_, entries)| entries.len()).sum::<usize>() > UNFOLDED_ENTRIES;
    let current = current(&ctx.path, page.menu);
    let has_current = |entries: &[&Entry]| entries.iter().any(|entry| Some(entry.path) == current);
    let open = groups.iter().position(|(_, entries)| has_current(entries)).unwrap_or_default();
    let list = |entries: &[&Entry]| {
        html! {
            ul {
                @for entry in entries {
                    li { a href=(ctx.url(entry.path)) aria-current=[(current == Some(entry.path)).then_some("page")] {
                        (icon(entry.icon)) (entry.label)
                    } }
                }
            }
        }
    };
    html! {
        nav aria-label="Main" {
            @if !pinned.is_empty() { (list(&pinned)) }
            @for (index, (heading, entries)) in groups.iter().enumerate() {
                details name=[is_folded.then_some("menu")] open[!is_folded || index == open] {
                    summary { (heading) (icon(icons::LuChevronRight)) }
                    (list(entries))
                }
            }
        }
    }
}

/// Returns the entry to highlight: the longest prefix of `path`, unless the page names an entry elsewhere.
fn current(path: &str, named: Option<&'static str>) -> Option<&'static str> {
    let is_below = |path: &str, parent: &str| {
        path.strip_prefix(parent).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
    };
    let prefixes = menu::listed().map(|entry| entry.path).filter(|parent| is_below(path, parent));
    let longest = prefixes.max_by_key(|parent| parent.len());
    longest.filter(|longest| *longest == path || named.is_none_or(|named| is_below(longest, named))).or(named)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_most_specific_entry_is_current() {
        assert_eq!(current("records/price/a/edit", Some("records")), Some("records/price"));
        assert_eq!(current("records/price_list", Some("records")), Some("records"));
        assert_eq!(
            current("compliance/investigation", Some("compliance/incidents")),
            Some("compliance/incidents")
        );
        assert_eq!(current("search", None), None);
    }
}
