//! The Records service: one API for all kinds of records. Start at `apply.rs`, which compares desired records with the
//! stored ones and changes them atomically. `defaults.rs`, `replacement.rs` and `typed.rs` also serve the typed RPCs.

mod access;
mod addresses;
pub(crate) mod apply;
mod defaults;
mod directory;
mod exemption;
mod from_wire;
mod group_parts;
pub(crate) mod handlers;
pub(crate) mod kinds;
mod lease;
mod order;
mod people;
pub(crate) mod read;
mod replacement;
pub(crate) mod retention;
pub(crate) mod secret_references;
mod sink_defaults;
mod to_wire;
mod twins;
mod typed;
mod upstream_tls;
pub(crate) mod watch;

pub(crate) use access::needed_to_read;
pub(crate) use addresses::Addresses;
pub(crate) use apply::{applied_to_copy, name_message};
pub(crate) use defaults::RecordContext;
pub(crate) use to_wire::redacted;
pub(crate) use typed::{delete_handler, get_handler, list_handler};
