//! Inspection, masks and the release of answers.

mod calls;
mod protected;
mod release;
mod streams;
