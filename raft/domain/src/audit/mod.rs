//! The audit chain: events, their canonical bytes, and the hashes that link them (P3).

mod canonical;
mod chain;
mod diff;
mod digest_key;
mod event;
mod fields;
mod held_calls;
pub mod merkle;
#[cfg(test)]
mod merkle_tests;
mod retention;
mod signers;
mod statement;

pub use canonical::encode_any;
pub use canonical::{CanonicalError, decode, decode_borrowed, encode};
pub use chain::{ChainError, ChainHead, ChainedEvent, Verifier, event_digest, link};
pub use diff::diff;
pub use digest_key::{DigestKey, Digested};
pub use event::{
    AuditEvent, EventActor, EventKind, EventOutcome, EventResource, IMPORT_ACTION, IMPORT_SOURCE_PREFIX,
    Severity,
};
pub use fields::{
    CALLER_FIELDS, CONTEXT_FIELDS, FIELDS, FieldFilter, OUTCOME_FIELDS, PERSONAL_FIELDS, QUERY_FIELDS,
    is_field,
};
pub use held_calls::{EventSet, HeldCalls};
pub use retention::{
    DROP_ACTION, DROP_COUNT, DROP_DIGEST, DROP_FIRST, DROP_LAST, DROP_NUMBER, DropRule, Expired,
    RetentionClass, stays,
};
pub use signers::{Era, SIGNER_DETAIL, SIGNER_NONE, Signers, epoch_begun};
pub use statement::{
    EventSignature, OriginStatement, Proposed, Statement, carries_entry_signature, carries_proposer_signature,
};
