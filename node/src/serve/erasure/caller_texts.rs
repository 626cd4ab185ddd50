//! Encrypts the free text in activity records as erasable text, under the key of the caller who chose it.

use only1mcp_domain::activity::{Caller, ItemKind, Record, trail};
use only1mcp_domain::decide::{Reason, split_item, upstream_in};
use only1mcp_domain::ids::{TenantId, UpstreamId};
use only1mcp_domain::limits;

use super::keys::PersonalKeys;
use super::reasons::{NOT_STORED, encrypt};

/// Whether an item is more than a name from a catalogue. A name with `[` could pass for erasable text, which readers decrypt.
fn is_free_text(kind: ItemKind, item: &str) -> bool {
    match kind {
        ItemKind::Resource => true,
        ItemKind::Tool | ItemKind::Prompt => item.bytes().any(|byte| byte == b'@' || byte == b'['),
        ItemKind::Administration | ItemKind::ApiKey => false,
    }
}

impl PersonalKeys {
    pub(super) fn encrypt_caller_texts(&self, record: &mut Record) {
        match record {
            // `apply` needs the item itself to check the caller's authority again.
            Record::Admission(call) if is_free_text(call.kind, &call.item) => {
                call.rules.encrypted_item = split_item(&call.item).and_then(|(upstream, name)| {
                    Some(format!("{upstream}__{}", self.caller_text(&call.caller, &call.tenant, name)?))
                });
            }
            Record::Refusal(refusal)
                if refusal.reason == Reason::UpstreamUnknown || is_free_text(refusal.kind, &refusal.item) =>
            {
                let (prefix, text) = self.split_off_upstream(&refusal.tenant, &refusal.item);
                if let Some(text) = self.caller_text(&refusal.caller, &refusal.tenant, text) {
                    refusal.item = format!("{prefix}{text}");
                }
            }
            Record::SessionOpened(session) | Record::SessionClosed(session) => {
                for text in [&mut session.client_name, &mut session.client_version] {
                    if let Some(encrypted) = self.caller_text(&session.caller, &session.tenant, text) {
                        *text = encrypted;
                    }
                }
            }
            _ => {}
        }
    }

    /// The prefix of an upstream that exists is not free text, and reports need it after an erasure.
    fn split_off_upstream<'i>(&self, tenant: &TenantId, item: &'i str) -> (&'i str, &'i str) {
        let state = self.handle().state();
        let exists =
            |id: &str| UpstreamId::new(id).is_ok_and(|id| upstream_in(&state, tenant, &id).is_some());
        let name = split_item(item).filter(|(upstream, _)| exists(upstream)).map_or(item, |(_, name)| name);
        (item.strip_suffix(name).unwrap_or_default(), name)
    }

    /// Returns what is recorded in place of `text`; `None` if it stays as it is.
    fn caller_text(&self, caller: &Caller, tenant: &TenantId, text: &str) -> Option<String> {
        let state = self.handle().state();
        let subject = state.subjects.get(&(caller.tenant.clone(), caller.principal.clone()))?;
        let never_had_key = subject.key.is_none() && subject.erased.is_none();
        if text.is_empty() || never_had_key || state.feature_level() < limits::FEATURE_LEVEL_DELEGATION {
            return None;
        }
        let key = self.of(&state, &caller.tenant, &caller.principal);
        let encrypted =
            key.and_then(|(id, key)| encrypt((id, &key), trail(&state, &caller.tenant, tenant), text).ok());
        Some(encrypted.unwrap_or_else(|| NOT_STORED.to_owned()))
    }
}
