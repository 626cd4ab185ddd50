//! The bounds of intrusion detection.

use crate::time::DAY_MS;

/// Decoy tools and keys of one tenant. There may be a key on every workstation.
pub const DECOYS_PER_TENANT_MAX: usize = 100_000;
/// The exposed name of a decoy tool. A longer one would be listed under an alias.
pub const DECOY_TOOL_BYTES_MAX: usize = 64;
/// Alerts of one tenant that keep baselines.
pub const LEARNING_ALERTS_PER_TENANT_MAX: usize = 8;
/// The keys or principals for which one alert keeps a baseline. It does not watch further ones.
pub const BASELINES_PER_ALERT_MAX: usize = 500_000;
/// The networks, or daily totals, in one baseline.
pub const BASELINE_VALUES_MAX: usize = 32;
/// The days of the trail from which a new alert learns, and the earlier days with which today's volume is compared.
pub const BASELINE_DAYS: u64 = 28;
/// After this many days without use, the next use of a key is an audit event.
pub const KEY_IDLE_DAYS_MIN: u32 = 7;
/// [`KEY_IDLE_DAYS_MIN`] in milliseconds.
pub const KEY_IDLE_MS_MIN: u64 = KEY_IDLE_DAYS_MIN as u64 * DAY_MS;
