//! The disk budget: which files may be written, and which have to go.
//!
//! A kind competes only with kinds of at least its value. Older data is added while they use less than nine tenths of the
//! budget. Newer data is always added, and above the budget the largest kind loses its oldest files. The gap between the
//! two marks keeps evicted files from being rebuilt, also after a restart.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;

use tokio::time::{Duration, Instant};

use super::kind::{FileKey, KindInfo, Value};

/// How long an evicted position is refused. This covers positions that are larger than the gap.
const EVICTION_MEMORY: Duration = Duration::from_hours(24);

/// The space for derived files. Units: bytes.
#[derive(Clone, Copy, Debug)]
pub struct Disk {
    pub bytes_max: u64,
    pub free_bytes: u64,
    /// Columns are evicted to keep this much free.
    pub reserved_bytes: u64,
    /// Whether the node is so short of space that it writes nothing optional.
    pub is_low: bool,
}

impl Disk {
    pub const UNLIMITED: Self =
        Self { bytes_max: u64::MAX, free_bytes: u64::MAX, reserved_bytes: 0, is_low: false };
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub enum NoRoom {
    #[error("this node is low on disk space")]
    DiskLow,
    #[error("the disk budget for derived data (derived_bytes_max) is used up")]
    OverBudget,
}

/// A file with its position.
pub(super) type Placed = (u64, FileKey);

struct Eviction {
    position: u64,
    at: Instant,
    /// The space that kinds of this value had.
    room_bytes: u64,
}

/// The files of one kind.
pub(super) struct Account {
    info: KindInfo,
    sizes: BTreeMap<Placed, u64>,
    pub bytes: u64,
    /// Admitted, but not measured yet.
    pub written: BTreeSet<FileKey>,
    last_eviction: Option<Eviction>,
}

impl Account {
    /// Records the size of a file; `None` if it is gone. Returns its previous size.
    pub fn set(&mut self, key: FileKey, bytes: Option<u64>) -> u64 {
        let Some(position) = (self.info.position)(&key) else { return 0 };
        let before = match bytes {
            Some(bytes) => self.sizes.insert((position, key), bytes),
            None => self.sizes.remove(&(position, key)),
        };
        self.bytes = self.bytes.saturating_sub(before.unwrap_or(0)).saturating_add(bytes.unwrap_or(0));
        before.unwrap_or(0)
    }

    pub fn keys(&self) -> Vec<FileKey> {
        self.sizes.keys().map(|(_, key)| *key).collect()
    }

    /// Returns the next file, with its size.
    pub fn after(&self, file: Option<Placed>) -> Option<(Placed, u64)> {
        let from = file.map_or(Bound::Unbounded, Bound::Excluded);
        self.sizes.range((from, Bound::Unbounded)).next().map(|(file, bytes)| (*file, *bytes))
    }

    fn oldest(&self) -> Option<u64> {
        self.sizes.keys().next().map(|(position, _)| *position).filter(|position| *position < u64::MAX)
    }
}

#[derive(Default)]
pub(super) struct Budget(BTreeMap<&'static str, Account>);

impl Budget {
    pub fn account(&mut self, info: KindInfo) -> &mut Account {
        self.0.entry(info.name).or_insert_with(|| Account {
            info,
            sizes: BTreeMap::new(),
            bytes: 0,
            written: BTreeSet::new(),
            last_eviction: None,
        })
    }

    fn used(&self, is_counted: impl Fn(Value) -> bool) -> u64 {
        self.0.values().filter(|account| is_counted(account.info.value)).map(|account| account.bytes).sum()
    }

    /// Returns the limit for all kinds of at least this value.
    pub fn limit(&self, value: Value, disk: Disk) -> u64 {
        match value {
            Value::Columns => {
                let available = self.used(|_| true).saturating_add(disk.free_bytes);
                disk.bytes_max.min(available.saturating_sub(disk.reserved_bytes))
            }
            Value::Totals => disk.bytes_max,
            Value::Essential => u64::MAX,
        }
    }

    /// Returns the space that the kinds of exactly this value use, and the space that they have.
    fn usage(&self, value: Value, disk: Disk) -> (u64, u64) {
        let room = self.limit(value, disk).saturating_sub(self.used(|other| other > value));
        (self.used(|other| other == value), room)
    }

    /// Returns the oldest position for which a kind has room, if there is one.
    pub fn oldest_admitted(&self, info: KindInfo, disk: Disk) -> Option<u64> {
        let Some(account) = self.0.get(info.name).filter(|_| info.value != Value::Essential) else {
            return Some(0);
        };
        let (used, room) = self.usage(info.value, disk);
        if disk.is_low || room == 0 {
            return None;
        }
        let evicted = account.last_eviction.as_ref().filter(|eviction| {
            let has_grown = room - room / 5 > eviction.room_bytes;
            !has_grown && eviction.at.elapsed() < EVICTION_MEMORY
        });
        let stored = account.oldest().filter(|_| used >= room - room / 10);
        Some(evicted.map(|eviction| eviction.position + 1).max(stored).unwrap_or(0))
    }

    /// Returns the kind that the file belongs to, if that is one that can be evicted.
    pub fn check(&self, key: &FileKey, disk: Disk) -> Result<Option<KindInfo>, NoRoom> {
        if disk.is_low {
            return Err(NoRoom::DiskLow);
        }
        let mut kinds =
            self.0.values().map(|account| account.info).filter(|info| info.value != Value::Essential);
        let Some((info, position)) = kinds.find_map(|info| Some((info, (info.position)(key)?))) else {
            return Ok(None);
        };
        match self.oldest_admitted(info, disk) {
            Some(oldest) if position >= oldest => Ok(Some(info)),
            _ => Err(NoRoom::OverBudget),
        }
    }

    /// Returns the oldest files of a kind if it has to give them up, and refuses their position from now on.
    pub fn evict(&mut self, info: KindInfo, disk: Disk) -> Option<Vec<FileKey>> {
        let (used, room_bytes) = self.usage(info.value, disk);
        let rivals =
            self.0.values_mut().filter(|rival| rival.info.value == info.value && rival.oldest().is_some());
        let account = rivals.max_by_key(|rival| rival.bytes)?;
        let position = account.oldest().filter(|_| used > room_bytes && account.info.name == info.name)?;
        account.last_eviction = Some(Eviction { position, at: Instant::now(), room_bytes });
        Some(account.sizes.keys().take_while(|(at, _)| *at == position).map(|(_, key)| *key).collect())
    }
}
