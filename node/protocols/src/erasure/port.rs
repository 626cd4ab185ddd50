//! Implements the port for personal data: encryption, decryption for authorized readers, and the key table for
//! backups.

use only1mcp_cluster::{Encrypting, NotEncrypted, Opened, PersonalPort, WrappedGenerationKey};
use only1mcp_domain::State;
use only1mcp_domain::activity::{Caller, Record};
use only1mcp_domain::audit::DigestKey;
use only1mcp_domain::command::Entry;
use only1mcp_domain::decide::Reason;
use only1mcp_domain::erasable::Erasable;
use only1mcp_domain::ids::{PrincipalId, TenantId};
use only1mcp_domain::model::{EncryptedSlot, SlotPart, Tags, Upstream};
use only1mcp_keys::{RecoveryPublic, open_slot, table_context};

use super::keys::{EncryptError, PersonalKeys, attributes_of};
use super::residents::Residence;

fn not_sealed(error: EncryptError) -> NotEncrypted {
    match error {
        EncryptError::Elsewhere { region } => NotEncrypted::Elsewhere { region },
        EncryptError::Locked => NotEncrypted::TenantKey { detail: error.to_string() },
        EncryptError::Key(error) => {
            tracing::warn!(code = "NOT_SEALED", %error, "cannot encrypt an entry: its provider returned no key");
            NotEncrypted::TenantKey { detail: error.to_string() }
        }
        EncryptError::NoGeneration(_) => {
            tracing::error!(code = "NOT_SEALED", %error, "cannot encrypt an entry: this node lacks the key of the current generation");
            NotEncrypted::NoKey
        }
    }
}

impl PersonalPort for PersonalKeys {
    fn seal_entry<'a>(&'a self, entry: &'a mut Entry) -> Encrypting<'a> {
        Box::pin(async move { self.seal_all(entry).await.map_err(not_sealed) })
    }

    fn seal(&self, caller: &mut Caller) {
        if caller.ip.is_none() && caller.user_agent.is_empty() {
            return;
        }
        caller.personal = self.context(&self.handle().state(), caller);
        caller.ip = None;
        caller.user_agent.clear();
    }

    fn encrypt_texts(&self, record: &mut Record) {
        self.encrypt_caller_texts(record);
    }

    fn stored_session(&self, caller: (&TenantId, &PrincipalId), tenant: &TenantId, id: &str) -> String {
        self.session_text(caller, tenant, id).unwrap_or_else(|| id.to_owned())
    }

    fn serves(&self, state: &State, tenant: &TenantId) -> Result<(), Reason> {
        match self.residents().of(state, tenant) {
            Residence::Anywhere | Residence::InRegion(..) => Ok(()),
            Residence::Elsewhere { .. } => Err(Reason::WrongRegion),
            Residence::Locked => Err(Reason::TenantKeyLocked),
        }
    }

    fn digest_key(&self, state: &State, tenant: &TenantId, principal: &PrincipalId) -> Option<DigestKey> {
        self.digest_key_of(state, (tenant, principal))
    }

    fn pseudonym_key(&self, state: &State, tenant: &TenantId) -> Option<DigestKey> {
        self.in_force(state).map(|(_, key)| DigestKey::of_generation(key.bytes(), tenant))
    }

    fn attributes(&self, state: &State, tenant: &TenantId, principal: &PrincipalId) -> Option<Tags> {
        let record = &state.principals.get(&(tenant.clone(), principal.clone()))?.value;
        let slot = &record.personal.as_ref()?.slot;
        let (_, key) = self.of(state, tenant, principal)?;
        Some(attributes_of(open_slot(&key, SlotPart::After, slot).ok()?).1)
    }

    fn open(&self, state: &State, part: SlotPart, slot: &EncryptedSlot) -> Opened {
        let Some((tenant, _)) = state.lookup.subject_of(slot.key) else { return Opened::Erased };
        if let Residence::Elsewhere { region } = self.residents().of(state, tenant) {
            return Opened::Elsewhere(region);
        }
        let Some(key) = self.by_id(state, slot.key) else { return Opened::Sealed };
        // A record's data is encrypted as `After` when it is stored. The event of the next change shows it as `Before`.
        let sealed_as = if part == SlotPart::Before { SlotPart::After } else { part };
        match open_slot(&key, sealed_as, slot) {
            Ok(fields) => {
                let (fields, attributes) = attributes_of(fields);
                Opened::Open { fields, attributes }
            }
            Err(error) => {
                tracing::error!(key = %slot.key, %error, "cannot decrypt personal data");
                Opened::Sealed
            }
        }
    }

    fn open_erasable(&self, state: &State, tenant: &TenantId, text: Erasable<'_>) -> String {
        self.open_reason(state, tenant, text).unwrap_or_else(|| text.to_string())
    }

    fn upstream(&self, state: &State, record: &Upstream) -> Option<Upstream> {
        self.residents().open_upstream(state, record)
    }

    fn wrap_generation_key(
        &self,
        state: &State,
        recovery_public: &str,
    ) -> Result<WrappedGenerationKey, String> {
        let (generation, key) =
            self.in_force(state).ok_or("this node has no key of the current generation")?;
        let recovery = RecoveryPublic::parse(recovery_public).map_err(|error| error.to_string())?;
        let wrapped = recovery.wrap(&key, &table_context(generation)).map_err(|error| error.to_string())?;
        Ok(WrappedGenerationKey { generation, wrapped })
    }
}
