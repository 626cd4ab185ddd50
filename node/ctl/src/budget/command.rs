//! `ctl budget`: limits on calls, tokens and money, and what is used of them.

use std::io::IsTerminal as _;

use clap::{Args, Subcommand, ValueEnum};
pub(crate) use only1::own::amount_text;
use only1mcp_proto::admin as pb;
use only1mcp_proto::model as m;
use serde_json::{Value, json};

use super::accounts::{self, ForceCloseArgs, ShowArgs};
use super::forecast::{self, ForecastArgs};
use super::overrides;
use super::recall::{self, RecallArgs};
use crate::client::session::Session;
use crate::client::write::{ClearArgs, ConditionalArgs};
use crate::conventions::verbs::create_only;
use crate::output::warn;
use crate::parse;
use crate::record::{DeleteArgs, RecordArgs, TenantArgs};

const SET_EXAMPLE: &str = "Examples:
  A month's budget for all calls, by Berlin's calendar:
    only1mcp ctl budget set monthly --amount 1000calls --per-period month --zone Europe/Berlin
  A hundred calls an hour of GitHub's tools for each principal:
    only1mcp ctl budget set github --amount 100calls --per-period hour --tools 'github__*' --each principal
  Tiers, of which a person gets the highest:
    only1mcp ctl budget set people --amount 200USD --per-period month --each principal
    only1mcp ctl budget set ml --amount 2000USD --per-period month --each principal --group ML
  A directory group's month, and a day for each of its members:
    only1mcp ctl budget set engineering --amount 2000USD --per-period month --group Engineering
    only1mcp ctl budget set engineers --amount 25USD --per-period day --group Engineering --each principal";
const LIST_EXAMPLE: &str = "Example:
  only1mcp ctl budget list --output json";
const SHOW_EXAMPLE: &str = "Examples:
  The usage of every limit:
    only1mcp ctl budget show
  The usage of one budget, with past periods, and of the tenant's quota of requests:
    only1mcp ctl budget show github --closed
    only1mcp ctl budget show quota/requests";
const DELETE_EXAMPLE: &str = "Example:
  only1mcp ctl budget delete github";
const FORCE_CLOSE_EXAMPLE: &str = "Examples:
  Count every allowance of node 3 as spent, after the node is permanently lost:
    only1mcp ctl budget force-close --node 3
  The same for a single account, as `budget show` names it:
    only1mcp ctl budget force-close --node 3 --limit budget/github --of ann --period-start 2026-01-31T12:00:00Z";

#[derive(Subcommand, Debug)]
pub(crate) enum Command {
    /// Creates a budget. Never overwrites an existing one.
    #[command(mut_arg("if_revision", create_only), after_help = SET_EXAMPLE)]
    Create(Box<SetArgs>),
    /// Creates a budget, or changes its amount, zone, description, and whether it is soft.
    #[command(after_help = SET_EXAMPLE)]
    Set(Box<SetArgs>),
    /// Lists the tenant's budgets.
    #[command(after_help = LIST_EXAMPLE)]
    List(TenantArgs),
    /// Shows the usage of budgets and of all other limits, with a row for each account.
    #[command(after_help = SHOW_EXAMPLE)]
    Show(ShowArgs),
    /// Shows what is left of the limits on your own calls, and when they reset. Needs no permission.
    Mine,
    /// Gives single principals, keys, groups or teams a different amount from the rest of a budget with --each.
    #[command(subcommand)]
    Override(overrides::Command),
    /// Shows the date on which each budget is expected to run out, the soonest first.
    #[command(after_help = forecast::EXAMPLE)]
    Forecast(ForecastArgs),
    /// Deletes a budget. Its past usage can still be shown.
    #[command(after_help = DELETE_EXAMPLE)]
    Delete(DeleteArgs),
    /// Reclaims unused allowances from nodes, so that other nodes can use them. This happens automatically when a call
    /// waits for an allowance.
    #[command(after_help = recall::EXAMPLE)]
    Recall(RecallArgs),
    /// Counts every allowance of a lost node as spent. Shows the amounts and asks first.
    #[command(after_help = FORCE_CLOSE_EXAMPLE)]
    ForceClose(ForceCloseArgs),
}

#[derive(ValueEnum, Clone, Copy, Debug)]
enum Period {
    Minute,
    Hour,
    Day,
    Week,
    Month,
    Quarter,
    Year,
    Total,
}

#[derive(ValueEnum, Clone, Copy, Debug)]
enum PerDimension {
    Principal,
    Project,
    Tool,
    Upstream,
    Model,
    #[value(name = "cost_center")]
    CostCenter,
    Group,
    Team,
    Key,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Amount {
    pub(super) measure: m::Measure,
    pub(super) text: String,
}

#[derive(Args, Debug)]
pub(crate) struct SetArgs {
    /// The id of the budget.
    id: String,
    /// The limit, such as 100USD, 50000tokens or 1000calls.
    #[arg(long, value_parser = amount)]
    amount: Amount,
    /// The period after which the budget resets. Minutes and hours follow UTC; `total` never resets.
    #[arg(long, value_enum)]
    per_period: Period,
    /// Time zone of periods of a day and longer, such as Europe/Berlin. By default a new budget gets the tenant's, and
    /// an existing one keeps its own.
    #[arg(long, default_value = "")]
    zone: String,
    /// Only calls by members of this directory group. One * stands for any text.
    #[arg(long)]
    group: Option<String>,
    /// Only calls that are attributed to this team.
    #[arg(long)]
    team: Option<String>,
    /// Only calls with the API key of this id, or with the keys that replace it.
    #[arg(long, value_name = "ID")]
    key_id: Option<String>,
    /// Only calls in this project: the one that a call names, or else its caller's only one.
    #[arg(long)]
    project: Option<String>,
    /// Only calls of this principal.
    #[arg(long)]
    principal: Option<String>,
    /// Only these tools, such as github__*.
    #[arg(long, value_name = "GLOB")]
    tools: Option<String>,
    /// Only calls of this upstream.
    #[arg(long)]
    upstream: Option<String>,
    /// Only calls of this model, as its provider or `price metering` names it: MODEL or PROVIDER/MODEL.
    #[arg(long)]
    model: Option<String>,
    /// Only calls that are charged to this cost center.
    #[arg(long)]
    cost_center: Option<String>,
    /// Apply the amount separately to each principal, group, team, key and so on.
    #[arg(long, value_enum)]
    each: Option<PerDimension>,
    /// Only count and report usage: never refuse a call.
    #[arg(long)]
    soft: bool,
    /// Count the USD or tokens from before the budget was set. A new budget does that anyway, unless its period is `total`.
    #[arg(long)]
    count_earlier: bool,
    /// Only show whom the budget would stop at once.
    #[arg(long)]
    dry_run: bool,
    /// Do not ask for confirmation after a warning.
    #[arg(long, conflicts_with = "dry_run")]
    yes: bool,
    /// A free-text description.
    #[arg(long, default_value = "")]
    description: String,
    #[arg(long, default_value = "")]
    tenant: String,
    #[command(flatten)]
    write: ConditionalArgs,
    #[command(flatten)]
    clear: ClearArgs,
}

pub(crate) async fn run(session: &Session, command: Command) -> anyhow::Result<()> {
    match command {
        Command::Create(args) | Command::Set(args) => set(session, *args).await,
        Command::List(TenantArgs { tenant }) => list(session, tenant).await,
        Command::Show(args) => accounts::show(session, args).await,
        Command::Delete(DeleteArgs { record: RecordArgs { id, tenant }, write }) => {
            let request = pb::DeleteBudgetRequest { options: write.options(), tenant, budget: id.clone() };
            session.write_record(("budget", &id), "deleted", request).await
        }
        Command::Mine => super::mine::run(session).await,
        Command::Override(command) => overrides::run(session, command).await,
        Command::Forecast(args) => forecast::run(session, args).await,
        Command::Recall(args) => recall::run(session, args).await,
        Command::ForceClose(args) => accounts::force_close(session, args).await,
    }
}

async fn set(session: &Session, args: SetArgs) -> anyhow::Result<()> {
    let (id, tenant, is_dry_run) = (args.id.clone(), args.tenant.clone(), args.dry_run);
    let asks = !args.yes && std::io::stdin().is_terminal() && std::io::stdout().is_terminal();
    let clear = args.clear.clear.clone();
    let (options, budget) = (args.clear.added_to(args.write.options()), to_message(args));
    let record = Some(pb::Record { kind: Some(pb::record::Kind::Budget(budget.clone())) });
    let records = vec![pb::WantedRecord { record, clear, ..Default::default() }];
    let preview = pb::ApplyRequest { records, dry_run: true, take_over: true, ..Default::default() };
    let shown = match session.call_once(preview).await {
        Ok(planned) => planned.warnings,
        Err(status) if is_dry_run => return Err(status.into()),
        // The write reports the error, or repeats its earlier outcome.
        Err(_) => Vec::new(),
    };
    warn(&shown);
    if is_dry_run {
        return session
            .printer
            .done(&format!("budget {id} would be set"), &json!({"budget": id, "warnings": shown}));
    }
    if asks && !shown.is_empty() {
        eprint!("Set the budget anyway? [y/N] ");
        let mut answer = String::new();
        std::io::stdin().read_line(&mut answer)?;
        anyhow::ensure!(matches!(answer.trim().to_lowercase().as_str(), "y" | "yes"), "nothing was changed");
    }
    let mut result = session.send(pb::PutBudgetRequest { options, budget: Some(budget) }).await?.result;
    result.iter_mut().for_each(|result| result.warnings.retain(|warning| !shown.contains(warning)));
    session.report_write(&format!("budget {id} is set"), result, json!({"budget": id}))?;
    Box::pin(super::earlier::report_after_set(session, &tenant, &id)).await;
    Ok(())
}

fn to_message(args: SetArgs) -> pb::Budget {
    let period = match args.per_period {
        Period::Minute => m::PeriodKind::Minute,
        Period::Hour => m::PeriodKind::Hour,
        Period::Day => m::PeriodKind::Day,
        Period::Week => m::PeriodKind::Week,
        Period::Month => m::PeriodKind::Month,
        Period::Quarter => m::PeriodKind::Quarter,
        Period::Year => m::PeriodKind::Year,
        Period::Total => m::PeriodKind::Total,
    };
    let each = args.each.map(|each| match each {
        PerDimension::Principal => m::Dimension::Principal,
        PerDimension::Project => m::Dimension::Project,
        PerDimension::Tool => m::Dimension::Tool,
        PerDimension::Upstream => m::Dimension::Upstream,
        PerDimension::Model => m::Dimension::Model,
        PerDimension::CostCenter => m::Dimension::CostCenter,
        PerDimension::Group => m::Dimension::Group,
        PerDimension::Team => m::Dimension::Team,
        PerDimension::Key => m::Dimension::Key,
    });
    pb::Budget {
        tenant: args.tenant,
        id: args.id,
        scope: Some(m::BudgetScope {
            project: args.project,
            principal: args.principal,
            tools: args.tools,
            upstream: args.upstream,
            model: args.model,
            cost_center: args.cost_center,
            group: args.group,
            team: args.team,
            key: args.key_id,
        }),
        per: each.map(Into::into),
        measure: args.amount.measure.into(),
        period: period.into(),
        zone: args.zone,
        amount: args.amount.text,
        soft: args.soft,
        count_earlier: args.count_earlier,
        description: args.description,
        ..pb::Budget::default()
    }
}

async fn list(session: &Session, tenant: String) -> anyhow::Result<()> {
    let request = pb::ListBudgetsRequest { tenant, ..Default::default() };
    let records: Vec<Value> = session.list_all(request).await?.iter().map(to_json).collect();
    let columns = [
        ("ID", "id"),
        ("AMOUNT", "allowed"),
        ("PER", "period"),
        ("ZONE", "zone"),
        ("OF", "scope"),
        ("EACH", "each"),
        ("KIND", "kind"),
        ("DESCRIPTION", "description"),
        ("EARLIER USAGE", "earlier_usage"),
    ];
    session.printer.list(&columns, records)
}

fn to_json(record: &pb::BudgetRecord) -> Value {
    let Some(budget) = &record.budget else { return Value::Null };
    let measure = measure_name(budget.measure());
    json!({
        "tenant": budget.tenant,
        "id": budget.id,
        "amount": budget.amount,
        "measure": measure,
        "allowed": amount_text(measure, &budget.amount),
        "period": period_name(budget.period()),
        "zone": budget.zone,
        "scope": scope(budget.scope.as_ref()),
        "each": budget.per.map(|_| each_name(budget.per())),
        "kind": if budget.soft { "soft" } else { "hard" },
        "count_earlier": budget.count_earlier,
        "earlier_usage": super::earlier::status(budget),
        "description": budget.description,
        "created_at": parse::time_text(budget.created_at_ms),
        "created_by": budget.created_by,
        "revision": record.revision,
    })
}

/// Returns the parts of a scope that are set, by name.
fn scope(scope: Option<&m::BudgetScope>) -> Value {
    let scope = scope.cloned().unwrap_or_default();
    let named = [
        ("project", scope.project),
        ("principal", scope.principal),
        ("tools", scope.tools),
        ("upstream", scope.upstream),
        ("model", scope.model),
        ("cost_center", scope.cost_center),
        ("group", scope.group),
        ("team", scope.team),
        ("key", scope.key),
    ];
    named.into_iter().filter_map(|(name, value)| Some((name.to_owned(), json!(value?)))).collect()
}

/// Prints an amount with its unit, as [`amount`] reads it.
pub(super) fn amount(text: &str) -> Result<Amount, String> {
    let wrong = || format!("{text:?} is not a valid amount; write 100USD, 50000tokens or 1000calls");
    let split = text.find(|c: char| c.is_ascii_alphabetic()).ok_or_else(wrong)?;
    let (number, unit) = text.split_at(split);
    let number = number.trim_end();
    let measure = match unit.to_ascii_lowercase().as_str() {
        "usd" => m::Measure::Cost,
        "tokens" => m::Measure::Tokens,
        "calls" => m::Measure::Calls,
        _ => return Err(wrong()),
    };
    if measure == m::Measure::Cost {
        parse::usd(number)?;
    } else {
        number.parse::<u64>().map_err(|_| wrong())?;
    }
    Ok(Amount { measure, text: number.to_owned() })
}

pub(super) fn measure_name(measure: m::Measure) -> &'static str {
    match measure {
        m::Measure::Unspecified => "unspecified",
        m::Measure::Cost => "cost",
        m::Measure::Tokens => "tokens",
        m::Measure::Calls => "calls",
    }
}

fn period_name(period: m::PeriodKind) -> &'static str {
    match period {
        m::PeriodKind::Unspecified => "unspecified",
        m::PeriodKind::Minute => "minute",
        m::PeriodKind::Hour => "hour",
        m::PeriodKind::Day => "day",
        m::PeriodKind::Week => "week",
        m::PeriodKind::Month => "month",
        m::PeriodKind::Quarter => "quarter",
        m::PeriodKind::Year => "year",
        m::PeriodKind::Total => "total",
    }
}

fn each_name(dimension: m::Dimension) -> &'static str {
    match dimension {
        m::Dimension::Unspecified => "unspecified",
        m::Dimension::Principal => "principal",
        m::Dimension::Project => "project",
        m::Dimension::Tool => "tool",
        m::Dimension::Upstream => "upstream",
        m::Dimension::Model => "model",
        m::Dimension::CostCenter => "cost_center",
        m::Dimension::Group => "group",
        m::Dimension::Team => "team",
        m::Dimension::Key => "key",
    }
}

#[cfg(test)]
mod tests {
    use clap::Parser as _;

    use super::*;

    #[derive(clap::Parser)]
    struct Line {
        #[command(subcommand)]
        command: Command,
    }

    fn typed(words: &str) -> pb::Budget {
        match Line::try_parse_from(words.split(' ')).map(|line| line.command) {
            Ok(Command::Set(args)) => to_message(*args),
            Ok(other) => panic!("{other:?}"),
            Err(refused) => panic!("{refused}"),
        }
    }

    #[test]
    fn every_budget_scope_has_an_argument() {
        const SET: &str = "budget set b --amount 1calls --per-period day";
        let scope = typed(&format!(
            "{SET} --project p --principal a --tools t__* --upstream u --model m1 --cost-center c --group g --team t --key-id k"
        ));
        let text = |text: &str| Some(text.to_owned());
        let all = m::BudgetScope {
            project: text("p"),
            principal: text("a"),
            tools: text("t__*"),
            upstream: text("u"),
            model: text("m1"),
            cost_center: text("c"),
            group: text("g"),
            team: text("t"),
            key: text("k"),
        };
        assert_eq!((scope.scope, scope.per), (Some(all), None));
        for number in 1.. {
            let Ok(dimension) = m::Dimension::try_from(number) else {
                assert!(number > 9, "every dimension was tested");
                break;
            };
            let each = typed(&format!("{SET} --each {}", each_name(dimension)));
            assert_eq!(each.per, Some(number), "{dimension:?}");
        }
    }

    #[test]
    fn amounts_need_a_known_unit() {
        let read = |text| amount(text).map(|amount| (amount.measure, amount.text));
        assert_eq!(read("100USD"), Ok((m::Measure::Cost, "100".to_owned())));
        assert_eq!(read("0.5 usd"), Ok((m::Measure::Cost, "0.5".to_owned())));
        assert_eq!(read("50000tokens"), Ok((m::Measure::Tokens, "50000".to_owned())));
        assert_eq!(read("1000calls"), Ok((m::Measure::Calls, "1000".to_owned())));
        for bad in
            ["", "100", "USD", "1.5calls", "-1USD", "1e3USD", "100EUR", "100calls/hour", "0.0000000000001USD"]
        {
            assert!(amount(bad).is_err(), "{bad}");
        }
    }
}
