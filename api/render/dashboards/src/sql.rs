//! Splits a query into tokens, to find its parameters and tables without the SQL engine.

use std::collections::BTreeSet;

fn is_word(letter: char) -> bool {
    letter.is_alphanumeric() || letter == '_'
}

/// Splits off a word, which may be empty.
fn word(text: &str) -> (&str, &str) {
    text.split_at(text.find(|letter| !is_word(letter)).unwrap_or(text.len()))
}

/// Splits off the content of a string whose opening quote is already read.
fn string(mut rest: &str) -> (String, &str) {
    let mut content = String::new();
    loop {
        let (part, after) = rest.split_once('\'').unwrap_or((rest, ""));
        content.push_str(part);
        let Some(more) = after.strip_prefix('\'') else { return (content, after) };
        content.push('\'');
        rest = more;
    }
}

/// Returns the tokens without comments: words in lower case, `$parameter`, `'string` and `"identifier` without their
/// closing quotes, and operators.
pub(crate) fn tokens(query: &str) -> Vec<String> {
    let (mut rest, mut tokens) = (query.trim_start(), Vec::new());
    while let Some(first) = rest.chars().next() {
        let (one, after_one) = rest.split_at(first.len_utf8());
        let (two, after_two) = rest.split_at_checked(2).unwrap_or_default();
        let (token, after) = match (first, two) {
            (_, "--") => (String::new(), after_two.split_once('\n').unwrap_or_default().1),
            (_, "/*") => (String::new(), after_two.split_once("*/").unwrap_or_default().1),
            (_, ">=" | "<=" | "::") => (two.to_owned(), after_two),
            (_, "$$") => {
                let (content, after) = after_two.split_once("$$").unwrap_or_default();
                (format!("'{content}"), after)
            }
            ('\'', _) => {
                let (content, after) = string(after_one);
                (format!("'{content}"), after)
            }
            ('"', _) => {
                let (name, after) = after_one.split_once('"').unwrap_or_default();
                (format!("\"{name}"), after)
            }
            ('$', _) => {
                let (name, after) = word(after_one);
                (format!("${name}"), after)
            }
            _ if is_word(first) => {
                let (name, after) = word(rest);
                (name.to_lowercase(), after)
            }
            _ => (one.to_owned(), after_one),
        };
        tokens.extend(Some(token).filter(|token| !token.is_empty()));
        rest = after.trim_start();
    }
    tokens
}

/// Returns the name of each `$name` in a query, apart from those in strings and comments.
pub fn parameter_names(query: &str) -> BTreeSet<String> {
    let tokens = tokens(query);
    let names = tokens.iter().filter_map(|token| token.strip_prefix('$'));
    names.filter(|name| !name.is_empty()).map(str::to_owned).collect()
}

/// Returns the names that follow `FROM` or `JOIN` in a query.
pub fn table_names(query: &str) -> BTreeSet<String> {
    let tokens = tokens(query);
    let pairs = tokens.iter().zip(tokens.iter().skip(1));
    pairs
        .filter(|(before, _)| matches!(before.as_str(), "from" | "join"))
        .map(|(_, name)| name.clone())
        .collect()
}
