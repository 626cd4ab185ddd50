//! Matches a provider's models to prices. The node does this, because a tenant may not list the shared prices.

use only1mcp_domain::ids::TenantId;
use only1mcp_domain::model::{DeclaredModel, Upstream};
use only1mcp_domain::price::PriceBook;
use only1mcp_domain::state::State;
use only1mcp_domain::time::TimestampMs;
use only1mcp_proto::admin as pb;

use crate::core::Core;

pub(crate) struct PriceMatcher<'a> {
    book: PriceBook,
    tenant: &'a TenantId,
    upstream: &'a Upstream,
    declared: &'a [DeclaredModel],
    now: TimestampMs,
}

impl<'a> PriceMatcher<'a> {
    /// Returns `None` for an MCP server.
    pub(crate) fn new(
        core: &Core,
        state: &State,
        tenant: &'a TenantId,
        upstream: &'a Upstream,
    ) -> Option<Self> {
        let declared = &upstream.model_provider()?.models;
        let now = TimestampMs(core.ports.host.now_ms());
        Some(Self { book: PriceBook::of(state), tenant, upstream, declared, now })
    }

    pub(crate) fn declared(self) -> Vec<pb::ModelInfo> {
        self.declared.iter().map(|model| self.info(model)).collect()
    }

    /// Adds prices to the models that the provider lists. Only reported limits are returned, because clients store
    /// them, and a copy from a price would miss the next import.
    pub(crate) fn listed(self, models: Vec<pb::ModelInfo>) -> Vec<pb::ModelInfo> {
        let complete = |listed: pb::ModelInfo| {
            let priced = match self.declared.iter().find(|model| model.provider_id() == listed.id) {
                Some(model) => self.info(model),
                None => self.info(&DeclaredModel { id: listed.id.clone(), ..DeclaredModel::default() }),
            };
            pb::ModelInfo { price: priced.price, ..listed }
        };
        models.into_iter().map(complete).collect()
    }

    fn info(&self, model: &DeclaredModel) -> pb::ModelInfo {
        let (provider, name) = self.upstream.priced_as(model);
        let price = self.book.model_price(self.tenant, provider, name, self.now);
        let limits = price.map(|price| price.token_limits).unwrap_or_default();
        pb::ModelInfo {
            id: model.provider_id().to_owned(),
            price: price.map(|price| price.id.to_string()).unwrap_or_default(),
            context_tokens_max: limits.context,
            output_tokens_max: limits.output,
        }
    }
}
