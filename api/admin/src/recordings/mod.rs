//! The Recordings service: reads the recorded content of a call, and compares it with the audit chain.

pub(crate) mod events;
pub(crate) mod read;
mod status;
