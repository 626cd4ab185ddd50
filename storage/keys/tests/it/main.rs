//! Tests of the providers and the key ring as a node uses them, with a real key file and a simulated KMS endpoint that
//! can fail.
#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::panic,
    clippy::indexing_slicing,
    clippy::cast_possible_truncation,
    reason = "tests may fail loudly"
)]

mod contract;
mod formats;
mod key_file;
mod key_file_copy;
mod kms;
mod new_keys;
mod pkcs11;
mod profile;
mod recovery;
mod regions;
mod ring;
mod vault;

use only1mcp_keys::{KeyContext, KeysConfig, Owner, Purpose, ServiceKeys};

pub fn config(section: &serde_json::Value) -> KeysConfig {
    serde_json::from_value(section.clone()).unwrap()
}

pub fn service(section: &serde_json::Value) -> ServiceKeys {
    ServiceKeys::of(&config(section)).unwrap()
}

pub fn context() -> KeyContext {
    KeyContext { cluster: "c".into(), node: "node-1".into(), ring: [7; 16], id: 3, purpose: Purpose::Data }
}

/// Returns contexts that each differ from [`context`] in one field.
pub fn other_contexts() -> Vec<KeyContext> {
    let right = context();
    vec![
        KeyContext { cluster: "d".into(), ..right.clone() },
        KeyContext { cluster: String::new(), ..right.clone() },
        KeyContext { node: "node-2".into(), ..right.clone() },
        KeyContext { ring: [8; 16], ..right.clone() },
        KeyContext { id: 4, ..right.clone() },
        KeyContext { purpose: Purpose::Names, ..right },
    ]
}

pub fn owner() -> Owner {
    Owner { cluster: "c".into(), node: "node-1".into() }
}
