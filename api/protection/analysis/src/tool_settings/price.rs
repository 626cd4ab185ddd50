//! Reads and sets the price of a tool's calls or of a model's tokens. A change adds an entry, so that past calls keep
//! theirs when costs are repaired.

use std::collections::BTreeSet;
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
    /// A tool's own entry, or else that of its model.
    pub record: &'s Versioned<Arc<PriceEntry>>,
    /// `None` for a model.
    pub per_call: Option<PicoUsd>,
}

/// Returns the price that a call would get now; `None` if nobody has set one.
pub fn price_in_force<'s>(scope: &'s Scope, book: &PriceBook, tool: &str) -> Option<ToolPrice<'s>> {
    let (Scope { view, tenant, .. }, none) = (scope, &Amounts::default());
    if let Some((provider, name)) = scope.model_provider(tool)
        && let Some(model) = provider.declared_model(name)
    {
        let entry = book.declared_price(tenant, provider, model, view.now)?;
        return Some(ToolPrice {
            record: view.state.price_version(tenant, &entry.id, entry.version)?,
            per_call: None,
        });
    }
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
    let per_call = Some(quote.cost(&nothing.with(Meter::Call, 1)).unwrap_or_default().total);
    Some(ToolPrice { record, per_call })
}

/// `amounts` has the request's field, the meter and the amount: that of a call, or those of a million tokens.
pub(super) fn set(
    draft: &mut Draft<'_>,
    tools: &[Tool],
    amounts: &[(&'static str, Meter, &str)],
) -> Result<(), SettingsError> {
    let mut new_lines = Vec::new();
    for &(field, meter, text) in amounts {
        let price = Exact::parse(text).ok().filter(|amount| *amount <= Exact::from(PRICE_MAX));
        let price = price.ok_or_else(|| {
            SettingsError::invalid(field, format!("enter a decimal amount from 0 to {PRICE_MAX}"))
        })?;
        new_lines.push(PriceLine {
            meter,
            tier_from: 0,
            unit: if meter.is_token() { 1_000_000 } else { 1 },
            price,
        });
    }
    let is_new = |line: &PriceLine| new_lines.iter().any(|new| new.meter == line.meter);
    let scope = draft.scope;
    let (view, book) = (&scope.view, PriceBook::of(&scope.view.state));
    let scheduled: Vec<_> =
        of_tenant(&view.state.prices, &scope.tenant).filter(|entry| entry.valid_from > view.now).collect();
    for tool in tools {
        let is_model = scope.priced_as(tool.name()).is_some();
        if is_model != new_lines.iter().any(|line| line.meter.is_token()) {
            draft.obstruct(tool, "A model has prices for tokens, and a tool has a price for each call.");
            continue;
        }
        let present = price_in_force(scope, &book, tool.name()).map(|price| &*price.record.value);
        let present = present.filter(|entry| is_model || matches!(entry.subject, PriceSubject::Tool(_)));
        let entry = successor(draft, tool, present, &new_lines)?;
        if let Some(present) = present {
            let (id, currency, name) = (&present.id, present.currency, tool.name());
            let has_lines = entry.lines.iter().all(|line| present.lines.contains(line));
            if currency == Currency::USD
                && has_lines
                && present.lines.len() == entry.lines.len()
                && present.free == entry.free
            {
                continue;
            }
            let keeps_rates = !entry.lines.iter().all(is_new) || !entry.variants.is_empty();
            if currency != Currency::USD && keeps_rates {
                draft.obstruct(
                    tool,
                    format!("Its price {id} also charges for usage, in {currency}. Change that price."),
                );
                continue;
            }
            if present.lines.iter().any(|line| is_new(line) && line.tier_from > 0) {
                draft.warn(format!("The volume tiers of the price {id} will no longer apply to {name}."));
            }
            if is_model && keeps_rates {
                let kept = entry
                    .lines
                    .iter()
                    .filter(|line| !is_new(line))
                    .map(|line| line.meter.code().replace('_', " "));
                let variants =
                    (!entry.variants.is_empty()).then(|| "long prompts or service tiers".to_owned());
                let kept: BTreeSet<String> = kept.chain(variants).collect();
                draft.warn(format!(
                    "These rates of {name} stay as they are: {}.",
                    Vec::from_iter(kept).join(", ")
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
    new_lines: &[PriceLine],
) -> Result<PriceEntry, SettingsError> {
    let (mut lines, mut free) =
        present.map(|entry| (entry.lines.clone(), entry.free.clone())).unwrap_or_default();
    // The further rates of an imported price follow the new ones, unless they are copied.
    let present = present.filter(|entry| !entry.is_imported());
    lines.retain(|line| present.is_some() || line.meter == Meter::Call);
    // An import repeats the rate of output for reasoning, which follows it without a line of its own.
    let output: Vec<_> = lines.iter().filter(|line| line.meter == Meter::Output).cloned().collect();
    lines.retain(|line| {
        line.meter != Meter::Reasoning
            || !output.contains(&PriceLine { meter: Meter::Output, ..line.clone() })
    });
    for new in new_lines {
        lines.retain(|line| line.meter != new.meter);
        free.retain(|meter| *meter != new.meter);
        if new.price.is_zero() { free.push(new.meter) } else { lines.push(new.clone()) }
    }
    let subject = match draft.scope.priced_as(tool.name()) {
        Some((provider, model)) => {
            PriceSubject::Model { provider: provider.to_owned(), model: model.to_owned() }
        }
        None => PriceSubject::Tool(pattern(tool)?),
    };
    Ok(PriceEntry {
        id: in_field("price", PriceId::new(draft.free_id("price", "", tool.name())))?,
        tenant: draft.scope.tenant.clone(),
        subject,
        currency: Currency::USD,
        valid_from: draft.scope.view.now,
        validity: Default::default(),
        imported: false,
        version: 0,
        lines,
        free,
        variants: present.map(|entry| entry.variants.clone()).unwrap_or_default(),
        token_limits: present.map(|entry| entry.token_limits).unwrap_or_default(),
    })
}
