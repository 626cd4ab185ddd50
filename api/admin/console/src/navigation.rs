//! The links of the sidebar, and the tabs of the current section.

use maud::{Markup, html};
use only1mcp_design::{icon, tabs};

use crate::context::Context;
use crate::menu::{self, SECTIONS, Section};
use crate::page::Page;

pub(crate) fn sidebar(ctx: &Context, page: &Page) -> Markup {
    let current = current(page.menu.unwrap_or(&ctx.path)).map(|(section, _)| section.label);
    html! {
        nav aria-label="Main" {
            ul {
                @for section in &SECTIONS {
                    @if let Some(entry) = section.tabs.iter().find(|entry| entry.is_open_to(ctx)) {
                        li { a href=(ctx.url(entry.path)) aria-current=[(current == Some(section.label)).then_some("true")] {
                            (icon(section.icon)) (section.label)
                        } }
                    }
                }
            }
        }
    }
}

/// Empty unless the caller may open several of them.
pub(crate) fn section_tabs(ctx: &Context, page: &Page) -> Markup {
    let Some((section, current)) = current(page.menu.unwrap_or(&ctx.path)) else { return Markup::default() };
    let open = section.tabs.iter().filter(|entry| entry.is_open_to(ctx));
    let links: Vec<_> =
        open.map(|entry| (entry.label, ctx.url(entry.path), Some(entry.path) == current)).collect();
    html! { @if links.len() > 1 { div.section-tabs { (tabs(section.label, links)) } } }
}

/// Returns the section and the tab of a page: those with the longest prefix of its path.
fn current(path: &str) -> Option<(&'static Section, Option<&'static str>)> {
    let is_above =
        |parent: &str| path.strip_prefix(parent).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'));
    let (section, _) =
        menu::all().filter(|(_, entry)| is_above(entry.path)).max_by_key(|(_, entry)| entry.path.len())?;
    let tabs = section.tabs.iter().map(|entry| entry.path).filter(|parent| is_above(parent));
    Some((section, tabs.max_by_key(|parent| parent.len())))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_most_specific_entry_is_current() {
        let found = |path| current(path).map(|(section, tab)| (section.label, tab));
        assert_eq!(found("sinks/schedules"), Some(("Alerts and sinks", Some("sinks/schedules"))));
        assert_eq!(found("people/-/new"), Some(("People and login", Some("people"))));
        assert_eq!(found("me/access"), Some(("Approvals", None)));
        assert_eq!(found("search"), None);
    }
}
