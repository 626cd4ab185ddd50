//! Vault and OpenBao: a client for their HTTP API, and key-encryption keys in the transit engine.

mod client;
mod config;
mod login;
mod transit;
mod transport;

pub use client::VaultClient;
pub use config::{AppRoleAuth, KubernetesAuth, TransitConfig, VaultAuth, VaultConfig};
pub(crate) use transit::Transit;
pub use transport::VaultError;
