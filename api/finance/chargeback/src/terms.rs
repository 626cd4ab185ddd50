//! Decides whether a month can be closed, and fixes what all of its statements have in common.

use only1mcp_domain::hash::Sha3;
use only1mcp_domain::ids::TenantId;
use only1mcp_domain::model::{ClosedMonth, StatementPolicy};
use only1mcp_domain::money::Exact;
use only1mcp_domain::price::{Currency, ExchangeRate};
use only1mcp_domain::state::State;
use only1mcp_domain::time::TimestampMs;
use only1mcp_text::period::TimeRange;
use serde::{Deserialize, Serialize};

use crate::error::ChargebackError;
use crate::month::{Month, calendar, date};
use crate::statement::is_default;

const TITLE: &str = "Chargeback statement";

/// Everything that the statements of a month depend on, apart from its cost records. Terms that an old release stored
/// lack some fields, and their statements are still computed and rendered without them.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Terms {
    pub tenant: String,
    pub month: String,
    pub zone: String,
    /// The period in which the cost records were posted. The end is exclusive.
    pub starts_at_ms: u64,
    pub ends_at_ms: u64,
    /// The first and the last day of that period in the zone. They are stored, so that a document does not depend on its
    /// verifier's time zone database.
    #[serde(default, skip_serializing_if = "is_default")]
    pub days: Option<[String; 2]>,
    pub issued_at_ms: u64,
    /// The date of `issued_at_ms` in the zone.
    pub issued_on: String,
    pub currency: String,
    pub usd_per_unit: String,
    /// The date from which the exchange rate is valid; empty for USD.
    #[serde(default, skip_serializing_if = "is_default")]
    pub rate_date: String,
    pub markup_percent: String,
    pub title: String,
    pub issuer: String,
    #[serde(default, skip_serializing_if = "is_default")]
    pub note: String,
    /// Empty for the built-in template.
    #[serde(default, skip_serializing_if = "is_default")]
    pub template_sha3_256: String,
    /// Whether allowances that a restore or a recovery counted as spent are left out.
    #[serde(default, skip_serializing_if = "is_default")]
    pub waives_recovery: bool,
    /// The id of the tenant's billing account.
    #[serde(default, skip_serializing_if = "is_default")]
    pub billing_account: String,
    /// Whether the statements divide their costs by basis.
    #[serde(default, skip_serializing_if = "is_default")]
    pub shows_basis: bool,
    /// Whether `estimated_calls` includes calls with estimated usage, and not only held ones.
    #[serde(default, skip_serializing_if = "is_default")]
    pub counts_estimates: bool,
    /// Corrections of the month's calls that were posted after it are included up to this audit index.
    #[serde(default, skip_serializing_if = "is_default")]
    pub corrections_through: u64,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Purpose {
    Close,
    /// The month need not have ended, nor be the next one.
    Preview,
}

/// Returns the time zone in which the tenant's months begin.
pub fn zone_of<'a>(state: &'a State, tenant: &'a TenantId) -> &'a str {
    let reporting_zone = state.tenants.get(tenant).and_then(|record| record.value.reporting_zone.as_deref());
    setting(state.statement_policy(tenant), |policy| &policy.zone, reporting_zone.unwrap_or("UTC"))
}

/// Returns the month that must be closed next, which is never one whose records have expired. `None` if none is closed.
pub fn next_open_month(state: &State, tenant: &TenantId) -> Option<Month> {
    let last = state.closed_months(tenant).last()?;
    let month = Month::parse(last.id.as_str()).ok()?;
    if state.is_closing(last) {
        return Some(month);
    }
    let (kept_from, zone) = (state.costs_expired_before(tenant), zone_of(state, tenant));
    if last.ends_at_ms >= kept_from.0 {
        return Some(month.next());
    }
    let oldest = Month::containing(kept_from, zone).ok()?;
    let oldest_complete = if oldest.start(zone).ok()? < kept_from { oldest.next() } else { oldest };
    Some(oldest_complete.max(month.next().next()))
}

fn setting<'a>(
    policy: Option<&'a StatementPolicy>,
    field: fn(&StatementPolicy) -> &String,
    default: &'a str,
) -> &'a str {
    policy.map(field).filter(|text| !text.is_empty()).map_or(default, String::as_str)
}

impl Terms {
    /// Returns the terms of an open month by the tenant's present policy.
    pub fn new(
        state: &State,
        tenant: &TenantId,
        month: Month,
        purpose: Purpose,
    ) -> Result<Self, ChargebackError> {
        let (policy, zone) = (state.statement_policy(tenant), zone_of(state, tenant));
        let (start, end) = period(state, tenant, month, purpose)?;
        let currency = setting(policy, |policy| &policy.currency, "USD");
        let (usd_per_unit, rate_date) = match rate(state, currency, end)? {
            Some(rate) => (rate.usd_per_unit, date(rate.valid_from, zone)?.to_string()),
            None => (Exact::ONE, String::new()),
        };
        let markup = Exact::parse(setting(policy, |policy| &policy.markup_percent, "0"));
        let days = calendar(zone)?.days(TimeRange { from_ms: start.0, to_ms: end.0 });
        let record = state.tenants.get(tenant).map(|record| &record.value);
        let name = record.map_or(tenant.as_str(), |record| &record.name);
        Ok(Self {
            tenant: tenant.to_string(),
            month: month.to_string(),
            zone: zone.to_owned(),
            starts_at_ms: start.0,
            ends_at_ms: end.0,
            days: Some(days),
            issued_at_ms: state.log_time.0,
            issued_on: date(state.log_time, zone)?.to_string(),
            currency: currency.to_owned(),
            usd_per_unit: usd_per_unit.to_string(),
            rate_date,
            markup_percent: markup.map_err(ChargebackError::malformed)?.to_string(),
            title: setting(policy, |policy| &policy.title, TITLE).to_owned(),
            issuer: setting(policy, |policy| &policy.issuer, name).trim().to_owned(),
            note: setting(policy, |policy| &policy.note, "").trim().to_owned(),
            template_sha3_256: Self::digest_of(setting(policy, |policy| &policy.template, "")),
            waives_recovery: true,
            billing_account: record.map(|record| record.billing_account.id.clone()).unwrap_or_default(),
            shows_basis: true,
            counts_estimates: true,
            corrections_through: state.chain.index.0,
        })
    }

    /// Returns `template_sha3_256` for a template.
    pub fn digest_of(template: &str) -> String {
        if template.is_empty() { String::new() } else { Sha3::digest(template).to_string() }
    }

    pub fn period(&self) -> (TimestampMs, TimestampMs) {
        (TimestampMs(self.starts_at_ms), TimestampMs(self.ends_at_ms))
    }
}

fn period(
    state: &State,
    tenant: &TenantId,
    month: Month,
    purpose: Purpose,
) -> Result<(TimestampMs, TimestampMs), ChargebackError> {
    let zone = zone_of(state, tenant);
    let (mut start, end) = (month.start(zone)?, month.next().start(zone)?);
    if purpose == Purpose::Close && end > state.log_time {
        return Err(ChargebackError::NotEnded { month, zone: zone.to_owned() });
    }
    if let Some(ClosedMonth { id, ends_at_ms, .. }) = state.closed_months(tenant).last() {
        let last = Month::parse(id.as_str())?;
        if purpose == Purpose::Close && month <= last {
            return Err(ChargebackError::TooEarly { month, last });
        }
        // The zone may have changed since, and no record may be billed twice or not at all.
        if month == last.next() {
            start = TimestampMs(*ends_at_ms);
        }
    }
    if start < state.costs_expired_before(tenant) {
        return Err(ChargebackError::RecordsExpired { month });
    }
    match next_open_month(state, tenant) {
        Some(next) if purpose == Purpose::Close && next != month => Err(ChargebackError::NotNext { next }),
        _ => Ok((start, end)),
    }
}

/// Returns the last rate before `end`, or else the first one after it, because superseded rates are deleted. `None` for USD.
fn rate<'a>(
    state: &'a State,
    currency: &str,
    end: TimestampMs,
) -> Result<Option<&'a ExchangeRate>, ChargebackError> {
    let code = Currency::parse(currency).map_err(ChargebackError::malformed)?;
    if code == Currency::USD {
        return Ok(None);
    }
    let rates = || {
        state.rates.range((code, TimestampMs(0))..=(code, TimestampMs(u64::MAX))).map(|(_, rate)| &rate.value)
    };
    let found = rates().take_while(|rate| rate.valid_from < end).last().or_else(|| rates().next());
    found.map(Some).ok_or_else(|| ChargebackError::NoRate { currency: currency.to_owned() })
}
