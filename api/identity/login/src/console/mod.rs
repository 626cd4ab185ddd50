//! Logins and sessions of the web console, which is a client of the tenant's login that needs no consent.
//!
//! `handover.rs` sends the browser from the console to the provider and back. `session.rs` is what the browser then holds
//! in a cookie, and decides whether it is still valid. `renewal.rs` rechecks the person at the provider. The console
//! itself owns its pages and the attributes of its cookies.

mod form_cipher;
mod handover;
mod logins;
mod renewal;
mod session;
mod site;
mod test_login;

pub use form_cipher::FormCipher;
pub use handover::ConsoleReturn;
pub(crate) use handover::begin;
pub use logins::{Browser, ConsoleLogins, LoginOptions, ProviderOption};
pub use session::{ConsoleSession, SessionAccess, SessionError};
pub use site::ConsoleSite;
pub(crate) use test_login::{TestLogin, begin_test};
pub use test_login::{TestReport, Tester};
