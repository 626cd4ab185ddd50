//! A call's idle timeout. Each message resets it, and it does not expire while a question to the client is open.

use std::sync::Arc;

use tokio::sync::Notify;
use tokio::time::{Duration, timeout};

#[derive(Clone)]
pub struct IdleTimeout(Option<(Duration, Arc<Notify>)>);

impl IdleTimeout {
    /// `limit_ms`: 0 for none.
    pub fn new(limit_ms: u64) -> Self {
        Self((limit_ms > 0).then(|| (Duration::from_millis(limit_ms), Arc::default())))
    }

    pub(crate) fn interrupt(&self) {
        if let Some((_, heard)) = &self.0 {
            heard.notify_one();
        }
    }

    pub async fn too_long(&self, has_open_question: impl Fn() -> bool) {
        let Some((limit, heard)) = &self.0 else { return std::future::pending().await };
        while timeout(*limit, heard.notified()).await.is_ok() || has_open_question() {}
    }
}
