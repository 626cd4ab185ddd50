//! Answers `RehearsePolicy`: streams what the replay finds in a scan of the audit trail.

use std::sync::Arc;
use std::time::Duration;

use only1mcp_analysis::replay::Replay;
use only1mcp_domain::audit::AuditEvent;
use only1mcp_proto::admin as pb;
use pb::rehearse_policy_response::Part;

use super::scan::{AuditScan, EventConsumer};
use super::shared::{changed_view, off_thread};
use crate::authority::OTHERS_RIGHTS;
use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;
use crate::long_read::ResponseStream;

pub(crate) async fn rehearse(
    core: Arc<Core>,
    call: AdminCall,
    message: pb::RehearsePolicyRequest,
) -> Result<ResponseStream<pb::RehearsePolicyResponse>, AdminError> {
    let mut scan = AuditScan::open(core.clone(), call, message.period, OTHERS_RIGHTS.clone()).await?;
    scan.duration_max = Some(Duration::from_millis(message.duration_ms_max)).filter(|max| !max.is_zero());
    let change = message.change.ok_or_else(|| AdminError::invalid("change", "is missing"))?;
    let read = scan.core.long_reads.begin()?;
    // Before a follower is named, so that a faulty change is refused once and not by each of them.
    let changed = changed_view(&core, &scan.call, &scan.view, Some(change)).await?;
    if let Some(answer) = scan.left_to_followers::<Replay>() {
        return Ok(answer);
    }
    let (today, tenant) = (scan.view.clone(), scan.tenant.clone());
    let rehearsal = off_thread(move || Replay::new(core, today, changed, &tenant));
    scan.start(read, "policy rehearse", rehearsal.await?)
}

impl EventConsumer for Replay {
    type Message = pb::RehearsePolicyResponse;

    fn reader(reader: pb::TrailReader) -> Self::Message {
        pb::RehearsePolicyResponse { part: Some(Part::Reader(reader)) }
    }

    fn progress(progress: pb::TrailProgress) -> Self::Message {
        pb::RehearsePolicyResponse { part: Some(Part::Progress(progress)) }
    }

    fn event(&mut self, index: u64, event: &AuditEvent, out: &mut Vec<Self::Message>) {
        let found = self.differences(index, event).into_iter();
        out.extend(found.map(|decision| pb::RehearsePolicyResponse { part: Some(Part::Decision(decision)) }));
    }

    fn stopped(&mut self, reached_ms: u64) {
        self.stop_at(reached_ms);
    }

    fn end(self, unreadable_events: u64) -> Self::Message {
        pb::RehearsePolicyResponse { part: Some(Part::Summary(self.summary(unreadable_events))) }
    }
}
