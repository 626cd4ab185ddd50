//! Reads the gateway's own ids in the forms in which upstreams return them.

use only1mcp_mcp_protocol::json::string_of;
use serde_json::value::RawValue;

/// Returns the number in an id or a progress token. The gateway sends only numbers, but some servers return them as
/// text (`"7"`) or with a fraction (`7.0`).
pub fn number_of(id: &RawValue) -> Option<u64> {
    let unquoted = string_of(id);
    let text = unquoted.as_deref().unwrap_or(id.get());
    match text.split_once('.') {
        Some((whole, fraction)) if !fraction.is_empty() && fraction.bytes().all(|digit| digit == b'0') => {
            parse(whole)
        }
        Some(_) => None,
        None => parse(text),
    }
}

/// Accepts digits only, since `parse` alone would accept a sign.
fn parse(digits: &str) -> Option<u64> {
    digits.bytes().all(|digit| digit.is_ascii_digit()).then(|| digits.parse().ok())?
}

/// Whether both are the same id, even if one of them is text.
pub fn is_same_id(a: &RawValue, b: &RawValue) -> bool {
    a.get() == b.get() || number_of(a).is_some_and(|number| number_of(b) == Some(number))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ids_are_read_in_every_returned_form() {
        let read = |text: &str| number_of(&RawValue::from_string(text.to_owned()).unwrap());
        for seven in ["7", "\"7\"", "7.0", "\"7.00\"", "\"\\u0037\""] {
            assert_eq!(read(seven), Some(7), "{seven}");
        }
        for none in ["null", "-7", "\"+7\"", "7.5", "\"7.\"", "\"\"", "\"server-error\"", "[7]", "true"] {
            assert_eq!(read(none), None, "{none}");
        }
    }
}
