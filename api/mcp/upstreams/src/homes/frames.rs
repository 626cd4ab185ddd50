//! What two nodes exchange about a process. Both methods travel as forwarded requests.
//!
//! The answer to [`START`] is the process's output, one tagged line for each event. The process ends with that stream.
//! [`INPUT`] carries what it reads, and without a body renews its lease.

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use tokio::time::Duration;

use crate::process::{Output, OutputLine};

pub(super) const START: &str = "start-process";
pub(super) const INPUT: &str = "process-input";
/// The header of [`INPUT`] that names the process.
pub(super) const PROCESS: &str = "process";
/// A header of [`INPUT`] that ends the process. Unlike the end of the stream, it is acknowledged.
pub(super) const END: &str = "end";
/// Each node gives a process up when it has not reached the other for this long.
pub(super) const LEASE: Duration = Duration::from_secs(20);

pub(super) type ProcessToken = [u8; 16];

#[derive(Serialize, Deserialize)]
pub(super) struct StartRequest {
    pub(crate) token: ProcessToken,
    pub(crate) tenant: String,
    /// Tenant and id, like `owner`.
    pub(crate) upstream: (String, String),
    pub(super) owner: Option<(String, String)>,
    pub(super) issuer: Option<String>,
    /// The version of the upstream's record that the session uses.
    pub(super) updated_at_ms: u64,
}

pub(super) fn encode(output: Output) -> Bytes {
    match output {
        Output::Line(OutputLine::Text(line)) => format!("m{line}\n"),
        Output::Line(OutputLine::TooLong { answered_id: Some(id) }) => format!("l{id}\n"),
        Output::Line(OutputLine::TooLong { answered_id: None }) => "l\n".to_owned(),
        Output::HasData => "d\n".to_owned(),
        Output::Outdated => "o\n".to_owned(),
        Output::Closing => "c\n".to_owned(),
        Output::Ended { how } => format!("e{how}\n"),
    }
    .into()
}

/// Returns `None` for an event that this version does not know.
pub(super) fn decode(line: OutputLine) -> Option<Output> {
    let OutputLine::Text(mut text) = line else { return Some(Output::Line(line)) };
    let tag = text.chars().next()?;
    text.remove(0);
    Some(match tag {
        'm' => Output::Line(OutputLine::Text(text)),
        'l' => Output::Line(OutputLine::TooLong { answered_id: text.parse().ok() }),
        'd' => Output::HasData,
        'o' => Output::Outdated,
        'c' => Output::Closing,
        'e' => Output::Ended { how: text },
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::process::Lines;

    #[tokio::test]
    async fn every_event_arrives_as_it_was_sent() {
        let events = || {
            let lines = [
                OutputLine::Text("{\"a\":\"é\"}\r".to_owned()),
                OutputLine::Text(String::new()),
                OutputLine::TooLong { answered_id: Some(7) },
                OutputLine::TooLong { answered_id: None },
            ];
            let others =
                [Output::HasData, Output::Outdated, Output::Closing, Output::Ended { how: "x".into() }];
            lines.map(Output::Line).into_iter().chain(others)
        };
        let sent = events().map(encode).collect::<Vec<_>>().concat();
        let mut lines = Lines::new(sent.as_slice(), 100);
        for event in events() {
            assert_eq!(decode(lines.next().await.unwrap()), Some(event));
        }
    }
}
