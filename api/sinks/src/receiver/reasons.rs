//! Decrypts the erasable texts of a batch for the receivers that may have them.

use only1mcp_domain::erasable::Erasable;
use only1mcp_domain::ids::TenantId;
use only1mcp_domain::limits;

use super::Connector;
use crate::batch::{Batch, Item};
use crate::form::{Notice, cut};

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
            // An operator's alert can be about another tenant, with which its subject begins.
            let subject = event
                .detail("subject")
                .filter(|_| event.tenant.is_system() && Notice::of_alert(event).is_some());
            let about = subject.and_then(|subject| TenantId::new(subject.split(' ').next()?).ok());
            let tenant = about.unwrap_or_else(|| event.tenant.clone());
            let is_shown = is_named || self.sink.personal == "clear";
            let show = |text: Erasable<'_>| {
                if is_shown { personal.open_erasable(&state, &tenant, text) } else { "[withheld]".to_owned() }
            };
            *event = event.replace_erasable(show).into_owned();
            for (_, title) in event.details.iter_mut().filter(|(name, _)| name == "title") {
                title.truncate(cut(title, limits::LABEL_BYTES_MAX).len());
            }
        }
    }
}
