//! Rules on client addresses. Nodes enforce them at the HTTP port, before they know a request's tenant.

use std::fmt;
use std::str::FromStr;

use ipnet::IpNet;

use crate::ids::{RecordId, TenantId};
use crate::limits;
use crate::model::{KindGroup, KindInfo, ReplayImpact};
use crate::records::{CountBound, Record, networks_bytes, sum, texts};

const PERIODS: [(&str, u64); 4] =
    [("second", 1_000), ("minute", 60_000), ("hour", 3_600_000), ("day", 86_400_000)];

/// A number of requests or connections per second, minute, hour or day.
///
/// Shape: `100/minute`. The number is at least 1.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct RequestRate {
    count: u32,
    period: (&'static str, u64),
}

impl RequestRate {
    pub fn count(self) -> u32 {
        self.count
    }

    pub fn period_ms(self) -> u64 {
        self.period.1
    }

    /// Whether this rate allows fewer requests than `other` in the long run.
    pub fn is_below(self, other: Self) -> bool {
        u64::from(self.count) * other.period_ms() < u64::from(other.count) * self.period_ms()
    }
}

/// A text is not a [`RequestRate`].
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
#[error("is not a rate; write 100/second, 100/minute, 100/hour or 100/day")]
pub struct RequestRateError;

impl FromStr for RequestRate {
    type Err = RequestRateError;

    fn from_str(text: &str) -> Result<Self, RequestRateError> {
        let (count, unit) = text.split_once('/').ok_or(RequestRateError)?;
        let count = count.parse::<u32>().ok().filter(|count| *count > 0).ok_or(RequestRateError)?;
        let period = PERIODS.into_iter().find(|(name, _)| *name == unit).ok_or(RequestRateError)?;
        Ok(Self { count, period })
    }
}

impl fmt::Display for RequestRate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.count, self.period.0)
    }
}

/// Blocks or throttles clients by address. Only the tenant `system` has such rules. `network.proto` describes the fields.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct NetworkRule {
    pub tenant: TenantId,
    pub id: RecordId,
    pub description: String,
    pub priority: u32,
    pub observe: bool,
    pub networks: Vec<IpNet>,
    pub countries: Vec<String>,
    pub exempt: Vec<IpNet>,
    pub block: bool,
    pub limits: Vec<RequestRate>,
    pub unauthenticated_only: bool,
    pub delay_above: Option<RequestRate>,
    pub refuse_above: Option<RequestRate>,
    pub close_above: Option<RequestRate>,
    pub connection_rate: Option<RequestRate>,
    /// 0: no limit.
    pub connections_max: u32,
    /// 0: no limit.
    pub requests_per_connection_max: u32,
    pub syn_cookies: bool,
}

impl NetworkRule {
    /// A rule that applies to everyone and does nothing yet.
    pub fn new(id: RecordId) -> Self {
        Self {
            tenant: TenantId::system(),
            id,
            description: String::new(),
            priority: 0,
            observe: false,
            networks: Vec::new(),
            countries: Vec::new(),
            exempt: Vec::new(),
            block: false,
            limits: Vec::new(),
            unauthenticated_only: false,
            delay_above: None,
            refuse_above: None,
            close_above: None,
            connection_rate: None,
            connections_max: 0,
            requests_per_connection_max: 0,
            syn_cookies: false,
        }
    }

    /// Whether the rule counts the requests or connections of an address.
    pub fn throttles(&self) -> bool {
        let rates = [self.delay_above, self.refuse_above, self.close_above, self.connection_rate];
        !self.limits.is_empty()
            || rates.iter().any(Option::is_some)
            || self.connections_max > 0
            || self.requests_per_connection_max > 0
    }
}

impl Record for NetworkRule {
    const INFO: KindInfo = KindInfo::new("network_rule", "network rule")
        .summary("Blocks or throttles clients by address or country. Rules belong to the tenant system.")
        .listed(KindGroup::Tenant, 20)
        .columns("block countries limits refuse_above observe")
        .main("id description block networks countries exempt limits unauthenticated_only observe")
        .impact(ReplayImpact::None)
        .not_replayed(
            "Network rules act before a call is decided, so there is nothing to replay. Set observe to try \
             one.",
        );
    const BOUND: CountBound = (|_| limits::NETWORK_RULES_MAX, "network rules");

    fn size_bytes(&self) -> usize {
        sum([
            texts([self.tenant.as_str(), self.id.as_str(), &self.description]),
            texts(&self.countries),
            networks_bytes(self.networks.len().saturating_add(self.exempt.len())),
        ])
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rates_are_parsed_printed_and_compared() {
        for text in ["1/second", "100/minute", "1000/hour", "4294967295/day"] {
            assert_eq!(text.parse::<RequestRate>().unwrap().to_string(), text);
        }
        for text in ["", "100", "0/second", "-1/second", "4294967296/day", "1/week", "1 / second"] {
            assert_eq!(text.parse::<RequestRate>(), Err(RequestRateError), "{text}");
        }
        let rate = |text: &str| text.parse::<RequestRate>().unwrap();
        assert!(rate("59/minute").is_below(rate("1/second")));
        assert!(!rate("60/minute").is_below(rate("1/second")));
        assert!(rate("4294967295/day").is_below(rate("4294967295/hour")));
    }
}
