//! Stores summaries beside the cost totals, under keys of the same shape (`storage/history/totals/src/key.rs`).
//!
//! A slice has one summary for each tenant with calls. Its manifest, which names those tenants, is written last. So a
//! tenant without calls needs no file, and a lost file is noticed.

use std::collections::BTreeSet;
use std::ops::Range;

use only1mcp_cluster::TotalsPort;
use only1mcp_cluster::derived::FileKey;
use only1mcp_domain::command::Secret32;
use only1mcp_domain::ids::TenantId;
use only1mcp_domain::secret::mac;
use only1mcp_domain::state::State;
use only1mcp_domain::time::{DAY_MS, HOUR_MS};
use prost::Message;

use crate::summary::{ByTenant, Summary};

/// The longest period of a report, and the one before it.
const DAYS_KEPT_MAX: u64 = 60;
/// Slots that cost totals do not use.
const FIRST_HOUR_SLOT: u8 = 64;
const DAY_SLOT: u8 = FIRST_HOUR_SLOT + 24;
const MANIFEST: &str = "*";

/// The time that one summary covers. Units: hours or days since the Unix epoch.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Slice {
    Hour(u64),
    Day(u64),
}

impl Slice {
    pub(crate) fn period_ms(self) -> Range<u64> {
        let (number, length_ms) = match self {
            Self::Hour(hour) => (hour, HOUR_MS),
            Self::Day(day) => (day, DAY_MS),
        };
        number * length_ms..(number + 1) * length_ms
    }

    pub(crate) fn hours(self) -> Range<u64> {
        let period_ms = self.period_ms();
        period_ms.start / HOUR_MS..period_ms.end / HOUR_MS
    }
}

#[derive(Clone, PartialEq, prost::Message)]
struct Manifest {
    #[prost(string, repeated, tag = "1")]
    tenants: Vec<String>,
}

/// The stored summaries, as of one state.
pub(crate) struct Store<'a> {
    files: &'a dyn TotalsPort,
    /// It changes with a restore or a rewind, as history may.
    secret: Secret32,
    formed_at_ms: u64,
    /// The ids of the purged tenants, which get no summaries.
    purged: BTreeSet<String>,
    pub(crate) today: u64,
    /// Older summaries are deleted, so that none outlives its audit events.
    pub(crate) first_day: u64,
}

impl<'a> Store<'a> {
    pub(crate) fn new(files: &'a dyn TotalsPort, state: &State) -> Self {
        let (today, retention) = (state.log_time.0 / DAY_MS, state.retention.days);
        let days_kept = DAYS_KEPT_MAX.min(retention.default.min(retention.data_access).into());
        let system = state.tenants.get(&TenantId::system());
        Self {
            files,
            secret: state.derived_files_key().unwrap_or(Secret32([0; 32])),
            formed_at_ms: system.map_or(u64::MAX, |system| system.value.created_at.0),
            purged: state.purged_tenants().map(ToString::to_string).collect(),
            today,
            first_day: (today + 1).saturating_sub(days_kept),
        }
    }

    /// The hours of this day and the next are kept.
    pub(crate) fn yesterday(&self) -> u64 {
        self.today.saturating_sub(1)
    }

    /// Whether the slice has files at all. It has none if it ended before the cluster was formed.
    pub(crate) fn has_files(&self, slice: Slice) -> bool {
        slice.period_ms().end > self.formed_at_ms
    }

    fn key(&self, slice: Slice, name: &str) -> FileKey {
        let (day, slot) = match slice {
            Slice::Hour(hour) => (hour / 24, FIRST_HOUR_SLOT + u8::try_from(hour % 24).unwrap_or_default()),
            Slice::Day(day) => (day, DAY_SLOT),
        };
        let digest = mac(&self.secret, &format!("only1mcp call summaries\n{day}\n{slot}\n{name}"));
        let day = u32::try_from(day).unwrap_or(u32::MAX);
        let mut bytes = day.to_be_bytes().into_iter().chain([slot]).chain(digest.0);
        std::array::from_fn(|_| bytes.next().unwrap_or_default())
    }

    pub(crate) async fn save(&self, slice: Slice, summaries: &ByTenant) -> Result<(), String> {
        if !self.has_files(slice) {
            return Ok(());
        }
        let mut manifest = Manifest::default();
        for (tenant, summary) in summaries {
            if self.purged.contains(tenant.as_str()) {
                continue;
            }
            manifest.tenants.push(tenant.to_string());
            self.files.write(self.key(slice, tenant.as_str()), summary.encode_to_vec()).await?;
        }
        self.files.write(self.key(slice, MANIFEST), manifest.encode_to_vec()).await
    }

    /// Returns `None` if the file is missing or damaged.
    async fn read<M: Message + Default>(&self, slice: Slice, name: &str) -> Option<M> {
        if !self.has_files(slice) {
            return Some(M::default());
        }
        M::decode(self.files.read(self.key(slice, name)).await.ok()??.as_slice()).ok()
    }

    /// Returns a tenant's summary, or its head. `None` if the slice has to be built.
    pub(crate) async fn load<M: Message + Default>(&self, slice: Slice, tenant: &TenantId) -> Option<M> {
        if let Some(summary) = self.read(slice, tenant.as_str()).await {
            return Some(summary);
        }
        let manifest: Manifest = self.read(slice, MANIFEST).await?;
        if !manifest.tenants.iter().any(|named| named == tenant.as_str()) {
            return Some(M::default());
        }
        // The slice may have been saved since the first read.
        let summary = self.read(slice, tenant.as_str()).await;
        if summary.is_none() {
            let _ = self.files.remove(self.key(slice, MANIFEST)).await;
        }
        summary
    }

    /// Adds up the hours of a day. `None` if one of them is missing.
    pub(crate) async fn sum_hours(&self, day: u64) -> Option<ByTenant> {
        let mut sum = ByTenant::new();
        for hour in Slice::Day(day).hours().map(Slice::Hour) {
            for tenant in self.read::<Manifest>(hour, MANIFEST).await?.tenants {
                let summary: Summary = self.read(hour, &tenant).await?;
                sum.entry(TenantId::new(&tenant).ok()?).or_default().add(summary);
            }
        }
        Some(sum)
    }

    /// Returns the slices that should be stored when `hour` has begun.
    pub(crate) fn slices_before(&self, hour: u64) -> Vec<Slice> {
        let hours = (self.yesterday() * 24..hour).map(Slice::Hour);
        hours
            .chain((self.first_day..hour / 24).map(Slice::Day))
            .filter(|slice| self.has_files(*slice))
            .collect()
    }

    pub(crate) fn is_among(&self, slice: Slice, stored: &BTreeSet<FileKey>) -> bool {
        stored.contains(&self.key(slice, MANIFEST))
    }

    pub(crate) async fn remove_purged(&self, slice: Slice, stored: &BTreeSet<FileKey>) -> Result<(), String> {
        let mut keys: Vec<FileKey> = self.purged.iter().map(|tenant| self.key(slice, tenant)).collect();
        keys.retain(|key| stored.contains(key));
        if keys.is_empty() {
            return Ok(());
        }
        // The files go first, because a node that is low on disk space cannot write the manifest.
        for key in keys {
            self.files.remove(key).await?;
        }
        let Some(mut manifest) = self.read::<Manifest>(slice, MANIFEST).await else { return Ok(()) };
        manifest.tenants.retain(|tenant| !self.purged.contains(tenant));
        self.files.write(self.key(slice, MANIFEST), manifest.encode_to_vec()).await
    }

    /// Summaries of the future are from before a rewind.
    pub(crate) fn is_obsolete(&self, key: &FileKey) -> bool {
        match slice_of(key) {
            Some(Slice::Hour(hour)) => !(self.yesterday()..=self.today + 1).contains(&(hour / 24)),
            Some(Slice::Day(day)) => !(self.first_day..=self.today + 1).contains(&day),
            None => false,
        }
    }
}

/// Returns `None` for a file that is no call summary.
pub(crate) fn slice_of(key: &FileKey) -> Option<Slice> {
    let [a, b, c, d, slot, ..] = *key;
    let day = u64::from(u32::from_be_bytes([a, b, c, d]));
    match slot {
        FIRST_HOUR_SLOT..DAY_SLOT => Some(Slice::Hour(day * 24 + u64::from(slot - FIRST_HOUR_SLOT))),
        DAY_SLOT => Some(Slice::Day(day)),
        _ => None,
    }
}
