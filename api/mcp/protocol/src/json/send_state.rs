//! Tracks whether an upstream may have run a request. The state travels with the request's [`super::Line`], so that token
//! requests, pings and list requests on its behalf do not count. INVARIANT: P1

use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicU16, AtomicU32};
use std::sync::{Arc, OnceLock};

use http::{HeaderMap, StatusCode};

use crate::cookies::CookieJar;

/// Shared by all attempts and rounds of a call. The default tracks nothing.
#[derive(Clone, Debug, Default)]
pub struct SendState(Option<Arc<Attempts>>);

#[derive(Debug, Default)]
struct Attempts {
    /// How many were sent and not rejected.
    open: AtomicU32,
    has_started: AtomicBool,
    is_streamed: AtomicBool,
    /// The HTTP status of the last response; 0 before the first.
    status: AtomicU16,
    /// The cookies that only this call may send.
    cookies: CookieJar,
    headers: OnceLock<HeaderSource>,
}

/// Makes the headers that expire, such as the caller's signed identity.
struct HeaderSource(Box<dyn Fn() -> HeaderMap + Send + Sync>);

impl std::fmt::Debug for HeaderSource {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("HeaderSource")
    }
}

impl SendState {
    pub fn tracked() -> Self {
        Self(Some(Arc::default()))
    }

    /// Records that an open connection or a running process is given the request.
    pub fn sending(&self) {
        if let Some(attempts) = &self.0 {
            attempts.open.fetch_add(1, Relaxed);
        }
    }

    /// Records that the last attempt certainly did not run.
    pub fn not_run(&self) {
        if let Some(attempts) = &self.0 {
            attempts.open.fetch_sub(1, Relaxed);
        }
    }

    /// Records the HTTP status of the last attempt.
    pub fn responded(&self, status: StatusCode) {
        if let Some(attempts) = &self.0 {
            attempts.status.store(status.as_u16(), Relaxed);
        }
        match status.as_u16() {
            // A timeout, a failed dependency or a cancellation can follow work.
            408 | 424 | 499 => {}
            301 | 302 | 307 | 308 | 400..=498 | 501 | 503 | 529 => self.not_run(),
            _ => {}
        }
    }

    /// Records the body of an unsuccessful response. Envoy also answers 503 if the server failed after it got the request.
    pub fn explained(&self, status: StatusCode, body: &[u8]) {
        if status != StatusCode::SERVICE_UNAVAILABLE {
            return;
        }
        let text = String::from_utf8_lossy(body);
        let Some((before, reason)) = text.split_once("reset reason: ") else { return };
        let reason = reason.trim_start_matches("local ").trim_start_matches("remote ");
        let unsent = ["connection failure", "connection timeout", "overflow", "refused stream"];
        if before.contains("retried") || !unsent.iter().any(|start| reason.starts_with(start)) {
            self.started();
        }
    }

    /// Records evidence of work: progress, a question or a task. No later error is a rejection.
    pub fn started(&self) {
        if let Some(attempts) = &self.0 {
            attempts.has_started.store(true, Relaxed);
        }
    }

    pub fn has_started(&self) -> bool {
        self.0.as_ref().is_some_and(|attempts| attempts.has_started.load(Relaxed))
    }

    /// Whether the request is a client's own, and not one that the gateway sends for itself or about a running call.
    pub fn is_of_client(&self) -> bool {
        self.0.is_some() && !self.has_started()
    }

    /// Records that the upstream answers with an event stream.
    pub fn streamed(&self) {
        if let Some(attempts) = &self.0 {
            attempts.is_streamed.store(true, Relaxed);
        }
    }

    pub fn is_streamed(&self) -> bool {
        self.0.as_ref().is_some_and(|attempts| attempts.is_streamed.load(Relaxed))
    }

    pub fn status(&self) -> Option<u16> {
        Some(self.0.as_ref()?.status.load(Relaxed)).filter(|status| *status != 0)
    }

    pub fn cookies(&self) -> Option<&CookieJar> {
        self.0.as_ref().map(|attempts| &attempts.cookies)
    }

    pub fn set_header_source(&self, source: impl Fn() -> HeaderMap + Send + Sync + 'static) {
        if let Some(attempts) = &self.0 {
            attempts.headers.get_or_init(|| HeaderSource(Box::new(source)));
        }
    }

    /// Renews the headers of a later round, which may follow a person's answer by hours.
    pub fn renew(&self, mut headers: HeaderMap) -> HeaderMap {
        let source = self.0.as_ref().and_then(|attempts| attempts.headers.get());
        if let Some(HeaderSource(source)) = source.filter(|_| self.has_started()) {
            headers.extend(source());
        }
        headers
    }

    /// Whether the request may go to another server. A 503 is not charged, but is no proof that nothing ran.
    pub fn is_repeatable(&self) -> bool {
        !self.may_have_run() && self.status().is_none_or(|status| status < 500)
    }

    pub fn may_have_run(&self) -> bool {
        self.has_started() || self.0.as_ref().is_none_or(|attempts| attempts.open.load(Relaxed) > 0)
    }
}
