//! Remembers which API keys were used within the current minute, so that a use is recorded at most once a minute.

use std::collections::BTreeSet;

use only1mcp_domain::ids::ApiKeyId;
use parking_lot::Mutex;

/// Maximum number of keys remembered in one minute. Uses of further keys are recorded in the next.
const KEYS_MAX: usize = 100_000;

#[derive(Debug, Default)]
pub(crate) struct UsedThisMinute {
    inner: Mutex<(u64, BTreeSet<ApiKeyId>)>,
}

impl UsedThisMinute {
    /// Whether this is the key's first use in the minute of `now_ms`.
    pub(crate) fn first_use(&self, key: &ApiKeyId, now_ms: u64) -> bool {
        let minute = now_ms / 60_000;
        let mut inner = self.inner.lock();
        if inner.0 != minute {
            *inner = (minute, BTreeSet::new());
        }
        inner.1.len() < KEYS_MAX && !inner.1.contains(key) && inner.1.insert(key.clone())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn first_use_is_reported_once_a_minute() {
        let used = UsedThisMinute::default();
        let key = ApiKeyId::new("k1").unwrap();
        assert!(used.first_use(&key, 59_999));
        assert!(!used.first_use(&key, 59_999));
        assert!(used.first_use(&key, 60_000));
    }
}
