//! Finds the prices that a provider's models lack in a price map.

use std::collections::BTreeSet;
use std::sync::Arc;

use only1mcp_domain::ids::TenantId;
use only1mcp_domain::price::PriceBook;
use only1mcp_domain::time::TimestampMs;

use super::{ModelRow, Provider};
use crate::price_map::{self, PriceMap, PriceMapError};

impl Provider {
    /// Returns the part of a map that a node would match to the unpriced models, with what was skipped of it.
    pub fn missing_prices(&self, text: &str) -> Result<PriceMap, PriceMapError> {
        // Placeholders: the requests set both.
        let (tenant, at) = (TenantId::system(), TimestampMs(0));
        let mut map = price_map::parse(text, &tenant, at)?;
        let mut book = PriceBook::default();
        map.entries.iter().for_each(|one| book.add_price(Arc::new(one.entry.clone())));
        let find = |row: &ModelRow| {
            let (provider, model) = row.priced_as.split_once('/')?;
            Some(book.model_price(&tenant, provider, model, at)?.id.clone())
        };
        let wanted: BTreeSet<_> =
            self.rows().iter().filter(|row| row.price.is_none()).filter_map(find).collect();
        map.entries.retain(|one| wanted.contains(&one.entry.id));
        map.skipped.retain(|skipped| map.entries.iter().any(|one| one.name == skipped.name));
        Ok(map)
    }
}
