//! The steps of a call, for any protocol: inspect, decide, approve, hold, meter, seal, settle, record.
//!
//! Owns their order. Each step returns a type that the next one needs, and that no other crate can construct:
//!
//! ```text
//! Pipeline::admit -> Admitted -> Dispatchable -> SendPermit -> the protocol's transport -> Held
//! Admitted::release(Held) -> Released
//! Admitted::open_stream -> OpenStream::pass(Held), for each chunk -> OpenStream::end
//! ```
//!
//! It knows no wire format, opens no socket and decides nothing. A protocol implements [`Protocol`], [`AnswerFormat`] and
//! [`InterimFormat`], and the node implements [`ports`].
//! Start at `admit.rs`, then read `admitted.rs` and `conclude.rs`. `tests/it/protocol.rs` is a complete small protocol.

mod admit;
mod admitted;
mod approval;
mod conclude;
mod excerpt;
mod handle;
pub mod held;
mod inspection;
mod later;
mod newest_turns;
mod origin;
mod pipeline;
pub mod ports;
mod protocol;
pub mod shares;
mod stream;
mod tokens;
mod usage;

pub use admit::{Accepted, NotAdmitted};
pub use admitted::{Admitted, Dispatchable, SendPermit};
pub use approval::NeedsApproval;
pub use conclude::{Failure, Released, Withheld};
pub use handle::CallHandle;
pub use inspection::{
    ArgumentChanges, CallInspection, EarlierRules, FindProtected, Protected, Protection, Repetition,
    StreamedText,
};
pub use later::{Clearance, FollowUpPermit, NotReleased};
pub use origin::{Checks, Origin, Origins};
pub use pipeline::Pipeline;
pub use protocol::{Answer, AnswerFormat, Call, InterimFormat, Masked, Protocol, Work};
pub use stream::{Generated, OpenStream, StreamFormat};
pub use tokens::estimate_tokens;
