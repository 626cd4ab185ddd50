//! Holds a value against a JSON Schema, draft 4 to 2020-12. Schemas come from upstreams, and a few lines of one can ask
//! for work without end, so every step is counted, which the validators on offer do not do. Nothing is ever loaded.

mod check;
mod gaps;
mod leaves;
mod patterns;
mod regexp;
mod truth;
mod verdict;
mod violation;

pub use gaps::SchemaGap;
pub use verdict::{Schema, Undecided, Verdict};
pub use violation::Violation;
