//! Encrypts the free text in activity records, approvals and logins as erasable text, under the key of the caller who chose it.

use only1mcp_domain::State;
use only1mcp_domain::activity::{Caller, ItemKind, Record, Refusal, trail};
use only1mcp_domain::agent_session::is_uuid;
use only1mcp_domain::command::{Command, Entry};
use only1mcp_domain::decide::{Reason, split_item, upstream_in};
use only1mcp_domain::free_text::{is_free_item, is_free_name};
use only1mcp_domain::ids::{PrincipalId, SubjectKeyId, TenantId, UpstreamId};
use only1mcp_domain::limits;
use only1mcp_domain::model::{ApiKey, ApprovalChange, ApprovalStep, ApprovalSubject, PinKind};
use only1mcp_keys::KeyError;
use only1mcp_storage::Key32;

use super::keys::{EncryptError, PersonalKeys};
use super::reasons::{NOT_STORED, encrypt, encrypt_deterministic};

/// Whether an item is more than a name from a catalog. A name with `[` could pass for erasable text, which readers decrypt.
fn is_free_text(kind: ItemKind, item: &str) -> bool {
    match kind {
        ItemKind::Resource => true,
        ItemKind::Tool | ItemKind::Prompt | ItemKind::Model => is_free_name(item),
        ItemKind::Administration | ItemKind::ApiKey => false,
    }
}

/// A call is refused before its upstream is asked, so only pins and the form of a name show that the caller invented it.
/// Real names stay readable, because programs read them from exports.
fn is_invented(state: &State, refusal: &Refusal) -> bool {
    let kind = match refusal.kind {
        ItemKind::Tool => PinKind::Tool,
        ItemKind::Prompt => PinKind::Prompt,
        ItemKind::Model => return !is_declared_model(state, refusal) && !refusal.item.is_empty(),
        ItemKind::Resource | ItemKind::Administration | ItemKind::ApiKey => return false,
    };
    let is_unknown = |(upstream, name): (&str, &str)| {
        let upstream = UpstreamId::new(upstream).ok().and_then(|id| upstream_in(state, &refusal.tenant, &id));
        let has_pin =
            |name| upstream.is_some_and(|one| state.pin(&one.tenant, &one.id, kind, name).is_some());
        // The empty name shows that the upstream's list is pinned.
        if has_pin("") {
            !has_pin(name)
        } else {
            kind == PinKind::Tool && !name.bytes().all(|byte| byte.is_ascii_graphic())
        }
    };
    refusal.reason != Reason::DecoyTool && split_item(&refusal.item).is_some_and(is_unknown)
}

fn is_declared_model(state: &State, refusal: &Refusal) -> bool {
    split_item(&refusal.item).is_some_and(|(upstream, name)| {
        let upstream = UpstreamId::new(upstream).ok().and_then(|id| upstream_in(state, &refusal.tenant, &id));
        upstream.is_some_and(|upstream| upstream.declared_model(name).is_some())
    })
}

fn has_key(state: &State, tenant: &TenantId, principal: &PrincipalId) -> bool {
    state.subjects.get(&(tenant.clone(), principal.clone())).is_some_and(|subject| subject.key.is_some())
}

impl PersonalKeys {
    /// `new_key` is that of a person whose record is in the entry. The state may not have it yet.
    pub(super) fn encrypt_names(
        &self,
        state: &State,
        entry: &mut Entry,
        new_key: Option<(SubjectKeyId, Key32)>,
    ) -> Result<(), EncryptError> {
        match &mut entry.command {
            Command::Approval(change) => self.encrypt_item(state, change, &entry.actor.principal),
            Command::LogIn(login) => self.encrypt_client(state, &mut login.key, new_key),
            _ => Ok(()),
        }
    }

    /// `apply` needs the item itself to match calls, so the ciphertext is a copy.
    fn encrypt_item(
        &self,
        state: &State,
        change: &mut ApprovalChange,
        requester: &PrincipalId,
    ) -> Result<(), EncryptError> {
        let ApprovalChange { tenant, step, encrypted_item, .. } = change;
        if let ApprovalStep::Park { item, .. } | ApprovalStep::Ask { wanted: ApprovalSubject::Tool(item), .. } =
            &*step
            && is_free_item(item)
            && has_key(state, tenant, requester)
        {
            let (id, key) = self
                .of(state, tenant, requester)
                .ok_or(EncryptError::NoGeneration(state.erasure.generation))?;
            let (prefix, name) = self.split_off_upstream(tenant, item);
            *encrypted_item = Some(format!("{prefix}{}", encrypt((id, &key), tenant, name)?));
        }
        Ok(())
    }

    /// The label of a login repeats its client's name, so it is dropped. See [`ApiKey::with_revealed_client`].
    fn encrypt_client(
        &self,
        state: &State,
        record: &mut ApiKey,
        new_key: Option<(SubjectKeyId, Key32)>,
    ) -> Result<(), EncryptError> {
        let ApiKey { tenant, principal, label, login: Some(login), .. } = record else { return Ok(()) };
        // `apply` refuses an invalid label.
        if label.is_empty() || label.len() > limits::LABEL_BYTES_MAX || label.contains(char::is_control) {
            return Ok(());
        }
        login.client = match new_key.or_else(|| self.of(state, tenant, principal)) {
            Some((id, key)) => encrypt((id, &key), tenant, &login.client)?,
            None if has_key(state, tenant, principal) => NOT_STORED.to_owned(),
            None => return Ok(()),
        };
        label.clear();
        Ok(())
    }

    pub(super) fn encrypt_caller_texts(&self, record: &mut Record) {
        match record {
            // `apply` needs the item itself to check the caller's authority again.
            Record::Admission(call) if is_free_text(call.kind, &call.item) => {
                call.rules.encrypted_item = split_item(&call.item).and_then(|(upstream, name)| {
                    Some(format!("{upstream}__{}", self.caller_text(&call.caller, &call.tenant, name)?))
                });
            }
            Record::Refusal(refusal)
                if refusal.reason == Reason::UpstreamUnknown
                    || is_free_text(refusal.kind, &refusal.item)
                    || is_invented(&self.handle().state(), refusal) =>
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
        self.stored_text((&caller.tenant, &caller.principal), tenant, text, encrypt)
    }

    pub(super) fn session_text(
        &self,
        caller: (&TenantId, &PrincipalId),
        tenant: &TenantId,
        id: &str,
    ) -> Option<String> {
        if is_uuid(id) { None } else { self.stored_text(caller, tenant, id, encrypt_deterministic) }
    }

    fn stored_text(
        &self,
        (home, principal): (&TenantId, &PrincipalId),
        tenant: &TenantId,
        text: &str,
        encrypt: impl FnOnce((SubjectKeyId, &Key32), &TenantId, &str) -> Result<String, KeyError>,
    ) -> Option<String> {
        let state = self.handle().state();
        let subject = state.subjects.get(&(home.clone(), principal.clone()))?;
        let never_had_key = subject.key.is_none() && subject.erased.is_none();
        if text.is_empty() || never_had_key {
            return None;
        }
        let key = self.of(&state, home, principal);
        let encrypted = key.and_then(|(id, key)| encrypt((id, &key), trail(&state, home, tenant), text).ok());
        Some(encrypted.unwrap_or_else(|| NOT_STORED.to_owned()))
    }
}
