//! The key table: the keys without which a restored backup cannot show personal data. It must be kept apart from
//! backups, and replaced by a newer one after each erasure. With an old table and an old backup, the data of persons
//! who were erased since can still be read.
//!
//! The table is a JSON file. It holds persons' keys, wrapped by the key of a generation, and that key, wrapped for a
//! recovery key.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use anyhow::{Context as _, bail, ensure};
use only1mcp_domain::command::AdoptKeys;
use only1mcp_domain::ids::{Digest, PrincipalId, SubjectKeyId, TenantId};
use only1mcp_domain::model::{Erased, SubjectKey, WrappedKey};
use only1mcp_domain::state::State;
use only1mcp_domain::time::TimestampMs;
use only1mcp_domain::{hex, limits};
use only1mcp_proto::admin as pb;
use only1mcp_proto::codec;
use serde::{Deserialize, Serialize};

use crate::key_table_file::KeyTableFile;

const FORMAT: &str = "only1mcp-key-table-1";
/// The format name in older tables, which the file of a cluster's signers has as well.
const FORMAT_OLD: &str = "only1mcp-keys-1";
/// What the names of later formats begin with.
const FORMAT_PREFIX: &str = "only1mcp-key-table-";
/// How many replaced clusters a table remembers. Each restore adds one.
const PREDECESSORS_MAX: usize = 64;

/// The part that all formats share.
#[derive(Deserialize)]
struct Header {
    format: String,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct KeyTable {
    format: String,
    pub cluster_id: String,
    pub generation: u32,
    check: String,
    wrapped_generation: String,
    keys: Vec<Key>,
    erased: Vec<ErasedSubject>,
    /// Each with the time of its creation, so that another cluster's table purges no tenant of the same name.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    purged_tenants: BTreeMap<String, u64>,
    /// The purges of replaced tables that this cluster does not know, because it was restored from before those tenants
    /// were created. A name may have been used again since.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    inherited_purges: BTreeSet<(String, u64)>,
    /// What the cluster shares with those that are restored from it. Empty in older tables.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub lineage: String,
    /// The epoch and log index at which the table was read. Absent in older tables.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    position: Option<(u64, u64)>,
    /// The clusters whose tables this one has replaced, the latest first. Epochs do not order clusters, because a
    /// restore counts on from the epoch of its backup.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    predecessors: Vec<String>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Key {
    tenant: String,
    principal: String,
    id: String,
    wrapped: String,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct ErasedSubject {
    tenant: String,
    principal: String,
    at_ms: u64,
    generation: u32,
    unrecoverable_since_ms: Option<u64>,
}

fn bytes(text: &str) -> anyhow::Result<Vec<u8>> {
    hex::decode(text).context("the key table holds text that is not hexadecimal")
}

/// Tells a table that a newer version wrote from a damaged one.
fn refuse_newer_format(bytes: &[u8], path: &Path) -> anyhow::Result<()> {
    let header =
        only1mcp_text::decode(bytes).ok().and_then(|text| serde_json::from_str::<Header>(&text).ok());
    let Some(Header { format }) = header else { return Ok(()) };
    ensure!(
        format == FORMAT || !format.starts_with(FORMAT_PREFIX),
        "{} is of format {format}; this version reads {FORMAT}: use the version that wrote it (KEY_TABLE_FORMAT_UNKNOWN)",
        path.display()
    );
    Ok(())
}

impl KeyTable {
    /// Reads a key table from a file or `s3://BUCKET/KEY`. Errors: it is not a key table, or has another version.
    pub fn read(path: &Path) -> anyhow::Result<Self> {
        let bytes = KeyTableFile::open(path)?.read()?;
        let bytes = bytes.with_context(|| format!("cannot read {}: it does not exist", path.display()))?;
        Self::decode(&bytes, path).or_else(|error| refuse_newer_format(&bytes, path).and(Err(error)))
    }

    fn decode(bytes: &[u8], path: &Path) -> anyhow::Result<Self> {
        let text = only1mcp_text::decode(bytes).with_context(|| path.display().to_string())?;
        let table: Self =
            serde_json::from_str(&text).with_context(|| format!("{} is not a key table", path.display()))?;
        let known = [FORMAT, FORMAT_OLD].contains(&table.format.as_str());
        ensure!(known, "{} is of format {}; this version reads {FORMAT}", path.display(), table.format);
        Ok(table)
    }

    pub fn persons(&self) -> usize {
        self.keys.len()
    }

    pub fn check(&self) -> anyhow::Result<Digest> {
        Digest::parse_hex(&self.check).context("the key table's check is none")
    }

    /// Returns the key of the generation, wrapped for the recovery key.
    pub fn wrapped_generation(&self) -> anyhow::Result<Vec<u8>> {
        bytes(&self.wrapped_generation)
    }

    /// Returns the commands that adopt the keys in a cluster: at least one, each of bounded size.
    pub fn adoption(&self) -> anyhow::Result<Vec<AdoptKeys>> {
        let mut parts = vec![self.part()?];
        for key in &self.keys {
            let key = SubjectKey {
                tenant: TenantId::new(&key.tenant)?,
                principal: PrincipalId::new(&key.principal)?,
                key: WrappedKey {
                    id: SubjectKeyId::parse_hex(&key.id).context("the key table holds an id that is none")?,
                    generation: self.generation,
                    bytes: bytes(&key.wrapped)?,
                },
            };
            self.part_with_room(&mut parts)?.keys.push(key);
        }
        for gone in &self.erased {
            let erased = Erased {
                at: TimestampMs(gone.at_ms),
                generation: gone.generation,
                unrecoverable_since: gone.unrecoverable_since_ms.map(TimestampMs),
            };
            let gone = (TenantId::new(&gone.tenant)?, PrincipalId::new(&gone.principal)?, erased);
            self.part_with_room(&mut parts)?.erased.push(gone);
        }
        Ok(parts)
    }

    /// Returns the tenants of a backup's state that were purged after it.
    pub fn purged_since(&self, backup: &State) -> Vec<TenantId> {
        let tenants = backup.tenants.values().map(|record| &record.value);
        tenants
            .filter(|one| self.has_purge(one.id.as_str(), one.created_at.0))
            .filter(|one| backup.purge_of(&one.id).is_none())
            .map(|one| one.id.clone())
            .collect()
    }

    fn has_purge(&self, tenant: &str, created_at_ms: u64) -> bool {
        self.purged_tenants.get(tenant) == Some(&created_at_ms)
            || self.inherited_purges.contains(&(tenant.to_owned(), created_at_ms))
    }

    fn part(&self) -> anyhow::Result<AdoptKeys> {
        let check = self.check()?;
        Ok(AdoptKeys { generation: self.generation, check, keys: Vec::new(), erased: Vec::new() })
    }

    fn part_with_room<'a>(&self, parts: &'a mut Vec<AdoptKeys>) -> anyhow::Result<&'a mut AdoptKeys> {
        let full =
            parts.last().is_none_or(|part| part.keys.len() + part.erased.len() >= limits::SUBJECT_KEYS_MAX);
        if full {
            parts.push(self.part()?);
        }
        parts.last_mut().context("there is no part")
    }

    /// Joins the pages in which a node returns its table.
    pub fn from_pages(pages: Vec<pb::ReadKeyTableResponse>) -> anyhow::Result<Self> {
        let mut table: Option<Self> = None;
        for page in pages {
            let so_far = table.get_or_insert_with(|| Self {
                format: FORMAT.to_owned(),
                cluster_id: hex::encode(&page.cluster_id),
                generation: page.generation,
                check: hex::encode(&page.check),
                wrapped_generation: hex::encode(&page.wrapped_generation),
                keys: Vec::new(),
                erased: Vec::new(),
                purged_tenants: BTreeMap::new(),
                inherited_purges: BTreeSet::new(),
                lineage: hex::encode(&page.lineage),
                position: (page.epoch > 0).then_some((page.epoch, page.log_index)),
                predecessors: Vec::new(),
            });
            if so_far.generation != page.generation || so_far.check != hex::encode(&page.check) {
                bail!("another generation began while the table was read: try again");
            }
            so_far.purged_tenants.extend(page.purged_tenants);
            for key in page.keys {
                let wrapped = key.key.context("the node's answer is incomplete")?;
                so_far.keys.push(Key {
                    tenant: key.tenant,
                    principal: key.principal,
                    id: hex::encode(&wrapped.id),
                    wrapped: hex::encode(&wrapped.wrapped),
                });
            }
            for gone in page.erased {
                let (tenant, principal, erased) = codec::read_erased(gone)?;
                so_far.erased.push(ErasedSubject {
                    tenant: tenant.to_string(),
                    principal: principal.to_string(),
                    at_ms: erased.at.0,
                    generation: erased.generation,
                    unrecoverable_since_ms: erased.unrecoverable_since.map(|at| at.0),
                });
            }
        }
        table.context("the server gave no table")
    }

    /// Replaces the table in a file or at `s3://BUCKET/KEY`, and reads it back. The replaced table's purges are kept.
    /// Errors: the table there is newer or of a newer format, or another cluster still needs it. It is then unchanged.
    pub fn save(&self, to: &Path) -> anyhow::Result<()> {
        let file = KeyTableFile::open(to)?;
        let mut merged = self.clone();
        if let Some(old) = Self::read_unless_damaged(&file, to)? {
            ensure!(
                self.cluster_id == old.cluster_id || self.succeeds(&old),
                "{} is the key table of another cluster, {:.8}: restore with --key-table, move that table away, or \
                 choose another location (KEY_TABLE_OF_OTHER_CLUSTER)",
                to.display(),
                old.cluster_id
            );
            if self.cluster_id == old.cluster_id {
                self.ensure_current(&old, to)?;
            }
            let replaced = (old.cluster_id != self.cluster_id).then_some(old.cluster_id);
            merged.predecessors =
                replaced.into_iter().chain(old.predecessors).take(PREDECESSORS_MAX).collect();
            let purges = old.purged_tenants.into_iter().chain(old.inherited_purges);
            merged.inherited_purges.extend(purges.filter(|(tenant, at_ms)| !self.has_purge(tenant, *at_ms)));
        }
        let content = serde_json::to_vec(&merged)?;
        file.write(&content)?;
        ensure!(file.read()? == Some(content), "{} differs from what was written", to.display());
        Ok(())
    }

    /// Checks this table against an earlier save of its cluster. Positions alone do not order them, because a cluster
    /// that lost entries uses their positions again.
    fn ensure_current(&self, old: &Self, path: &Path) -> anyhow::Result<()> {
        let held: BTreeSet<_> = self.keys.iter().map(|key| (&key.tenant, &key.principal)).collect();
        let revived: Vec<String> = old
            .erased
            .iter()
            .filter(|one| held.contains(&(&one.tenant, &one.principal)))
            // After a later purge, the name is another tenant's.
            .filter(|one| self.purged_tenants.get(&one.tenant) <= old.purged_tenants.get(&one.tenant))
            .map(|one| format!("`only1mcp ctl subject erase {} --tenant {}`", one.principal, one.tenant))
            .collect();
        ensure!(
            revived.is_empty(),
            "{} has erasures that this node lacks: try again. If the cluster lost them, first run {} (KEY_TABLE_NEWER)",
            path.display(),
            revived.join(", ")
        );
        let has_purges = old.purged_tenants.iter().all(|(tenant, at_ms)| self.has_purge(tenant, *at_ms));
        ensure!(
            self.position.is_none() || self.position >= old.position || (has_purges && self.succeeds(old)),
            "{} is newer than this node's key table: try again. If the cluster was rolled back, repeat any lost tenant \
             purges, save to a new location, and replace this table with that one (KEY_TABLE_NEWER)",
            path.display()
        );
        Ok(())
    }

    /// A damaged table counts as absent, because it is of no use to any cluster.
    fn read_unless_damaged(file: &KeyTableFile<'_>, path: &Path) -> anyhow::Result<Option<Self>> {
        let Some(bytes) = file.read()? else { return Ok(None) };
        Self::decode(&bytes, path).map(Some).or_else(|_| refuse_newer_format(&bytes, path).map(|()| None))
    }

    /// Whether this table's cluster is related to that of `old`, was not replaced by it, and has all its keys and erasures.
    fn succeeds(&self, old: &Self) -> bool {
        let ids: BTreeSet<&String> = self.keys.iter().map(|key| &key.id).collect();
        let erased: BTreeSet<(&String, &String)> =
            self.erased.iter().map(|one| (&one.tenant, &one.principal)).collect();
        let is_erased = |tenant: &String, principal: &String| {
            erased.contains(&(tenant, principal)) || self.purged_tenants.contains_key(tenant)
        };
        let is_related = match self.position.zip(old.position) {
            Some(_) => self.lineage == old.lineage,
            None => self.check == old.check || old.keys.iter().any(|key| ids.contains(&key.id)),
        };
        is_related
            && !old.predecessors.contains(&self.cluster_id)
            && self.generation >= old.generation
            && old.keys.iter().all(|key| ids.contains(&key.id) || is_erased(&key.tenant, &key.principal))
            && old.erased.iter().all(|one| is_erased(&one.tenant, &one.principal))
    }
}

#[cfg(test)]
mod tests {
    use only1mcp_test_support::golden::golden;

    use super::*;

    fn table(format: &str) -> KeyTable {
        let key = |id: &str| Key {
            tenant: "acme".to_owned(),
            principal: "ann@example.com".to_owned(),
            id: id.repeat(16),
            wrapped: "0102".to_owned(),
        };
        let gone = ErasedSubject {
            tenant: "acme".to_owned(),
            principal: "bob".to_owned(),
            at_ms: 5,
            generation: 2,
            unrecoverable_since_ms: Some(9),
        };
        KeyTable {
            format: format.to_owned(),
            cluster_id: "ab".repeat(32),
            generation: 3,
            check: "cd".repeat(32),
            wrapped_generation: "ef".repeat(4),
            keys: vec![key("0a"), key("0b")],
            erased: vec![ErasedSubject { unrecoverable_since_ms: None, ..gone.clone() }, gone],
            purged_tenants: BTreeMap::new(),
            inherited_purges: BTreeSet::new(),
            lineage: String::new(),
            position: None,
            predecessors: Vec::new(),
        }
    }

    #[test]
    fn table_is_replaced_only_by_a_newer_one_of_its_cluster_or_a_successor() {
        let old = KeyTable { lineage: "01".to_owned(), position: Some((2, 50)), ..table(FORMAT) };
        let restored = KeyTable { cluster_id: "cd".repeat(32), position: Some((3, 40)), ..old.clone() };
        let keys = vec![Key { principal: "bob".to_owned(), ..old.keys[0].clone() }];
        let revived = KeyTable { position: Some((2, 51)), keys, erased: Vec::new(), ..old.clone() };
        let other = Some("KEY_TABLE_OF_OTHER_CLUSTER");
        for (what, new, code) in [
            ("newer", KeyTable { position: Some((2, 51)), keys: Vec::new(), ..old.clone() }, None),
            (
                "older",
                KeyTable { position: Some((2, 49)), keys: Vec::new(), ..old.clone() },
                Some("KEY_TABLE_NEWER"),
            ),
            ("rolled back, but complete", KeyTable { position: Some((2, 49)), ..old.clone() }, None),
            ("further, but lost an erasure", revived, Some("subject erase bob --tenant acme")),
            ("restored", restored.clone(), None),
            ("restored without keys", KeyTable { keys: Vec::new(), ..restored.clone() }, other),
            ("restored without erasures", KeyTable { erased: Vec::new(), ..restored.clone() }, other),
            (
                "restored from an earlier epoch",
                KeyTable { position: Some((1, 99)), ..restored.clone() },
                None,
            ),
            ("unrelated", KeyTable { lineage: "02".to_owned(), ..restored.clone() }, other),
        ] {
            let directory = tempfile::tempdir().unwrap();
            let path = directory.path().join("table");
            old.save(&path).unwrap();
            let error = new.save(&path).err().map(|error| error.to_string()).unwrap_or_default();
            assert!(code.map_or(error.is_empty(), |code| error.contains(code)), "{what}: {error}");
            let expected = if code.is_some() { &old } else { &new };
            assert_eq!(KeyTable::read(&path).unwrap().position, expected.position, "{what}");
            assert_eq!(std::fs::read_dir(directory.path()).unwrap().count(), 1, "{what}");
        }
    }

    #[test]
    fn replaced_cluster_cannot_take_the_table_back() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("table");
        let of = |cluster: usize| KeyTable {
            cluster_id: cluster.to_string(),
            position: Some((2, 1)),
            ..table(FORMAT)
        };
        for cluster in (0..=PREDECESSORS_MAX).chain([PREDECESSORS_MAX]) {
            of(cluster).save(&path).unwrap();
        }
        assert!(of(0).save(&path).unwrap_err().to_string().contains("KEY_TABLE_OF_OTHER_CLUSTER"));
        of(PREDECESSORS_MAX + 1).save(&path).unwrap();
        assert_eq!(KeyTable::read(&path).unwrap().predecessors.len(), PREDECESSORS_MAX);
    }

    #[test]
    fn damaged_table_is_replaced_but_not_one_of_a_newer_format() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("table");
        let newer = r#"{"format":"only1mcp-key-table-2","keys":{}}"#;
        std::fs::write(&path, newer).unwrap();
        for error in [table(FORMAT).save(&path).unwrap_err(), KeyTable::read(&path).unwrap_err()] {
            assert!(error.to_string().contains("KEY_TABLE_FORMAT_UNKNOWN"), "{error}");
        }
        assert_eq!(std::fs::read_to_string(&path).unwrap(), newer);
        for damaged in ["", r#"{"format":"only1mcp-key-table-1"}"#] {
            std::fs::write(&path, damaged).unwrap();
            table(FORMAT).save(&path).unwrap();
        }
    }

    #[test]
    fn purges_outlast_a_cluster_that_never_knew_the_tenant() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("table");
        let purged = |created_at_ms: u64| BTreeMap::from([("late".to_owned(), created_at_ms)]);
        KeyTable { purged_tenants: purged(5), ..table(FORMAT) }.save(&path).unwrap();
        for purged_tenants in [BTreeMap::new(), purged(9)] {
            KeyTable { cluster_id: "cd".repeat(32), purged_tenants, ..table(FORMAT) }.save(&path).unwrap();
        }
        let saved = KeyTable::read(&path).unwrap();
        assert_eq!([5, 7, 9].map(|at_ms| saved.has_purge("late", at_ms)), [true, false, true]);
    }

    /// Covers the old format name as well.
    #[test]
    fn stored_key_tables_stay_readable() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("table");
        for (name, format) in [("key-table.v1.json", FORMAT), ("key-table-before.v1.json", FORMAT_OLD)] {
            table(format).save(&path).unwrap();
            let stored = golden(name, &std::fs::read(&path).unwrap());
            std::fs::write(&path, stored).unwrap();
            let read = KeyTable::read(&path).unwrap();
            assert_eq!((read.persons(), read.generation), (2, 3));
            assert_eq!(read.wrapped_generation().unwrap(), [0xef; 4]);
            let parts = read.adoption().unwrap();
            assert_eq!((parts.len(), parts[0].keys.len(), parts[0].erased.len()), (1, 2, 2));
        }
        table("only1mcp-key-table-2").save(&path).unwrap();
        assert!(KeyTable::read(&path).is_err());
    }
}
