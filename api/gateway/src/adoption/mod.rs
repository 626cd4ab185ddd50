//! How a session outlives its home: the nodes of a region keep copies of what clients have set, agree on a new home, and
//! that begins the upstreams' sessions anew. Nothing of it is in the log.

mod adopt;
mod copies;
mod peers;

pub(crate) use adopt::Adopter;
pub(crate) use copies::Copies;
pub(crate) use peers::share_copies;
