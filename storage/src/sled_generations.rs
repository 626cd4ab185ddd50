//! The databases in a state directory, and the choice of the current one.
//!
//! A state directory holds the file `current` and the database that it names, `rows-<generation>/`. A new generation is
//! filled first and then named in `current`. So a crash leaves either the old content or the new one, whole. Other
//! generations are leftovers, and are removed at open.

use std::path::{Path, PathBuf};

use crate::encryption::RowGuard;
use crate::engine::Row;
use crate::error::StorageError;
use crate::files::{CheckedFile, sync_directory};
use crate::sled_rows::{TALLY_KEY, Tally, check_row, stored_key, stored_value};
use crate::sled_store::Store;

const CURRENT: CheckedFile = CheckedFile { kind: "state", version: 1 };
/// The number of rows per sled batch while a generation is filled.
pub(crate) const FILL_BATCH_ROWS: usize = 256;

/// The content of the file `current`.
#[derive(Clone, Copy)]
pub(crate) struct Current {
    pub generation: u64,
    pub complete: bool,
}

impl Current {
    pub fn read(directory: &Path) -> Result<Option<Self>, StorageError> {
        let path = directory.join("current");
        let Some(content) = CURRENT.read(&path)? else { return Ok(None) };
        let text = std::str::from_utf8(&content).unwrap_or_default().trim_end();
        let parsed = text.split_once(' ').and_then(|(generation, complete)| {
            let complete = match complete {
                "complete" => true,
                "incomplete" => false,
                _ => return None,
            };
            Some(Self { generation: generation.parse().ok()?, complete })
        });
        parsed.map(Some).ok_or_else(|| StorageError::corrupt(&path, "cannot be read"))
    }

    pub fn write(self, directory: &Path) -> Result<(), StorageError> {
        let word = if self.complete { "complete" } else { "incomplete" };
        CURRENT.write(&directory.join("current"), format!("{} {word}\n", self.generation).as_bytes())
    }
}

pub(crate) fn rows_directory(directory: &Path, generation: u64) -> PathBuf {
    directory.join(format!("rows-{generation}"))
}

/// Creates an empty database, in place of anything that an interrupted attempt left there.
pub(crate) fn create_empty(
    directory: &Path,
    generation: u64,
    guard: &RowGuard,
) -> Result<Store, StorageError> {
    let path = rows_directory(directory, generation);
    remove_directory(&path)?;
    let store = Store::create(&path, guard)?;
    sync_directory(directory)?;
    Ok(store)
}

/// Refuses a directory that holds rows but no `current`. That file is written before the first row, so it was lost.
pub(crate) fn refuse_unnamed_rows(directory: &Path, guard: &RowGuard) -> Result<(), StorageError> {
    let unnamed = generations(directory)?;
    let path = rows_directory(directory, 1);
    let unfinished_start = match unnamed.as_slice() {
        [] => true,
        [1] => !Store::holds_rows(&path, guard)?,
        _ => false,
    };
    if unfinished_start {
        return Ok(());
    }
    Err(StorageError::corrupt(directory.join("current"), "missing, but there are rows"))
}

pub(crate) fn generations(directory: &Path) -> Result<Vec<u64>, StorageError> {
    let failed = |e| StorageError::io("list", directory, e);
    let mut out = Vec::new();
    for entry in std::fs::read_dir(directory).map_err(failed)? {
        let name = entry.map_err(failed)?.file_name();
        out.extend(name.to_str().and_then(|n| n.strip_prefix("rows-")).and_then(|n| n.parse::<u64>().ok()));
    }
    Ok(out)
}

pub(crate) fn remove_generations(directory: &Path, keep: Option<u64>) -> Result<(), StorageError> {
    for generation in generations(directory)?.into_iter().filter(|g| Some(*g) != keep) {
        remove_directory(&rows_directory(directory, generation))?;
    }
    Ok(())
}

pub(crate) fn remove_directory(path: &Path) -> Result<(), StorageError> {
    match std::fs::remove_dir_all(path) {
        Err(e) if e.kind() != std::io::ErrorKind::NotFound => Err(StorageError::io("remove", path, e)),
        _ => Ok(()),
    }
}

/// Creates a generation with `rows`, durably. It is not current yet.
pub(crate) fn create_filled(
    directory: &Path,
    generation: u64,
    guard: &RowGuard,
    rows: impl Iterator<Item = Result<Row, StorageError>>,
) -> Result<(Store, Tally), StorageError> {
    let store = create_empty(directory, generation, guard)?;
    let mut tally = Tally::default();
    let mut batch = sled::Batch::default();
    let mut batched = 0;
    let mut last: Option<Vec<u8>> = None;
    for row in rows {
        let (key, value) = row?;
        check_row(&key, &value)?;
        let stored_key = stored_key(&key);
        // A key above all earlier ones is new. Any other may replace a row, which is then removed from the tally.
        if last.as_ref().is_some_and(|l| *l >= key) {
            store.apply(std::mem::take(&mut batch))?;
            batched = 0;
            if let Some(old) = store.get(&stored_key)? {
                tally.remove(guard, (&stored_key, &old));
            }
        }
        let stored = stored_value(&stored_key, &value);
        tally.add(guard, (&stored_key, &stored));
        batch.insert(stored_key, stored);
        batched += 1;
        if batched == FILL_BATCH_ROWS {
            store.apply(std::mem::take(&mut batch))?;
            batched = 0;
        }
        last = last.max(Some(key));
    }
    batch.insert(TALLY_KEY, tally.encode(guard)?);
    store.apply(batch)?;
    store.sync(tally)?;
    Ok((store, tally))
}
