//! Exchange rates, which apply to all tenants.

use crate::apply::authority::Required;
use crate::apply::change::Change;
use crate::apply::json::Object;
use crate::apply::records::{CountBound, Key, Kind, WriteMode, texts};
use crate::apply::validate::Check;
use crate::ids::TenantId;
use crate::limits;
use crate::lookup::Lifetime;
use crate::model::{KindGroup, KindInfo, Permission, ReplayImpact};
use crate::outcome::Rejection;
use crate::price::{Currency, ExchangeRate};
use crate::row::RowKey;
use crate::state::State;
use crate::time::TimestampMs;

static SYSTEM: std::sync::LazyLock<TenantId> = std::sync::LazyLock::new(TenantId::system);

impl Key for (Currency, TimestampMs) {
    fn tenant(&self) -> Option<&TenantId> {
        None
    }

    fn name(&self) -> String {
        format!("{}/{}", self.0, self.1.0)
    }

    fn parse(_tenant: &TenantId, name: &str) -> Option<Self> {
        let (currency, valid_from) = name.split_once('/')?;
        Some((Currency::parse(currency).ok()?, TimestampMs(valid_from.parse().ok()?)))
    }

    fn id(&self) -> String {
        self.0.to_string()
    }

    fn missing(&self) -> String {
        format!("{} from {}", self.0, self.1.0)
    }

    fn row(&self, table: RowKey) -> RowKey {
        table.text(self.0.to_string()).number(self.1.0)
    }
}

impl Kind for ExchangeRate {
    const INFO: KindInfo = KindInfo::new("exchange_rate", "exchange rate")
        .summary("Converts other currencies to USD. Rates belong to the tenant system.")
        .listed(KindGroup::Costs, 50)
        .columns("usd_per_unit valid_from")
        .impact(ReplayImpact::None);
    const TITLE: &'static str = "exchange rate";
    const PERMISSION: Permission = Permission::GlobalAdmin;
    const BOUND: CountBound = (limits::rates_max, "exchange rates");

    type Options = ();

    fn key(&self) -> (Currency, TimestampMs) {
        (self.currency, self.valid_from)
    }

    fn tenant(&self) -> &TenantId {
        &SYSTEM
    }

    fn size_bytes(&self) -> usize {
        texts([self.currency.to_string(), self.usd_per_unit.to_string()])
    }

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
        Ok(Self { version: change.log_index, ..self.clone() })
    }

    /// The last rate of a currency stays while a price uses it.
    fn check_unused(&self, state: &State) -> Check {
        if state.rates_of(self.currency).nth(1).is_some() {
            return Ok(());
        }
        match state.prices.values().find(|price| price.value.currency == self.currency) {
            None => Ok(()),
            Some(price) => Err(Rejection::InUse {
                kind: "exchange rate".to_owned(),
                id: self.currency.to_string(),
                by: format!("price {} of {}", price.value.id, price.value.tenant),
            }),
        }
    }

    fn lifetime(&self) -> Option<Lifetime> {
        Some(Lifetime::UntilSuperseded {
            subject: self.currency.to_string(),
            valid_from: self.valid_from,
            is_kept: false,
        })
    }

    fn announce(change: &mut Change<'_>, _tenant: &TenantId) {
        change.policy_changed(None);
    }
}

impl State {
    pub(super) fn rates_of(&self, currency: Currency) -> impl Iterator<Item = &ExchangeRate> {
        let all = (currency, TimestampMs(0))..=(currency, TimestampMs(u64::MAX));
        self.rates.range(all).map(|(_, rate)| &rate.value)
    }
}
