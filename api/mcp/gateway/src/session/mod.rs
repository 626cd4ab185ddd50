//! MCP sessions: the token by which every node recognizes a session, and the state that its home node keeps.

mod fallback;
mod flight;
mod log;
mod named_links;
mod opened_tokens;
mod registry;
mod state;
mod stateful;
mod store;
mod token;

pub(crate) use fallback::{FALLS_BACK, Fallbacks, PREFERS_SESSIONLESS};
pub(crate) use flight::{EndReason, Flight, Flights, InUse};
pub(crate) use log::{Bounds, Event, EventLog, EventReader};
pub(crate) use named_links::{NAMED_LINKS, NamedLinks};
pub(crate) use opened_tokens::OpenedTokens;
pub(crate) use registry::{SessionLimitReached, Sessions};
pub(crate) use state::{SERVER_REQUESTS_MAX, ServerRequest, Session};
pub(crate) use store::SessionStore;
pub(crate) use token::{TokenKey, TokenText};
