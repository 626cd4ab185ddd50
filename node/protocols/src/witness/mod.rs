//! The witness's side of the checkpoint protocol: its endpoint, and the last checkpoint of each chain.

mod serve;
mod store;

pub use serve::{Serving, router};
pub use store::Store;
