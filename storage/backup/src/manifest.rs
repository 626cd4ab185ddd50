//! The manifest of a backup, which lists its content. The file holds the manifest, the hash of its text, and in an
//! encrypted place the seal of that hash.

use anyhow::{Context as _, ensure};
use only1mcp_domain::hash::Sha3;
use only1mcp_domain::ids::{AuditIndex, Digest};
use only1mcp_storage::{SegmentEntry, SegmentName, StoredFile, stored_files};
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;

use crate::manifest_mac::{ManifestMac, Seals};

/// The name and version of the format.
pub const FORMAT: &str = "only1mcp-backup-2";

/// The content of one backup. Hashes are 64 hexadecimal characters.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Manifest {
    pub format: String,
    pub cluster_id: String,
    pub cluster_name: String,
    pub epoch: u64,
    /// The log index of the state.
    pub log_index: u64,
    /// The last event of the audit chain in that state.
    pub audit_index: u64,
    pub audit_hash: String,
    /// The node that the backup came from.
    pub node: u64,
    pub version: String,
    pub created_at_ms: u64,
    pub image: ImageFile,
    /// The segments of the audit trail, from event 1 on without a gap. The image holds the later events.
    pub segments: Vec<SegmentFile>,
    /// Whether the files that the image marks as archived were left out, so that the backup needs the archive.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub without_archived: bool,
    /// What the cluster shares with those that are restored from it. For older backups, only the image tells.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lineage: Option<String>,
    /// The addresses of the cost files. For older backups, only the image has them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cost_files: Option<Vec<String>>,
    /// The addresses of the files of recordings.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub recordings: Vec<String>,
    /// Whether the cluster's schedule took it. Such a backup was verified, is dated by log time, and expires.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub scheduled: bool,
}

#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct ImageFile {
    pub bytes: u64,
    /// The SHA3-256 hash of the decrypted content.
    pub sha3: String,
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct SegmentFile {
    pub first: u64,
    pub last: u64,
    /// The SHA3-256 hash of the content, which is also the name of the file.
    pub address: String,
    pub bytes: u64,
    /// The hash of the chain at event `last`.
    pub hash: String,
}

#[derive(Deserialize)]
struct ManifestFile<'a> {
    #[serde(borrow)]
    manifest: &'a RawValue,
    sha3: String,
    /// The seal of the hash. Absent if the place is not encrypted, and in files of versions without seals.
    #[serde(default)]
    seal: Option<String>,
}

/// A manifest that was read, with the state of its seal.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct StoredManifest {
    pub manifest: Manifest,
    pub seal: ManifestMac,
}

pub(crate) fn digest_of(bytes: &[u8]) -> Digest {
    Sha3::digest(bytes)
}

/// Returns how the names of a cluster's backups begin.
pub fn name_prefix(cluster_id: &str) -> String {
    cluster_id.chars().take(8).chain(['-']).collect()
}

pub(crate) fn name(cluster_id: &str, epoch: u64, log_index: u64) -> String {
    format!("{}{epoch}-{log_index:012}", name_prefix(cluster_id))
}

impl Manifest {
    /// Returns the backup's name, in files and on the command line. It is unique for each log index of each cluster.
    pub fn name(&self) -> String {
        name(&self.cluster_id, self.epoch, self.log_index)
    }

    /// Whether `other` is the name of an earlier backup of the same cluster.
    pub(crate) fn follows(&self, other: &str) -> bool {
        let position = || -> Option<(u64, u64)> {
            let (epoch, log_index) =
                other.strip_prefix(name_prefix(&self.cluster_id).as_str())?.split_once('-')?;
            epoch.parse().ok().zip(log_index.parse().ok())
        };
        position().is_some_and(|position| position < (self.epoch, self.log_index))
    }

    /// Returns the hash of the manifest's text, by which a restored cluster names its origin.
    pub fn digest(&self) -> anyhow::Result<Digest> {
        Ok(digest_of(serde_json::to_string(self)?.as_bytes()))
    }

    /// Encodes the manifest for the path `file`, to which its seal is bound.
    pub(crate) fn encode(&self, file: &str, seals: &Seals) -> anyhow::Result<Vec<u8>> {
        let text = serde_json::to_string(self)?;
        let sha3 = digest_of(text.as_bytes());
        let seal = seals.make(file, &sha3)?.map(|seal| format!(",\"seal\":\"{seal}\"")).unwrap_or_default();
        Ok(format!("{{\"manifest\":{text},\"sha3\":\"{sha3}\"{seal}}}\n").into_bytes())
    }

    /// Decodes a manifest. Errors: the file was changed or moved since it was written, or its format is unknown.
    pub(crate) fn decode(bytes: &[u8], file: &str, seals: &Seals) -> anyhow::Result<StoredManifest> {
        let written: ManifestFile<'_> =
            serde_json::from_slice(bytes).context("it is not a manifest (MANIFEST_DAMAGED)")?;
        let text = written.manifest.get();
        let sha3 = digest_of(text.as_bytes());
        ensure!(sha3.to_string() == written.sha3, "its content is not what its hash says (MANIFEST_DAMAGED)");
        let seal = seals.check(file, &sha3, written.seal.as_deref())?;
        let format: serde_json::Value = serde_json::from_str(text)?;
        let format = format.get("format").and_then(|format| format.as_str()).unwrap_or_default();
        ensure!(format == FORMAT, "it is of format {format:?}; this version reads {FORMAT:?}");
        let manifest = serde_json::from_str(text).context("it is not a manifest (MANIFEST_DAMAGED)")?;
        Ok(StoredManifest { manifest, seal })
    }

    /// Returns the files of the image's segments that the backup holds.
    pub(crate) fn files(&self, entries: &[SegmentEntry]) -> Vec<StoredFile> {
        stored_files(entries).filter(|file| !(self.without_archived && file.archived)).collect()
    }

    /// Returns the addresses of the shared files that the manifest names.
    pub(crate) fn addresses(&self) -> impl Iterator<Item = Digest> {
        let segments = self.segments.iter().map(|segment| &segment.address);
        let all = segments.chain(self.cost_files.iter().flatten()).chain(&self.recordings);
        all.filter_map(|address| Digest::parse_hex(address))
    }

    pub fn segment_names(&self) -> anyhow::Result<Vec<SegmentName>> {
        self.segments.iter().map(SegmentFile::name).collect()
    }
}

impl SegmentFile {
    pub(crate) fn of(name: &SegmentName) -> Self {
        Self {
            first: name.first.0,
            last: name.last.0,
            address: name.address.to_string(),
            bytes: name.bytes,
            hash: name.hash.to_string(),
        }
    }

    fn name(&self) -> anyhow::Result<SegmentName> {
        let digest = |text: &str| Digest::parse_hex(text).with_context(|| format!("{text:?} is not a hash"));
        Ok(SegmentName {
            first: AuditIndex(self.first),
            last: AuditIndex(self.last),
            address: digest(&self.address)?,
            bytes: self.bytes,
            hash: digest(&self.hash)?,
        })
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use only1mcp_storage::{EncryptionKeys, Encryptor, Key32};
    use only1mcp_test_support::golden::golden;

    use super::*;
    use crate::manifest_mac::ManifestMacError;

    const FILE: &str = "manifests/abababab-2-000000000077.json";

    fn manifest() -> Manifest {
        Manifest {
            format: FORMAT.to_owned(),
            cluster_id: "ab".repeat(32),
            cluster_name: "one".to_owned(),
            epoch: 2,
            log_index: 77,
            audit_index: 9,
            audit_hash: "cd".repeat(32),
            node: 3,
            version: "0.1.0".to_owned(),
            created_at_ms: 5,
            image: ImageFile { bytes: 10, sha3: "ef".repeat(32) },
            segments: vec![SegmentFile {
                first: 1,
                last: 4,
                address: "01".repeat(32),
                bytes: 99,
                hash: "02".repeat(32),
            }],
            ..Manifest::default()
        }
    }

    /// Returns keys that always draw the same salt, so that the sealed bytes are the same in every run.
    fn sealed(ring: u8) -> Seals {
        let key = |byte: u8| Key32::take(&mut [byte; 32]);
        let (data, generations) = ([(1, key(0x11))].into(), [].into());
        let keys = EncryptionKeys { ring: [ring; 16], data, current: 1, names: key(0x33), generations };
        let draw = |salt: &mut [u8; 32]| {
            *salt = [0x5a; 32];
            Ok(())
        };
        Seals::Keys(Arc::new(Encryptor::new(keys, Box::new(draw)).unwrap()))
    }

    fn decode(bytes: &[u8], seals: &Seals) -> anyhow::Result<StoredManifest> {
        Manifest::decode(bytes, FILE, seals)
    }

    #[test]
    fn changed_or_cut_manifest_is_refused() {
        let manifest = manifest();
        assert_eq!(manifest.name(), "abababab-2-000000000077");
        for (seals, seal) in [(Seals::None, ManifestMac::Plain), (sealed(7), ManifestMac::Sound)] {
            let bytes = manifest.encode(FILE, &seals).unwrap();
            assert_eq!(decode(&bytes, &seals).unwrap(), StoredManifest { manifest: manifest.clone(), seal });
            for at in 0..bytes.len() - 1 {
                let mut bad = bytes.clone();
                bad[at] ^= 1;
                // A change in the word `seal` itself removes the seal.
                let read = decode(&bad, &seals).map(|found| found.seal);
                assert!(!matches!(read, Ok(ManifestMac::Sound | ManifestMac::Plain)), "byte {at}");
                assert!(decode(&bytes[..at], &seals).is_err(), "cut at {at}");
            }
        }
        let later = Manifest { format: "only1mcp-backup-3".to_owned(), ..manifest };
        let bytes = later.encode(FILE, &Seals::None).unwrap();
        let refused = decode(&bytes, &Seals::None).unwrap_err().to_string();
        assert!(refused.contains("only1mcp-backup-3"), "{refused}");
    }

    #[test]
    fn backup_follows_only_earlier_names_of_its_cluster() {
        for name in ["abababab-2-000000000076", "abababab-1-000000000099"] {
            assert!(manifest().follows(name), "{name}");
        }
        for name in
            ["abababab-2-000000000077", "abababab-10-000000000001", "cdcdcdcd-1-000000000001", "abababab-x"]
        {
            assert!(!manifest().follows(name), "{name}");
        }
    }

    /// The first golden file also stands for versions without seals.
    #[test]
    fn stored_manifests_stay_readable() {
        for (name, seals, seal) in [
            ("backup-manifest.v2.json", Seals::None, ManifestMac::Plain),
            ("backup-manifest-sealed.v2.json", sealed(7), ManifestMac::Sound),
        ] {
            let stored = golden(name, &manifest().encode(FILE, &seals).unwrap());
            assert_eq!(decode(&stored, &seals).unwrap(), StoredManifest { manifest: manifest(), seal });
        }
    }

    /// Without the seal, someone could raise the time in an old manifest and compute a new hash.
    #[test]
    fn manifest_with_a_raised_time_is_refused() {
        let (seals, manifest) = (sealed(7), manifest());
        let good = String::from_utf8(manifest.encode(FILE, &seals).unwrap()).unwrap();
        let (_, seal) = good.split_once(",\"seal\"").unwrap();
        let raised = Manifest { created_at_ms: 6, ..manifest };
        let unsealed = String::from_utf8(raised.encode(FILE, &Seals::None).unwrap()).unwrap();
        let forged = unsealed.replace("}\n", &format!(",\"seal\"{seal}"));
        let fault = |text: &str, file, seals: &Seals| {
            let error = Manifest::decode(text.as_bytes(), file, seals).unwrap_err();
            *error.downcast_ref::<ManifestMacError>().unwrap()
        };
        assert_eq!(fault(&forged, FILE, &seals), ManifestMacError::Forged);
        assert_eq!(
            fault(&good, "manifests/other.json", &seals),
            ManifestMacError::Forged,
            "the seal is bound to another name"
        );
        assert_eq!(
            fault(&good, FILE, &sealed(8)),
            ManifestMacError::Forged,
            "the seal was made with another key ring"
        );
        assert_eq!(fault(&good, FILE, &Seals::None), ManifestMacError::NoRing);
        assert_eq!(decode(unsealed.as_bytes(), &seals).unwrap().seal, ManifestMac::Missing);
        assert_eq!(decode(good.as_bytes(), &Seals::Unopened).unwrap().seal, ManifestMac::Unchecked);
        assert_eq!(decode(unsealed.as_bytes(), &Seals::Unopened).unwrap().seal, ManifestMac::Missing);
    }
}
