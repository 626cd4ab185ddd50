//! The manifest of a pack: what it covers, how each table was selected, what is missing, and the hash of every file.

use only1mcp_domain::hex;
use only1mcp_text::period::{ReportingCalendar, TimeRange};
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};

pub const PACK_FORMAT: &str = "only1mcp-pack-1";
pub const MANIFEST_FILE: &str = "manifest.json";
/// The proof of the audit event that holds the manifest's hash.
pub const PROOF_FILE: &str = "manifest.proof.json";

#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Manifest {
    pub format: String,
    pub tenant: String,
    pub framework: String,
    pub period: String,
    pub from_ms: u64,
    /// Exclusive.
    pub to_ms: u64,
    /// The days that the pack covers, and their time zone. Empty in packs from before version 0.30.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub first_day: String,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub last_day: String,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub zone: String,
    /// The log time of the state that the pack was made from.
    pub created_ms: u64,
    /// As `TENANT/PRINCIPAL`.
    pub author: String,
    /// The events of all tenants in the period. Without any, `last_index` is less than `first_index`.
    pub first_index: u64,
    pub last_index: u64,
    /// A signed checkpoint that covers `last_index`.
    pub checkpoint: String,
    /// Whether the pack has the table of all calls.
    pub has_calls: bool,
    pub gaps: Vec<Gap>,
    pub tables: Vec<TableEntry>,
    /// Every file but the manifest and its proof.
    pub files: Vec<FileEntry>,
}

/// Something that a reader may expect in the pack, and that is not there.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Gap {
    pub kind: String,
    pub description: String,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum TableSource {
    /// The audit events of the period. A verifier can recompute the table.
    Events,
    /// Records as they were when the pack was made.
    Records,
    /// A report of the framework, run when the pack was made.
    Report,
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct TableEntry {
    pub name: String,
    pub title: String,
    pub source: TableSource,
    /// Selects the table's rows in `ctl sql`, unless it is a `ctl` command itself.
    pub query: String,
    pub rows: u64,
    /// The audit indexes of the first and the last row of an event table.
    pub index_range: Option<(u64, u64)>,
    pub files: Vec<String>,
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct FileEntry {
    pub name: String,
    pub bytes: u64,
    pub sha256: String,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct PackFile {
    pub name: String,
    pub content: Vec<u8>,
}

impl Manifest {
    /// Sets the days from the times.
    pub fn with_days(self, calendar: &ReportingCalendar) -> Self {
        let [first_day, last_day] =
            calendar.days(TimeRange { from_ms: self.from_ms, to_ms: self.until_ms() });
        Self { first_day, last_day, zone: calendar.zone_name().to_owned(), ..self }
    }

    /// Returns `2026-07-01 through 2026-09-30 (UTC)`.
    pub fn days_text(&self) -> String {
        if self.zone.is_empty() {
            return ReportingCalendar::UTC
                .describe(TimeRange { from_ms: self.from_ms, to_ms: self.until_ms() });
        }
        format!("{} through {} ({})", self.first_day, self.last_day, self.zone)
    }

    /// Returns the end of the time that the pack covers, which is earlier than that of a period that had not ended.
    pub fn until_ms(&self) -> u64 {
        self.to_ms.min(self.created_ms)
    }

    pub fn file(&self) -> PackFile {
        PackFile::json(MANIFEST_FILE, self)
    }
}

impl Gap {
    pub fn new(kind: &str, description: impl Into<String>) -> Self {
        Self { kind: kind.to_owned(), description: description.into() }
    }
}

impl PackFile {
    pub fn json(name: &str, value: &impl Serialize) -> Self {
        let text = serde_json::to_string_pretty(value).unwrap_or_default() + "\n";
        Self { name: name.to_owned(), content: text.into_bytes() }
    }

    pub fn entry(&self) -> FileEntry {
        FileEntry { name: self.name.clone(), bytes: self.content.len() as u64, sha256: sha256(&self.content) }
    }
}

pub(crate) fn sha256(bytes: &[u8]) -> String {
    hex::encode(&Sha256::digest(bytes))
}

/// Whether a pack or one of its files can have this name. Such a name stays within its directory.
pub fn is_file_name(name: &str) -> bool {
    name.starts_with(|c: char| c.is_ascii_alphanumeric())
        && name.chars().all(|c| c.is_ascii_alphanumeric() || "-_.".contains(c))
}
