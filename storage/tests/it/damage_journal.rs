//! Tests of the journal's files after crashes and rot.

use std::path::Path;

use bytes::Bytes;
use only1mcp_storage::{FileJournal, Journal, JournalOptions, JournalPosition, StorageError};

use crate::support::{copy_directory, durably, files, is_corrupt};

const OPTIONS: JournalOptions =
    JournalOptions { segment_bytes: 400, queue_bytes_max: 1 << 20, queue_records_max: 1_000 };

/// Writes seven records, each in its own frame, to three files.
fn write(directory: &Path) -> Vec<Bytes> {
    let journal = FileJournal::open(directory, OPTIONS).unwrap();
    let records: Vec<Bytes> = (0..7u8).map(|i| Bytes::from(vec![i + 1; 70 + usize::from(i)])).collect();
    for record in &records {
        durably(|flushed| journal.append(record.clone(), flushed));
    }
    records
}

fn open(directory: &Path) -> Result<FileJournal, StorageError> {
    FileJournal::open(directory, OPTIONS)
}

fn read(journal: &FileJournal) -> Vec<Bytes> {
    journal.read_after(JournalPosition(0)).unwrap().into_iter().map(|(_, record)| record).collect()
}

/// Cuts off the reserved space of the newest file. Returns its path, and its length without and with the last frame.
fn last_frame(directory: &Path, records: &[Bytes]) -> (std::path::PathBuf, usize, usize) {
    drop(open(directory).unwrap());
    let path = files(directory, ".log").pop().unwrap();
    let bytes = std::fs::read(&path).unwrap();
    let used = bytes.len() - bytes.iter().rev().take_while(|b| **b == 0).count();
    let frame = 32 + 4 + records.last().unwrap().len() + 4;
    std::fs::OpenOptions::new().write(true).open(&path).unwrap().set_len(used as u64).unwrap();
    (path, used - frame, used)
}

#[test]
fn torn_frame_is_cut_off_and_reported() {
    let directory = tempfile::tempdir().unwrap();
    let records = write(directory.path());
    assert_eq!(files(directory.path(), ".log").len(), 3);
    let (path, start, end) = last_frame(directory.path(), &records);
    let whole = std::fs::read(&path).unwrap();
    // The file ends early, or zeros of the reserved space follow.
    for zeros in [0, 3_000] {
        for len in start..end {
            let mut torn = whole[..len].to_vec();
            torn.resize(len + zeros, 0);
            std::fs::write(&path, &torn).unwrap();
            let journal = open(directory.path()).unwrap();
            assert_eq!(journal.truncated_at_open().is_some(), len > start, "byte {len}, then {zeros} zeros");
            assert_eq!(read(&journal), records[..6], "byte {len}");
            // The lost record's position is used again.
            assert_eq!(durably(|f| journal.append(Bytes::from_static(b"next"), f)), JournalPosition(7));
            drop(journal);
            let journal = open(directory.path()).unwrap();
            assert_eq!(journal.truncated_at_open(), None);
            assert_eq!(read(&journal).len(), 7);
        }
    }
}

#[test]
fn every_flipped_bit_is_noticed_or_harmless() {
    let directory = tempfile::tempdir().unwrap();
    let records = write(directory.path());
    last_frame(directory.path(), &records);
    let scratch = tempfile::tempdir().unwrap();
    for path in files(directory.path(), ".log") {
        let good = std::fs::read(&path).unwrap();
        for bit in (0..good.len() * 8).step_by(7) {
            let mut bad = good.clone();
            bad[bit / 8] ^= 1 << (bit % 8);
            let copy = scratch.path().join("copy");
            copy_directory(directory.path(), &copy);
            std::fs::write(copy.join(path.file_name().unwrap()), bad).unwrap();
            let opened = open(&copy);
            let corrupt = is_corrupt(&opened) || matches!(opened, Err(StorageError::Version { .. }));
            let unused = opened.is_ok_and(|journal| read(&journal) == records);
            assert!(corrupt || unused, "bit {bit} of {}", path.display());
            std::fs::remove_dir_all(&copy).unwrap();
        }
    }
}

#[test]
fn damage_before_a_whole_frame_is_corruption() {
    let directory = tempfile::tempdir().unwrap();
    let records = write(directory.path());
    let (path, start, end) = last_frame(directory.path(), &records);
    let mut bytes = std::fs::read(&path).unwrap();
    // Zeros in the frame before the last one look like an unwritten sector, but the next frame is whole.
    bytes.extend_from_within(start..end);
    bytes[start..end].fill(0);
    std::fs::write(&path, bytes).unwrap();
    assert!(is_corrupt(&open(directory.path())));
}

#[test]
fn missing_files_are_noticed() {
    let directory = tempfile::tempdir().unwrap();
    write(directory.path());
    for gone in [1, 0, 2] {
        let copy = tempfile::tempdir().unwrap();
        copy_directory(directory.path(), copy.path());
        let segments = files(copy.path(), ".log");
        std::fs::remove_file(&segments[gone]).unwrap();
        match gone {
            1 => assert!(is_corrupt(&open(copy.path())), "a gap"),
            // A missing oldest file looks discarded, and a missing newest one never written. The node's applied state
            // reveals the former.
            _ => assert!(open(copy.path()).is_ok()),
        }
        segments.iter().for_each(|s| drop(std::fs::remove_file(s)));
        assert!(is_corrupt(&open(copy.path())), "all");
    }
    std::fs::remove_file(directory.path().join("format")).unwrap();
    assert!(is_corrupt(&open(directory.path())));
}

#[test]
fn unfinished_new_file_is_completed() {
    let directory = tempfile::tempdir().unwrap();
    let records = write(directory.path());
    let path = directory.path().join("journal-00000000000000000008.log");
    for header in [vec![], vec![b'O'], vec![0; 4_096]] {
        std::fs::write(&path, header).unwrap();
        let journal = open(directory.path()).unwrap();
        assert!(journal.truncated_at_open().is_some());
        assert_eq!(read(&journal), records);
        drop(journal);
    }
    let journal = open(directory.path()).unwrap();
    assert_eq!(durably(|f| journal.append(Bytes::new(), f)), JournalPosition(8));
}
