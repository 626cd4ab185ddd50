//! The joints that every call passes on its way through a node: each file connects two parts by implementing a port of
//! one with the other. `node` puts the parts together; its own adapters serve administration.

mod cluster;
mod front;
mod gateway;
mod home;
mod journal;
mod login;
mod threads;

pub use cluster::ConsensusPort;
pub use front::{DeferredRoutes, http_port, peer_port};
pub use gateway::{GatewayPort, Processes};
pub use home::{ForwardService, PeerHomes};
pub use journal::JournalFile;
pub use login::LoginCluster;
pub use threads::{Runtimes, Threads, run_on};

/// The allocator of every binary that contains a node. The system allocator took a fifth of a node's time.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;
