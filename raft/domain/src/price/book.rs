//! The price book: the records that price calls, arranged so that those for a call are found quickly.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::cost::{UsedBefore, provider_scope};
use crate::decide::split_item;
use crate::ids::{DiscountId, PriceId, TenantId};
use crate::model::Glob;
use crate::money::Exact;
use crate::price::by_upstream::ByUpstream;
use crate::price::model_rate::Rate;
use crate::price::names::by_any_name;
use crate::price::quote::ApplicableRecords;
use crate::price::{
    Amounts, Currency, Dated as _, Discount, DiscountKind, Discounts, ExchangeRate, HeldDiscount, Metering,
    PriceEntry, PriceSubject, Quote, QuoteError, QuoteRate, version_at,
};
use crate::state::State;
use crate::time::TimestampMs;

/// A call to be priced.
#[derive(Clone, Copy, Debug)]
pub struct QuoteRequest<'a> {
    pub tenant: &'a TenantId,
    /// By exposed name.
    pub tool: &'a str,
    /// What the tenant used this month before the call. An absent meter means none.
    pub used_before: &'a UsedBefore,
    /// The usage seen in this tenant's calls above the bounds that the tool's metering declares. Where tokens are
    /// estimated, `UncachedInput` has those of the call's arguments.
    pub raised: &'a Amounts,
    pub at: TimestampMs,
    /// Whether the call touches a hard limit on cost.
    pub hard: bool,
    /// Whether one of them is a budget. Then the presumed price of free calls does not count.
    pub budget: bool,
}

/// The price book. Its records are valid. A record does not replace an earlier one with the same id, so a changed book
/// is built again.
#[derive(Clone, Default, Debug)]
pub struct PriceBook {
    tenants: BTreeMap<TenantId, TenantRecords>,
    /// The imported prices, which apply only where nobody has set one.
    imported: BTreeMap<TenantId, TenantRecords>,
    rates: BTreeMap<Currency, Vec<ExchangeRate>>,
    /// Whether all nodes know [`super::QuoteRate::currency`].
    states_currency: bool,
    /// Nodes of older releases rank imported prices like the others, and all must charge the same.
    has_one_rank: bool,
    /// Some nodes know neither the newest meters nor [`crate::cost::RequestParts`].
    is_below_37: bool,
}

/// The records of one tenant.
#[derive(Clone, Default, Debug)]
pub(super) struct TenantRecords {
    /// By provider, then model.
    pub(super) models: BTreeMap<String, BTreeMap<String, Vec<Arc<PriceEntry>>>>,
    tools: ByUpstream<(Glob, Arc<PriceEntry>)>,
    meterings: ByUpstream<Arc<Metering>>,
    discounts: Vec<Arc<Discount>>,
}

impl PriceBook {
    /// Returns the book of all records in the state.
    pub fn of(state: &State) -> Self {
        let states_currency = state.feature_level() >= crate::limits::RELEASE_36;
        let mut book = Self {
            states_currency,
            has_one_rank: !states_currency,
            is_below_37: state.feature_level() < crate::limits::FEATURE_LEVEL_DEFAULTS,
            ..Self::default()
        };
        state.prices.values().for_each(|record| book.add_price(record.value.clone()));
        state.meterings.values().for_each(|record| book.add_metering(record.value.clone()));
        state.discounts.values().for_each(|record| book.add_discount(record.value.clone()));
        state.rates.values().for_each(|record| book.add_rate(record.value.clone()));
        book
    }

    /// Whether both states have the same price records. The check is cheap and may return false although they are
    /// equal.
    pub fn is_current(one: &State, other: &State) -> bool {
        one.prices.ptr_eq(&other.prices)
            && one.meterings.ptr_eq(&other.meterings)
            && one.discounts.ptr_eq(&other.discounts)
            && one.rates.ptr_eq(&other.rates)
            && one.feature_level() == other.feature_level()
    }

    pub fn is_below_37(&self) -> bool {
        self.is_below_37
    }

    pub fn add_price(&mut self, entry: Arc<PriceEntry>) {
        let rank =
            if entry.is_imported() && !self.has_one_rank { &mut self.imported } else { &mut self.tenants };
        let own = rank.entry(entry.tenant.clone()).or_default();
        match &entry.subject {
            PriceSubject::Tool(glob) => own.tools.add(glob, (glob.clone(), entry.clone())),
            PriceSubject::Model { provider, model } => {
                let models = own.models.entry(provider.clone()).or_default();
                models.entry(model.clone()).or_default().push(entry);
            }
        }
    }

    pub fn add_metering(&mut self, metering: Arc<Metering>) {
        self.tenants
            .entry(metering.tenant.clone())
            .or_default()
            .meterings
            .add(&metering.tools, metering.clone());
    }

    pub fn add_discount(&mut self, discount: Arc<Discount>) {
        self.tenants.entry(discount.tenant.clone()).or_default().discounts.push(discount);
    }

    pub fn add_rate(&mut self, rate: ExchangeRate) {
        self.rates.entry(rate.currency).or_default().push(rate);
    }

    /// Returns the metering of a tool, if there is one.
    pub fn metering(&self, tenant: &TenantId, tool: &str) -> Option<&Arc<Metering>> {
        self.metering_by(tenant, tool, |glob| glob.prices(tool))
    }

    fn metering_by(
        &self,
        tenant: &TenantId,
        tool: &str,
        matches: impl Fn(&Glob) -> bool,
    ) -> Option<&Arc<Metering>> {
        self.own_first(tenant, |own| {
            let matching = own.meterings.candidates(tool).filter(|metering| matches(&metering.tools));
            matching.max_by_key(|metering| (exactness(&metering.tools, tool), &metering.id))
        })
    }

    /// Returns the price of a call at the requested time, for the dearest model that its metering declares.
    /// Errors: under a hard limit on cost, `QuoteError` if a meter of the call has no price or no bound. Under any
    /// limit or none, if the readings of a URI have different meterings.
    pub fn quote(&self, request: &QuoteRequest<'_>) -> Result<Quote, QuoteError> {
        let metering = self.metering(request.tenant, request.tool).map(Arc::as_ref);
        Ok(self.dearest_quote(request, metering)?.0)
    }

    /// Returns the price of a call with one provider's model; by default with the first of its metering.
    /// Errors: those of [`Self::quote`].
    pub fn quote_for(
        &self,
        request: &QuoteRequest<'_>,
        model: Option<(&str, &str)>,
    ) -> Result<Quote, QuoteError> {
        let price_by = |matches: fn(&Glob, &str) -> bool| {
            self.own_first(request.tenant, |own| own.tool(request.tool, request.at, matches))
        };
        let of_any_reading = price_by(Glob::prices);
        let quote = self.quote_with(request, of_any_reading, model)?;
        let is_certain = of_any_reading.is_none_or(|price| match &price.subject {
            PriceSubject::Tool(glob) => glob.allows(request.tool),
            PriceSubject::Model { .. } => true,
        });
        if is_certain {
            return Ok(quote);
        }
        // Servers may read the URI as either of two resources, and its spelling must not select the cheaper one.
        let Some(as_written) = price_by(Glob::allows).filter(|price| !price.is_presumed()) else {
            return Ok(quote);
        };
        let other = self.quote_with(request, Some(as_written), model)?;
        Ok(if quote.rank() > other.rank() { quote } else { other })
    }

    fn quote_with(
        &self,
        request: &QuoteRequest<'_>,
        price: Option<&Arc<PriceEntry>>,
        model: Option<(&str, &str)>,
    ) -> Result<Quote, QuoteError> {
        let QuoteRequest { tenant, tool, at, .. } = *request;
        let metering = self.metering(tenant, tool).map(Arc::as_ref);
        // Meterings read different fields and count toward different models' budgets, so neither is the safe choice.
        let has_rival = |chosen: &Metering| {
            self.metering_by(tenant, tool, |glob| *glob != chosen.tools && glob.prices(tool)).is_some()
        };
        if metering.is_some_and(|chosen| !chosen.tools.allows(tool) && has_rival(chosen)) {
            return Err(QuoteError::AmbiguousMetering);
        }
        let model = model.or_else(|| metering?.models().next());
        let provider = model.or_else(|| split_item(tool)).map_or("", |(provider, _)| provider);
        let model =
            model.and_then(|(provider, model)| self.own_first(tenant, |own| own.model(provider, model, at)));
        let unpriced = |price: &Arc<PriceEntry>| request.budget && model.is_none() && price.is_presumed();
        let found = ApplicableRecords {
            metering,
            tool: price.filter(|price| !unpriced(price)),
            model,
            discounts: self.discounts(tenant, provider, request.used_before, at),
            used_before: request.used_before,
            raised: *request.raised,
        };
        Quote::resolve(found, |entry, rate| self.in_usd(entry, rate, at), request.hard)
    }

    /// Adds the exchange rate and the versions to a rate of `entry`.
    pub(super) fn in_usd(
        &self,
        entry: &Arc<PriceEntry>,
        Rate { unit, steps, is_bound }: Rate,
        at: TimestampMs,
    ) -> Result<QuoteRate, QuoteError> {
        let currency = Some(entry.currency).filter(|currency| *currency != Currency::USD);
        let exchange = currency.map(|currency| {
            let begun = self.rates.get(&currency).into_iter().flatten().filter(|rate| rate.valid_from <= at);
            begun.max_by_key(|rate| (rate.valid_from, rate.version)).ok_or(QuoteError::NoRate { currency })
        });
        let exchange = exchange.transpose()?;
        Ok(QuoteRate {
            price: PriceId::new(entry.shared_id()).unwrap_or_else(|_| entry.id.clone()),
            price_version: entry.version,
            unit,
            steps,
            usd_per_unit: exchange.map_or(Exact::ONE, |rate| rate.usd_per_unit),
            exchange_version: exchange.map_or(0, |rate| rate.version),
            currency: currency.filter(|_| self.states_currency),
            is_bound,
        })
    }

    /// Returns the price of a tool by its own name; that of its model may add to it.
    pub fn tool_price(&self, tenant: &TenantId, tool: &str, at: TimestampMs) -> Option<&Arc<PriceEntry>> {
        self.own_first(tenant, |own| own.tool(tool, at, Glob::prices))
    }

    /// Returns the discounts of a provider's calls, at most one of each kind. One for that provider wins over a general one.
    pub fn discounts_in_force(
        &self,
        tenant: &TenantId,
        provider: &str,
        at: TimestampMs,
    ) -> impl Iterator<Item = &Arc<Discount>> {
        let kinds: [fn(&DiscountKind) -> bool; 3] = [
            |kind| matches!(kind, DiscountKind::Cache(_)),
            |kind| matches!(kind, DiscountKind::Volume(_)),
            |kind| matches!(kind, DiscountKind::Commitment(_)),
        ];
        let find = |is_kind: fn(&DiscountKind) -> bool| {
            self.own_first(tenant, |own| {
                [provider, ""].into_iter().find_map(|provider| {
                    version_at(
                        own.discounts.iter().filter(|one| is_kind(&one.kind) && one.provider == provider),
                        at,
                    )
                })
            })
        };
        kinds.map(find).into_iter().flatten()
    }

    pub(super) fn discounts(
        &self,
        tenant: &TenantId,
        provider: &str,
        used: &UsedBefore,
        at: TimestampMs,
    ) -> Discounts {
        let mut all = Discounts::default();
        for discount in self.discounts_in_force(tenant, provider, at) {
            let id = DiscountId::new(discount.shared_id()).unwrap_or_else(|_| discount.id.clone());
            let version = discount.version;
            match discount.kind.clone() {
                DiscountKind::Cache(terms) => all.cache = Some(HeldDiscount { id, version, terms }),
                DiscountKind::Volume(mut terms) => {
                    if !discount.provider.is_empty() {
                        // A quote counts all of the tenant's tokens, so the tiers move by those of other providers.
                        let [all, own] = [used.all, used.within(provider_scope(provider))]
                            .map(|used| used.tokens().unwrap_or(0));
                        terms
                            .tiers
                            .iter_mut()
                            .for_each(|tier| tier.from = tier.from.saturating_add(all.saturating_sub(own)));
                    }
                    all.volume = Some(HeldDiscount { id, version, terms });
                }
                DiscountKind::Commitment(terms) => all.commitment = Some(HeldDiscount { id, version, terms }),
            }
        }
        all
    }

    /// Returns what `find` returns for the tenant's own records, or else for those of `system`, or else for the prices that
    /// either has imported.
    pub(super) fn own_first<'a, T>(
        &'a self,
        tenant: &TenantId,
        find: impl Fn(&'a TenantRecords) -> Option<T>,
    ) -> Option<T> {
        first_in(&self.tenants, tenant, &find).or_else(|| self.first_imported(tenant, &find))
    }

    pub(super) fn first_imported<'a, T>(
        &'a self,
        tenant: &TenantId,
        find: impl Fn(&'a TenantRecords) -> Option<T>,
    ) -> Option<T> {
        first_in(&self.imported, tenant, find)
    }
}

fn first_in<'a, T>(
    rank: &'a BTreeMap<TenantId, TenantRecords>,
    tenant: &TenantId,
    find: impl Fn(&'a TenantRecords) -> Option<T>,
) -> Option<T> {
    rank.get(tenant).and_then(&find).or_else(|| rank.get(crate::ids::SYSTEM_TENANT).and_then(&find))
}

impl TenantRecords {
    /// Returns the newest price of the most exact pattern that has a valid one.
    pub(super) fn tool(
        &self,
        tool: &str,
        at: TimestampMs,
        matches: fn(&Glob, &str) -> bool,
    ) -> Option<&Arc<PriceEntry>> {
        let valid =
            self.tools.candidates(tool).filter(|(glob, entry)| entry.is_valid_at(at) && matches(glob, tool));
        let best = valid
            .max_by_key(|(glob, entry)| (exactness(glob, tool), entry.valid_from, entry.version, &entry.id));
        best.map(|(_, entry)| entry)
    }

    /// Returns the price of a model. A price for exactly this name wins over one for another name of the same model.
    pub(super) fn model(&self, provider: &str, model: &str, at: TimestampMs) -> Option<&Arc<PriceEntry>> {
        by_any_name((provider, model), self.models.keys(), |provider, model| {
            version_at(self.models.get(provider)?.get(model)?.iter(), at)
        })
    }
}

/// The order of patterns by exactness: a plain name before any pattern, a pattern with more letters before one with
/// fewer, then by the pattern itself.
fn exactness<'g>(glob: &'g Glob, tool: &str) -> (bool, usize, bool, &'g Glob) {
    (glob.is_exact(), glob.as_str().bytes().filter(|byte| *byte != b'*').count(), glob.matches(tool), glob)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ids::{DiscountId, MeteringId};
    use crate::price::Meter;
    use crate::price::metering::tests::{at, metering};
    use crate::price::samples::{acme, cache, entry, exact, line, model, tool};
    use crate::price::{CommitmentDiscount, PriceLine};

    const NOW: TimestampMs = TimestampMs(100);

    fn book(entries: Vec<PriceEntry>) -> PriceBook {
        let mut book = PriceBook::default();
        entries.into_iter().for_each(|entry| book.add_price(Arc::new(entry)));
        book
    }

    fn of(id: &str, subject: PriceSubject, valid_from: u64) -> PriceEntry {
        PriceEntry { valid_from: TimestampMs(valid_from), ..entry(id, subject, &[line(Meter::Call, "1")]) }
    }

    fn of_system(entry: PriceEntry) -> PriceEntry {
        PriceEntry { tenant: TenantId::system(), ..entry }
    }

    fn quote(book: &PriceBook, at: TimestampMs, hard: bool) -> Result<Quote, QuoteError> {
        let used_before = &Amounts::default();
        book.quote(&QuoteRequest {
            tenant: &acme(),
            tool: "demo__echo",
            used_before: &(*used_before).into(),
            raised: used_before,
            at,
            hard,
            budget: hard,
        })
    }

    /// Returns the id of the entry that prices the call.
    fn price(book: &PriceBook, at: u64) -> Option<String> {
        let quote = quote(book, TimestampMs(at), true).ok()?;
        Some(quote.lines.first()?.rate.as_ref()?.price.to_string())
    }

    #[test]
    fn newest_valid_price_of_most_exact_pattern_applies() {
        let book = book(vec![
            of("any", tool("*"), 0),
            of("any-later", tool("*"), 50),
            of("demo", tool("demo__*"), 10),
            of("echo", tool("demo__echo"), 20),
            of("echo-later", tool("demo__echo"), 30),
            of("other", tool("demo__slow"), 0),
            of_system(of("shared", tool("demo__echo"), 0)),
        ]);
        for (at, expected) in
            [(0, "any"), (9, "any"), (10, "demo"), (20, "echo"), (29, "echo"), (99, "echo-later")]
        {
            assert_eq!(price(&book, at).as_deref(), Some(expected), "at {at}");
        }
    }

    #[test]
    fn spelling_of_a_uri_never_selects_the_cheaper_price() {
        let prices = [
            ("usual", "*", "1"),
            ("cheap", "cheap/*", "0.1"),
            ("dear", "dear/*", "5"),
            ("page", "page", "0.1"),
        ];
        let priced = |(id, path, amount): (&str, &str, &str)| {
            entry(id, tool(&format!("up__file:///{path}")), &[line(Meter::Call, amount)])
        };
        let (book, none) = (book(prices.map(priced).into()), &Amounts::default());
        for (path, expected) in [
            ("cheap/a", "cheap"),
            ("CHEAP/a", "usual"),
            ("cheap%2Fa", "usual"),
            ("DEAR/a", "dear"),
            ("page", "page"),
            ("page?full=1", "usual"),
        ] {
            let (tenant, tool) = (&acme(), &format!("up__file:///{path}"));
            let request = QuoteRequest {
                tenant,
                tool,
                used_before: &UsedBefore::default(),
                raised: none,
                at: NOW,
                hard: true,
                budget: true,
            };
            let rate = book.quote(&request).unwrap().lines.remove(0).rate.unwrap();
            assert_eq!(rate.price.as_str(), expected, "{path}");
        }
    }

    #[test]
    fn spelling_of_a_uri_never_selects_another_metering() {
        let (mut book, none) = (PriceBook::default(), &Amounts::default());
        for (id, path) in [("large", "ai/*"), ("small", "ai/small/*"), ("only", "ocr/*")] {
            let (id, tools) =
                (MeteringId::new(id).unwrap(), Glob::new(format!("up__file:///{path}")).unwrap());
            book.add_metering(Arc::new(Metering { id, tools, ..metering(&[], Amounts::default()) }));
        }
        for (path, expected) in [
            ("ai/a", Ok("large")),
            ("ai/small/a", Ok("small")),
            ("OCR/a", Ok("only")),
            ("ai/SMALL/a", Err(QuoteError::AmbiguousMetering)),
            ("ai/small%2Fa", Err(QuoteError::AmbiguousMetering)),
            ("AI/SMALL/a", Err(QuoteError::AmbiguousMetering)),
        ] {
            let (tenant, tool) = (&acme(), &format!("up__file:///{path}"));
            let request = QuoteRequest {
                tenant,
                tool,
                used_before: &UsedBefore::default(),
                raised: none,
                at: NOW,
                hard: false,
                budget: false,
            };
            let found = book.quote(&request).map(|_| book.metering(tenant, tool).unwrap().id.as_str());
            assert_eq!(found, expected, "{path}");
        }
    }

    #[test]
    fn system_prices_apply_where_tenant_has_none() {
        let shared = of_system(of("shared", tool("*"), 0));
        assert_eq!(price(&book(vec![shared.clone()]), 5).as_deref(), Some("shared"));
        assert_eq!(price(&book(vec![shared, of("own", tool("*"), 5)]), 5).as_deref(), Some("own"));
        let foreign = PriceEntry { tenant: TenantId::new("other").unwrap(), ..of("o", tool("*"), 0) };
        assert_eq!(quote(&book(vec![foreign]), NOW, true), Err(QuoteError::NoPrice { meter: Meter::Call }));
    }

    #[test]
    fn tool_price_wins_over_model_price() {
        let lines = [line(Meter::Output, "3"), line(Meter::Call, "2")];
        let mut book = book(vec![of("tool", tool("*"), 0), entry("model", model("m1"), &lines)]);
        let bounds = Amounts::default().with(Meter::Output, 10);
        book.add_metering(Arc::new(metering(&[(Meter::Output, at("/o"))], bounds)));
        let quote = quote(&book, NOW, true).unwrap();
        let by: Vec<_> = quote.lines.iter().map(|line| line.rate.as_ref().unwrap().price.as_str()).collect();
        assert_eq!(by, ["model", "tool"]);
        assert_eq!(quote.hold().unwrap().to_string(), "31");
    }

    /// Returns the id of the price for a call whose metering names `provider` and `name`.
    fn price_of(book: &PriceBook, provider: &str, name: &str) -> Option<String> {
        let mut book = book.clone();
        let usage = [(Meter::Output, at("/o"))];
        let (provider, model) = (provider.to_owned(), name.to_owned());
        book.add_metering(Arc::new(Metering { provider, model, ..metering(&usage, Amounts::default()) }));
        let quote = quote(&book, NOW, false).unwrap();
        Some(quote.lines.first()?.rate.as_ref()?.price.to_string())
    }

    #[test]
    fn price_is_found_by_all_names_of_its_model() {
        let of = |id: &str, provider: &str, name: &str| {
            let subject = PriceSubject::Model { provider: provider.to_owned(), model: name.to_owned() };
            entry(id, subject, &[line(Meter::Output, "1")])
        };
        let book = book(vec![
            of("new", "azure_ai", "grok-x"),
            of("stored-before", "azure_ai", "azure_ai/grok-y"),
            of("stored-of-part", "vertex_ai-maker_models", "vertex_ai/big@1"),
            of("part", "bedrock_converse", "us.maker.big-v1:0"),
            of("region", "bedrock", "us-east-1/maker.big"),
            of("sonar", "perplexity", "sonar"),
            of("agent-sonar", "perplexity", "perplexity/sonar"),
            of("router", "openrouter", "maker/big"),
        ]);
        for (provider, name, expected) in [
            ("azure_ai", "grok-x", Some("new")),
            ("azure_ai", "azure_ai/grok-x", Some("new")),
            ("azure_ai", "grok-y", Some("stored-before")),
            ("azure_ai", "azure_ai/grok-y", Some("stored-before")),
            ("vertex_ai", "big@1", Some("stored-of-part")),
            ("vertex_ai-maker_models", "vertex_ai/big@1", Some("stored-of-part")),
            ("bedrock", "us.maker.big-v1:0", Some("part")),
            ("bedrock_converse", "us.maker.big-v1:0", Some("part")),
            ("bedrock_converse", "bedrock/us-east-1/maker.big", Some("region")),
            ("perplexity", "sonar", Some("sonar")),
            ("perplexity", "perplexity/sonar", Some("agent-sonar")),
            ("openrouter", "maker/big", Some("router")),
            ("azure", "grok-x", None),
            ("azure_ai", "grok", None),
            ("maker", "big", None),
            ("bedrock", "maker.big", None),
            ("bedrock", "eu.maker.big-v1:0", None),
        ] {
            assert_eq!(price_of(&book, provider, name).as_deref(), expected, "{name} of {provider}");
        }
    }

    #[test]
    fn most_exact_metering_applies() {
        let mut book = PriceBook::default();
        for (id, pattern) in [("all", "*"), ("demo", "demo__*"), ("slow", "demo__slow")] {
            let (id, tools) = (MeteringId::new(id).unwrap(), Glob::new(pattern).unwrap());
            book.add_metering(Arc::new(Metering { id, tools, ..metering(&[], Amounts::default()) }));
        }
        let found = |tool: &str| book.metering(&acme(), tool).map(|metering| metering.id.to_string());
        assert_eq!(found("demo__slow").as_deref(), Some("slow"));
        assert_eq!(found("demo__echo").as_deref(), Some("demo"));
        assert_eq!(found("x").as_deref(), Some("all"));
        assert!(book.metering(&TenantId::new("other").unwrap(), "x").is_none());
    }

    #[test]
    fn foreign_currency_price_needs_a_valid_exchange_rate() {
        let eur = Currency::parse("EUR").unwrap();
        let mut book = book(vec![PriceEntry { currency: eur, ..of("e", tool("*"), 0) }]);
        let rate = |usd: &str, valid_from: u64, version: u64| ExchangeRate {
            currency: eur,
            usd_per_unit: exact(usd),
            valid_from: TimestampMs(valid_from),
            version,
        };
        book.add_rate(rate("1.25", 20, 8));
        book.add_rate(rate("1.1", 10, 7));
        let fault = QuoteError::NoRate { currency: eur };
        assert_eq!((quote(&book, TimestampMs(9), true), fault.code()), (Err(fault), "no_price"));
        assert_eq!(quote(&book, TimestampMs(9), false).unwrap().lines[0].rate, None);
        let hold = |at| quote(&book, TimestampMs(at), true).unwrap().hold().unwrap().to_string();
        assert_eq!((hold(10), hold(20)), ("1.1".to_owned(), "1.25".to_owned()));
        let carried = quote(&book, NOW, true).unwrap().lines[0].rate.clone().unwrap();
        assert_eq!(carried.exchange_version, 8);
    }

    #[test]
    fn newest_own_discount_of_each_kind_applies() {
        let mut book = book(vec![of("p", tool("*"), 0)]);
        let commitment =
            |factor: &str| DiscountKind::Commitment(CommitmentDiscount { factor: exact(factor) });
        let mut add = |id: &str, tenant: TenantId, valid_from, kind| {
            let id = DiscountId::new(id).unwrap();
            let valid_from = TimestampMs(valid_from);
            book.add_discount(Arc::new(Discount {
                id,
                tenant,
                kind,
                valid_from,
                version: 3,
                provider: String::new(),
                validity: Default::default(),
            }));
        };
        add("old", acme(), 0, commitment("0.9"));
        add("new", acme(), 50, commitment("0.5"));
        add("not-yet", acme(), 101, commitment("0.1"));
        add("shared", TenantId::system(), 60, commitment("0.2"));
        add("cached", TenantId::system(), 0, DiscountKind::Cache(cache("0.5", "0.9")));
        let discounts = quote(&book, NOW, true).unwrap().discounts;
        let id = discounts.commitment.map(|taken| taken.id.to_string());
        assert_eq!(id.as_deref(), Some("new"));
        assert_eq!(discounts.cache.map(|taken| taken.id.to_string()).as_deref(), Some("cached"));
        assert_eq!(discounts.volume, None);
    }

    #[test]
    fn quote_omits_finished_tiers() {
        let tier = |tier_from| PriceLine { tier_from, ..line(Meter::Call, "1") };
        let book = book(vec![entry("p", tool("*"), &[tier(0), tier(5), tier(9)])]);
        let used_before = &Amounts::default().with(Meter::Call, 5);
        let request = QuoteRequest {
            tenant: &acme(),
            tool: "t",
            used_before: &(*used_before).into(),
            raised: &Amounts::default(),
            at: NOW,
            hard: true,
            budget: true,
        };
        let steps = book.quote(&request).unwrap().lines[0].rate.clone().unwrap().steps;
        assert_eq!(steps.iter().map(|step| step.from).collect::<Vec<_>>(), [5, 9]);
    }
}
