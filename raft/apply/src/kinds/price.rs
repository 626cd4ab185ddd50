//! Prices of calls. A change makes a new version that counts from its entry on. Calls in progress keep the version at
//! which they were held.

use std::sync::Arc;

use only1mcp_domain::ids::{PriceId, TenantId};
use only1mcp_domain::limits;
use only1mcp_domain::model::{Glob, Permission};
use only1mcp_domain::outcome::Rejection;
use only1mcp_domain::price::{
    Currency, Dated as _, FREE_CALLS, Meter, PriceEntry, PriceLine, PriceSubject, Validity, series_name,
};
use only1mcp_domain::records::Record as _;
use only1mcp_domain::state::State;
use only1mcp_domain::time::TimestampMs;

use crate::audit::Report;
use crate::change::Change;
use crate::json::Object;
use crate::kinds::exchange_rate::rates_of;
use crate::kinds::price_history;
use crate::records::{Kind, displaced_by, sweep_one};
use crate::validate::Check;

/// Returns the price with which every cluster begins: a call is free unless another price covers it. The built-in
/// developer role has a hard limit on cost, which refuses calls without a price. Without this record every call of a
/// developer would be refused until all tools had prices. It counts only for such limits of roles, grants and tenants;
/// a budget in money still refuses calls without a price. It can be deleted like any other price, and then tools
/// without a price are refused everywhere.
pub(crate) fn free_calls(version: u64) -> Option<PriceEntry> {
    Some(PriceEntry {
        id: PriceId::new(FREE_CALLS).ok()?,
        tenant: TenantId::system(),
        subject: PriceSubject::Tool(Glob::new("*").ok()?),
        currency: Currency::USD,
        valid_from: TimestampMs(0),
        validity: Validity::default(),
        imported: false,
        version,
        lines: Vec::new(),
        free: vec![Meter::Call],
        variants: Vec::new(),
        token_limits: Default::default(),
    })
}

impl Kind for Arc<PriceEntry> {
    const PERMISSION: Permission = Permission::CostBudgetSet;

    type Options = ();

    fn describe(&self, _level: u32) -> String {
        let object = match &self.subject {
            PriceSubject::Tool(tools) => Object::new().text("tools", tools.as_str()),
            PriceSubject::Model { provider, model } => {
                Object::new().text("provider", provider).text("model", model)
            }
        };
        let line = |line: &PriceLine| {
            let PriceLine { meter, tier_from, unit, price } = line;
            format!("{meter} from {tier_from}: {price} for {unit}")
        };
        let object = Object::new()
            .text("id", &self.id)
            .object("subject", object)
            .text("currency", self.currency.to_string())
            .number("valid_from_ms", self.valid_from.0)
            .number("version", self.version)
            .texts("lines", self.lines.iter().map(line))
            .texts("free", self.free.iter().map(|meter| meter.code()))
            .some_texts("variants", self.variants.iter().map(ToString::to_string));
        let object = price_history::with_end(object, self.validity);
        let object = if self.imported { object.flag("imported", true) } else { object };
        let token_limits =
            [("context_tokens", self.token_limits.context), ("output_tokens_max", self.token_limits.output)];
        let known = token_limits.into_iter().filter(|(_, tokens)| *tokens > 0);
        known.fold(object, |object, (name, tokens)| object.number(name, tokens)).bounded()
    }

    fn since_level(&self) -> u32 {
        match () {
            () if self.meters().any(Meter::needs_level_37) => limits::FEATURE_LEVEL_DEFAULTS,
            () if self.imported || self.validity != Validity::default() => limits::RELEASE_36,
            () if self.needs_models_level() => limits::release_35::MODELS,
            () => Self::SINCE_LEVEL,
        }
    }

    fn check(&self, state: &State, _old: Option<&Self>, (): &()) -> Check {
        self.validate(|currency| rates_of(state, currency).next().is_some())?;
        let series = (Self::NAME.to_owned(), self.tenant.clone(), series_name(&self.subject));
        let later = state.lookup.lifetimes.valid_from(&series, self.valid_from);
        let simultaneous = later
            .take_while(|(from, _)| *from == self.valid_from)
            .filter_map(|(_, id)| state.prices.get(&(self.tenant.clone(), PriceId::new(id).ok()?)));
        let has_ranks = state.feature_level() >= limits::RELEASE_36;
        let is_rival =
            |other: &&Self| !has_ranks || (!other.is_retained() && other.is_imported() == self.is_imported());
        Ok(self.check_overlap(simultaneous.map(|other| &other.value).filter(is_rival).map(Arc::as_ref))?)
    }

    fn accept(&self, change: &mut Change<'_>, _old: Option<&Self>, (): &()) -> Result<Self, Rejection> {
        let count_max = limits::prices_per_tenant_max(change.state.feature_level());
        if let Some(key) = displaced_by(change.state, self, count_max) {
            sweep_one::<Self>(change, &key);
        }
        let stored = price_history::insert(change, self, |old| old.is_imported() == self.is_imported());
        Self::check_bound(change.state, change.state.count_of::<Self>(&self.tenant))?;
        Ok(Arc::new(PriceEntry { version: change.log_index, ..PriceEntry::clone(&stored) }))
    }

    fn after_delete(&self, change: &mut Change<'_>, report: Report) -> Report {
        price_history::end(change, self);
        report
    }

    fn is_obsolete(&self, state: &State) -> bool {
        price_history::is_obsolete(state, self)
    }

    fn announce(change: &mut Change<'_>, tenant: &TenantId) {
        change.shared_policy_changed(tenant);
    }
}
