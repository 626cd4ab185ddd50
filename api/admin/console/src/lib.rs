//! The web console: pages rendered on the server, from calls to the admin services as the logged-in person.
//!
//! This crate reads no state and decides no permission. It keeps nothing between requests, so any node serves any page.
//! Start at `dispatch.rs` (from a request to a response), `route.rs` (the table of pages) and `context.rs` (what a handler
//! works with). Each directory holds the pages of one audience.

mod assets;
mod bulk;
mod carried;
mod context;
mod cookie;
mod derived_id;
mod dispatch;
mod error;
mod expiry;
mod free_prices;
mod layout;
mod list;
mod login;
mod menu;
mod names;
mod navigation;
mod origin;
mod page;
mod params;
mod port;
mod progress;
mod reasons;
mod redaction;
mod rejection;
mod reply;
mod route;
mod session;
mod start_page;
mod task;
mod text;
mod time;
mod widgets;
mod zone;

mod advice;
mod approvals;

mod compliance;

mod finance;

mod me;

mod models;

mod notify;
mod operations;

mod outlook;
mod overview;

mod people;

mod records;

mod search;

mod security;

mod sso;

mod tools;

mod upstreams;

pub use dispatch::{Console, ROOT};
pub use origin::Origins;
pub use port::{Appearance, ConsolePort};
pub use route::{RouteInfo, routes};
