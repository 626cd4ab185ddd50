//! What the gateway itself knows people by: passwords, passkeys and second factors. Start at `holder.rs`.

mod challenge;
mod factor;
mod holder;
pub(crate) mod invitation;
pub(crate) mod password;
mod set_up;

pub(crate) use self::holder::{Holder, Stop};
