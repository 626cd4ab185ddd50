//! One entry of the price book, and the checks of its validity.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::ids::{PriceId, TenantId};
use crate::limits;
use crate::limits::{NAME_BYTES_MAX, PRICE_LINES_MAX, PRICE_MAX, PRICE_UNIT_MAX, TIERS_MAX, UNITS_MAX};
use crate::lookup::Lifetime;
use crate::model::{Glob, KindGroup, KindInfo, ReplayImpact};
use crate::money::Exact;
use crate::price::validation::{check_end, check_text, ensure};
use crate::price::{Currency, Meter, PriceVariant, Problem, TokenLimits, ValidationError, Validity};
use crate::records::{CountBound, LINE_BYTES, Record, sum, texts};
use crate::time::TimestampMs;

/// The model or the tools that a price is for.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum PriceSubject {
    /// One model, as a metering names it.
    Model { provider: String, model: String },
    /// The tools whose exposed names match a pattern.
    Tool(Glob),
}

/// The price of one meter's units from one tier on.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct PriceLine {
    pub meter: Meter,
    /// The number of this meter's units that the tenant has used this month under the price, after which the line
    /// applies. The first line has 0.
    pub tier_from: u64,
    /// How many units the price is for: 1,000,000 tokens, 1,000 milliseconds.
    pub unit: u64,
    /// In the entry's currency, above zero.
    pub price: Exact,
}

/// A price entry. From `valid_from` on it replaces the tenant's older entries for the same subject as a whole.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct PriceEntry {
    pub id: PriceId,
    /// The tenant whose calls it prices. Prices of `system` are for tenants without a price of their own.
    pub tenant: TenantId,
    pub subject: PriceSubject,
    pub currency: Currency,
    pub valid_from: TimestampMs,
    pub validity: Validity,
    /// It comes from a price map. See [`Self::is_imported`].
    pub imported: bool,
    /// Set by `apply`.
    pub version: u64,
    /// The lines of one meter are in ascending order of tiers, and all have the same unit.
    pub lines: Vec<PriceLine>,
    /// Meters that cost nothing. They are listed, because a price of zero is more likely a mistake.
    pub free: Vec<Meter>,
    pub variants: Vec<PriceVariant>,
    pub token_limits: TokenLimits,
}

/// The id of the price with which every cluster begins.
pub const FREE_CALLS: &str = "free-calls";

impl PriceEntry {
    /// Whether this is the initial price of free calls, which no administrator has set. It exists so that the built-in
    /// roles' limits on cost do not refuse tools without a price. An entry of that id with lines, or with a later
    /// `valid_from`, was set by an administrator: a price that is set without a time is valid from that moment on.
    pub(crate) fn is_presumed(&self) -> bool {
        self.tenant.is_system()
            && self.id.as_str().split('@').next() == Some(FREE_CALLS)
            && self.valid_from == TimestampMs(0)
            && self.lines.is_empty()
    }

    /// Whether it yields to prices that somebody set. Before release 36 an import left no mark, but gave each price
    /// the name of its model and a unit of 1.
    pub fn is_imported(&self) -> bool {
        let PriceSubject::Model { provider, model } = &self.subject else { return false };
        let has_name = || {
            let rest = self.id.as_str().strip_prefix(provider.as_str()).and_then(|id| id.strip_prefix('/'));
            rest.and_then(|rest| rest.strip_prefix(model.as_str()))
                .is_some_and(|rest| rest.is_empty() || rest.starts_with('@'))
        };
        let is_plain = || self.lines.iter().all(|line| line.unit == 1 && line.tier_from == 0);
        self.imported
            || (self.validity.is_dated.is_none()
                && self.currency == Currency::USD
                && self.free.is_empty()
                && has_name()
                && is_plain())
    }

    pub(super) fn terms(&self) -> impl PartialEq {
        (&self.subject, self.currency, &self.lines, &self.free, &self.variants, self.token_limits)
    }

    pub(super) fn series_name(&self) -> String {
        series_name(&self.subject)
    }

    pub fn has_tiers(&self) -> bool {
        self.lines.iter().any(|line| line.tier_from > 0)
    }

    /// Checks the entry. `has_rate` returns whether a currency other than USD has an exchange rate.
    /// Errors: the first validation error, with its field.
    pub fn validate(&self, has_rate: impl Fn(Currency) -> bool) -> Result<(), ValidationError> {
        if let PriceSubject::Model { provider, model } = &self.subject {
            check_text("subject.provider", provider, NAME_BYTES_MAX)?;
            check_text("subject.model", model, NAME_BYTES_MAX)?;
        }
        check_end(self.valid_from, self.validity)?;
        let currency = self.currency;
        let known = currency == Currency::USD || has_rate(currency);
        ensure(known, || "currency".to_owned(), Problem::UnknownCurrency { currency })?;
        let count = self.lines.len().saturating_add(self.free.len());
        ensure(count > 0, || "lines".to_owned(), Problem::Empty)?;
        let many = Problem::TooMany { count, max: PRICE_LINES_MAX };
        ensure(count <= PRICE_LINES_MAX, || "lines".to_owned(), many)?;
        let mut last_of: BTreeMap<Meter, (&PriceLine, usize)> = BTreeMap::new();
        for (position, line) in self.lines.iter().enumerate() {
            let before = last_of.get(&line.meter).copied();
            check_line(line, before.map(|(line, _)| line), &|field| format!("lines[{position}].{field}"))?;
            let tiers = before.map_or(1, |(_, tiers)| tiers + 1);
            let many = Problem::TooMany { count: tiers, max: TIERS_MAX };
            ensure(tiers <= TIERS_MAX, || "lines".to_owned(), many)?;
            last_of.insert(line.meter, (line, tiers));
        }
        for (position, meter) in self.free.iter().enumerate() {
            let again = self.free.iter().take(position).any(|other| other == meter);
            let doubled = Problem::Doubled { meter: *meter };
            ensure(!again && !last_of.contains_key(meter), || format!("free[{position}]"), doubled)?;
        }
        self.validate_variants()
    }

    /// Whether the entry needs the feature level of model APIs.
    pub fn needs_models_level(&self) -> bool {
        !self.variants.is_empty()
            || self.token_limits != TokenLimits::default()
            || self.meters().any(Meter::needs_models_level)
    }

    /// Returns the meters that it names, also in variants. They may repeat.
    pub fn meters(&self) -> impl Iterator<Item = Meter> {
        let lines = self.lines.iter().chain(self.variants.iter().flat_map(|variant| &variant.lines));
        lines.map(|line| line.meter).chain(self.free.iter().copied())
    }

    /// Checks that no other entry of the tenant is valid for the same subject from the same time.
    /// Errors: `Overlap`.
    pub fn check_overlap<'a>(
        &self,
        others: impl IntoIterator<Item = &'a Self>,
    ) -> Result<(), ValidationError> {
        let overlaps = |other: &&Self| {
            other.id != self.id
                && other.valid_from == self.valid_from
                && other.tenant == self.tenant
                && other.subject == self.subject
        };
        let Some(other) = others.into_iter().find(overlaps) else { return Ok(()) };
        Err(ValidationError::new("valid_from", Problem::Overlap { other: other.id.clone() }))
    }

    /// Whether the entry has a price for `meter`, or lists it as free.
    pub fn prices(&self, meter: Meter) -> bool {
        self.free.contains(&meter) || self.lines.iter().any(|line| line.meter == meter)
    }
}

pub(super) fn check_line(
    line: &PriceLine,
    before: Option<&PriceLine>,
    path: &impl Fn(&str) -> String,
) -> Result<(), ValidationError> {
    let meter = line.meter;
    match before {
        None => ensure(line.tier_from == 0, || path("tier_from"), Problem::TierGap { meter })?,
        Some(before) => {
            let doubled = before.tier_from == line.tier_from;
            ensure(!doubled, || path("meter"), Problem::Doubled { meter })?;
            ensure(before.tier_from < line.tier_from, || path("tier_from"), Problem::TierOutOfOrder)?;
            ensure(before.unit == line.unit, || path("unit"), Problem::UnitDiffers { meter })?;
        }
    }
    ensure(line.tier_from <= UNITS_MAX, || path("tier_from"), Problem::TooLarge { max: UNITS_MAX })?;
    ensure(line.unit > 0, || path("unit"), Problem::Zero)?;
    ensure(line.unit <= PRICE_UNIT_MAX, || path("unit"), Problem::TooLarge { max: PRICE_UNIT_MAX })?;
    ensure(!line.price.is_zero(), || path("price"), Problem::ZeroPrice)?;
    ensure(line.price <= PRICE_MAX.into(), || path("price"), Problem::TooLarge { max: PRICE_MAX })
}

impl Record for Arc<PriceEntry> {
    const INFO: KindInfo = KindInfo::new("price", "price")
        .summary("What the calls of a model or a tool cost.")
        .listed(KindGroup::Costs, 20)
        .columns("subject lines currency valid_from")
        .presets("subject=tools")
        .impact(ReplayImpact::None);
    const BOUND: CountBound = (limits::prices_per_tenant_max, "prices in one tenant");

    fn size_bytes(&self) -> usize {
        let subject = match &self.subject {
            PriceSubject::Model { provider, model } => texts([provider, model]),
            PriceSubject::Tool(tools) => texts([tools.as_str()]),
        };
        let lines = self.lines.len().saturating_add(self.free.len()).saturating_mul(LINE_BYTES);
        let variants: usize = self
            .variants
            .iter()
            .map(|variant| texts(variant.service.names()) + (variant.lines.len() + 1) * LINE_BYTES)
            .sum();
        sum([texts([self.tenant.as_str(), self.id.as_str()]), subject, lines, variants])
    }

    fn lifetime(&self) -> Option<Lifetime> {
        Some(Lifetime::UntilSuperseded {
            subject: series_name(&self.subject),
            valid_from: self.valid_from,
            kept_from_level: limits::release_24::KEPT_PRICES,
        })
    }
}

/// Returns a text that differs for different subjects.
pub fn series_name(subject: &PriceSubject) -> String {
    match subject {
        PriceSubject::Tool(tools) => format!("tools {}", tools.as_str()),
        PriceSubject::Model { provider, model } => format!("model {} {provider} {model}", provider.len()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::price::samples::{entry, line, tool};

    #[track_caller]
    fn refused(entry: &PriceEntry, field: &str, problem: Problem) {
        assert_eq!(entry.validate(|_| false), Err(ValidationError::new(field, problem)));
    }

    fn with(lines: Vec<PriceLine>) -> PriceEntry {
        PriceEntry { lines, ..entry("p", tool("*"), &[]) }
    }

    fn tiers(starts: impl IntoIterator<Item = u64>) -> Vec<PriceLine> {
        starts.into_iter().map(|tier_from| PriceLine { tier_from, ..line(Meter::Output, "1") }).collect()
    }

    #[test]
    fn invalid_price_lines_are_reported_by_path() {
        let meter = Meter::Output;
        assert_eq!(with(tiers([0, 5, 9])).validate(|_| false), Ok(()));
        refused(&with(tiers([1])), "lines[0].tier_from", Problem::TierGap { meter });
        refused(&with(tiers([0, 5, 5])), "lines[2].meter", Problem::Doubled { meter });
        refused(&with(tiers([0, 5, 4])), "lines[2].tier_from", Problem::TierOutOfOrder);
        refused(&with(vec![]), "lines", Problem::Empty);
        refused(&with(vec![line(meter, "0.000")]), "lines[0].price", Problem::ZeroPrice);
        let mut mixed = tiers([0, 5]);
        mixed[1].unit = 7;
        refused(&with(mixed), "lines[1].unit", Problem::UnitDiffers { meter });
        refused(&with(vec![PriceLine { unit: 0, ..line(meter, "1") }]), "lines[0].unit", Problem::Zero);
    }

    #[test]
    fn free_meter_is_listed_once_and_not_priced() {
        let meter = Meter::Output;
        let free = |free: &[Meter]| PriceEntry { free: free.to_vec(), ..with(tiers([0])) };
        assert_eq!(free(&[Meter::Call, Meter::Byte]).validate(|_| false), Ok(()));
        refused(&free(&[Meter::Call, meter]), "free[1]", Problem::Doubled { meter });
        refused(&free(&[Meter::Call, Meter::Call]), "free[1]", Problem::Doubled { meter: Meter::Call });
        assert!(free(&[Meter::Call]).prices(Meter::Call) && !free(&[]).prices(Meter::Call));
        assert!(free(&[]).prices(meter));
    }

    #[test]
    fn currency_and_model_are_checked() {
        let currency = Currency::parse("EUR").unwrap();
        let in_eur = PriceEntry { currency, ..with(tiers([0])) };
        refused(&in_eur, "currency", Problem::UnknownCurrency { currency });
        assert_eq!(in_eur.validate(|asked| asked == currency), Ok(()));
        let model = |model: &str| {
            let subject = PriceSubject::Model { provider: "p".to_owned(), model: model.to_owned() };
            PriceEntry { subject, ..with(tiers([0])) }
        };
        refused(&model(""), "subject.model", Problem::Empty);
        refused(&model("a\n"), "subject.model", Problem::Control);
        let max = NAME_BYTES_MAX;
        assert_eq!(model(&"x".repeat(max)).validate(|_| false), Ok(()));
        refused(&model(&"x".repeat(max + 1)), "subject.model", Problem::TooLong { len: max + 1, max });
    }

    #[test]
    fn entries_with_equal_start_and_subject_overlap() {
        let (one, two) = (entry("one", tool("a*"), &[]), entry("two", tool("a*"), &[]));
        let overlap = ValidationError::new("valid_from", Problem::Overlap { other: one.id.clone() });
        assert_eq!(two.check_overlap([&one]), Err(overlap));
        assert_eq!(two.check_overlap([&two]), Ok(()), "an entry replaces itself");
        let later = PriceEntry { valid_from: TimestampMs(9), ..one.clone() };
        let other_tenant = PriceEntry { tenant: TenantId::system(), ..one.clone() };
        let other_subject = PriceEntry { subject: tool("b*"), ..one };
        assert_eq!(two.check_overlap([&later, &other_tenant, &other_subject]), Ok(()));
    }

    #[test]
    fn price_lines_max() {
        let max = PRICE_LINES_MAX;
        let lines = |count: usize| {
            let all = Meter::ALL.into_iter().flat_map(|meter| {
                (0..TIERS_MAX as u64).map(move |tier_from| PriceLine { tier_from, ..line(meter, "1") })
            });
            with(all.take(count).collect())
        };
        assert_eq!(lines(max).validate(|_| false), Ok(()));
        refused(&lines(max + 1), "lines", Problem::TooMany { count: max + 1, max });
    }

    #[test]
    fn tiers_max() {
        let max = TIERS_MAX;
        assert_eq!(with(tiers(0..max as u64)).validate(|_| false), Ok(()));
        let many = Problem::TooMany { count: max + 1, max };
        refused(&with(tiers(0..=max as u64)), "lines", many);
    }

    #[test]
    fn price_unit_max_price_max_and_units_max() {
        let one = |unit, price: &str, tier_from| {
            let mut lines = tiers([0, tier_from]);
            lines[1].price = Exact::parse(price).unwrap();
            lines.iter_mut().for_each(|line| line.unit = unit);
            with(lines)
        };
        assert_eq!(one(PRICE_UNIT_MAX, "1000000000", UNITS_MAX).validate(|_| false), Ok(()));
        let max = PRICE_UNIT_MAX;
        refused(&one(max + 1, "1", 1), "lines[0].unit", Problem::TooLarge { max });
        refused(&one(1, "1000000000.000001", 1), "lines[1].price", Problem::TooLarge { max: PRICE_MAX });
        let over = Problem::TooLarge { max: UNITS_MAX };
        refused(&one(1, "1", UNITS_MAX + 1), "lines[1].tier_from", over);
    }
}
