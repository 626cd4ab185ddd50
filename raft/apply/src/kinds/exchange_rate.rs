//! Exchange rates, which apply to all tenants.

use only1mcp_domain::ids::TenantId;
use only1mcp_domain::limits;
use only1mcp_domain::model::Permission;
use only1mcp_domain::outcome::Rejection;
use only1mcp_domain::price::{Currency, ExchangeRate};
use only1mcp_domain::state::State;
use only1mcp_domain::time::TimestampMs;

use crate::authority::Required;
use crate::change::Change;
use crate::json::Object;
use crate::records::{Kind, WriteMode, displaced_by, sweep_one};
use crate::validate::Check;

impl Kind for ExchangeRate {
    const TITLE: &'static str = "exchange rate";
    const PERMISSION: Permission = Permission::GlobalAdmin;

    type Options = ();

    fn describe(&self, _level: u32) -> String {
        Object::new()
            .text("currency", self.currency.to_string())
            .text("usd_per_unit", self.usd_per_unit.to_string())
            .number("valid_from_ms", self.valid_from.0)
            .number("version", self.version)
            .bounded()
    }

    fn needed_to_put(&self, _state: &State, _must: WriteMode) -> Required {
        Required::operator()
    }

    fn needed_to_create(_tenant: &TenantId) -> Required {
        Required::operator()
    }

    fn needed_to_delete(_tenant: &TenantId) -> Required {
        Required::operator()
    }

    fn check_place(&self, _state: &State, (): &()) -> Check {
        Ok(())
    }

    fn check(&self, _state: &State, _old: Option<&Self>, (): &()) -> Check {
        Ok(self.validate()?)
    }

    fn accept(&self, change: &mut Change<'_>, _old: Option<&Self>, (): &()) -> Result<Self, Rejection> {
        if let Some(key) = displaced_by(change.state, self, limits::rates_max(change.state.feature_level())) {
            sweep_one::<Self>(change, &key);
        }
        Ok(Self { version: change.log_index, ..self.clone() })
    }

    /// The last rate of a currency stays while a price uses it.
    fn check_unused(&self, state: &State) -> Check {
        if rates_of(state, self.currency).nth(1).is_some() {
            return Ok(());
        }
        let is_past = |price| state.feature_level() >= limits::RELEASE_36 && state.is_past(price);
        match state
            .prices
            .values()
            .find(|price| price.value.currency == self.currency && !is_past(&price.value))
        {
            None => Ok(()),
            Some(price) => Err(Rejection::InUse {
                kind: "exchange rate".to_owned(),
                id: self.currency.to_string(),
                by: format!("price {} of {}", price.value.id, price.value.tenant),
            }),
        }
    }

    fn announce(change: &mut Change<'_>, _tenant: &TenantId) {
        change.policy_changed(None);
    }
}

pub(super) fn rates_of(state: &State, currency: Currency) -> impl Iterator<Item = &ExchangeRate> {
    let all = (currency, TimestampMs(0))..=(currency, TimestampMs(u64::MAX));
    state.rates.range(all).map(|(_, rate)| &rate.value)
}
