//! Nodes with the same peer list bootstrap a cluster, and replace a member that lost its disk, without an operator.
//!
//! `seek` is the empty node's side and `admit` the member's. `survey` ensures that one list never forms two clusters.

pub mod admit;
pub mod certificate;
pub mod seek;
mod survey;
