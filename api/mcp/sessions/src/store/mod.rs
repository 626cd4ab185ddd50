//! The sessions of this node, and what the nodes of a region exchange about them: copies of client state, and who has a
//! session. None of this is in the Raft log. Start at `state.rs`.

mod copies;
mod fallback;
mod named_links;
mod opened_tokens;
mod peers;
mod registry;
mod state;
mod task_ids;

pub use copies::SessionCopy;
pub use fallback::PREFERS_SESSIONLESS;
pub use named_links::NAMED_LINKS;
pub use peers::share_copies;
pub use registry::SessionLimitReached;
pub use state::SessionStore;
