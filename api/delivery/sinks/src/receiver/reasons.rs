//! Decrypts the erasable texts of a batch for the receivers that may have them.

use only1mcp_domain::activity::KEY_EXPOSED_ACTION;
use only1mcp_domain::audit::AuditEvent;
use only1mcp_domain::erasable::{self, Erasable};
use only1mcp_domain::limits;

use super::Connector;
use crate::batch::{Batch, Item};
use crate::form::{Notice, cut};

/// Whether its erasable texts are an item or a client's name. Every receiver gets those, because detections depend on them.
fn is_of_caller(event: &AuditEvent) -> bool {
    erasable::is_in(&event.resource.id)
        || event.resource.kind == "session"
        || event.action == KEY_EXPOSED_ACTION
}

/// Whether a text is the item of an approval or the client of a login, whose events can also have a reason.
fn is_name_in(event: &AuditEvent, text: Erasable<'_>) -> bool {
    let detail = if event.action.starts_with("approval.") { "name" } else { "client" };
    event.detail(detail).is_some_and(|name| name.contains(text.data))
}

impl Connector {
    /// A notification shows reasons to the sinks that its alert names. Other events do so only with `personal: clear`.
    pub(super) fn show_reasons(&self, batch: &mut Batch) {
        if self.sink.form() == "export" {
            return;
        }
        for Item { event, .. } in batch.items.iter_mut().filter(|item| item.event.has_erasable()) {
            let is_named = event.tenant == self.sink.tenant
                && Notice::of(event)
                    .is_some_and(|notice| notice.sinks.iter().any(|id| id == self.sink.id.as_str()));
            let (state, personal) = (self.shared.port.state(), self.shared.node.personal());
            let tenant = event.tenant_of_texts();
            let is_shown = is_named || self.sink.personal == "clear" || is_of_caller(event);
            let show = |text: Erasable<'_>| {
                if is_shown || is_name_in(event, text) {
                    personal.open_erasable(&state, &tenant, text)
                } else {
                    "[withheld]".to_owned()
                }
            };
            *event = event.replace_erasable(show).into_owned();
            for (_, title) in event.details.iter_mut().filter(|(name, _)| name == "title") {
                *title = cut(title, limits::LABEL_BYTES_MAX).replace(char::is_control, " ");
            }
        }
    }
}
