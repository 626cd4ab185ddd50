//! Proofs on this node: its signing key, checkpoints of the audit chain, and the witnesses that sign them.
//!
//! `key.rs` is the node's signing key, `record.rs` stores what it signed last and the newest checkpoint, `sign.rs`
//! signs for others and, on the leader, makes checkpoints, `witness.rs` sends them to witnesses, `witness_answer.rs`
//! interprets the answers, `gather.rs` asks several at once, `checkpoint_age.rs` measures how long events wait for a
//! checkpoint.

mod checkpoint_age;
mod gather;
mod key;
mod record;
mod sign;
mod witness;
mod witness_answer;

pub use key::{publish_key, reencrypt_signing_key, signing_key, stored_seed};
pub use record::{Record, last_signed};
pub use sign::{Checkpoints, origin, run};
pub use witness::{WitnessClient, Witnesses};
