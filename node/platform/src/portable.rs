//! The implementation for other Unix systems, such as macOS. It uses only POSIX interfaces, and has no sandbox.

use std::fs::File;
use std::io;
use std::path::PathBuf;
use std::sync::LazyLock;
use std::time::Duration;

use rustix::io::Errno;
use rustix::process::{Resource, Rlimit, setrlimit};
use rustix::time::ClockId;

use crate::{Platform, ProcessTree, SandboxRules, clock};

pub(crate) struct Portable;

impl Platform for Portable {
    #[expect(clippy::disallowed_types, reason = "measures the real clock that timers and leases use")]
    fn awake_time(&self) -> Duration {
        static START: LazyLock<std::time::Instant> = LazyLock::new(std::time::Instant::now);
        START.elapsed()
    }

    /// On macOS this clock counts sleep, and `Instant` does not. Where they are the same, suspension goes unnoticed.
    fn total_time(&self) -> Duration {
        clock::read(ClockId::Monotonic)
    }

    fn own_binary(&self) -> io::Result<PathBuf> {
        std::env::current_exe()
    }

    fn kernel_release(&self) -> Option<String> {
        None
    }

    fn has_syn_cookies(&self) -> bool {
        false
    }

    /// Reserves nothing, because rustix's `fallocate` for macOS would truncate a longer file.
    fn reserve_space(&self, _: &File, _: u64) -> io::Result<()> {
        Ok(())
    }

    fn hold_space(&self, _: &File, _: u64) -> io::Result<()> {
        Err(io::ErrorKind::Unsupported.into())
    }

    fn enforces_limits(&self) -> bool {
        false
    }

    fn limit_memory(&self, bytes: u64) -> io::Result<()> {
        match setrlimit(Resource::Data, Rlimit { current: Some(bytes), maximum: Some(bytes) }) {
            // POSIX allows this error for a limit below the current usage, which may include all mapped libraries.
            Ok(()) | Err(Errno::INVAL) => Ok(()),
            Err(error) => Err(error.into()),
        }
    }

    fn limit_cpus(&self, _: usize) -> io::Result<()> {
        Ok(())
    }

    fn run_when_idle(&self) {}

    fn forbid_core_dumps(&self) -> io::Result<()> {
        Ok(setrlimit(Resource::Core, Rlimit { current: Some(0), maximum: Some(0) })?)
    }

    fn raise_oom_score(&self) {}

    fn process_tree(&self) -> Option<&'static dyn ProcessTree> {
        None
    }

    fn isolate_shared_memory(&self) -> io::Result<()> {
        Err(io::ErrorKind::Unsupported.into())
    }

    fn landlock_abi(&self) -> u32 {
        0
    }

    fn enter_sandbox(&self, _: &SandboxRules<'_>) -> io::Result<Vec<PathBuf>> {
        Err(io::ErrorKind::Unsupported.into())
    }
}
