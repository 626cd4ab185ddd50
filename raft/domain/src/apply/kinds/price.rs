//! Prices of calls. A change makes a new version that counts from its entry on. Calls in progress keep the version at
//! which they were held.

use std::sync::Arc;

use crate::apply::change::Change;
use crate::apply::json::Object;
use crate::apply::records::{CountBound, Kind, LINE_BYTES, displaced_by, sum, sweep_one, texts};
use crate::apply::validate::{Check, invalid};
use crate::ids::{PriceId, TenantId};
use crate::limits;
use crate::lookup::Lifetime;
use crate::model::{Glob, KindGroup, KindInfo, Permission, ReplayImpact};
use crate::outcome::Rejection;
use crate::price::{Currency, FREE_CALLS, Meter, PriceEntry, PriceLine, PriceSubject, ValidationError};
use crate::state::State;
use crate::time::TimestampMs;

impl From<ValidationError> for Rejection {
    fn from(fault: ValidationError) -> Self {
        invalid(&fault.field, fault.problem.to_string())
    }
}

/// Returns the price with which every cluster begins: a call is free unless another price covers it. The built-in
/// developer role has a hard limit on cost, which refuses calls without a price. Without this record every call of a
/// developer would be refused until all tools had prices. It counts only for such limits of roles, grants and tenants;
/// a budget in money still refuses calls without a price. It can be deleted like any other price, and then tools
/// without a price are refused everywhere.
pub(in crate::apply) fn free_calls(version: u64) -> Option<PriceEntry> {
    Some(PriceEntry {
        id: PriceId::new(FREE_CALLS).ok()?,
        tenant: TenantId::system(),
        subject: PriceSubject::Tool(Glob::new("*").ok()?),
        currency: Currency::USD,
        valid_from: TimestampMs(0),
        version,
        lines: Vec::new(),
        free: vec![Meter::Call],
        variants: Vec::new(),
        token_limits: Default::default(),
    })
}

impl Kind for Arc<PriceEntry> {
    const INFO: KindInfo = KindInfo::new("price", "price")
        .summary("What the calls of a model or a tool cost.")
        .listed(KindGroup::Costs, 20)
        .columns("subject lines currency valid_from")
        .presets("subject=tools")
        .impact(ReplayImpact::None);
    const PERMISSION: Permission = Permission::CostBudgetSet;
    const BOUND: CountBound = (limits::prices_per_tenant_max, "prices in one tenant");

    type Options = ();

    fn key(&self) -> (TenantId, PriceId) {
        (self.tenant.clone(), self.id.clone())
    }

    fn tenant(&self) -> &TenantId {
        &self.tenant
    }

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
        let token_limits =
            [("context_tokens", self.token_limits.context), ("output_tokens_max", self.token_limits.output)];
        let known = token_limits.into_iter().filter(|(_, tokens)| *tokens > 0);
        known.fold(object, |object, (name, tokens)| object.number(name, tokens)).bounded()
    }

    fn since_level(&self) -> u32 {
        if self.needs_models_level() { limits::FEATURE_LEVEL_MODELS } else { Self::SINCE_LEVEL }
    }

    fn check(&self, state: &State, _old: Option<&Self>, (): &()) -> Check {
        self.validate(|currency| state.rates_of(currency).next().is_some())?;
        let series = (Self::NAME.to_owned(), self.tenant.clone(), series_name(&self.subject));
        let later = state.lookup.lifetimes.valid_from(&series, self.valid_from);
        let simultaneous = later
            .take_while(|(from, _)| *from == self.valid_from)
            .filter_map(|(_, id)| state.prices.get(&(self.tenant.clone(), PriceId::new(id).ok()?)));
        Ok(self.check_overlap(simultaneous.map(|other| &*other.value))?)
    }

    fn accept(&self, change: &mut Change<'_>, _old: Option<&Self>, (): &()) -> Result<Self, Rejection> {
        let count_max = limits::prices_per_tenant_max(change.state.feature_level());
        if let Some(key) = displaced_by(change.state, self, count_max) {
            sweep_one::<Self>(change, &key);
        }
        Ok(Arc::new(PriceEntry { version: change.log_index, ..PriceEntry::clone(self) }))
    }

    fn lifetime(&self) -> Option<Lifetime> {
        Some(Lifetime::UntilSuperseded {
            subject: series_name(&self.subject),
            valid_from: self.valid_from,
            is_kept: true,
        })
    }

    fn announce(change: &mut Change<'_>, tenant: &TenantId) {
        change.shared_policy_changed(tenant);
    }
}

/// Returns a text that differs for different subjects.
fn series_name(subject: &PriceSubject) -> String {
    match subject {
        PriceSubject::Tool(tools) => format!("tools {}", tools.as_str()),
        PriceSubject::Model { provider, model } => format!("model {} {provider} {model}", provider.len()),
    }
}
