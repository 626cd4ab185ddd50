//! Where Vault is, and how a node logs in.

use std::net::IpAddr;
use std::path::{Path, PathBuf};

use http::Uri;
use serde::{Deserialize, Serialize};

use crate::config::GenerationKeys;
use crate::service::names::{KEY_NAME_RULE, is_key_name, is_word};

/// A Vault server.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct VaultConfig {
    /// Vault's URL. `http` is allowed only on loopback.
    pub address: String,
    /// The namespace of logins and requests.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub namespace: Option<String>,
    /// Additional CAs to trust for Vault (PEM).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ca: Option<PathBuf>,
    /// Exactly one login method.
    pub auth: VaultAuth,
}

/// A key in the transit engine.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct TransitConfig {
    /// Vault's URL. `http` is allowed only on loopback.
    pub address: String,
    /// The namespace of logins and requests.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub namespace: Option<String>,
    /// Additional CAs to trust for Vault (PEM).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ca: Option<PathBuf>,
    /// Exactly one login method.
    pub auth: VaultAuth,
    /// The path of the transit engine.
    #[serde(default = "default_transit_mount")]
    pub mount: String,
    /// The name of an existing key.
    pub key: String,
    /// `own`: the node creates and deletes a key for each generation of personal keys. `shared`: `key` wraps them.
    #[serde(default)]
    pub generation_keys: GenerationKeys,
}

#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct VaultAuth {
    /// A file with a token that another process, such as Vault Agent, keeps valid.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub token_file: Option<PathBuf>,
    /// Logs in with an AppRole.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub approle: Option<AppRoleAuth>,
    /// Logs in with the pod's service account.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub kubernetes: Option<KubernetesAuth>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct AppRoleAuth {
    /// The role's id.
    pub role_id: String,
    /// A file with a secret id that can be used repeatedly.
    pub secret_id_file: PathBuf,
    /// The path of the login method.
    #[serde(default = "default_approle_mount")]
    pub mount: String,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct KubernetesAuth {
    /// The role in Vault.
    pub role: String,
    /// The service account's token.
    #[serde(default = "default_service_account_token")]
    pub token_file: PathBuf,
    /// The path of the login method.
    #[serde(default = "default_kubernetes_mount")]
    pub mount: String,
}

fn default_transit_mount() -> String {
    "transit".to_owned()
}

fn default_approle_mount() -> String {
    "approle".to_owned()
}

fn default_kubernetes_mount() -> String {
    "kubernetes".to_owned()
}

fn default_service_account_token() -> PathBuf {
    "/var/run/secrets/kubernetes.io/serviceaccount/token".into()
}

const PATH_RULE: &str = "a mount or namespace must be a path of letters, digits and _ . -";

fn is_path(text: &str) -> bool {
    text.trim_matches('/').split('/').all(is_word)
}

/// Whether tokens and keys may be sent to `url`.
pub(super) fn is_confidential(url: &Uri) -> bool {
    let Some(authority) = url.authority().filter(|found| !found.as_str().contains('@')) else { return false };
    let host = authority.host().trim_matches(['[', ']']);
    match url.scheme_str() {
        Some("https") => !host.is_empty(),
        Some("http") => host == "localhost" || host.parse::<IpAddr>().is_ok_and(|ip| ip.is_loopback()),
        _ => false,
    }
}

impl VaultAuth {
    pub fn paths_mut(&mut self) -> Vec<&mut PathBuf> {
        let approle = self.approle.as_mut().map(|auth| &mut auth.secret_id_file);
        let kubernetes = self.kubernetes.as_mut().map(|auth| &mut auth.token_file);
        [self.token_file.as_mut(), approle, kubernetes].into_iter().flatten().collect()
    }

    pub fn secret_files(&self) -> Vec<&Path> {
        let approle = self.approle.as_ref().map(|auth| auth.secret_id_file.as_path());
        let kubernetes = self.kubernetes.as_ref().map(|auth| auth.token_file.as_path());
        [self.token_file.as_deref(), approle, kubernetes].into_iter().flatten().collect()
    }
}

impl VaultConfig {
    /// Errors: what is wrong with the section.
    pub fn check(&self) -> Result<(), String> {
        self.problem().map_or(Ok(()), |problem| Err(problem.to_owned()))
    }

    fn problem(&self) -> Option<&'static str> {
        let is_address = |url: Uri| is_confidential(&url) && !self.address.contains(['?', '#']);
        if !self.address.parse().is_ok_and(is_address) {
            return Some("address must be https://HOST:PORT; http is allowed only on loopback");
        }
        if self.secret_files().len() != 1 {
            return Some("auth needs exactly one of token_file, approle and kubernetes");
        }
        let approle = self.auth.approle.as_ref().map(|auth| &auth.mount);
        let kubernetes = self.auth.kubernetes.as_ref().map(|auth| &auth.mount);
        let mut paths = [self.namespace.as_ref(), approle, kubernetes].into_iter().flatten();
        paths.any(|path| !is_path(path)).then_some(PATH_RULE)
    }

    pub fn paths_mut(&mut self) -> Vec<&mut PathBuf> {
        self.auth.paths_mut().into_iter().chain(&mut self.ca).collect()
    }

    pub fn secret_files(&self) -> Vec<&Path> {
        self.auth.secret_files()
    }
}

impl TransitConfig {
    pub(super) fn server(&self) -> VaultConfig {
        let Self { address, namespace, ca, auth, .. } = self.clone();
        VaultConfig { address, namespace, ca, auth }
    }

    pub(crate) fn check(&self) -> Result<(), (&'static str, &'static str)> {
        match self.server().problem() {
            Some(problem) => Err(("keys.vault", problem)),
            None if !is_path(&self.mount) => Err(("keys.vault.mount", PATH_RULE)),
            None if !is_key_name(&self.key) => Err(("keys.vault.key", KEY_NAME_RULE)),
            None => Ok(()),
        }
    }
}
