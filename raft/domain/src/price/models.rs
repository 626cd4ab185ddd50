//! Chooses the model whose prices apply: the dearest declared one for the hold, the serving one for the charge.

use crate::price::book::TenantRecords;
use crate::price::names::split_release;
use crate::price::{Meter, Metering, PriceBook, Quote, QuoteError, QuoteRequest};
use crate::time::TimestampMs;

/// The price of a call with the model that served it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ModelQuote {
    pub provider: String,
    pub model: String,
    pub quote: Quote,
    /// Meters that have no price with this model. They keep the held rate, so that no model is free of budgets.
    pub unpriced: Vec<Meter>,
}

impl PriceBook {
    /// Returns the quote with the largest hold, and the position of its model in [`Metering::models`].
    /// Errors: those of [`Self::quote`], for any declared model.
    /// INVARIANT: P1
    pub fn dearest_quote(
        &self,
        request: &QuoteRequest<'_>,
        metering: Option<&Metering>,
    ) -> Result<(Quote, usize), QuoteError> {
        let mut dearest = (self.quote_for(request, None)?, 0);
        let mut highest = None;
        for (position, model) in metering.into_iter().flat_map(Metering::models).enumerate().skip(1) {
            let quote = self.quote_for(request, Some(model))?;
            let rank = quote.rank();
            if rank > *highest.get_or_insert_with(|| dearest.0.rank()) {
                (dearest, highest) = ((quote, position), Some(rank));
            }
        }
        Ok(dearest)
    }

    /// Returns the price of a call that was admitted with `held`, and whose response names the model `answered`.
    /// Errors: `AmbiguousMetering`, with which it would not have been admitted.
    pub fn serving_quote(
        &self,
        request: &QuoteRequest<'_>,
        metering: &Metering,
        held: &Quote,
        answered: &str,
    ) -> Result<ModelQuote, QuoteError> {
        let QuoteRequest { tenant, at, .. } = *request;
        let prefixed =
            answered.split_once('/').filter(|(provider, model)| !provider.is_empty() && !model.is_empty());
        let exact = metering.models().find(|declared| declared.1 == answered || Some(*declared) == prefixed);
        let (provider, model) = exact
            .or_else(|| self.own_first(tenant, |own| own.priced_name(metering, answered, at)))
            .or_else(|| metering.declared_model(answered))
            .or_else(|| self.own_first(tenant, |own| own.of_only_provider(answered, at)))
            .or(prefixed)
            .unwrap_or((&metering.provider, answered));
        let own = self
            .quote_for(&QuoteRequest { hard: false, budget: false, ..*request }, Some((provider, model)))?;
        let has_price = self.own_first(tenant, |records| records.model(provider, model, at)).is_some();
        let mut quote = if has_price { own.clone() } else { held.clone() };
        let mut unpriced = Vec::new();
        for line in &mut quote.lines {
            if !own.lines.iter().any(|own| own.meter == line.meter && own.rate.is_some()) {
                line.rate = held
                    .lines
                    .iter()
                    .find(|held| held.meter == line.meter)
                    .and_then(|held| held.rate.clone());
                unpriced.push(line.meter);
            }
        }
        Ok(ModelQuote { provider: provider.to_owned(), model: model.to_owned(), quote, unpriced })
    }
}

impl TenantRecords {
    /// Returns the most exact reading of `answered` that has a price, at a declared provider or the one that it names.
    fn priced_name<'a>(
        &self,
        metering: &'a Metering,
        answered: &'a str,
        at: TimestampMs,
    ) -> Option<(&'a str, &'a str)> {
        let declared = metering.declared_model(answered);
        let at_providers = |name: &'a str| {
            let providers = declared.into_iter().chain(metering.models());
            providers.map(move |(provider, _)| super::model_of(provider, name))
        };
        let readings = |name: &'a str| {
            let bare = name.rsplit_once('/').into_iter().flat_map(|(_, bare)| at_providers(bare));
            at_providers(name).chain(name.split_once('/')).chain(bare).collect::<Vec<_>>()
        };
        let mut all =
            readings(answered).into_iter().chain(declared).chain(readings(split_release(answered).0));
        all.find(|(provider, model)| self.model(provider, model, at).is_some())
    }

    /// Returns the provider and model for a name that exactly one provider has a price for.
    fn of_only_provider<'a>(&'a self, answered: &'a str, at: TimestampMs) -> Option<(&'a str, &'a str)> {
        [answered, split_release(answered).0].into_iter().find_map(|name| {
            let listing = self.models.iter().filter(|(_, models)| models.contains_key(name));
            let mut priced = listing.filter(|(provider, _)| self.model(provider, name, at).is_some());
            let (provider, _) = priced.next()?;
            priced.next().is_none().then_some((provider.as_str(), name))
        })
    }
}
