//! Receives the report of an access review's campaign.

use std::time::Duration;

use only1mcp_proto::admin as pb;
use pb::report_campaign_response::Part;
use tonic::Status;

use crate::AdminClient;

/// The time that a report takes depends on the length of the trail. Callers may give up earlier.
const REPORT_TIMEOUT: Duration = Duration::from_hours(24);

impl AdminClient {
    /// Returns the summary, and the file if the request names a format. `progress` gets the number of events read.
    pub async fn campaign_report(
        &self,
        request: pb::ReportCampaignRequest,
        progress: impl Fn(u64),
    ) -> Result<(pb::CampaignReport, Vec<u8>), Status> {
        let mut request = tonic::Request::new(request);
        request.set_timeout(REPORT_TIMEOUT);
        let (mut stream, mut file) = (self.call(request).await?, Vec::new());
        while let Some(message) = stream.message().await? {
            match message.part {
                Some(Part::Progress(reached)) => progress(reached.events),
                Some(Part::Chunk(chunk)) => file.extend_from_slice(&chunk),
                Some(Part::Report(report)) => return Ok((report, file)),
                None => {}
            }
        }
        Err(Status::unavailable("the report ended early: try again"))
    }
}
