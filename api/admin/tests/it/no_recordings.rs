//! No test here records a call. Those of `node` do.

use futures_util::future::BoxFuture;
use only1mcp_cluster::{RecordingSearch, RecordingsPort};
use only1mcp_domain::ids::CallId;
use only1mcp_domain::model::CallPart;
use only1mcp_domain::time::TimestampMs;

pub struct NoRecordings;

impl RecordingsPort for NoRecordings {
    fn find(&self, _: CallId, _: TimestampMs, _: CallPart) -> BoxFuture<'_, RecordingSearch> {
        Box::pin(async { RecordingSearch::Missing })
    }
}
