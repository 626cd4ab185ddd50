//! The times of leases. Feature level 37.

use crate::time::DAY_MS;

/// How often a provider is asked about a person: twice within the hour, and before a token that may idle for half an hour
/// expires.
pub const LEASE_CHECK_MS: u64 = 25 * 60_000;
/// How long the node that asks has the person's refresh token to itself.
pub const LEASE_CLAIM_MS: u64 = 2 * 60_000;
/// How long a lease outlasts the provider's last confirmation, if the provider can be asked.
pub const LEASE_OUTAGE_MS: u64 = DAY_MS;
/// How long a lease outlasts the last login, if nobody can be asked. One login a week is enough.
pub const LEASE_UNCHECKED_MS: u64 = 8 * DAY_MS;
/// How long before the end of such a lease its holder is warned.
pub const LEASE_WARNING_MS: u64 = 3 * DAY_MS;
