//! Remembers the content of recent session tokens, because a client presents its token with every request.
//!
//! Only the decryption is skipped. Expiry, owner and whether the session is closed are checked each time.

use std::hash::BuildHasher as _;
use std::sync::Arc;

use aws_lc_rs::constant_time::verify_slices_are_equal;
use foldhash::fast::RandomState;
use parking_lot::Mutex;
use zeroize::Zeroizing;

use crate::token::{TokenError, TokenKey, TokenText};

/// Two tokens that share a slot displace each other, and are decrypted again.
const SLOTS: usize = 8_192;

struct Opened {
    key: Zeroizing<[u8; 32]>,
    text: Box<str>,
    token: TokenText,
}

pub struct OpenedTokens {
    hasher: RandomState,
    slots: Mutex<Vec<Option<Arc<Opened>>>>,
}

impl Default for OpenedTokens {
    fn default() -> Self {
        Self { hasher: RandomState::default(), slots: Mutex::new(vec![None; SLOTS]) }
    }
}

impl OpenedTokens {
    /// Returns what `TokenKey::open` returns for that key.
    pub fn open(&self, key: [u8; 32], text: &str, now_ms: u64) -> Result<TokenText, TokenError> {
        let key = Zeroizing::new(key);
        let slots = || self.slots.lock();
        let at = usize::try_from(self.hasher.hash_one(text) % SLOTS as u64).unwrap_or_default();
        let is_same = |known: &Arc<Opened>| {
            known.key == key && verify_slices_are_equal(known.text.as_bytes(), text.as_bytes()).is_ok()
        };
        let known = slots().get(at).cloned().flatten();
        if let Some(known) = known.filter(is_same) {
            return known.token.clone().unless_expired(now_ms);
        }
        let token = TokenKey::new(*key).ok_or(TokenError::Forged)?.open(text, now_ms)?;
        let opened = Arc::new(Opened { key, text: text.into(), token: token.clone() });
        if let Some(slot) = slots().get_mut(at) {
            *slot = Some(opened);
        }
        Ok(token)
    }

    /// Forgets expired tokens. Each names its owner, who may have been erased since.
    pub fn remove_expired(&self, now_ms: u64) {
        for slot in self.slots.lock().iter_mut() {
            slot.take_if(|known| now_ms >= known.token.expires_at_ms);
        }
    }
}

#[cfg(test)]
mod tests {
    use only1mcp_domain::ids::McpSessionId;

    use super::*;
    use crate::token::tests::token;

    #[test]
    fn a_remembered_token_still_needs_its_key_and_expires() {
        let (opened, text) =
            (OpenedTokens::default(), TokenKey::new([1; 32]).unwrap().seal(&token()).unwrap());
        for _ in 0..2 {
            assert_eq!(opened.open([1; 32], &text, 1_999), Ok(token()));
            assert_eq!(opened.open([1; 32], &text, 2_000), Err(TokenError::Expired));
            assert_eq!(opened.open([2; 32], &text, 0), Err(TokenError::Forged));
        }
    }

    #[test]
    fn a_token_is_forgotten_when_it_expires() {
        let opened = OpenedTokens::default();
        opened.open([1; 32], &TokenKey::new([1; 32]).unwrap().seal(&token()).unwrap(), 0).unwrap();
        for (now_ms, remembered) in [(1_999, 1), (2_000, 0)] {
            opened.remove_expired(now_ms);
            assert_eq!(opened.slots.lock().iter().flatten().count(), remembered);
        }
    }

    #[test]
    fn tokens_that_share_a_slot_keep_their_own_content() {
        let (opened, key) = (OpenedTokens::default(), TokenKey::new([1; 32]).unwrap());
        for number in 0..=SLOTS as u128 {
            let token = TokenText { session: McpSessionId(number.to_be_bytes()), ..token() };
            assert_eq!(opened.open([1; 32], &key.seal(&token).unwrap(), 0), Ok(token));
        }
    }
}
