//! Prices a call: a quote before it is sent, and the charges after it has ended. INVARIANT: P1, P5

use std::sync::Arc;

use only1mcp_cluster::ReportedUsage;
use only1mcp_domain::State;
use only1mcp_domain::activity::{Admission, Hold};
use only1mcp_domain::cost::{Cost, CostSource};
use only1mcp_domain::ids::TenantId;
use only1mcp_domain::ledger::{Charge, LimitId, TouchedLimit};
use only1mcp_domain::limits::NAME_BYTES_MAX;
use only1mcp_domain::model::{Measure, Tags};
use only1mcp_domain::price::{
    Amounts, CostError, Meter, Metering, PriceBook, Quote, QuoteError, QuoteLine, QuoteRequest,
};
use only1mcp_domain::time::TimestampMs;

use crate::estimates::Estimated;
use crate::model_calls::ModelPrice;
use crate::serving_model::{ModelChoice, ServingModel};

/// The time zone whose calendar defines months of usage.
pub(crate) const UTC: &str = "UTC";

/// A call to be priced on one state.
pub(crate) struct PricedCall<'a> {
    pub(crate) state: &'a State,
    pub(crate) book: &'a Arc<PriceBook>,
    /// The tenant that pays.
    pub(crate) tenant: &'a TenantId,
    pub(crate) item: &'a str,
    pub(crate) cost_center: &'a str,
    /// The sources of the call's tags.
    pub(crate) tag_sources: TagSources<'a>,
    /// Start of the month that contains `at`.
    pub(crate) month: TimestampMs,
    pub(crate) at: TimestampMs,
    pub(crate) estimated: Option<Estimated>,
}

impl PricedCall<'_> {
    /// Returns the tags of its cost record.
    fn tags(&self, metering: Option<&Metering>) -> Tags {
        let none = Tags::new();
        let Some(tenant) = self.state.tenants.get(self.tenant) else { return none };
        let measured = metering.map_or(&none, |metering| &metering.tags);
        let TagSources { attributes, from_call } = self.tag_sources;
        tenant.value.cost_tags.of_call(measured, attributes.unwrap_or(&none), from_call.unwrap_or(&none))
    }
}

/// The sources of a call's tags besides the configuration.
#[derive(Clone, Copy, Default)]
pub(crate) struct TagSources<'a> {
    pub(crate) attributes: Option<&'a Tags>,
    pub(crate) from_call: Option<&'a Tags>,
}

/// The price of one call, and how its usage is measured.
#[derive(Clone, Debug, Default)]
pub(crate) struct Priced {
    pub(crate) metering: Option<Arc<Metering>>,
    /// `None` if the call is free whatever it uses, and needs no cost record.
    pub(crate) quote: Option<Box<Quote>>,
    cost_center: String,
    month: TimestampMs,
    /// The tags of its cost record; empty if it has none.
    pub(crate) tags: Tags,
    choice: Option<Box<ModelChoice>>,
    /// Set when the call has ended.
    serving: Option<Box<ServingModel>>,
    /// Set for a request to a model.
    pub(crate) request: Option<Box<ModelPrice>>,
}

impl Priced {
    /// Prices a call.
    /// Errors: `no_price` or `no_bound`, if one of `touched` is a hard limit and nothing can be held on it without a
    /// price or a bound.
    pub(crate) fn of(
        call: PricedCall<'_>,
        metering: Option<Arc<Metering>>,
        touched: &[TouchedLimit],
    ) -> Result<Self, QuoteError> {
        let PricedCall { state, book, tenant, item, cost_center, month, at, estimated, .. } = call;
        let raised = metering.as_ref().and_then(|of| state.raised.get(&(tenant.clone(), of.id.clone())));
        let mut raised = raised.copied().unwrap_or_default();
        let charged_estimate = estimated.filter(|estimated| estimated.is_charged(metering.as_deref()));
        if let Some(Estimated::Arguments(tokens)) = charged_estimate {
            raised.set(Meter::UncachedInput, tokens);
        }
        let is_call = !estimated.is_some_and(Estimated::is_delivered);
        let touches =
            |measure| touched.iter().any(|found| found.limit.hard && found.limit.measure == measure);
        let budget = |found: &TouchedLimit| {
            found.limit.hard
                && found.limit.measure == Measure::Cost
                && matches!(found.account.limit, LimitId::Budget(_))
        };
        let used_before = state.month_usage.of(tenant, month);
        let request = QuoteRequest {
            tenant,
            tool: item,
            used_before: &used_before,
            raised: &raised,
            at,
            hard: is_call && touches(Measure::Cost),
            budget: touched.iter().any(budget),
        };
        let (mut quote, held) = book.dearest_quote(&request, metering.as_deref())?;
        if let Some(estimated) = estimated {
            estimated.adjust(&mut quote, metering.as_deref());
        }
        let metering = metering.filter(|_| is_call);
        let choice = metering.as_ref().filter(|metering| metering.model_pointer.is_some()).map(|metering| {
            Box::new(ModelChoice {
                book: book.clone(),
                metering: metering.clone(),
                item: item.to_owned(),
                used_before,
                at,
                held,
            })
        });
        // A limit on tokens needs no prices.
        if touches(Measure::Tokens)
            && charged_estimate.is_none()
            && let Some(line) = tokens_of(&quote).find(|line| line.bound.is_none())
        {
            return Err(QuoteError::NoBound { meter: line.meter });
        }
        // A free call whose usage is not measured needs no quote and no cost record. Every call is one where nothing
        // was priced.
        let plain = metering.is_none() && quote.lines.iter().all(is_free);
        if plain {
            quote.lines.clear();
        }
        // Forecasts and reports of a budget read its charges from cost records.
        let counts_tokens = |found: &TouchedLimit| {
            found.limit.measure == Measure::Tokens && found.account.limit != LimitId::QuotaTokens
        };
        let is_recorded = !plain || (charged_estimate.is_some() && touched.iter().any(counts_tokens));
        let quote = is_recorded.then(|| Box::new(quote));
        let tags = if is_recorded { call.tags(metering.as_deref()) } else { Tags::new() };
        Ok(Self {
            metering,
            quote,
            cost_center: cost_center.to_owned(),
            choice,
            serving: None,
            request: None,
            month,
            tags,
        })
    }

    /// Prices a request to a model. It always gets a cost record, which has its tokens.
    pub(crate) fn of_request(call: PricedCall<'_>, quote: Quote, price: ModelPrice) -> Self {
        Self {
            quote: Some(Box::new(quote)),
            cost_center: call.cost_center.to_owned(),
            month: call.month,
            tags: call.tags(None),
            request: Some(Box::new(price)),
            ..Self::default()
        }
    }

    /// See [`ModelPrice::settle`]. `None` for other calls.
    pub(crate) fn settle_request(
        &mut self,
        tenant: &TenantId,
        used: &ReportedUsage,
    ) -> Option<ReportedUsage> {
        Some(self.request.as_mut()?.settle(tenant, self.quote.as_mut()?, used))
    }

    /// Returns the most that the call may take of a limit; `None` if the limit does not concern it.
    pub(crate) fn most(&self, measure: Measure) -> Result<Option<i128>, CostError> {
        let Some(quote) = &self.quote else { return Ok((measure == Measure::Calls).then_some(1)) };
        match measure {
            Measure::Calls => Ok(Some(1)),
            Measure::Cost if self.request.is_some() => Ok(Some(quote.hold_for_any_split()?.0)),
            Measure::Cost => Ok(Some(quote.hold()?.0)),
            Measure::Tokens if tokens_of(quote).next().is_none() => Ok(None),
            Measure::Tokens => Ok(Some(tokens(quote, &Amounts::default()))),
        }
    }

    /// Switches to the prices of the model that served the call.
    pub(crate) fn settle_model(
        &mut self,
        admission: &Admission,
        used: &ReportedUsage,
    ) -> Option<&ServingModel> {
        self.serving = self.choice.take()?.settle(admission, self.quote.as_mut()?, used).map(Box::new);
        self.serving.as_deref()
    }

    /// Returns what the call took by its usage.
    pub(crate) fn taken(&self, used: &Amounts) -> Taken {
        let Some(quote) = &self.quote else { return Taken::default() };
        let used = &valid_amounts(quote, used);
        let costed = quote.cost(used).unwrap_or_default();
        Taken { cost: costed.total.0, tokens: tokens(quote, used) }
    }

    /// Returns the cost record of the call.
    pub(crate) fn cost(&self, admission: &Admission, used: &ReportedUsage) -> Option<Box<Cost>> {
        let quote = self.quote.as_ref()?;
        let source = CostSource {
            admission,
            quote,
            metering: self.metering.as_deref(),
            cost_center: &self.cost_center,
            model_answered: used.model.as_deref().unwrap_or_default(),
            month: self.month,
        };
        let mut cost = Cost::of(source, &valid_amounts(quote, &used.amounts)).ok().map(Box::new)?;
        if let Some(serving) = &self.serving {
            serving.record_in(&mut cost);
            cost.budget_models = serving.budget_models();
        }
        if let Some(request) = &self.request {
            request.record_in(&mut cost);
        }
        cost.estimated = used.estimated;
        Some(cost)
    }
}

/// Returns `used`, or no amounts if its numbers are too large to compute a cost.
fn valid_amounts(quote: &Quote, used: &Amounts) -> Amounts {
    if quote.cost(used).is_ok() { *used } else { Amounts::default() }
}

/// What a call took, by measure.
#[derive(Debug, Default)]
pub(crate) struct Taken {
    cost: i128,
    tokens: i128,
}

impl Taken {
    fn of(&self, measure: Measure) -> i128 {
        match measure {
            Measure::Calls => 1,
            Measure::Cost => self.cost,
            Measure::Tokens => self.tokens,
        }
    }

    /// Returns the charge for each account that the call touched. Charges of nothing are left out.
    pub(crate) fn charges(&self, touched: &[Touched]) -> Vec<Charge> {
        let charge = |touched: &Touched| {
            let Hold { account, end, amount: hold } = &touched.hold;
            let amount = self.of(touched.measure);
            let beyond = if touched.hard { amount.saturating_sub(*hold).max(0) } else { 0 };
            Charge { account: account.clone(), end: *end, amount, held: touched.hard, beyond }
        };
        // Permits are only borrowed, so they are not charged.
        let used_up = touched.iter().filter(|touched| !touched.hold.account.limit.counts_permits());
        used_up.map(charge).filter(|charge| charge.amount > 0).collect()
    }
}

/// An account that a call touches.
#[derive(Clone, Debug)]
pub(crate) struct Touched {
    /// The most that the call may take of the account.
    pub(crate) hold: Hold,
    pub(crate) measure: Measure,
    /// Whether the amount is held before the call. On a soft limit it is only counted.
    pub(crate) hard: bool,
    /// The one of several declared models that the account is for.
    pub(crate) model: Option<String>,
}

fn tokens_of(quote: &Quote) -> impl Iterator<Item = &QuoteLine> {
    quote.lines.iter().filter(|line| line.meter.is_token())
}

/// Returns the number of tokens as `Quote::cost` counts them.
fn tokens(quote: &Quote, used: &Amounts) -> i128 {
    tokens_of(quote).map(|line| i128::from(used.get(line.meter).or(line.bound).unwrap_or(0))).sum()
}

fn is_free(line: &QuoteLine) -> bool {
    line.rate.as_ref().is_some_and(|rate| rate.steps.is_empty())
}

/// Encoded size of a line: numbers and an id.
const LINE_BYTES: usize = NAME_BYTES_MAX + 128;
const STEP_BYTES: usize = 64;

/// An upper bound of the encoded size.
pub(crate) fn quote_bytes(quote: &Quote) -> usize {
    let steps = quote.lines.iter().filter_map(|line| Some(line.rate.as_ref()?.steps.len())).sum::<usize>();
    let tiers = quote.discounts.volume.as_ref().map_or(0, |taken| taken.terms.tiers.len());
    // The four more are three discounts and the usage before.
    (quote.lines.len() + 4) * LINE_BYTES + (steps + tiers) * STEP_BYTES
}

/// An upper bound of the encoded size.
pub(crate) fn cost_bytes(cost: &Cost) -> usize {
    let names = cost.cost_center.len() + cost.team.len() + cost.item.len() + cost.provider.len();
    let names = names
        + cost.agent.as_ref().map_or(0, |agent| agent.as_str().len() + 8)
        + [&cost.service.tier, &cost.service.speed, &cost.service.geography]
            .map(String::len)
            .iter()
            .sum::<usize>()
        + cost.model.len()
        + cost.model_answered.len()
        + cost.agent_session.len()
        + (cost.parts.provider_tools.len() + cost.parts.iterations.len()) * LINE_BYTES
        + only1mcp_domain::groups::CallGroups::text(cost.groups.as_ref()).len()
        + (7 + cost.budget_models.len() + cost.runs.len()) * NAME_BYTES_MAX;
    (cost.lines.len() + cost.discounts.len() + 1) * LINE_BYTES + names + tags_bytes(&cost.tags)
}

/// An upper bound of the encoded size.
pub(crate) fn tags_bytes(tags: &Tags) -> usize {
    const AROUND: usize = 16;
    tags.iter().map(|(key, value)| key.len() + value.len() + AROUND).sum()
}

#[cfg(test)]
mod tests;
