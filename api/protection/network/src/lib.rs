//! Finds the true address of each client of a port, and enforces the cluster's network rules on it.
//!
//! Everything here happens before a request's tenant is known, and on this node alone: it authenticates nobody and
//! proposes nothing. Start at `port.rs` (the path of a connection and a request), then `rule_set.rs` (the decisions).

mod activity;
mod countries;
mod credentials;
#[cfg(test)]
mod fuzz_tests;
mod guard;
mod open_connections;
mod port;
mod proxies;
mod proxy_header;
mod refusal;
mod rule;
mod rule_set;
mod table;
mod window;

pub use activity::{Action, report};
pub use countries::{Countries, CountriesError, Country};
pub use credentials::SessionAccepted;
pub use guard::{Guard, RuleCount, Status};
pub use port::Port;
pub use proxies::{TrustedProxies, parse_network};
