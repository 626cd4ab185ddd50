//! Requests whose time grows with the size of a file or a tenant. They get a longer default timeout, and show progress.

use std::io::IsTerminal as _;

use tokio::time::{Duration, Instant, interval_at};

/// Each method, with what the user waits for.
const METHODS: [(&str, &str); 12] = [
    ("Apply", "comparing and applying records"),
    ("TestPolicy", "deciding the cases"),
    ("LintPolicy", "checking the policy"),
    ("CheckMany", "deciding the questions"),
    ("WhoCan", "deciding for every principal"),
    ("WhatCan", "deciding for every tool"),
    ("QueryAudit", "searching the audit trail"),
    ("ReportCosts", "adding up costs"),
    ("PlanRetention", "finding expired events"),
    ("RunRetention", "dropping expired events"),
    ("ReconcileSink", "comparing with the receiver"),
    ("ReplayAlert", "replaying the audit trail"),
];

/// Marks the request of a long method, because an interceptor does not see its path.
#[derive(Clone, Copy)]
pub(super) struct LongOperation;

pub(super) fn mark(request: &mut http::Request<tonic::body::Body>) {
    if activity_at(request.uri().path()).is_some() {
        request.extensions_mut().insert(LongOperation);
    }
}

fn activity_at(path: &str) -> Option<&'static str> {
    let method = path.rsplit('/').next()?;
    METHODS.iter().find(|(name, _)| *name == method).map(|(_, activity)| *activity)
}

/// Awaits the request to `path`. If it is a long one, it shows its progress.
pub(crate) async fn with_progress<T>(path: &str, request: impl Future<Output = T>) -> T {
    let Some(activity) = activity_at(path) else { return request.await };
    showing_progress(|| activity.to_owned(), request).await
}

/// Awaits `request`. Meanwhile the activity and the time go to standard error: each second on a terminal, and otherwise
/// every ten.
pub(crate) async fn showing_progress<T>(
    activity: impl Fn() -> String,
    request: impl Future<Output = T>,
) -> T {
    let (is_terminal, began) = (std::io::stderr().is_terminal(), Instant::now());
    let period = Duration::from_secs(if is_terminal { 1 } else { 10 });
    let (mut ticks, mut request) = (interval_at(began + period, period), std::pin::pin!(request));
    let response = loop {
        tokio::select! {
            response = &mut request => break response,
            _ = ticks.tick() => if !super::progress::is_showing() {
                eprint!("{} … {} s{}", activity(), began.elapsed().as_secs(), if is_terminal { "\u{1b}[K\r" } else { "\n" });
            }
        }
    };
    if is_terminal && began.elapsed() >= period {
        // Clears the line.
        eprint!("\u{1b}[K");
    }
    response
}
