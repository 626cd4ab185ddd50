//! Reads the events that an alert evaluates, for the live alert and for a replay.

use only1mcp_domain::audit::{AuditEvent, EventKind};
use only1mcp_domain::limits;
use only1mcp_domain::model::AlertSource;

use super::intrusion::IntrusionWatch;
use crate::batch::Batch;
use crate::form::Notice;
use crate::runner::Shared;
use crate::selection::Selection;

/// Chosen so that the changes of one batch, plus as many earlier ones, fit in one entry.
pub(super) const EVENTS_MAX: usize = limits::LIST_MAX / 2 - 1;

pub(super) async fn read(
    shared: &Shared,
    source: AlertSource,
    selection: &Selection,
    intrusions: Option<&IntrusionWatch>,
    range: (u64, u64),
) -> Result<Batch, String> {
    let port = &*shared.port;
    if let Some(watch) = intrusions {
        let wants = |event: &AuditEvent| watch.wants(selection, &shared.decrypted(event));
        return Batch::read(port, range, EVENTS_MAX, &watch.probe(selection), wants).await;
    }
    let wants = |event: &AuditEvent| {
        let shown = shared.decrypted(event);
        let is_use = event.kind == EventKind::AccessGranted
            && matches!(event.resource.kind.as_str(), "tool" | "model");
        // Alerting on alert notifications would loop forever.
        (is_use || source == AlertSource::Events)
            && selection.may_hold(&shown)
            && Notice::of_alert(event).is_none()
    };
    let mut selector = selection.selector();
    if source != AlertSource::Events {
        selector =
            selector.field("kind", EventKind::AccessGranted.name()).field("resource_kind", "tool|model");
    }
    let mut batch = Batch::read(port, range, EVENTS_MAX, &selector.into(), wants).await?;
    selection.narrow(shared, &mut batch, |_| false).await?;
    Ok(batch)
}
