//! The time of one sync. No gateway that records a call durably before it sends it can add less than that.

use std::fs::File;
use std::os::unix::fs::FileExt as _;
use std::path::Path;
use std::time::Instant;

use crate::common::Latencies;

const SYNCS: u64 = 1_000;
/// About the size of one call's entry in the log.
const RECORD: [u8; 1_024] = [1; 1_024];

/// Returns the median time to overwrite allocated space and sync it, as the log does. Units: milliseconds.
pub fn sync_ms(directory: &Path) -> f64 {
    let file = File::create(directory.join("sync")).unwrap();
    let offsets = || (0..SYNCS).map(|number| number * RECORD.len() as u64);
    offsets().for_each(|at| file.write_all_at(&RECORD, at).unwrap());
    file.sync_all().unwrap();
    let mut latencies = Latencies::default();
    for at in offsets() {
        let began = Instant::now();
        file.write_all_at(&RECORD, at).unwrap();
        file.sync_data().unwrap();
        latencies.add(began.elapsed());
    }
    latencies.at_ms(500)
}
