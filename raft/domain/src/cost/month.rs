//! The monthly usage of each meter by each tenant. Price tiers and volume discounts depend on it.
//!
//! Since release 36 it is counted by *scope*: for the tenant, for each provider, and for the subject of each price. A
//! month that began below that level has only the empty scope, which then stands for all of them.

use imbl::OrdMap;

use crate::cost::Cost;
use crate::ids::{PriceId, TenantId};
use crate::price::{Amounts, Dated as _, Meter};
use crate::state::State;
use crate::time::TimestampMs;

/// The tenant, the beginning of the month in UTC, and the scope.
pub type UsageKey = (TenantId, TimestampMs, String);

/// Part of [`crate::State`].
#[derive(Clone, PartialEq, Debug, Default)]
pub struct MonthUsage(pub OrdMap<UsageKey, Amounts>);

/// What a tenant had used in a month before a call.
#[derive(Clone, Debug, Default)]
pub struct UsedBefore {
    pub all: Amounts,
    /// `None` if the month has no scopes.
    scopes: Option<(MonthUsage, TenantId, TimestampMs)>,
}

/// How many months are kept. Two, because a call that began before midnight may end after it.
const MONTHS_MAX: usize = 2;
const TENANT_SCOPE: &str = "all";

pub(crate) fn provider_scope(provider: &str) -> String {
    format!("provider {provider}")
}

impl From<Amounts> for UsedBefore {
    fn from(all: Amounts) -> Self {
        Self { all, scopes: None }
    }
}

impl UsedBefore {
    pub(crate) fn within(&self, scope: String) -> Amounts {
        let Some((usage, tenant, month)) = &self.scopes else { return self.all };
        usage.0.get(&(tenant.clone(), *month, scope)).copied().unwrap_or_default()
    }
}

impl MonthUsage {
    /// Returns what `tenant` used in the month that begins at `month`.
    pub fn of(&self, tenant: &TenantId, month: TimestampMs) -> UsedBefore {
        let get = |scope: &str| self.0.get(&(tenant.clone(), month, scope.to_owned())).copied();
        match get(TENANT_SCOPE) {
            Some(all) => UsedBefore { all, scopes: Some((self.clone(), tenant.clone(), month)) },
            None => get("").unwrap_or_default().into(),
        }
    }

    pub fn has_scopes(&self, tenant: &TenantId, month: TimestampMs) -> bool {
        !self.0.contains_key(&(tenant.clone(), month, String::new()))
    }

    /// Adds `used`. Returns the keys of the month that is forgotten for it, if any. Usage of a month older than those that
    /// are kept is not counted: calls that depend on it were quoted long ago.
    pub fn add(&mut self, key: UsageKey, used: &Amounts) -> Vec<UsageKey> {
        let mut sum = self.0.get(&key).copied().unwrap_or_default();
        for (meter, units) in used.iter() {
            sum.set(meter, sum.get(meter).unwrap_or(0).saturating_add(units));
        }
        let tenant = key.0.clone();
        if self.0.insert(key, sum).is_some() {
            return Vec::new();
        }
        let keys_from = |month: TimestampMs| {
            let later = self.0.range((tenant.clone(), month, String::new())..);
            later.map(|(key, _)| key).take_while(|key| key.0 == tenant)
        };
        let month_from = |month: TimestampMs| keys_from(month).next().map(|key| key.1);
        let months: Vec<TimestampMs> = std::iter::successors(month_from(TimestampMs(0)), |month| {
            month_from(TimestampMs(month.0.checked_add(1)?))
        })
        .collect();
        let Some(&oldest) = months.first().filter(|_| months.len() > MONTHS_MAX) else { return Vec::new() };
        let forgotten: Vec<UsageKey> = keys_from(oldest).take_while(|key| key.1 == oldest).cloned().collect();
        for key in &forgotten {
            self.0.remove(key);
        }
        forgotten
    }
}

impl State {
    /// Returns what a call adds to each scope. `prices` has the id and version of each meter's price.
    pub fn usage_by_scope<'a>(
        &self,
        tenant: &TenantId,
        cost: &Cost,
        prices: impl Iterator<Item = (Meter, &'a PriceId, u64)>,
    ) -> Vec<(String, Amounts)> {
        let used = cost.usage();
        let mut by_price: Vec<((&PriceId, u64), Amounts)> = Vec::new();
        for (meter, id, version) in prices {
            let units = used.get(meter).unwrap_or(0);
            match by_price.iter_mut().find(|(price, _)| *price == (id, version)) {
                Some((_, amounts)) => amounts.set(meter, units),
                None => by_price.push(((id, version), Amounts::default().with(meter, units))),
            }
        }
        let subjects = by_price.into_iter().filter_map(|((id, version), amounts)| {
            // The version may have been replaced during the call.
            let newest = || {
                [tenant.clone(), TenantId::system()]
                    .into_iter()
                    .find_map(|owner| self.prices.get(&(owner, id.clone())))
            };
            Some((self.price_version(tenant, id, version).or_else(newest)?.value.series(), amounts))
        });
        [(TENANT_SCOPE.to_owned(), used), (provider_scope(cost.billed_by()), used)]
            .into_iter()
            .chain(subjects)
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn two_months_of_each_tenant_are_kept() {
        let (a, b) = (TenantId::new("a").unwrap(), TenantId::new("b").unwrap());
        let mut usage = MonthUsage::default();
        let five = Amounts::default().with(Meter::Output, 5);
        let key =
            |tenant: &TenantId, month, scope: &str| (tenant.clone(), TimestampMs(month), scope.to_owned());
        assert_eq!(usage.add(key(&b, 1, ""), &five), []);
        for (month, scope) in [(10, TENANT_SCOPE), (10, TENANT_SCOPE), (10, "other"), (20, "")] {
            assert_eq!(usage.add(key(&a, month, scope), &five), []);
        }
        assert_eq!(usage.of(&a, TimestampMs(10)).all.get(Meter::Output), Some(10));
        assert_eq!(usage.of(&a, TimestampMs(10)).within("other".to_owned()), five);
        assert_eq!(usage.of(&a, TimestampMs(20)).within("other".to_owned()), five, "a month without scopes");
        assert_eq!(usage.add(key(&a, 30, ""), &five), [key(&a, 10, TENANT_SCOPE), key(&a, 10, "other")]);
        assert_eq!(usage.of(&a, TimestampMs(10)).all, Amounts::default());
        // Late usage of a forgotten month is not kept either.
        assert_eq!(usage.add(key(&a, 10, ""), &five), [key(&a, 10, "")]);
        assert_eq!(usage.of(&b, TimestampMs(1)).all, five);
    }
}
