//! Tells the matches that are almost certainly live secrets from stock logins, test values and published examples.

use std::ops::Range;

use only1mcp_content::Base64;
use only1mcp_domain::model::Detector;
use only1mcp_domain::redact::{looks_generated, name_words};

use super::assignment::NAME_BYTES_MAX;
use super::checks::{has_random_case, is_base64, is_mixed};

/// Parts of keys that vendors print in their documentation, or build into their emulators: Stripe, GitHub and Azure.
const PUBLISHED: [&str; 5] = ["4eC39HqLyjWD", "BQokikJOvBiI", "16C7e42F292c", "Eby8vdM02xNO", "C2y6yDjf5/R+"];
/// Claims of the tokens in tutorials, and of Supabase's local stack.
const PUBLISHED_CLAIMS: [&str; 2] = ["John Doe", "supabase-demo"];
/// The name of a page cursor, or one of its claims, has one of these words.
const PAGING: &str = "after before bookmark continuation continue cursor last marker next offset page pagination \
    paging pos position prev previous rank skip start";
/// A token with such a claim stands for somebody or grants something, whatever it is called.
const ACCESS_CLAIMS: &str =
    "admin azp email login permissions role roles scope scopes scp sub uid upn user username";
/// The start of 2026. A token that expired before then is a fixture. Units: seconds since 1970.
const EXPIRED_BEFORE: u64 = 1_767_225_600;
/// People put these into the values that they make up.
const MADE_UP: [&str; 9] = ["test", "fake", "dummy", "mock", "sample", "demo", "invalid", "12345", "abcde"];
/// Likewise for passwords, where they are often spelled with digits, as in `S3cret`.
const MADE_UP_PASSWORDS: [&str; 8] =
    ["secret", "secure", "strong", "token", "passw", "change", "local", "admin"];
/// A token with one of these words in its name grants access.
const GRANTING: &str = "access account admin api app auth authentication authorization bearer bot deploy \
    github gitlab id jwt oauth personal private refresh registry root secret security service session user vault";
/// Signed and shared links have these parameters. They open one file or meeting, and are made to be passed on.
const LINK_PARAMETERS: [&str; 5] = ["passcode", "pwd", "sig", "token", "x-amz-security-token"];
/// These name the key that has signed a link, without its secret part.
const AWS_LINK_PARAMETERS: [&str; 2] = ["awsaccesskeyid", "x-amz-credential"];
const LINK_BYTES_MAX: usize = 4_096;
const GENERATED_BYTES_MIN: usize = 10;
const CHOSEN_BYTES_MIN: usize = 8;
/// The longest part of a value whose characters are examined.
const EXAMINED_BYTES_MAX: usize = 128;
const KEY_LINE_BYTES_MIN: usize = 40;

/// Whether the match of a built-in detector at `range` is almost certainly a live secret. `label` is empty, unless the
/// value's name stands outside of `text`.
pub(crate) fn is_live(detector: Detector, label: &str, text: &str, range: &Range<usize>) -> bool {
    let Some(whole) = text.get(range.clone()) else { return true };
    let value = whole.get(..whole.floor_char_boundary(EXAMINED_BYTES_MAX)).unwrap_or_default();
    let before = text.get(..range.start).unwrap_or_default();
    let lead = if label.is_empty() { before } else { label };
    match detector {
        Detector::VendorKey | Detector::AssignedSecret
            if is_publishable(value, text.get(range.end..).unwrap_or_default()) =>
        {
            false
        }
        Detector::VendorKey | Detector::AssignedSecret if is_link_parameter(before, &AWS_LINK_PARAMETERS) => {
            false
        }
        Detector::AssignedSecret | Detector::AuthorizationHeader | Detector::Jwt
            if is_link_parameter(before, &LINK_PARAMETERS) =>
        {
            false
        }
        Detector::VendorKey | Detector::GatewayKey => !is_made_up_key(value),
        Detector::PrivateKey => !whole.starts_with("-----BEGIN") || has_random_line(whole),
        Detector::Jwt => is_live_token(whole, lead),
        Detector::UrlPassword => {
            let value = &without_escapes(value);
            is_generated(value) || (is_chosen(value) && is_remote(text.get(range.end..).unwrap_or_default()))
        }
        Detector::AssignedSecret if names_a_handle(lead) => false,
        Detector::AssignedSecret if is_call(before, text.get(range.start..).unwrap_or_default()) => false,
        // Outside of a file of variables, most are the ids of tests.
        Detector::AssignedSecret if is_uuid(value) => before.ends_with('=') && is_generated(value),
        Detector::AuthorizationHeader | Detector::AssignedSecret => match Base64::of(value) {
            Some(encoded) => is_generated(encoded.text.trim_end().rsplit(':').next().unwrap_or_default()),
            None if value.starts_with("eyJ") => is_live_token(whole, lead),
            None => is_generated(value),
        },
        Detector::UpstreamSecret
        | Detector::PaymentCard
        | Detector::Iban
        | Detector::UsSsn
        | Detector::MedicalRecordNumber
        | Detector::HealthPlanNumber => true,
    }
}

/// Whether an unquoted value is a call or an index, such as `utf8ToBytes(text)`, whose name can look generated.
fn is_call(before: &str, from_value: &str) -> bool {
    let near = from_value.get(..from_value.floor_char_boundary(EXAMINED_BYTES_MAX)).unwrap_or_default();
    let line = near.lines().next().unwrap_or_default().trim_end();
    let rest = line.trim_start_matches(|one: char| one.is_ascii_alphanumeric() || "_.:".contains(one));
    let is_closed = |[open, close]: [char; 2]| {
        rest.starts_with(open) && (rest.contains(close) || rest.ends_with([open, '{', ',']))
    };
    !before.ends_with(['"', '\'', '`']) && [['(', ')'], ['[', ']']].into_iter().any(is_closed)
}

/// Whether the key is one that web pages carry: Mapbox's, Stripe's, or that of a Firebase configuration.
fn is_publishable(key: &str, rest: &str) -> bool {
    let rest = rest.get(..rest.floor_char_boundary(EXAMINED_BYTES_MAX)).unwrap_or_default();
    ["pk.eyJ", "pk_live_"].iter().any(|start| key.starts_with(start))
        || (key.starts_with("AIza") && rest.contains(".firebaseapp.com"))
}

/// Whether `lead` ends with `NAME=` in the query of a web address, for one of `names`.
fn is_link_parameter(lead: &str, names: &[&str]) -> bool {
    let lead =
        lead.get(lead.ceil_char_boundary(lead.len().saturating_sub(LINK_BYTES_MAX))..).unwrap_or_default();
    let Some((link, name)) = lead.strip_suffix('=').and_then(|lead| lead.rsplit_once(['?', '&'])) else {
        return false;
    };
    names.iter().any(|one| name.trim_start_matches("amp;").eq_ignore_ascii_case(one))
        && link.rsplit(char::is_whitespace).next().is_some_and(|link| link.contains("https://"))
}

/// Returns the name with which `lead` ends.
fn last_name(lead: &str) -> &str {
    let is_gap = |one: char| !one.is_ascii_alphanumeric();
    let lead =
        lead.get(lead.ceil_char_boundary(lead.len().saturating_sub(NAME_BYTES_MAX))..).unwrap_or_default();
    let lead = lead.trim_end_matches(is_gap).trim_end_matches(" value").trim_end_matches(is_gap);
    lead.rsplit(|one| is_gap(one) && !"_-".contains(one)).next().unwrap_or_default()
}

/// Whether `lead` ends with a name such as `uploadToken`, whose value an agent has to pass on. `JIRA_TOKEN` is not one.
fn names_a_handle(lead: &str) -> bool {
    let name = last_name(lead);
    let words = name_words(name);
    let [qualifiers @ .., last] = words.as_slice() else { return false };
    last == "token"
        && !qualifiers.is_empty()
        && name.contains(char::is_lowercase)
        && !qualifiers.iter().any(|word| GRANTING.split(' ').any(|one| one == word))
}

fn looks_random(value: &[u8]) -> bool {
    looks_generated(value) || has_random_case(value)
}

fn has_made_up_word(value: &str) -> bool {
    let lower = value.to_ascii_lowercase();
    MADE_UP.iter().any(|word| lower.contains(word))
}

fn is_made_up_password(value: &str) -> bool {
    let letter = |one: char| match one {
        '4' | '@' => 'a',
        '3' => 'e',
        '1' => 'i',
        '0' => 'o',
        '5' | '$' => 's',
        other => other.to_ascii_lowercase(),
    };
    let letters: String = value.chars().map(letter).collect();
    has_made_up_word(value) || MADE_UP_PASSWORDS.iter().any(|word| letters.contains(word))
}

fn is_published(value: &str) -> bool {
    PUBLISHED.iter().any(|part| value.contains(part))
}

/// A real key can have few digits, so only words count against one that does not look random.
fn is_made_up_key(key: &str) -> bool {
    let has_words = has_made_up_word(key) || key.matches(['-', '_']).count() > 3;
    is_published(key) || is_patterned(key.as_bytes()) || (has_words && !looks_random(key.as_bytes()))
}

/// Whether most bytes follow from earlier ones, as in `abcdef123456`, `a1b2c3d4` and `deadbeefdeadbeef`.
fn is_patterned(value: &[u8]) -> bool {
    let is_predictable = |end: &usize| {
        let head = value.get(..=*end).unwrap_or_default();
        let follows = |earlier: &u8, later: &u8| {
            later.to_ascii_lowercase().wrapping_sub(earlier.to_ascii_lowercase()) <= 1
        };
        match head {
            [.., a, b, c] if follows(a, b) && follows(b, c) => true,
            [before @ .., a, b, c, d] => {
                (follows(a, c) && follows(b, d)) || before.windows(4).any(|seen| seen == [*a, *b, *c, *d])
            }
            _ => false,
        }
    };
    2 * (0..value.len()).filter(is_predictable).count() >= value.len()
}

/// Source code that names both marks of a key can have a long path or name between them.
fn has_random_line(block: &str) -> bool {
    let mut runs = block.as_bytes().split(|byte| !is_base64(byte));
    runs.any(|run| run.len() >= KEY_LINE_BYTES_MIN && looks_random(run))
}

/// Whether a JWT is neither a sample nor signed data, such as a page cursor. `lead` ends with its name, if it has one.
fn is_live_token(token: &str, lead: &str) -> bool {
    let Some(claims) = token.split('.').nth(1).and_then(Base64::of) else { return true };
    let expiry = claims.text.split_once("\"exp\":").and_then(|(_, rest)| {
        rest.trim_start().split(|c: char| !c.is_ascii_digit()).next()?.parse::<u64>().ok()
    });
    let is_sample = expiry.is_some_and(|expiry| expiry < EXPIRED_BEFORE)
        || PUBLISHED_CLAIMS.iter().any(|claim| claims.text.contains(claim));
    let Ok(claims) = serde_json::from_str::<serde_json::Map<_, _>>(&claims.text) else { return !is_sample };
    let has =
        |name: &str, list: &str| name_words(name).iter().any(|word| list.split(' ').any(|one| one == word));
    let is_paging = has(last_name(lead), PAGING) || claims.keys().any(|claim| has(claim, PAGING));
    let is_cursor = is_paging && !claims.keys().any(|claim| has(claim, ACCESS_CLAIMS));
    !is_sample && !is_cursor
}

/// Whether a generator made the value, rather than a person or a programmer.
fn is_generated(value: &str) -> bool {
    let is_hash = ["$2a$", "$2b$", "$2y$", "$argon2", "$pbkdf2", "pbkdf2_"]
        .iter()
        .any(|start| value.starts_with(start));
    let without_symbols: Vec<u8> = value.bytes().filter(|byte| !b"!#$%&*+@^".contains(byte)).collect();
    value.len() >= GENERATED_BYTES_MIN
        && value.bytes().all(|byte| byte.is_ascii_graphic())
        && looks_random(&without_symbols)
        && !(is_hash || is_published(value) || is_made_up_password(value))
        && !(is_patterned(value.as_bytes()) || is_worded(value))
}

/// Whether the value is mostly pronounceable words, as names in source code are.
fn is_worded(value: &str) -> bool {
    let is_word = |part: &&[u8]| {
        let mut consonants = part.split(|byte| b"aeiouy".contains(&byte.to_ascii_lowercase()));
        part.len() > 3 && !part.iter().all(u8::is_ascii_hexdigit) && consonants.all(|run| run.len() <= 3)
    };
    let parts =
        value.as_bytes().chunk_by(|left, right| left.is_ascii_alphabetic() && right.is_ascii_lowercase());
    5 * parts.filter(is_word).map(<[u8]>::len).sum::<usize>() > 3 * value.len()
}

pub(crate) fn is_uuid(value: &str) -> bool {
    value.split('-').map(str::len).eq([8, 4, 4, 4, 12])
}

/// Replaces percent-encoded symbols, whose digits would look random.
fn without_escapes(password: &str) -> String {
    let mut parts = password.split('%');
    let first = parts.next().unwrap_or_default().to_owned();
    parts.fold(first, |all, part| all + "%" + part.get(2..).unwrap_or_default())
}

/// Whether a person can have chosen the password for real use.
fn is_chosen(password: &str) -> bool {
    password.len() >= CHOSEN_BYTES_MIN
        && is_mixed(password.as_bytes())
        && !password.contains("123")
        && !is_made_up_password(password)
}

/// Whether the text after a URL's password names a host outside of a developer's machine and of examples.
fn is_remote(rest: &str) -> bool {
    let rest = rest.strip_prefix('@').unwrap_or(rest);
    let host =
        rest.split(|c: char| !c.is_ascii_alphanumeric() && !".-".contains(c)).next().unwrap_or_default();
    host.contains('.')
        && !["127.", "0.0.0.0", "local", "docker", "example"].iter().any(|part| host.contains(part))
}
