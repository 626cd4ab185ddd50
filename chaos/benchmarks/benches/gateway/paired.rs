//! Compares two gateways round by round. Adjacent rounds share most of a busy machine's noise, so their ratio is steadier
//! than that of two medians.

use super::rows::Row;

pub const HEAD: [&str; 4] = ["clients", "calls/s", "p50", "CPU/call"];

pub fn row(clients: usize, before: &mut [Row], after: &mut [Row]) -> Vec<String> {
    let figures: [fn(&mut Row) -> f64; 3] =
        [|row| row.per_second(), |row| row.sample.latencies.at_ms(500), |row| row.sample.cpu_us_per_call()];
    let cells = figures.map(|figure| {
        let pairs = before.iter_mut().zip(after.iter_mut());
        median_and_range(pairs.map(|(before, after)| figure(after) / figure(before)).collect())
    });
    [clients.to_string()].into_iter().chain(cells).collect()
}

pub fn median_and_range(mut ratios: Vec<f64>) -> String {
    ratios.sort_by(f64::total_cmp);
    format!("{:.2} ({:.2} to {:.2})", ratios[ratios.len() / 2], ratios[0], ratios[ratios.len() - 1])
}
