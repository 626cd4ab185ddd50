//! A naive ledger. It keeps every change, and computes each call from all of them.

use std::collections::BTreeMap;

use jiff::civil::Date;
use rust_decimal::Decimal;

use super::site::{MODEL, OUTPUT_TOKENS};

/// A day, and the number of a step of the test. Step 0 is midnight.
pub type Moment = (Date, u64);

#[derive(Clone, Debug)]
pub struct Terms {
    /// The price of a unit, an exchange rate, or the factor of a discount.
    pub value: Decimal,
    /// The price of a call after so many in a month.
    pub tier: Option<(usize, Decimal)>,
    pub is_in_euros: bool,
}

#[derive(Clone, Debug)]
struct Version {
    from: Moment,
    until: Option<Moment>,
    terms: Terms,
}

#[derive(Default, Debug)]
pub struct History(Vec<Version>);

impl History {
    pub fn set(&mut self, from: Moment, until: Option<Moment>, terms: Terms) {
        let is_dated = |from: Moment| from.1 == 0;
        if !is_dated(from) {
            self.end(from);
        }
        // A new date corrects what was set later without one.
        let keeps_later = until.is_some() || self.0.iter().any(|old| old.from == from);
        self.0.retain(|old| old.from != from && (old.from < from || is_dated(old.from) || keeps_later));
        self.0.push(Version { from, until, terms });
    }

    /// Ends all that has begun.
    pub fn end(&mut self, now: Moment) {
        for old in self.0.iter_mut().filter(|old| old.from < now) {
            old.until = Some(old.until.map_or(now, |until| until.min(now)));
        }
    }

    pub fn withdraw_after(&mut self, now: Moment) {
        self.0.retain(|old| old.from < now);
    }

    pub fn has_begun_entirely(&self, now: Moment) -> bool {
        self.0.iter().all(|old| old.from < now)
    }

    pub fn at(&self, at: Moment) -> Option<&Terms> {
        let valid = self.0.iter().filter(|one| one.from <= at && one.until.is_none_or(|until| at < until));
        valid.max_by_key(|one| one.from).map(|one| &one.terms)
    }
}

pub struct Call {
    pub at: Moment,
    pub person: &'static str,
    pub item: &'static str,
    pub cost_center: String,
    pub is_refunded: bool,
}

/// USD by month and cost center, without zeros.
pub type Totals = BTreeMap<(String, String), Decimal>;

pub fn month(day: Date) -> String {
    day.strftime("%Y-%m").to_string()
}

pub fn add(totals: &mut Totals, key: (String, String), amount: Decimal) {
    *totals.entry(key).or_default() += amount;
    totals.retain(|_, sum| !sum.is_zero());
}

#[derive(Default)]
pub struct Ledger {
    /// By item for prices that somebody set, and otherwise `imported`, `EUR`, `general` or `provider`.
    pub histories: BTreeMap<&'static str, History>,
    pub calls: Vec<Call>,
}

impl Ledger {
    fn terms(&self, name: &str, at: Moment) -> Option<&Terms> {
        self.histories.get(name)?.at(at)
    }

    pub fn cost(&self, call: &Call) -> Decimal {
        let (at, is_model) = (call.at, call.item == MODEL);
        let price = self.terms(call.item, at).or(self.terms("imported", at).filter(|_| is_model));
        let Some(price) = price.filter(|_| !call.is_refunded) else { return Decimal::ZERO };
        let earlier = self.calls.iter().filter(|other| other.item == call.item && other.at < at);
        let used = earlier.filter(|other| month(other.at.0) == month(at.0)).count();
        let unit = price.tier.filter(|(from, _)| used >= *from).map_or(price.value, |(_, price)| price);
        let discount = self.terms("provider", at).filter(|_| is_model).or(self.terms("general", at));
        let factors = discount.into_iter().chain(self.terms("EUR", at).filter(|_| price.is_in_euros));
        factors
            .fold(unit * Decimal::from(if is_model { OUTPUT_TOKENS } else { 1 }), |cost, by| cost * by.value)
    }

    pub fn totals(&self) -> Totals {
        let mut totals = Totals::new();
        for call in &self.calls {
            add(&mut totals, (month(call.at.0), call.cost_center.clone()), self.cost(call));
        }
        totals
    }
}
