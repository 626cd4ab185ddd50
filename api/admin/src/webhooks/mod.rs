//! The Webhooks service: the definitions of webhooks and the state of their delivery.

pub(crate) mod definitions;
