//! `node.yaml`, the node's configuration. Unknown fields are errors; every error names its field and a remedy.
//!
//! `cargo xtask docs` copies the doc comments of fields into the manual, so write them for operators.

use std::net::SocketAddr;
use std::path::{Path, PathBuf};

use only1mcp_keys::{KeysConfig, Owner};
use only1mcp_outbound::OutboundConfig;
use only1mcp_secrets::SecretsConfig;
use only1mcp_text::TextError;
use serde::{Deserialize, Serialize};

use crate::children::ChildrenConfig;
use crate::{ArchiveConfig, BackupConfig, ClusterConfig, ConsoleConfig, ProxiesConfig, RecordingsConfig};

/// Why a configuration cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum ConfigError {
    #[error(transparent)]
    Read(#[from] TextError),
    #[error("{}: {problem}", path.display())]
    Parse { path: PathBuf, problem: String },
    #[error("{field}: {problem}")]
    Invalid { field: &'static str, problem: String },
}

#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct NodeConfig {
    /// The node's name, as in its certificate; 1 to 128 bytes.
    pub name: String,
    /// The data directory. Only one process can use it at a time.
    pub data_dir: PathBuf,
    /// The node's region, for leader placement and data residency. `serve --region` overrides it.
    #[serde(default)]
    pub region: String,
    /// The node's zone, for leader placement. `serve --zone` overrides it.
    #[serde(default)]
    pub zone: String,
    pub peer: PeerConfig,
    pub admin: AdminConfig,
    pub http: HttpConfig,
    /// The web console. Without this section, it is served on the admin port.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub console: Option<ConsoleConfig>,
    /// The proxy, CAs, pins and client certificates for connections to other systems.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub outbound: Option<OutboundConfig>,
    /// Trust settings for HTTPS upstreams.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub upstreams: Option<TrustConfig>,
    /// Trust settings for HTTPS webhooks, checkers, sinks, identity providers and token issuers.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub webhooks: Option<TrustConfig>,
    /// External witnesses. The leader sends them each checkpoint of the audit chain.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub witnesses: Vec<WitnessConfig>,
    /// A directory of record files that the leader keeps applying.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub apply: Option<FollowConfig>,
    /// Forms the cluster from a list of peers. Replaces `join` and `only1mcp init`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cluster: Option<ClusterConfig>,
    /// Present on nodes that join; absent on the node that forms the cluster.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub join: Option<JoinConfig>,
    /// Read only when the cluster is formed. After that, these values are cluster settings.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub form: Option<FormConfig>,
    /// The Raft timing that this node expects. The node does not start if the cluster's timing differs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub timing: Option<TimingConfig>,
    #[serde(default)]
    pub log: LogConfig,
    /// Exports a span for each call to an OpenTelemetry collector.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub traces: Option<TracesConfig>,
    /// Moves old segments to object storage. Without it they stay on disk.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub archive: Option<ArchiveConfig>,
    /// Takes, verifies and prunes backups on a schedule.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub backup: Option<BackupConfig>,
    /// Limits the disk space for the recorded content of calls. Without this section, its defaults apply.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub recordings: Option<RecordingsConfig>,
    /// The rate at which the node continuously reads its data directory to detect corruption; 0 disables scrubbing.
    #[serde(default = "default_scrub_bytes_per_second")]
    pub scrub_bytes_per_second: u64,
    /// The time limit for a graceful shutdown.
    #[serde(default = "default_shutdown_ms")]
    pub shutdown_ms: u64,
    /// With less free space on the file system of `data_dir`, calls and most administrative writes are refused. At
    /// least 4194304.
    #[serde(default = "default_disk_low_bytes")]
    pub disk_low_bytes: u64,
    /// The disk space for derived data, which makes queries and reports fast. By default, a quarter of the file system
    /// of `data_dir`. With 0, only indexes and call summaries are kept.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub derived_bytes_max: Option<u64>,
    /// The source of the keys that encrypt the data directory.
    #[serde(default)]
    pub keys: KeysConfig,
    /// The secret managers that records can reference, and what each tenant may read there.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub secrets: Option<SecretsConfig>,
    /// The local socket for `init`, `leave`, `recover-admin` and `keys`; defaults to `DATA_DIR/control.sock`. Anyone
    /// who can open it and read the file beside it, with `.secret` appended, is an administrator of this host.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub control_socket: Option<PathBuf>,
    /// The directory for the home directories of sandboxed stdio upstreams; defaults to `DATA_DIR-sandbox`. It is not
    /// encrypted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sandbox_dir: Option<PathBuf>,
    /// Settings for the processes of stdio upstreams and SQL queries.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub children: Option<ChildrenConfig>,
    /// The file that this was read from.
    #[serde(skip)]
    pub file: PathBuf,
}

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct TlsFiles {
    /// Certificate chain (PEM).
    pub cert: PathBuf,
    /// Private key (PEM).
    pub key: PathBuf,
    /// Root CAs for the other side's certificate (PEM); several during a rotation.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ca: Option<PathBuf>,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct PeerConfig {
    /// The address and port for other nodes.
    pub listen: SocketAddr,
    /// The host and port at which other nodes reach this one; defaults to `listen`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub advertise: Option<String>,
    /// Mutual TLS, so `ca` is required. With a join secret, defaults to the derived certificate; otherwise required.
    #[serde(default)]
    pub tls: TlsFiles,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct AdminConfig {
    /// The address and port for administration.
    pub listen: SocketAddr,
    /// The host and port at which others reach this port; defaults to `listen`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub advertise: Option<String>,
    /// With `ca`, client certificates are accepted as well as API keys. With a join secret, defaults to the derived
    /// certificate; otherwise required.
    #[serde(default)]
    pub tls: TlsFiles,
    /// Whether client certificates count as a second factor. Intended for hardware tokens and smart cards that require
    /// a PIN.
    #[serde(default)]
    pub certificates_are_second_factor: bool,
    /// The proxies that may name a client's address on this port. Without it, no header is trusted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub trusted_proxies: Option<ProxiesConfig>,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct HttpConfig {
    /// The address and port for MCP clients, health checks and metrics.
    pub listen: SocketAddr,
    /// The host and port at which others reach this port; defaults to `listen`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub advertise: Option<String>,
    /// Without it the port serves plain HTTP, which is allowed only on loopback or with `plain_http_beyond_loopback`.
    /// With a join secret, the derived certificate is used where plain HTTP is not allowed or `domains_dir` is set.
    /// `ca` has no effect, because MCP clients present no certificate.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tls: Option<TlsFiles>,
    /// A directory with `DOMAIN.pem` and `DOMAIN-key.pem` for up to 1,000 custom tenant domains, selected by SNI and
    /// reloaded without a restart. Requires TLS.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub domains_dir: Option<PathBuf>,
    /// Allows plain HTTP on non-loopback addresses, for a TLS proxy on the same trusted network.
    #[serde(default)]
    pub plain_http_beyond_loopback: bool,
    /// The maximum size of a request body; 1 to 67108864.
    #[serde(default = "default_body_bytes_max")]
    pub body_bytes_max: usize,
    /// The maximum number of MCP sessions whose home is this node.
    #[serde(default = "default_sessions_max")]
    pub sessions_max: usize,
    /// The maximum number of those sessions for one principal.
    #[serde(default = "default_sessions_per_principal_max")]
    pub sessions_per_principal_max: usize,
    /// How long an HTTP/1.1 connection may wait for its next request; defaults to 10000. Behind a load balancer that
    /// reuses connections, set it above the balancer's idle timeout. It also limits the time to send request headers,
    /// so then allow only the balancer to reach the port.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub idle_timeout_ms: Option<std::num::NonZeroU32>,
    /// The proxies that may name a client's address on this port. Without it, no header is trusted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub trusted_proxies: Option<ProxiesConfig>,
    /// A country database in MaxMind's format, such as `GeoLite2-Country.mmdb`, for network rules with `countries`.
    /// Reloaded when the file changes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub country_database: Option<PathBuf>,
    /// The `only1` clients that the page for developers installs; defaults to `../share/only1mcp/clients` from the binary.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub clients_dir: Option<PathBuf>,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct TrustConfig {
    /// Root CAs to trust in addition to the system's (PEM). Read at startup.
    pub ca: PathBuf,
}

/// An OpenTelemetry collector that receives a span for each call.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct TracesConfig {
    /// The collector's OTLP/HTTP endpoint, such as `http://127.0.0.1:4318/v1/traces`.
    pub url: String,
    /// A file of `NAME: VALUE` headers with the collector's credentials. Read at startup.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub headers_file: Option<PathBuf>,
}

/// A directory of record files. Only the leader applies it.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct FollowConfig {
    /// The directory, with files as for `ctl apply`.
    pub folder: PathBuf,
    /// A file with the API key of the service account whose permissions apply.
    pub key_file: PathBuf,
    /// The tenant of records that name none; defaults to the service account's tenant.
    #[serde(default)]
    pub tenant: String,
    /// Whether to delete records that the directory created and no longer contains.
    #[serde(default)]
    pub prune: bool,
    /// The node's environment variables that the files may use.
    #[serde(default)]
    pub variables: Vec<String>,
}

/// A process outside the cluster that remembers the audit chain's checkpoints and signs them.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct WitnessConfig {
    /// The base URL of the witness's C2SP tlog-witness API.
    pub url: String,
    /// The witness's public key, as printed by `only1mcp witness`.
    pub key: String,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct JoinConfig {
    /// Peer addresses (`HOST:PORT`) of members, tried in order.
    pub peers: Vec<String>,
    /// A file with the one-time token from `ctl cluster join-token`.
    pub token_file: PathBuf,
    /// Whether the node becomes a voter once it has caught up. Otherwise it stays a learner, which replicates and
    /// serves calls but does not count toward a quorum.
    #[serde(default = "yes")]
    pub voter: bool,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct FormConfig {
    /// The cluster's name.
    #[serde(default = "default_cluster_name")]
    pub cluster_name: String,
    /// The Raft heartbeat interval; at least 10.
    #[serde(default = "default_heartbeat_ms")]
    pub heartbeat_ms: u64,
    /// The minimum election timeout; at least three heartbeats.
    #[serde(default = "default_election_ms_min")]
    pub election_ms_min: u64,
    /// The maximum election timeout; above `election_ms_min` and at most 60000.
    #[serde(default = "default_election_ms_max")]
    pub election_ms_max: u64,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct TimingConfig {
    /// The expected heartbeat interval.
    pub heartbeat_ms: u64,
    /// The expected minimum election timeout.
    pub election_ms_min: u64,
    /// The expected maximum election timeout.
    pub election_ms_max: u64,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum LogFormat {
    #[default]
    Text,
    Json,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct LogConfig {
    /// `text` or `json`.
    #[serde(default)]
    pub format: LogFormat,
    /// A filter in `RUST_LOG` syntax. That variable takes precedence if it is set.
    #[serde(default = "default_filter")]
    pub filter: String,
}

impl Default for LogConfig {
    fn default() -> Self {
        Self { format: LogFormat::default(), filter: default_filter() }
    }
}

impl Default for FormConfig {
    fn default() -> Self {
        Self {
            cluster_name: default_cluster_name(),
            heartbeat_ms: default_heartbeat_ms(),
            election_ms_min: default_election_ms_min(),
            election_ms_max: default_election_ms_max(),
        }
    }
}

impl FormConfig {
    fn times_fit(&self) -> bool {
        let (heartbeat, min, max) = (self.heartbeat_ms, self.election_ms_min, self.election_ms_max);
        heartbeat >= 10 && heartbeat.saturating_mul(3) <= min && min < max && max <= 60_000
    }
}

pub(crate) fn yes() -> bool {
    true
}
fn default_shutdown_ms() -> u64 {
    10_000
}
fn default_disk_low_bytes() -> u64 {
    only1mcp_domain::limits::DISK_LOW_BYTES
}
fn default_sessions_max() -> usize {
    only1mcp_cluster::DEFAULT_SESSIONS_MAX
}

fn default_sessions_per_principal_max() -> usize {
    only1mcp_cluster::DEFAULT_SESSIONS_PER_PRINCIPAL_MAX
}

fn default_body_bytes_max() -> usize {
    only1mcp_domain::limits::BODY_BYTES_MAX
}
/// One MiB per second, which reads a terabyte in twelve days.
fn default_scrub_bytes_per_second() -> u64 {
    1 << 20
}

fn default_cluster_name() -> String {
    "only1mcp".to_owned()
}
fn default_heartbeat_ms() -> u64 {
    100
}
fn default_election_ms_min() -> u64 {
    500
}
fn default_election_ms_max() -> u64 {
    1_000
}
fn default_filter() -> String {
    "info,openraft=error".to_owned()
}

impl NodeConfig {
    /// Reads and checks a file. Relative paths in it are relative to its directory.
    pub fn load(path: &Path) -> Result<Self, ConfigError> {
        let config = Self::read(path)?;
        config.problems().into_iter().next().map_or(Ok(config), Err)
    }

    /// Reads a file without checking its values, which [`Self::problems`] does.
    pub fn read(path: &Path) -> Result<Self, ConfigError> {
        let text = only1mcp_text::read(path)?;
        let mut config: Self = only1mcp_yaml::from_str(&text)
            .map_err(|problem| ConfigError::Parse { path: path.to_owned(), problem })?;
        config.use_own_certificates();
        path.clone_into(&mut config.file);
        if let Some(cluster) = &mut config.cluster {
            path.clone_into(&mut cluster.file);
        }
        for (port, tls) in [("peer", &config.peer.tls), ("admin", &config.admin.tls)] {
            if *tls == TlsFiles::default() {
                let problem = format!(
                    "{port}: missing field `tls`: name its files, or give cluster.secret_file and cluster.certificate_dir"
                );
                return Err(ConfigError::Parse { path: path.to_owned(), problem });
            }
        }
        config.resolve(path.parent().unwrap_or(Path::new(".")));
        Ok(config)
    }

    fn resolve(&mut self, directory: &Path) {
        let absolute = |path: &mut PathBuf| {
            if path.is_relative() {
                *path = directory.join(&*path);
            }
        };
        absolute(&mut self.data_dir);
        let mut tls: Vec<&mut TlsFiles> = vec![&mut self.peer.tls, &mut self.admin.tls];
        tls.extend(self.http.tls.as_mut());
        for files in tls {
            absolute(&mut files.cert);
            absolute(&mut files.key);
            files.ca.as_mut().map(absolute);
        }
        if let Some(file) = self.traces.as_mut().and_then(|traces| traces.headers_file.as_mut()) {
            absolute(file);
        }
        for trusted in [&mut self.upstreams, &mut self.webhooks].into_iter().flatten() {
            absolute(&mut trusted.ca);
        }
        if let Some(join) = &mut self.join {
            absolute(&mut join.token_file);
        }
        if let Some(apply) = &mut self.apply {
            absolute(&mut apply.folder);
            absolute(&mut apply.key_file);
        }
        self.cluster.iter_mut().flat_map(ClusterConfig::paths).for_each(absolute);
        self.backup.iter_mut().flat_map(BackupConfig::paths).for_each(absolute);
        self.outbound.iter_mut().flat_map(OutboundConfig::paths).for_each(absolute);
        self.http.domains_dir.as_mut().map(absolute);
        self.http.country_database.as_mut().map(absolute);
        self.http.clients_dir.as_mut().map(absolute);
        self.keys.resolve(absolute);
        self.secrets.iter_mut().for_each(|secrets| secrets.resolve_paths(absolute));
        self.control_socket.as_mut().map(absolute);
        self.sandbox_dir.as_mut().map(absolute);
    }

    /// Returns an error for each field whose value cannot be used.
    pub fn problems(&self) -> Vec<ConfigError> {
        let mut found = Vec::new();
        let mut refuse = |wrong: bool, field, problem: &str| {
            if wrong {
                found.push(ConfigError::Invalid { field, problem: problem.to_owned() });
            }
        };
        refuse(
            self.name.is_empty() || self.name.len() > only1mcp_domain::limits::NAME_BYTES_MAX,
            "name",
            "give the node's name, as in its certificate (1 to 128 bytes)",
        );
        refuse(
            self.peer.tls.ca.is_none(),
            "peer.tls.ca",
            "peers always authenticate each other: specify their CA file",
        );
        refuse(
            self.http.tls.is_none()
                && !self.http.listen.ip().is_loopback()
                && !self.http.plain_http_beyond_loopback,
            "http.tls",
            "plain HTTP is for loopback only; give cert and key, or set http.plain_http_beyond_loopback: true",
        );
        refuse(
            self.http.body_bytes_max == 0 || self.http.body_bytes_max > 64 << 20,
            "http.body_bytes_max",
            "must be between 1 and 67108864",
        );
        refuse(
            self.http.domains_dir.is_some() && self.http.tls.is_none(),
            "http.domains_dir",
            "needs http.tls, which serves all other host names",
        );
        refuse(
            self.children.as_ref().is_some_and(|children| !children.names_upstreams()),
            "children.proxy_credentials",
            "lists upstreams: write TENANT/ID, or \"*\" for all",
        );
        for (field, problem) in self.secrets.iter().flat_map(SecretsConfig::problems) {
            refuse(true, field, &problem);
        }
        if let Some(cluster) = &self.cluster {
            cluster.check(self, &mut refuse);
        }
        if let Some(console) = &self.console {
            console.check(&mut refuse);
        }
        if let Some(backup) = &self.backup {
            backup.check(self, &mut refuse);
        }
        if let Some(archive) = &self.archive {
            archive.check(&mut refuse);
        }
        if let Some(proxies) = &self.http.trusted_proxies {
            proxies.check("http.trusted_proxies", &mut refuse);
        }
        if let Some(proxies) = &self.admin.trusted_proxies {
            proxies.check("admin.trusted_proxies", &mut refuse);
        }
        if let Some(recordings) = &self.recordings {
            recordings.check(&mut refuse);
        }
        refuse(self.http.sessions_max == 0, "http.sessions_max", "must be at least 1");
        refuse(
            self.http.sessions_per_principal_max == 0,
            "http.sessions_per_principal_max",
            "must be at least 1",
        );
        refuse(
            self.disk_low_bytes < only1mcp_domain::limits::DISK_LOW_BYTES_MIN,
            "disk_low_bytes",
            "must be at least 4194304",
        );
        refuse(
            self.join.as_ref().is_some_and(|join| join.peers.is_empty()),
            "join.peers",
            "name at least one member's peer address",
        );
        if let Err((field, problem)) =
            self.keys.check(&self.data_dir).and_then(|()| self.keys.check_name(&self.name))
        {
            refuse(true, field, problem);
        }
        refuse(
            self.form.as_ref().is_some_and(|form| !form.times_fit()),
            "form",
            "needs 10 <= heartbeat_ms, 3 x heartbeat_ms <= election_ms_min < election_ms_max <= 60000",
        );
        found
    }

    /// Returns the owner that the data directory's keys are bound to: the cluster and the node.
    pub fn key_owner(&self) -> Owner {
        Owner { cluster: self.keys.cluster.clone(), node: self.name.clone() }
    }

    pub fn control_socket(&self) -> PathBuf {
        self.control_socket.clone().unwrap_or_else(|| self.data_dir.join("control.sock"))
    }

    pub fn peer_address(&self) -> String {
        self.peer.advertise.clone().unwrap_or_else(|| self.peer.listen.to_string())
    }

    pub fn admin_address(&self) -> String {
        self.admin.advertise.clone().unwrap_or_else(|| self.admin.listen.to_string())
    }

    pub fn http_address(&self) -> String {
        self.http.advertise.clone().unwrap_or_else(|| self.http.listen.to_string())
    }
}

/// Returns the file with the secret of the control socket at `socket`.
pub fn control_secret_path(socket: &Path) -> PathBuf {
    let mut path = socket.as_os_str().to_owned();
    path.push(".secret");
    path.into()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(text: &str) -> Result<NodeConfig, ConfigError> {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("node.yaml");
        std::fs::write(&path, text).unwrap();
        NodeConfig::load(&path)
    }

    const GOOD: &str = "
name: node-1
data_dir: data
peer: { listen: '127.0.0.1:7101', tls: { cert: c.pem, key: k.pem, ca: ca.pem } }
admin: { listen: '127.0.0.1:7201', tls: { cert: c.pem, key: k.pem } }
http: { listen: '127.0.0.1:7301' }
keys: { file: node.keys }
";

    #[test]
    fn minimal_file_loads_with_paths_relative_to_it() {
        let config = parse(GOOD).unwrap();
        assert!(config.data_dir.is_absolute());
        assert_eq!(config.peer_address(), "127.0.0.1:7101");
        assert!(config.upstreams.is_none() && config.webhooks.is_none());
        let more = "upstreams: { ca: up.pem }\nwebhooks: { ca: hooks.pem }\n";
        let config = parse(&(GOOD.to_owned() + more)).unwrap();
        assert_eq!(config.keys.file.as_ref().unwrap().parent(), config.data_dir.parent());
        for trusted in [config.upstreams, config.webhooks] {
            assert_eq!(trusted.unwrap().ca.parent(), config.data_dir.parent());
        }
    }

    #[test]
    fn configuration_is_read_in_every_text_encoding() {
        let windows = GOOD.replace('\n', "\r\n");
        let utf16 = std::iter::once(0xfeff).chain(windows.encode_utf16()).flat_map(u16::to_le_bytes);
        for bytes in [format!("\u{feff}{windows}").into_bytes(), utf16.collect()] {
            let directory = tempfile::tempdir().unwrap();
            let path = directory.path().join("node.yaml");
            std::fs::write(&path, bytes).unwrap();
            assert_eq!(NodeConfig::load(&path).unwrap().name, "node-1");
        }
        let error = parse(&GOOD.replace("admin: {", "admin:\n\tlisten: {")).unwrap_err().to_string();
        assert!(error.contains("line 6 is indented with a tab"), "{error}");
    }

    #[test]
    fn problems_lists_every_wrong_field() {
        let text = GOOD.replace(", ca: ca.pem", "") + "disk_low_bytes: 1\n";
        let config: NodeConfig = only1mcp_yaml::from_str(&text).unwrap();
        let found: Vec<String> = config.problems().iter().map(ToString::to_string).collect();
        assert!(
            found.len() == 2 && found[0].starts_with("peer.tls.ca") && found[1].starts_with("disk_low"),
            "{found:?}"
        );
    }

    #[test]
    fn backup_section_is_checked() {
        let section = |to: &str, table: &str, minutes: u32| {
            let table = format!("key_table: {{ to: '{table}', recovery: r.pem }}");
            let fields = format!("to: '{to}', keys_file: k.yaml, interval_minutes: {minutes}, {table}");
            parse(&format!("{GOOD}archive: {{ url: 's3://b/old' }}\nbackup: {{ {fields} }}\n"))
        };
        for minutes in [1, 1_440] {
            let config = section("s3://b/all", "table", minutes).unwrap();
            let backup = config.backup.as_ref().unwrap();
            assert!(backup.to.as_os_str() == "s3://b/all" && backup.key_table.to.is_absolute());
            assert!(config.sandbox_layout().protected.contains(&backup.key_table.to));
        }
        for (to, table, minutes, problem) in [
            ("all", "table", 0, "interval_minutes"),
            ("all", "table", 1_441, "interval_minutes"),
            ("data", "table", 1, "outside data_dir"),
            ("gs://b", "table", 1, "s3://"),
            ("s3://b/old/", "table", 1, "archive.url"),
            ("s3://b/all", "s3://b/all/table", 1, "outside backup.to"),
        ] {
            let error = section(to, table, minutes).unwrap_err().to_string();
            assert!(error.contains(problem), "{error}");
        }
    }

    #[test]
    fn errors_name_the_field() {
        let cases = [
            (GOOD.replace("region", "x") + "\nregoin: eu\n", "regoin"),
            (GOOD.replace(", ca: ca.pem", ""), "peer.tls.ca"),
            (GOOD.replace("127.0.0.1:7301", "0.0.0.0:7301"), "plain_http_beyond_loopback"),
            (GOOD.to_owned() + "join: { peers: [], token_file: t }\n", "join.peers"),
            (GOOD.to_owned() + "upstreams: { cas: x.pem }\n", "cas"),
            (GOOD.to_owned() + "webhooks: { cas: x.pem }\n", "cas"),
            (GOOD.to_owned() + "console: { port: off }\n", "expected one of `http`, `admin`, `none`"),
            (GOOD.to_owned() + "console: { url: mcp.example.com }\n", "console.url"),
            (
                GOOD.replace("7301'", "7301', trusted_proxies: { x_forwarded_for: [lb] }"),
                "http.trusted_proxies",
            ),
            (GOOD.replace("7201'", "7201', trusted_proxies: { proxy_protocol: ['::/0'] }"), "every client"),
            (GOOD.to_owned() + "disk_low_bytes: 4194303\n", "disk_low_bytes"),
            (GOOD.to_owned() + "form: { heartbeat_ms: 400 }\n", "heartbeat_ms"),
            (GOOD.replace("keys: { file: node.keys }", ""), "plaintext: true"),
            (GOOD.replace("file: node.keys", "file: node.keys, plaintext: true"), "give one of"),
            (GOOD.replace("file: node.keys", "file: data/node.keys"), "keys.file"),
            (GOOD.replace("file: node.keys", "files: node.keys"), "files"),
            (GOOD.replace("file: node.keys", "file: node.keys, rotate_gib: 0"), "rotate_gib"),
            (GOOD.replace("file: node.keys", "plaintext: true, recovery: r.pem"), "keys.recovery"),
            (GOOD.replace("file: node.keys", "aws_kms: { key_id: k }"), "region"),
        ];
        for (text, names) in cases {
            let error = parse(&text).unwrap_err().to_string();
            assert!(error.contains(names), "{error} does not name {names}");
        }
        assert!(parse(&(GOOD.to_owned() + "disk_low_bytes: 4194304\n")).is_ok());
        assert!(
            parse(&(GOOD.replace("127.0.0.1:7301'", "0.0.0.0:7301', plain_http_beyond_loopback: true")))
                .is_ok()
        );
    }
}
