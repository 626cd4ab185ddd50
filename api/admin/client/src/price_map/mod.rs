//! Price maps in LiteLLM's format.

mod file;
mod model;
mod schedule;
mod summary;
#[cfg(test)]
mod tests;
mod variant;

pub use file::{FileName, Imported, PriceMap, PriceMapError, SkipReason, Skipped, parse};
pub use summary::{change_cells, counts_text, skipped_text};

/// LiteLLM's public map.
pub const PUBLIC_MAP_URL: &str =
    "https://raw.githubusercontent.com/BerriAI/litellm/main/model_prices_and_context_window.json";
