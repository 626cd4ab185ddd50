//! Tests of compressed segments, with and without encryption: size, cost of reads, parts, and both formats side by side.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use only1mcp_domain::audit::ChainHead;
use only1mcp_domain::ids::{AuditIndex, Digest};
use only1mcp_storage::SegmentCopy::{Part, Whole};
use only1mcp_storage::blob::{BlobKind, read_blob, write_blob};
use only1mcp_storage::{
    CompressedFrame, EncryptedSegments, Encryptor, Key32, MemDisk, MemOptions, MemSegments, SegmentCopy,
    Segments, StorageError, read_segment, segment_exists, stores,
};

use crate::calls::calls;
use crate::segments::{check, seal};
use crate::support::{encryptor, keys};

pub const ADDRESS: Digest = Digest([9; 32]);

pub fn disk() -> MemDisk {
    MemDisk::new(MemOptions::default())
}

pub fn with_and_without_keys(test: impl Fn(Option<&Arc<Encryptor>>)) {
    test(None);
    test(Some(&encryptor(7)));
}

/// Opens a store as a node does at feature level 19.
pub fn compressing(files: impl Segments, keys: Option<&Arc<Encryptor>>) -> Arc<dyn Segments> {
    let files = stores::segments(files, keys);
    files.enable_compression();
    files
}

/// Opens a store as versions without compression do.
pub fn released(disk: &MemDisk, keys: Option<&Arc<Encryptor>>) -> Arc<dyn Segments> {
    match keys {
        Some(keys) => Arc::new(EncryptedSegments::new(disk.segments(), keys.clone())),
        None => Arc::new(disk.segments()),
    }
}

pub fn content(length: usize) -> Vec<u8> {
    let period: Vec<u8> = (0..251).collect();
    period.repeat(length / 251 + 1)[..length].to_vec()
}

pub fn read_all(files: &dyn Segments, address: &Digest, copy: SegmentCopy) -> Result<Vec<u8>, StorageError> {
    files.read(address, copy, 0, usize::MAX)
}

/// Of the 500 bytes that a call may take, 70 are left for its cost record and the indexes.
#[test]
fn events_of_a_call_take_at_most_430_bytes() {
    let (disk, events) = (disk(), calls(1_000));
    let files = compressing(disk.segments(), Some(&encryptor(7)));
    let name = seal(&*files, ChainHead::default(), &events);
    let stored = disk.segment_bytes(&name.address).unwrap().len();
    assert!(name.bytes > 1_200_000 && stored <= 430_000, "{} bytes take {stored}", name.bytes);
    assert_eq!(check(&*files, name, ChainHead::default()).unwrap(), name);
    for (page, expected) in events.chunks(128).enumerate() {
        assert_eq!(read_segment(&*files, &name, AuditIndex(1 + 128 * page as u64), 128).unwrap(), expected);
    }
    // A peer sends the same bytes as ever, in chunks that ignore the boundaries of records.
    let (bytes, plain) = (read_all(&*files, &name.address, Whole).unwrap(), self::disk().segments());
    assert_eq!(seal(&plain, ChainHead::default(), &events), name);
    assert!(read_all(&plain, &name.address, Whole).unwrap() == bytes);
    for (number, chunk) in bytes.chunks(256 << 10).enumerate() {
        files.append(&name.address, (number as u64) << 18, chunk).unwrap();
    }
    files.finish(&name.address).unwrap();
    assert!(disk.segment_bytes(&name.address).unwrap().len() <= 430_000);
    assert!(read_all(&*files, &name.address, Whole).unwrap() == bytes);
}

#[test]
fn frames_are_copied_to_a_store_with_other_keys_or_without_compression() {
    with_and_without_keys(|keys| {
        let from = compressing(disk().segments(), keys);
        let name = seal(&*from, ChainHead::default(), &calls(20));
        for to in
            [compressing(disk().segments(), Some(&encryptor(8))), stores::segments(disk().segments(), None)]
        {
            let mut offset = 0;
            while let Some(frame) = from.read_frame(&name.address, offset).unwrap() {
                to.append_frame(&name.address, offset, &frame).unwrap();
                offset += u64::from(frame.uncompressed_bytes);
            }
            to.finish(&name.address).unwrap();
            assert_eq!(check(&*to, name, ChainHead::default()).unwrap(), name);
        }
        assert_eq!(from.read_frame(&name.address, 1).unwrap(), None, "no frame begins there");
        let plain = stores::segments(disk().segments(), keys);
        assert_eq!(
            plain.read_frame(&seal(&*plain, ChainHead::default(), &calls(1)).address, 0).unwrap(),
            None
        );
    });
}

#[test]
fn frame_stands_for_one_byte_to_two_mebibytes() {
    let files = compressing(disk().segments(), None);
    let append = |offset, uncompressed_bytes| {
        files.append_frame(&ADDRESS, offset, &CompressedFrame { payload: vec![1].into(), uncompressed_bytes })
    };
    for length in [0, (2 << 20) + 1] {
        assert!(matches!(append(0, length), Err(StorageError::Corrupt { .. })));
    }
    append(0, 1).unwrap();
    append(1, 2 << 20).unwrap();
    assert!(
        matches!(read_all(&*files, &ADDRESS, Part), Err(StorageError::Corrupt { .. })),
        "they are not zstd"
    );
}

#[test]
fn older_versions_read_everything_until_compression_is_enabled() {
    with_and_without_keys(|keys| {
        let (disk, events) = (disk(), calls(20));
        let files = stores::segments(disk.segments(), keys);
        let name = seal(&*files, ChainHead::default(), &events);
        files.append(&ADDRESS, 0, b"begun").unwrap();
        assert_eq!(files.compress(&name.address).unwrap(), 0);
        check(&*released(&disk, keys), name, ChainHead::default()).unwrap();

        files.enable_compression();
        check(&*files, name, ChainHead::default()).unwrap();
        let written = files.compress(&name.address).unwrap();
        assert_eq!(written, disk.segment_bytes(&name.address).unwrap().len() as u64);
        assert!(written < name.bytes / 2);
        assert_eq!(files.compress(&name.address).unwrap(), 0);
        assert_eq!(files.compress(&Digest([1; 32])).unwrap(), 0, "there is no such file");
        // A restarted node reads its files before it knows the feature level.
        check(&*stores::segments(disk.segments(), keys), name, ChainHead::default()).unwrap();

        let restarted = compressing(disk.segments(), keys);
        restarted.append(&ADDRESS, 5, b" before").unwrap();
        restarted.finish(&ADDRESS).unwrap();
        assert_eq!(read_all(&*released(&disk, keys), &ADDRESS, Whole).unwrap(), b"begun before");
    });
}

#[test]
fn part_is_continued_after_a_restart_and_read_anywhere() {
    with_and_without_keys(|keys| {
        let (disk, content) = (disk(), content(900_000));
        let mut at = 0;
        for length in [0, 1, 256 << 10, (256 << 10) + 1, 3, 375_707] {
            let files = compressing(disk.segments(), keys);
            assert_eq!(files.size(&ADDRESS, Part).unwrap().unwrap_or(0), at as u64);
            let refused = files.append(&ADDRESS, at as u64 + 1, b"x");
            assert!(matches!(refused, Err(StorageError::Refused { .. })), "{refused:?}");
            files.append(&ADDRESS, at as u64, &content[at..at + length]).unwrap();
            at += length;
        }
        let files = compressing(disk.segments(), keys);
        let compare = |copy| {
            assert_eq!(files.size(&ADDRESS, copy).unwrap(), Some(900_000));
            for (from, length) in [(0, 1), (0, 0), (0, 999_999), (262_144, 2), (899_999, 9), (900_000, 5)] {
                let read = files.read(&ADDRESS, copy, from as u64, length).unwrap();
                assert!(read == content[from..content.len().min(from + length)], "{from}");
            }
        };
        compare(Part);
        assert!(!files.exists(&ADDRESS).unwrap());
        files.finish(&ADDRESS).unwrap();
        compare(Whole);
        assert!(files.parts().unwrap().is_empty() && disk.segment_bytes(&ADDRESS).unwrap().len() < 9_000);
        files.remove(&ADDRESS, Whole).unwrap();
        assert!(matches!(read_all(&*files, &ADDRESS, Whole), Err(StorageError::Refused { .. })));
    });
}

#[test]
fn blob_is_compressed_and_replaced() {
    with_and_without_keys(|keys| {
        let (disk, address) = (disk(), BlobKind::Totals.address(&[1; 24]));
        let files = compressing(disk.segments(), keys);
        for payload in [vec![1; 300_000], vec![2; 300_000], Vec::new()] {
            write_blob(&*files, &address, &payload).unwrap();
            assert!(read_blob(&*files, &address, Whole).unwrap() == Some(payload));
            assert!(disk.segment_bytes(&address).unwrap().len() < 1_000);
        }
    });
}

/// Counts reads and their bytes.
#[derive(Clone)]
struct Counted(Arc<(MemSegments, [AtomicUsize; 2])>);

impl Counted {
    fn take(&self) -> [usize; 2] {
        self.0.1.each_ref().map(|count| count.swap(0, Ordering::Relaxed))
    }
}

impl Segments for Counted {
    fn size(&self, address: &Digest, copy: SegmentCopy) -> Result<Option<u64>, StorageError> {
        self.0.0.size(address, copy)
    }

    fn read(
        &self,
        address: &Digest,
        copy: SegmentCopy,
        at: u64,
        length: usize,
    ) -> Result<Vec<u8>, StorageError> {
        self.0.1[0].fetch_add(1, Ordering::Relaxed);
        self.0.1[1].fetch_add(length, Ordering::Relaxed);
        self.0.0.read(address, copy, at, length)
    }

    fn append(&self, address: &Digest, offset: u64, bytes: &[u8]) -> Result<(), StorageError> {
        self.0.0.append(address, offset, bytes)
    }

    fn finish(&self, address: &Digest) -> Result<(), StorageError> {
        self.0.0.finish(address)
    }

    fn remove(&self, address: &Digest, copy: SegmentCopy) -> Result<(), StorageError> {
        self.0.0.remove(address, copy)
    }

    fn addresses(&self) -> Result<Vec<Digest>, StorageError> {
        self.0.0.addresses()
    }

    fn parts(&self) -> Result<Vec<Digest>, StorageError> {
        self.0.0.parts()
    }
}

#[test]
fn opening_a_file_takes_a_fixed_number_of_small_reads() {
    with_and_without_keys(|keys| {
        let counted = Counted(Arc::new((disk().segments(), Default::default())));
        let files = compressing(counted.clone(), keys);
        let name = seal(&*files, ChainHead::default(), &calls(30));
        (0..200).for_each(|at| files.append(&ADDRESS, at, &[at as u8]).unwrap());
        files.finish(&ADDRESS).unwrap();
        counted.take();
        let files = compressing(counted.clone(), keys);
        assert!(files.exists(&ADDRESS).unwrap());
        assert_eq!(counted.take(), [0, 0]);
        assert_eq!(files.read(&ADDRESS, Whole, 150, 1).unwrap(), [150]);
        assert_eq!(counted.take()[0], 4, "header, head and body of the table, and one frame");
        assert!(segment_exists(&*files, &name));
        let [reads, bytes] = counted.take();
        assert!(reads == 4 && bytes < 400, "{reads} reads of {bytes} bytes");
    });
}

#[test]
fn reencryption_leaves_no_frame_under_an_old_key() {
    let (disk, encryptor, content) = (disk(), encryptor(7), content(300_000));
    let rotate = |id: u8| encryptor.use_key(id.into(), Key32::take(&mut [id; 32])).unwrap();
    compressing(disk.segments(), Some(&encryptor)).append(&ADDRESS, 0, &content[..9]).unwrap();
    assert!(encryptor.sealed_bytes() > 0);
    rotate(8);
    let files = compressing(disk.segments(), Some(&encryptor));
    files.append(&ADDRESS, 9, &content[9..]).unwrap();
    assert_eq!(files.sealed_under(&ADDRESS, Part).unwrap(), [2, 8].into());
    rotate(9);
    assert_eq!(encryptor.oldest_key_in_use(), 8, "the open part still encrypts");
    files.finish(&ADDRESS).unwrap();
    let before = disk.segment_bytes(&ADDRESS).unwrap().len() as u64;
    assert_eq!(files.reencrypt(&ADDRESS).unwrap(), before);
    assert_eq!(files.reencrypt(&ADDRESS).unwrap(), 0);
    assert_eq!(files.sealed_under(&ADDRESS, Whole).unwrap(), [9].into());
    assert_eq!(encryptor.sealed_bytes(), 0, "re-encrypted bytes do not count");
    let mut only = keys(7);
    (only.data, only.current) = ([(9, Key32::take(&mut [9; 32]))].into(), 9);
    let only = Arc::new(Encryptor::with_system_randomness(only).unwrap());
    assert!(read_all(&*compressing(disk.segments(), Some(&only)), &ADDRESS, Whole).unwrap() == content);
}

#[test]
fn rewrites_disturb_neither_readers_nor_writers() {
    with_and_without_keys(|keys| {
        let (disk, address) = (disk(), BlobKind::Totals.address(&[1; 24]));
        let (files, old) = (compressing(disk.segments(), keys), content(300_000));
        for round in 0..12 {
            files.remove(&address, Whole).unwrap();
            write_blob(&*released(&disk, keys), &address, &old).unwrap();
            std::thread::scope(|threads| {
                threads.spawn(|| files.compress(&address).unwrap());
                match round % 3 {
                    0 => (0..8)
                        .for_each(|_| assert!(read_blob(&*files, &address, Whole).unwrap().unwrap() == old)),
                    1 => write_blob(&*files, &address, b"new").unwrap(),
                    _ => files.remove(&address, Whole).unwrap(),
                }
            });
            let expected = [Some(old.clone()), Some(b"new".to_vec()), None];
            assert!(read_blob(&*files, &address, Whole).unwrap() == expected[round % 3], "round {round}");
        }
    });
}
