//! Lets a long read wait for segments that are being fetched from the archive, because it cannot be resumed.

use std::time::Duration;

use only1mcp_domain::audit::ChainedEvent;
use only1mcp_index::{Probe, Span};

use super::scan_matching;
use crate::core::Core;
use crate::error::AdminError;

/// A read waits this often, and this long each time, for one segment.
const FETCH_WAITS_MAX: u32 = 300;
const FETCH_WAIT: Duration = Duration::from_millis(200);

/// Like [`scan_matching`], oldest first.
pub(crate) async fn scan_waiting(
    core: &Core,
    probe: &Probe,
    left: &mut Span,
) -> Result<Vec<ChainedEvent>, AdminError> {
    let mut waits = 0;
    loop {
        match scan_matching(core, probe, left, false).await {
            Ok(candidates) => return Ok(candidates.events),
            Err(error) => wait_for_archive(error, &mut waits).await?,
        }
    }
}

/// Errors: `error`, unless waiting can help.
pub(crate) async fn wait_for_archive(error: AdminError, waits: &mut u32) -> Result<(), AdminError> {
    if !matches!(error, AdminError::AuditFetching { .. }) || *waits >= FETCH_WAITS_MAX {
        return Err(error);
    }
    *waits += 1;
    tokio::time::sleep(FETCH_WAIT).await;
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn only_a_fetch_is_awaited_and_not_forever() {
        let fetching = || AdminError::AuditFetching { code: "AUDIT_SEGMENT_LACKING", detail: String::new() };
        let mut waits = FETCH_WAITS_MAX - 1;
        assert!(wait_for_archive(AdminError::AuditUnreadable, &mut waits).await.is_err());
        assert!(wait_for_archive(fetching(), &mut waits).await.is_ok());
        assert!(wait_for_archive(fetching(), &mut waits).await.is_err());
    }
}
