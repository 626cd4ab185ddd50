//! The Subjects service: persons' encryption keys, the erasure of personal data, and the key table that a backup also
//! needs.

pub(crate) mod handlers;
pub(crate) mod key_table;
mod open;
pub(crate) mod status;

pub(crate) use open::{
    Context, open_approval, open_calls, open_event, open_incident, open_instance, open_key, open_principal,
};
