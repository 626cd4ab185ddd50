//! A bounded table of values by client address.

use std::collections::HashMap;
use std::net::IpAddr;

use ipnet::IpNet;

/// One subscriber usually has a whole network of this size.
const IPV6_PREFIX: u8 = 64;

/// Returns what counts as one address: an IPv4 address, or an IPv6 /64.
pub(crate) fn source_of(ip: IpAddr) -> IpNet {
    match ip {
        IpAddr::V4(_) => ip.into(),
        IpAddr::V6(_) => IpNet::new(ip, IPV6_PREFIX).map_or(ip.into(), |network| network.trunc()),
    }
}

/// Keeps two generations. A lookup moves its entry to the young one, and the old one is dropped as a whole when the young
/// one is full or has aged. So making room takes no search, and an address that keeps sending is never forgotten.
pub(crate) struct Table<V> {
    young: HashMap<IpNet, V>,
    old: HashMap<IpNet, V>,
    entries_max: usize,
    /// An entry is kept at least this long after its last use, unless the table is full.
    keep_ms: u64,
    rotated_at_ms: u64,
}

impl<V: Default> Table<V> {
    pub(crate) fn new(entries_max: usize, keep_ms: u64) -> Self {
        Self { young: HashMap::new(), old: HashMap::new(), entries_max, keep_ms, rotated_at_ms: 0 }
    }

    pub(crate) fn entry(&mut self, source: IpNet, now_ms: u64) -> &mut V {
        let known = self.old.remove(&source);
        if self.young.len() >= self.entries_max / 2 && !self.young.contains_key(&source) {
            self.rotate(now_ms);
        }
        self.young.entry(source).or_insert_with(|| known.unwrap_or_default())
    }

    /// Frees entries that were not used for long.
    pub(crate) fn expire(&mut self, now_ms: u64) {
        if now_ms.saturating_sub(self.rotated_at_ms) >= self.keep_ms {
            self.rotate(now_ms);
        }
    }

    pub(crate) fn len(&self) -> usize {
        self.young.len() + self.old.len()
    }

    fn rotate(&mut self, now_ms: u64) {
        self.old = std::mem::take(&mut self.young);
        self.rotated_at_ms = now_ms;
    }
}

#[cfg(test)]
mod tests {
    use std::net::Ipv4Addr;

    use only1mcp_domain::limits::NETWORK_RULE_ADDRESSES_MAX;

    use super::*;

    fn source(number: usize) -> IpNet {
        source_of(Ipv4Addr::from(u32::try_from(number).unwrap()).into())
    }

    #[test]
    fn ipv6_is_counted_by_its_first_64_bits() {
        let of = |text: &str| source_of(text.parse().unwrap()).to_string();
        assert_eq!(of("2001:db8:0:1:a:b:c:d"), "2001:db8:0:1::/64");
        assert_eq!(of("2001:db8:0:2::1"), "2001:db8:0:2::/64");
        assert_eq!(of("192.0.2.7"), "192.0.2.7/32");
    }

    #[test]
    fn network_rule_addresses_max() {
        let mut table = Table::<u32>::new(NETWORK_RULE_ADDRESSES_MAX, 1_000);
        (0..NETWORK_RULE_ADDRESSES_MAX).for_each(|number| *table.entry(source(number), 0) += 1);
        assert_eq!(table.len(), NETWORK_RULE_ADDRESSES_MAX);
        table.entry(source(NETWORK_RULE_ADDRESSES_MAX), 0);
        assert!(table.len() <= NETWORK_RULE_ADDRESSES_MAX);
        assert_eq!(*table.entry(source(0), 0), 0, "the oldest made room");
        assert_eq!(*table.entry(source(NETWORK_RULE_ADDRESSES_MAX - 1), 0), 1);
    }

    #[test]
    fn active_address_outlasts_any_number_of_others() {
        let mut table = Table::<u32>::new(10, 1_000);
        for number in 1..=100 {
            table.entry(source(number), 0);
            *table.entry(source(0), 0) += 1;
        }
        assert_eq!(*table.entry(source(0), 0), 100);
    }

    #[test]
    fn idle_entries_expire() {
        let mut table = Table::<u32>::new(10, 1_000);
        table.entry(source(1), 999);
        for (now_ms, left) in [(1_000, 1), (1_999, 1), (2_000, 0)] {
            table.expire(now_ms);
            assert_eq!(table.len(), left);
        }
    }
}
