//! Encryption at rest. A node's data is encrypted under keys that are never stored in plaintext.
//!
//! Encrypted data, each kind by a wrapper around the plain store, and all through one [`Encryptor`]:
//! - Raft's log: the payload of every record ([`EncryptedLog`]). Positions, the vote, and how far the log is purged or
//!   committed stay readable. They are numbers only, protected by a CRC. Anyone who can write to the disk can change
//!   them, just as they could erase them.
//! - Rows: every value ([`EncryptedEngine`]). Row keys stay readable because rows are scanned in their order; they hold
//!   ids, numbers and times. In tables whose keys name persons (`rows::HIDDEN`) the key is replaced by an HMAC and
//!   encrypted with the value. The tally of all rows is keyed and encrypted too, so that an old value put back is
//!   noticed ([`RowGuard`]).
//! - The journal: every record ([`EncryptedJournal`]).
//! - Segments of the audit trail, and snapshots that are being received, which are stored beside them
//!   ([`crate::CompressedSegments`], or [`EncryptedSegments`] for uncompressed files). A segment's address is the hash
//!   of its plain bytes. It is the same on every node, while each node's file differs.
//! - The node's signing key ([`Encryptor::encrypt_file`]).
//!
//! Not encrypted: `identity` and `node-id` (addresses and names of nodes, the cluster's name), `checkpoints` (hashes
//! and signatures that are public), `sealed-bytes` (one number), `format` files, and the operator's own files:
//! configuration, certificates, tokens.
//!
//! Keys: the node's data keys are stored in its key ring (`key-ring` in the data directory), each wrapped by a
//! key-encryption key that a provider holds (`only1mcp-keys`). They are in memory while the node runs, and are wiped
//! when it ends.
//!
//! Algorithm: AES-256-GCM under a key derived by HKDF-SHA-256 from data key, salt and ring id. A salt of 256 random
//! bits is drawn at each start of the process, and one for each file that is written. The nonce is a counter under that
//! salt. So no pair of key and nonce is ever used twice, whatever a crash undid. Every encrypted piece carries the data
//! key's id, the salt and the counter.
//!
//! Associated data: the ring (and so the node), the kind, and the position. The position of a log record is its term,
//! leader and index; of a journal record its number; of a row its key; of a segment's frame the address and the offset.
//! A piece that was moved, cut or taken from another node cannot be decrypted.

mod encryptor;
mod journal;
mod keys;
mod log;
mod rows;
mod segments;
mod tally;

pub use encryptor::{CiphertextHeader, Encryptor, SEALED_BYTES, SaltSource};
pub(crate) use encryptor::{FileDecryptor, Kind, Stream, data_key_of};
pub use journal::EncryptedJournal;
pub use keys::{EncryptionKeys, Key32};
pub use log::EncryptedLog;
pub use rows::EncryptedEngine;
pub use segments::EncryptedSegments;
pub use tally::RowGuard;

use only1mcp_domain::limits::{ROW_BYTES_MAX, ROW_KEY_BYTES_MAX};

/// The maximum size of a stored row value: encrypted, and with its key where that is hidden. Units: bytes.
pub const STORED_ROW_BYTES_MAX: usize = ROW_BYTES_MAX + ROW_KEY_BYTES_MAX + 2 + SEALED_BYTES;
