//! Encryption of the data directory: unsealing, key rotation, and re-encryption of older data.

pub mod archive_key;
pub mod progress;
pub mod reencrypt;
pub mod rotate;
pub mod unseal;
pub mod unused_keys;
