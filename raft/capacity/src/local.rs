//! The limits of one node, and the trend of its disk.

use std::collections::{BTreeMap, VecDeque};

use only1mcp_domain::limits;
use only1mcp_domain::time::HOUR_MS;

use crate::usage::Usage;

/// The name of the disk's limit.
pub const DISK: &str = "disk_bytes";

/// A week, so that nights and weekends count as much as they last.
const TREND_MS: u64 = 7 * 24 * HOUR_MS;

/// What a node knows about itself.
#[derive(Clone, Copy, Debug, Default)]
pub struct NodeFigures {
    /// The used and the available bytes of the data directory's file system; `None` if they are unknown.
    pub disk: Option<(u64, u64)>,
    /// The available space below which the node refuses calls.
    pub disk_low_bytes: u64,
    pub sessions: u64,
    pub sessions_max: u64,
    /// The most sessions that one principal has.
    pub sessions_per_principal: u64,
    pub sessions_per_principal_max: u64,
    /// The size of the row store. A snapshot holds the same rows, and is smaller.
    pub rows_bytes: u64,
}

/// Returns the use of a node's limits. `now_ms`: a monotonic time.
pub fn of_node(figures: NodeFigures, trend: &mut DiskTrend, now_ms: u64) -> Vec<Usage> {
    let disk = figures.disk.map(|(used, available)| {
        let limit = used.saturating_add(available).saturating_sub(figures.disk_low_bytes);
        Usage { full_in_ms: trend.observe(now_ms, used, limit), ..Usage::new(DISK, None, used, limit) }
    });
    let sessions = Usage::new("sessions", None, figures.sessions, figures.sessions_max);
    let per_principal = Usage::new(
        "sessions_per_principal",
        None,
        figures.sessions_per_principal,
        figures.sessions_per_principal_max,
    );
    let snapshot = Usage::new("snapshot_bytes", None, figures.rows_bytes, limits::SNAPSHOT_BYTES_MAX);
    disk.into_iter().chain([sessions, per_principal, snapshot]).collect()
}

/// Returns the use of a node's space for recordings, and that of the tenant with the most; nothing if it has none.
pub fn of_recordings(
    bytes_by_tenant: &BTreeMap<String, u64>,
    bytes_max: u64,
    tenant_bytes_max: u64,
) -> Vec<Usage> {
    let Some((tenant, most)) = bytes_by_tenant.iter().max_by_key(|(_, bytes)| **bytes) else {
        return Vec::new();
    };
    let all = bytes_by_tenant.values().copied().fold(0, u64::saturating_add);
    let fullest = Usage {
        subject: tenant.clone(),
        ..Usage::new("tenant_recordings_bytes", None, *most, tenant_bytes_max)
    };
    vec![Usage::new("recordings_bytes", None, all, bytes_max), fullest]
}

/// Hourly samples of the used disk space, as (time, bytes), the oldest first.
#[derive(Clone, Debug, Default)]
pub struct DiskTrend(VecDeque<(u64, u64)>);

impl DiskTrend {
    /// Adds a sample. Returns the time until `limit` is reached; `None` in the first hour, or if the use does not grow.
    fn observe(&mut self, now_ms: u64, used: u64, limit: u64) -> Option<u64> {
        // A cleanup, such as the first run of retention, would otherwise hide the growth for a week.
        if self.0.back().is_some_and(|(_, before)| used < before - before / 20) {
            self.0.clear();
        }
        if self.0.back().is_none_or(|(at, _)| now_ms.saturating_sub(*at) >= HOUR_MS) {
            self.0.push_back((now_ms, used));
        }
        self.0.retain(|(at, _)| now_ms.saturating_sub(*at) <= TREND_MS);
        let (since, before) = *self.0.front()?;
        let span_ms = Some(now_ms.saturating_sub(since)).filter(|ms| *ms >= HOUR_MS)?;
        let left = u128::from(limit.saturating_sub(used)) * u128::from(span_ms);
        u64::try_from(left.checked_div(used.saturating_sub(before).into())?).ok()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn disk_is_full_where_calls_are_refused() {
        let figures = NodeFigures { disk: Some((80, 30)), disk_low_bytes: 10, ..NodeFigures::default() };
        let disk = &of_node(figures, &mut DiskTrend::default(), 0)[0];
        assert_eq!((disk.bound.as_str(), disk.percent(), disk.full_in_ms), (DISK, 80, None));
    }

    #[test]
    fn recordings_name_the_tenant_with_the_most() {
        assert!(of_recordings(&BTreeMap::new(), 1, 1).is_empty());
        let used = [("acme".to_owned(), 9 << 20), ("globex".to_owned(), 1 << 20)].into();
        let texts: Vec<String> =
            of_recordings(&used, 20 << 20, 10 << 20).iter().map(Usage::to_string).collect();
        assert_eq!(
            texts,
            [
                "recordings_bytes is at 50 %: 10 of 20 MiB",
                "tenant_recordings_bytes is at 90 %: 9 of 10 MiB for acme"
            ]
        );
    }

    #[test]
    fn time_left_needs_an_hour_of_growth() {
        let mut trend = DiskTrend::default();
        assert_eq!(trend.observe(0, 1_000, 2_000), None);
        assert_eq!(trend.observe(HOUR_MS - 1, 1_100, 2_000), None);
        assert_eq!(trend.observe(HOUR_MS, 1_100, 2_000), Some(9 * HOUR_MS));
        assert_eq!(trend.observe(HOUR_MS, 1_100, 3_000), Some(19 * HOUR_MS), "the disk was enlarged");
        assert_eq!(trend.observe(HOUR_MS, 1_100, 1_000), Some(0));
        assert_eq!(trend.observe(2 * HOUR_MS, 500, 2_000), None, "a cleanup begins a new trend");
        assert_eq!(trend.observe(3 * HOUR_MS, 500, 2_000), None);
        assert_eq!(trend.observe(4 * HOUR_MS, 1_000, 2_000), Some(4 * HOUR_MS));
    }

    #[test]
    fn rate_is_that_of_the_last_week() {
        let (mut trend, mut used, mut left) = (DiskTrend::default(), 0, None);
        for hour in 0..1_000 {
            used += if hour < 500 { 100 } else { 1 };
            left = trend.observe(hour * HOUR_MS, used, used + 240);
        }
        assert_eq!((left, trend.0.len()), (Some(240 * HOUR_MS), 169));
    }
}
