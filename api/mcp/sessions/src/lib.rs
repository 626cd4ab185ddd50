//! MCP sessions: the token by which every node recognizes one, the state at its home node, its copies on other nodes, and the
//! upstream connections that it uses.
//!
//! It serves no HTTP and admits no call. Start at `session/state.rs`, then `pool/connections.rs`.

mod delivery;
mod event_log;
mod flight;
mod inspection;
mod masks;
mod pool;
mod ports;
mod session;
mod store;
mod task;
mod token;

pub use delivery::Deliveries;
pub use event_log::{Bounds, Event, EventLog, EventReader};
pub use flight::{EndReason, Flight, Flights, InUse};
pub use inspection::{SUBJECTS_NOT_RECORDED, check_error_text, inspect_interim};
pub use masks::{hides_data, without_data};
pub use pool::{
    HEALTH, Outgoing, UpstreamPool, answered_number, expose_error, expose_questions, expose_result,
    forwardable, notification_out, reject_server_request, request_out, server_request_number,
};
pub use ports::{SessionControl, SessionPermit};
pub use session::{ActiveCall, IdleTimeout, SERVER_REQUESTS_MAX, Session, Slot, tagged};
pub use store::{
    NAMED_LINKS, PREFERS_SESSIONLESS, SessionCopy, SessionLimitReached, SessionStore, share_copies,
};
pub use task::{ChangeNote, ParkedTask, Task};
pub use token::{TokenKey, TokenText};
