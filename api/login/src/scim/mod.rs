//! A company's provider tells who joins, moves and leaves. `only1mcp-scim` speaks the protocol.

mod door;
mod store;

pub(crate) use self::door::serve;
