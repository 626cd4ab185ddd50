//! Calls callbacks and takes locks so that a panic in one caller does not stop the others.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::MutexGuard;

use crate::error::StorageError;
use crate::raft_log::Flushed;

/// Guards data that goes to disk. After a panic it refuses further use, so that a half-made change is never stored.
#[expect(clippy::disallowed_types, reason = "poisoning is the purpose")]
pub(crate) type PoisoningMutex<T> = std::sync::Mutex<T>;

/// Calls `flushed`. A panic in it is logged and does not reach the caller.
pub(crate) fn call(flushed: Flushed, result: Result<(), StorageError>) {
    if catch_unwind(AssertUnwindSafe(|| flushed(result))).is_err() {
        tracing::error!("a callback of the storage writer panicked");
    }
}

/// Locks `mutex`.
/// Errors: `Closed` when a thread panicked while holding it, because its data may be inconsistent.
pub(crate) fn lock<T>(mutex: &PoisoningMutex<T>) -> Result<MutexGuard<'_, T>, StorageError> {
    mutex.lock().map_err(|_| StorageError::Closed)
}
