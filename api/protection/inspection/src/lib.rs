//! Applies inspection rules to JSON: finds patterns, secrets and personal data in its values, masks them, and checks
//! it against a JSON Schema.
//!
//! It does no I/O and admits nothing. The gateway runs it on calls, and `ctl` and the console on sample texts. What it
//! reports never contains a value that was found. Start at [`Examination`].

mod decode;
mod duplicates;
mod examination;
mod ordinary;
mod pointer;
mod scanner;
mod schema;
mod walk;

pub use examination::Examination;
pub use only1mcp_detectors::compile_cost;
pub use ordinary::{OrdinaryMatch, ordinary_matches};
pub use scanner::Scanner;
pub use schema::{Schema, Undecided, Verdict, Violation};
pub use walk::{Part, Unreadable, Value, rewrite};
