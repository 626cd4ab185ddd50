//! The keys of stored totals.
//!
//! A key is the day since the Unix epoch (4 bytes, big-endian), a slot (1 byte: the hour, or `DAY` or `CURSOR`), and 19
//! bytes of a MAC over the tenant, the layer and the first position covered. So obsolete totals are found without
//! reading them, and a file name does not reveal its tenant. The MAC's key changes when a cluster is restored, as its history may.

use only1mcp_domain::cost::CostPosition;
use only1mcp_domain::secret::mac;
use only1mcp_domain::state::State;
use only1mcp_domain::time::TimestampMs;

use crate::ahead::Lane;
use crate::history::CostHistory;
use crate::part::Layer;
use crate::span::{DAY_MS, HOUR_MS, Span, has_hourly_totals};

pub type TotalsKey = [u8; 24];

const DAY: u8 = 24;
const CURSOR: u8 = 255;

impl<S> CostHistory<'_, S> {
    /// Returns the key of the part of the span's totals that begins at `from`.
    pub(crate) fn part_key(&self, layer: Layer, span: Span, from: CostPosition) -> TotalsKey {
        let slot = match span {
            Span::Day(_) => DAY,
            Span::Hour(start) => u8::try_from(start.0 % DAY_MS / HOUR_MS).unwrap_or_default(),
        };
        let day = u32::try_from(span.start().0 / DAY_MS).unwrap_or(u32::MAX);
        let prefix = match layer {
            Layer::Single => "",
            Layer::Joint => "joint ",
        };
        self.key(day, slot, &format!("{prefix}{}-{}-{}", from.at.0, from.index.0, from.part))
    }

    pub(crate) fn cursor_key(&self, lane: Lane) -> TotalsKey {
        let name = match lane {
            Lane::Recent => "recent",
            Lane::Older => "older",
        };
        self.key(0, CURSOR, name)
    }

    fn key(&self, day: u32, slot: u8, name: &str) -> TotalsKey {
        let digest = mac(&self.secret, &format!("only1mcp cost totals\n{}\n{name}", self.tenant));
        let mut bytes = day.to_be_bytes().into_iter().chain([slot]).chain(digest.0);
        std::array::from_fn(|_| bytes.next().unwrap_or_default())
    }
}

/// Whether no report will use the totals with this key again: their records have expired, or they are hourly totals of a
/// day that no longer has any.
pub fn is_obsolete(key: &TotalsKey, state: &State) -> bool {
    let [a, b, c, d, slot, ..] = *key;
    let day = TimestampMs(u64::from(u32::from_be_bytes([a, b, c, d])) * DAY_MS);
    let is_expired = day < state.retention.costs_expired_before;
    match slot {
        ..DAY => is_expired || !has_hourly_totals(day, state.log_time),
        DAY => is_expired,
        _ => false,
    }
}
