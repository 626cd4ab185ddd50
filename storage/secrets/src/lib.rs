//! Resolves the secret references of records from Vault KV and AWS Secrets Manager.
//!
//! Values stay in this node's memory: they are never replicated, stored or logged, and no call waits for one. Start at
//! `resolver.rs`. `prefixes.rs` confines tenants, `entry.rs` decides how long a value is used, and `snapshot.rs` puts
//! values into records.

mod aws;
mod config;
mod entry;
mod format;
mod prefixes;
mod resolver;
mod snapshot;
mod source;
mod tracker;
mod uses;
mod vault;

pub use config::{AwsSecretsConfig, SecretsConfig, VaultSecretsConfig};
pub use resolver::{Resolver, ResolverHost};
pub use source::{Failure, Managers, Secret, SecretSource};
