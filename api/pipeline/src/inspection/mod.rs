//! The inspection step of the request path: `arguments.rs` runs before a call is admitted, and `answers.rs` on what comes
//! back. Both go through `examine.rs`. A call without inspection rules reaches none of them. `subjects.rs` runs on the
//! answers and messages of calls with declared data.
//! `placeholders.rs` runs on all tool calls of a tenant that masks.

mod answers;
mod arguments;
mod changes;
mod checker_exchange;
mod checker_health;
mod checker_support;
mod checkers;
mod earlier;
mod examine;
mod listed;
mod memory;
mod outside;
mod passages;
mod placeholders;
mod protected;
mod repetition;
mod scanners;
mod streamed;
mod subjects;

pub(crate) use answers::inspect_answer;
pub(crate) use arguments::inspect_arguments;
pub use changes::ArgumentChanges;
pub(crate) use checker_exchange::CheckerExchange;
pub(crate) use checkers::CheckerRunner;
pub use earlier::EarlierRules;
pub use examine::CallInspection;
pub(crate) use examine::on_other_thread;
pub(crate) use memory::InspectionMemory;
pub(crate) use placeholders::RecentMasking;
pub use protected::{FindProtected, Protected, Protection};
pub use repetition::Repetition;
pub use streamed::StreamedText;
