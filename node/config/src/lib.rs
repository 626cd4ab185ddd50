//! A node's configuration: the fields of `node.yaml`, their defaults and their validation.
//!
//! It opens no sockets and no data directory. Start at `node.rs`; the larger sections have a file each.

mod archive;
mod backup;
mod children;
mod cluster;
mod console;
mod node;
mod outbound;
mod proxies;
mod recordings;
mod sandbox;

pub use archive::ArchiveConfig;
pub use backup::{BackupConfig, KeyTableConfig};
pub use children::ChildrenConfig;
pub use cluster::ClusterConfig;
pub use console::{ConsoleConfig, ConsolePortName};
pub use node::{
    AdminConfig, ConfigError, FollowConfig, FormConfig, HttpConfig, JoinConfig, LogConfig, LogFormat,
    NodeConfig, PeerConfig, TimingConfig, TlsFiles, TracesConfig, TrustConfig, WitnessConfig,
    control_secret_path,
};
pub use only1mcp_platform::test_setting;
pub use proxies::ProxiesConfig;
pub use recordings::RecordingsConfig;
