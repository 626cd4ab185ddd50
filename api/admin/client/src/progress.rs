//! Asks how far a read has come, and puts the answer into words.

use only1mcp_proto::admin as pb;
use only1mcp_text::time::utc;
use pb::read_progress::Stage;
use tokio::time::{Duration, timeout};

use crate::AdminClient;

/// How often a client asks.
pub const POLL_INTERVAL: Duration = Duration::from_secs(1);

impl AdminClient {
    /// Returns the progress of the request that has `id` in its header `x-progress-id`. `None` if it makes none.
    pub async fn progress(&self, id: &str) -> Option<pb::ReadProgress> {
        let response =
            timeout(self.timeout, self.call_once(pb::GetProgressRequest { id: id.to_owned() })).await;
        response.ok()?.ok()?.progress
    }
}

/// Returns a phrase such as `reading cost records of 2026-10-24: 40%`.
pub fn describe(progress: &pb::ReadProgress) -> String {
    let day = utc(progress.reached_ms, "%Y-%m-%d");
    let activity = match progress.stage() {
        Stage::Fetching => "waiting for this node to fetch its history".to_owned(),
        Stage::Events => format!("reading audit events of {day}"),
        Stage::Costs => format!("reading cost records of {day}"),
        Stage::Summaries => "waiting for this node to summarize calls".to_owned(),
        Stage::Unspecified => "waiting for other work on this node".to_owned(),
    };
    match progress.percent {
        Some(percent) => format!("{activity}: {percent}%"),
        None => activity,
    }
}
