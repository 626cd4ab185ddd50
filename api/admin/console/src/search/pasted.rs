//! Finds the id in what people paste: a quoted value, a link, a refusal or a receipt.

use only1mcp_domain::ledger::LimitId;

use crate::params::decode_segment;

/// The hex digits of the id of a call, a decision, a request or a session.
const ID_DIGITS: usize = 32;

/// Returns the id that `text` stands for, or else `text`.
pub(super) fn id_in(text: &str, tenant: &str) -> String {
    let text = text.trim_matches(|letter: char| letter.is_whitespace() || "\"'`“”<>(),.;".contains(letter));
    if let Ok(url) = url::Url::parse(text)
        && let Some(last) = url.path().rsplit('/').next()
        && ["/console/", "/t/"].iter().any(|root| url.path().starts_with(root))
    {
        return decode_segment(last);
    }
    let mut words = text.split(|letter: char| letter.is_whitespace() || "\"'`\\=(),.;".contains(letter));
    if let Some(id) =
        words.find(|word| word.len() == ID_DIGITS && word.bytes().all(|byte| byte.is_ascii_hexdigit()))
    {
        return id.to_lowercase();
    }
    if text.parse::<LimitId>().is_ok()
        && let Some((kind, id)) = text.split_once('/')
    {
        return if ["quota", "tenant"].contains(&kind) { tenant } else { id }.to_owned();
    }
    // Events and refusals qualify an id with its tenant or kind.
    let qualifiers =
        [&format!("{tenant}/"), "key:", "budget:", "inspection:", "restriction:", "grant:", "role:"];
    qualifiers
        .iter()
        .fold(text, |text, qualifier| {
            text.strip_prefix(qualifier).filter(|id| !id.is_empty()).unwrap_or(text)
        })
        .to_owned()
}

/// Returns whether `text` has the form of a generated id: a UUID, a hash, or hex digits after an optional prefix.
pub(super) fn is_generated(text: &str) -> bool {
    let longest_run = text.split(|letter: char| !letter.is_ascii_hexdigit()).map(str::len).max();
    // A prefix can end in a letter that is also a digit.
    longest_run.is_some_and(|digits| (12..=ID_DIGITS + 1).contains(&digits) || digits == 2 * ID_DIGITS)
        && text.len() <= 2 * ID_DIGITS
        && text
            .bytes()
            .all(|byte| byte.is_ascii_lowercase() || byte.is_ascii_digit() || b"-_:/".contains(&byte))
}

#[cfg(test)]
mod tests {
    use super::*;

    const ID: &str = "0123456789abcdef0123456789abcdef";

    #[test]
    fn an_id_is_found_in_its_surroundings() {
        for text in [
            format!("\"{}\",", ID.to_uppercase()),
            format!(r#"{{"code":-32001,"data":{{"reason":"no_price","decision":"{ID}"}}}}"#),
            format!("refused (decision {ID})."),
            format!("https://gateway.example/t/acme/approvals/{ID}?from=chat"),
            format!("acme/{ID}"),
        ] {
            assert_eq!(id_in(&text, "acme"), ID, "{text}");
        }
        for text in [&format!("person-{ID}"), "Zoë Müller", "https://mcp.example/mcp", "key:"] {
            assert_eq!(id_in(text, "acme"), text);
        }
    }

    #[test]
    fn passwords_are_not_generated_ids() {
        assert!(
            [ID, "k0123456789abcdef", "3f2b8c1e-1111-4222-8333-0123456789ab"].into_iter().all(is_generated)
        );
        assert!(
            !["hunter2hunter2", "Winter2027!", &ID.repeat(3), &format!("{ID}01234567")]
                .into_iter()
                .any(is_generated)
        );
    }
}
