//! The address of an approval. People decide there in a browser (`pages.rs`), ticket systems pass on what people have decided
//! (`relay.rs`). The link itself proves nothing and does nothing, because mail scanners follow links.

mod case;
mod pages;
mod relay;
mod render;

pub(crate) use pages::{open, take};
