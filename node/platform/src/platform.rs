//! The interface that each system implements.

use std::fs::File;
use std::io;
use std::path::PathBuf;
use std::time::Duration;

use crate::{ProcessTree, SandboxRules};

/// The services of an operating system that the standard library does not offer portably.
pub trait Platform: Sync {
    /// Reads a monotonic clock that stops while the host is suspended.
    fn awake_time(&self) -> Duration;

    /// Reads a monotonic clock that keeps running while the host is suspended, if the system has one.
    fn total_time(&self) -> Duration;

    /// Returns a path that executes the running binary. On Linux it does so even after the file was replaced.
    fn own_binary(&self) -> io::Result<PathBuf>;

    /// Returns the kernel's version, if it is known.
    fn kernel_release(&self) -> Option<String>;

    /// Whether SYN cookies are known to be on.
    fn has_syn_cookies(&self) -> bool;

    /// Allocates disk space for the first `bytes` of a file, where that is supported. Never shortens the file.
    fn reserve_space(&self, file: &File, bytes: u64) -> io::Result<()>;

    /// Allocates `bytes` of disk space to a file without changing its length.
    /// Errors: also if that is not supported.
    fn hold_space(&self, file: &File, bytes: u64) -> io::Result<()>;

    /// Whether [`Self::limit_memory`] and [`Self::limit_cpus`] are sure to take effect.
    fn enforces_limits(&self) -> bool;

    /// Limits the data (heap, stacks, private writable mappings) of this process, and of each that it starts.
    fn limit_memory(&self, bytes: u64) -> io::Result<()>;

    /// Limits the calling thread, and everything that it starts, to `count` CPUs, but at least one.
    fn limit_cpus(&self, count: usize) -> io::Result<()>;

    /// Lets every ordinary thread preempt the calling thread, and everything that it starts, at once. A nice value alone
    /// lets it finish its time slice. Does nothing where the system has no such scheduling class, or forbids it.
    fn run_when_idle(&self);

    /// Prevents core dumps of this process.
    fn forbid_core_dumps(&self) -> io::Result<()>;

    /// Asks the kernel to kill this process first if the host runs out of memory.
    fn raise_oom_score(&self);

    /// Returns `None` if the system cannot list the descendants of a process.
    fn process_tree(&self) -> Option<&'static dyn ProcessTree>;

    /// Gives this process, which must have one thread, its own directory for semaphores and shared memory.
    /// Errors: the system forbids it. The process may be changed halfway then, so try it in one that only exits.
    fn isolate_shared_memory(&self) -> io::Result<()>;

    /// Returns the version of the kernel's Landlock interface, or 0 if there is no sandbox. Restricts nothing.
    fn landlock_abi(&self) -> u32;

    /// Restricts the calling thread, and everything that it executes or starts. Returns the paths that were not allowed
    /// in full, because they contain protected ones.
    /// Errors: [`io::ErrorKind::Unsupported`] if there is no sandbox. After any error, the process must not continue.
    fn enter_sandbox(&self, rules: &SandboxRules<'_>) -> io::Result<Vec<PathBuf>>;
}

#[cfg(test)]
mod tests {
    use std::io::Write as _;
    use std::os::unix::fs::MetadataExt as _;

    use super::*;

    const ALL: &[&dyn Platform] = &[
        #[cfg(target_os = "linux")]
        &crate::linux::Linux,
        #[cfg(any(not(target_os = "linux"), debug_assertions))]
        &crate::portable::Portable,
    ];

    #[test]
    fn reserving_less_than_a_file_holds_keeps_its_length() {
        for platform in ALL {
            let mut file = tempfile::tempfile().unwrap();
            file.write_all(&[1; 100]).unwrap();
            platform.reserve_space(&file, 10).unwrap();
            assert_eq!(file.metadata().unwrap().len(), 100);
        }
    }

    #[test]
    fn own_binary_is_the_running_one() {
        let inode = |path: io::Result<PathBuf>| path.unwrap().metadata().unwrap().ino();
        for platform in ALL {
            assert_eq!(inode(platform.own_binary()), inode(std::env::current_exe()));
        }
    }

    #[test]
    fn suspended_time_is_constant_while_the_host_runs() {
        for platform in ALL {
            let read = || crate::clock::suspended_time(*platform).as_millis();
            let first = read();
            assert!((0..1_000).all(|_| read().abs_diff(first) <= 2));
        }
    }
}
