//! Refunds, reprices and restores cost records in bulk. A repair computes what each record should charge and posts the
//! difference from what it does, so repeating it is safe. Start at `run.rs`.

pub(super) mod balance;
pub(crate) mod counted;
pub(super) mod difference;
mod pace;
mod plan;
mod port;
mod post;
mod reprice;
pub(crate) mod run;
mod source;
mod summary;
