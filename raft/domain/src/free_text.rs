//! Removes the values from queries and messages before they are recorded. Such a value can be about anybody, so no
//! person's key could erase it.

use std::collections::BTreeMap;

use crate::limits::release_35;

/// Stands for a value that was removed.
pub const OMITTED: &str = "…";
/// A longer number can identify a person.
const DIGITS_MAX: usize = 4;

/// Removes the words that hold an email address.
pub fn without_addresses(text: &str) -> String {
    text.split(' ').map(|word| if word.contains('@') { OMITTED } else { word }).collect::<Vec<_>>().join(" ")
}

/// Returns a query in one line, without quoted text, comments and long numbers. Where its quotes cannot be paired without
/// a parser, the rest is removed too.
pub fn sql_shape(query: &str) -> String {
    let (mut out, mut rest) = (String::new(), query);
    while !rest.is_empty() {
        let (shown, after) = next_token(rest).unwrap_or((OMITTED, ""));
        out.push_str(shown);
        rest = after;
    }
    without_addresses(&out.split_whitespace().collect::<Vec<_>>().join(" "))
}

/// Returns what is shown of the first token, and the text after it. `None` if its end is uncertain.
fn next_token(text: &str) -> Option<(&str, &str)> {
    let is_word = |c: char| c.is_alphanumeric() || c == '_';
    if text.starts_with("--") {
        return text.split_once('\n').map(|(_, after)| (" ", after));
    }
    if let Some(comment) = text.strip_prefix("/*") {
        let (inside, after) = comment.split_once("*/")?;
        return (!inside.contains("/*") && !inside.ends_with('/')).then_some((" ", after));
    }
    let first = text.chars().next()?;
    let (shown, rest) = text.split_at(first.len_utf8());
    match first {
        '\'' | '"' | '`' => {
            let (inside, after) = rest.split_once(first)?;
            (!inside.contains('\\')).then_some((if first == '\'' { "'…'" } else { "\"…\"" }, after))
        }
        '$' if rest.trim_start_matches(is_word).starts_with('$') => None,
        '0'..='9' => {
            let (number, after) = text.split_at(text.find(|c| !is_word(c) && c != '.').unwrap_or(text.len()));
            Some((if number.len() > DIGITS_MAX { OMITTED } else { number }, after))
        }
        _ => Some((shown, rest)),
    }
}

/// Returns a record's query as events show it at a feature level.
pub fn recorded_query(level: u32, query: &str) -> String {
    if level >= release_35::AUTHORITY { sql_shape(query) } else { query.to_owned() }
}

/// Returns a value as events show it at a feature level.
pub fn recorded_value(level: u32, value: &str) -> &str {
    if level >= release_35::AUTHORITY && !value.is_empty() { OMITTED } else { value }
}

/// Does the same for named values.
pub fn recorded_values(level: u32, values: &BTreeMap<String, String>) -> BTreeMap<String, String> {
    values.iter().map(|(name, value)| (name.clone(), recorded_value(level, value).to_owned())).collect()
}

/// Returns a record's description as events show it. That of a record for one person is about that person.
pub fn recorded_description(level: u32, is_for_one_person: bool, description: &str) -> &str {
    if is_for_one_person && level >= release_35::DELEGATION {
        recorded_value(level, description)
    } else {
        description
    }
}

/// Whether an item of unknown kind is more than a name from a catalog: a URI, an address, or a text that could pass for
/// erasable text. `apply` depends on it.
pub fn is_free_item(item: &str) -> bool {
    crate::decide::is_uri(item) || is_free_name(item)
}

/// The same for the name of a tool or a prompt.
pub fn is_free_name(item: &str) -> bool {
    item.bytes().any(|byte| byte == b'@' || byte == b'[')
}

/// Returns a requested item as the events show it that have no encrypted copy.
pub fn recorded_item(level: u32, item: &str) -> &str {
    if level >= release_35::SUCCESSION && is_free_item(item) && !item.contains('*') { OMITTED } else { item }
}
