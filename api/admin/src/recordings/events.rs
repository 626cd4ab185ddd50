//! Finds the events of a call, which say what was to be recorded and hold the digests.

use only1mcp_domain::audit::{AuditEvent, ChainedEvent, EventKind};
use only1mcp_domain::ids::{CallId, TenantId};
use only1mcp_domain::limits;
use only1mcp_index::{Probe, Selector, Span};
use tokio::time::Instant;

use crate::audit::scan_matching;
use crate::audit_event::{decode_event, read_event};
use crate::core::Core;
use crate::error::AdminError;

pub(crate) struct IndexedEvent {
    pub(crate) index: u64,
    pub(crate) event: Box<AuditEvent>,
    /// How far a wrong clock dated it ahead, if log time was set back since.
    pub(crate) ahead_ms: u64,
}

impl IndexedEvent {
    /// `event` is what [`read_event`] returns for `sealed`.
    pub(crate) fn new(sealed: &ChainedEvent, event: Box<AuditEvent>) -> Self {
        let logged_at = decode_event(sealed).map_or(event.log_time, |stored| stored.log_time);
        let ahead_ms = logged_at.min(event.observed_at).since_ms(event.log_time);
        Self { index: sealed.index.0, event, ahead_ms }
    }
}

/// A search for one call in the trail of one tenant. INVARIANT: P7
pub(crate) struct CallSearch<'a> {
    pub(crate) core: &'a Core,
    pub(crate) tenant: &'a TenantId,
    pub(crate) call: CallId,
    /// The last index of the trail.
    pub(crate) head: u64,
    pub(crate) deadline: Instant,
}

impl CallSearch<'_> {
    /// `index` is that of the admission, or 0 if it is not known.
    pub(crate) async fn admission(&self, index: u64) -> Result<IndexedEvent, AdminError> {
        let range =
            Span { from: index.max(1), to: if index == 0 { self.head } else { index.min(self.head) } };
        let found =
            self.first(self.probe(), range, true, |event| event.kind == EventKind::AccessGranted).await?;
        found.ok_or_else(|| AdminError::not_found_in("call", (self.tenant, self.call)))
    }

    /// `None` if the call has not ended, or retention has dropped the event.
    pub(crate) async fn completion(
        &self,
        admission: &IndexedEvent,
    ) -> Result<Option<IndexedEvent>, AdminError> {
        // A node may report the end of a call long after its timeout, for example after a partition.
        let admitted_at = admission.event.log_time;
        let probe =
            self.probe().during(admitted_at.0, admitted_at.plus_ms(7 * limits::CALL_TIMEOUT_MS_MAX).0);
        let range = Span { from: admission.index + 1, to: self.head };
        self.first(probe, range, false, |event| event.action == "call.complete").await
    }

    fn probe(&self) -> Probe {
        Selector::tenants([self.tenant]).field("call", &self.call.to_string()).into()
    }

    async fn first(
        &self,
        probe: Probe,
        mut left: Span,
        reverse: bool,
        is_wanted: fn(&AuditEvent) -> bool,
    ) -> Result<Option<IndexedEvent>, AdminError> {
        while !left.is_empty() {
            if Instant::now() >= self.deadline {
                let problem = "is needed, because the search of the trail for the call took too long";
                return Err(AdminError::invalid("admission_index", problem));
            }
            let candidates = scan_matching(self.core, &probe, &mut left, reverse).await?;
            for sealed in candidates.events {
                left = left.after(sealed.index.0, reverse);
                let is_of_call =
                    |event: &AuditEvent| event.call == Some(self.call) && event.tenant == *self.tenant;
                if let Some(event) = read_event(self.core, &sealed).filter(is_of_call).filter(is_wanted) {
                    return Ok(Some(IndexedEvent::new(&sealed, Box::new(event))));
                }
            }
        }
        Ok(None)
    }
}
