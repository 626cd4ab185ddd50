//! The section `secrets` of `node.yaml`.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use only1mcp_domain::ids::TenantId;
use only1mcp_domain::secret_reference::{Manager, Reference};
use only1mcp_keys::vault::{VaultAuth, VaultConfig};
use serde::{Deserialize, Serialize};

use crate::prefixes::{Prefixes, below};

const DAY_SECONDS: u64 = 86_400;

#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SecretsConfig {
    /// How often each secret is read again, from 1 to 86400.
    #[serde(default = "default_refresh_seconds")]
    pub refresh_seconds: u64,
    /// How long after its last successful read a value stays in use during an outage. At least twice `refresh_seconds`,
    /// and at most a week.
    #[serde(default = "default_stale_seconds_max")]
    pub stale_seconds_max: u64,
    /// Vault's KV secrets engine, version 2.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub vault: Option<VaultSecretsConfig>,
    /// AWS Secrets Manager, with the node's AWS credentials.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub aws: Option<AwsSecretsConfig>,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct VaultSecretsConfig {
    /// The server's URL: https, or http to loopback.
    pub address: String,
    /// The Vault namespace.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub namespace: Option<String>,
    /// Additional root CAs for this server (PEM).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ca: Option<PathBuf>,
    /// How the node logs in.
    pub auth: VaultAuth,
    /// The engine's mount path, if it is longer than the first segment of the prefixes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub mount: Option<String>,
    /// The path below which each tenant may reference secrets, such as `secret/only1mcp/{tenant}`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub prefix: Option<String>,
    /// The prefixes of single tenants, in place of `prefix`.
    #[serde(default)]
    pub tenants: BTreeMap<String, String>,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct AwsSecretsConfig {
    /// The AWS region; defaults to that of the environment or profile.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub region: Option<String>,
    /// A URL in place of the region's endpoint: https, or http to loopback.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub endpoint: Option<String>,
    /// The path below which each tenant may reference secrets, such as `only1mcp/{tenant}`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub prefix: Option<String>,
    /// The prefixes of single tenants, in place of `prefix`.
    #[serde(default)]
    pub tenants: BTreeMap<String, String>,
}

fn default_refresh_seconds() -> u64 {
    60
}

fn default_stale_seconds_max() -> u64 {
    3_600
}

impl Default for SecretsConfig {
    fn default() -> Self {
        Self {
            refresh_seconds: default_refresh_seconds(),
            stale_seconds_max: default_stale_seconds_max(),
            vault: None,
            aws: None,
        }
    }
}

impl SecretsConfig {
    /// Returns each field whose value cannot be used, with the reason.
    pub fn problems(&self) -> Vec<(&'static str, String)> {
        let mut found = Vec::new();
        if !(1..=DAY_SECONDS).contains(&self.refresh_seconds) {
            found.push(("secrets.refresh_seconds", "must be between 1 and 86400".to_owned()));
        } else if !(2 * self.refresh_seconds..=7 * DAY_SECONDS).contains(&self.stale_seconds_max) {
            found.push((
                "secrets.stale_seconds_max",
                "must be between twice refresh_seconds and 604800".to_owned(),
            ));
        }
        found.extend(self.vault.iter().filter_map(|vault| Some(("secrets.vault", vault.check().err()?))));
        found.extend(self.aws.iter().filter_map(|aws| Some(("secrets.aws", aws.check().err()?))));
        found
    }

    pub fn resolve_paths(&mut self, absolute: impl Fn(&mut PathBuf)) {
        let Some(vault) = &mut self.vault else { return };
        let mut server = vault.server();
        server.paths_mut().into_iter().for_each(absolute);
        (vault.ca, vault.auth) = (server.ca, server.auth);
    }

    /// The files with the node's own credentials.
    pub fn private_paths(&self) -> Vec<PathBuf> {
        let server = self.vault.as_ref().map(VaultSecretsConfig::server);
        server.iter().flat_map(VaultConfig::secret_files).map(Path::to_owned).collect()
    }

    /// Errors: the tenant may not use this manager.
    pub(crate) fn prefix(&self, tenant: &TenantId, manager: Manager) -> Result<String, String> {
        let prefixes = match manager {
            Manager::Vault => self.vault.as_ref().map(VaultSecretsConfig::prefixes),
            Manager::Aws => self.aws.as_ref().map(AwsSecretsConfig::prefixes),
        };
        prefixes.and_then(|prefixes| prefixes.of(tenant.as_str())).ok_or_else(|| {
            format!(
                "tenant {tenant} has no prefix on this node: an operator sets secrets.{} in node.yaml",
                manager.name()
            )
        })
    }

    /// INVARIANT: P7
    pub(crate) fn confine(&self, tenant: &TenantId, manager: Manager, path: &str) -> Result<(), String> {
        let prefix = self.prefix(tenant, manager)?;
        if Reference::is_valid_path(path) && below(&prefix, path).is_some() {
            return Ok(());
        }
        Err(format!("tenant {tenant} may reference only secrets below {}:{prefix}/", manager.name()))
    }
}

impl VaultSecretsConfig {
    pub(crate) fn server(&self) -> VaultConfig {
        let Self { address, namespace, ca, auth, .. } = self.clone();
        VaultConfig { address, namespace, ca, auth }
    }

    fn prefixes(&self) -> Prefixes<'_> {
        Prefixes { pattern: self.prefix.as_deref(), tenants: &self.tenants }
    }

    fn check(&self) -> Result<(), String> {
        self.server().check()?;
        self.prefixes().check()?;
        let Some(mount) = &self.mount else { return Ok(()) };
        let mut all = self.prefix.iter().chain(self.tenants.values());
        let is_inside = all.all(|prefix| below(mount, &format!("{prefix}/")).is_some());
        if is_inside && Reference::is_valid_path(mount.trim_end_matches('/')) {
            return Ok(());
        }
        Err("`mount` must be a plain path with which every prefix begins".to_owned())
    }
}

impl AwsSecretsConfig {
    fn prefixes(&self) -> Prefixes<'_> {
        Prefixes { pattern: self.prefix.as_deref(), tenants: &self.tenants }
    }

    fn check(&self) -> Result<(), String> {
        let is_safe = |url: http::Uri| {
            matches!(
                (url.scheme_str(), url.host()),
                (Some("https"), Some(_)) | (Some("http"), Some("localhost" | "127.0.0.1" | "[::1]"))
            )
        };
        if self.endpoint.as_ref().is_some_and(|url| !url.parse().is_ok_and(is_safe)) {
            return Err("`endpoint` must be an https URL, or http to loopback".to_owned());
        }
        self.prefixes().check()
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn config(value: Value) -> SecretsConfig {
        serde_json::from_value(value).unwrap()
    }

    #[test]
    fn intervals_are_bounded() {
        let is_valid = |(refresh, stale): (u64, u64)| {
            config(json!({"refresh_seconds": refresh, "stale_seconds_max": stale})).problems().is_empty()
        };
        assert!([(1, 2), (86_400, 604_800)].into_iter().all(is_valid));
        assert!(![(0, 2), (5, 9), (86_401, 604_800), (1, 604_801), (u64::MAX, 1)].into_iter().any(is_valid));
    }

    #[test]
    fn tenant_is_confined_to_whole_segments_of_its_prefix() {
        let config = config(json!({"aws": {"prefix": "mcp/{tenant}/", "tenants": {"beta": "teams/b"}}}));
        let allows =
            |tenant, manager, path| config.confine(&TenantId::new(tenant).unwrap(), manager, path).is_ok();
        assert!(allows("acme", Manager::Aws, "mcp/acme/a/b") && allows("beta", Manager::Aws, "teams/b/a"));
        assert!(!allows("acme", Manager::Vault, "mcp/acme/a") && !allows("beta", Manager::Aws, "mcp/beta/a"));
        assert!(!allows("system", Manager::Aws, "mcp/acme/a"));
        for path in [
            "mcp/acme",
            "mcp/acme/",
            "mcp/acme2/a",
            "mcp/ACME/a",
            "mcp/acme/../beta/a",
            "mcp/acme/%2e%2e/beta/a",
            "mcp/acme/..\\beta",
            "mcp/acme//a",
            "mcp/acme/a?version=1",
            "/mcp/acme/a",
            "teams/b/a",
        ] {
            assert!(!allows("acme", Manager::Aws, path), "{path}");
        }
    }

    #[test]
    fn prefixes_of_different_tenants_must_not_overlap() {
        for (aws, is_valid) in [
            (json!({"prefix": "m/{tenant}", "tenants": {"a": "m/a/x", "b": "m2/a", "c": "m2/a2"}}), true),
            (json!({"prefix": "m/{tenant}/mcp", "tenants": {"a": "m/b/other"}}), true),
            (json!({}), false),
            (json!({"prefix": "m"}), false),
            (json!({"prefix": "m/{tenant}-x"}), false),
            (json!({"prefix": "m/{tenant}/.."}), false),
            (json!({"prefix": "m/{tenant}", "tenants": {"a": "m"}}), false),
            (json!({"prefix": "m/{tenant}", "tenants": {"a": "m/b/x"}}), false),
            (json!({"tenants": {"a": "m/x/", "b": "m/x/y"}}), false),
            (json!({"tenants": {"a": "m", "b": "m"}}), false),
            (json!({"tenants": {"a": ""}}), false),
            (json!({"tenants": {"A": "m"}}), false),
            (json!({"prefix": "{tenant}", "endpoint": "http://aws.example"}), false),
        ] {
            assert_eq!(config(json!({"aws": aws})).problems().is_empty(), is_valid, "{aws}");
        }
    }
}
