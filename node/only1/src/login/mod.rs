//! Logs a person in at their company's identity provider, and keeps one login for each gateway.

mod browser;
mod command;
mod device;
mod saved;

pub use command::{LoginArgs, login, logout};
pub(crate) use saved::WHO_AM_I;
pub use saved::{Audience, SavedLogin, now_ms};
