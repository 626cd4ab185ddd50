//! Tracks the log index up to which this node's own log is on disk.

use only1mcp_storage::StorageError;
use tokio::sync::watch;

/// The durable log index. The log store updates it, and the state machine waits for it.
#[derive(Clone, Debug)]
pub struct Durable {
    progress: watch::Sender<Progress>,
}

#[derive(Debug)]
struct Progress {
    /// Entries with an index below this are on disk.
    next: u64,
    /// The number of truncations. A flush that is reported late must not count for entries that were truncated.
    generation: u64,
    /// The first error of the log.
    failure: Option<StorageError>,
}

impl Durable {
    /// Starts with `last`, the last index found on disk.
    pub fn at_open(last: Option<u64>) -> Self {
        let next = last.map_or(0, |index| index.saturating_add(1));
        Self { progress: watch::Sender::new(Progress { next, generation: 0, failure: None }) }
    }

    pub fn generation(&self) -> u64 {
        self.progress.borrow().generation
    }

    /// Records that everything up to `index`, appended in `generation`, is on disk.
    pub fn flushed(&self, generation: u64, index: u64) {
        self.progress.send_if_modified(|progress| {
            let moves = progress.generation == generation && progress.next <= index;
            if moves {
                progress.next = index.saturating_add(1);
            }
            moves
        });
    }

    /// Records that the entries after `last` were truncated.
    pub fn truncated(&self, last: Option<u64>) {
        self.progress.send_modify(|progress| {
            progress.generation = progress.generation.wrapping_add(1);
            progress.next = progress.next.min(last.map_or(0, |index| index.saturating_add(1)));
        });
    }

    /// Records that durable rows cover the entries up to `index`, whether the log held them or not.
    pub fn covered(&self, index: u64) {
        self.progress.send_modify(|progress| progress.next = progress.next.max(index.saturating_add(1)));
    }

    /// Records that the log failed. Everything that waits for an index must stop.
    pub fn failed(&self, error: &StorageError) {
        self.progress.send_modify(|progress| {
            progress.failure.get_or_insert_with(|| error.clone());
        });
    }

    /// Waits until `index` is on disk.
    /// Errors: the log has failed before that.
    pub async fn wait(&self, index: u64) -> Result<(), StorageError> {
        let mut watched = self.progress.subscribe();
        match watched.wait_for(|progress| progress.failure.is_some() || progress.next > index).await {
            Ok(progress) if progress.next > index => Ok(()),
            Ok(progress) => Err(progress.failure.clone().unwrap_or(StorageError::Closed)),
            Err(_) => Err(StorageError::Closed),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn an_index_is_durable_from_flush_to_truncation() {
        let durable = Durable::at_open(None);
        let generation = durable.generation();
        durable.flushed(generation, 4);
        durable.wait(4).await.unwrap();
        durable.truncated(Some(1));
        durable.flushed(generation, 4);
        durable.wait(1).await.unwrap();
        let late = tokio::time::timeout(std::time::Duration::from_millis(20), durable.wait(2)).await;
        assert!(late.is_err(), "a flush reported after the truncation must not count");
        durable.failed(&StorageError::Locked { path: "log".to_owned() });
        durable.failed(&StorageError::Closed);
        assert!(matches!(durable.wait(2).await, Err(StorageError::Locked { .. })));
    }
}
