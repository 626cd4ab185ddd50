//! Linux's clocks, limits and `/proc`.

use std::fs::{self, File};
use std::io;
use std::path::PathBuf;
use std::time::Duration;

use rustix::fs::{FallocateFlags, fallocate};
use rustix::io::Errno;
use rustix::process::{DumpableBehavior, Resource, Rlimit, set_dumpable_behavior, setrlimit};
use rustix::thread::{CpuSet, sched_getaffinity, sched_setaffinity};
use rustix::time::ClockId;
use thread_priority::{
    NormalThreadSchedulePolicy, ThreadPriority, ThreadSchedulePolicy, set_thread_priority_and_policy,
    thread_native_id,
};

use super::{sandbox, shared_memory};
use crate::{Platform, ProcessTree, SandboxRules, clock};

const OOM_SCORE_FILE: &str = "/proc/self/oom_score_adj";

pub(crate) struct Linux;

impl Platform for Linux {
    fn awake_time(&self) -> Duration {
        clock::read(ClockId::Monotonic)
    }

    fn total_time(&self) -> Duration {
        clock::read(ClockId::Boottime)
    }

    fn own_binary(&self) -> io::Result<PathBuf> {
        Ok("/proc/self/exe".into())
    }

    fn kernel_release(&self) -> Option<String> {
        Some(fs::read_to_string("/proc/sys/kernel/osrelease").ok()?.trim().to_owned())
    }

    /// Reads the setting of this process's network namespace.
    fn has_syn_cookies(&self) -> bool {
        let setting = fs::read_to_string("/proc/sys/net/ipv4/tcp_syncookies");
        setting.is_ok_and(|setting| matches!(setting.trim(), "1" | "2"))
    }

    fn reserve_space(&self, file: &File, bytes: u64) -> io::Result<()> {
        match fallocate(file, FallocateFlags::empty(), 0, bytes) {
            Ok(()) | Err(Errno::OPNOTSUPP | Errno::NOSYS) => Ok(()),
            Err(error) => Err(error.into()),
        }
    }

    fn hold_space(&self, file: &File, bytes: u64) -> io::Result<()> {
        Ok(fallocate(file, FallocateFlags::KEEP_SIZE, 0, bytes)?)
    }

    fn enforces_limits(&self) -> bool {
        true
    }

    fn limit_memory(&self, bytes: u64) -> io::Result<()> {
        Ok(setrlimit(Resource::Data, Rlimit { current: Some(bytes), maximum: Some(bytes) })?)
    }

    fn limit_cpus(&self, count: usize) -> io::Result<()> {
        let allowed = sched_getaffinity(None)?;
        let cpus: Vec<usize> = (0..CpuSet::MAX_CPU).filter(|cpu| allowed.is_set(*cpu)).collect();
        let available = cpus.len().max(1);
        // The first CPU depends on the process id, so that tenants' processes spread over all of them.
        let first = usize::try_from(std::process::id()).unwrap_or(0) % available;
        let mut chosen = CpuSet::new();
        cpus.iter().cycle().skip(first).take(count.clamp(1, available)).for_each(|cpu| chosen.set(*cpu));
        Ok(sched_setaffinity(None, &chosen)?)
    }

    fn run_when_idle(&self) {
        let idle = ThreadSchedulePolicy::Normal(NormalThreadSchedulePolicy::Idle);
        let _ = set_thread_priority_and_policy(thread_native_id(), ThreadPriority::Min, idle);
    }

    fn forbid_core_dumps(&self) -> io::Result<()> {
        // The limit alone does not apply to dumps that are piped to a program.
        set_dumpable_behavior(DumpableBehavior::NotDumpable)?;
        Ok(setrlimit(Resource::Core, Rlimit { current: Some(0), maximum: Some(0) })?)
    }

    fn raise_oom_score(&self) {
        // Some container runtimes have no such file.
        let _ = fs::write(OOM_SCORE_FILE, "1000");
    }

    fn process_tree(&self) -> Option<&'static dyn ProcessTree> {
        Some(&Self)
    }

    fn isolate_shared_memory(&self) -> io::Result<()> {
        shared_memory::isolate()
    }

    fn landlock_abi(&self) -> u32 {
        sandbox::kernel_abi()
    }

    fn enter_sandbox(&self, rules: &SandboxRules<'_>) -> io::Result<Vec<PathBuf>> {
        sandbox::enter(rules)
    }
}
