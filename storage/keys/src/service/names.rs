//! Names of keys in a service.
//!
//! ```text
//! KEY                        a configured key, and its first version
//! KEY:vN                     a later version
//! KEY-own-RING-ID-RANDOM     a dedicated key. Each data directory has a random RING, so no node claims another's keys
//! ```

use crate::context::KeyContext;

const KEY_NAME_BYTES_MAX: usize = 64;
const DEDICATED: &str = "-own-";
pub(crate) const KEY_NAME_RULE: &str = "a key's name has up to 64 letters, digits and _ . -, begins with a letter or digit, and does not contain -own-";

/// Whether `text` is safe as one segment of a URL's path.
pub(crate) fn is_word(text: &str) -> bool {
    text.starts_with(|first: char| first.is_ascii_alphanumeric())
        && text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"_.-".contains(&byte))
}

/// Whether a configuration or a tenant may name this key. Dedicated keys are excluded, because nodes destroy them.
pub(crate) fn is_key_name(text: &str) -> bool {
    is_word(text) && text.len() <= KEY_NAME_BYTES_MAX && !text.contains(DEDICATED)
}

pub(crate) fn versioned(key: &str, version: u32) -> String {
    if version == 1 { key.to_owned() } else { format!("{key}:v{version}") }
}

/// Reverses [`versioned`].
pub(crate) fn split(name: &str) -> (&str, u32) {
    name.rsplit_once(":v").and_then(|(key, version)| Some((key, version.parse().ok()?))).unwrap_or((name, 1))
}

pub(super) fn dedicated(key: &str, context: &KeyContext, random: u32) -> String {
    format!("{key}{DEDICATED}{:032x}-{}-{random:08x}", u128::from_be_bytes(context.ring), context.id)
}

/// Returns the ring and id for which a dedicated key was created; `None` for any other key.
pub(super) fn dedicated_to(name: &str) -> Option<([u8; 16], u32)> {
    let (ring, rest) = name.rsplit_once(DEDICATED)?.1.split_once('-')?;
    let (id, random) = rest.split_once('-')?;
    let owner = (u128::from_str_radix(ring, 16).ok()?.to_be_bytes(), id.parse().ok()?);
    (is_word(name) && ring.len() == 32 && random.len() == 8).then_some(owner)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn configured_names_are_neither_paths_nor_dedicated_keys() {
        let own = dedicated("k", &crate::table_context(7), 1);
        assert_eq!(dedicated_to(&own), Some(([0; 16], 7)));
        let longest = "k".repeat(KEY_NAME_BYTES_MAX);
        assert!(is_key_name(&longest) && is_key_name("acme_eu-1.a"));
        for bad in ["", "..", "a/rotate", "a?b", "a%2f", "a:v2", &own, &format!("{longest}k")] {
            assert!(!is_key_name(bad), "{bad}");
        }
        for other in ["k", "k-own-1-2-3", &format!("../{own}")] {
            assert_eq!(dedicated_to(other), None, "{other}");
        }
    }
}
