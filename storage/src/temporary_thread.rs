//! Runs work on a thread that exits afterwards, which hands its partly used heap pages back to all threads.
//!
//! The allocator keeps pages per thread. A large sled batch leaves a few live nodes on each of many pages, so every
//! thread of a pool that once wrote one would keep several MiB.

use std::panic::resume_unwind;
use std::thread::{Builder, scope};

/// Calls `work` once and waits for it. If no thread can be started, it runs on this one.
pub(crate) fn run<T: Send>(name: &str, mut work: impl FnMut() -> T + Send) -> T {
    let builder = Builder::new().name(name.to_owned());
    match scope(|scope| builder.spawn_scoped(scope, &mut work).map(|thread| thread.join())) {
        Ok(joined) => joined.unwrap_or_else(|panic| resume_unwind(panic)),
        Err(_) => work(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn work_runs_once_on_another_thread() {
        let mut names = Vec::new();
        run("other", || names.push(std::thread::current().name().map(str::to_owned)));
        assert_eq!(names, [Some("other".to_owned())]);
    }

    #[test]
    #[should_panic(expected = "failed work")]
    fn panic_reaches_the_caller() {
        run::<()>("other", || panic!("failed work"));
    }
}
