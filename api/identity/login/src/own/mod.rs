//! Built-in authentication: passwords, passkeys and second factors. Start at `credentials.rs`.

mod challenge;
mod credentials;
mod enrollment;
mod factor;
pub(crate) mod invitation;
pub(crate) mod password;

pub(crate) use self::credentials::{Credentials, StepError};
