//! Finds what a README leaves for its reader to fill in, such as `<token>` and `YOUR_API_KEY`.

use super::redaction::looks_random;
use super::text::{Piece, Text};

const BRACKETS: [(&str, &str); 3] = [("<", ">"), ("{{", "}}"), ("{env:", "}")];

/// Turns the placeholders of a text into values to ask for.
pub(super) fn mark(text: &mut Text) {
    for piece in std::mem::take(&mut text.0) {
        let Piece::Plain(plain) = piece else {
            text.push(piece);
            continue;
        };
        let mut rest = plain.as_str();
        while let Some(first) = rest.chars().next() {
            let end = rest.find(|c| !is_in_word(c) && c != '$').unwrap_or(rest.len());
            let (word, after) = rest.split_at(end.max(first.len_utf8()));
            match bracketed(rest).or_else(|| is_placeholder(word).then_some((word, after))) {
                Some((name, after)) => {
                    text.push(Piece::Asked { key: None, what: name.trim_matches([' ', '$']).to_owned() });
                    rest = after;
                }
                None => {
                    text.push_plain(word);
                    rest = after;
                }
            }
        }
    }
}

fn is_in_word(c: char) -> bool {
    c.is_ascii_alphanumeric() || matches!(c, '_' | '-')
}

/// The name is shown, so a secret that somebody has put between the brackets is not taken for one.
fn is_name(name: &str) -> bool {
    name.len() > 2 && !name.contains(|c: char| c.is_ascii_digit()) && !looks_random(name)
}

fn bracketed(text: &str) -> Option<(&str, &str)> {
    BRACKETS.into_iter().find_map(|(open, close)| {
        let inner = text.strip_prefix(open)?;
        let (name, after) = inner.split_at(inner.find(|c| !is_in_word(c) && c != ' ')?);
        Some((name, after.strip_prefix(close)?)).filter(|_| is_name(name))
    })
}

fn is_placeholder(word: &str) -> bool {
    let is_variable =
        word.strip_prefix('$').is_some_and(|name| name.chars().all(|c| c.is_ascii_uppercase() || c == '_'));
    let lower = word.to_ascii_lowercase().replace('-', "_");
    is_name(word)
        && (is_variable || lower.starts_with("your_") || lower.ends_with("_here") || lower == "replace_me")
}
