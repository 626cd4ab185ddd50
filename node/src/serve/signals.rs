//! Shutdown requests: SIGTERM, SIGINT, or, if enabled, closed standard input. Reload requests: SIGHUP.

use std::io::IsTerminal as _;

use tokio::io::AsyncReadExt as _;
use tokio::signal::unix::{Signal, SignalKind, signal};

/// Receives SIGHUP.
pub struct Hangups(Option<Signal>);

impl Hangups {
    /// From the first call on, SIGHUP no longer terminates the process, even after the value is dropped.
    pub fn listen() -> Self {
        Self(signal(SignalKind::hangup()).ok())
    }

    pub async fn next(&mut self) {
        if let Some(signal) = &mut self.0
            && signal.recv().await.is_some()
        {
            return;
        }
        std::future::pending().await
    }
}

/// Runs a server that has nothing to reload. It survives SIGHUP, unless it runs on a terminal, which has then closed.
pub async fn without_reload<T>(mut server: impl Future<Output = T> + Unpin) -> T {
    let mut hangups = if std::io::stderr().is_terminal() { Hangups(None) } else { Hangups::listen() };
    loop {
        tokio::select! {
            ended = &mut server => return ended,
            () = hangups.next() => crate::print::progress("SIGHUP: nothing to reload; restart to apply changes"),
        }
    }
}

/// Resolves at SIGTERM or SIGINT.
pub async fn ended() {
    let (Ok(mut terminate), Ok(mut interrupt)) =
        (signal(SignalKind::terminate()), signal(SignalKind::interrupt()))
    else {
        // Without handlers, the signals terminate the process by default.
        return std::future::pending().await;
    };
    tokio::select! {
        _ = terminate.recv() => {}
        _ = interrupt.recv() => {}
    }
}

/// Resolves at SIGTERM, SIGINT, or when standard input closes.
pub async fn ended_or_stdin_closed() {
    tokio::select! {
        () = ended() => {}
        () = stdin_closed() => {}
    }
}

async fn stdin_closed() {
    let mut buffer = [0; 64];
    let mut stdin = tokio::io::stdin();
    while matches!(stdin.read(&mut buffer).await, Ok(read) if read > 0) {}
}
