//! Decides which scheduled backups have expired.

use only1mcp_domain::time::DAY_MS;

/// How long a cluster keeps its scheduled backups.
#[derive(Clone, Debug, Default)]
pub struct Expiry {
    /// The time up to which ages are counted. A clock that jumps does not move it.
    pub horizon_ms: u64,
    /// All backups are kept up to this age.
    pub keep_all_ms: u64,
    /// The last backup of each UTC day is kept up to this age.
    pub keep_daily_ms: u64,
    /// The backup of the recovery point, which is kept at any age, as is the newest.
    pub spared: String,
}

impl Expiry {
    /// Returns the names of the expired backups. `backups` are names and times, in the order of the log.
    pub(crate) fn expired<'n>(&self, backups: &[(&'n str, u64)]) -> Vec<&'n str> {
        let Some(((_, newest_ms), older)) = backups.split_last() else { return Vec::new() };
        let (mut expired, mut next_ms) = (Vec::new(), *newest_ms);
        for (name, at_ms) in older.iter().rev() {
            // A backup that a wrong clock dated in the future is as old as the next one. Any other keeps its time,
            // because after a rollback the next one may be an older backup of the abandoned history.
            let is_future = *at_ms > self.horizon_ms.saturating_add(DAY_MS);
            let at_ms = if is_future { next_ms.min(*at_ms) } else { *at_ms };
            let is_last_of_day = at_ms / DAY_MS != next_ms / DAY_MS;
            let keep_ms =
                if is_last_of_day { self.keep_daily_ms.max(self.keep_all_ms) } else { self.keep_all_ms };
            if self.horizon_ms.saturating_sub(at_ms) > keep_ms && *name != self.spared {
                expired.push(*name);
            }
            next_ms = at_ms;
        }
        expired
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const BACKUPS: [(&str, u64); 4] = [("a", 10), ("b", 20), ("c", DAY_MS), ("d", DAY_MS + 10)];

    fn at(horizon_ms: u64) -> Expiry {
        Expiry { horizon_ms, keep_all_ms: 100, keep_daily_ms: 2 * DAY_MS, spared: String::new() }
    }

    #[test]
    fn backups_are_thinned_to_one_a_day_and_then_expire() {
        assert!(at(110).expired(&BACKUPS).is_empty());
        assert_eq!(at(111).expired(&BACKUPS), ["a"]);
        assert_eq!(at(2 * DAY_MS + 20).expired(&BACKUPS), ["c", "a"]);
        assert_eq!(at(2 * DAY_MS + 21).expired(&BACKUPS), ["c", "b", "a"]);
    }

    #[test]
    fn abandoned_history_does_not_age_later_backups() {
        assert!(at(500).expired(&[("live", 450), ("latest", 501), ("abandoned", 10)]).is_empty());
    }

    #[test]
    fn newest_backup_and_recovery_point_never_expire() {
        assert_eq!(Expiry { spared: "a".to_owned(), ..at(u64::MAX) }.expired(&BACKUPS), ["c", "b"]);
    }

    #[test]
    fn backup_from_the_future_expires_no_other_and_does_not_stay_forever() {
        let backups = [("a", 10), ("future", 3_650 * DAY_MS), ("c", 30)];
        assert!(at(50).expired(&backups[..2]).is_empty());
        assert_eq!(at(131).expired(&backups), ["future", "a"]);
    }
}
