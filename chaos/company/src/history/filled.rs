//! A data directory with history: filled now, or copied from an earlier run.

use std::path::Path;
use std::process::Command;
use std::time::Instant;

use only1mcp_domain::time::TimestampMs;
use only1mcp_test_support::process::{cpu, pick_ports};

use crate::{Filled, Site, Workload, fill};

/// Written last, so that an interrupted fill is not reused.
const SUMMARY_FILE: &str = "filled.json";

pub struct History {
    pub site: Site,
    pub filled: Filled,
    /// The CPU time of the fill.
    pub cpu_seconds: f64,
}

impl History {
    /// Makes `days` of history in the empty directory `root`. With `cache`, a fill is kept there and reused.
    pub fn prepare(root: &Path, cache: Option<&Path>, workload: Workload, days: u64) -> Self {
        let Some(cache) = cache else { return Self::fill(root, workload, days) };
        let Workload { people, upstreams, sessions_per_day, calls_per_session } = workload;
        let calls = sessions_per_day * calls_per_session;
        let kept = cache.join(format!("{people}-people-{upstreams}-upstreams-{days}-days-of-{calls}-calls"));
        if !kept.join(SUMMARY_FILE).exists() {
            let _ = std::fs::remove_dir_all(&kept);
            Self::fill(&kept, workload, days);
        }
        // Measuring adds a node and backups, so it needs a copy.
        assert!(Command::new("cp").arg("-Rp").arg(kept.join(".")).arg(root).status().unwrap().success());
        let summary = std::fs::read(root.join(SUMMARY_FILE)).unwrap();
        let (operator_key, calls, events, first_hour, end, cpu_seconds) =
            serde_json::from_slice(&summary).unwrap();
        let (first_hour, end) = (TimestampMs(first_hour), TimestampMs(end));
        let filled = Filled { operator_key, calls, events, first_hour, end };
        Self { site: Site::open(root).unwrap(), filled, cpu_seconds }
    }

    fn fill(root: &Path, workload: Workload, days: u64) -> Self {
        let site = Site::create(root, pick_ports(3 * Site::NODE_PORTS)).unwrap();
        let (began, own_cpu) = (Instant::now(), || cpu(&[std::process::id()]));
        let mut cpu_before = own_cpu();
        let mut progress = |day: u64| {
            if day == 0 {
                cpu_before = own_cpu();
            }
            if day.is_multiple_of(10) {
                eprintln!("[{:>5} s] filled {day} of {days} days", began.elapsed().as_secs());
            }
        };
        let filled = fill(&site, workload, days, &mut progress).unwrap_or_else(|error| panic!("{error:#}"));
        let cpu_seconds = (own_cpu() - cpu_before).as_secs_f64();
        let Filled { operator_key, calls, events, first_hour, end } = &filled;
        let summary = serde_json::json!([operator_key, calls, events, first_hour.0, end.0, cpu_seconds]);
        std::fs::write(root.join(SUMMARY_FILE), summary.to_string()).unwrap();
        Self { site, filled, cpu_seconds }
    }
}
