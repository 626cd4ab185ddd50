//! The inspection step of the request path: `arguments.rs` runs before a call is admitted, and `answers.rs` on what comes
//! back. Both go through `examine.rs`. A call without inspection rules reaches none of them. `subjects.rs` runs on the
//! results of calls with declared data.

mod answers;
mod arguments;
mod checkers;
mod earlier;
mod examine;
mod subjects;

pub(crate) use answers::inspect_answer;
pub(crate) use arguments::inspect_arguments;
pub(crate) use checkers::CheckerRunner;
pub use earlier::EarlierRules;
pub use examine::CallInspection;
pub(crate) use subjects::find_subjects;
