//! Reads tenants and people from the replicated state, and proposes logins.

use std::sync::Arc;

use only1mcp_domain::secret;
use tokio::sync::Semaphore;
use tokio::time::{Duration, timeout};

use crate::port::LoginPort;
use crate::routes::Shared;

/// Anybody can present an unknown key, so only this many at a time cause a read of the newest state.
const FRESH_LOOKUPS_MAX: usize = 256;
const FRESH_LOOKUP_TIMEOUT: Duration = Duration::from_secs(2);

/// Access to the replicated records that all login flows use.
pub(crate) struct LoginStore {
    pub(crate) port: Arc<dyn LoginPort>,
    fresh_lookups: Semaphore,
}

impl LoginStore {
    pub(crate) fn new(shared: &Shared) -> Arc<Self> {
        Arc::new(Self { port: shared.port.clone(), fresh_lookups: Semaphore::new(FRESH_LOOKUPS_MAX) })
    }

    /// Catches up if the key is well-formed and unknown here.
    /// Returns false if the key is unknown here, but other nodes may know it.
    pub(crate) async fn wait_for_key(&self, presented: &str) -> bool {
        let is_unknown = secret::parse_key(presented)
            .is_some_and(|(id, _)| !self.port.state().0.api_keys.contains_key(&id));
        if is_unknown && let Ok(_permit) = self.fresh_lookups.try_acquire() {
            return timeout(FRESH_LOOKUP_TIMEOUT, self.port.catch_up()).await == Ok(true);
        }
        !is_unknown
    }
}
