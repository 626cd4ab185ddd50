//! The section `keys:` of `node.yaml`.

use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use crate::pkcs11::Pkcs11Config;
use crate::provider::KeyError;
use crate::tags::is_tag_value;
use crate::vault::TransitConfig;

/// Ten years.
const RENEW_DAYS_MAX: u32 = 3_650;

/// Where a node's keys come from. Exactly one of `file`, `aws_kms`, `vault`, `pkcs11` and `plaintext: true` is set.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct KeysConfig {
    /// A key file made by `only1mcp keys init`. It belongs on another disk than `data_dir`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub file: Option<PathBuf>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub aws_kms: Option<AwsKmsConfig>,
    /// Wraps data keys with Vault's transit engine.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub vault: Option<Box<TransitConfig>>,
    /// Wraps data keys with an HSM.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pkcs11: Option<Box<Pkcs11Config>>,
    /// During a change of providers, a file with the former section `keys:`. `keys rewrap`, backups and tenants' keys
    /// fall back to it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub previous: Option<PathBuf>,
    /// Turns encryption off: everything is written to disk in plaintext.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub plaintext: bool,
    /// The cluster's name. New data keys are bound to it besides the node's name, so that policies on the KMS key can
    /// refer to it.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub cluster: String,
    /// The public part of a recovery key (PEM). Every data key is also wrapped for it, existing ones from the next
    /// start on. Generations of personal keys are not. After changing it, run `only1mcp keys rewrap`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub recovery: Option<PathBuf>,
    /// A key file with the keys of tenants whose data stays in this node's region. It is the same on each node of the
    /// region. Without it, the configured key service holds these keys.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tenants: Option<PathBuf>,
    /// The maximum age of a data key that encrypts. Units: days.
    #[serde(default = "default_rotate_days")]
    pub rotate_days: u32,
    /// The maximum amount that a data key encrypts. Units: GiB.
    #[serde(default = "default_rotate_gib")]
    pub rotate_gib: u32,
    /// How often key-encryption keys are renewed: a key file, Vault or HSM gets a new version, and everything is
    /// rewrapped under the newest. 0: only on request. Units: days.
    #[serde(default = "default_renew_days")]
    pub renew_days: u32,
    /// How fast data under older data keys is re-encrypted. 0: not at all.
    #[serde(default = "default_reseal_bytes_per_second")]
    pub reseal_bytes_per_second: u64,
}

fn default_reseal_bytes_per_second() -> u64 {
    4 << 20
}

/// Once a year.
fn default_renew_days() -> u32 {
    365
}

fn default_rotate_days() -> u32 {
    90
}

fn default_rotate_gib() -> u32 {
    1_024
}

impl Default for KeysConfig {
    fn default() -> Self {
        Self {
            file: None,
            aws_kms: None,
            vault: None,
            pkcs11: None,
            previous: None,
            plaintext: false,
            cluster: String::new(),
            recovery: None,
            tenants: None,
            rotate_days: default_rotate_days(),
            rotate_gib: default_rotate_gib(),
            renew_days: default_renew_days(),
            reseal_bytes_per_second: default_reseal_bytes_per_second(),
        }
    }
}

/// A key in AWS KMS.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct AwsKmsConfig {
    /// Id, ARN or alias of a symmetric key.
    pub key_id: String,
    pub region: String,
    /// Instead of the region's own.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub endpoint: Option<String>,
    #[serde(default)]
    pub generation_keys: GenerationKeys,
    /// Other regions, tried in this order when the first does not answer.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub fallback: Vec<KmsFallback>,
}

/// Another region with the same or another key.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct KmsFallback {
    pub region: String,
    /// The key in this region. Unless set, it is the same key, which has to be a multi-region key.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key_id: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub endpoint: Option<String>,
}

impl KeysConfig {
    /// Makes relative paths absolute by `absolute`.
    pub fn resolve(&mut self, absolute: impl Fn(&mut PathBuf)) {
        self.file.as_mut().map(&absolute);
        self.recovery.as_mut().map(&absolute);
        self.tenants.as_mut().map(&absolute);
        self.previous.as_mut().map(&absolute);
        if let Some(vault) = self.vault.as_deref_mut() {
            vault.auth.paths_mut().into_iter().chain(&mut vault.ca).for_each(&absolute);
        }
        if let Some(token) = self.pkcs11.as_deref_mut() {
            [&mut token.library, &mut token.pin_file].into_iter().for_each(&absolute);
        }
    }

    /// Whether the keys are in a service, so that using them takes a request.
    pub fn uses_service(&self) -> bool {
        self.aws_kms.is_some() || self.vault.is_some() || self.pkcs11.is_some()
    }

    /// Returns the files with keys or credentials, including those of the previous provider.
    pub fn secret_files(&self) -> Vec<PathBuf> {
        let previous = self.read_previous().ok().flatten();
        let mut files = Vec::from_iter(self.previous.clone());
        for keys in std::iter::once(self).chain(&previous) {
            files.extend(keys.file.iter().chain(&keys.tenants).cloned());
            files
                .extend(keys.vault.iter().flat_map(|vault| vault.auth.secret_files()).map(Path::to_path_buf));
            files.extend(keys.pkcs11.iter().map(|token| token.pin_file.clone()));
        }
        files
    }

    /// Reads the section `keys:` of a file.
    fn read(file: &Path) -> Result<Self, KeyError> {
        let keys = only1mcp_text::read(file)
            .map_err(|error| error.to_string())
            .and_then(|text| Self::from_document(&text, file));
        keys.map_err(|detail| KeyError::File { path: file.display().to_string(), detail })
    }

    /// Reads the file that `previous` names. It only unwraps, so its recovery key is left out.
    pub fn read_previous(&self) -> Result<Option<Self>, KeyError> {
        self.previous.as_deref().map(|file| Ok(Self { recovery: None, ..Self::read(file)? })).transpose()
    }

    fn check_provider(&self) -> Result<(), (&'static str, &'static str)> {
        let given = [
            self.file.is_some(),
            self.aws_kms.is_some(),
            self.vault.is_some(),
            self.pkcs11.is_some(),
            self.plaintext,
        ];
        if given.into_iter().filter(|given| *given).count() != 1 {
            return Err(("keys", "give one of file, aws_kms, vault, pkcs11, and plaintext: true"));
        }
        self.vault.as_deref().map_or(Ok(()), TransitConfig::check)?;
        self.pkcs11.as_deref().map_or(Ok(()), Pkcs11Config::check)
    }

    /// Checks the configuration.
    /// Errors: the field that is wrong, and what to do.
    pub fn check(&self, data_dir: &Path) -> Result<(), (&'static str, &'static str)> {
        self.check_provider()?;
        if self.file.as_ref().is_some_and(|file| file.starts_with(data_dir)) {
            return Err((
                "keys.file",
                "it must not be inside data_dir, which it protects: choose another path",
            ));
        }
        if self.tenants.as_ref().is_some_and(|file| file.starts_with(data_dir)) {
            return Err((
                "keys.tenants",
                "it must not be inside data_dir, whose content it protects: choose another path",
            ));
        }
        if self.rotate_days == 0 || self.rotate_gib == 0 {
            return Err(("keys.rotate_days", "it and keys.rotate_gib must be at least 1"));
        }
        if self.renew_days > RENEW_DAYS_MAX {
            return Err(("keys.renew_days", "it must be at most 3650; 0 means never"));
        }
        if self.tags_keys() && !is_tag_value(&self.cluster) {
            return Err((
                "keys.cluster",
                "KMS keys are tagged with it: it may have 256 letters, digits, spaces and _ . : / = + - @",
            ));
        }
        if self.plaintext && self.recovery.is_some() {
            return Err((
                "keys.recovery",
                "there is nothing to recover in a directory that is not encrypted",
            ));
        }
        Ok(())
    }
}

impl KeysConfig {
    /// Parses the section `keys:` of `text`, which was read from `file`. Paths are relative to that file's directory.
    pub fn from_document(text: &str, file: &Path) -> Result<Self, String> {
        #[derive(Deserialize)]
        struct ConfiguredKeys {
            keys: KeysConfig,
        }
        let mut keys = only1mcp_yaml::from_str::<ConfiguredKeys>(text)?.keys;
        let directory = file.parent().unwrap_or(Path::new(""));
        keys.resolve(|path| *path = directory.join(&*path));
        keys.check_provider().map_err(|(field, problem)| format!("{field}: {problem}"))?;
        Ok(keys)
    }

    /// Whether the node creates KMS keys, which are tagged with the names of cluster and node.
    fn tags_keys(&self) -> bool {
        self.aws_kms.as_ref().is_some_and(|kms| kms.generation_keys == GenerationKeys::Own)
    }

    /// Checks the node's name, which may become a tag of KMS keys.
    /// Errors: the field that is wrong, and what to do.
    pub fn check_name(&self, name: &str) -> Result<(), (&'static str, &'static str)> {
        if !self.tags_keys() || is_tag_value(name) {
            return Ok(());
        }
        Err(("name", "KMS keys are tagged with it: it may have letters, digits, spaces and _ . : / = + - @"))
    }
}

/// Which key of a key service wraps a generation of personal keys.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum GenerationKeys {
    /// A dedicated key that the node creates and deletes. On AWS it needs `kms:CreateKey`, `kms:TagResource`,
    /// `kms:ScheduleKeyDeletion` and `kms:DescribeKey`. To find keys that wrap nothing it also needs `kms:ListKeys` and
    /// `kms:ListResourceTags`.
    #[default]
    Own,
    /// The key that wraps everything else.
    Shared,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_used_as_kms_tags_are_checked() {
        let kms = |generation_keys| AwsKmsConfig {
            key_id: "alias/only1mcp".into(),
            region: "eu-central-1".into(),
            endpoint: None,
            generation_keys,
            fallback: Vec::new(),
        };
        let of = |cluster: &str, generation_keys| KeysConfig {
            aws_kms: Some(kms(generation_keys)),
            cluster: cluster.into(),
            ..KeysConfig::default()
        };
        let directory = Path::new("/data");
        assert!(of("Zürich 2/a", GenerationKeys::Own).check(directory).is_ok());
        let (field, problem) = of("prod,eu", GenerationKeys::Own).check(directory).unwrap_err();
        assert!(field == "keys.cluster" && problem.contains("_ . : / = + - @"), "{field}: {problem}");
        let (field, _) = of("", GenerationKeys::Own).check_name("node*1").unwrap_err();
        assert_eq!(field, "name");
        assert!(of("", GenerationKeys::Own).check_name("node-1.example.org").is_ok());
        // Without tagged keys, any name is allowed.
        let shared = of("prod,eu", GenerationKeys::Shared);
        assert!(shared.check(directory).is_ok() && shared.check_name("node*1").is_ok());
        let file =
            KeysConfig { file: Some("/keys".into()), cluster: "prod,eu".into(), ..KeysConfig::default() };
        assert!(file.check(directory).is_ok());
    }

    #[test]
    fn renew_days_is_at_most_ten_years() {
        let of = |renew_days| KeysConfig { plaintext: true, renew_days, ..KeysConfig::default() };
        for good in [0, 1, RENEW_DAYS_MAX] {
            assert!(of(good).check(Path::new("/data")).is_ok(), "{good}");
        }
        let (field, _) = of(RENEW_DAYS_MAX + 1).check(Path::new("/data")).unwrap_err();
        assert_eq!(field, "keys.renew_days");
    }
}
