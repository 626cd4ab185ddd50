//! Summarizes what network rules did. However large a flood is, it leaves a line in the log each minute and an event in
//! the audit trail each hour.

use std::collections::{BTreeMap, HashMap};
use std::fmt;
use std::sync::Arc;

use ipnet::IpNet;
use only1mcp_domain::ids::RecordId;
use only1mcp_domain::model::NetworkRule;
use parking_lot::{Mutex, MutexGuard};
use tokio::time::{Duration, sleep};

use crate::guard::Guard;

const CHECK_EVERY: Duration = Duration::from_secs(1);
const LOG_EVERY_MS: u64 = 60_000;
const ALARM_EVERY_MS: u64 = 3_600_000;
/// The addresses that are distinguished in one summary, and those that it names.
const SOURCES_MAX: usize = 10_000;
const SOURCES_NAMED: usize = 3;

/// What a rule does to a request or connection.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Action {
    /// 403, by `block`.
    Blocked,
    /// 429, by `limits`, or by `connections_max` behind an HTTP proxy.
    Limited,
    /// By `delay_above`.
    Delayed,
    /// 429, by `refuse_above`.
    Refused,
    /// By `close_above`, `connection_rate` or `connections_max`.
    Closed,
}

impl Action {
    pub const ALL: [Self; 5] = [Self::Blocked, Self::Limited, Self::Delayed, Self::Refused, Self::Closed];

    pub fn name(self) -> &'static str {
        match self {
            Self::Blocked => "blocked",
            Self::Limited => "limited",
            Self::Delayed => "delayed",
            Self::Refused => "refused",
            Self::Closed => "closed",
        }
    }
}

#[derive(Default)]
struct Summary {
    /// By rule, whether it only observes, and action.
    counts: BTreeMap<(RecordId, bool, Action), u64>,
    sources: HashMap<IpNet, u64>,
    is_flood: bool,
}

impl fmt::Display for Summary {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut sources: Vec<(&IpNet, &u64)> = self.sources.iter().collect();
        sources.sort_by_key(|(source, count)| (std::cmp::Reverse(**count), **source));
        let named = sources.iter().take(SOURCES_NAMED).map(|(source, count)| format!("{source} ({count})"));
        write!(f, "most from {}", named.collect::<Vec<_>>().join(", "))?;
        for ((rule, observes, action), count) in &self.counts {
            write!(f, "; {rule} {}{} {count}", if *observes { "would have " } else { "" }, action.name())?;
        }
        Ok(())
    }
}

/// What the rules did since the last report.
#[derive(Default)]
pub(crate) struct Activity(Mutex<Summary>);

impl Activity {
    pub(crate) fn note(&self, rule: &NetworkRule, action: Action, source: IpNet) {
        let mut summary = self.summary();
        *summary.counts.entry((rule.id.clone(), rule.observe, action)).or_default() += 1;
        if summary.sources.len() < SOURCES_MAX || summary.sources.contains_key(&source) {
            *summary.sources.entry(source).or_default() += 1;
        }
        summary.is_flood |= !rule.observe && matches!(action, Action::Refused | Action::Closed);
    }

    fn summary(&self) -> MutexGuard<'_, Summary> {
        self.0.lock()
    }
}

/// The earliest times of the next reports.
#[derive(Default)]
struct Pacing {
    log_at_ms: u64,
    alarm_at_ms: u64,
}

impl Pacing {
    /// Takes the summary if it is due, and returns it with whether it is an alarm.
    fn take(&mut self, activity: &Activity, now_ms: u64) -> Option<(Summary, bool)> {
        let mut summary = activity.summary();
        let is_alarm = summary.is_flood && now_ms >= self.alarm_at_ms;
        if summary.counts.is_empty() || (now_ms < self.log_at_ms && !is_alarm) {
            return None;
        }
        self.log_at_ms = now_ms.saturating_add(LOG_EVERY_MS);
        if is_alarm {
            self.alarm_at_ms = now_ms.saturating_add(ALARM_EVERY_MS);
        }
        Some((std::mem::take(&mut *summary), is_alarm))
    }
}

/// Logs what the rules did, calls `alarm` for floods, and frees idle counters. Never returns.
pub async fn report(guard: Arc<Guard>, alarm: impl Fn(String) + Send) {
    let mut pacing = Pacing::default();
    loop {
        sleep(CHECK_EVERY).await;
        let (rules, now_ms) = (guard.rules(), guard.now_ms());
        rules.rules.iter().for_each(|rule| rule.expire(now_ms));
        if let Some((summary, is_alarm)) = pacing.take(&rules.activity, now_ms) {
            tracing::warn!(code = "NETWORK_RULES_ACTED", "network rules acted: {summary}");
            if is_alarm {
                alarm(format!("flood on the HTTP port: {summary}"));
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::net::{IpAddr, Ipv4Addr};

    use super::*;

    fn rule(observe: bool) -> NetworkRule {
        NetworkRule { observe, ..NetworkRule::new(RecordId::new("edge").unwrap()) }
    }

    fn source(number: u32) -> IpNet {
        IpAddr::from(Ipv4Addr::from(number)).into()
    }

    /// Returns the lines and alarms that two hours of such verdicts leave.
    fn reports(rule: &NetworkRule, action: Action) -> (usize, usize) {
        let (activity, mut pacing) = (Activity::default(), Pacing::default());
        let taken = (0..7_200).filter_map(|second: u64| {
            activity.note(rule, action, source(1));
            pacing.take(&activity, second * 1_000).map(|(_, is_alarm)| is_alarm)
        });
        let taken: Vec<bool> = taken.collect();
        (taken.len(), taken.iter().filter(|is_alarm| **is_alarm).count())
    }

    #[test]
    fn flood_leaves_a_line_a_minute_and_an_alarm_an_hour() {
        assert_eq!(reports(&rule(false), Action::Closed), (120, 2));
        assert_eq!(reports(&rule(true), Action::Closed), (120, 0));
        assert_eq!(reports(&rule(false), Action::Limited), (120, 0));
        assert!(Pacing::default().take(&Activity::default(), 0).is_none());
    }

    #[test]
    fn summary_names_the_busiest_of_a_bounded_number_of_addresses() {
        let (activity, rule) = (Activity::default(), rule(true));
        (0..=u32::try_from(SOURCES_MAX).unwrap())
            .chain([7])
            .for_each(|n| activity.note(&rule, Action::Limited, source(n)));
        assert_eq!(activity.summary().sources.len(), SOURCES_MAX);
        assert_eq!(
            activity.summary().to_string(),
            "most from 0.0.0.7/32 (2), 0.0.0.0/32 (1), 0.0.0.1/32 (1); edge would have limited 10002"
        );
    }
}
