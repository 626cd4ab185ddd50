//! Encryption keys of a simulated node, whose disk is encrypted like a real one.

use std::sync::Arc;

use only1mcp_storage::{EncryptionKeys, Encryptor, Key32, StorageError};
use parking_lot::Mutex;

use crate::oracle::Life;
use crate::rng::Rng;
use crate::shared::locked;

/// Returns an encryptor with the node's keys, which survive crashes. Each run draws its own salts, which are the same for
/// the same seed.
pub fn encryptor(life: Life) -> Result<Arc<Encryptor>, StorageError> {
    let mut rng = Rng::new(life.node.0);
    let mut key = || {
        let mut bytes = [0; 32];
        rng.fill(&mut bytes);
        Key32::take(&mut bytes)
    };
    let (data, names) = ([(1, key())].into(), key());
    let ring = u128::from(life.node.0).to_be_bytes();
    let salts = Mutex::new(Rng::new((life.node.0 << 32) | life.number));
    let draw = move |salt: &mut [u8; 32]| {
        locked(&salts).fill(salt);
        Ok(())
    };
    Encryptor::new(
        EncryptionKeys { ring, data, current: 1, names, generations: Default::default() },
        Box::new(draw),
    )
    .map(Arc::new)
}
