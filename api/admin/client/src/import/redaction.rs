//! Decides which parts of a value may be secrets. Headers and variables are unless they are plainly not; arguments and
//! addresses are judged by their names and looks, since records without them could not be reviewed.

use super::text::{Piece, Text, is_in_name};

const SECRET_WORDS: [&str; 12] = [
    "auth",
    "bearer",
    "connection",
    "cookie",
    "credential",
    "dsn",
    "header",
    "key",
    "pass",
    "pwd",
    "secret",
    "token",
];
const SECRET_FLAGS: [&str; 8] = ["-a", "-H", "-k", "-p", "-P", "-t", "-u", "--pat"];
/// The last words of names whose values are settings.
const SETTINGS: [&str; 16] = [
    "accept", "agent", "debug", "dir", "env", "home", "host", "lang", "level", "mode", "path", "port",
    "region", "timeout", "type", "version",
];
const SCHEMES: [&str; 3] = ["basic", "bearer", "token"];
const KEY_BEGINNINGS: [&str; 7] = ["sk-", "sk_", "ghp_", "glpat-", "xoxb-", "xoxp-", "eyJ"];

/// Returns a URL for display, without the parts that may be secrets.
pub fn masked_address(url: &str) -> String {
    match url.split('/').nth(2).is_none_or(|host| host.contains('@')) {
        true => only1mcp_domain::redact::address(url),
        false => masked(&address(&Text::plain(url))),
    }
}

/// Returns a command line for display, without the parts that may be secrets.
pub fn masked_command(command: &str, args: &[String]) -> String {
    let words = std::iter::once(command).chain(args.iter().map(String::as_str));
    let pairs = std::iter::once("").chain(words.clone()).zip(words);
    pairs.map(|(before, word)| masked(&argument(before, &Text::plain(word)))).collect::<Vec<_>>().join(" ")
}

pub(super) fn masked(text: &Text) -> String {
    text.0.iter().map(|piece| if let Piece::Plain(plain) = piece { plain.as_str() } else { "•••" }).collect()
}

/// The value of a header or an environment variable.
pub(super) fn value(name: &str, text: &Text) -> Text {
    let (name, shape) = (name.to_lowercase(), text.shape());
    let is_setting = name.rsplit(['_', '-']).next().is_some_and(|last| SETTINGS.contains(&last));
    let is_plain = is_setting && !names_secret(&name) && !is_suspect(&shape);
    // In a file of records, `file:` would read a file.
    if matches!(shape.as_str(), "true" | "false") || (is_plain && !shape.starts_with("file:")) {
        return text.clone();
    }
    match text.split_once(' ') {
        Some((scheme, rest)) if SCHEMES.contains(&scheme.to_lowercase().as_str()) => {
            Text::plain(&format!("{scheme} ")).then(whole(&rest))
        }
        _ => whole(text),
    }
}

/// A command-line argument that follows the argument `before`.
pub(super) fn argument(before: &str, text: &Text) -> Text {
    let shape = text.shape();
    let is_flag = before.starts_with('-') && !before.contains('=');
    if is_flag && (names_secret(before) || SECRET_FLAGS.contains(&before)) && !shape.starts_with("--") {
        return whole(text);
    }
    let is_name = |name: &str| name.chars().all(|c| is_in_name(c) || c == '-') && !looks_random(name);
    match text.split_once('=').filter(|(name, _)| is_name(name)) {
        Some((name, rest)) => {
            let rest = if name.starts_with('-') { one_of_flag(name, &rest) } else { value(name, &rest) };
            Text::plain(&format!("{name}=")).then(rest)
        }
        None if is_suspect(&shape) => whole(text),
        None => text.clone(),
    }
}

/// The value after `--flag=`.
fn one_of_flag(flag: &str, text: &Text) -> Text {
    let shape = text.shape();
    let is_secret = names_secret(flag) || SECRET_FLAGS.contains(&flag) || shape.contains('=');
    if is_secret || is_suspect(&shape) { whole(text) } else { text.clone() }
}

/// An address without credentials before its host: values of the query, and parts of the path that look like keys.
pub(super) fn address(text: &Text) -> Text {
    let (mut out, mut is_host, mut is_query, mut is_value) = (Text::default(), false, false, false);
    for piece in &text.0 {
        let Piece::Plain(plain) = piece else {
            let is_secret = is_query || is_suspect(&Text(vec![piece.clone()]).shape());
            out.push(if is_secret { hide(piece) } else { piece.clone() });
            continue;
        };
        let mut rest = plain.as_str();
        while !rest.is_empty() {
            let ends: &[char] = match (is_value, is_query) {
                (true, _) => &['&'],
                (false, true) => &['&', '='],
                (false, false) => &['/', '?'],
            };
            let (part, after) = rest.split_at(rest.find(ends).unwrap_or(rest.len()));
            let (end, after) = after.split_at(after.len().min(1));
            let is_secret = !part.is_empty() && (is_value || (!is_host && is_suspect(part)));
            out.push(if is_secret { Piece::Secret(part.to_owned()) } else { Piece::Plain(part.to_owned()) });
            out.push_plain(end);
            is_host = matches!(out.0.as_slice(), [Piece::Plain(all)] if all.ends_with("://"));
            is_query |= end == "?";
            is_value = end == "=" || (is_value && end.is_empty());
            rest = after;
        }
    }
    out
}

pub(super) fn whole(text: &Text) -> Text {
    Text(text.0.iter().map(hide).collect())
}

fn hide(piece: &Piece) -> Piece {
    match piece {
        Piece::Plain(text) if text.chars().count() > 2 || text.contains(char::is_alphanumeric) => {
            Piece::Secret(text.clone())
        }
        Piece::Variable { name, default: Some(default), .. } if !default.is_empty() => {
            Piece::Variable { name: name.clone(), default: None, hides_default: true }
        }
        Piece::Plain(_) | Piece::Secret(_) | Piece::Variable { .. } | Piece::Asked { .. } => piece.clone(),
    }
}

fn names_secret(name: &str) -> bool {
    let name = name.to_lowercase();
    SECRET_WORDS.iter().any(|word| name.contains(word))
}

/// A key, an address with credentials or a query, JSON, or a line of several parts that speaks of a secret.
fn is_suspect(text: &str) -> bool {
    let has_credentials = text.rsplit_once('@').is_some_and(|(before, _)| before.contains(':'));
    let has_query = text.contains("://") && text.contains('?');
    let is_line = text.replace("://", "").contains([' ', ';', '=', ':']);
    looks_random(text)
        || has_credentials
        || has_query
        || text.contains('{')
        || (is_line && names_secret(text))
}

pub(super) fn looks_random(text: &str) -> bool {
    let count = |part: &str, test: fn(&u8) -> bool| part.bytes().filter(test).count();
    let is_random_run = |run: &str| {
        let is_mixed = count(run, u8::is_ascii_uppercase) >= 5 && count(run, u8::is_ascii_lowercase) > 0;
        run.len() >= 24 || (run.len() >= 12 && (count(run, u8::is_ascii_digit) > 0 || is_mixed))
    };
    let is_key = |word: &str| {
        let kinds = [u8::is_ascii_digit, u8::is_ascii_uppercase, u8::is_ascii_lowercase];
        KEY_BEGINNINGS.iter().any(|beginning| word.starts_with(beginning))
            || (word.len() >= 16 && kinds.into_iter().all(|kind| count(word, kind) > 0))
    };
    text.split(|c: char| !c.is_ascii_alphanumeric()).any(is_random_run)
        || text.split(|c: char| !is_in_name(c) && c != '-').any(is_key)
}
