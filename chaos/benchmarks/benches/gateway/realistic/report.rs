//! The table of one row.

use super::route::Round;
use crate::common::{Latencies, Table};
use crate::gateway::paired::median_and_range;

pub const LEGEND: &str = "Figures cover all rounds. Ratios are of CPU time: the median of the paired rounds, and their range.\n\
    The digests are SHA3-256 of the same arguments and results, timed in the benchmark.";
const HEAD: [&str; 9] = [
    "",
    "calls/s",
    "p50 ms",
    "p99 ms",
    "CPU µs/call",
    "digests",
    "x nginx",
    "without digests",
    "x first build",
];

/// `lines` begins with nginx. `digests_us` has a value for each round.
pub fn table(lines: Vec<(&str, Vec<Round>)>, digests_us: &[f64]) -> Table {
    let per_call = |round: &Round| round.cpu.as_secs_f64() * 1e6 / float(round.latencies.count());
    let cpu_us: Vec<Vec<f64>> =
        lines.iter().map(|(_, rounds)| rounds.iter().map(per_call).collect()).collect();
    let digest_us = digests_us.iter().sum::<f64>() / float(digests_us.len());
    let mut table = Table::new(&HEAD);
    for (at, (name, rounds)) in lines.into_iter().enumerate() {
        let mut all =
            Round { latencies: Latencies::default(), lasted: Default::default(), cpu: Default::default() };
        for round in rounds {
            all.latencies.join(round.latencies);
            all.lasted += round.lasted;
            all.cpu += round.cpu;
        }
        let mut cells = vec![
            name.to_owned(),
            format!("{:.0}", float(all.latencies.count()) / all.lasted.as_secs_f64()),
            format!("{:.2}", all.latencies.at_ms(500)),
            format!("{:.2}", all.latencies.at_ms(990)),
            format!("{:.0}", per_call(&all)),
        ];
        if at > 0 {
            let rest: Vec<f64> =
                cpu_us[at].iter().zip(digests_us).map(|(cpu, digest)| cpu - digest).collect();
            cells.push(format!("{:.0} %", 100.0 * digest_us / per_call(&all)));
            cells.extend([ratio(&cpu_us[at], &cpu_us[0]), ratio(&rest, &cpu_us[0])]);
        }
        if at > 1 {
            cells.push(ratio(&cpu_us[at], &cpu_us[1]));
        }
        table.row(cells);
    }
    table
}

fn ratio(own: &[f64], baseline: &[f64]) -> String {
    median_and_range(own.iter().zip(baseline).map(|(own, baseline)| own / baseline).collect())
}

fn float(count: usize) -> f64 {
    f64::from(u32::try_from(count).unwrap())
}
