//! Turns the texts of the API into sentences and markup.

use maud::{Markup, html};

pub(crate) fn capitalized(text: &str) -> String {
    let mut letters = text.chars();
    letters.next().into_iter().flat_map(char::to_uppercase).chain(letters).collect()
}

/// Returns the words with one period, and with a capital letter unless they begin with a name such as `files__read`.
pub(crate) fn as_sentence(words: &str) -> String {
    let words = words.trim_end_matches('.');
    let is_name = words.split(' ').next().is_some_and(|first| first.contains(['_', '@', '/']));
    let end = if words.ends_with('?') { "" } else { "." };
    (if is_name { words.to_owned() } else { capitalized(words) }) + end
}

/// Renders what stands in backticks as code.
pub(crate) fn with_code(text: &str) -> Markup {
    html! { @for (index, part) in text.split('`').enumerate() { @if index % 2 == 1 { code { (part) } } @else { (part) } } }
}
