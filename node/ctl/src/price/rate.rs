//! `ctl price rate`: exchange rates to USD.

use anyhow::bail;
use clap::Subcommand;
use only1mcp_proto::admin as pb;
use serde_json::{Value, json};

use super::text::decimal;
use crate::client::session::Session;
use crate::client::write::WriteArgs;
use crate::parse;

const SET_EXAMPLE: &str = "Examples:
  The value of a euro from now on:
    only1mcp ctl price rate set EUR 1.0837
  The value of a euro from a later time on:
    only1mcp ctl price rate set EUR 1.09 --valid-from 2027-01-01T00:00:00Z";
const LIST_EXAMPLE: &str = "Example:
  only1mcp ctl price rate list";
const SHOW_EXAMPLE: &str = "Example:
  only1mcp ctl price rate show EUR";
const DELETE_EXAMPLE: &str = "Example:
  only1mcp ctl price rate delete EUR --valid-from 2027-01-01T00:00:00Z";

#[derive(Subcommand, Debug)]
pub(crate) enum Command {
    /// Sets the value of one unit of a currency in USD, for all tenants.
    #[command(after_help = SET_EXAMPLE)]
    Set {
        /// Currency, such as EUR.
        currency: String,
        /// Value in USD, such as 1.0837.
        #[arg(value_parser = decimal)]
        usd: String,
        /// When the rate begins to apply: a time, such as 2027-01-01, or a duration from now, such as 30d; now by
        /// default.
        #[arg(long, value_parser = parse::future_time)]
        valid_from: Option<u64>,
        #[command(flatten)]
        write: WriteArgs,
    },
    /// Lists all rates, with past and future ones.
    #[command(after_help = LIST_EXAMPLE)]
    List,
    /// Shows the rates of one currency.
    #[command(after_help = SHOW_EXAMPLE)]
    Show {
        /// The currency, such as EUR.
        currency: String,
    },
    /// Deletes one rate.
    #[command(after_help = DELETE_EXAMPLE)]
    Delete {
        /// The currency, such as EUR.
        currency: String,
        /// The start time of the rate, as `rate list` shows it.
        #[arg(long, value_parser = parse::time_ms)]
        valid_from: u64,
        #[command(flatten)]
        write: WriteArgs,
    },
}

pub(crate) async fn run(session: &Session, command: Command) -> anyhow::Result<()> {
    match command {
        Command::Set { currency, usd, valid_from, write } => {
            let rate = pb::ExchangeRate {
                currency: currency.clone(),
                usd_per_unit: usd,
                valid_from_ms: valid_from,
                version: 0,
            };
            let request = pb::PutExchangeRateRequest { options: write.options(), rate: Some(rate) };
            let result = session.send(request).await?.result;
            crate::cost::note_if_backdated(valid_from, "system");
            session.report_write(&format!("rate of {currency} is set"), result, json!({"currency": currency}))
        }
        Command::List => list(session, String::new()).await,
        Command::Show { currency } => list(session, currency).await,
        Command::Delete { currency, valid_from, write } => {
            let options = write.options();
            let request = pb::DeleteExchangeRateRequest {
                options,
                currency: currency.clone(),
                valid_from_ms: valid_from,
            };
            let result = session.send(request).await?.result;
            session.report_write(
                &format!("rate of {currency} is deleted"),
                result,
                json!({"currency": currency}),
            )
        }
    }
}

async fn list(session: &Session, currency: String) -> anyhow::Result<()> {
    let request = pb::ListExchangeRatesRequest { currency: currency.clone(), ..Default::default() };
    let records: Vec<Value> = session.list_all(request).await?.iter().map(to_json).collect();
    if records.is_empty() && !currency.is_empty() {
        bail!("there is no rate of {currency}; `ctl price rate set {currency} USD` sets one");
    }
    let columns = [
        ("CURRENCY", "currency"),
        ("IN USD", "usd_per_unit"),
        ("VALID FROM", "valid_from"),
        ("VERSION", "version"),
    ];
    session.printer.list(&columns, records)
}

fn to_json(record: &pb::ExchangeRateRecord) -> Value {
    let Some(rate) = &record.rate else { return Value::Null };
    json!({
        "currency": rate.currency,
        "usd_per_unit": rate.usd_per_unit,
        "valid_from": rate.valid_from_ms.map(parse::time_text),
        "valid_from_ms": rate.valid_from_ms,
        "version": rate.version,
        "revision": record.revision,
    })
}
