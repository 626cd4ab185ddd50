//! What all HTTP links to one upstream share.

use std::sync::atomic::AtomicBool;
use std::sync::{Arc, OnceLock};

use only1mcp_domain::model::Upstream;
use only1mcp_inspection::Redactor;
use only1mcp_openapi::Api;
use parking_lot::Mutex;
use tokio::time::Instant;

use crate::client::HttpClient;

pub(crate) struct Profile {
    pub(crate) upstream: Arc<Upstream>,
    client: OnceLock<HttpClient>,
    /// For the secrets in its record.
    pub(crate) redactor: Redactor,
    /// Its OpenAPI document as this node read it last, and when that was.
    pub(crate) document: Mutex<Option<(Instant, Arc<Api>)>>,
    /// A new session was "lost" immediately, so this upstream uses that status for something else.
    pub(crate) misreports_lost_sessions: AtomicBool,
    /// It has answered on the listening stream after an empty response.
    pub(super) defers_answers: AtomicBool,
}

impl Profile {
    pub(crate) fn new(upstream: Arc<Upstream>) -> Arc<Self> {
        Arc::new(Self {
            redactor: Redactor::of_upstream(&upstream),
            upstream,
            client: OnceLock::new(),
            document: Mutex::default(),
            misreports_lost_sessions: AtomicBool::new(false),
            defers_answers: AtomicBool::new(false),
        })
    }

    /// Returns the upstream's client, which is derived from `shared` once.
    pub(crate) fn client(&self, shared: &HttpClient) -> HttpClient {
        self.client.get_or_init(|| shared.for_upstream(&self.upstream)).clone()
    }
}
