//! Logins and sessions of the web console, which is a client of the tenant's login that needs no consent.
//!
//! `handover.rs` sends the browser from the console to the provider and back. `session.rs` is what the browser then holds
//! in a cookie, and decides whether it is still valid. `renewal.rs` rechecks the person at the provider. The console
//! itself owns its pages and the attributes of its cookies.

mod handover;
mod logins;
mod renewal;
mod session;

pub use handover::ConsoleReturn;
pub(crate) use handover::begin;
pub use logins::{Browser, ConsoleLogins, LoginOptions, ProviderOption};
pub use session::{ConsoleSession, SessionAccess, SessionError};
