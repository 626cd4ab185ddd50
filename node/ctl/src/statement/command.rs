//! The subcommands of `ctl statement`.

use std::path::PathBuf;

use anyhow::bail;
use clap::{Args, Subcommand, ValueEnum};
use only1mcp_proto::{admin as pb, model as m};
use serde_json::json;

use super::configure::{self, ConfigureArgs};
use super::receive::{Received, receive};
use crate::client::session::Session;
use crate::parse::time_text;
use crate::{audit, output, records};

const CLOSE_EXAMPLE: &str = "Examples:
  Check the month, close it, and write a PDF for each cost center:
    only1mcp ctl statement preview 2026-11
    only1mcp ctl statement close 2026-11
    only1mcp ctl statement get 2026-11 --dir statements

A month cannot be reopened. Later corrections appear in the month in which they are made. Repeating the command is safe.";

const GET_EXAMPLE: &str = "Examples:
  All statements of a month, in every format:
    only1mcp ctl statement get 2026-11 --format pdf,html,csv --dir statements
  One of them:
    only1mcp ctl statement get 2026-11-0003
    only1mcp ctl statement get 2026-11 --cost-center research

Each statement comes with a proof, against which `only1mcp audit verify --statement FILE` checks it.";

#[derive(Subcommand, Debug)]
pub(crate) enum Command {
    /// Shows the statements that closing a month would issue now, and writes drafts of them.
    Preview(PreviewArgs),
    /// Closes a month permanently, and issues a numbered statement for each cost center.
    #[command(after_help = CLOSE_EXAMPLE)]
    Close(CloseArgs),
    /// Lists the closed months, or the statements of one.
    List(ListArgs),
    /// Writes the statements of a closed month as PDF, HTML or CSV, with their proofs.
    #[command(after_help = GET_EXAMPLE)]
    Get(GetArgs),
    /// Shows or sets the time zone, currency, markup, wording and template of future statements.
    #[command(after_help = configure::EXAMPLE)]
    Configure(Box<ConfigureArgs>),
    /// Prints the built-in HTML template, as a starting point for your own. Needs no cluster.
    Template,
}

#[derive(ValueEnum, Clone, Copy, Debug)]
enum Format {
    Pdf,
    Html,
    Csv,
}

#[derive(Args, Debug)]
pub(crate) struct CloseArgs {
    /// The month, such as 2026-11 or last-month.
    month: String,
    #[arg(long, default_value = "")]
    tenant: String,
}

#[derive(Args, Debug)]
pub(crate) struct ListArgs {
    /// The month, such as 2026-11 or last-month. Without it, or for a longer period such as 2026-Q4 or FY2027, the
    /// months are listed.
    month: Option<String>,
    #[arg(long, default_value = "")]
    tenant: String,
}

#[derive(Args, Debug)]
pub(crate) struct PreviewArgs {
    /// The month, such as 2026-11, last-month or this-month.
    #[arg(required_unless_present = "period")]
    month: Option<String>,
    /// The month, instead of the argument.
    #[arg(long, value_name = "MONTH", conflicts_with = "month")]
    period: Option<String>,
    /// Write drafts in these formats.
    #[arg(long, value_enum, value_delimiter = ',')]
    format: Vec<Format>,
    #[command(flatten)]
    selection: Selection,
}

#[derive(Args, Debug)]
pub(crate) struct GetArgs {
    /// A month, such as 2026-11 or last-month, or the number of one statement, such as 2026-11-0003.
    #[arg(value_name = "MONTH|NUMBER")]
    name: String,
    /// The formats to write.
    #[arg(long, value_enum, value_delimiter = ',', default_value = "pdf")]
    format: Vec<Format>,
    #[command(flatten)]
    selection: Selection,
}

#[derive(Args, Debug)]
struct Selection {
    /// Only the statement of this cost center; '' for unallocated costs.
    #[arg(long, value_name = "NAME")]
    cost_center: Option<String>,
    /// The directory to write into. It is created if it is missing.
    #[arg(long, default_value = ".")]
    dir: PathBuf,
    #[arg(long, default_value = "")]
    tenant: String,
}

impl Selection {
    fn request(
        &self,
        month: &str,
        position: u32,
        formats: &[Format],
    ) -> tonic::Request<pb::GetStatementsRequest> {
        let number = |format: &Format| match format {
            Format::Pdf => pb::StatementFormat::Pdf as i32,
            Format::Html => pb::StatementFormat::Html as i32,
            Format::Csv => pb::StatementFormat::Csv as i32,
        };
        audit::without_deadline(pb::GetStatementsRequest {
            tenant: self.tenant.clone(),
            month: month.to_owned(),
            position,
            cost_center: self.cost_center.clone(),
            formats: formats.iter().map(number).collect(),
        })
    }
}

pub(crate) fn print_template() -> anyhow::Result<()> {
    output::line(only1mcp_statements::BUILT_IN_TEMPLATE)
}

pub(crate) async fn run(session: &Session, command: Command) -> anyhow::Result<()> {
    let (received, status): (Received, _) = match command {
        Command::Template => return print_template(),
        Command::Configure(args) => return configure::run(session, *args).await,
        Command::List(ListArgs { month: None, tenant }) => return list_months(session, &tenant, None).await,
        Command::List(ListArgs { month: Some(month), tenant }) => {
            if let Some(months) = several_months(session, &tenant, &month).await? {
                return list_months(session, &tenant, Some(months)).await;
            }
            let request =
                audit::without_deadline(pb::GetStatementsRequest { tenant, month, ..Default::default() });
            (receive(session.call_once(request).await?, None).await?, "closed")
        }
        Command::Close(CloseArgs { month, tenant }) => (
            receive(
                session.call_once(audit::without_deadline(pb::CloseMonthRequest { tenant, month })).await?,
                None,
            )
            .await?,
            "closed",
        ),
        Command::Preview(PreviewArgs { month, period, format, selection }) => {
            let month = month.or(period).unwrap_or_default();
            let response =
                session.call_once(selection.request(&month, 0, &format).map(pb::PreviewMonthRequest)).await?;
            (receive(response, Some(&selection.dir)).await?, "open")
        }
        Command::Get(GetArgs { name, format, selection }) => {
            let (month, position) = month_and_position(&name)?;
            let response = session.call_once(selection.request(month, position, &format)).await?;
            (receive(response, Some(&selection.dir)).await?, "closed")
        }
    };
    received.print(session, status).await
}

/// Splits the number of a statement. The position of a whole month is 0.
fn month_and_position(name: &str) -> anyhow::Result<(&str, u32)> {
    let Some((month, position)) = name.rsplit_once('-').filter(|(month, _)| month.contains('-')) else {
        return Ok((name, 0));
    };
    // Two digits would be the day of a date.
    match position.parse() {
        Ok(number @ 1..) if position.len() >= 4 => Ok((month, number)),
        _ => bail!(
            "{name:?} is neither a month, such as 2026-11, nor a statement number, such as 2026-11-0003"
        ),
    }
}

/// Returns the first and the last month of a period that consists of several whole months.
async fn several_months(session: &Session, tenant: &str, text: &str) -> anyhow::Result<Option<[String; 2]>> {
    let calendar = crate::conventions::time::calendar(session, tenant, None).await?;
    let Ok(range) = calendar.parse(text, only1mcp_tls::host::HostClock.now_ms()) else { return Ok(None) };
    let is_whole = calendar.whole_days(range).is_some_and(|(first, end)| first.day() == 1 && end.day() == 1);
    let [first, last] = [range.from_ms, range.to_ms - 1].map(|ms| calendar.format(ms, "%Y-%m"));
    if !is_whole || first == last {
        return Ok(None);
    }
    eprintln!("closed months of {}", calendar.days(range).join(" through "));
    Ok(Some([first, last]))
}

async fn list_months(session: &Session, tenant: &str, only: Option<[String; 2]>) -> anyhow::Result<()> {
    let mut months = Vec::new();
    for known in records::list(session, "closed_month", tenant).await? {
        if let Some(pb::record::Kind::Plain(plain)) = known.record.and_then(|record| record.kind)
            && let Some(m::plain_record::Kind::ClosedMonth(month)) = plain.kind
            && only.as_ref().is_none_or(|[first, last]| (first..=last).contains(&&month.id))
        {
            let is_complete = month.part_sizes.iter().sum::<u32>() == month.statements;
            months.push(json!({
                "month": month.id,
                "status": if is_complete { "closed" } else { "unfinished" },
                "statements": month.statements,
                "total": month.total,
                "currency": month.currency,
                "markup_percent": month.markup_percent,
                "cost_usd": month.cost_usd,
                "closed_at": time_text(month.closed_at_ms),
            }));
        }
    }
    let columns = [
        ("MONTH", "month"),
        ("STATUS", "status"),
        ("STATEMENTS", "statements"),
        ("TOTAL", "total"),
        ("CURRENCY", "currency"),
        ("MARKUP %", "markup_percent"),
        ("COST USD", "cost_usd"),
        ("CLOSED AT", "closed_at"),
    ];
    session.printer.list(&columns, months)
}
