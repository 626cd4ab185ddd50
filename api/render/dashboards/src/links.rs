//! Turns the values of a figure into links, where the page has somewhere to lead.

use maud::{Markup, html};

/// Returns the URL for a row of the result, or for a sum of several.
#[derive(Clone, Copy, Default)]
pub(crate) struct Links<'a>(pub(crate) Option<&'a dyn Fn(Option<usize>) -> String>);

impl Links<'_> {
    pub(crate) fn text(self, source: Option<usize>, text: &str) -> Markup {
        html! {
            @if let Some(url_of) = self.0.filter(|_| !text.trim().is_empty()) { a href=(url_of(source)) { (text) } } @else { (text) }
        }
    }

    /// A link for the pointer only. Keyboards and screen readers use the link on the label.
    pub(crate) fn shape(self, source: Option<usize>, shape: Markup) -> Markup {
        let Some(url_of) = self.0 else { return shape };
        html! { a href=(url_of(source)) tabindex="-1" aria-hidden="true" { (shape) } }
    }

    /// Returns the ARIA role of a chart. An image cannot contain links.
    pub(crate) fn role(self) -> &'static str {
        if self.0.is_some() { "group" } else { "img" }
    }
}
