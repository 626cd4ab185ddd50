//! Golden files of a node's encrypted disk, byte for byte: whole small directories with their files' names and headers.
//! Keys and salts are fixed, so that every run writes the same bytes.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicU8, Ordering};

use bytes::Bytes;
use only1mcp_domain::audit::{ChainHead, Expired, RetentionClass};
use only1mcp_domain::ids::AuditIndex;
use only1mcp_domain::row::Table;
use only1mcp_storage::blob::{BlobKind, read_blob, write_blob};
use only1mcp_storage::{
    DataDirectory, EncryptedEngine, EncryptedJournal, EncryptedLog, EncryptedSegments, Encryptor, Engine,
    FileJournal, FileRaftLog, FileSegments, Journal, JournalOptions, JournalPosition, LogPosition, LogRecord,
    MemDisk, MemOptions, RaftLog, RaftLogOptions, RowGuard, SavedVote, SegmentCopy, SegmentDraft,
    SegmentWriter, Segments, SledEngine, read_segment,
};
use only1mcp_test_support::golden::{golden, hex, read_golden, unhex};

use crate::compressed::compressing;
use crate::support::{durably, encryptor, files, keys};

/// Draws the salts 1, 2, 3, …
fn fixed_encryptor() -> Arc<Encryptor> {
    let drawn = AtomicU8::new(1);
    let draw = move |salt: &mut [u8; 32]| {
        *salt = [drawn.fetch_add(1, Ordering::Relaxed); 32];
        Ok(())
    };
    Arc::new(Encryptor::new(keys(7), Box::new(draw)).unwrap())
}

fn read_all(directory: &Path, under: &str, out: &mut BTreeMap<String, Vec<u8>>) {
    for entry in std::fs::read_dir(directory).unwrap() {
        let entry = entry.unwrap();
        let name = format!("{under}{}", entry.file_name().to_str().unwrap());
        if entry.path().is_dir() {
            read_all(&entry.path(), &format!("{name}/"), out);
        } else {
            out.insert(name, std::fs::read(entry.path()).unwrap());
        }
    }
}

/// Returns every file of a directory as text: a line with its name, then its bytes.
fn directory_text(directory: &Path) -> String {
    let mut files = BTreeMap::new();
    read_all(directory, "", &mut files);
    files.iter().map(|(name, bytes)| format!("file {name}\n{}", hex(bytes))).collect()
}

/// Creates a directory from the content of a golden file.
fn directory_from(text: Vec<u8>) -> tempfile::TempDir {
    let text = String::from_utf8(text).unwrap();
    let stored = tempfile::tempdir().unwrap();
    for file in text.split("file ").skip(1) {
        let (name, bytes) = file.split_once('\n').unwrap();
        let path = stored.path().join(name);
        std::fs::create_dir_all(path.parent().unwrap()).unwrap();
        std::fs::write(path, unhex(bytes)).unwrap();
    }
    stored
}

#[test]
fn raft_log() {
    let directory = tempfile::tempdir().unwrap();
    let open = |directory: &Path| FileRaftLog::open(directory, RaftLogOptions::default()).unwrap();
    let place = |index| LogPosition { term: 3, node: 2, index };
    let vote = SavedVote { term: 3, node: 2, committed: true };
    let log = EncryptedLog::new(open(directory.path()), fixed_encryptor());
    log.save_vote(vote).unwrap();
    for (index, payload) in [(1, "one"), (2, "two"), (3, "three"), (4, "cut off again")] {
        let record = LogRecord { position: place(index), payload: Bytes::from_static(payload.as_bytes()) };
        durably(|flushed| log.append(vec![record], flushed));
    }
    log.truncate_after(Some(place(3))).unwrap();
    log.save_committed(place(2)).unwrap();
    log.purge(place(1)).unwrap();
    let last = LogRecord { position: place(4), payload: Bytes::from_static(b"four") };
    durably(|flushed| log.append(vec![last], flushed));
    drop(log);
    // The places of marks depend on when syncs ended, so the stored log is read and not compared.
    let stored = directory_from(read_golden("log.v1.txt", directory_text(directory.path()).as_bytes()));
    let log = EncryptedLog::new(open(stored.path()), encryptor(7));
    let state = log.state().unwrap();
    assert_eq!((state.vote, state.last, state.purged), (Some(vote), Some(place(4)), Some(place(1))));
    let read: Vec<Bytes> = log.read(2, 9).unwrap().into_iter().map(|record| record.payload).collect();
    assert_eq!(read, [&b"two"[..], b"three", b"four"]);
}

#[test]
fn journal() {
    let directory = tempfile::tempdir().unwrap();
    let open = |directory: &Path| FileJournal::open(directory, JournalOptions::default()).unwrap();
    let journal = EncryptedJournal::new(open(directory.path()), fixed_encryptor());
    for record in ["one", "two"] {
        durably(|flushed| journal.append(Bytes::from_static(record.as_bytes()), flushed));
    }
    drop(journal);
    // The reserved space, which is all zeros, is cut off.
    for path in files(directory.path(), ".log") {
        let bytes = std::fs::read(&path).unwrap();
        let end = bytes.iter().rposition(|byte| *byte != 0).unwrap() + 1;
        std::fs::write(path, &bytes[..end]).unwrap();
    }
    let stored = directory_from(golden("journal.v1.txt", directory_text(directory.path()).as_bytes()));
    let journal = EncryptedJournal::new(open(stored.path()), encryptor(7));
    let read = journal.read_after(JournalPosition(0)).unwrap();
    assert_eq!(read, [(JournalPosition(1), "one".into()), (JournalPosition(2), "two".into())]);
}

/// A segment with a payload that retention dropped.
#[test]
fn segments() {
    let directory = tempfile::tempdir().unwrap();
    let open = |directory: &Path, encryptor| {
        EncryptedSegments::new(FileSegments::open(directory).unwrap(), encryptor)
    };
    let files = open(directory.path(), fixed_encryptor());
    let mut head = ChainHead::default();
    let mut events: Vec<_> = (1..=4_u8).map(|number| head.append(vec![number; 40])).collect();
    events[1].bytes = Expired { class: RetentionClass::Authentication, number: 1 }.bytes();
    let mut draft = SegmentDraft::after(ChainHead::default(), events.len()).unwrap().rewritten();
    events.iter().for_each(|event| draft.add(event).unwrap());
    let mut writer = SegmentWriter::begin(&files, draft.finish().unwrap()).unwrap();
    events.iter().for_each(|event| writer.add(event).unwrap());
    let name = writer.finish().unwrap();
    let stored = directory_from(golden("segments.v1.txt", directory_text(directory.path()).as_bytes()));
    let files = open(stored.path(), encryptor(7));
    assert_eq!(files.addresses().unwrap(), [name.address]);
    assert_eq!(read_segment(&files, &name, AuditIndex(1), 9).unwrap(), events);
    let files = compressing(FileSegments::open(stored.path()).unwrap(), Some(&encryptor(7)));
    assert_eq!(read_segment(&*files, &name, AuditIndex(1), 9).unwrap(), events);
    assert!(files.compress(&name.address).unwrap() > 0);
    assert_eq!(read_segment(&*files, &name, AuditIndex(1), 9).unwrap(), events);
}

/// Another version of zstd may write other bytes, so the stored files are read and not compared.
#[test]
fn compressed_segments() {
    let field = |tag: u8, value: &[u8]| [&[tag], &(value.len() as u32).to_be_bytes()[..], value].concat();
    let mut head = ChainHead::default();
    // Every instruction of the text stream occurs.
    let event =
        |n: u8| [vec![1], field(3, &[0xf5, n]), field(0x0a, &[n; 16]), field(0x10, b"0123456789abcdef")];
    let events: Vec<_> = (1..=4).map(|number| head.append(event(number).concat())).collect();
    let blob = BlobKind::Costs.address(&[1; 24]);
    for (file, keys) in
        [("compressed-plain.v1.txt", None), ("compressed-encrypted.v1.txt", Some(fixed_encryptor()))]
    {
        let directory = tempfile::tempdir().unwrap();
        let open = |directory: &Path| compressing(FileSegments::open(directory).unwrap(), keys.as_ref());
        let name = crate::segments::seal(&*open(directory.path()), ChainHead::default(), &events);
        write_blob(&*open(directory.path()), &blob, &[7; 100]).unwrap();
        let stored = directory_from(read_golden(file, directory_text(directory.path()).as_bytes()));
        let files = open(stored.path());
        crate::segments::check(&*files, name, ChainHead::default()).unwrap();
        assert_eq!(read_segment(&*files, &name, AuditIndex(1), 9).unwrap(), events);
        assert_eq!(read_blob(&*files, &blob, SegmentCopy::Whole).unwrap().unwrap(), [7; 100]);
    }
}

/// Row keys that name persons are stored as pseudonyms.
#[test]
fn rows() {
    let rows = [
        (vec![Table::Roles.number(), 1], b"a role".to_vec()),
        ([&[Table::Principals.number()], &b"ann@example.com"[..]].concat(), b"a person".to_vec()),
    ];
    let disk = MemDisk::new(MemOptions::default());
    let engine = EncryptedEngine::new(disk.engine(), fixed_encryptor());
    engine.write(rows.clone().map(|(key, value)| (key, Some(value))).to_vec(), true).unwrap();
    let lie = disk.engine().scan(&[], &[0xff; 64], 9).unwrap();
    let text = |(key, value): &(Vec<u8>, Vec<u8>)| format!("key\n{}value\n{}", hex(key), hex(value));
    let text: String = lie.iter().map(text).collect();
    let stored = String::from_utf8(golden("rows.v1.txt", text.as_bytes())).unwrap();
    let disk = MemDisk::new(MemOptions::default());
    for row in stored.split("key\n").skip(1) {
        let (key, value) = row.split_once("value\n").unwrap();
        disk.engine().write(vec![(unhex(key), Some(unhex(value)))], true).unwrap();
    }
    let engine = EncryptedEngine::new(disk.engine(), encryptor(7));
    for (key, value) in rows {
        assert_eq!(engine.get(&key).unwrap(), Some(value));
    }
}

/// Rows in sled: checksums, the tally under its key, and the files beside the database.
#[test]
fn rows_in_sled() {
    let directory = tempfile::tempdir().unwrap();
    let state = directory.path().join("state");
    let encryptor = fixed_encryptor();
    let open = |encryptor: &Arc<Encryptor>| {
        let rows = SledEngine::open_guarded(&state, RowGuard::keyed(encryptor.clone())).unwrap();
        EncryptedEngine::new(rows, encryptor.clone())
    };
    let key = vec![Table::Roles.number(), 1];
    open(&encryptor).write(vec![(key.clone(), Some(b"a role".to_vec()))], true).unwrap();
    let sled = || sled::Config::new().path(state.join("rows-1")).segment_size(8 << 20).open().unwrap();
    let db = sled();
    let pairs = db.iter().map(|pair| pair.unwrap());
    let mut text: String =
        pairs.map(|(key, value)| format!("key\n{}value\n{}", hex(&key), hex(&value))).collect();
    for file in ["current", "rows-1/synced"] {
        text += &format!("file {file}\n{}", hex(&std::fs::read(state.join(file)).unwrap()));
    }
    drop(db);
    golden("sled.v1.txt", text.as_bytes());
    assert_eq!(open(&crate::support::encryptor(7)).get(&key).unwrap(), Some(b"a role".to_vec()));
}

/// Small files with their headers, one of them with a secret.
#[test]
fn data_directory() {
    let directory = tempfile::tempdir().unwrap();
    let data = DataDirectory::open(directory.path()).unwrap();
    data.write_node_id(1001).unwrap();
    data.write_identity(b"{}").unwrap();
    data.write_checkpoints(b"{}").unwrap();
    data.write_key_ring(b"{}").unwrap();
    data.write_generations(b"{}").unwrap();
    let seed = [9; 32];
    data.write_signing_key(&fixed_encryptor().encrypt_file("signing-key", &seed).unwrap()).unwrap();
    drop(data);
    let stored = directory_from(golden("folder.v1.txt", directory_text(directory.path()).as_bytes()));
    let data = DataDirectory::existing(stored.path()).unwrap();
    assert_eq!(data.node_id().unwrap(), Some(1001));
    let files = [data.identity(), data.checkpoints(), data.key_ring(), data.generations()];
    assert!(files.into_iter().all(|content| content.unwrap().unwrap() == b"{}"));
    let sealed = data.signing_key().unwrap().unwrap();
    assert_eq!(encryptor(7).open_file("signing-key", &sealed).unwrap(), seed);
}
