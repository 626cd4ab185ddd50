//! Reads and sets the price per call. A change adds an entry, so that past calls keep theirs when costs are repaired.

use std::sync::Arc;

use only1mcp_cluster::View;
use only1mcp_domain::ids::PriceId;
use only1mcp_domain::limits::PRICE_MAX;
use only1mcp_domain::lookup::of_tenant;
use only1mcp_domain::money::{Exact, PicoUsd};
use only1mcp_domain::price::{
    Amounts, Currency, FREE_CALLS, Meter, PriceBook, PriceEntry, PriceLine, PriceSubject, QuoteRequest,
};
use only1mcp_domain::state::Versioned;

use super::draft::Draft;
use super::error::{SettingsError, in_field};
use super::plan::pattern;
use super::scope::{Scope, Tool};
use super::status::{NO_PRICE, StatusFinder};

pub struct ToolPrice<'s> {
    /// The tool's own entry, or else that of its model.
    pub record: &'s Versioned<Arc<PriceEntry>>,
    pub per_call: PicoUsd,
}

/// Returns the price that a call would get now; `None` if nobody has set one.
pub fn price_in_force<'s>(scope: &'s Scope, book: &PriceBook, tool: &str) -> Option<ToolPrice<'s>> {
    let (Scope { view, tenant, .. }, none) = (scope, &Amounts::default());
    let request = QuoteRequest {
        tenant,
        tool,
        used_before: &Default::default(),
        raised: none,
        at: view.now,
        hard: false,
        budget: true,
    };
    let quote = book.quote(&request).ok()?;
    let rates = quote.lines.iter().filter_map(|line| line.rate.as_ref());
    let records = rates.filter_map(|rate| view.state.price_version(tenant, &rate.price, rate.price_version));
    let record = records.min_by_key(|record| {
        (record.value.id.as_str() == FREE_CALLS, !matches!(record.value.subject, PriceSubject::Tool(_)))
    })?;
    let nothing = Meter::ALL.into_iter().fold(*none, |usage, meter| usage.with(meter, 0));
    Some(ToolPrice { record, per_call: quote.cost(&nothing.with(Meter::Call, 1)).unwrap_or_default().total })
}

pub(super) fn set(draft: &mut Draft<'_>, tools: &[Tool], amount: &str) -> Result<(), SettingsError> {
    let amount = Exact::parse(amount).ok().filter(|amount| *amount <= Exact::from(PRICE_MAX));
    let amount = amount.ok_or_else(|| {
        SettingsError::invalid("set_price", format!("enter a decimal amount from 0 to {PRICE_MAX}"))
    })?;
    let scope = draft.scope;
    let (view, book) = (&scope.view, PriceBook::of(&scope.view.state));
    let scheduled: Vec<_> =
        of_tenant(&view.state.prices, &scope.tenant).filter(|entry| entry.valid_from > view.now).collect();
    for tool in tools {
        let present = price_in_force(scope, &book, tool.name()).map(|price| &*price.record.value);
        let present = present.filter(|entry| matches!(entry.subject, PriceSubject::Tool(_)));
        let entry = successor(draft, tool, present, amount)?;
        if let Some(present) = present {
            let (id, currency) = (&present.id, present.currency);
            if currency == Currency::USD && (&present.lines, &present.free) == (&entry.lines, &entry.free) {
                continue;
            }
            if currency != Currency::USD && entry.lines.iter().any(|line| line.meter != Meter::Call) {
                draft.obstruct(
                    tool,
                    format!("Its price {id} also charges for usage, in {currency}. Change that price."),
                );
                continue;
            }
            if present.lines.iter().any(|line| line.meter == Meter::Call && line.tier_from > 0) {
                draft.warn(format!(
                    "The volume tiers of the price {id} will no longer apply to {}.",
                    tool.name()
                ));
            }
        }
        if let Some(later) = scheduled.iter().find(|later| later.subject == entry.subject) {
            draft.warn(format!(
                "The scheduled price {} will replace this one for {}.",
                later.id,
                tool.name()
            ));
        }
        draft.put(Arc::new(entry));
        draft.note("Earlier calls keep their price.");
    }
    let statuses = StatusFinder::new(scope, &View { state: Arc::new(draft.state.clone()), ..view.clone() });
    for tool in tools.iter().filter(|tool| statuses.of(tool, false).0 == NO_PRICE) {
        draft.warn(format!(
            "Calls of {} will still be refused, because its metered usage has no price.",
            tool.name()
        ));
    }
    Ok(())
}

/// An entry replaces its predecessor as a whole, so it takes over the prices of the other meters.
fn successor(
    draft: &Draft<'_>,
    tool: &Tool,
    present: Option<&PriceEntry>,
    price: Exact,
) -> Result<PriceEntry, SettingsError> {
    let (mut lines, mut free) =
        present.map(|entry| (entry.lines.clone(), entry.free.clone())).unwrap_or_default();
    lines.retain(|line| line.meter != Meter::Call);
    free.retain(|meter| *meter != Meter::Call);
    match price.is_zero() {
        true => free.push(Meter::Call),
        false => lines.push(PriceLine { meter: Meter::Call, tier_from: 0, unit: 1, price }),
    }
    Ok(PriceEntry {
        id: in_field("price", PriceId::new(draft.free_id("price", "", tool.name())))?,
        tenant: draft.scope.tenant.clone(),
        subject: PriceSubject::Tool(pattern(tool)?),
        currency: Currency::USD,
        valid_from: draft.scope.view.now,
        validity: Default::default(),
        imported: false,
        version: 0,
        lines,
        free,
        variants: Vec::new(),
        token_limits: Default::default(),
    })
}
