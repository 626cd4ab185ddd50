//! The Cluster service: members, join tokens, settings, and the stream of configuration changes.

pub(crate) mod clock;
pub(crate) mod handlers;
pub(crate) mod join_token;
pub(crate) mod status;
pub(crate) mod upgrade;
pub(crate) mod watch;
