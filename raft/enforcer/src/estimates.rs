//! Prices estimated tokens, and counts them toward limits on tokens.
//!
//! A result has no known size, so nothing is held on those limits: they are checked before a call and charged after it.
//! Money is held as for any other meter. INVARIANT: P1

use only1mcp_cluster::ReportedUsage;
use only1mcp_domain::State;
use only1mcp_domain::ledger::{AccountKey, Charge, Limit, limit_of_account};
use only1mcp_domain::price::{Meter, Metering, Quote};
use only1mcp_domain::time::TimestampMs;
use only1mcp_domain::tokens::{DeliveredKind, TokenEstimate};

use crate::local_allowances::Shortage;

/// The tokens that are known before anything is held.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Estimated {
    Arguments(u64),
    /// The client has received them already, so they cannot be refused.
    Delivered {
        kind: DeliveredKind,
        tokens: u64,
        is_priced: bool,
    },
}

impl Estimated {
    pub(crate) fn is_delivered(self) -> bool {
        matches!(self, Self::Delivered { .. })
    }

    pub(crate) fn is_definitions(self) -> bool {
        matches!(self, Self::Delivered { kind: DeliveredKind::Definitions, .. })
    }

    /// Whether limits and prices use the estimate. They do not where the upstream reports the tokens of the call.
    pub(crate) fn is_charged(self, metering: Option<&Metering>) -> bool {
        self.is_definitions() || !reports_tokens(metering)
    }

    /// Sets the bounds that are known exactly. Content outside a call costs only its tokens.
    pub(crate) fn adjust(self, quote: &mut Quote, metering: Option<&Metering>) {
        let is_reported = reports_tokens(metering);
        let (meter, tokens) = match self {
            Self::Arguments(_) if is_reported => return,
            Self::Arguments(tokens) => (Meter::UncachedInput, tokens),
            Self::Delivered { kind, tokens, is_priced } => {
                quote.lines.retain(|line| {
                    // The call that began a task was charged its bound.
                    let is_paid = kind == DeliveredKind::TaskResult && line.bound.is_some();
                    line.meter == Meter::Output && is_priced && !is_reported && !is_paid
                });
                (Meter::Output, tokens)
            }
        };
        quote.lines.iter_mut().filter(|line| line.meter == meter).for_each(|line| line.bound = Some(tokens));
    }
}

fn reports_tokens(metering: Option<&Metering>) -> bool {
    metering.is_some_and(Metering::reports_tokens)
}

/// The estimate of one call, and where it counts.
pub(crate) struct Counting {
    pub(crate) tokens: TokenEstimate,
    /// Whether the result is fetched later.
    pub(crate) is_deferred: bool,
    /// See [`Estimated::is_charged`].
    pub(crate) is_charged: bool,
    /// With the end of each period.
    pub(crate) accounts: Vec<(AccountKey, TimestampMs)>,
}

impl Counting {
    pub(crate) fn new(estimated: Estimated, metering: Option<&Metering>) -> Self {
        let tokens = match estimated {
            Estimated::Arguments(arguments) => TokenEstimate { arguments, result: 0 },
            Estimated::Delivered { tokens, .. } => TokenEstimate { arguments: 0, result: tokens },
        };
        Self { tokens, is_deferred: false, is_charged: estimated.is_charged(metering), accounts: Vec::new() }
    }

    /// Ends the call. Returns `used` with the estimate, if the quote has a price for that.
    pub(crate) fn settle(&mut self, used: &ReportedUsage, quote: Option<&Quote>) -> Option<ReportedUsage> {
        let is_unused = |meter: Meter| !meter.is_token() || used.amounts.get(meter) == Some(0);
        if Meter::ORIGINAL.into_iter().all(is_unused) && used.amounts.tokens() == Ok(0) {
            self.tokens = TokenEstimate::default();
            return None;
        }
        let lines = &quote.filter(|_| self.is_charged)?.lines;
        let mut used = ReportedUsage { estimated: used.estimated || lines.is_empty(), ..used.clone() };
        for line in lines.iter().filter(|line| line.meter.is_token()) {
            let units = match line.meter {
                Meter::UncachedInput => self.tokens.arguments,
                Meter::Output if self.is_deferred && line.bound.is_some() => continue,
                Meter::Output => self.tokens.result,
                _ => 0,
            };
            used.amounts.set(line.meter, units);
            used.estimated = true;
        }
        Some(used)
    }

    pub(crate) fn take_charges(&mut self) -> impl Iterator<Item = Charge> {
        let amount = i128::from(self.tokens.total());
        let accounts = self.accounts.drain(..).filter(move |_| amount > 0);
        accounts.map(move |(account, end)| Charge { account, end, amount, held: false, beyond: 0 })
    }
}

/// Checks that `tokens`, and at least one, are left of a hard limit. A call with reported tokens needs this too, because
/// estimates do not reduce what its node was lent.
pub(crate) fn check_remainder(
    state: &State,
    (account, end): &(AccountKey, TimestampMs),
    limit: &Limit,
    tokens: i128,
) -> Result<(), Shortage> {
    let posted = state.ledger.accounts.get(account).map(|found| found.posted);
    if tokens.max(1) > limit.amount.saturating_sub(posted.unwrap_or(0)) {
        return Err(Shortage::Exceeded { account: account.clone(), end: *end });
    }
    if posted.is_none() && !state.ledger.has_capacity(account, state.feature_level()) {
        return Err(Shortage::TooManyAccounts { account: account.clone(), end: *end });
    }
    Ok(())
}

/// Whether a charge takes the remainder of a hard limit.
pub(crate) fn exhausts_limit(state: &State, charge: &Charge) -> bool {
    let posted = || state.ledger.accounts.get(&charge.account).map_or(0, |found| found.posted);
    limit_of_account(state, &charge.account)
        .is_some_and(|limit| limit.hard && posted().saturating_add(charge.amount) >= limit.amount)
}
