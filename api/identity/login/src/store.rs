//! Reads tenants and people from the replicated state, and proposes logins.

use std::sync::Arc;

use crate::port::LoginPort;
use crate::routes::Shared;

/// Access to the replicated records that all login flows use.
pub(crate) struct LoginStore {
    pub(crate) port: Arc<dyn LoginPort>,
}

impl LoginStore {
    pub(crate) fn new(shared: &Shared) -> Arc<Self> {
        Arc::new(Self { port: shared.port.clone() })
    }
}
