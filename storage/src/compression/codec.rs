//! Compresses bytes with Zstandard (RFC 8878). The result has one of two forms, with little-endian numbers:
//!
//! ```text
//! 01 | zstd of the bytes
//! 02 | text length u64 | binary length u64 | length of compressed text u64 | zstd of text | zstd of binary
//! ```
//!
//! The second form is for bytes that contain audit records: see `streams.rs`.

use std::cell::Cell;

use zstd::bulk::Decompressor;

use super::split::split;
use super::streams::{Hashes, Streams};
use crate::error::StorageError;
use crate::segments::len64;

const PLAIN: u8 = 1;
const RECORDS: u8 = 2;
/// Higher levels take several times as long on audit events, and save less than 1%.
const LEVEL: i32 = 2;

thread_local! {
    /// Creating one queries the CPU's features, which is slow in a virtual machine.
    static DECOMPRESSOR: Cell<Option<Decompressor<'static>>> = const { Cell::new(None) };
}

fn failed(error: std::io::Error) -> StorageError {
    StorageError::io("compress", "a frame", error)
}

/// Compresses bytes without searching them for audit records.
pub(super) fn compress_plain(bytes: &[u8]) -> Result<Vec<u8>, StorageError> {
    Ok([[PLAIN].as_slice(), &zstd::bulk::compress(bytes, LEVEL).map_err(failed)?].concat())
}

pub(crate) fn compress(bytes: &[u8]) -> Result<Vec<u8>, StorageError> {
    let Some(Streams { text, binary, .. }) = split(bytes) else { return compress_plain(bytes) };
    let mut zstd = zstd::bulk::Compressor::new(LEVEL).map_err(failed)?;
    let first = zstd.compress(&text).map_err(failed)?;
    let second = zstd.compress(&binary).map_err(failed)?;
    let lengths = [&text, &binary, &first].map(|bytes| len64(bytes).to_le_bytes());
    Ok([[RECORDS].as_slice(), lengths.as_flattened(), &first, &second].concat())
}

/// Returns `None` unless `compressed` holds exactly `length` bytes. Memory use is bounded by a multiple of `length`.
pub(crate) fn decompress(compressed: &[u8], length: usize) -> Option<Vec<u8>> {
    decompress_with(compressed, length, Hashes::Computed)
}

/// Decompresses one Zstandard frame of exactly `length` bytes.
fn exactly(compressed: &[u8], length: usize) -> Option<Vec<u8>> {
    let mut zstd = DECOMPRESSOR.take().or_else(|| Decompressor::new().ok())?;
    let out = zstd.decompress(compressed, length).ok()?;
    DECOMPRESSOR.set(Some(zstd));
    (out.len() == length).then_some(out)
}

pub(super) fn decompress_with(compressed: &[u8], length: usize, hashes: Hashes) -> Option<Vec<u8>> {
    match compressed.split_first()? {
        (&PLAIN, rest) => exactly(rest, length),
        (&RECORDS, mut rest) => {
            let mut number =
                || usize::try_from(u64::from_le_bytes(*rest.split_off(..8)?.first_chunk()?)).ok();
            let (text_bytes, binary_bytes, first_bytes) = (number()?, number()?, number()?);
            // Escaping at most doubles the text.
            if text_bytes > length.saturating_mul(2) || binary_bytes > length {
                return None;
            }
            let (first, second) = rest.split_at_checked(first_bytes)?;
            Streams::new(exactly(first, text_bytes)?, exactly(second, binary_bytes)?).join(length, hashes)
        }
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use only1mcp_domain::audit::ChainHead;
    use proptest::collection::vec;
    use proptest::prelude::*;
    use proptest::sample::Index;

    use super::*;
    use crate::segment_format::encode_record;

    fn prefixed(value: Vec<u8>) -> Vec<u8> {
        [u32::try_from(value.len()).unwrap().to_be_bytes().to_vec(), value].concat()
    }

    fn value() -> impl Strategy<Value = Vec<u8>> {
        let from = |bytes: &'static [u8], length| vec(proptest::sample::select(bytes), length);
        prop_oneof![
            vec(any::<u8>(), 0..40),
            from(b"0123456789abcdef", 0..600),
            from(b"0189abefgA:`/", 0..40),
            from(b"\xf5\0\x01\x04", 0..20),
        ]
    }

    /// Bytes that are shaped more or less like a canonical event.
    fn event() -> impl Strategy<Value = Vec<u8>> {
        let parts = vec(value().prop_map(prefixed), 0..3).prop_map(|parts| parts.concat());
        let field = (0..0x1c_u8, prop_oneof![value(), parts])
            .prop_map(|(tag, value)| [vec![tag], prefixed(value)].concat());
        let fields = (vec(field, 0..6), vec(any::<u8>(), 0..3))
            .prop_map(|(fields, rest)| [vec![2], fields.concat(), rest].concat());
        prop_oneof![4 => fields, 1 => value()]
    }

    /// Records, some of which break the chain.
    fn records() -> impl Strategy<Value = Vec<u8>> {
        vec((event(), 0..12_u8), 1..8).prop_map(|events| {
            let (mut head, mut out) = (ChainHead::default(), Vec::new());
            for (bytes, defect) in events {
                let mut event = head.append(bytes);
                match defect {
                    0 => event.index.0 = u64::MAX,
                    1 => event.hash.0[0] ^= 1,
                    2 => event.digest.0[0] ^= 1,
                    _ => {}
                }
                encode_record(&event, &mut out).unwrap();
            }
            out
        })
    }

    proptest! {
        #[test]
        fn any_piece_of_any_records_is_restored(mut bytes in records(), [from, to, flip] in any::<[Index; 3]>()) {
            let (from, to) = (from.index(bytes.len()) / 2, bytes.len() - to.index(bytes.len()) / 2);
            let flip = flip.index(bytes.len());
            for _ in 0..2 {
                for piece in [&bytes[..], &bytes[from..to]] {
                    let compressed = compress(piece).unwrap();
                    prop_assert_eq!(decompress(&compressed, piece.len()), Some(piece.to_vec()));
                    prop_assert_eq!(decompress(&compressed, piece.len() + 1), None);
                    prop_assert_eq!(decompress(&compressed, piece.len() - 1), None);
                }
                bytes[flip] ^= 1;
            }
        }

        #[test]
        fn invalid_streams_never_give_another_length(text in value(), binary in value(), length in 0..300_usize) {
            let joined = Streams::new(text, binary).join(length, Hashes::Computed);
            prop_assert!(joined.is_none_or(|out| out.len() == length));
        }
    }

    #[test]
    fn repeated_random_values_are_stored_once() {
        let value = ChainHead::default().append(Vec::new()).hash;
        let field = |tag: u8, value: &[u8]| [vec![tag], prefixed(value.to_vec())].concat();
        let event = [vec![2], field(0x0a, &value.0), field(0x10, value.to_string().as_bytes())].concat();
        let (mut head, mut bytes) = (ChainHead::default(), Vec::new());
        (0..3).for_each(|_| encode_record(&head.append(event.clone()), &mut bytes).unwrap());
        // The first record's index and hash, three digests, and the value.
        assert_eq!(split(&bytes).unwrap().binary.len(), 8 + 32 + 3 * 32 + 32);
        assert_eq!(decompress(&compress(&bytes).unwrap(), bytes.len()), Some(bytes));
    }

    #[test]
    fn a_record_of_escape_bytes_stays_within_the_bound_on_text() {
        let mut bytes = vec![0xf5; 5_000];
        encode_record(&ChainHead::default().append(vec![0xf5; 5_000]), &mut bytes).unwrap();
        let mut compressed = compress(&bytes).unwrap();
        assert_eq!(compressed[0], RECORDS);
        assert_eq!(decompress(&compressed, bytes.len()), Some(bytes.clone()));
        compressed[1..9].fill(0x7f);
        assert_eq!(decompress(&compressed, bytes.len()), None, "nothing is allocated for a false length");
    }
}
