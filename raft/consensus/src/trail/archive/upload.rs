//! Archives the files of old segments, and deletes objects that retention has replaced.
//!
//! A file is checked, uploaded, read back, recorded as archived, and only then removed. After a crash at any point the
//! next round repeats the steps that are left.

use only1mcp_cluster::idle;
use only1mcp_storage::blob::BlobKind;
use only1mcp_storage::{FileKind, SegmentCopy, SegmentEntry, StorageError, StoredFile};
use tokio::time::sleep;

use super::index;
use super::object::{ObjectError, Objects};
use super::state::ArchiveOptions;
use crate::handle::{Handle, WeakHandle};
use crate::trail::formats::may_convert;
use crate::trail::{Location, Trail, TrailError};

#[derive(Debug, thiserror::Error)]
enum UploadError {
    #[error(transparent)]
    Object(#[from] ObjectError),
    #[error(transparent)]
    Trail(#[from] TrailError),
    #[error(transparent)]
    Storage(#[from] StorageError),
}

/// Runs until Raft stops.
pub(in crate::trail) async fn run(weak: WeakHandle) {
    let Some(trail) = weak.upgrade().map(|handle| handle.trail()) else { return };
    let Some(options) = trail.archive.options.clone() else { return };
    // A crash may have come between archiving a file and removing it.
    let cache = trail.archive.cache.lock().await;
    if let Err(error) = trail.trim_cache(0, 0) {
        tracing::warn!(%error, "cannot empty the cache of archived files");
    }
    drop(cache);
    drop(trail);
    loop {
        let Some(handle) = weak.upgrade().filter(|handle| handle.stopped_because().is_none()) else { return };
        if may_convert(&handle.state())
            && let Err(error) = round(&handle, &options).await
        {
            handle.count_archive_failure();
            tracing::warn!(code = "ARCHIVE_UPLOAD_FAILED", %error, "cannot archive old segments; they stay on disk");
        }
        drop(handle);
        idle(sleep(options.interval)).await;
    }
}

/// Returns the first segment from position `from` on that has something to archive or delete.
fn next_pending(trail: &Trail, from: usize, may_archive: bool) -> Option<(usize, SegmentEntry)> {
    let is_local = |entry: &SegmentEntry| {
        !entry.archived || entry.costs.is_some_and(|costs| costs.bytes > 0 && !costs.archived)
    };
    let catalog = trail.read();
    let mut entries = catalog.entries().iter().enumerate().skip(from);
    let found = entries.find(|(_, entry)| !entry.retired.is_empty() || (may_archive && is_local(entry)));
    found.map(|(place, entry)| (place, entry.clone()))
}

async fn round(handle: &Handle, options: &ArchiveOptions) -> Result<(), UploadError> {
    let (trail, now) = (handle.trail(), handle.state().horizon());
    let (mut from, mut may_archive) = (0, true);
    let mut failed_deletion = None;
    while let Some((place, entry)) = next_pending(&trail, from, may_archive) {
        if handle.stopped_because().is_some() || handle.state().chain.index < entry.name.last {
            break;
        }
        from = place.saturating_add(1);
        // Checkpoints read the newest segment, and the tree reads those that it does not cover yet.
        may_archive &= from < trail.counts().0 && entry.name.last.0 <= *handle.tree().size().borrow();
        let is_lacking = matches!(trail.file_at(place, FileKind::Events), Some((_, Location::Lacking)));
        if is_lacking {
            continue;
        }
        let objects = Objects::open(handle, entry.name.last)?;
        // Log time never decreases, so after the first young segment all are young.
        may_archive = may_archive
            && (entry.archived
                || trail.newest_time(&handle.state(), &entry.name)?.plus_ms(options.after_ms) <= now);
        may_archive = may_archive && (entry.archived || index::upload(handle, &objects, &entry.name).await?);
        for kind in FileKind::ALL.into_iter().filter(|_| may_archive) {
            if let Some((file, Location::Local)) = trail.file_at(place, kind) {
                archive_file(handle, &objects, file).await?;
            }
        }
        for retired in entry.retired.iter().filter(|file| file.since.plus_ms(options.keep_replaced_ms) <= now)
        {
            let deletion = async {
                objects.delete(retired.address).await?;
                objects.delete(BlobKind::Index.address_for(&retired.address)).await
            };
            // An object under a legal hold, for example, must not keep later segments on disk.
            if let Err(error) = deletion.await {
                failed_deletion = Some((retired.address, error));
                continue;
            }
            let (trail, name, retired) = (handle.trail(), entry.name, *retired);
            let forget = move |entry: &mut SegmentEntry| {
                entry.retired.retain(|file| *file != retired);
                true
            };
            handle.background().run(move || trail.update(name.first, Some(name.last), forget)).await?;
        }
    }
    if let Some((object, error)) = failed_deletion {
        handle.count_archive_failure();
        tracing::warn!(code = "ARCHIVE_DELETE_FAILED", %object, %error, "cannot delete an expired object; will retry");
    }
    Ok(())
}

// INVARIANT: P6
async fn archive_file(handle: &Handle, objects: &Objects<'_>, file: StoredFile) -> Result<(), UploadError> {
    let (trail, files) = (handle.trail(), handle.trail().shared_files());
    // A damaged copy must not overwrite the object that another member uploaded.
    let read = move || {
        file.check(&*files, SegmentCopy::Whole)?;
        files.read(&file.address, SegmentCopy::Whole, 0, usize::try_from(file.bytes).unwrap_or(usize::MAX))
    };
    let content = handle.background().run(read).await.map_err(|error| trail.read_failed(&file, error))?;
    objects.ensure(file.address, content).await?;
    let mark = move |entry: &mut SegmentEntry| {
        entry.set_archived(file.kind, true);
        entry.file(file.kind, file.address).is_some_and(|current| current.address == file.address)
    };
    let _cache = trail.archive.cache.lock().await;
    let own = handle.trail();
    let record_and_remove =
        move || own.update(file.first, Some(file.last), mark).and_then(|()| own.evict(&file));
    handle.background().run(record_and_remove).await?;
    tracing::info!(object = %file.address, first = file.first.0, last = file.last.0, "archived a file");
    Ok(())
}
