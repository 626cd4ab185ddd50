//! Aliases for tool names that model providers reject. One such name fails the client's whole request.
//!
//! Shape: the name with `_` for each character other than letters, digits, `_` and `-`, cut to 55 characters; then `_` and
//! eight hexadecimal digits of the SHA3-256 of the real name. Clients store aliases, so this must not change.

use only1mcp_domain::hex;
use sha3::{Digest as _, Sha3_256};

const NAME_BYTES_MAX: usize = 64;
const DIGEST_BYTES: usize = 4;
const SUFFIX_BYTES: usize = 1 + 2 * DIGEST_BYTES;

fn is_accepted(c: char) -> bool {
    c.is_ascii_alphanumeric() || matches!(c, '_' | '-')
}

/// Returns the alias for a tool that would be listed as `shown`, if it needs one. `item` is its real name.
pub fn alias(shown: &str, item: &str) -> Option<String> {
    if shown.len() <= NAME_BYTES_MAX && shown.chars().all(is_accepted) {
        return None;
    }
    let stem =
        shown.chars().take(NAME_BYTES_MAX - SUFFIX_BYTES).map(|c| if is_accepted(c) { c } else { '_' });
    let alias: String = stem.chain(['_']).collect();
    Some(alias + &hex::prefix(&Sha3_256::digest(item), DIGEST_BYTES))
}

/// Whether a name has the form of an alias. It costs no lookup, so most calls end here.
pub fn may_be_alias(name: &str) -> bool {
    let suffix = name.len().checked_sub(SUFFIX_BYTES).and_then(|start| name.as_bytes().get(start..));
    name.len() <= NAME_BYTES_MAX
        && matches!(suffix, Some([b'_', digits @ ..]) if digits.iter().all(u8::is_ascii_hexdigit))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_rejected_names_get_an_alias() {
        let (longest, too_long) = ("a".repeat(64), "a".repeat(65));
        assert_eq!(alias(&longest, &longest), None);
        let short = alias(&too_long, &too_long).unwrap();
        assert!(short.len() == 64 && may_be_alias(&short) && !may_be_alias(&longest));
    }

    /// The digits are from Python's `hashlib`.
    #[test]
    fn aliases_are_stable_and_distinct() {
        let of = |name| alias(name, name).unwrap();
        assert_eq!([of("up__a.b"), of("up__a/b")], ["up__a_b_6169fb0e", "up__a_b_7ffb9b06"]);
    }
}
