//! The bounds of network rules.

/// The network rules of a cluster. Every request to the HTTP port is checked against each.
pub const NETWORK_RULES_MAX: usize = 32;
/// The networks that one rule selects, and those that it exempts.
pub const NETWORK_RULE_NETWORKS_MAX: usize = 400;
/// The request limits of one rule: one for each period.
pub const NETWORK_RULE_LIMITS_MAX: usize = 4;
/// The addresses for which a node keeps the counters of one rule. Those seen least recently make room.
pub const NETWORK_RULE_ADDRESSES_MAX: usize = 100_000;
