//! Reports this machine's load and disk space to the scheduler of derived data.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use only1mcp_cluster::derived::{Disk, Host, Scheduler};
use only1mcp_ports::Threads;
use only1mcp_storage::disk_space;
use tokio::runtime::RuntimeMetrics;

use crate::config::NodeConfig;
use crate::serve::watch::disk_watch;

/// The default budget is the size of the file system divided by this.
const DEFAULT_BUDGET_DIVISOR: u64 = 4;
/// Columns leave this multiple of `disk_low_bytes` free, so they give way before recordings stop.
const RESERVE_FACTOR: u64 = 3;

struct Machine {
    cpus: u32,
    serving: [RuntimeMetrics; 2],
    directory: PathBuf,
    bytes_max: Option<u64>,
    disk_low_bytes: u64,
}

pub fn scheduler(config: &NodeConfig, threads: &Threads) -> Scheduler {
    Scheduler::on(Arc::new(Machine {
        cpus: std::thread::available_parallelism().map_or(1, |cpus| u32::try_from(cpus.get()).unwrap_or(1)),
        serving: [threads.calls.metrics(), threads.consensus.metrics()],
        directory: config.data_dir.clone(),
        bytes_max: config.derived_bytes_max,
        disk_low_bytes: config.disk_low_bytes,
    }))
}

fn busy_time(runtime: &RuntimeMetrics) -> Duration {
    (0..runtime.num_workers()).map(|worker| runtime.worker_total_busy_duration(worker)).sum()
}

impl Host for Machine {
    fn cpus(&self) -> u32 {
        self.cpus
    }

    fn busy(&self) -> Duration {
        self.serving.iter().map(busy_time).sum()
    }

    /// Unreadable figures evict nothing. A full disk still surfaces as a failed write.
    fn disk(&self) -> Disk {
        let (used_bytes, free_bytes) = disk_space(&self.directory).unwrap_or((0, u64::MAX));
        Disk {
            bytes_max: self
                .bytes_max
                .unwrap_or(used_bytes.saturating_add(free_bytes) / DEFAULT_BUDGET_DIVISOR),
            free_bytes,
            reserved_bytes: self.disk_low_bytes.saturating_mul(RESERVE_FACTOR),
            is_low: disk_watch::shortage(&self.directory, self.disk_low_bytes).is_some(),
        }
    }
}
