//! Refunds, reprices and restores cost records in bulk. A repair computes what each record should charge and posts the
//! difference from what it does, so repeating it is safe. Start at `run.rs`.

pub(super) mod balance;
pub(super) mod difference;
mod pace;
mod plan;
mod post;
mod reprice;
pub(crate) mod run;
mod summary;
