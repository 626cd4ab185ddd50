//! HTTP proxies: which one a connection uses, and how to talk to it.

mod protocol;
mod routes;
mod server;

pub(crate) use routes::{Protocol, Routes};
pub(crate) use server::Proxy;
