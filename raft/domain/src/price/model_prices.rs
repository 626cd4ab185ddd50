//! Completes the price of a model. What it does not state follows from the imported price of that model, or else from what
//! its provider publishes. If neither has it, an upper bound stands in, and the usage is unpriced.

use std::collections::BTreeSet;
use std::sync::Arc;

use crate::ids::TenantId;
use crate::model::{DeclaredModel, Upstream};
use crate::money::Exact;
use crate::price::book::TenantRecords;
use crate::price::model_rate::Rate;
use crate::price::names::split_release;
use crate::price::published::{LongContext, Term, is_premium, meter_bound, service_bound};
use crate::price::variant::Selector;
use crate::price::{
    Meter, ModelPricing, PriceBook, PriceEntry, QuoteError, QuoteRate, ServiceMode, TokenLimits,
};
use crate::time::TimestampMs;

/// The model under which price maps list a provider's fee for containers.
const CONTAINER_MODEL: &str = "container";

/// The names under which a model's price may be stored.
#[derive(Clone, Copy)]
struct Lookup<'a> {
    provider: &'a str,
    model: &'a str,
    /// The name without its release date, if its price covers this release.
    undated: Option<&'a str>,
    geography: &'a str,
    at: TimestampMs,
}

impl TenantRecords {
    /// Tries the name as it is, and then without its release date. Bedrock has prices of their own for some regions.
    fn model_in(&self, lookup: Lookup<'_>) -> Option<&Arc<PriceEntry>> {
        let Lookup { provider, model, undated, geography, at } = lookup;
        let has_regions = provider.starts_with("bedrock") && !geography.is_empty();
        let regional = has_regions.then(|| self.model(provider, &format!("{geography}/{model}"), at));
        regional
            .flatten()
            .or_else(|| self.model(provider, model, at))
            .or_else(|| self.model(provider, undated?, at))
    }
}

impl PriceBook {
    /// The price of an undated name covers a release, unless their imported prices differ in input or output.
    fn lookup<'a>(
        &self,
        tenant: &TenantId,
        (provider, model): (&'a str, &'a str),
        geography: &'a str,
        at: TimestampMs,
    ) -> Lookup<'a> {
        let listed = |name: &str| {
            let entry = self.first_imported(tenant, |own| own.model(provider, name, at))?;
            let rank = |meter: Meter| Rate::of(&entry.lines, meter, 0).and_then(|rate| rate.rank());
            Some((rank(Meter::UncachedInput), rank(Meter::Output)))
        };
        let name = split_release(model).0;
        let covers = name != model && listed(model).zip(listed(name)).is_none_or(|(one, other)| one == other);
        Lookup { provider, model, undated: covers.then_some(name), geography, at }
    }

    /// Returns the price of a model, or else of its name without the release date.
    pub fn model_price(
        &self,
        tenant: &TenantId,
        provider: &str,
        model: &str,
        at: TimestampMs,
    ) -> Option<&Arc<PriceEntry>> {
        let lookup = self.lookup(tenant, (provider, model), "", at);
        self.own_first(tenant, |own| own.model_in(lookup))
    }

    /// Returns the price of a provider's model in that provider's region.
    pub fn declared_price(
        &self,
        tenant: &TenantId,
        upstream: &Upstream,
        model: &DeclaredModel,
        at: TimestampMs,
    ) -> Option<&Arc<PriceEntry>> {
        let geography = upstream.model_geography().unwrap_or_default();
        let lookup = self.lookup(tenant, upstream.priced_as(model), geography, at);
        self.own_first(tenant, |own| own.model_in(lookup))
    }

    /// Returns the limits that the price of a provider's model states, or else its imported price.
    pub fn priced_limits(
        &self,
        tenant: &TenantId,
        upstream: &Upstream,
        model: &DeclaredModel,
        at: TimestampMs,
    ) -> TokenLimits {
        let geography = upstream.model_geography().unwrap_or_default();
        let lookup = self.lookup(tenant, upstream.priced_as(model), geography, at);
        let limit = |of: fn(TokenLimits) -> u64| {
            let stated = |own: &TenantRecords| Some(of(own.model_in(lookup)?.token_limits));
            self.own_first(tenant, |own| stated(own).filter(|tokens| *tokens > 0)).unwrap_or(0)
        };
        TokenLimits { context: limit(|limits| limits.context), output: limit(|limits| limits.output) }
    }
}

/// The records that price one request.
pub(super) struct Prices<'a> {
    pub book: &'a PriceBook,
    pub of: ModelPricing<'a>,
    pub entry: Option<&'a Arc<PriceEntry>>,
    /// May be `entry` itself.
    imported: Option<&'a Arc<PriceEntry>>,
    /// As published, if neither price can say what long input costs.
    long_context: Option<LongContext>,
}

impl<'a> Prices<'a> {
    pub(super) fn of(book: &'a PriceBook, of: &ModelPricing<'a>, geography: &str) -> Self {
        let lookup = book.lookup(of.tenant, (of.provider, of.model), geography, of.at);
        let find = |own: &'a TenantRecords| own.model_in(lookup);
        let (entry, imported) = (book.own_first(of.tenant, find), book.first_imported(of.tenant, find));
        let is_open = imported.is_none()
            && entry.is_some_and(|entry| entry.variants.iter().all(|variant| variant.input_above == 0));
        let long_context = if is_open { of.published_long_context() } else { None };
        Self { book, of: *of, entry, imported, long_context }
    }

    /// Returns the numbers of input tokens above which other rates apply.
    pub(super) fn thresholds(&self) -> Vec<u64> {
        let stated = self.entries().flat_map(|entry| &entry.variants).map(|variant| variant.input_above);
        stated.chain(self.long_context.map(|long| long.above)).filter(|above| *above > 0).collect()
    }

    pub(super) fn entries(&self) -> impl Iterator<Item = &'a Arc<PriceEntry>> + use<'a> {
        self.entry.into_iter().chain(self.imported)
    }

    /// Returns the rate of a meter in the entry's currency; `None` if not even a bound follows from the entry.
    pub(super) fn rate(&self, meter: Meter, request: Selector<'_>) -> Option<Rate> {
        let entry = self.entry?;
        let stated =
            |of: Meter| self.of.used_before.rate(entry, meter, |used| entry.rate_for(of, request, used));
        let (rate, basis) = match stated(meter) {
            Some(rate) => (rate, meter),
            None => {
                let text = meter.text_meter()?;
                (self.relative(stated(text)?, meter, text, request)?, text)
            }
        };
        if meter.is_token() { self.with_surcharges(rate, basis, request) } else { Some(rate) }
    }

    /// Returns a rate of the imported price, unless it is free.
    fn listed(&self, meter: Meter, request: Selector<'_>) -> Option<Rate> {
        self.imported?.rate_for(meter, request, 0).filter(|rate| !rate.steps.is_empty())
    }

    /// Turns the rate of `text` into that of `meter`.
    fn relative(&self, rate: Rate, meter: Meter, text: Meter, request: Selector<'_>) -> Option<Rate> {
        if let Some((part, whole)) = self.listed(meter, request).zip(self.listed(text, request)) {
            return rate.times_ratio(&part, &whole);
        }
        match (meter, self.of.published(Term::Rate(meter))) {
            (_, Some(factor)) => rate.times(factor),
            // Providers bill these as text, unless they state a rate.
            (Meter::Reasoning | Meter::ImageInput, None) => Some(rate),
            (_, None) => rate.at_most(meter_bound(meter)?),
        }
    }

    /// Applies the request's size, tier, speed and geography, as far as the entry has no variants for them.
    fn with_surcharges(&self, mut rate: Rate, meter: Meter, request: Selector<'_>) -> Option<Rate> {
        let covered = self.entry?.covered(request);
        let mut known = covered;
        if let Some(imported) = self.imported.filter(|_| covered != request) {
            let rates = |meter| self.listed(meter, request).zip(self.listed(meter, covered));
            if let Some((with, without)) = rates(meter).or_else(|| rates(meter.text_meter()?)) {
                (rate, known) = (rate.times_ratio(&with, &without)?, imported.covered(request));
            }
        }
        if let Some(long) = self.long_context.filter(|long| request.input_tokens > long.above) {
            let factor = long.factor(meter);
            rate = if long.is_assumed { rate.at_most(factor)? } else { rate.times(factor)? };
        }
        let open = |position: usize| {
            let is_open = [covered, known].iter().all(|part| part.service.get(position) == Some(&""));
            request.service.get(position).copied().filter(|_| is_open).unwrap_or_default()
        };
        for name in [open(0), open(1)] {
            let Some(bound) = service_bound(name) else { continue };
            rate = match self.of.published(Term::Tier(name)).filter(|_| name == open(0)) {
                Some(factor) => rate.times(factor)?,
                None => rate.at_most(bound)?,
            };
        }
        // An imported price lists all of its surcharges.
        let geography = Some(open(2)).filter(|name| !name.is_empty() && self.imported.is_none());
        rate.times(geography.and_then(|name| self.of.published(Term::Geography(name))).unwrap_or(Exact::ONE))
    }

    /// Completes what [`Self::rate`] has returned.
    pub(super) fn in_usd(&self, meter: Meter, rate: Option<Rate>) -> Result<QuoteRate, QuoteError> {
        match self.entry.zip(rate) {
            Some((entry, rate)) => self.book.in_usd(entry, rate, self.of.at),
            None => self.fee(meter).ok_or(QuoteError::NoPrice { meter }),
        }
    }

    /// Returns the list price of a search or a container, which does not depend on the rates of tokens.
    fn fee(&self, meter: Meter) -> Option<QuoteRate> {
        let ModelPricing { tenant, provider, at, .. } = self.of;
        let shared = match meter {
            Meter::Search => None,
            Meter::Container => self.book.model_price(tenant, provider, CONTAINER_MODEL, at),
            _ => return None,
        };
        if let Some(entry) = shared.into_iter().chain(self.imported).find(|entry| entry.prices(meter)) {
            return self.book.in_usd(entry, Rate::of(&entry.lines, meter, 0).unwrap_or(Rate::FREE), at).ok();
        }
        let rate = match self.of.published(Term::Rate(meter)) {
            Some(usd) => Rate::each(usd),
            None => Rate { is_bound: true, ..Rate::each(meter_bound(meter)?) },
        };
        let rate = self.book.in_usd(self.entry?, rate, at).ok()?;
        Some(QuoteRate { usd_per_unit: Exact::ONE, exchange_version: 0, currency: None, ..rate })
    }

    /// Returns a selector for each combination of variants that a request can be billed at. A provider may fall back to
    /// its standard service, and takes an unnamed tier or geography from the settings of the account.
    pub(super) fn reachable_by(&self, input_tokens: u64, requested: &'a ServiceMode) -> Vec<Selector<'a>> {
        let variants = || self.entries().flat_map(|entry| &entry.variants);
        let names = |field: fn(&ServiceMode) -> &str, is_default: fn(&str) -> bool| -> BTreeSet<&'a str> {
            let named = field(requested);
            // Providers have several names for the standard service, and may answer with another.
            let is_reachable =
                |name: &&str| (named.is_empty() && is_default(name)) || service_bound(name).is_none();
            variants()
                .map(|variant| field(&variant.service))
                .filter(is_reachable)
                .chain([named, ""])
                .collect()
        };
        let tiers = names(|mode| mode.tier.as_str(), |tier| tier == "priority" || !is_premium(tier));
        let speeds = names(|mode| mode.speed.as_str(), |_| false);
        let mut geographies = names(|mode| mode.geography.as_str(), |_| true);
        geographies
            .extend((self.of.provider == "anthropic" && requested.geography.is_empty()).then_some("us"));
        let sizes = self.thresholds().into_iter().map(|above| above.saturating_add(1));
        let sizes: BTreeSet<u64> = sizes.filter(|size| *size <= input_tokens).chain([1]).collect();
        let mut all = Vec::new();
        for &tier in &tiers {
            for &speed in &speeds {
                for &geography in &geographies {
                    all.extend(
                        sizes.iter().map(|&input_tokens| Selector {
                            input_tokens,
                            service: [tier, speed, geography],
                        }),
                    );
                }
            }
        }
        all
    }
}
