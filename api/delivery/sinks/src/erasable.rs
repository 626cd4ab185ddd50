//! Lets filters and groups work on the plaintext of erasable texts, without storing it.

use std::borrow::Cow;

use only1mcp_domain::audit::AuditEvent;
use only1mcp_domain::erasable;
use only1mcp_domain::ids::TenantId;

use crate::runner::Shared;

impl Shared {
    pub(crate) fn decrypted<'e>(&self, event: &'e AuditEvent) -> Cow<'e, AuditEvent> {
        if event.has_erasable() {
            self.node.personal().reveal_event(&self.port.state(), event)
        } else {
            Cow::Borrowed(event)
        }
    }

    /// Replaces a value with erasable text by a pseudonym, because equal texts have different ciphertexts.
    pub(crate) fn group_value<'v>(&self, tenant: &TenantId, value: Cow<'v, str>) -> Cow<'v, str> {
        if !erasable::is_in(&value) {
            return value;
        }
        let state = self.port.state();
        let text = self.node.personal().reveal(&state, tenant, &value);
        self.node
            .personal()
            .pseudonym_key(&state, tenant)
            .map_or(Cow::Borrowed("[sealed]"), |key| key.pseudonym(&text).into())
    }
}
