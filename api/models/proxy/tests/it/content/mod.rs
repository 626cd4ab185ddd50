//! Inspection, masks and the release of answers.

mod calls;
mod protected;
mod release;
mod split_secrets;
mod streams;
