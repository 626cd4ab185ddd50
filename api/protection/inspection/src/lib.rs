//! Applies inspection rules to JSON: finds patterns, secrets and personal data in its values, masks them, and checks
//! it against a JSON Schema.
//!
//! It does no I/O and admits nothing. The gateway runs it on calls, and `ctl` and the console on sample texts. What it
//! reports never contains a value that was found. Start at [`Examination`].

mod cache;
mod cause;
mod duplicates;
mod examination;
mod exemptions;
mod ordinary;
mod partial_json;
mod placeholders;
mod pointer;
mod positions;
mod recorded;
mod scanner;
mod schema;
mod value_search;
mod walk;
mod window;

pub use cache::SearchCache;
pub use cause::Cause;
pub use examination::Examination;
pub use exemptions::Exemptions;
pub use only1mcp_detectors::{Redactor, compile_cost, unsearched_settings};
pub use ordinary::{OrdinaryMatch, ordinary_matches};
pub use placeholders::{FoundPlaceholders, PLACEHOLDER_RULE, Placeholders};
pub use recorded::without_secrets;
pub use scanner::Scanner;
pub use schema::{Schema, SchemaGap, Undecided, Verdict, Violation};
pub use walk::{Part, Unreadable, Value, rewrite};
pub use window::TextWindow;
