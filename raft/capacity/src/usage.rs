//! The use of one limit, and a node's report of all.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::fmt;

use only1mcp_domain::ids::TenantId;
use only1mcp_domain::time::DAY_MS;

/// The use from which a limit is reported. `deploy/monitoring/alerts.yaml` has the same number.
pub const WARNING_PERCENT: u32 = 80;
/// Tenants per limit in metrics and status. This bounds the number of time series.
const TENANTS_LISTED_MAX: usize = 10;

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Usage {
    /// The name of the limit. It ends in `_bytes` if that is its unit.
    pub bound: String,
    /// `None` for a limit of the cluster or of a node.
    pub tenant: Option<TenantId>,
    /// If the limit applies to each principal, upstream or alert: the one of the tenant that uses the most.
    pub subject: String,
    pub used: u64,
    pub limit: u64,
    /// When the limit is reached at the current rate, if that is known.
    pub full_in_ms: Option<u64>,
}

impl Usage {
    pub fn new(bound: &str, tenant: Option<&TenantId>, used: u64, limit: u64) -> Self {
        Self {
            bound: bound.to_owned(),
            tenant: tenant.cloned(),
            subject: String::new(),
            used,
            limit,
            full_in_ms: None,
        }
    }

    /// The share that is used, rounded down. It exceeds 100 if the limit was lowered below the use.
    pub fn percent(&self) -> u64 {
        self.millionths() / 10_000
    }

    pub fn is_warning(&self) -> bool {
        self.percent() >= u64::from(WARNING_PERCENT)
    }

    fn millionths(&self) -> u64 {
        let share = (u128::from(self.used) * 1_000_000).checked_div(self.limit.into()).unwrap_or(1_000_000);
        u64::try_from(share).unwrap_or(u64::MAX)
    }
}

/// Writes the figures, as in `max_users is at 90 %: 9 of 10`.
impl fmt::Display for Usage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { bound, subject, used, limit, .. } = self;
        write!(f, "{bound} is at {} %: ", self.percent())?;
        match bound.ends_with("_bytes") {
            true => write!(f, "{} of {} MiB", used >> 20, limit >> 20)?,
            false => write!(f, "{used} of {limit}")?,
        }
        if !subject.is_empty() {
            write!(f, " for {subject}")?;
        }
        match self.full_in_ms.map(|ms| ms / DAY_MS) {
            None => Ok(()),
            Some(0) => f.write_str(", full within a day at the current rate"),
            Some(1) => f.write_str(", full in 1 day at the current rate"),
            Some(days) => write!(f, ", full in {days} days at the current rate"),
        }
    }
}

/// One measurement of all limits.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Report {
    /// The fullest first.
    replicated: Vec<Usage>,
    listed: Vec<Usage>,
    local: Vec<Usage>,
}

impl Report {
    pub fn new(mut replicated: Vec<Usage>, local: Vec<Usage>) -> Self {
        replicated.sort_by_cached_key(|usage| Reverse(usage.millionths()));
        let mut counts: BTreeMap<&str, usize> = BTreeMap::new();
        let mut listed = Vec::new();
        for usage in &replicated {
            let count = counts.entry(&usage.bound).or_default();
            *count += 1;
            listed.extend((*count <= TENANTS_LISTED_MAX).then(|| usage.clone()));
        }
        Self { replicated, listed, local }
    }

    /// Returns the limits of the cluster and of all tenants that are used to at least `percent`.
    pub fn at_least(&self, percent: u32) -> impl Iterator<Item = &Usage> {
        self.replicated.iter().take_while(move |usage| usage.percent() >= u64::from(percent))
    }

    /// Returns the limits of the cluster, and the ten fullest tenants of each other limit.
    pub fn listed(&self) -> &[Usage] {
        &self.listed
    }

    /// Returns the limits of this node.
    pub fn local(&self) -> &[Usage] {
        &self.local
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn warning_begins_at_80_percent() {
        let warns = |used, limit| Usage::new("a", None, used, limit).is_warning();
        assert!(!warns(799_999, 1_000_000) && warns(800_000, 1_000_000));
        assert!(warns(u64::MAX, 1) && warns(1, 0) && !warns(1, u64::MAX));
    }

    #[test]
    fn text_has_units_subject_and_days() {
        let keys = Usage { subject: "ann".into(), ..Usage::new("keys_per_principal", None, 30, 32) };
        assert_eq!(keys.to_string(), "keys_per_principal is at 93 %: 30 of 32 for ann");
        let disk = Usage {
            full_in_ms: Some(12 * DAY_MS + 5),
            ..Usage::new("disk_bytes", None, 85 << 20, 100 << 20)
        };
        assert_eq!(
            disk.to_string(),
            "disk_bytes is at 85 %: 85 of 100 MiB, full in 12 days at the current rate"
        );
    }

    #[test]
    fn ten_fullest_tenants_are_listed_and_all_can_alert() {
        let of = |bound, used: u64| {
            Usage::new(bound, Some(&TenantId::new(format!("t{used}")).unwrap()), used, 100)
        };
        let report =
            Report::new((79..=90).map(|used| of("a", used)).chain([of("b", 1)]).collect(), Vec::new());
        let listed: Vec<u64> = report.listed().iter().map(|usage| usage.used).collect();
        assert_eq!(listed, [90, 89, 88, 87, 86, 85, 84, 83, 82, 81, 1]);
        assert_eq!(report.at_least(80).count(), 11);
    }
}
