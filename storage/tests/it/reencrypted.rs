//! Tests of encrypting data again under the current data key, while the store is in use.

use std::sync::{Arc, mpsc};
use std::time::Duration;

use only1mcp_domain::ids::Digest;
use only1mcp_domain::row::Table;
use only1mcp_storage::{
    CiphertextHeader, EncryptedEngine, EncryptedSegments, Encryptor, Engine, FileSegments, Key32, MemDisk,
    MemOptions, SegmentCopy, Segments, StorageError,
};
use parking_lot::Mutex;

use crate::support::{encryptor, keys};

fn rotate(encryptor: &Encryptor) {
    encryptor.use_key(9, Key32::take(&mut [0x99; 32])).unwrap();
}

/// Returns keys that alternate between a hidden table and another one.
fn key(number: u16) -> Vec<u8> {
    let table = if number.is_multiple_of(2) { Table::Principals } else { Table::Roles };
    [[table.number()].as_slice(), &number.to_be_bytes(), &[1]].concat()
}

fn data_keys_of(rows: &[(Vec<u8>, Vec<u8>)]) -> Vec<u32> {
    let mut keys: Vec<u32> =
        rows.iter().map(|(_, sealed)| CiphertextHeader::of(sealed).unwrap().data_key).collect();
    keys.sort_unstable();
    keys.dedup();
    keys
}

#[test]
fn rows_under_an_older_key_are_resealed_in_steps() {
    let disk = MemDisk::new(MemOptions::default());
    let raw = disk.engine();
    let encryptor = encryptor(7);
    let engine = EncryptedEngine::new(disk.engine(), encryptor.clone());
    engine.replace_all(Box::new(std::iter::empty())).unwrap();
    let row = |number: u16| (key(number), Some(number.to_be_bytes().to_vec()));
    engine.write((0..100).map(row).collect(), true).unwrap();
    let all = || raw.scan(&[], &[0xff], 1_000).unwrap();
    assert_eq!(data_keys_of(&all()), [2]);
    let done = engine.reencrypt(&[], 10).unwrap();
    assert_eq!((done.rows, done.bytes), (10, 0), "everything is under the current key");
    rotate(&encryptor);
    // Otherwise a store larger than the limit for changing keys would cause one change after another.
    assert!(engine.reencrypt(&[], 5).unwrap().bytes > 0);
    assert_eq!(encryptor.sealed_bytes(), 0, "what is sealed again does not count");
    let (mut after, mut steps, mut looked, mut bytes) = (Vec::new(), 0, 0, 0);
    loop {
        let step = engine.reencrypt(&after, 7).unwrap();
        // A concurrent write must survive.
        engine.write(vec![(key(50), Some(vec![7, 7]))], false).unwrap();
        (steps, looked, bytes) = (steps + 1, looked + step.rows, bytes + step.bytes);
        match step.next {
            Some(next) => after = next,
            None => break,
        }
    }
    engine.sync().unwrap();
    assert!(steps > 14 && looked >= 100 && bytes > 0, "{steps} steps, {looked} rows, {bytes} bytes");
    assert_eq!(data_keys_of(&all()), [9]);
    assert_eq!(engine.get(&key(50)).unwrap(), Some(vec![7, 7]));
    for number in (0..100).filter(|number| *number != 50) {
        assert_eq!(engine.get(&key(number)).unwrap(), Some(number.to_be_bytes().to_vec()), "{number}");
    }
    // A new pass, for example after a restart, has nothing to do.
    assert_eq!(engine.reencrypt(&[], 1_000).unwrap().bytes, 0);
    drop(engine);
    let mut alone = keys(7);
    alone.data = [(9, Key32::take(&mut [0x99; 32]))].into();
    alone.current = 9;
    let alone = Arc::new(Encryptor::with_system_randomness(alone).unwrap());
    let reopened = EncryptedEngine::new(disk.engine(), alone);
    assert_eq!(
        reopened.get(&key(3)).unwrap(),
        Some(3_u16.to_be_bytes().to_vec()),
        "the old key is not needed"
    );
}

#[test]
fn resealed_segment_keeps_its_frame_positions() {
    let directory = tempfile::tempdir().unwrap();
    let encryptor = encryptor(7);
    // A node uses segments through a trait object.
    let segments = EncryptedSegments::new(FileSegments::open(directory.path()).unwrap(), encryptor.clone());
    let segments: Arc<dyn Segments> = Arc::new(segments);
    let raw = FileSegments::open(directory.path()).unwrap();
    let (address, absent) = (Digest([3; 32]), Digest([4; 32]));
    let inside: Vec<u8> = (0..100_000_u32).map(|n| n as u8).collect();
    let (first, second) = inside.split_at(70_001);
    segments.append(&address, 0, first).unwrap();
    segments.append(&address, 70_001, second).unwrap();
    segments.finish(&address).unwrap();
    let file = |()| raw.read(&address, SegmentCopy::Whole, 0, 1 << 20).unwrap();
    let before = file(());
    assert_eq!(segments.reencrypt(&address).unwrap(), 0, "it is under the current key");
    assert_eq!(segments.reencrypt(&absent).unwrap(), 0);
    rotate(&encryptor);
    assert_eq!(segments.reencrypt(&address).unwrap(), before.len() as u64);
    assert_eq!(encryptor.sealed_bytes(), 0, "what is sealed again does not count");
    let after = file(());
    assert_eq!(after.len(), before.len());
    assert_eq!(CiphertextHeader::of(&after[8..]).unwrap().data_key, 9);
    assert_eq!(segments.read(&address, SegmentCopy::Whole, 0, 1 << 20).unwrap(), inside);
    assert_eq!(segments.reencrypt(&address).unwrap(), 0);
    assert!(matches!(raw.read(&address, SegmentCopy::Part, 0, 1), Err(StorageError::Refused { .. })));
}

/// A store that calls `midway` while a segment is being re-encrypted. The test uses it to remove the segment from
/// another thread.
struct Midway {
    inner: FileSegments,
    midway: Mutex<Option<Box<dyn FnOnce() + Send>>>,
}

impl Segments for Midway {
    fn size(&self, address: &Digest, copy: SegmentCopy) -> Result<Option<u64>, StorageError> {
        self.inner.size(address, copy)
    }

    fn read(
        &self,
        address: &Digest,
        copy: SegmentCopy,
        offset: u64,
        length: usize,
    ) -> Result<Vec<u8>, StorageError> {
        self.inner.read(address, copy, offset, length)
    }

    fn append(&self, address: &Digest, offset: u64, bytes: &[u8]) -> Result<(), StorageError> {
        self.inner.append(address, offset, bytes)
    }

    fn finish(&self, address: &Digest) -> Result<(), StorageError> {
        let then = self.midway.lock().take();
        then.into_iter().for_each(|then| then());
        self.inner.finish(address)
    }

    fn remove(&self, address: &Digest, copy: SegmentCopy) -> Result<(), StorageError> {
        self.inner.remove(address, copy)
    }

    fn addresses(&self) -> Result<Vec<Digest>, StorageError> {
        self.inner.addresses()
    }

    fn parts(&self) -> Result<Vec<Digest>, StorageError> {
        self.inner.parts()
    }
}

/// Retention removed a segment while it was re-encrypted, and the file came back.
#[test]
fn segment_removed_while_resealing_does_not_come_back() {
    let directory = tempfile::tempdir().unwrap();
    let encryptor = encryptor(7);
    let inner = FileSegments::open(directory.path()).unwrap();
    let midway = Arc::new(Midway { inner, midway: Mutex::default() });
    let segments = Arc::new(EncryptedSegments::new(midway.clone(), encryptor.clone()));
    let address = Digest([3; 32]);
    segments.append(&address, 0, &[5; 1_000]).unwrap();
    segments.finish(&address).unwrap();
    rotate(&encryptor);
    let (gone, goes) = mpsc::channel();
    let by_another = segments.clone();
    *midway.midway.lock() = Some(Box::new(move || {
        let (begun, begins) = mpsc::channel();
        std::thread::spawn(move || {
            begun.send(()).unwrap();
            by_another.remove(&address, SegmentCopy::Whole).unwrap();
            gone.send(()).unwrap();
        });
        begins.recv().unwrap();
        // This gives the other thread time to remove it, if it could.
        std::thread::sleep(Duration::from_millis(100));
    }));
    assert!(segments.reencrypt(&address).unwrap() > 0);
    goes.recv().unwrap();
    assert_eq!(segments.size(&address, SegmentCopy::Whole).unwrap(), None);
    assert!(segments.addresses().unwrap().is_empty() && segments.parts().unwrap().is_empty());
}

/// A journal that is seldom written would keep its first data key for years.
#[test]
fn a_new_data_key_begins_a_new_journal_file() {
    let (directory, encryptor) = (tempfile::tempdir().unwrap(), encryptor(7));
    let open = || only1mcp_storage::stores::journal(directory.path(), Some(&encryptor)).unwrap();
    let journal = open();
    let append = || crate::support::durably(|flushed| journal.append("x".into(), flushed));
    append();
    rotate(&encryptor);
    append();
    assert_eq!(journal.sealed_under().unwrap(), [2, 9].into());
    journal.discard(only1mcp_storage::JournalPosition(1)).unwrap();
    drop(journal);
    assert_eq!(open().sealed_under().unwrap(), [9].into());
}
