//! The inspection step of the request path: `arguments.rs` runs before a call is admitted, and `answers.rs` on what comes
//! back. Both go through `examine.rs`. A call without inspection rules reaches none of them. `subjects.rs` runs on the
//! results of calls with declared data.

mod answers;
mod arguments;
mod checker_client;
mod checkers;
mod earlier;
mod examine;
mod subjects;

pub(crate) use answers::{guards_answers, inspect_answer, inspect_interim};
pub(crate) use arguments::{inspect_arguments, invalid_arguments};
pub(crate) use checker_client::CheckerClient;
pub(crate) use earlier::EarlierRules;
pub use examine::CallInspection;
pub(crate) use subjects::find_subjects;
