//! The frame of pages without navigation, such as a login or an error: the tenant's logo above one card.

use maud::{Markup, Render, html};

use crate::components::{Tone, icon};

/// A tenant's logo, or else the initial of its name.
pub fn logo(name: &str, url: Option<&str>) -> Markup {
    html! {
        @if let Some(url) = url { img.logo src=(url) alt=""; }
        @else { span.logo.initial aria-hidden="true" { (initial(name)) } }
    }
}

pub fn initial(name: &str) -> String {
    name.chars().take(1).flat_map(char::to_uppercase).collect()
}

/// A line between two alternatives.
pub fn divider(text: &str) -> Markup {
    html! { p.divider { (text) } }
}

/// The content of such a page's `body`.
pub struct Standalone<'a> {
    /// The tenant's name; empty if the page belongs to none.
    pub name: &'a str,
    pub logo_url: Option<&'a str>,
    pub title: &'a str,
    /// Set on a page that reports how something ended.
    pub outcome: Option<Tone>,
    /// Its children are stacked with a gap.
    pub content: Markup,
}

impl Render for Standalone<'_> {
    fn render(&self) -> Markup {
        let name = if self.name.is_empty() { "Only1MCP" } else { self.name };
        html! {
            div.standalone {
                header { (logo(name, self.logo_url)) bdi { (name) } }
                main {
                    @if let Some(tone) = self.outcome { span class={ "outcome " (tone.class()) } { (icon(tone.icon())) } }
                    h1 { (self.title) }
                    (self.content)
                }
                @if !self.name.is_empty() { footer { "Only1MCP" } }
            }
        }
    }
}
