//! Encrypts reasons and the texts of incidents as erasable text, under the key of the person whom they are about.
//!
//! The data of such a text is the key's id, the commitment and the ciphertext of a slot with one field.

use base64::Engine as _;
use base64::prelude::BASE64_URL_SAFE_NO_PAD;
use only1mcp_cluster::{Opened, PersonalPort as _};
use only1mcp_domain::State;
use only1mcp_domain::command::{Command, Entry, RecordCommand};
use only1mcp_domain::erasable::Erasable;
use only1mcp_domain::ids::{Digest, PrincipalId, SubjectKeyId, TenantId};
use only1mcp_domain::model::{ApprovalStep, EncryptedSlot, Incident, SlotPart};
use only1mcp_keys::{KeyError, seal_slot, seal_slot_deterministic};
use only1mcp_storage::Key32;

use super::keys::{EncryptError, PersonalKeys};

/// Replaces a reason if the node lacks the person's key, which must not prevent a hold or break-glass access.
pub(super) const NOT_STORED: &str = "[not stored: the personal key was unavailable]";

/// The name of the slot's field. So no other ciphertext, and none of another tenant, opens as a reason. INVARIANT: P7
fn field_name(tenant: &TenantId) -> String {
    format!("reason {tenant}")
}

/// Returns `text` as erasable text of `tenant`.
pub(super) fn encrypt(
    (id, key): (SubjectKeyId, &Key32),
    tenant: &TenantId,
    text: &str,
) -> Result<String, KeyError> {
    let slot = seal_slot((id, key), SlotPart::Secrets, &[(&field_name(tenant), text)])?;
    Ok(as_text(&slot, text.len()))
}

/// Like [`encrypt`], for a text by which records are grouped.
pub(super) fn encrypt_deterministic(
    key: (SubjectKeyId, &Key32),
    tenant: &TenantId,
    text: &str,
) -> Result<String, KeyError> {
    let slot = seal_slot_deterministic(key, SlotPart::Secrets, &[(&field_name(tenant), text)])?;
    Ok(as_text(&slot, text.len()))
}

fn as_text(slot: &EncryptedSlot, plain_bytes: usize) -> String {
    let data =
        BASE64_URL_SAFE_NO_PAD.encode([slot.key.0.as_slice(), &slot.commitment.0, &slot.ciphertext].concat());
    Erasable { plain_bytes, data: &data }.to_string()
}

pub(super) fn encrypt_texts_of(incident: &mut Incident, key: (SubjectKeyId, &Key32)) -> Result<(), KeyError> {
    let Incident { tenant, title, description, resolution, .. } = incident;
    for (text, allowed) in [(title, ""), (description, "\n\t"), (resolution, "")] {
        if text.contains(|c: char| c.is_control() && !allowed.contains(c)) {
            // `apply` refuses it for these.
            text.retain(char::is_control);
        } else if !text.trim().is_empty() {
            // Blank text stays readable, so that checks see that it says nothing.
            *text = encrypt(key, tenant, text)?;
        }
    }
    Ok(())
}

/// Returns the command's tenant, its reason, and the person whom that is about, if it is one person.
fn reason_of<'c>(
    state: &State,
    command: &'c mut Command,
) -> Option<(&'c TenantId, &'c mut String, Option<PrincipalId>)> {
    match command {
        Command::HoldSubject { tenant, principal, hold } => Some((&*tenant, hold, Some(principal.clone()))),
        Command::Record(RecordCommand::CreateApiKey(key)) => {
            Some((&key.tenant, &mut key.run_as.as_mut()?.reason, Some(key.principal.clone())))
        }
        Command::Approval(change) => match &mut change.step {
            ApprovalStep::Ask { reason, .. } | ApprovalStep::Decide { reason, .. } => {
                let requester = state.approval(&change.tenant, &change.id).map(|one| one.principal.clone());
                Some((&change.tenant, reason, requester))
            }
            ApprovalStep::Park { .. } | ApprovalStep::End => None,
        },
        Command::Review(review) => {
            let grants =
                review.grants.iter().filter_map(|id| state.grants.get(&(review.tenant.clone(), id.clone())));
            let mut holders = grants.map(|grant| &grant.value.principal);
            let holder = holders.next().filter(|first| holders.all(|other| other == *first)).cloned();
            Some((&review.tenant, &mut review.reason, holder))
        }
        Command::CorrectCost(correction) => Some((&correction.tenant, &mut correction.reason, None)),
        Command::CorrectCosts(batch) => Some((&batch.tenant, &mut batch.reason, None)),
        _ => None,
    }
}

impl PersonalKeys {
    /// A reason that is about no single person with a key is encrypted under its author's key.
    /// Errors: the person's data stays in another region.
    pub(super) async fn encrypt_reason(&self, state: &State, entry: &mut Entry) -> Result<(), EncryptError> {
        let Some((tenant, reason, about)) = reason_of(state, &mut entry.command) else { return Ok(()) };
        if reason.trim().is_empty() {
            return Ok(());
        }
        if reason.contains(char::is_control) {
            // `apply` refuses it for these, and the log need not hold the rest.
            reason.retain(char::is_control);
            *reason = format!("[{reason}]");
            return Ok(());
        }
        let author = (entry.actor.tenant.clone(), entry.actor.principal.clone());
        let mut owners = about.map(|id| (tenant.clone(), id)).into_iter().chain([author]);
        let owner = owners.find(|owner| state.subjects.get(owner).is_some_and(|one| one.key.is_some()));
        let Some((home, owner)) = owner else { return Ok(()) };
        self.residents().unlock(state, &home).await?;
        self.residents().of(state, &home).key()?;
        let Some((id, key)) = self.of(state, &home, &owner) else {
            NOT_STORED.clone_into(reason);
            return Ok(());
        };
        *reason = encrypt((id, &key), tenant, reason)?;
        Ok(())
    }

    /// Encrypts the texts of an incident whose scope is one person.
    /// Errors: this node cannot use the person's key.
    pub(super) async fn encrypt_incident(
        &self,
        state: &State,
        incident: &mut Incident,
    ) -> Result<(), EncryptError> {
        let Incident { tenant, principal, .. } = &*incident;
        let Ok(person) = PrincipalId::new(principal.as_str()) else { return Ok(()) };
        let has_key =
            state.subjects.get(&(tenant.clone(), person.clone())).is_some_and(|one| one.key.is_some());
        if !has_key {
            return Ok(());
        }
        self.residents().unlock(state, tenant).await?;
        self.residents().of(state, tenant).key()?;
        let (id, key) =
            self.of(state, tenant, &person).ok_or(EncryptError::NoGeneration(state.erasure.generation))?;
        let plain = incident.clone();
        encrypt_texts_of(incident, (id, &key))?;
        self.keep_unchanged_texts(state, &plain, incident);
        Ok(())
    }

    /// Keeps the stored ciphertext of each unchanged text, which the event's `diff` would otherwise list.
    pub(super) fn keep_unchanged_texts(&self, state: &State, plain: &Incident, encrypted: &mut Incident) {
        let old = state.plain.incidents.get(&(plain.tenant.clone(), plain.id.clone())).map(|old| &old.value);
        let Some(old) = old.filter(|old| old.principal == plain.principal) else { return };
        for (stored, text, new) in [
            (&old.title, &plain.title, &mut encrypted.title),
            (&old.description, &plain.description, &mut encrypted.description),
            (&old.resolution, &plain.resolution, &mut encrypted.resolution),
        ] {
            let opened = Erasable::parse(stored).and_then(|one| self.open_reason(state, &plain.tenant, one));
            if opened.as_ref() == Some(text) && !text.trim().is_empty() {
                new.clone_from(stored);
            }
        }
    }

    /// `None` if the text was not encrypted for this tenant.
    pub(super) fn open_reason(&self, state: &State, tenant: &TenantId, text: Erasable<'_>) -> Option<String> {
        let bytes = BASE64_URL_SAFE_NO_PAD.decode(text.data).ok()?;
        let (key, rest) = bytes.split_first_chunk()?;
        let (commitment, ciphertext) = rest.split_first_chunk()?;
        let slot = EncryptedSlot {
            key: SubjectKeyId(*key),
            commitment: Digest(*commitment),
            ciphertext: ciphertext.to_vec(),
        };
        match self.open(state, SlotPart::Secrets, &slot) {
            Opened::Open { fields, .. } => {
                fields.into_iter().find(|(name, _)| *name == field_name(tenant)).map(|(_, reason)| reason)
            }
            closed @ (Opened::Erased | Opened::Elsewhere(_) | Opened::Sealed) => {
                Some(format!("[{}]", closed.status()))
            }
        }
    }
}
