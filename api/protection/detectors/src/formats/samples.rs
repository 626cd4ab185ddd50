//! Recognizes what documentation, templates and masks write in place of a secret.

use only1mcp_domain::redact::{looks_generated, name_words};

use super::checks::has_random_case;

const MARKS: [&str; 9] = ["masked:", "redacted", "example", "placeholder", "xxxxx", "***", "...", "…", "••"];
/// A value that consists of these words alone is a sample. Of two that start alike, the longer comes first.
const WORDS: [&str; 44] = [
    "access",
    "api",
    "auth",
    "bar",
    "bearer",
    "change",
    "client",
    "database",
    "db",
    "dummy",
    "empty",
    "enter",
    "fake",
    "false",
    "foo",
    "goes",
    "here",
    "hidden",
    "insert",
    "key",
    "me",
    "my",
    "new",
    "none",
    "null",
    "old",
    "optional",
    "passphrase",
    "password",
    "passwd",
    "pass",
    "pwd",
    "replace",
    "required",
    "sample",
    "secret",
    "some",
    "string",
    "test",
    "todo",
    "token",
    "true",
    "undefined",
    "user",
];

pub(super) fn is_sample(value: &str) -> bool {
    let lower = value.to_ascii_lowercase();
    let is_instruction = lower.starts_with("your-")
        || lower.starts_with("your_")
        || lower.starts_with("your") && !value.contains(|c: char| c.is_ascii_digit());
    is_instruction
        || is_variable(value)
        || MARKS.iter().any(|mark| lower.contains(mark))
        || lower.split([' ', '_', '-', '.']).all(has_only_sample_words)
}

/// Whether the text is short, lowercase and pronounceable.
pub(crate) fn is_word(text: &str) -> bool {
    text.len() <= 14
        && text.bytes().all(|byte| byte.is_ascii_lowercase())
        && text.split(['a', 'e', 'i', 'o', 'u', 'y']).all(|consonants| consonants.len() <= 4)
}

fn has_only_sample_words(mut text: &str) -> bool {
    while let Some(rest) = WORDS.iter().find_map(|word| text.strip_prefix(word)) {
        text = rest;
    }
    text.bytes().all(|byte| byte == b'x')
}

/// A generated password can start with `$` or `%` too, so the rest must read as a name.
fn is_variable(value: &str) -> bool {
    let is_name = |name: &str| {
        let is_one_case = !name.contains(char::is_lowercase) || !name.contains(char::is_uppercase);
        name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"_-.: ".contains(&byte))
            && (is_one_case || !name.contains(char::is_numeric))
            && !looks_generated(name)
    };
    let is_enclosed = [("{", "}"), ("<", ">"), ("[", "]"), ("%", "%"), ("(", ")"), ("__", "__")]
        .iter()
        .filter_map(|(open, close)| value.strip_prefix(open)?.strip_suffix(close))
        .any(is_name);
    let is_template = ["${", "$(", "{{", "#{", "%(", "%{", "<%"].iter().any(|open| value.contains(open));
    let is_constant =
        value.contains('_') && value.bytes().all(|byte| byte.is_ascii_uppercase() || byte == b'_');
    is_enclosed
        || (value.starts_with("${") && value.ends_with('}'))
        || (value.starts_with('{') && value.ends_with(")}"))
        || is_constant
        || (is_template && !looks_generated(value) && !has_random_case(value.as_bytes()))
        || value.strip_prefix('$').is_some_and(is_name)
}

/// Whether the value speaks of a credential, as `proxy_password` and `Wrong password` do.
pub(crate) fn mentions_credential(value: &str) -> bool {
    let is_noun = |word: &String| {
        matches!(word.as_str(), "pass" | "pw" | "key" | "secret" | "secrets" | "credential" | "credentials")
            || ["passw", "passphrase", "pwd", "token"].iter().any(|noun| word.contains(noun))
    };
    // `password2` is a variable, and `MyPassword2` is a password.
    let stem =
        if value.contains(char::is_uppercase) { value } else { value.trim_end_matches(['1', '2', '3']) };
    stem.bytes().all(|byte| byte.is_ascii_alphabetic() || b" _-.:/@".contains(&byte))
        && name_words(stem).iter().any(is_noun)
}
