//! The SelfService service: what every caller can see and do about itself. No request names a tenant or a principal, so
//! none can reach another's data. INVARIANT: P7

pub(crate) mod calls;
pub(crate) mod connections;
pub(crate) mod endpoints;
pub(crate) mod keys;
pub(crate) mod limits;
pub(crate) mod models;
mod scope;
