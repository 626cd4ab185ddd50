//! One network rule with its counters. It decides as if it were enforced; `rule_set.rs` handles `observe`.

use std::net::IpAddr;
use std::sync::atomic::{AtomicU64, Ordering};

use ipnet::IpNet;
use only1mcp_domain::limits::{NETWORK_RULE_ADDRESSES_MAX, NETWORK_RULE_LIMITS_MAX};
use only1mcp_domain::model::{NetworkRule, RequestRate};
use parking_lot::Mutex;

use crate::activity::Action;
use crate::countries::Country;
use crate::proxies::contains;
use crate::table::{Table, source_of};
use crate::window::Window;

const DELAY_MS_MAX: u64 = 1_000;

/// A client, as rules see it.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Client {
    ip: IpAddr,
    country: Country,
    /// What is counted as one address.
    pub(crate) source: IpNet,
}

impl Client {
    pub(crate) fn new(ip: IpAddr, country: Country) -> Self {
        Self { ip, country, source: source_of(ip) }
    }
}

/// An action with its time: the delay, or the wait until a retry can succeed.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Verdict {
    pub(crate) action: Action,
    pub(crate) ms: u64,
}

#[derive(Default)]
struct Counters {
    limits: [Window; NETWORK_RULE_LIMITS_MAX],
    delay: Window,
    refuse: Window,
    close: Window,
    connections: Window,
}

pub(crate) struct Rule {
    pub(crate) record: NetworkRule,
    counters: Mutex<Table<Counters>>,
    /// How often the rule acted, in the order of [`Action::ALL`].
    actions: [AtomicU64; Action::ALL.len()],
}

/// Counts an event. Returns the threshold and the excess over it, if there is one.
fn count(window: &mut Window, threshold: Option<RequestRate>, now_ms: u64) -> Option<(RequestRate, u32)> {
    let threshold = threshold?;
    window.add(threshold, now_ms);
    Some((threshold, window.excess(threshold, now_ms))).filter(|(_, excess)| *excess > 0)
}

impl Rule {
    pub(crate) fn new(record: NetworkRule) -> Self {
        let thresholds =
            [record.delay_above, record.refuse_above, record.close_above, record.connection_rate];
        let rates = thresholds.into_iter().flatten().chain(record.limits.iter().copied());
        // An exceeded threshold holds for a second period.
        let keep_ms = rates.map(RequestRate::period_ms).max().unwrap_or(0).saturating_mul(2);
        let counters = Mutex::new(Table::new(NETWORK_RULE_ADDRESSES_MAX, keep_ms));
        Self { record, counters, actions: Default::default() }
    }

    pub(crate) fn applies_to(&self, client: &Client) -> bool {
        let NetworkRule { networks, countries, exempt, .. } = &self.record;
        let is_in_countries = match client.country {
            Country::Code(country) => countries.iter().any(|code| code.as_bytes() == country.as_slice()),
            Country::Unlisted => false,
            Country::Unknown => !countries.is_empty(),
        };
        let is_selected =
            (networks.is_empty() && countries.is_empty()) || contains(networks, client.ip) || is_in_countries;
        is_selected && !contains(exempt, client.ip)
    }

    /// Whether the rule, if it applies, does so only because the client's country is unknown.
    pub(crate) fn lacks_country_of(&self, client: &Client) -> bool {
        let NetworkRule { networks, countries, .. } = &self.record;
        client.country == Country::Unknown && !countries.is_empty() && !contains(networks, client.ip)
    }

    /// Counts a new connection. Returns whether it is to be closed for its address's rates.
    pub(crate) fn refuses_connection(&self, client: &Client, now_ms: u64) -> bool {
        let NetworkRule { connection_rate, close_above, .. } = self.record;
        if connection_rate.is_none() && close_above.is_none() {
            return false;
        }
        let mut table = self.counters.lock();
        let counters = table.entry(client.source, now_ms);
        let is_closed = close_above.is_some_and(|threshold| counters.close.excess(threshold, now_ms) > 0);
        if is_closed {
            // The attempt stands for a request, so that a flood that reconnects stays closed.
            count(&mut counters.close, close_above, now_ms);
        }
        count(&mut counters.connections, connection_rate, now_ms).is_some() || is_closed
    }

    /// Counts a request toward the flood thresholds, whatever becomes of it. Returns the verdict of the highest that is
    /// exceeded.
    pub(crate) fn check_thresholds(&self, client: &Client, now_ms: u64) -> Option<Verdict> {
        let NetworkRule { delay_above, refuse_above, close_above, .. } = self.record;
        delay_above.or(refuse_above).or(close_above)?;
        let mut table = self.counters.lock();
        let counters = table.entry(client.source, now_ms);
        let delayed = count(&mut counters.delay, delay_above, now_ms).map(|(threshold, excess)| {
            // The time that the excess requests would take at the threshold's rate.
            let ms = (u64::from(excess) * threshold.period_ms()).div_ceil(u64::from(threshold.count()));
            Verdict { action: Action::Delayed, ms: ms.min(DELAY_MS_MAX) }
        });
        let refuse = |window: &mut Window, threshold: Option<RequestRate>, action: Action| {
            let (threshold, _) = count(window, threshold, now_ms)?;
            Some(Verdict { action, ms: window.pause_ms(threshold, now_ms) })
        };
        let refused = refuse(&mut counters.refuse, refuse_above, Action::Refused);
        refuse(&mut counters.close, close_above, Action::Closed).or(refused).or(delayed)
    }

    /// Blocks the request, or counts it toward all limits if each has room for it.
    pub(crate) fn check_limits(&self, client: &Client, now_ms: u64) -> Option<Verdict> {
        if self.record.block {
            return Some(Verdict { action: Action::Blocked, ms: 0 });
        }
        let limits = &self.record.limits;
        if limits.is_empty() {
            return None;
        }
        let mut table = self.counters.lock();
        let windows = &mut table.entry(client.source, now_ms).limits;
        let waits =
            windows.iter_mut().zip(limits).filter_map(|(window, limit)| window.wait_ms(*limit, now_ms));
        let wait_ms = waits.max();
        if wait_ms.is_none() {
            windows.iter_mut().zip(limits).for_each(|(window, limit)| window.add(*limit, now_ms));
        }
        wait_ms.map(|ms| Verdict { action: Action::Limited, ms })
    }

    pub(crate) fn note(&self, action: Action) {
        if let Some((_, count)) = Action::ALL.iter().zip(&self.actions).find(|(known, _)| **known == action) {
            count.fetch_add(1, Ordering::Relaxed);
        }
    }

    pub(crate) fn action_counts(&self) -> impl Iterator<Item = (Action, u64)> {
        Action::ALL.into_iter().zip(self.actions.iter().map(|count| count.load(Ordering::Relaxed)))
    }

    pub(crate) fn addresses(&self) -> usize {
        self.counters.lock().len()
    }

    pub(crate) fn expire(&self, now_ms: u64) {
        self.counters.lock().expire(now_ms);
    }
}

#[cfg(test)]
mod tests {
    use only1mcp_domain::ids::RecordId;

    use super::*;

    fn empty() -> NetworkRule {
        NetworkRule::new(RecordId::new("rule").unwrap())
    }

    fn client(ip: &str) -> Client {
        Client::new(ip.parse().unwrap(), Country::Unlisted)
    }

    #[test]
    fn rule_selects_networks_and_countries_but_never_exempt_ones() {
        let rule = Rule::new(NetworkRule {
            networks: vec!["192.0.2.0/24".parse().unwrap()],
            countries: vec!["KP".into()],
            exempt: vec!["192.0.2.9/32".parse().unwrap(), "10.0.0.0/8".parse().unwrap()],
            ..empty()
        });
        let from = |ip: &str, country: &[u8; 2]| Client::new(ip.parse().unwrap(), Country::Code(*country));
        assert!(rule.applies_to(&client("192.0.2.1")) && rule.applies_to(&from("198.51.100.1", b"KP")));
        assert!(!rule.applies_to(&client("198.51.100.1")) && !rule.applies_to(&from("198.51.100.1", b"SE")));
        assert!(!rule.applies_to(&client("192.0.2.9")) && !rule.applies_to(&from("10.1.1.1", b"KP")));
        assert!(Rule::new(empty()).applies_to(&client("2001:db8::1")));
    }

    #[test]
    fn refused_request_uses_up_no_other_limit() {
        let limits = vec!["2/minute".parse().unwrap(), "3/hour".parse().unwrap()];
        let (rule, client) = (Rule::new(NetworkRule { limits, ..empty() }), client("192.0.2.1"));
        let waits = [0, 0, 1_000, 2_000, 60_000, 60_000]
            .map(|now_ms| rule.check_limits(&client, now_ms).map(|verdict| verdict.ms));
        assert_eq!(waits, [None, None, Some(59_000), Some(58_000), None, Some(3_540_000)]);
    }

    #[test]
    fn flood_is_delayed_then_refused_then_closed() {
        let rule = Rule::new(NetworkRule {
            delay_above: "100/second".parse().ok(),
            refuse_above: "500/second".parse().ok(),
            close_above: "1000/second".parse().ok(),
            ..empty()
        });
        let (flooder, other) = (client("2001:db8::1"), client("2001:db8:0:1::1"));
        let verdicts: Vec<_> = (0..1_001).map(|_| rule.check_thresholds(&flooder, 0)).collect();
        let of_request = |number: usize| verdicts[number - 1].map(|verdict| (verdict.action, verdict.ms));
        assert_eq!(of_request(100), None);
        assert_eq!(of_request(101), Some((Action::Delayed, 10)));
        assert_eq!(of_request(500), Some((Action::Delayed, DELAY_MS_MAX)));
        assert_eq!(of_request(501), Some((Action::Refused, 2_000)));
        assert_eq!(of_request(1_000), Some((Action::Refused, 2_000)));
        assert_eq!(of_request(1_001), Some((Action::Closed, 2_000)));
        assert!(rule.refuses_connection(&client("2001:db8::2"), 999), "the same /64");
        assert_eq!((rule.check_thresholds(&other, 0), rule.refuses_connection(&other, 0)), (None, false));
        assert_eq!(
            (rule.refuses_connection(&flooder, 2_000), rule.check_thresholds(&flooder, 2_000)),
            (false, None)
        );
    }

    #[test]
    fn connection_rate_is_limited() {
        let rule = Rule::new(NetworkRule { connection_rate: "2/second".parse().ok(), ..empty() });
        let refused = [0, 0, 0, 2_000].map(|now_ms| rule.refuses_connection(&client("192.0.2.1"), now_ms));
        assert_eq!(refused, [false, false, true, false]);
    }
}
