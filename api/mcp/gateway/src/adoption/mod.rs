//! Session failover: the nodes of a region keep copies of client state and agree on a new home node, which opens new
//! upstream sessions. None of this is in the Raft log.

mod adopt;
mod copies;
mod peers;

pub(crate) use adopt::Adopter;
pub(crate) use copies::SessionCopies;
pub(crate) use peers::share_copies;
