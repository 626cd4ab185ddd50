//! `ctl cost report`: the costs of a period by group, rounded in tables and exact in structured output.

use std::io::IsTerminal as _;

use anyhow::{Context as _, anyhow};
use clap::{Args, ValueEnum};
use jiff::Timestamp;
use jiff::tz::TimeZone;
use only1mcp_domain::money::PicoUsd;
use only1mcp_proto::admin as pb;
use pb::CostDimension as Wire;
use serde_json::{Value, json};

use super::money::{bar, column, share_text, shares};
use super::period::{TimeRange, range, zone};
use crate::client::session::Session;
use crate::output::line;
use crate::price::text::{count, grouped};
use crate::{audit, parse};

pub(crate) const EXAMPLE: &str = "Examples:
  This month's costs by principal:
    only1mcp ctl cost report --by principal
  Last month by cost center, by Berlin's calendar, for a spreadsheet:
    only1mcp ctl cost report --by cost-center --period last-month --zone Europe/Berlin --output csv
  By a tag (`ctl tenant update --cost-tag`, `--tag-from-attribute` and `--tag-from-call` say where tags come from):
    only1mcp ctl cost report --by tag:team
  The costs that a budget counted:
    only1mcp ctl cost report --by principal --charged-to budget/monthly
  Day by day:
    only1mcp ctl cost report --by day --period 2026-11-01..2026-11-15

Tables round half to even, and their columns add up; JSON and CSV are exact. A record belongs to the moment it was
posted, when its call ended. A period that is not over, or in which a node may still have an open call, is provisional.";

#[derive(ValueEnum, Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum GroupBy {
    Principal,
    Project,
    Tool,
    Upstream,
    Model,
    Provider,
    CostCenter,
    Kind,
    Day,
    Month,
    RequestType,
    /// Given as `tag:KEY`.
    #[value(skip)]
    Tag,
}

/// The dimension by which costs are grouped.
#[derive(Clone, Debug)]
struct Dim {
    by: GroupBy,
    /// The key of the tag; empty for all other dimensions.
    tag: String,
}

fn dimension(text: &str) -> Result<Dim, String> {
    if let Some(tag) = text.strip_prefix("tag:") {
        return Ok(Dim { by: GroupBy::Tag, tag: tag.to_owned() });
    }
    let by = GroupBy::from_str(text, false).map_err(|_| {
        let known = GroupBy::value_variants().iter().filter_map(ValueEnum::to_possible_value);
        let known: Vec<String> = known.map(|value| value.get_name().to_owned()).collect();
        format!("{text:?} is not one of {}, tag:KEY", known.join(", "))
    })?;
    Ok(Dim { by, tag: String::new() })
}

#[derive(Args, Debug)]
pub(crate) struct ReportArgs {
    /// How to group the costs: by principal, project, tool, upstream, model, provider, cost-center, kind, day, month,
    /// request-type, or tag:KEY.
    #[arg(long, default_value = "principal", value_name = "DIM", value_parser = dimension)]
    by: Dim,
    /// this-month, last-month, today, yesterday, this-year, 2026, 2026-11, 2026-11-03, or FROM..TO.
    #[arg(long, default_value = "this-month")]
    period: String,
    /// Time zone of the period, of days and of months, as Europe/Berlin.
    #[arg(long, default_value = "UTC")]
    zone: String,
    /// Only costs that were posted on the accounts of this limit, as budget/ID.
    #[arg(long, value_name = "LIMIT", default_value = "")]
    charged_to: String,
    /// The most groups to list; all others are summed up in one row.
    #[arg(long, default_value_t = 100)]
    groups: u32,
    /// Decimal places of amounts in a table.
    #[arg(long, default_value_t = 4, value_parser = clap::value_parser!(u8).range(0..=12))]
    places: u8,
    /// The tenant; your own by default.
    #[arg(long, default_value = "")]
    tenant: String,
}

impl GroupBy {
    fn wire(self) -> Wire {
        match self {
            Self::Principal => Wire::Principal,
            Self::Project => Wire::Project,
            Self::Tool => Wire::Tool,
            Self::Upstream => Wire::Upstream,
            Self::Model => Wire::Model,
            Self::Provider => Wire::Provider,
            Self::CostCenter => Wire::CostCenter,
            Self::Kind => Wire::Kind,
            Self::Day => Wire::Day,
            Self::Month => Wire::Month,
            Self::RequestType => Wire::RequestType,
            Self::Tag => Wire::Tag,
        }
    }

    fn heading(self) -> &'static str {
        match self {
            Self::Principal => "PRINCIPAL",
            Self::Project => "PROJECT",
            Self::Tool => "TOOL",
            Self::Upstream => "UPSTREAM",
            Self::Model => "MODEL",
            Self::Provider => "PROVIDER",
            Self::CostCenter => "COST CENTER",
            Self::Kind => "KIND",
            Self::Day => "DAY",
            Self::Month => "MONTH",
            Self::RequestType => "REQUEST TYPE",
            Self::Tag => "TAG",
        }
    }

    /// Returns the name of a group. The key of a day or a month is the time at which it begins.
    fn name(self, key: &str, zone: &TimeZone) -> String {
        let format = match self {
            Self::Day => "%Y-%m-%d",
            Self::Month => "%Y-%m",
            _ => return key.to_owned(),
        };
        let at = key.parse().ok().and_then(|ms| Timestamp::from_millisecond(ms).ok());
        at.map_or_else(
            || key.to_owned(),
            |at| at.to_zoned_datetime(zone.clone()).strftime(format).to_string(),
        )
    }
}

impl Dim {
    fn text(&self) -> String {
        let plain = || self.by.to_possible_value().map(|value| value.get_name().to_owned());
        plain().unwrap_or_else(|| format!("tag:{}", self.tag))
    }

    fn heading(&self) -> String {
        match self.by {
            GroupBy::Tag => format!("TAG {}", self.tag.to_uppercase()),
            by => by.heading().to_owned(),
        }
    }
}

/// A row of the report, with its exact amount.
struct Row {
    name: String,
    cost: PicoUsd,
    value: Value,
}

pub(crate) async fn run(session: &Session, args: ReportArgs) -> anyhow::Result<()> {
    let zone = zone(&args.zone).map_err(|problem| anyhow!(problem))?;
    let now_ms = only1mcp_tls::host::HostClock.now_ms();
    let TimeRange { from_ms, to_ms } =
        range(&args.period, &zone, now_ms).map_err(|problem| anyhow!(problem))?;
    let mut request = tonic::Request::new(pb::ReportCostsRequest {
        consistency: session.consistency(),
        tenant: args.tenant.clone(),
        from_ms,
        to_ms,
        by: args.by.by.wire().into(),
        tag: args.by.tag.clone(),
        zone: args.zone.clone(),
        groups_max: args.groups,
        limit: args.charged_to.clone(),
    });
    // The node may have to compute daily totals first.
    request.set_timeout(session.timeout.max(audit::WALK));
    let report = session.costs().report_costs(request).await?.into_inner();
    warn_of_expired(report.expired_before_ms);
    let mut rows = Vec::new();
    for group in &report.groups {
        rows.push(row(args.by.by.name(&group.key, &zone), group)?);
    }
    if let Some(rest) = &report.rest {
        rows.push(row(format!("{} others", count(report.rest_groups)), rest)?);
    }
    let total = row("total".to_owned(), report.total.as_ref().context("the server's answer is incomplete")?)?;
    if session.printer.is_table() {
        table(session, &args, &report, rows, total).await
    } else if session.printer.is_csv() {
        csv(session, &args.by, rows)
    } else {
        let record = json!({
            "tenant": args.tenant,
            "by": args.by.text(),
            "from": parse::time_text(from_ms),
            "to": parse::time_text(to_ms),
            "zone": args.zone,
            "provisional": report.provisional,
            "expired_before": (report.expired_before_ms > 0).then(|| parse::time_text(report.expired_before_ms)),
            "groups": rows.into_iter().map(|row| row.value).collect::<Vec<_>>(),
            "rest_groups": report.rest_groups,
            "too_many_groups": report.too_many_groups,
            "total": total.value,
            "log_index": report.read.map(|read| read.log_index),
        });
        session.printer.record(&record)
    }
}

/// Warns if the period reaches back to records that have expired.
pub(super) fn warn_of_expired(expired_before_ms: u64) {
    if expired_before_ms > 0 {
        let time = parse::time_text(expired_before_ms);
        eprintln!("warning: cost records from before {time} have expired and are not included");
    }
}

fn row(name: String, group: &pb::CostGroup) -> anyhow::Result<Row> {
    let cost = PicoUsd::parse(&group.cost).with_context(|| format!("{:?} is no amount", group.cost))?;
    let units: serde_json::Map<String, Value> =
        group.units.iter().map(|units| (units.meter.clone(), json!(units.units))).collect();
    let text = group.units.iter().map(|units| format!("{} {}", units.meter, count(units.units)));
    let value = json!({
        "name": name,
        "key": group.key,
        "records": group.records,
        "cost_usd": group.cost,
        "corrected_usd": group.corrected,
        "units": units,
        "units_text": text.collect::<Vec<_>>().join(", "),
    });
    Ok(Row { name, cost, value })
}

async fn table(
    session: &Session,
    args: &ReportArgs,
    report: &pb::ReportCostsResponse,
    rows: Vec<Row>,
    total: Row,
) -> anyhow::Result<()> {
    let costs: Vec<PicoUsd> = rows.iter().map(|row| row.cost).collect();
    let texts = column(&costs, total.cost, args.places);
    let shares = shares(&costs);
    let drawn = std::io::stdout().is_terminal();
    let records = rows.into_iter().chain([total]).enumerate().map(|(place, row)| {
        let Row { name, cost, mut value } = row;
        let share = shares.as_ref().and_then(|shares| shares.get(place)).copied();
        let text = texts.get(place).cloned().unwrap_or_else(|| cost.rounded(args.places));
        if let Some(fields) = value.as_object_mut() {
            fields.insert("name".to_owned(), json!(name));
            fields.insert("cost".to_owned(), json!(grouped(&text)));
            fields.insert("share".to_owned(), json!(share.map(|share| share_shown(share, drawn))));
        }
        value
    });
    let records = records.collect();
    let heading = args.by.heading();
    let columns = [
        (heading.as_str(), "name"),
        ("COST USD", "cost"),
        ("SHARE", "share"),
        ("RECORDS", "records"),
        ("UNITS", "units_text"),
    ];
    session.list_with_names(&args.tenant, &columns, records).await?;
    let until = if report.provisional { "; provisional: sums may change" } else { "" };
    line(&format!(
        "from {} to {} ({}){until}",
        parse::time_text(report.from_ms),
        parse::time_text(report.to_ms),
        args.zone
    ))?;
    if report.too_many_groups {
        line("there are more groups than a report keeps apart: a costly one may be among the others")?;
    }
    Ok(())
}

fn share_shown(share: u16, drawn: bool) -> String {
    if drawn { format!("{} {}", bar(share), share_text(share)) } else { share_text(share) }
}

/// Prints exact amounts, one line for each group. The total is left to the spreadsheet.
fn csv(session: &Session, by: &Dim, rows: Vec<Row>) -> anyhow::Result<()> {
    let heading = by.heading();
    let columns = [
        (heading.as_str(), "name"),
        ("COST", "cost_usd"),
        ("CORRECTED", "corrected_usd"),
        ("RECORDS", "records"),
        ("UNITS", "units_text"),
    ];
    session.printer.list(&columns, rows.into_iter().map(|row| row.value).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn dimensions_are_parsed_and_printed() {
        for text in ["principal", "cost-center", "request-type", "tag:team"] {
            assert_eq!(dimension(text).unwrap().text(), text);
        }
        assert_eq!(dimension("tag:team").unwrap().heading(), "TAG TEAM");
        assert_eq!(dimension("cost-center").unwrap().heading(), "COST CENTER");
        assert!(dimension("tag").is_err() && dimension("salary").unwrap_err().ends_with("tag:KEY"));
    }

    #[test]
    fn days_and_months_are_named_in_their_zone() {
        let berlin = zone("Europe/Berlin").unwrap();
        let start = "1774738800000";
        assert_eq!(GroupBy::Day.name(start, &berlin), "2026-03-29");
        assert_eq!(GroupBy::Month.name(start, &berlin), "2026-03");
        assert_eq!(GroupBy::Day.name(start, &zone("UTC").unwrap()), "2026-03-28");
        assert_eq!(GroupBy::Tool.name("demo__echo", &berlin), "demo__echo");
        assert_eq!(GroupBy::Day.name("soon", &berlin), "soon");
    }
}
