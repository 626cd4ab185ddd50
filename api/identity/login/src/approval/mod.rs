//! The address of an approval. People decide there in a browser (`pages.rs`), ticket systems pass on what people have decided
//! (`relay.rs`). The link itself proves nothing and does nothing, because mail scanners follow links.

mod case;
mod decision;
mod increase;
mod pages;
mod relay;
mod render;
mod view;
pub mod words;

pub use decision::ApprovalDecision;
pub(crate) use increase::{ask_for_increase, show_increase};
pub(crate) use pages::{open, take};
pub use view::{ApprovalView, EarlierCall};
