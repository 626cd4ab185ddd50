//! Encrypts the label of a new API key as erasable text, under its owner's key.

use only1mcp_domain::State;
use only1mcp_domain::command::{Command, RecordCommand};
use only1mcp_domain::erasable::Erasable;
use only1mcp_domain::model::ApiKey;

use super::keys::{EncryptError, PersonalKeys};
use super::reasons::{NOT_STORED, encrypt};

impl PersonalKeys {
    /// Errors: the command has a new label, and its owner's data stays in another region.
    pub(super) async fn encrypt_key_label(
        &self,
        state: &State,
        command: &mut Command,
    ) -> Result<(), EncryptError> {
        match command {
            // The label of a run-as key holds only an id.
            Command::Record(RecordCommand::CreateApiKey(key)) if key.run_as.is_none() => {
                key.label = self.encrypted_label(state, key).await?.unwrap_or_else(|| NOT_STORED.to_owned());
            }
            // This label is stored in plaintext already, so it must not prevent the rotation.
            Command::RotateApiKey { new, .. } if Erasable::parse(&new.label).is_none() => {
                if let Ok(Some(label)) = self.encrypted_label(state, new).await {
                    new.label = label;
                }
            }
            _ => {}
        }
        Ok(())
    }

    /// Returns `None` if the owner has a personal key that this node lacks.
    async fn encrypted_label(&self, state: &State, key: &ApiKey) -> Result<Option<String>, EncryptError> {
        let ApiKey { tenant, principal, label, .. } = key;
        if label.contains(char::is_control) {
            // `apply` refuses it for these, and the log need not hold the rest.
            return Ok(Some(label.matches(char::is_control).collect()));
        }
        let has_key =
            state.subjects.get(&(tenant.clone(), principal.clone())).is_some_and(|one| one.key.is_some());
        if label.trim().is_empty() || !has_key {
            return Ok(Some(label.clone()));
        }
        self.residents().unlock(state, tenant).await?;
        self.residents().of(state, tenant).key()?;
        let Some((id, personal)) = self.of(state, tenant, principal) else { return Ok(None) };
        Ok(Some(encrypt((id, &personal), tenant, label)?))
    }
}
