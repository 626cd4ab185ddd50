//! Turns the texts of the API into sentences and markup.

use maud::{Markup, html};

pub(crate) fn capitalized(text: &str) -> String {
    let mut letters = text.chars();
    letters.next().into_iter().flat_map(char::to_uppercase).chain(letters).collect()
}

/// Returns the words with a capital letter and one period.
pub(crate) fn as_sentence(words: &str) -> String {
    capitalized(words.trim_end_matches('.')) + "."
}

/// Renders what stands in backticks as code.
pub(crate) fn with_code(text: &str) -> Markup {
    html! { @for (index, part) in text.split('`').enumerate() { @if index % 2 == 1 { code { (part) } } @else { (part) } } }
}
