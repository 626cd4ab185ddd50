//! The manual's recovery procedures on an encrypted cluster, with the commands read from its pages.

mod disasters;
mod manual;
mod operator;

pub use manual::documented;
pub use operator::{BACK_UP, LOST_MAJORITY, RESTORE, Runbook, Terminal};
