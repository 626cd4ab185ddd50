//! Lets a long read wait for segments that are being fetched, even if its caller asked for no progress.

use only1mcp_domain::audit::ChainedEvent;
use only1mcp_index::{Probe, Span};

use super::scan_matching;
use crate::core::Core;
use crate::error::AdminError;
use crate::progress::FetchWait;

/// Like [`scan_matching`], oldest first.
pub(crate) async fn scan_waiting(
    core: &Core,
    probe: &Probe,
    left: &mut Span,
) -> Result<Vec<ChainedEvent>, AdminError> {
    let mut wait = FetchWait::default();
    loop {
        match scan_matching(core, probe, left, false).await {
            Ok(candidates) => return Ok(candidates.events),
            Err(error) => wait.after(&*core.ports.cluster, error).await?,
        }
    }
}
