//! Selects the secrets among the values that the gateway supplies to an upstream.
//!
//! It adds to the detector `upstream_secret` what no rule should refuse a call for: the parts of a value, and generated
//! values whose name says nothing.

use base64::prelude::{BASE64_STANDARD, Engine as _};
use only1mcp_domain::model::{Transport, Upstream};
use only1mcp_domain::redact::{CredentialName, looks_generated, name_words};
use serde_json::Value;

use crate::connection_strings::passwords;
use crate::formats::is_uuid;
use crate::upstream_secrets::{
    Candidate, classify, options, path_keys, settings, url_credentials, without_scheme,
};

/// How often a value may be a part of another.
const DEPTH_MAX: usize = 6;
const UNNAMED_BYTES_MIN: usize = 16;
/// A generated value under such a name identifies something, and results repeat it.
const IDENTIFIERS: &str = "account agent app application arn base beta board branch bucket build calendar \
    catalog channel client cluster collection commit company container customer database dataset db \
    deployment digest dir doc document domain drive email endpoint environment file folder group guid hash \
    host hostname id image index instance issuer location merchant model name namespace org organization \
    page parent path portal project property realm ref region release repo resource revision root schema sha \
    sheet shop site space spreadsheet store subscription table tag team tenant url user username uuid \
    version view warehouse workspace zone";
/// Servers that need no key are given values such as `sk-no-key-required`.
const PLACEHOLDERS: [&str; 6] = ["changeme", "dummy", "no", "not", "placeholder", "your"];
const KEY_FILES: [&str; 6] = [".json", ".key", ".p12", ".pem", ".txt", ".yaml"];

pub(crate) fn of_upstream(upstream: &Upstream) -> Vec<String> {
    let mut all = Vec::new();
    for (name, value) in settings(upstream) {
        collect(name, value, DEPTH_MAX, &mut all);
        let is_field =
            |field: &String| field.split_once('.').is_some_and(|(_, own)| own.eq_ignore_ascii_case(name));
        // Secret managers hold regions and hosts too.
        let is_setting = names_identifier(name) && !looks_generated(value) && !is_chosen(value);
        if upstream.handling.resolved_fields.iter().any(is_field) && !is_setting {
            collect("password", value, DEPTH_MAX, &mut all);
        }
    }
    all.extend(upstream.urls().chain(upstream.handling.openapi_url()).flat_map(of_url));
    if let Transport::Stdio { args, .. } = &upstream.transport {
        all.extend(of_addresses(args));
    }
    distinct(all)
}

pub(crate) fn of_setting(name: &str, value: &str) -> Vec<String> {
    let mut all = Vec::new();
    collect(name, value, DEPTH_MAX, &mut all);
    distinct(all)
}

pub(crate) fn of_addresses(addresses: &[String]) -> Vec<String> {
    let secrets = |(name, value): (&str, &str)| {
        if value.starts_with("http") { of_url(value) } else { of_setting(name, value) }
    };
    distinct(options(addresses).flat_map(secrets).collect())
}

/// Returns the secrets of a URL whose path may hold a key, as that of a hosted server or a webhook does.
fn of_url(url: &str) -> Vec<String> {
    let is_id = |key: &str| {
        let before = url.split_once(&format!("/{key}")).and_then(|(before, _)| before.rsplit('/').next());
        before.is_some_and(names_identifier)
    };
    let mut all = of_setting("", url);
    all.extend(path_keys(url).filter(|key| !is_id(key)).map(str::to_owned));
    all
}

fn distinct(mut all: Vec<String>) -> Vec<String> {
    all.sort_unstable();
    all.dedup();
    all
}

fn collect(name: &str, value: &str, depth_left: usize, all: &mut Vec<String>) {
    let Some(depth_left) = depth_left.checked_sub(1) else { return };
    let value = value.trim();
    if value.starts_with('{')
        && let Ok(json) = serde_json::from_str(value)
    {
        return collect_json(name, &json, depth_left, all);
    }
    passwords(value).for_each(|password| add(CredentialName::Password, password, all));
    if value.contains("://") {
        collect_url(name, value, depth_left, all);
        // A connection string has further settings.
        let settings =
            value.split(';').filter_map(|part| part.split_once('=')).filter(|_| value.contains(';'));
        return settings.for_each(|(name, value)| collect(name, value, depth_left, all));
    }
    let token = without_scheme(value);
    let class = classify(name, value)
        .or(is_bearer_id(name).then_some(CredentialName::Ambiguous))
        .or((token != value && !token.contains(' ')).then_some(CredentialName::Token));
    match class {
        Some(_) if names_document(name) => return,
        Some(class) => add(class, token, all),
        None if names_identifier(name) => {}
        None if is_generated(value) => add(CredentialName::Ambiguous, value, all),
        None if is_chosen(value) => add(CredentialName::Password, value, all),
        None => {}
    }
    if token != value
        && let Ok(Ok(pair)) = BASE64_STANDARD.decode(token).map(String::from_utf8)
    {
        collect_user(&pair, all);
    }
    // Cookies, connection strings and lists of headers name their parts, and `USER:KEY` does not.
    let is_key_file = token.starts_with("-----");
    for part in token.split([';', ',', '&', '\n']).filter(|_| !is_key_file) {
        match part.trim_end_matches('=').split_once(['=', ':']) {
            // What follows is a host and a database.
            Some(_) if passwords(part).next().is_some() && part.contains('@') => {}
            Some((inner, _)) => {
                let rest = part.get(inner.len() + 1..).unwrap_or_default().trim_matches(['"', '\'', ' ']);
                let is_named = class.is_none() || classify(inner, rest).is_some() || names_identifier(inner);
                collect(if is_named { inner } else { "key" }, rest, depth_left, all);
            }
            None if class.is_some() => {
                part.split_whitespace().for_each(|word| add(CredentialName::Ambiguous, word, all));
            }
            None => {}
        }
    }
}

fn collect_json(name: &str, value: &Value, depth_left: usize, all: &mut Vec<String>) {
    match value {
        Value::String(text) => collect(name, text, depth_left, all),
        Value::Array(elements) => {
            elements.iter().for_each(|element| collect_json(name, element, depth_left, all))
        }
        Value::Object(members) => {
            members.iter().for_each(|(name, member)| collect_json(name, member, depth_left, all))
        }
        Value::Null | Value::Bool(_) | Value::Number(_) => {}
    }
}

fn collect_url(name: &str, url: &str, depth_left: usize, all: &mut Vec<String>) {
    for (class, value) in url_credentials(url) {
        add(class, &percent_decoded(value), all);
    }
    let (address, query) = url.split_once('?').unwrap_or((url, ""));
    if let Some((user, _)) = address.split('/').nth(2).and_then(|authority| authority.rsplit_once('@')) {
        collect_user(&percent_decoded(user), all);
    }
    for (name, value) in query.split('&').filter_map(|parameter| parameter.split_once('=')) {
        collect(name, &percent_decoded(value), depth_left, all);
    }
    if CredentialName::of(name).is_some() || name.to_ascii_lowercase().contains("hook") {
        all.extend(path_keys(url).map(str::to_owned));
    }
}

/// Some APIs take their key as the user's name, with no password.
fn collect_user(pair: &str, all: &mut Vec<String>) {
    let (user, password) = pair.split_once(':').unwrap_or((pair, ""));
    let count = all.len();
    if user != password {
        add(CredentialName::Password, password, all);
    }
    if all.len() == count && is_generated(user) {
        all.push(user.to_owned());
    }
}

fn add(class: CredentialName, value: &str, all: &mut Vec<String>) {
    let is_placeholder = !value.contains(char::is_numeric)
        && !looks_generated(value)
        && value.split(['-', '_', ' ']).any(|word| PLACEHOLDERS.contains(&word));
    // A directory such as `/tmp/a1b2c3d4` can look generated.
    let directory = value.strip_prefix('/').and_then(|path| path.split_once('/')).map(|(first, _)| first);
    let is_path = directory.is_some_and(|first| first.len() > 2 && first.chars().all(char::is_lowercase))
        || KEY_FILES.iter().any(|extension| value.ends_with(extension));
    // `billing-db-credentials` says where a secret is kept.
    let is_location = ["-credentials", "-creds", "-secrets"].iter().any(|ending| value.ends_with(ending));
    let is_name = (class == CredentialName::Ambiguous || is_location) && is_resource_name(value);
    if (Candidate { name: "", class, value }).is_searched() && !(is_placeholder || is_path || is_name) {
        all.push(value.to_owned());
    }
}

fn names_identifier(name: &str) -> bool {
    let words = name_words(name);
    let is_identifier = |last: &String| {
        IDENTIFIERS.split(' ').any(|word| word == last || Some(word) == last.strip_suffix('s'))
    };
    (words.last().is_some_and(is_identifier) || words.iter().any(|word| word == "id")) && !is_bearer_id(name)
}

/// Whether the name is that of a key which is part of a document's address, such as `FIGMA_FILE_KEY`.
fn names_document(name: &str) -> bool {
    let is_document =
        |word: &str| ["board", "doc", "document", "file", "sheet", "spreadsheet"].contains(&word);
    matches!(name_words(name).as_slice(), [.., noun, last] if last == "key" && is_document(noun))
}

/// Whether the name is that of an id which grants access, such as `VAULT_SECRET_ID` or `JSESSIONID`.
fn is_bearer_id(name: &str) -> bool {
    let joined = name_words(name).concat();
    ["secretid", "session", "sessionid", "sessid"].iter().any(|ending| joined.ends_with(ending))
}

/// Whether a value consists of a word and other short parts, as `orders-prod-7d9f8b6c5-x2k4j` does.
fn is_resource_name(value: &str) -> bool {
    let parts = || value.split(['-', '_', '.']);
    let is_word = |part: &str| part.len() > 3 && part.chars().all(char::is_alphabetic);
    let has_one_case = !(value.contains(char::is_lowercase) && value.contains(char::is_uppercase));
    has_one_case
        && !is_uuid(value)
        && parts().any(is_word)
        && parts().all(|part| part.len() < UNNAMED_BYTES_MIN)
}

/// Whether a value has the digits and symbols that rules for passwords demand.
fn is_chosen(value: &str) -> bool {
    value.contains(['!', '#', '$', '%', '^'])
        && value.contains(char::is_numeric)
        && value.contains(char::is_alphabetic)
        && !value.contains([' ', '/', '.', ':'])
}

/// Whether a value is a secret by its form alone.
fn is_generated(value: &str) -> bool {
    let consists_of = |symbols: &str| {
        value.trim_end_matches('=').chars().all(|c| c.is_ascii_alphanumeric() || symbols.contains(c))
    };
    let is_base64 = consists_of("+/") && !value.starts_with('/') && value.len().is_multiple_of(4);
    value.len() >= UNNAMED_BYTES_MIN
        && (is_base64 || consists_of(if value.starts_with("eyJ") { "-_." } else { "-_+~" }))
        && !is_uuid(value)
        && looks_generated(value)
        && CredentialName::Ambiguous.is_distinctive(value)
}

fn percent_decoded(text: &str) -> String {
    percent_encoding::percent_decode_str(text).decode_utf8_lossy().into_owned()
}
