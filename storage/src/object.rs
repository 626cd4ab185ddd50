//! Objects: the bytes of a segment or blob, compressed and encrypted in one piece, for storage outside the node.
//!
//! ```text
//! object     magic 8 | version u32 | encrypted plaintext      (little-endian)
//! plaintext  uncompressed length u64 | compressed bytes
//! ```
//!
//! Compression and encryption are those of a node's own files. Each object has a random salt, and is bound to its
//! header and its address.

use std::collections::BTreeMap;

use only1mcp_domain::ids::Digest;

use crate::compression::codec;
use crate::encryption::{EncryptionKeys, Encryptor, Key32, Kind};
use crate::error::StorageError;
use crate::segments::len64;

/// The maximum uncompressed size of an object. A segment of the largest events has about half of it. Units: bytes.
pub const OBJECT_BYTES_MAX: usize = 2 << 30;

const MAGIC: [u8; 8] = *b"o1mcpobj";
const VERSION: u32 = 1;
/// Takes the place of a key ring's id, because objects belong to no node.
const RING: [u8; 16] = *b"only1mcp objects";

fn encryptor(key: &Key32) -> Result<Encryptor, StorageError> {
    Encryptor::with_system_randomness(EncryptionKeys {
        ring: RING,
        data: [(1, key.clone())].into(),
        current: 1,
        names: key.clone(),
        generations: BTreeMap::new(),
    })
}

fn header() -> Vec<u8> {
    [MAGIC.as_slice(), &VERSION.to_le_bytes()].concat()
}

fn position(address: &Digest) -> Vec<u8> {
    [header().as_slice(), &address.0].concat()
}

/// Compresses and encrypts `bytes`. The result differs each time.
/// Errors: `TooLarge`.
pub fn pack(key: &Key32, address: &Digest, bytes: &[u8]) -> Result<Vec<u8>, StorageError> {
    pack_within(key, address, bytes, OBJECT_BYTES_MAX)
}

/// Returns the bytes that were packed under this key and address.
/// Errors: `Corrupt` for any other object; `Version` when a later version wrote it; `TooLarge`.
pub fn unpack(key: &Key32, address: &Digest, object: &[u8]) -> Result<Vec<u8>, StorageError> {
    unpack_within(key, address, object, OBJECT_BYTES_MAX)
}

fn pack_within(key: &Key32, address: &Digest, bytes: &[u8], max: usize) -> Result<Vec<u8>, StorageError> {
    if bytes.len() > max {
        return Err(StorageError::TooLarge { what: "object", max });
    }
    let plaintext = [len64(bytes).to_le_bytes().as_slice(), &codec::compress(bytes)?].concat();
    Ok([header(), encryptor(key)?.seal(Kind::Object, &position(address), &plaintext)?].concat())
}

fn unpack_within(key: &Key32, address: &Digest, object: &[u8], max: usize) -> Result<Vec<u8>, StorageError> {
    let what = || format!("object {address}");
    let corrupt = |detail: &str| StorageError::Corrupt { what: what(), detail: detail.to_owned() };
    let parsed = object.strip_prefix(&MAGIC).and_then(<[u8]>::split_first_chunk);
    let (version, encrypted) = parsed.ok_or_else(|| corrupt("it has no object header"))?;
    let found = u32::from_le_bytes(*version);
    if found != VERSION {
        return Err(StorageError::Version { path: what(), found, known: VERSION });
    }
    let plaintext = encryptor(key)?
        .open(Kind::Object, &position(address), encrypted)
        .map_err(|_| corrupt("it was changed, moved, or encrypted under another key"))?;
    let (length, compressed) = plaintext.split_first_chunk().ok_or_else(|| corrupt("it is truncated"))?;
    let length = usize::try_from(u64::from_le_bytes(*length)).ok().filter(|length| *length <= max);
    let length = length.ok_or(StorageError::TooLarge { what: "object", max })?;
    codec::decompress(compressed, length).ok_or_else(|| corrupt("it cannot be decompressed"))
}

#[cfg(test)]
mod tests {
    use only1mcp_domain::limits::SEGMENT_EVENTS;

    use super::*;
    use crate::segment_format::RECORD_BYTES_MAX;

    const _: () = assert!(SEGMENT_EVENTS * (RECORD_BYTES_MAX + 1_024) < OBJECT_BYTES_MAX);

    #[test]
    fn size_is_bounded_in_both_directions() {
        let (key, address) = (Key32::take(&mut [1; 32]), Digest([2; 32]));
        let object = pack_within(&key, &address, &[0; 100], 100).unwrap();
        assert_eq!(unpack_within(&key, &address, &object, 100).unwrap(), [0; 100]);
        for refused in
            [pack_within(&key, &address, &[0; 100], 99), unpack_within(&key, &address, &object, 99)]
        {
            assert!(
                matches!(refused, Err(StorageError::TooLarge { what: "object", max: 99 })),
                "{refused:?}"
            );
        }
    }
}
