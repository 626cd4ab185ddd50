//! Tests that a thread which has used sled does not keep its garbage.

use std::sync::mpsc;
use std::time::Duration;

use only1mcp_storage::{Engine, SledEngine};

/// Retires an object on this thread, as sled does with a write buffer, and runs `operation`. Returns whether the
/// object is freed while this thread is idle.
fn is_freed_after(operation: impl FnOnce()) -> bool {
    let (freed, is_freed) = mpsc::channel();
    crossbeam_epoch::pin().flush();
    crossbeam_epoch::pin().defer(move || freed.send(()));
    operation();
    // Other threads can hold back the epoch for a while.
    let collect = move |_| {
        crossbeam_epoch::pin().flush();
        is_freed.recv_timeout(Duration::from_millis(10)).is_ok()
    };
    std::thread::spawn(move || (0..6_000).any(collect)).join().unwrap()
}

#[test]
fn idle_thread_keeps_no_garbage_after_a_write_or_a_sync() {
    let directory = tempfile::tempdir().unwrap();
    let engine = SledEngine::open(directory.path()).unwrap();
    assert!(is_freed_after(|| engine.write(vec![(b"key".to_vec(), Some(vec![1]))], false).unwrap()));
    assert!(is_freed_after(|| engine.sync().unwrap()));
}
