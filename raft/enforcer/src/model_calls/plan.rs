//! Fits a request into its hard limits. The holds of other calls lower its output limit to a point, and then make it
//! wait, but never refuse it.

use only1mcp_cluster::{HeldLimits, ModelDemand, Remainder};
use only1mcp_domain::activity::Hold;
use only1mcp_domain::decide::Reason;
use only1mcp_domain::ledger::{AccountKey, Limit, LimitId, TouchedLimit, headroom};
use only1mcp_domain::model::{DeclaredModel, Measure, PeriodKind};
use only1mcp_domain::money::PicoUsd;
use only1mcp_domain::price::{CostError, ModelPricing, Quote, TokenLimits};
use only1mcp_domain::time::TimestampMs;

use super::bounds::{RequestBounds, SHARED_OUTPUT_TOKENS, tool_calls_wanted};
use super::price::{ModelPrice, declared_model, is_output};
use crate::call::{CallToAdmit, NotAdmitted};
use crate::local_allowances::Shortage;
use crate::needs::Terms;
use crate::priced::{Priced, PricedCall, Touched};

/// An account that a request touches.
struct Balance<'a> {
    account: AccountKey,
    end: TimestampMs,
    limit: &'a Limit,
    /// The limit minus what is posted.
    left: i128,
    held_by_others: i128,
}

impl Balance<'_> {
    fn is_rate_limit(&self) -> bool {
        self.limit.period == PeriodKind::Minute
    }

    /// Whether a request is admitted if its estimated input fits. The bound is about four times the real input, so these
    /// small limits would refuse ordinary prompts with nothing spent.
    fn accepts_estimate(&self) -> bool {
        self.limit.measure == Measure::Tokens
            && (self.is_rate_limit() || self.account.limit == LimitId::QuotaTokens)
    }

    fn exceeded(&self) -> NotAdmitted {
        Shortage::Exceeded { account: self.account.clone(), end: self.end }.into()
    }

    fn touch(self, most: i128, tokens_expected: Option<u64>) -> Touched {
        let Limit { measure, hard, .. } = *self.limit;
        let expected = tokens_expected.map_or(most, i128::from).min(most);
        let amount = if hard && self.accepts_estimate() { expected.min(self.left) } else { most };
        Touched { hold: Hold { account: self.account, end: self.end, amount }, measure, hard, model: None }
    }
}

/// A priced request whose output limit is not decided yet.
struct Request<'a> {
    demand: &'a ModelDemand,
    bounds: RequestBounds,
    quote: Quote,
}

impl Request<'_> {
    /// Chooses the output limit, and leaves the quote at it.
    fn fit(&mut self, balances: &[Balance<'_>]) -> Result<HeldLimits, NotAdmitted> {
        let has_cost = self.quote.hold()? > PicoUsd::ZERO;
        let binds = |balance: &&Balance<'_>| match balance.limit.measure {
            Measure::Cost => balance.limit.hard && has_cost,
            Measure::Tokens => balance.limit.hard,
            Measure::Calls => false,
        };
        balances.iter().filter(binds).try_for_each(|balance| self.check_whole_limit(balance))?;
        let mut lowest = None;
        for balance in balances.iter().filter(binds) {
            lowest = Some(self.output_within(balance, lowest.unwrap_or(self.bounds.output))?);
        }
        let Some(mut output) = lowest else { return Ok(HeldLimits::default()) };
        for balance in balances.iter().filter(binds) {
            output = self.output_within_share(balance, output)?;
        }
        self.set_output(output);
        let (has_output, stated) =
            (self.demand.choices > 0, self.demand.tool_loop.and_then(|tools| tools.calls));
        Ok(HeldLimits {
            output: has_output.then_some(output),
            is_lowered: has_output && output < self.bounds.output_unchanged,
            tool_calls: self.bounds.tool_calls.filter(|calls| Some(*calls) != stated),
        })
    }

    /// Whether its hold leaves enough of each budget to other calls.
    fn leaves_room(&mut self, balances: &[Balance<'_>]) -> Result<bool, CostError> {
        // Some agents enable search in every request, without a limit, and rarely use it.
        let parts = if self.demand.tool_loop.is_some_and(|tools| tools.calls.is_some()) { 2 } else { 5 };
        for balance in balances {
            let Limit { measure, hard, amount, .. } = *balance.limit;
            let left = if balance.is_rate_limit() { amount } else { balance.left };
            let holds_bound = hard && measure != Measure::Calls && !balance.accepts_estimate();
            if holds_bound && self.need(balance, self.bounds.output)? > left / parts {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Refuses a request that the account would not allow even with nothing spent.
    fn check_whole_limit(&mut self, balance: &Balance<'_>) -> Result<(), NotAdmitted> {
        if let Some(field) = self.demand.unbounded_mode {
            let limit = &balance.account.limit;
            let detail = format!(
                "`{field}` lets the provider use any number of tokens; under the limit {limit}, send the request without it"
            );
            return Err(NotAdmitted { detail: Some(detail), ..Reason::NoBound.into() });
        }
        if !self.bounds.is_input_bounded && !balance.accepts_estimate() {
            let detail = "the provider adds input to this request, so the model needs context_tokens_max";
            return Err(NotAdmitted { detail: Some(detail.to_owned()), ..Reason::NoBound.into() });
        }
        let least = self.need(balance, self.bounds.output_min.min(self.bounds.output))?;
        if least <= balance.limit.amount {
            return Ok(());
        }
        let [least, whole] =
            [least, balance.limit.amount].map(|amount| balance.limit.measure.quantity(amount));
        let detail = format!("this request must reserve at least {least}, but the whole limit is {whole}");
        Err(NotAdmitted { detail: Some(detail), never_fits: true, ..balance.exceeded() })
    }

    /// Returns the highest output limit up to `wanted` that the account allows.
    fn output_within(&mut self, balance: &Balance<'_>, wanted: u64) -> Result<u64, NotAdmitted> {
        let found = self.affordable(balance, balance.left, wanted)?;
        if found == Some(wanted) {
            return Ok(wanted);
        }
        if !balance.is_rate_limit() {
            let least = balance.limit.measure.quantity(self.need(balance, self.bounds.output_min)?);
            let detail = format!("this request must reserve at least {least}");
            return found.ok_or_else(|| NotAdmitted { detail: Some(detail), ..balance.exceeded() });
        }
        let next_minute = self.affordable(balance, balance.limit.amount, self.bounds.output)?.unwrap_or(0);
        // A short wait is better than a truncated answer, unless the request takes most of any minute.
        let is_large = self.need(balance, wanted)? > balance.limit.amount / 2;
        found.filter(|output| is_large && *output >= next_minute / 2).ok_or_else(|| balance.exceeded())
    }

    /// Returns the highest output limit up to `wanted` that leaves enough of the account to other calls.
    fn output_within_share(&mut self, balance: &Balance<'_>, wanted: u64) -> Result<u64, CostError> {
        let Balance { left, held_by_others, limit, .. } = *balance;
        let usable = if limit.measure == Measure::Cost { left - headroom(left) } else { left };
        let least = self.bounds.output.min(SHARED_OUTPUT_TOKENS).max(self.bounds.output_min);
        let is_nearly_spent = self.need(balance, least)? > left;
        if is_nearly_spent {
            return Ok(self.affordable(balance, usable, wanted)?.unwrap_or(wanted));
        }
        let is_alone = held_by_others == 0 && self.need(balance, self.bounds.output)? <= left;
        // Twice as much stays free as others hold, so two thirds of an account are shared at the least output.
        let mut share = if is_alone { left } else { usable.saturating_sub(held_by_others.saturating_mul(3)) };
        // The model's maximum can exceed such a limit, which would then allow one call at a time.
        if self.demand.output_limit.is_none() && (balance.is_rate_limit() || balance.accepts_estimate()) {
            share = share.min(limit.amount / 2);
        }
        Ok(self.affordable(balance, share, wanted)?.unwrap_or(0).max(least).min(wanted))
    }

    /// Returns the highest useful output limit up to `wanted` that `amount` pays for.
    fn affordable(
        &mut self,
        balance: &Balance<'_>,
        amount: i128,
        wanted: u64,
    ) -> Result<Option<u64>, CostError> {
        if self.need(balance, wanted)? <= amount {
            return Ok(Some(wanted));
        }
        let least = self.bounds.output_min;
        if self.need(balance, least)? > amount {
            return Ok(None);
        }
        highest(least, wanted, |output| self.need(balance, output).map(|need| need <= amount)).map(Some)
    }

    /// Returns what must be left of an account of money or tokens.
    fn need(&mut self, balance: &Balance<'_>, output: u64) -> Result<i128, CostError> {
        let all_output = self.set_output(output);
        if balance.limit.measure == Measure::Cost {
            return Ok(self.quote.hold_for_any_split()?.0);
        }
        let bound = self.bounds.usage.input_tokens;
        let estimate = self.demand.input_tokens_estimate.max(1).min(bound);
        let answers = output.saturating_mul(self.demand.choices);
        let (input, output) =
            if balance.accepts_estimate() { (estimate, answers) } else { (bound, all_output) };
        Ok(i128::from(input) + i128::from(output))
    }

    /// Returns the tokens of all choices and summaries.
    fn set_output(&mut self, output: u64) -> u64 {
        let tokens = output.saturating_mul(self.bounds.outputs);
        let lines = self.quote.lines.iter_mut().filter(|line| is_output(line.meter));
        lines.for_each(|line| line.bound = Some(tokens));
        tokens
    }
}

impl Terms<'_> {
    /// Returns the price of a request, and the most that it takes of each account.
    pub(crate) fn plan_request(
        &self,
        call: &CallToAdmit<'_>,
        demand: &ModelDemand,
        priced_call: PricedCall<'_>,
        found: &[TouchedLimit],
    ) -> Result<(Priced, Vec<Touched>), NotAdmitted> {
        let balances: Result<Vec<_>, _> = found.iter().map(|found| self.balance(call, found)).collect();
        let mut balances = balances?;
        // An exhausted budget is reported first, so that no client retries in vain.
        balances.sort_by_key(Balance::is_rate_limit);
        let priced = price(call, demand, priced_call, &balances)?;
        let expected = priced.request.as_ref().and_then(|request| request.tokens_expected);
        let mut touched = Vec::with_capacity(balances.len());
        for balance in balances {
            if balance.limit.hard && balance.limit.measure == Measure::Calls && balance.left == 0 {
                return Err(balance.exceeded());
            }
            touched.extend(priced.most(balance.limit.measure)?.map(|most| balance.touch(most, expected)));
        }
        Ok((priced, touched))
    }

    fn balance<'a>(
        &self,
        call: &CallToAdmit<'_>,
        TouchedLimit { account, limit }: &'a TouchedLimit,
    ) -> Result<Balance<'a>, Reason> {
        let (account, end) = self.account_now(account, limit)?;
        let posted = self.state.ledger.accounts.get(&account).map_or(0, |found| found.posted);
        let left = limit.amount.saturating_sub(posted).max(0);
        let held_by_others =
            call.crowding.map_or(0, |crowding| crowding.held_by_others(self.state, &account));
        Ok(Balance { account, end, limit, left, held_by_others })
    }
}

fn price(
    call: &CallToAdmit<'_>,
    demand: &ModelDemand,
    priced_call: PricedCall<'_>,
    balances: &[Balance<'_>],
) -> Result<Priced, NotAdmitted> {
    let PricedCall { state, book, tenant, month, at, .. } = priced_call;
    let upstream = call.route.upstream_or_in(state).ok_or(Reason::UpstreamUnknown)?;
    let settings = upstream.model_provider().ok_or(Reason::ModelUnknown)?;
    let declared = declared_model(upstream, call.item).ok_or(Reason::ModelUnknown)?;
    if demand.is_free {
        return Ok(Priced::default());
    }
    let (provider, model) = upstream.priced_as(declared);
    let used_before = state.month_usage.of(tenant, month);
    let pricing = ModelPricing { tenant, provider, model, used_before: &used_before, at };
    let model_limits = token_limits(book.priced_limits(tenant, upstream, declared, at), declared);
    let hard = balances.iter().find(|one| one.limit.hard && one.limit.measure == Measure::Cost);
    let fees = book.tool_fees(&pricing, upstream.id.as_str(), &demand.provider_tools);
    if let Some(item) = fees.unpriced.as_ref().filter(|_| hard.is_some()) {
        let detail = format!("the fee of {item} is unknown; set it with `ctl price set ID --tools {item}`");
        return Err(NotAdmitted { detail: Some(detail), ..Reason::NoPrice.into() });
    }
    let bounded_by = |calls: Option<u64>, output: u64| {
        let bounds = RequestBounds::of(demand, settings, model_limits, calls, output);
        let mut quote = book.model_hold(&pricing, &bounds.usage, hard.is_some()).map_err(|error| {
            let limit = hard.map(|one| format!(" under limit {}", one.account.limit)).unwrap_or_default();
            NotAdmitted { detail: Some(format!("{provider}/{model}{limit}: {error}")), ..error.into() }
        })?;
        fees.add_to(&pricing, &mut quote);
        Ok::<_, NotAdmitted>(Request { demand, bounds, quote })
    };
    let fits = |calls| {
        bounded_by(Some(calls), SHARED_OUTPUT_TOKENS)?.leaves_room(balances).map_err(NotAdmitted::from)
    };
    let calls = match tool_calls_wanted(demand) {
        Some(wanted) if !fits(wanted)? => Some(highest(1, wanted, fits)?),
        calls => calls,
    };
    let mut request = bounded_by(calls, u64::MAX)?;
    let mut limits = request.fit(balances);
    let output = limits.as_ref().map_or(Some(0), |limits| limits.output);
    if let Some(lowered) = output.filter(|output| *output < request.bounds.output) {
        // Later iterations read the output again, so less of it lowers the bound of the input too.
        request =
            bounded_by(calls, lowered.max(SHARED_OUTPUT_TOKENS).min(request.bounds.output_lowered_max))?;
        limits = request.fit(balances);
    }
    let limits = limits?;
    let answers = limits.output.unwrap_or(0).saturating_mul(demand.choices);
    let price = ModelPrice {
        book: book.clone(),
        provider: provider.to_owned(),
        model: model.to_owned(),
        at,
        used_before: used_before.clone(),
        service: request.bounds.usage.service,
        held: request.quote.hold_for_any_split()?,
        tokens_expected: request.bounds.input_expected.map(|input| input.saturating_add(answers)),
        estimated_input_max: request.bounds.estimated_input_max,
        is_composite: !fees.is_empty(),
        parts: Default::default(),
        fees,
        limits,
        unknown_fields: demand.unknown_fields.clone(),
        remainder: scarcest(balances),
    };
    Ok(Priced::of_request(priced_call, request.quote, price))
}

/// Returns the hard limit of which least is left. Limits of different measures are compared by their shares.
fn scarcest(balances: &[Balance<'_>]) -> Option<Remainder> {
    let is_lasting =
        |one: &&Balance<'_>| one.limit.hard && !one.is_rate_limit() && !one.account.limit.counts_permits();
    let least = |measure: Measure| {
        balances
            .iter()
            .filter(is_lasting)
            .filter(|one| one.limit.measure == measure)
            .min_by_key(|one| one.left)
    };
    let each = [Measure::Cost, Measure::Tokens, Measure::Calls].into_iter().filter_map(least);
    let Balance { account, limit, left, end, .. } =
        each.min_by_key(|one| one.left.saturating_mul(100) / one.limit.amount.max(1))?;
    Some(Remainder { limit: account.limit.clone(), measure: limit.measure, left: *left, end: *end })
}

/// Returns the highest number below `exceeds` that `allows` accepts, and at least `fits`.
fn highest<E>(
    mut fits: u64,
    mut exceeds: u64,
    mut allows: impl FnMut(u64) -> Result<bool, E>,
) -> Result<u64, E> {
    while exceeds.saturating_sub(fits) > 1 {
        let middle = fits.midpoint(exceeds);
        if allows(middle)? {
            fits = middle;
        } else {
            exceeds = middle;
        }
    }
    Ok(fits)
}

/// Returns the declared limits, or else those that were imported with the price.
fn token_limits(imported: TokenLimits, declared: &DeclaredModel) -> TokenLimits {
    let either = |declared: u64, imported: u64| if declared > 0 { declared } else { imported };
    TokenLimits {
        context: either(declared.context_tokens_max, imported.context),
        output: either(declared.output_tokens_max, imported.output),
    }
}
