//! Tests of objects: files that are compressed and encrypted in one piece.

use only1mcp_domain::audit::ChainHead;
use only1mcp_domain::ids::Digest;
use only1mcp_storage::object::{pack, unpack};
use only1mcp_storage::{Key32, MemDisk, MemOptions, StorageError};
use only1mcp_test_support::golden::read_golden;

use crate::calls::calls;
use crate::segments::{events, seal};
use crate::support::is_corrupt;

const ADDRESS: Digest = Digest([9; 32]);

fn key(byte: u8) -> Key32 {
    Key32::take(&mut [byte; 32])
}

fn segment(events: &[only1mcp_domain::audit::ChainedEvent]) -> Vec<u8> {
    let disk = MemDisk::new(MemOptions::default());
    disk.segment_bytes(&seal(&disk.segments(), ChainHead::default(), events).address).unwrap()
}

#[test]
fn object_is_smaller_and_differs_each_time() {
    let segment = segment(&calls(100));
    assert!(pack(&key(1), &ADDRESS, &segment).unwrap().len() < segment.len() / 3);
    for bytes in [&segment[..], b"x", b""] {
        let object = pack(&key(1), &ADDRESS, bytes).unwrap();
        assert!(unpack(&key(1), &ADDRESS, &object).unwrap() == bytes);
        assert!(pack(&key(1), &ADDRESS, bytes).unwrap() != object);
    }
}

#[test]
fn object_opens_only_unchanged_and_with_its_key_and_address() {
    let good = pack(&key(1), &ADDRESS, b"some bytes").unwrap();
    assert!(is_corrupt(&unpack(&key(2), &ADDRESS, &good)));
    assert!(is_corrupt(&unpack(&key(1), &Digest([8; 32]), &good)));
    for byte in 0..good.len() {
        assert!(is_corrupt(&unpack(&key(1), &ADDRESS, &good[..byte])), "cut at {byte}");
        let mut bad = good.clone();
        bad[byte] ^= 2;
        let refused = unpack(&key(1), &ADDRESS, &bad);
        let as_version = matches!(refused, Err(StorageError::Version { known: 1, .. }));
        assert!(if (8..12).contains(&byte) { as_version } else { is_corrupt(&refused) }, "byte {byte}");
    }
}

#[test]
fn stored_objects_stay_readable() {
    let segment = segment(&events(&mut ChainHead::default(), 3));
    // The events of a call repeat its id.
    let with_repeats = self::segment(&calls(2));
    for (file, bytes) in [
        ("object-segment.v1.hex", &segment[..]),
        ("object-blob.v1.hex", &[7; 100][..]),
        ("object-calls.v1.hex", &with_repeats[..]),
    ] {
        let stored = read_golden(file, &pack(&key(1), &ADDRESS, bytes).unwrap());
        assert_eq!(unpack(&key(1), &ADDRESS, &stored).unwrap(), bytes);
    }
}
