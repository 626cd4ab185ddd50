//! Proofs over the audit chain: keys and signatures, checkpoints as signed notes, and everything a verifier checks
//! without a server. No sockets, clock or randomness: the caller provides times and seeds.
//!
//! Start at `FORMAT.md`, which defines the files byte by byte; the verifier in `verify/` was written from it alone.
//! Then read `checkpoint.rs` (what nodes sign), `policy.rs` (whose signatures count), `followed.rs` (how signers
//! change), `bundle.rs` (the proof of a receipt), `witness.rs` (independent witnesses) and `exported/` (files of
//! events).

mod bundle;
mod checkpoint;
mod error;
mod export;
mod export_position;
pub mod exported;
mod followed;
mod hash_state;
mod key;
mod note;
mod pinned;
mod policy;
mod text;
mod witness;

pub use bundle::{Bundle, CONSISTENCY_FORMAT, Consistency, PROOF_FORMAT, Proven, Receipt};
pub use checkpoint::{Checkpoint, Origin};
pub use error::ProofError;
pub use export::{ExportSigner, ExportStatement};
pub use export_position::ExportPosition;
pub use followed::{SignerHistory, Trust};
pub use key::{SigningKey, verifies};
pub use note::{KeyType, Note, NoteError, NoteSignature, VerifierKey, key_id};
pub use pinned::{KEYS_FORMAT, Pinned, SignerKey};
pub use policy::{Signed, check_signers, count_signers, witnessed_at};
pub use text::{base64, unbase64};
pub use witness::{Answer, Known, Log, Witness};
