//! Protects personal data on this node. It is encrypted before it is written, and decrypted only for authorized
//! readers. Once a person is erased and the generation that wrapped their key is destroyed, nobody can read it.
//!
//! `keys.rs` holds the keys and encrypts, `store.rs` persists generation keys, `generations.rs` creates and destroys
//! generations, `peers.rs` sends their keys to members that lack them, `port.rs` decrypts personal data for
//! administration, and `residents.rs` holds the keys of tenants whose data stays in this node's region.
//! `session_contexts.rs` encrypts a session's address once.

mod caller_texts;
mod encryptable;
mod generations;
mod key_labels;
mod keys;
mod peers;
mod port;
mod reasons;
mod residents;
mod session_contexts;
mod store;

use std::sync::Arc;

use only1mcp_cluster::watched;

pub use generations::{first_generation, next_step};
pub use keys::PersonalKeys;
pub use peers::GenerationService;
pub use store::{GenerationStore, keep_plain_generation, plain_generations};

/// Keeps generation keys and tenant keys up to date until the node stops.
pub async fn run(keys: Arc<PersonalKeys>) {
    let handle = keys.handle().clone();
    tokio::join!(
        watched(generations::run(handle.clone(), keys.clone())),
        watched(residents::watch_previous(keys.clone())),
        watched(residents::run(handle, keys))
    );
}
