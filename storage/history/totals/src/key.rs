//! The keys of stored totals.
//!
//! A key is the day since the Unix epoch (4 bytes, big-endian), a slot (1 byte: the hour, or a constant below), 6 bytes
//! of a MAC over the tenant, and 13 bytes of a MAC over the tenant, the layer and the first position covered.
//! So obsolete totals and those of purged tenants are found without reading them,
//! and a file name does not reveal its tenant. The MAC's key changes with a restore or a rewind, as history may.
//! Columns have another MAC over the tenant, so versions with another layout of columns delete each other's files.
//! The slots 64 to 88 belong to the call summaries of `api/admin`, which deletes its own files.

use std::collections::BTreeSet;

use only1mcp_domain::command::Secret32;
use only1mcp_domain::cost::CostPosition;
use only1mcp_domain::ids::TenantId;
use only1mcp_domain::limits::SQL_COLUMN_DAYS;
use only1mcp_domain::secret::mac;
use only1mcp_domain::state::State;
use only1mcp_domain::time::{DAY_MS, HOUR_MS, TimestampMs};

use crate::history::CostHistory;
use crate::part::{Layer, Part, VERSION};
use crate::span::{Span, has_hourly_totals};

pub type TotalsKey = [u8; 24];

const DAY: u8 = 24;
const COLUMNS: u8 = 25;
const SUMMARIES: u8 = 26;
/// With day 0, reports in memory and the cursors of older versions.
const UNSTORED: u8 = 255;
/// The day of a file that lasts as long as its tenant.
const NO_DAY: u32 = u32::MAX;

/// Totals of any other format are computed again.
pub const TOTALS_FORMAT: u64 = VERSION as u64;

/// The sets of files that are derived from cost records.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum FileSet {
    Totals,
    /// Those of the SQL table.
    Columns,
}

impl FileSet {
    fn of(day: u32, slot: u8) -> Option<Self> {
        match (day, slot) {
            (_, 0..=DAY) | (0, UNSTORED) => Some(Self::Totals),
            (_, COLUMNS | SUMMARIES) => Some(Self::Columns),
            _ => None,
        }
    }

    /// Returns the number of a file's day, or `u64::MAX` if it has none; `None` if the file is not of this set.
    pub fn day_of(self, key: &TotalsKey) -> Option<u64> {
        let (day, slot) = day_and_slot(key);
        (Self::of(day, slot) == Some(self)).then_some(if day == NO_DAY { u64::MAX } else { day.into() })
    }
}

fn day_and_slot(&[a, b, c, d, slot, ..]: &TotalsKey) -> (u32, u8) {
    (u32::from_be_bytes([a, b, c, d]), slot)
}

/// Whether a file of [`FileSet::Totals`] has this version's format. Older versions also kept columns under such keys.
pub fn has_totals_format(key: &TotalsKey, payload: Vec<u8>) -> bool {
    day_and_slot(key).0 == NO_DAY || Part::from_payload(payload).is_some()
}

/// How long a file of an SQL table is kept. None outlives the records of its day.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Lifetime {
    UntilExpiry,
    /// For [`SQL_COLUMN_DAYS`].
    Recent,
}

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
            Layer::Sessions => "sessions ",
            Layer::Runs => "runs ",
            Layer::Billing => "billing ",
        };
        self.key(day, slot, &format!("{prefix}{}-{}-{}", from.at.0, from.index.0, from.part))
    }

    /// Returns the key of the file that lists the tenant's days.
    pub fn days_key(&self, set: FileSet) -> TotalsKey {
        self.key(NO_DAY, if set == FileSet::Totals { DAY } else { SUMMARIES }, "days")
    }

    /// Returns the key of a report in memory. `description` names its start, groups and filter.
    pub(crate) fn report_key(&self, description: &str) -> TotalsKey {
        self.key(0, UNSTORED, &format!("report {} {description}", self.expired_before.0))
    }

    /// Returns the key of a file that an SQL table derives from the records from `from` on. Returns `None` if its
    /// lifetime is already over.
    pub fn table_key(&self, from: CostPosition, lifetime: Lifetime, name: &str) -> Option<TotalsKey> {
        let slot = match lifetime {
            Lifetime::UntilExpiry => SUMMARIES,
            Lifetime::Recent => COLUMNS,
        };
        let day = u32::try_from(from.at.0 / DAY_MS).ok()?;
        let key = self.key(day, slot, &format!("table {}-{}-{} {name}", from.at.0, from.index.0, from.part));
        (!is_obsolete_at(&key, self.now, self.expired_before)).then_some(key)
    }

    fn key(&self, day: u32, slot: u8, name: &str) -> TotalsKey {
        let digest = mac(&self.secret, &format!("only1mcp cost totals\n{}\n{name}", self.tenant));
        let tag = tenant_tag(&self.secret, self.tenant, FileSet::of(day, slot).unwrap_or(FileSet::Totals));
        let mut bytes = day.to_be_bytes().into_iter().chain([slot]).chain(tag).chain(digest.0);
        std::array::from_fn(|_| bytes.next().unwrap_or_default())
    }
}

type TenantTag = [u8; 6];

fn tenant_tag(secret: &Secret32, tenant: &TenantId, set: FileSet) -> TenantTag {
    let files = if set == FileSet::Totals { "totals" } else { "columns" };
    let digest = mac(secret, &format!("only1mcp owner of cost {files}\n{tenant}"));
    digest.0.first_chunk().copied().unwrap_or_default()
}

/// The tenants that may have files: all that are not purged.
pub struct FileOwners(BTreeSet<TenantTag>);

impl FileOwners {
    /// Returns `None` before the cluster is formed.
    pub fn of(state: &State, set: FileSet) -> Option<Self> {
        let secret = &state.derived_files_key()?;
        let tenants = state.tenants.keys().filter(|id| state.purge_of(id).is_none());
        Some(Self(tenants.map(|id| tenant_tag(secret, id, set)).collect()))
    }

    /// Whether a file of the set belongs to none of them. That includes files whose keys have an older layout.
    pub fn is_orphan(&self, key: &TotalsKey) -> bool {
        let [_, _, _, _, _, rest @ ..] = *key;
        let tag: Option<&TenantTag> = rest.first_chunk();
        tag.is_some_and(|tag| !self.0.contains(tag))
    }
}

/// Whether no report or query will use the file with this key again: its records have expired, it holds hourly totals
/// of a day that no longer has any, or its [`Lifetime`] is over.
pub fn is_obsolete(key: &TotalsKey, state: &State) -> bool {
    is_obsolete_at(key, state.log_time, state.retention.costs_expired_before)
}

fn is_obsolete_at(key: &TotalsKey, now: TimestampMs, expired_before: TimestampMs) -> bool {
    let (number, slot) = day_and_slot(key);
    let day = TimestampMs(u64::from(number) * DAY_MS);
    let is_expired = day < expired_before;
    let age_days = now.since_ms(day) / DAY_MS;
    match slot {
        ..DAY => is_expired || !has_hourly_totals(day, now),
        DAY | SUMMARIES => is_expired,
        COLUMNS => is_expired || age_days > SQL_COLUMN_DAYS,
        UNSTORED => number == 0,
        _ => false,
    }
}
