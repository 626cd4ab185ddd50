//! Tests of sled's files after crashes and rot.

use std::path::{Path, PathBuf};

use only1mcp_storage::{Engine, SledEngine, StorageError};

use crate::support::{copy_directory, is_corrupt};

/// Returns a batch of rows with the batch's number in them, so that half a batch is noticed.
fn batch(number: u32) -> Vec<(Vec<u8>, Option<Vec<u8>>)> {
    (0..10u32)
        .map(|i| (format!("row-{i}").into_bytes(), Some(number.to_be_bytes().repeat(20))))
        .chain([(format!("event-{number:04}").into_bytes(), Some(vec![7; 300]))])
        .collect()
}

/// Returns the number of the batch that the rows show. Panics on a mixture.
fn shown(engine: &SledEngine) -> Option<u32> {
    let rows = engine.scan(b"row-", b"row-~", 99).unwrap();
    let numbers: Vec<u32> =
        rows.iter().map(|(_, v)| u32::from_be_bytes(v[..4].try_into().unwrap())).collect();
    assert!(numbers.windows(2).all(|w| w[0] == w[1]), "half a batch: {numbers:?}");
    let events = engine.scan(b"event-", b"event-~", usize::MAX).unwrap().len();
    assert_eq!(events, numbers.first().map_or(0, |n| *n as usize + 1));
    numbers.first().copied()
}

fn database(directory: &Path) -> PathBuf {
    let mut found: Vec<_> = std::fs::read_dir(directory).unwrap().map(|e| e.unwrap().path()).collect();
    found.retain(|p| p.join("db").exists());
    assert_eq!(found.len(), 1);
    found[0].join("db")
}

#[test]
fn synced_rows_survive_later_writes() {
    let directory = tempfile::tempdir().unwrap();
    let engine = SledEngine::open(directory.path()).unwrap();
    for number in 0..60 {
        engine.write(batch(number), number % 20 == 0).unwrap();
        if number % 7 == 0 {
            // The copy is what a crash at this moment leaves, had all unsynced data reached the disk.
            let copy = tempfile::tempdir().unwrap();
            copy_directory(directory.path(), copy.path());
            let found = shown(&SledEngine::open(copy.path()).unwrap());
            assert!(found >= Some(number / 20 * 20) && found <= Some(number), "{found:?} at {number}");
        }
    }
}

/// sled returns to the state after a whole batch, or the tally reveals that it did not. It never returns to before the
/// last sync.
#[test]
fn torn_database_has_whole_batches_since_the_last_sync() {
    let directory = tempfile::tempdir().unwrap();
    let engine = SledEngine::open(directory.path()).unwrap();
    (0..40).for_each(|number| engine.write(batch(number), number == 9).unwrap());
    // Dropping the engine writes the rest, but does not update the mark.
    drop(engine);
    let copy = tempfile::tempdir().unwrap();
    copy_directory(directory.path(), copy.path());
    let whole = std::fs::read(database(copy.path())).unwrap();
    let used = whole.len() - whole.iter().rev().take_while(|b| **b == 0).count();
    let (mut opened, mut corrupt) = (0, 0);
    for i in 0..30 {
        let torn = tempfile::tempdir().unwrap();
        copy_directory(copy.path(), torn.path());
        std::fs::write(database(torn.path()), &whole[..used * i / 30]).unwrap();
        match SledEngine::open(torn.path()) {
            Ok(engine) => {
                assert!(shown(&engine) >= Some(9));
                opened += 1;
            }
            Err(e) => {
                assert!(matches!(e, StorageError::Corrupt { .. } | StorageError::Io { .. }), "{e}");
                corrupt += 1;
            }
        }
    }
    println!("opened {opened}, corrupt {corrupt}");
    assert!(opened > 0 && corrupt > 0);
}

#[test]
fn flipped_bit_is_noticed_or_harmless() {
    let directory = tempfile::tempdir().unwrap();
    let engine = SledEngine::open(directory.path()).unwrap();
    (0..40).for_each(|number| engine.write(batch(number), false).unwrap());
    engine.sync().unwrap();
    drop(engine);
    let whole = std::fs::read(database(directory.path())).unwrap();
    let used = whole.len() - whole.iter().rev().take_while(|b| **b == 0).count();
    let (mut harmless, mut corrupt) = (0, 0);
    for i in 0..60 {
        let copy = tempfile::tempdir().unwrap();
        copy_directory(directory.path(), copy.path());
        let mut bad = whole.clone();
        bad[used * i / 60 + i % 7] ^= 1 << (i % 8);
        std::fs::write(database(copy.path()), &bad).unwrap();
        match SledEngine::open(copy.path()) {
            Err(e) => {
                assert!(matches!(e, StorageError::Corrupt { .. } | StorageError::Io { .. }), "{e}");
                corrupt += 1;
            }
            Ok(engine) => {
                assert_eq!(shown(&engine), Some(39), "sled returned to an older state unnoticed");
                harmless += 1;
            }
        }
    }
    println!("harmless {harmless}, corrupt {corrupt}");
    assert!(corrupt > 30);
}

#[test]
fn extended_mark_of_the_last_sync_is_checked() {
    let directory = tempfile::tempdir().unwrap();
    SledEngine::open(directory.path()).unwrap().write(batch(0), true).unwrap();
    let mark = database(directory.path()).with_file_name("synced");
    let good = std::fs::read(&mark).unwrap();
    for bit in 0..good.len() * 8 {
        let mut bad = good.clone();
        bad[bit / 8] ^= 1 << (bit % 8);
        std::fs::write(&mark, bad).unwrap();
        assert!(is_corrupt(&SledEngine::open(directory.path())), "bit {bit}");
    }
    std::fs::remove_file(&mark).unwrap();
    assert!(is_corrupt(&SledEngine::open(directory.path())));
    std::fs::write(&mark, good).unwrap();
    SledEngine::open(directory.path()).unwrap();
}

#[test]
fn lost_database_is_damage_and_not_an_empty_one() {
    let directory = tempfile::tempdir().unwrap();
    drop(SledEngine::open(directory.path()).unwrap());
    let database = database(directory.path());
    std::fs::remove_file(&database).unwrap();
    assert!(is_corrupt(&SledEngine::open(directory.path())));
    std::fs::write(&database, b"").unwrap();
    assert!(is_corrupt(&SledEngine::open(directory.path())));

    let directory = tempfile::tempdir().unwrap();
    SledEngine::open(directory.path()).unwrap().write(batch(0), true).unwrap();
    std::fs::remove_file(directory.path().join("current")).unwrap();
    assert!(is_corrupt(&SledEngine::open(directory.path())));
}

#[test]
fn discarded_rows_stay_incomplete_until_replaced() {
    let directory = tempfile::tempdir().unwrap();
    let engine = SledEngine::open(directory.path()).unwrap();
    engine.write(batch(3), true).unwrap();
    drop(engine);
    SledEngine::discard(directory.path()).unwrap();
    for _ in 0..2 {
        let engine = SledEngine::open(directory.path()).unwrap();
        assert!(!engine.is_complete().unwrap());
        assert_eq!(engine.scan(b"", b"~", 9).unwrap(), vec![]);
        assert!(matches!(engine.write(batch(1), true), Err(StorageError::Refused { .. })));
    }
    let engine = SledEngine::open(directory.path()).unwrap();
    engine.replace_all(Box::new([(b"a".to_vec(), b"b".to_vec())].into_iter())).unwrap();
    assert!(engine.is_complete().unwrap());
    drop(engine);
    let engine = SledEngine::open(directory.path()).unwrap();
    assert_eq!(engine.get(b"a").unwrap(), Some(b"b".to_vec()));
}

#[test]
fn crash_while_replacing_keeps_the_old_rows() {
    let directory = tempfile::tempdir().unwrap();
    let engine = SledEngine::open(directory.path()).unwrap();
    engine.write(batch(0), true).unwrap();
    let copy = tempfile::tempdir().unwrap();
    let rows = (0..2_000u32).map(|i| {
        if i == 1_500 {
            copy_directory(directory.path(), copy.path());
        }
        (i.to_be_bytes().to_vec(), vec![1; 100])
    });
    engine.replace_all(Box::new(rows)).unwrap();
    assert_eq!(engine.scan(b"", &[255], usize::MAX).unwrap().len(), 2_000);
    let crashed = SledEngine::open(copy.path()).unwrap();
    assert!(crashed.is_complete().unwrap());
    assert_eq!(shown(&crashed), Some(0));
}

#[test]
fn rows_can_be_replaced_by_themselves() {
    let directory = tempfile::tempdir().unwrap();
    let engine = SledEngine::open(directory.path()).unwrap();
    engine.write(batch(0), true).unwrap();
    let rows = engine.scan(b"row-", b"row-~", 99).unwrap();
    engine.replace_all(Box::new(rows.into_iter().rev())).unwrap();
    drop(engine);
    let engine = SledEngine::open(directory.path()).unwrap();
    assert_eq!(engine.scan(b"", b"~", 99).unwrap().len(), 10);
}

/// Larger values than a quarter of sled's segment would go to files that sled never syncs.
#[test]
fn largest_rows_stay_in_the_synced_file() {
    let directory = tempfile::tempdir().unwrap();
    let engine = SledEngine::open(directory.path()).unwrap();
    let max = only1mcp_storage::STORED_ROW_BYTES_MAX;
    for round in 0..3u8 {
        for start in (0..120u16).step_by(30) {
            let rows =
                (start..start + 30).map(|i| (i.to_be_bytes().to_vec(), Some(vec![round; max]))).collect();
            engine.write(rows, true).unwrap();
        }
    }
    let blobs = database(directory.path()).with_file_name("blobs");
    assert_eq!(std::fs::read_dir(blobs).unwrap().count(), 0);
    drop(engine);
    let engine = SledEngine::open(directory.path()).unwrap();
    assert_eq!(engine.scan(b"", &[255], usize::MAX).unwrap().len(), 120);
}

#[test]
fn unreadable_rows_replace_nothing() {
    let directory = tempfile::tempdir().unwrap();
    let engine = SledEngine::open(directory.path()).unwrap();
    engine.write(batch(0), true).unwrap();
    let unreadable = || Err(StorageError::Refused { operation: "read", detail: "gone".to_owned() });
    let rows =
        (0..2_000u32).map(|i| if i < 1_999 { Ok((i.to_be_bytes().to_vec(), vec![1])) } else { unreadable() });
    assert!(matches!(engine.replace_with(Box::new(rows)), Err(StorageError::Refused { .. })));
    assert_eq!(shown(&engine), Some(0));
    drop(engine);
    let engine = SledEngine::open(directory.path()).unwrap();
    assert_eq!(shown(&engine), Some(0));
    let memory = only1mcp_storage::MemDisk::new(only1mcp_storage::MemOptions::default()).engine();
    memory.write(batch(0), true).unwrap();
    let rows = [Ok((b"a".to_vec(), b"b".to_vec())), unreadable()];
    assert!(memory.replace_with(Box::new(rows.into_iter())).is_err());
    assert_eq!(memory.scan(b"", b"~", 99).unwrap(), engine.scan(b"", b"~", 99).unwrap());
}
