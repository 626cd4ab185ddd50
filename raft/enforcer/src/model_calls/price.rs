//! Settles a request by its reported usage and service tier, with the prices of its admission.

use std::sync::Arc;

use only1mcp_cluster::{HeldLimits, Remainder, ReportedUsage};
use only1mcp_domain::activity::ModelReport;
use only1mcp_domain::cost::{Cost, RequestParts, UsedBefore};
use only1mcp_domain::decide::split_item;
use only1mcp_domain::ids::TenantId;
use only1mcp_domain::ledger::Charge;
use only1mcp_domain::model::{DeclaredModel, Upstream};
use only1mcp_domain::money::PicoUsd;
use only1mcp_domain::price::{Amounts, Meter, ModelPricing, PriceBook, Quote, ServiceMode, ToolFees};
use only1mcp_domain::time::TimestampMs;

/// What a request keeps from its admission.
#[derive(Clone, Debug)]
pub(crate) struct ModelPrice {
    pub(super) book: Arc<PriceBook>,
    pub(super) provider: String,
    pub(super) model: String,
    pub(super) at: TimestampMs,
    pub(super) used_before: UsedBefore,
    /// As requested, and after settlement as served.
    pub(super) service: ServiceMode,
    pub(super) held: PicoUsd,
    /// What a request with several iterations holds of a limit that accepts estimates.
    pub(super) tokens_expected: Option<u64>,
    pub(super) estimated_input_max: Option<u64>,
    pub(super) fees: ToolFees,
    pub(super) is_composite: bool,
    /// Set by the settlement.
    pub(super) parts: RequestParts,
    pub(crate) limits: HeldLimits,
    pub(super) unknown_fields: Vec<String>,
    pub(crate) remainder: Option<Remainder>,
}

impl ModelPrice {
    /// Returns what the completion reports besides the cost, if anything.
    pub(crate) fn report(&self, used: &ReportedUsage, charges: &[Charge]) -> Option<Box<ModelReport>> {
        let is_overrun = charges.iter().any(|charge| charge.beyond > 0);
        let unknown_fields = if is_overrun { self.unknown_fields.clone() } else { Vec::new() };
        let report = ModelReport { prompt: used.prompt, unknown_fields };
        (report != ModelReport::default()).then(|| Box::new(report))
    }

    /// Replaces the held `quote` by the one that applies to `used`. Returns the usage to charge.
    pub(crate) fn settle(
        &mut self,
        tenant: &TenantId,
        quote: &mut Quote,
        used: &ReportedUsage,
    ) -> ReportedUsage {
        let mut used = used.clone();
        if self.book.is_below_37() {
            let media = Meter::ALL.into_iter().filter(|meter| meter.needs_level_37());
            used.amounts = media.fold(used.amounts, |all, meter| {
                meter.text_meter().map_or(all, |text| all.moved(meter, text, u64::MAX))
            });
        }
        if used.estimated && self.limits.output.is_some() {
            cap_output(&mut used.amounts, quote);
        }
        if let Some(held) = self.estimated_input_max.filter(|_| used.estimated) {
            cap_input(&mut used.amounts, held);
        }
        let (provider, model, used_before) = (self.provider.as_str(), self.model.as_str(), &self.used_before);
        let pricing = ModelPricing { tenant, provider, model, used_before, at: self.at };
        let served = used.service.take().unwrap_or_default();
        let mut settled = self.book.model_settlement(&pricing, quote, &used.amounts, &self.service, &served);
        self.is_composite |= self.book.price_iterations(&pricing, &mut settled, &used.iterations);
        if used.amounts.get(Meter::Call) == Some(1) {
            self.fees.add_to(&pricing, &mut settled.quote);
        }
        if settled.quote.cost(&used.amounts).and(settled.quote.hold()).is_err() {
            return ReportedUsage { amounts: Amounts::default(), ..used };
        }
        if used.amounts.get(Meter::Call) == Some(1) && !self.book.is_below_37() {
            let nonzero = |used: &Amounts| used.iter().filter(|(_, units)| *units > 0).collect();
            let iterations =
                used.iterations.iter().filter(|_| used.iterations.len() > 1).map(nonzero).collect();
            self.parts = RequestParts { provider_tools: self.fees.tools.clone(), iterations };
        }
        self.is_composite &= used.amounts.get(Meter::Call) != Some(0);
        (*quote, self.service) = (settled.quote, settled.service);
        used
    }

    pub(crate) fn record_in(&self, cost: &mut Cost) {
        cost.provider.clone_from(&self.provider);
        cost.model.clone_from(&self.model);
        cost.service.clone_from(&self.service);
        cost.held = self.held;
        cost.composite = self.is_composite;
        cost.parts.clone_from(&self.parts);
    }
}

/// Lowers estimated input to the tokens that were held. Counts of cached tokens and media are never estimates. INVARIANT: P1
fn cap_input(amounts: &mut Amounts, held: u64) {
    let counted = amounts.iter().filter(|(meter, _)| meter.text_meter() == Some(Meter::UncachedInput));
    let left = counted.map(|(_, units)| units).fold(held, u64::saturating_sub);
    if let Some(units) = amounts.get(Meter::UncachedInput) {
        amounts.set(Meter::UncachedInput, units.min(left));
    }
}

/// Lowers estimated output to the limit that the provider received. INVARIANT: P1
fn cap_output(amounts: &mut Amounts, held: &Quote) {
    let mut left =
        held.lines.iter().find(|line| is_output(line.meter)).and_then(|line| line.bound).unwrap_or(0);
    for meter in [Meter::ImageOutput, Meter::AudioOutput, Meter::Reasoning, Meter::Output] {
        if let Some(units) = amounts.get(meter) {
            amounts.set(meter, units.min(left));
            left = left.saturating_sub(units);
        }
    }
}

pub(crate) fn is_output(meter: Meter) -> bool {
    meter.is_token() && !meter.is_input()
}

pub(super) fn declared_model<'a>(upstream: &'a Upstream, item: &str) -> Option<&'a DeclaredModel> {
    upstream.declared_model(split_item(item)?.1)
}

/// Returns the provider and model under which `item` is priced; its own two parts if it is no longer declared.
pub(crate) fn price_names<'a>(upstream: Option<&'a Upstream>, item: &'a str) -> (&'a str, &'a str) {
    let declared = upstream.and_then(|upstream| Some(upstream.priced_as(declared_model(upstream, item)?)));
    declared.or_else(|| split_item(item)).unwrap_or_default()
}
