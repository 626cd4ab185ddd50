//! The device authorization grant. Source: RFC 8628.
//!
//! Nothing is stored until a person authenticates: the user code carries what they must know (`user_code.rs`), and names
//! their login. Their approval is that login's first renewal (`pages.rs`), and the device redeems the second (`grant.rs`).

mod grant;
mod pages;
mod user_code;

pub(crate) use self::grant::{DEVICE_GRANT, USED, authorize};
pub(crate) use self::pages::enter_code;
pub(crate) use self::user_code::UserCode;
