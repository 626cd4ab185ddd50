//! The page for developers, and the clients that it installs. None of it needs a login.
//!
//! `routes.rs` finds the tenant's address, `view.rs` renders the page, and `clients.rs` serves the files.

mod clients;
mod routes;
mod view;

pub use self::routes::StartOptions;
