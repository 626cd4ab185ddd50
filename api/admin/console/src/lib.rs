//! The web console: pages rendered on the server, from calls to the admin services as the logged-in person.
//!
//! This crate reads no state and decides no permission. It keeps nothing between requests, so any node serves any page.
//! Start at `dispatch.rs` (from a request to a response), `route.rs` (the table of pages) and `visit.rs` (what a handler
//! works with). Each directory holds the pages of one audience.

mod assets;
mod cookie;
mod dispatch;
mod error;
mod layout;
mod login;
mod names;
mod origin;
mod page;
mod params;
mod port;
mod reasons;
mod rejection;
mod reply;
mod route;
mod session;
mod text;
mod time;
mod visit;
mod widgets;

mod approvals;

mod compliance;

mod finance;

mod me;

mod models;

mod operations;

mod overview;

mod people;

mod records;

mod search;

mod security;

mod upstreams;

pub use dispatch::{Console, ROOT};
pub use origin::Origins;
pub use port::{Appearance, ConsolePort};
pub use route::{RouteInfo, routes};
