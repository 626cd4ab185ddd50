//! Exchange rates, which hold for all tenants: put, list, delete.

use std::ops::Bound;

use only1mcp_domain::command::{Command, RecordCommand};
use only1mcp_domain::ids::TenantId;
use only1mcp_domain::price::{Currency, ExchangeRate};
use only1mcp_domain::state::Versioned;
use only1mcp_domain::time::TimestampMs;
use only1mcp_proto::admin as pb;

use super::values;
use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;
use crate::page::Listing;

/// Builds the rate that a request describes. The caller sets `valid_from`.
pub(crate) fn from_wire(message: Option<pb::ExchangeRate>) -> Result<ExchangeRate, AdminError> {
    let message = message.ok_or_else(|| AdminError::invalid("rate", "is missing"))?;
    Ok(ExchangeRate {
        currency: parse_currency("rate.currency", &message.currency)?,
        usd_per_unit: values::exact("rate.usd_per_unit", &message.usd_per_unit)?,
        valid_from: TimestampMs::default(),
        version: 0,
    })
}

fn parse_currency(field: &str, text: &str) -> Result<Currency, AdminError> {
    Currency::parse(text).map_err(|error| AdminError::invalid(field, error))
}

pub(crate) async fn put(
    core: &Core,
    call: &AdminCall,
    message: pb::PutExchangeRateRequest,
) -> Result<pb::PutExchangeRateResponse, AdminError> {
    let mut rate = from_wire(message.rate.clone())?;
    let valid_from = message.rate.as_ref().and_then(|rate| rate.valid_from_ms);
    let write = core.write(call, &message, TenantId::system(), |draft, _| {
        rate.valid_from = values::valid_from(valid_from, draft);
        Ok(Command::Record(RecordCommand::PutExchangeRate(rate)))
    });
    Ok(pb::PutExchangeRateResponse { result: write.await? })
}

pub(crate) fn to_wire(record: &Versioned<ExchangeRate>) -> pb::ExchangeRateRecord {
    let ExchangeRate { currency, usd_per_unit, valid_from, version } = &record.value;
    let message = pb::ExchangeRate {
        currency: currency.to_string(),
        usd_per_unit: usd_per_unit.to_string(),
        valid_from_ms: Some(valid_from.0),
        version: *version,
    };
    pb::ExchangeRateRecord { rate: Some(message), revision: record.revision }
}

pub(crate) async fn list(
    core: &Core,
    call: &AdminCall,
    message: pb::ListExchangeRatesRequest,
) -> Result<pb::ListExchangeRatesResponse, AdminError> {
    let only = match message.currency.as_str() {
        "" => None,
        text => Some(parse_currency("currency", text)?),
    };
    let view = core.read(call, message.consistency, &call.identity.tenant).await?;
    let filters = [message.currency.as_str()];
    let list = Listing::start(&core.pins, call, view, message.page_size, &message.page_token, &filters)?;
    let start = match (&list.after, only) {
        (Some(after), _) => Bound::Excluded(parse_key(after)?),
        (None, Some(currency)) => Bound::Included((currency, TimestampMs(0))),
        (None, None) => Bound::Unbounded,
    };
    let rates = &list.view.state.rates;
    let within = |(currency, _): &(Currency, TimestampMs)| only.is_none_or(|only| only == *currency);
    let key_text = |(currency, from): &(Currency, TimestampMs)| format!("{currency} {}", from.0);
    let (rows, next_page_token) = list.take(&core.pins, rates, start, within, |_| true, key_text);
    let records = rows.into_iter().map(to_wire).collect();
    Ok(pb::ListExchangeRatesResponse { read: core.read_info(&list.view), records, next_page_token })
}

fn parse_key(text: &str) -> Result<(Currency, TimestampMs), AdminError> {
    let parsed = || {
        let (currency, from) = text.split_once(' ')?;
        Some((Currency::parse(currency).ok()?, TimestampMs(from.parse().ok()?)))
    };
    parsed().ok_or(AdminError::PageTokenInvalid)
}

pub(crate) async fn delete(
    core: &Core,
    call: &AdminCall,
    message: pb::DeleteExchangeRateRequest,
) -> Result<pb::DeleteExchangeRateResponse, AdminError> {
    let currency = parse_currency("currency", &message.currency)?;
    let valid_from = TimestampMs(message.valid_from_ms);
    let command = Command::Record(RecordCommand::DeleteExchangeRate { currency, valid_from });
    let result = core.write(call, &message, TenantId::system(), |_, _| Ok(command)).await?;
    Ok(pb::DeleteExchangeRateResponse { result })
}
