//! Providers of key-encryption keys, and the key ring that holds a node's wrapped data keys.
//!
//! A provider ([`KeyProvider`]) makes a data key and returns it both plain and wrapped. Later it unwraps the key again,
//! but only for the same context. The providers are [`KeyFile`], [`AwsKms`], and [`ServiceKeys`] (Vault, PKCS#11). The
//! [`KeyRing`] is stored in the data directory and holds wrapped keys only. Opened, it gives what
//! [`only1mcp_storage::Encryptor`] needs. Each key may also be wrapped for an offline recovery key ([`RecoveryKey`]).
//!
//! `aws_access.rs` finds credentials for AWS, for KMS and other services. `config.rs` is the section `keys:` of
//! configurations. `source.rs` creates a provider from it and opens the ring. This crate never decides who may use a
//! key. Start at `provider.rs`, then `ring.rs`.

mod aws_access;
mod aws_call;
mod aws_http;
mod aws_kms;
mod config;
mod context;
mod handover;
mod key_file;
mod kms_calls;
mod kms_dedicated_keys;
mod kms_errors;
mod kms_key_list;
mod kms_region;
mod orphans;
mod pkcs11;
mod provider;
mod recovery;
mod ring;
mod service;
mod source;
mod subject;
mod tags;
mod tenant;
pub mod vault;
mod wrap;

pub use aws_access::{AwsAccess, AwsRole};
pub use aws_call::AwsCall;
pub use aws_http::aws_http_client;
pub use aws_kms::{AwsKms, AwsKmsOptions};
pub use config::{AwsKmsConfig, GenerationKeys, KeysConfig, KmsFallback};
pub use context::KeyContext;
pub use handover::{Handover, KeyRequester, hand_over, question};
pub use key_file::KeyFile;
pub use kms_region::KmsRegion;
pub use pkcs11::{IvSource, Pkcs11Config};
pub use provider::{
    CreateKeyError, DedicatedKey, KeyError, KeyProvider, NewKey, ProviderKind, Purpose, Wrapped,
};
pub use recovery::{RecoveryKey, RecoveryPublic};
pub use ring::{KeyRing, Owner, RingError};
pub use service::ServiceKeys;
pub use source::{Opened, Source, open, source, table_context};
pub use subject::{
    Inner, generation_check, new_generation_key, new_subject_key, open_slot, seal_slot,
    seal_slot_deterministic, unwrap_subject, wrap_subject,
};
pub use tenant::TenantKeys;
pub use vault::VaultConfig;
