//! The `outbound` section of `node.yaml`. The doc comments of its fields are copied into the manual.

use std::path::PathBuf;

use serde::{Deserialize, Serialize};

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct OutboundConfig {
    /// The proxy. Replaces `HTTP_PROXY`, `HTTPS_PROXY`, `ALL_PROXY` and `NO_PROXY`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub proxy: Option<ProxyConfig>,
    /// Root CAs to trust for every destination, in addition to the system's (PEM). Reloaded when the file changes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ca: Option<PathBuf>,
    /// TLS settings by destination. The first entry that matches applies. Its files are reloaded when they change.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub hosts: Vec<HostConfig>,
}

#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ProxyConfig {
    /// `http://HOST:PORT`, or `none` to connect directly whatever the environment says.
    pub url: String,
    /// The user for Basic authentication.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub user: Option<String>,
    /// A file with the user's password. Reloaded when it changes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub password_file: Option<PathBuf>,
    /// Destinations that are reached directly, in the forms of `NO_PROXY`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub no_proxy: Vec<String>,
    /// Whether SMTP, LDAP, PostgreSQL and syslog over TCP use the proxy too, by `CONNECT`.
    #[serde(default)]
    pub all_protocols: bool,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct HostConfig {
    /// A host name, `*.DOMAIN` or an IP address, each with an optional port, or a CIDR range.
    pub host: String,
    /// Further root CAs to trust for this host, or its self-signed certificate (PEM).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ca: Option<PathBuf>,
    /// SHA-256 fingerprints. The host must present one of these certificates, whatever its issuer, name and dates.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub pins: Vec<String>,
    /// The client certificate chain (PEM).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cert: Option<PathBuf>,
    /// Its private key (PEM).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key: Option<PathBuf>,
    /// The tenants whose records may use the client certificate, or `*` for all. Destinations in `node.yaml` always may.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub tenants: Vec<String>,
}

impl OutboundConfig {
    pub fn paths(&mut self) -> impl Iterator<Item = &mut PathBuf> {
        let of_hosts = self.hosts.iter_mut().flat_map(|host| [&mut host.ca, &mut host.cert, &mut host.key]);
        let password = self.proxy.as_mut().map(|proxy| &mut proxy.password_file);
        of_hosts.chain(password).chain([&mut self.ca]).flatten()
    }

    /// Returns the files that hold secrets.
    pub fn private_paths(&self) -> impl Iterator<Item = PathBuf> {
        let password = self.proxy.as_ref().map(|proxy| &proxy.password_file);
        self.hosts.iter().map(|host| &host.key).chain(password).flatten().cloned()
    }
}

/// The URL may hold a password.
impl std::fmt::Debug for ProxyConfig {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("ProxyConfig").field("no_proxy", &self.no_proxy).finish_non_exhaustive()
    }
}
