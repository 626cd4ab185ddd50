//! Price maps in LiteLLM's format.

mod file;
mod message;
mod model;
#[cfg(test)]
mod tests;
mod variant;

pub use file::{FileName, Imported, PriceMap, PriceMapError, SkipReason, Skipped, parse};
pub use message::to_message;
