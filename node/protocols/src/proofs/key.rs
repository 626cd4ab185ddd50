//! This node's signing key. The node makes it and keeps it on its disk under its data keys; the public half is in the
//! log.

use std::sync::Arc;

use only1mcp_consensus::Handle;
use only1mcp_domain::command::Command;
use only1mcp_proofs::SigningKey;
use only1mcp_storage::stores;
use only1mcp_storage::{CiphertextHeader, DataDirectory, Encryptor, StorageError};
use only1mcp_tls::host::HostEntropy;
use tokio::time::{Duration, sleep};
use zeroize::Zeroizing;

use crate::members::own::update_own_record;

const PLACE: &str = "signing-key";
const RETRY_PAUSE: Duration = Duration::from_millis(200);

/// Reads the seed of the directory's signing key; `None` if it has none.
/// Errors: the file is damaged.
pub fn stored_seed(directory: &DataDirectory, keys: stores::Keys<'_>) -> anyhow::Result<Option<[u8; 32]>> {
    let Some(stored) = directory.signing_key()? else { return Ok(None) };
    let plain = Zeroizing::new(match keys {
        Some(encryptor) => encryptor.open_file(PLACE, &stored)?,
        None => stored,
    });
    let seed = plain.as_slice().try_into();
    seed.map(Some).map_err(|_| anyhow::anyhow!("the file `signing-key` is corrupt: it holds no key"))
}

/// Returns the directory's signing key. Makes a new one if there is none; removing the file is how a key is changed.
pub fn signing_key(directory: &DataDirectory, keys: stores::Keys<'_>) -> anyhow::Result<Arc<SigningKey>> {
    let seed = match stored_seed(directory, keys)? {
        Some(seed) => seed,
        None => {
            let seed = HostEntropy.bytes();
            let stored = match keys {
                Some(encryptor) => encryptor.encrypt_file(PLACE, &seed)?,
                None => seed.to_vec(),
            };
            directory.write_signing_key(&stored)?;
            seed
        }
    };
    Ok(Arc::new(SigningKey::from_seed(seed)))
}

/// Re-encrypts the file if it is encrypted under another data key than the current one. Returns the bytes written.
pub fn reencrypt_signing_key(directory: &DataDirectory, encryptor: &Encryptor) -> Result<u64, StorageError> {
    let Some(stored) = directory.signing_key()? else { return Ok(0) };
    if CiphertextHeader::of(&stored).is_some_and(|head| head.data_key == encryptor.current()) {
        return Ok(0);
    }
    let plain = Zeroizing::new(encryptor.open_file(PLACE, &stored)?);
    let sealed = encryptor.encrypt_file(PLACE, &plain)?;
    directory.write_signing_key(&sealed)?;
    Ok(u64::try_from(sealed.len()).unwrap_or(u64::MAX))
}

/// Stores this node's public key in the cluster's records.
pub async fn publish_key(handle: Handle, key: Arc<SigningKey>) {
    let node = handle.node();
    loop {
        let state = handle.state();
        let record = state.nodes.get(&node).map(|record| &record.value);
        if record.and_then(|record| record.signing_key) == Some(key.public()) {
            return;
        }
        if record.is_some() {
            let command = Command::SetSigningKey { node, key: key.public() };
            if update_own_record(&handle, command, "signing key").await.is_break() {
                return;
            }
        }
        sleep(RETRY_PAUSE).await;
    }
}
