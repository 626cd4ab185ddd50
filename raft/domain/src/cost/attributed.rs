//! The cost of one call and everything it can be attributed to. The node that ran the call computes it from the quote
//! that it held.
//! Source: specification, "Cost Tracking & Chargeback", `CostRecord`.

use crate::activity::{Admission, ItemKind};
use crate::agent::AgentId;
use crate::groups::CallGroups;
use crate::ids::{ApiKeyId, DiscountId, MeteringId, PriceId, PrincipalId, ProjectId, TenantId, UpstreamId};
use crate::limits::{COST_TAGS_MAX, LABEL_BYTES_MAX, NAME_BYTES_MAX};
use crate::model::{Tags, is_tag_key, is_tag_value};
use crate::money::{Overflow, PicoUsd};
use crate::price::{
    Amounts, CostClass, CostError, Exchange, Meter, Metering, Quote, QuoteLine, QuoteRate, ServiceMode,
};
use crate::time::TimestampMs;

/// All units of one meter in one call.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct PricedLine {
    pub meter: Meter,
    pub units: u64,
    /// `None` if no price covers the meter. Its amount is then zero or provisional.
    pub price: Option<PriceId>,
    pub price_version: u64,
    /// 0 for USD.
    pub exchange_version: u64,
    pub pico_usd: PicoUsd,
    /// `None` for a price in USD, and before release 36.
    pub exchange: Option<Exchange>,
}

impl PricedLine {
    /// Returns the line of a quote, for the units and their amount.
    pub fn of(line: &QuoteLine, units: u64, pico_usd: PicoUsd) -> Self {
        let rate = line.rate.as_ref();
        let priced = rate.filter(|_| line.is_priced());
        Self {
            meter: line.meter,
            units,
            price: priced.map(|rate| rate.price.clone()),
            price_version: priced.map_or(0, |rate| rate.price_version),
            exchange_version: rate.map_or(0, |rate| rate.exchange_version),
            pico_usd,
            exchange: rate.and_then(QuoteRate::exchange),
        }
    }
}

/// What the price of a model API request depends on, besides its usage and service. Empty before release 37.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct RequestParts {
    /// The types of the provider's tools that may have a fee.
    pub provider_tools: Vec<String>,
    /// The usage of each iteration, if the model ran several times.
    pub iterations: Vec<Amounts>,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Cost {
    pub caller_tenant: TenantId,
    pub principal: PrincipalId,
    pub project: Option<ProjectId>,
    pub cost_center: String,
    /// Empty before release 24.
    pub team: String,
    /// The groups that the caller had at the call. `None` before release 37.
    pub groups: Option<CallGroups>,
    /// See [`crate::State::first_key`].
    pub key: Option<ApiKeyId>,
    /// See [`crate::State::runs_of_call`].
    pub runs: Vec<ApiKeyId>,
    pub agent: Option<AgentId>,
    /// In its [stored form](crate::agent_session); empty if there is none.
    pub agent_session: String,
    pub kind: ItemKind,
    /// Exposed name.
    pub item: String,
    pub upstream: UpstreamId,
    /// Empty without a metering, like `model`.
    pub provider: String,
    /// The model that served the call; the dearest declared one if that is unknown.
    pub model: String,
    /// The model that the response names; empty if it names none.
    pub model_answered: String,
    pub metering: Option<MeteringId>,
    /// In the order of the meters, each once.
    pub lines: Vec<PricedLine>,
    /// The ids and versions of the discounts in the quote.
    pub discounts: Vec<(DiscountId, u64)>,
    /// What was held for the call.
    pub held: PicoUsd,
    /// True if a meter or the model is unknown, and is charged as it was held.
    pub at_hold: bool,
    /// True if token counts are estimates. False before release 35.
    pub estimated: bool,
    /// True for tool definitions and task results, which arrive outside a call. False before release 35.
    pub delivered: bool,
    /// True if a line combines the rates of several iterations, or includes fees of provider tools.
    pub composite: bool,
    pub parts: RequestParts,
    /// The models whose budgets counted the call, unless that was just `model` or every declared one. Empty before
    /// release 35.
    pub budget_models: Vec<String>,
    /// How the provider served a model API request, which selects the variants of its price.
    pub service: ServiceMode,
    /// The beginning of the admission's month, in UTC.
    pub month: TimestampMs,
    pub tags: Tags,
}

/// The data from which a cost is computed.
#[derive(Clone, Copy, Debug)]
pub struct CostSource<'a> {
    pub admission: &'a Admission,
    pub quote: &'a Quote,
    pub metering: Option<&'a Metering>,
    /// The cost center of a call whose admission names no owner.
    pub cost_center: &'a str,
    pub model_answered: &'a str,
    pub month: TimestampMs,
}

impl Cost {
    /// Computes the cost of `usage` by the quote. Meters whose usage is unknown cost their hold.
    /// Errors: `CostError` if a sum is too large.
    pub fn of(from: CostSource<'_>, usage: &Amounts) -> Result<Self, CostError> {
        let CostSource { admission, quote, metering, cost_center, model_answered, month } = from;
        let costed = quote.cost(usage)?;
        let held = quote.hold()?;
        let mut lines: Vec<PricedLine> = Vec::with_capacity(quote.lines.len());
        for line in &quote.lines {
            let priced = costed.lines.iter().find(|costed| costed.meter == line.meter);
            let unpriced = usage.get(line.meter).or(line.bound).unwrap_or(0);
            let (units, pico_usd) =
                priced.map_or((unpriced, PicoUsd::ZERO), |priced| (priced.units, priced.pico_usd));
            lines.push(PricedLine::of(line, units, pico_usd));
        }
        let owner = admission.owner.as_deref();
        Ok(Self {
            caller_tenant: admission.caller.tenant.clone(),
            principal: admission.caller.principal.clone(),
            project: admission.caller.project.clone().or_else(|| owner?.implied_project.clone()),
            key: owner.and_then(|owner| owner.key.clone()),
            runs: owner.map(|owner| owner.runs.clone()).unwrap_or_default(),
            cost_center: owner.map_or(cost_center, |owner| &owner.cost_center).to_owned(),
            team: owner.map(|owner| owner.team.clone()).unwrap_or_default(),
            groups: owner.and_then(|owner| owner.groups.clone()),
            agent: owner
                .and_then(|owner| owner.declared_agent.as_ref())
                .or(admission.caller.agent.as_ref())
                .cloned(),
            agent_session: admission.caller.agent_session.clone(),
            kind: admission.kind,
            item: admission.item.clone(),
            upstream: admission.upstream.clone(),
            provider: metering.map(|of| of.provider.clone()).unwrap_or_default(),
            model: metering.map(|of| of.model.clone()).unwrap_or_default(),
            model_answered: cut(model_answered),
            metering: metering.map(|of| of.id.clone()),
            lines,
            discounts: quote.discounts.versions(),
            held,
            at_hold: costed.at_hold,
            estimated: false,
            delivered: false,
            composite: false,
            parts: Default::default(),
            budget_models: Vec::new(),
            service: Default::default(),
            month,
            tags: admission.tags.clone(),
        })
    }

    /// Returns the provider, or for a tool without a metering its upstream.
    pub fn billed_by(&self) -> &str {
        if self.provider.is_empty() { self.upstream.as_str() } else { &self.provider }
    }

    /// Gives it the provider and model, and the cost center and team, to which corrections have moved it.
    pub fn count_under(&mut self, model: Option<&(String, String)>, owner: Option<&(String, String)>) {
        if let Some(model) = model {
            (self.provider, self.model) = model.clone();
        }
        if let Some(owner) = owner {
            (self.cost_center, self.team) = owner.clone();
        }
    }

    pub fn usage(&self) -> Amounts {
        self.lines.iter().fold(Amounts::default(), |all, line| all.with(line.meter, line.units))
    }

    /// Returns the sum of all lines.
    /// Errors: `Overflow`.
    pub fn total(&self) -> Result<PicoUsd, Overflow> {
        self.sum(|_| true)
    }

    /// Returns the part of the total that belongs to `class`.
    /// Errors: `Overflow`.
    pub fn part(&self, class: CostClass) -> Result<PicoUsd, Overflow> {
        self.sum(|meter| meter.class() == class)
    }

    fn sum(&self, counts: impl Fn(Meter) -> bool) -> Result<PicoUsd, Overflow> {
        let lines = self.lines.iter().filter(|line| counts(line.meter));
        lines.map(|line| line.pico_usd).try_fold(PicoUsd::ZERO, PicoUsd::checked_add)
    }

    /// Returns what is wrong with the form of the cost, if anything. The usage itself is the node's and is not checked.
    pub fn fault(&self) -> Option<&'static str> {
        let ascending = self.lines.is_sorted_by(|one, next| one.meter < next.meter);
        let texts = [&self.provider, &self.model, &self.model_answered];
        let fits = texts.iter().all(|text| text.len() <= NAME_BYTES_MAX)
            && self.cost_center.len() <= LABEL_BYTES_MAX
            && self.team.len() <= LABEL_BYTES_MAX
            && self.discounts.len() <= 3
            && self.runs.len() <= crate::limits::RUN_DEPTH_MAX
            && self.service.is_valid()
            && self.budget_models.len() <= 2
            && self.budget_models.iter().all(|model| model.len() <= NAME_BYTES_MAX)
            && self.tags.len() <= COST_TAGS_MAX;
        if !ascending {
            return Some("has a meter twice or out of order");
        }
        if !fits {
            return Some("has a text or a list beyond its bound");
        }
        if !self.tags.iter().all(|(key, value)| is_tag_key(key) && is_tag_value(value)) {
            return Some("has a tag that is none");
        }
        if self.lines.iter().any(|line| line.pico_usd < PicoUsd::ZERO) || self.held < PicoUsd::ZERO {
            return Some("has a negative amount");
        }
        self.total().err().map(|_| "has lines beyond what can be counted")
    }
}

/// Cuts a text from a response to the length of a name, and removes control characters.
fn cut(text: &str) -> String {
    let mut end = text.len().min(NAME_BYTES_MAX);
    while !text.is_char_boundary(end) {
        end -= 1;
    }
    let clean = text.get(..end).unwrap_or_default();
    clean.chars().filter(|c| !c.is_control()).collect()
}
