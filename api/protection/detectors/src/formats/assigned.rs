//! Finds passwords and keys that have no format, by the name to which they are assigned.

use std::ops::Range;

use only1mcp_domain::redact::{CredentialName, looks_generated, name_words};

use super::assignment::{NAME_BYTES_MAX, Notation, name_around, quoted_length, value_of};
use super::checks::{has_random_case, is_literal_password, is_mixed, is_random};
use super::defaults;
use super::samples::{is_sample, is_word, mentions_credential};

/// Every name of a credential contains one of these.
pub(super) const KEYWORDS: [&str; 7] = ["pass", "pwd", "_pw", "secret", "token", "key", "credential"];
/// A token or key with one of these in its name is public, names a stored secret, or is a cursor that an agent must send back.
const PUBLIC_WORDS: [&str; 32] = [
    "cache",
    "cancellation",
    "change",
    "continuation",
    "continue",
    "csrf",
    "cursor",
    "dedup",
    "delta",
    "existing",
    "gpg",
    "pull",
    "idempotency",
    "lock",
    "next",
    "object",
    "page",
    "pagination",
    "paging",
    "partition",
    "prev",
    "previous",
    "progress",
    "pub",
    "public",
    "publishable",
    "request",
    "resume",
    "scroll",
    "skip",
    "sync",
    "xsrf",
];
const PASSWORD_BYTES_MIN: usize = 6;
const WORDS_BYTES_MIN: usize = 8;
/// A longer value is not searched for further assignments, so that no byte is read often.
const REREAD_BYTES_MAX: usize = 128;

/// Returns the secret of the name that has a keyword at `keyword`. Moves `until` past what it has read.
/// Adds `keyword` to `labels` if the value may stand elsewhere.
pub(super) fn at(
    text: &[u8],
    keyword: usize,
    until: &mut usize,
    labels: &mut Vec<usize>,
) -> Option<Range<usize>> {
    let name = name_around(text, keyword);
    *until = name.end;
    let read = |range: &Range<usize>| str::from_utf8(text.get(range.clone())?).ok();
    if let Some((variable, value)) = name.start.checked_sub(2).and_then(|start| defaults::at(text, start)) {
        return is_secret(read(&variable)?, read(&value)?, Notation::Literal).then_some(value);
    }
    if !may_be_credential(text, &name) {
        return None;
    }
    let assigned = value_of(text, &name)
        .filter(|(value, _)| value.len() > REREAD_BYTES_MAX || !is_container(text, value));
    // A short value can be the mark of a YAML block, and one after a bar can be the next column's header.
    let is_open = assigned.as_ref().is_none_or(|(value, _)| {
        value.len() <= 2
            || is_caption(text, &name)
            || has_property(text, value)
            || is_container(text, value)
            || text.get(name.end..value.start).is_some_and(|gap| gap.contains(&b'|'))
    });
    if is_open && is_label(text, &name) {
        labels.push(keyword);
    }
    let (value, notation) = assigned?;
    if let Some(default) = secret_default(read(&name)?, text, value.start) {
        *until = value.end;
        return Some(default);
    }
    let is_found = is_secret(read(&name)?, read(&value)?, notation);
    if is_found || value.len() > REREAD_BYTES_MAX {
        *until = value.end;
    }
    is_found.then_some(value)
}

/// Returns the new value in a change such as `"old" -> "new"`.
pub(super) fn successor(text: &[u8], old: &Range<usize>) -> Option<Range<usize>> {
    let [quote @ (b'"' | b'\''), b' ', b'-' | b'=', b'>', b' ', rest @ ..] = text.get(old.end..)? else {
        return None;
    };
    let content = rest.strip_prefix(&[*quote])?;
    let (start, length) = (text.len() - content.len(), quoted_length(content, *quote));
    is_literal_password(content.get(..length)?).then_some(start..start + length)
}

/// Whether the value opens an object or a list of strings, whose members the name labels.
fn is_container(text: &[u8], value: &Range<usize>) -> bool {
    let (before, rest) = text.split_at_checked(value.start).unwrap_or_default();
    let has_bare_key = text.get(value.clone()).is_some_and(|word| matches!(word, [b'{', .., b':']));
    let opens = matches!(rest, [b'{' | b'[', b'"' | b'\'', ..] | [b'[', b'{' | b'[', b'"' | b'\'', ..]);
    matches!(before.last(), Some(b':' | b' ')) && (opens || has_bare_key || rest.starts_with(b"[null,"))
}

/// Whether the name and its colon end a string, as in `textbox "Password:" [ref=e3]`.
fn is_caption(text: &[u8], name: &Range<usize>) -> bool {
    matches!(text.get(name.end..), Some([b':', b'"', b' ' | b':', ..]))
}

/// Whether the value is an anchor or a tag of YAML, and not a reference in a list of parameters.
fn has_property(text: &[u8], value: &Range<usize>) -> bool {
    matches!(text.get(value.start), Some(b'&' | b'!'))
        && text.get(value.end).is_some_and(u8::is_ascii_whitespace)
}

/// Returns the default of the variable at `start`, if it is a secret under `name`.
pub(super) fn secret_default(name: &str, text: &[u8], start: usize) -> Option<Range<usize>> {
    let (_, value) = defaults::at(text, start)?;
    is_secret(name, str::from_utf8(text.get(value.clone())?).ok()?, Notation::Literal).then_some(value)
}

/// Rules out the most frequent names cheaply, such as `key`, `keyword` and `max_tokens`.
fn may_be_credential(text: &[u8], name: &Range<usize>) -> bool {
    let (head, name) = (text.get(..name.end).unwrap_or_default(), text.get(name.clone()).unwrap_or_default());
    let ends_with = |ending: &&str| {
        head.get(head.len().saturating_sub(ending.len())..)
            .is_some_and(|end| end.eq_ignore_ascii_case(ending.as_bytes()))
    };
    if name.eq_ignore_ascii_case(b"key") {
        return ["api key", "secret key", "access key"].iter().any(ends_with);
    }
    !["keys", "keyword", "words", "tokens", "ed", "ing", "er", "id", "."].iter().any(ends_with)
}

/// Whether a name of a credential ends where a cell, a string or a tag can.
fn is_label(text: &[u8], name: &Range<usize>) -> bool {
    let ends = match text.get(name.end..).unwrap_or_default() {
        [b' ', next, ..] => {
            !next.is_ascii_lowercase() || text.get(..name.start).is_some_and(|before| before.ends_with(b"<"))
        }
        [b':', b':', ..] | [] => false,
        [next, ..] => b"\"'`,;:|<>)\t\r\n".contains(next),
    };
    // With the word before it, as in `API key`.
    let words = text.get(name.start.saturating_sub("secret ".len())..name.end).unwrap_or_default();
    ends && name.len() <= NAME_BYTES_MAX
        && CredentialName::of(&String::from_utf8_lossy(words))
            .is_some_and(|class| class != CredentialName::Ambiguous)
}

pub(super) fn is_secret(name: &str, value: &str, notation: Notation) -> bool {
    let is_bare = matches!(notation, Notation::Line | Notation::Inline);
    if value.len() < PASSWORD_BYTES_MIN
        || name.len() > NAME_BYTES_MAX
        || value.starts_with("\\x")
        || (is_bare && is_expression(value))
        || (notation == Notation::Inline && !is_mixed(value.as_bytes()) && !is_random(value.as_bytes()))
    {
        return false;
    }
    let Some(class) = CredentialName::of(name) else { return false };
    let words = name_words(name);
    let is_variable = words.len() > 1 && !name.contains(char::is_lowercase);
    let is_public =
        || words.iter().any(|word| PUBLIC_WORDS.contains(&word.as_str())) || value.starts_with("0x");
    let has = |noun: &str| words.iter().any(|word| word == noun);
    let fits = match class {
        // The result of a test, or a compiler's pass.
        CredentialName::Password if has("pass") && !is_variable => {
            name != "PASS" && is_mixed(value.as_bytes()) && !value.contains(' ')
        }
        CredentialName::Password => is_chosen(value, notation, is_variable),
        _ if is_public() || (name == "secret" && is_resource_name(value)) => false,
        CredentialName::Token if is_variable && notation == Notation::Setting => {
            is_chosen(value, notation, true)
        }
        CredentialName::Token => {
            let is_specific = has("secret")
                || has("apikey")
                || (words.len() > 1 && (is_variable || has("api") || has("auth") || has("access")));
            // Under the name `secret` alone, words are the name of a secret.
            let is_no_name =
                is_mixed(value.as_bytes()) || (words.len() > 1 && value.matches('-').count() > 1);
            let is_one_word = value.is_ascii() && !value.contains(' ');
            is_random(value.as_bytes())
                || (is_specific && is_no_name && is_one_word && is_chosen(value, notation, false))
        }
        CredentialName::Ambiguous => {
            is_variable
                && notation == Notation::Setting
                && name.ends_with("_KEY")
                && is_random(value.as_bytes())
        }
    };
    fits && !is_location(value) && !is_sample(value) && !is_declaration(value)
}

/// Whether the value is one or two words with a year or a version, as in `shop-db-v2`.
fn is_resource_name(value: &str) -> bool {
    value.rsplit_once('-').is_some_and(|(words, number)| {
        number.len() <= 4
            && number.trim_start_matches('v').parse::<u16>().is_ok()
            && words.split('-').count() <= 2
            && words.split('-').all(is_word)
    })
}

/// Whether the value is the type of a column or the version of a package.
fn is_declaration(value: &str) -> bool {
    let is_number = |part: &str| part.parse::<u16>().is_ok();
    if let Some((name, size)) = value.strip_suffix(')').and_then(|value| value.split_once('(')) {
        let types =
            ["char", "nchar", "varchar", "nvarchar", "varchar2", "binary", "varbinary", "character varying"];
        return is_number(size) && types.iter().any(|one| one.eq_ignore_ascii_case(name));
    }
    let (release, stage) = value.split_once('-').unwrap_or((value, ""));
    let mut numbers = release.trim_start_matches(['^', '~', '>', '=']).split('.');
    matches!(
        stage.trim_end_matches(|c: char| c.is_ascii_digit() || c == '.'),
        "" | "alpha" | "beta" | "rc" | "next"
    ) && numbers.clone().count() == 3
        && numbers.all(|part| part.len() <= 2 && is_number(part))
}

/// Whether the value can be a password that a person chose. The less certain the notation, the less it may resemble words.
fn is_chosen(value: &str, notation: Notation, is_variable: bool) -> bool {
    if value.contains(['\n', '\t'])
        || value.trim() != value
        || !value.contains(|c: char| c.is_ascii_alphanumeric())
    {
        return false;
    }
    if notation == Notation::Setting {
        return is_variable || !mentions_credential(value);
    }
    let has_digit = value.contains(|c: char| c.is_ascii_digit());
    if mentions_credential(value) && !(has_digit && (is_variable || notation == Notation::Literal)) {
        return false;
    }
    let is_lowercase =
        value.bytes().all(|byte| byte.is_ascii_lowercase() || byte.is_ascii_digit() || b" -".contains(&byte));
    if value.contains(' ') {
        let is_prose = value
            .split(' ')
            .any(|word| matches!(word, "a" | "be" | "for" | "is" | "not" | "of" | "the" | "to"));
        return looks_generated(value)
            || ((is_lowercase || has_digit) && !is_prose && value.split(' ').count() > 2);
    }
    has_digit
        || value.contains(|c| "!@#$%^&*+".contains(c))
        || has_random_case(value.as_bytes())
        || is_random(value.as_bytes())
        || (value.len() >= WORDS_BYTES_MIN
            && (is_lowercase
                || (notation == Notation::Literal && (is_variable || name_words(value).len() > 2))))
}

/// Whether unquoted text reads as source code: names with the punctuation of calls, paths and types.
fn is_expression(value: &str) -> bool {
    let is_constant = value.contains('_')
        && !value.contains(char::is_lowercase)
        && !looks_generated(value)
        && !value.ends_with(char::is_numeric);
    // Types such as `Ed25519PrivateKey` look generated.
    let is_type = ["PrivateKey", "SigningKey", "SecretKey"].iter().any(|word| value.contains(word))
        || ["Key", "Token"].iter().any(|word| value.ends_with(word));
    if is_constant || is_type || value.contains(":`") || is_member_or_struct(value) {
        return true;
    }
    let is_code = |byte: u8| byte.is_ascii_alphanumeric() || b"_.:()[]{}<>&*,;?!'\"=-|/".contains(&byte);
    let is_name = |run: &str| {
        let stem = run.trim_end_matches(|c: char| c.is_ascii_digit());
        !looks_generated(run) && (run.len() > WORDS_BYTES_MIN || !stem.contains(|c: char| c.is_ascii_digit()))
    };
    let code = value.split(['"', '\'']).next().unwrap_or_default();
    let has_syntax = value.contains(['(', '[', '<', '{'])
        || value.contains("::")
        || value.contains("->")
        || value.starts_with(['&', '*', '!']);
    let is_path = value.contains(['.', '_']) && value.bytes().filter(u8::is_ascii_digit).count() < 2;
    (has_syntax || is_path)
        && code.bytes().all(is_code)
        && code.split(|c: char| !c.is_ascii_alphanumeric()).all(is_name)
}

/// Whether the value reads a credential from a member, or opens a struct. Such names can have digits, as in `cfg.S3.Secret`.
fn is_member_or_struct(value: &str) -> bool {
    let Some((path, last)) = value.rsplit_once('.') else { return false };
    let is_path = path.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"_.?&()".contains(&byte));
    let is_struct = last.strip_suffix('{').is_some_and(|name| name.starts_with(char::is_uppercase));
    is_path && (is_struct || mentions_credential(last))
}

/// Whether the value says where a secret is kept, or which one was used.
fn is_location(value: &str) -> bool {
    let is_path = ["/", "./", "../", "~/"].iter().any(|start| value.starts_with(start))
        || value.get(1..3) == Some(":\\");
    value.contains("://")
        || value.starts_with("arn:")
        || value.starts_with("urn:")
        || value.ends_with("/aws4_request")
        || (is_path && !looks_generated(value))
}
