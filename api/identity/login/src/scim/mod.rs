//! Provisioning of users and groups by SCIM. `only1mcp-scim` implements the protocol.

mod handler;
mod store;

pub(crate) use self::handler::serve;
