//! `ctl cost report`: the costs of a period by group, rounded in tables and exact in structured output.

use std::io::IsTerminal as _;

use anyhow::{Context as _, anyhow, ensure};
use clap::Args;
use only1mcp_domain::money::PicoUsd;
use only1mcp_proto::admin as pb;
use only1mcp_proto::shares::Shares;
use serde_json::{Map, Value, json};

use super::dimension::{Dim, ScopeArgs, dimension};
use super::money::{amount, bar, column, share_text, shares};
use super::period::TimeRange;
use super::{basis, comparison};
use crate::client::session::Session;
use crate::conventions::time::{ReportPeriod, ZonedTimeArgs, parse_period};
use crate::output::line;
use crate::parse;
use crate::price::text::{count, grouped};

pub(crate) const EXAMPLE: &str = "Examples:
  This month's costs by principal:
    only1mcp ctl cost report --by principal
  Last month by cost center, by Berlin's calendar, for a spreadsheet:
    only1mcp ctl cost report --by cost-center --period last-month --zone Europe/Berlin --output csv
  By several dimensions, compared with the previous period:
    only1mcp ctl cost report --by cost-center,team,model --compare
  By the groups that callers had at the time, and the people behind one group's costs:
    only1mcp ctl cost report --by group
    only1mcp ctl cost report --by principal --where group=engineering
  One team's tools, and your own costs:
    only1mcp ctl cost report --by tool --where team=search
    only1mcp ctl cost report --by tool --mine
  Model and tool costs of each agent session, and one session's details:
    only1mcp ctl cost report --by session,request-type
    only1mcp ctl cost report --by tool --where session=alice/nightly-42
  By a tag (`ctl tenant update --cost-tag`, `--tag-from-attribute` and `--tag-from-call` say where tags come from):
    only1mcp ctl cost report --by tag:team
  The costs that a budget counted:
    only1mcp ctl cost report --by principal --charged-to budget/monthly
  The tools whose calls were charged their hold (other bases: reported, estimated, unpriced):
    only1mcp ctl cost report --by tool --where basis=hold
  Day by day:
    only1mcp ctl cost report --by day --period 2026-11-01..=2026-11-15

Tables round half to even, and their columns add up; JSON and CSV are exact. A record belongs to the moment it was
posted, when its call ended. A period that is not over, or in which a node may still have an open call, is provisional.";

#[derive(Args, Debug)]
pub(crate) struct ReportArgs {
    /// How to group the costs: by principal, project, tool, upstream, model, provider, cost-center, team, group, kind,
    /// day, month, request-type, agent, session, run, run-chain, basis, or tag:KEY. Separate several with commas.
    #[arg(long, default_value = "principal", value_name = "DIM", value_parser = dimension, value_delimiter = ',')]
    by: Vec<Dim>,
    #[command(flatten)]
    scope: ScopeArgs,
    /// Compare with the previous period, or with this one. The previous period is truncated to the elapsed length of
    /// the current one.
    #[arg(long, value_name = "PERIOD", num_args = 0..=1, default_missing_value = "previous")]
    compare: Option<String>,
    /// Count each correction at the time of its call, and not when it was posted.
    #[arg(long)]
    call_date: bool,
    /// The same as `--where group=GROUP`: only the calls that people made as its members.
    #[arg(long, value_name = "GROUP")]
    members_of: Option<String>,
    /// The period, such as yesterday, last-month, 2026-11, 2026-Q3, FY2027, last-fiscal-quarter, 2026-04..2027-03 or
    /// 2026-11-01..=2026-11-15.
    #[arg(long, default_value = "this-month")]
    period: String,
    #[command(flatten)]
    time: ZonedTimeArgs,
    /// Time zone of the period, of days and of months, such as Europe/Berlin; the tenant's reporting zone by default.
    #[arg(long)]
    zone: Option<String>,
    /// Only costs that were posted on the accounts of this limit, such as budget/ID.
    #[arg(long, value_name = "LIMIT", default_value = "")]
    charged_to: String,
    /// The maximum number of groups to list; all others are summed up in one row.
    #[arg(long, default_value_t = 100)]
    groups: u32,
    /// Decimal places of amounts in a table.
    #[arg(long, default_value_t = 4, value_parser = clap::value_parser!(u8).range(0..=12))]
    places: u8,
    #[arg(long, default_value = "")]
    tenant: String,
}

/// A row of the report, with its exact amounts.
struct Row {
    cost: PicoUsd,
    previous: Option<PicoUsd>,
    fields: Map<String, Value>,
    group: pb::CostGroup,
}

pub(crate) async fn run(session: &Session, args: ReportArgs) -> anyhow::Result<()> {
    let period = args.time.resolve(session, &args.tenant, &args.period, args.zone.as_deref()).await?;
    let zone = period.calendar.zone().clone();
    let request = request(session, &args, &period)?;
    let compared = request.compare_with;
    let mut request = tonic::Request::new(request);
    // The node may have to compute daily totals first.
    request.set_timeout(session.long_timeout());
    let report = session.call_once(request).await;
    let report = report.map_err(|status| args.scope.explain(status))?;
    warn_of_expired(report.expired_before_ms);
    let compared = compared.map(|pb::CostPeriod { from_ms, to_ms }| TimeRange { from_ms, to_ms });
    let name = |(by, key): (&Dim, &String)| match report.group_names.get(key) {
        Some(label) if by.is_group() && session.printer.is_table() => format!("{key} ({label})"),
        _ => by.name(key, &zone),
    };
    let mut rows = Vec::new();
    for group in &report.groups {
        let keys = [&group.key].into_iter().chain(&group.then_keys);
        rows.push(row(&args.by, args.by.iter().zip(keys).map(name).collect(), group)?);
    }
    if let Some(rest) = &report.rest {
        rows.push(row(&args.by, vec![format!("{} others", count(report.rest_groups))], rest)?);
    }
    let total = report.total.as_ref().context("the node's answer is incomplete")?;
    if total.unpriced_calls > 0 {
        eprintln!(
            "warning: the total is incomplete: usage has no price in {} of the calls; see --by tool,model --where basis=unpriced",
            count(total.unpriced_calls)
        );
    }
    if let Some(pb::CostGroup { cost, records, .. }) = &report.groups_unrecorded {
        eprintln!(
            "warning: the total may be incomplete: groups were not recorded for {cost} USD in {} records; see --where 'group=?'",
            count(*records)
        );
    }
    if args.by.iter().any(Dim::is_group) && (session.printer.is_table() || session.printer.is_csv()) {
        eprintln!("note: a call counts for each group that its caller had, and once in the total");
    }
    let total = row(&args.by, vec!["total".to_owned()], total)?;
    if session.printer.is_table() {
        table(session, &args, rows, total).await?;
        return footer(&period, &report, compared);
    }
    if session.printer.is_csv() {
        period.note();
        if let Some(compared) = compared {
            eprintln!("previous: {}", period.calendar.describe(compared));
        }
        return csv(session, &args, rows);
    }
    let mut record = json!({
        "tenant": args.tenant,
        "by": args.by.iter().map(Dim::text).collect::<Vec<_>>().join(","),
        "from": parse::time_text(report.from_ms),
        "to": parse::time_text(report.to_ms),
        "provisional": report.provisional,
        "expired_before": (report.expired_before_ms > 0).then(|| parse::time_text(report.expired_before_ms)),
        "groups": rows.into_iter().map(|row| row.fields).collect::<Vec<_>>(),
        "rest_groups": report.rest_groups,
        "too_many_groups": report.too_many_groups,
        "total": total.fields,
        "log_index": report.read.map(|read| read.log_index),
    });
    if let Some((record, unrecorded)) = record.as_object_mut().zip(report.groups_unrecorded.as_ref()) {
        record.insert("groups_unrecorded_usd".to_owned(), json!(unrecorded.cost));
    }
    if let Some((record, compared)) = record.as_object_mut().zip(compared) {
        record.insert("previous_from".to_owned(), json!(parse::time_text(compared.from_ms)));
        record.insert("previous_to".to_owned(), json!(parse::time_text(compared.to_ms)));
        let [first, last] = period.calendar.days(compared);
        record.insert("previous_first_day".to_owned(), json!(first));
        record.insert("previous_last_day".to_owned(), json!(last));
    }
    session.printer.record(&period.added_to(record))
}

fn request(
    session: &Session,
    args: &ReportArgs,
    period: &ReportPeriod,
) -> anyhow::Result<pb::ReportCostsRequest> {
    let now_ms = only1mcp_tls::host::HostClock.now_ms();
    let (calendar, period) = (&period.calendar, period.range);
    let compared = args.compare.as_deref().map(|text| match text {
        "previous" => calendar.previous(period, now_ms),
        text => parse_period(calendar, text, now_ms),
    });
    let compared = compared.transpose().map_err(|problem| anyhow!("--compare: {problem}"))?;
    for by in &args.by {
        ensure!(args.by.iter().filter(|other| *other == by).count() == 1, "--by names {} twice", by.text());
    }
    let mut by = args.by.iter().map(Dim::wire);
    let first = by.next().unwrap_or_default();
    Ok(pb::ReportCostsRequest {
        consistency: session.consistency(),
        tenant: args.tenant.clone(),
        from_ms: period.from_ms,
        to_ms: period.to_ms,
        by_call_date: args.call_date,
        group_name: args.members_of.clone().unwrap_or_default(),
        by: first.by,
        tag: first.tag,
        then_by: by.collect(),
        filter: args.scope.filter.clone(),
        own: args.scope.mine,
        compare_with: compared.map(|TimeRange { from_ms, to_ms }| pb::CostPeriod { from_ms, to_ms }),
        zone: calendar.zone_name().to_owned(),
        groups_max: args.groups,
        period: String::new(),
        limit: args.charged_to.clone(),
    })
}

/// Warns if the period reaches back to records that have expired.
pub(super) fn warn_of_expired(expired_before_ms: u64) {
    if expired_before_ms > 0 {
        let time = parse::time_text(expired_before_ms);
        eprintln!("warning: cost records from before {time} have expired and are not included");
    }
}

/// `names` has the group's name in each dimension, or one name for a sum of groups.
fn row(by: &[Dim], names: Vec<String>, group: &pb::CostGroup) -> anyhow::Result<Row> {
    let cost = amount(&group.cost)?;
    let units: Map<String, Value> =
        group.units.iter().map(|units| (units.meter.clone(), json!(units.units))).collect();
    let text = group.units.iter().map(|units| format!("{} {}", units.meter, count(units.units)));
    let mut fields = Map::new();
    let mut set = |name: &str, value: Value| fields.insert(name.to_owned(), value);
    set("name", json!(names.join(" / ")));
    set("key", json!(group.key));
    for (by, name) in by.iter().zip(names).filter(|_| by.len() > 1) {
        set(&by.field(), json!(name));
    }
    set("records", json!(group.records));
    set("cost_usd", json!(group.cost));
    set("corrected_usd", json!(group.corrected));
    set("units", json!(units));
    set("units_text", json!(text.collect::<Vec<_>>().join(", ")));
    for (name, value) in basis::fields(Some(&group.shares)) {
        set(&name, value);
    }
    let previous = (!group.previous_cost.is_empty()).then(|| amount(&group.previous_cost)).transpose()?;
    if let Some(previous) = previous {
        set("previous_usd", json!(group.previous_cost));
        let change = cost.checked_sub(previous).ok().filter(|_| is_comparable(group));
        set("change_usd", json!(change.map(|change| change.to_string())));
        set("change_percent", json!(change.and(comparison::percent(previous, cost))));
        for (name, value) in basis::fields(Some(&group.previous_shares)) {
            set(&format!("previous_{name}"), value);
        }
    }
    Ok(Row { cost, previous, fields, group: group.clone() })
}

fn is_comparable(group: &pb::CostGroup) -> bool {
    !Shares(&group.shares).is_unknown() && !Shares(&group.previous_shares).is_unknown()
}

/// Returns the heading and the field of each dimension's column.
fn name_columns(by: &[Dim]) -> Vec<(String, String)> {
    let field = |one: &Dim| if by.len() > 1 { one.field() } else { "name".to_owned() };
    by.iter().map(|one| (one.heading(), field(one))).collect()
}

async fn table(session: &Session, args: &ReportArgs, rows: Vec<Row>, total: Row) -> anyhow::Result<()> {
    let costs: Vec<PicoUsd> = rows.iter().map(|row| row.cost).collect();
    let previous: Option<Vec<PicoUsd>> = rows.iter().map(|row| row.previous).collect();
    // Rows that overlap do not add up to the total, so each is rounded by itself.
    let overlaps = args.by.iter().any(Dim::is_group);
    let rounded =
        |all: &[PicoUsd], total| if overlaps { Vec::new() } else { column(all, total, args.places) };
    let previous = previous.zip(total.previous).map(|(all, total)| rounded(&all, total));
    let (texts, previous_texts) = (rounded(&costs, total.cost), previous.unwrap_or_default());
    let of_total = |cost: &PicoUsd| shares(&[*cost, total.cost.checked_sub(*cost).ok()?])?.first().copied();
    let shares = if overlaps { costs.iter().map(of_total).collect() } else { shares(&costs) };
    let is_all_reported = rows.iter().all(|row| Shares(&row.group.shares).is_all_reported());
    let drawn = std::io::stdout().is_terminal();
    let records = rows.into_iter().chain([total]).enumerate().map(|(place, row)| {
        let Row { cost, previous, mut fields, group } = row;
        let (now, before) = (Shares(&group.shares), Shares(&group.previous_shares));
        let share =
            shares.as_ref().and_then(|shares| shares.get(place)).copied().filter(|_| !now.is_unknown());
        let shown = |texts: &[String], exact: PicoUsd| {
            grouped(&texts.get(place).cloned().unwrap_or_else(|| exact.rounded(args.places)))
        };
        fields.insert("cost".to_owned(), json!(now.mark(&shown(&texts, cost))));
        let rounded =
            |usd: &str| amount(usd).map_or_else(|_| usd.to_owned(), |usd| grouped(&usd.rounded(args.places)));
        fields.insert("uncertain".to_owned(), json!(now.uncertain().describe(rounded)));
        fields.insert("share".to_owned(), json!(share.map(|share| share_shown(share, drawn))));
        if let Some(previous) = previous {
            fields.insert("previous".to_owned(), json!(before.mark(&shown(&previous_texts, previous))));
            fields.insert(
                "change".to_owned(),
                json!(is_comparable(&group).then(|| comparison::change_text(previous, cost))),
            );
        }
        Value::Object(fields)
    });
    let records = records.collect();
    let names = name_columns(&args.by);
    let mut columns: Vec<_> =
        names.iter().map(|(heading, field)| (heading.as_str(), field.as_str())).collect();
    columns.push(("COST USD", "cost"));
    if args.compare.is_some() {
        columns.extend([("PREVIOUS USD", "previous"), ("CHANGE", "change")]);
    }
    columns.extend([("SHARE", "share"), ("RECORDS", "records"), ("UNITS", "units_text")]);
    columns.extend((!is_all_reported).then_some(("OF WHICH", "uncertain")));
    session.list_with_names(&args.tenant, &columns, records).await
}

fn footer(
    ReportPeriod { range, calendar }: &ReportPeriod,
    report: &pb::ReportCostsResponse,
    compared: Option<TimeRange>,
) -> anyhow::Result<()> {
    let until = if report.provisional { "; provisional: sums may change" } else { "" };
    line(&format!("period: {}{until}", calendar.describe(*range)))?;
    if let Some(compared) = compared {
        line(&format!("previous: {}", calendar.describe(compared)))?;
    }
    if let Some(total) = &report.total {
        basis::print("basis", &total.shares)?;
        basis::print("previous basis", &total.previous_shares)?;
    }
    if report.too_many_groups {
        line("there are more groups than a report can track: a costly one may be among the others")?;
    }
    Ok(())
}

fn share_shown(share: u16, drawn: bool) -> String {
    if drawn { format!("{} {}", bar(share), share_text(share)) } else { share_text(share) }
}

/// Prints exact amounts, one line for each group. The total is left to the spreadsheet.
fn csv(session: &Session, args: &ReportArgs, rows: Vec<Row>) -> anyhow::Result<()> {
    let names = name_columns(&args.by);
    let mut fields: Vec<_> = names.iter().map(|(_, field)| field.as_str()).collect();
    fields.extend(["cost_usd", "corrected_usd", "records", "units_text"]);
    if args.compare.is_some() {
        fields.extend(["previous_usd", "change_usd", "change_percent"]);
    }
    let previous: Vec<_> = basis::names().map(|name| format!("previous_{name}")).collect();
    for name in basis::names() {
        fields.push(name);
    }
    fields.extend(previous.iter().map(String::as_str).filter(|_| args.compare.is_some()));
    let columns: Vec<_> = fields.into_iter().map(|field| (field, field)).collect();
    session.printer.list(&columns, rows.into_iter().map(|row| Value::Object(row.fields)).collect())
}
