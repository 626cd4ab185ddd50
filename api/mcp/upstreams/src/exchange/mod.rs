//! One request and the messages that come back for it, on any transport.

mod context;
mod gap;
mod ids;
mod inbound;
mod parse;

pub(crate) use context::{LinkContext, NOTIFY_WITHIN, unless_done};
pub use gap::GAP;
pub(crate) use gap::report_gap;
pub use ids::{is_same_id, number_of};
pub(crate) use inbound::{Exchange, Inbound, Inbox, PendingExchanges, route};
pub(crate) use parse::{error_code, parse_messages, result_of};
