//! `ctl budget show` and `ctl budget force-close`: the usage of limits, and the allowances of a lost node.

use std::collections::BTreeMap;
use std::io::{BufRead as _, IsTerminal as _, Write as _};

use anyhow::{Context as _, bail};
use clap::Args;
use jiff::tz::TimeZone;
use only1mcp_domain::hex;
use only1mcp_domain::ledger::LimitId;
use only1mcp_domain::money::PicoUsd;
use only1mcp_proto::admin as pb;
use only1mcp_text::time;
use rust_decimal::Decimal;
use serde_json::{Value, json};
use tonic::Request;

use super::command::amount_text;
use crate::client::session::Session;
use crate::client::write::WriteArgs;
use crate::parse;

#[derive(Args, Debug)]
pub(crate) struct ShowArgs {
    /// A budget's id, or a limit as budget/ID, quota/requests, quota/concurrent, quota/connections, role-requests/ID,
    /// grant-requests/ID, rule-rate/ID; every limit by default.
    limit: Option<String>,
    /// Only the accounts of this principal, tool and so on.
    #[arg(long, default_value = "")]
    of: String,
    /// Include past periods.
    #[arg(long)]
    closed: bool,
    #[arg(long, default_value = "")]
    tenant: String,
}

#[derive(Args, Debug)]
pub(crate) struct ForceCloseArgs {
    /// The lost node.
    #[arg(long)]
    node: u64,
    /// Only the account of this limit, such as budget/ID. It needs --period-start, and --of if the limit has an account
    /// for each principal, tool and so on.
    #[arg(long, requires = "period_start")]
    limit: Option<String>,
    /// The principal, tool and so on whose account it is.
    #[arg(long, default_value = "", requires = "limit")]
    of: String,
    /// When the account's period began, such as 2026-01-31T12:00Z or milliseconds since the Unix epoch.
    #[arg(long, value_parser = parse::time_ms, requires = "limit")]
    period_start: Option<u64>,
    /// Tenant of the limit; without --limit, the accounts of every tenant are closed.
    #[arg(long, requires = "limit")]
    tenant: Option<String>,
    /// Do not ask for confirmation.
    #[arg(long)]
    yes: bool,
    #[command(flatten)]
    write: WriteArgs,
}

pub(crate) async fn show(session: &Session, args: ShowArgs) -> anyhow::Result<()> {
    let limit = args.limit.as_deref().map(limit_text).unwrap_or_default();
    let request = pb::ListAccountsRequest {
        tenant: args.tenant.clone(),
        limit,
        subject: args.of.clone(),
        include_closed: args.closed,
        ..Default::default()
    };
    let accounts = all(session, request).await?;
    if accounts.is_empty()
        && let Some(id) = &args.limit
        && let Some(budget) =
            super::earlier::find(session, &args.tenant, id.trim_start_matches("budget/")).await
    {
        super::earlier::note(&budget);
    }
    // It can also be a project or a cost center.
    if args.of.contains('@') {
        session.require_match(&accounts, &args.tenant, &args.of).await?;
    }
    let drawn = session.printer.is_table() && std::io::stdout().is_terminal();
    let record = if session.printer.is_table() { to_row } else { to_json };
    let records = accounts.iter().map(|account| record(account, drawn)).collect();
    let columns = [
        ("LIMIT", "limit"),
        ("OF", "of"),
        ("PERIOD", "period"),
        ("ALLOWED", "allowed"),
        ("POSTED", "posted"),
        ("OUTSTANDING", "outstanding"),
        ("AVAILABLE", "available"),
        ("USED", "used"),
        ("LENT", "lent_text"),
        ("NEXT RESET", "next_reset"),
        ("EARLIER USAGE", "earlier_usage"),
    ];
    session.list_with_names(&args.tenant, &columns, records).await?;
    if session.printer.is_table()
        && accounts.iter().any(|account| account.measure.is_empty() && account.former_measure.is_empty())
    {
        writeln!(
            std::io::stderr(),
            "note: some old accounts stored no unit; their amounts are calls, tokens or units of 1e-12 USD"
        )?;
    }
    Ok(())
}

/// Adds the unit to the amounts of a deleted limit, which has no allowed amount to show it.
fn to_row(account: &pb::Account, drawn: bool) -> Value {
    let mut account = account.clone();
    if account.measure.is_empty() {
        let lent = account.lent.iter_mut().map(|lent| &mut lent.outstanding);
        for amount in lent.chain([&mut account.posted, &mut account.outstanding]) {
            *amount = match (account.former_measure.as_str(), amount.parse()) {
                ("", _) | (_, Err(_)) => format!("{amount} (unit unknown)"),
                ("cost", Ok(pico)) => amount_text("cost", &PicoUsd(pico).to_string()),
                (measure, _) => amount_text(measure, amount),
            };
        }
    }
    to_json(&account, drawn)
}

/// Returns the name of a limit; a budget may be given by its id alone.
pub(crate) fn limit_text(text: &str) -> String {
    if text.parse::<LimitId>().is_ok() { text.to_owned() } else { format!("budget/{text}") }
}

async fn all(session: &Session, request: pb::ListAccountsRequest) -> anyhow::Result<Vec<pb::Account>> {
    Ok(session.list_all(request).await?)
}

fn to_json(account: &pb::Account, drawn: bool) -> Value {
    let name = account.name.clone().unwrap_or_default();
    let share = account.amount.as_deref().and_then(|amount| percent(&account.posted, amount));
    let lent = account
        .lent
        .iter()
        .map(|lent| json!({"node": lent.node, "outstanding": lent.outstanding, "reachable": lent.reachable}));
    let lent_text = account.lent.iter().map(|lent| {
        let stranded = if lent.reachable == Some(false) { " (unreachable)" } else { "" };
        format!("node {}: {}{stranded}", lent.node, lent.outstanding)
    });
    json!({
        "tenant": name.tenant,
        "limit": name.limit,
        "of": name.subject,
        "period": account.period,
        "period_start_ms": name.period_start_ms,
        "measure": account.measure,
        "former_measure": account.former_measure,
        "amount": account.amount,
        "allowed": account.amount.as_deref().map(|amount| amount_text(&account.measure, amount)),
        "posted": account.posted,
        "outstanding": account.outstanding,
        "available": account.available,
        "overrun": account.overrun,
        "level": account.level,
        "used": share.map(|share| if drawn { bar(share) } else { format!("{share}%") }),
        "used_percent": share,
        "lent": lent.collect::<Vec<_>>(),
        "lent_text": lent_text.collect::<Vec<_>>(),
        "hard": account.hard,
        "earlier_usage": Some(&account.earlier_usage).filter(|text| !text.is_empty()),
        "provisional": account.provisional,
        "closed": account.closed,
        "next_reset": account.period_end_ms.map(|ms| local_text(ms, &account.zone)),
        "next_reset_ms": account.period_end_ms,
    })
}

/// Returns how much of `amount` is posted, rounded down. Units: percent. `None` if a number is missing or zero.
fn percent(posted: &str, amount: &str) -> Option<u64> {
    let number = |text| Decimal::from_str_exact(text).ok();
    let share = number(posted)?.checked_div(number(amount)?)?.checked_mul(Decimal::ONE_HUNDRED)?;
    share.trunc().try_into().ok()
}

/// Draws a bar of ten places. Any share above zero fills at least one.
fn bar(percent: u64) -> String {
    const PLACES: usize = 10;
    let full = usize::try_from(percent.div_ceil(10)).unwrap_or(PLACES).min(PLACES);
    format!("{}{} {percent}%", "█".repeat(full), "░".repeat(PLACES - full))
}

/// Prints a time in the limit's own zone, or in UTC if this host does not know the zone.
fn local_text(ms: u64, zone: &str) -> String {
    let local = TimeZone::get(zone).ok().and_then(|zone| time::in_zone(ms, &zone, "%a %Y-%m-%d %H:%M"));
    local.map_or_else(|| parse::time_text(ms), |local| format!("{local} {zone}"))
}

pub(crate) async fn force_close(session: &Session, args: ForceCloseArgs) -> anyhow::Result<()> {
    let name = args.limit.as_deref().map(|limit| pb::AccountName {
        tenant: args.tenant.clone().unwrap_or_default(),
        limit: limit_text(limit),
        subject: args.of.clone(),
        period_start_ms: args.period_start.unwrap_or_default(),
    });
    let held = held(session, args.node, name.as_ref()).await?;
    let node = args.node;
    if held.accounts == 0 && held.permits.is_zero() {
        let record = json!({"node": node, "accounts": 0, "amounts": {}});
        return session.printer.done(&format!("node {node} holds no allowances"), &record);
    }
    if !args.yes {
        confirm(&held.consequence(node))?;
    }
    let account = held.only.filter(|_| name.is_some());
    let options = args.write.options();
    // The request carries the command id as its own id, too. So the answer to a repeated attempt still has the amounts
    // if the first answer was lost.
    let id = options.as_ref().map(|options| hex::encode(&options.command_id)).unwrap_or_default();
    let mut request = Request::new(pb::ForceCloseRequest { options, node, account });
    if let Ok(id) = id.parse() {
        request.metadata_mut().insert("x-request-id", id);
    }
    let answer = session.send(request).await?;
    let posted: Vec<String> =
        answer.posted.iter().map(|posted| amount_text(&posted.measure, &posted.amount)).collect();
    let sentence = match (answer.told, posted.is_empty()) {
        (false, _) => "done; the audit trail (budget.force_close) has the amounts".to_owned(),
        (true, true) => format!("node {node} held no further allowances"),
        (true, false) => format!("{} of node {node} count as spent", posted.join(" and ")),
    };
    let amounts: serde_json::Map<String, Value> =
        answer.posted.iter().map(|posted| (posted.measure.clone(), json!(posted.amount))).collect();
    let record = json!({
        "node": node, "accounts": answer.accounts, "told": answer.told, "amounts": amounts,
    });
    session.report_write(&sentence, answer.result, record)
}

/// The allowances of a node.
#[derive(Default)]
struct NodeAllowances {
    accounts: usize,
    /// Allowances of calls at once and open sessions, which are never spent.
    permits: Decimal,
    /// The other allowances, by measure.
    sums: BTreeMap<String, Decimal>,
    /// The account that was added last.
    only: Option<pb::AccountName>,
}

impl NodeAllowances {
    fn add(&mut self, account: pb::Account, node: u64) -> anyhow::Result<()> {
        let Some(lent) = account.lent.iter().find(|lent| lent.node == node) else { return Ok(()) };
        let amount =
            Decimal::from_str_exact(&lent.outstanding).context("the node's answer is not a number")?;
        let limit = account.name.as_ref().and_then(|name| name.limit.parse::<LimitId>().ok());
        let standing = limit.is_some_and(|limit| limit.counts_permits());
        self.accounts += usize::from(!standing);
        self.only = account.name;
        let sum = if standing { &mut self.permits } else { self.sums.entry(account.measure).or_default() };
        *sum = sum.checked_add(amount).context("the amounts are too large to add up")?;
        Ok(())
    }

    /// Describes what a forced close will do.
    fn consequence(&self, node: u64) -> String {
        let spent = || {
            let (sums, accounts) = (self.text(), self.accounts);
            format!("{sums}, lent to node {node} in {accounts} account(s), will count as spent")
        };
        let permits = || {
            let permits = self.permits.normalize();
            format!(
                "{permits} permits of node {node} for concurrent calls and open sessions return to the other nodes"
            )
        };
        match (self.accounts, self.permits.is_zero()) {
            (0, _) => permits(),
            (_, true) => spent(),
            (_, false) => format!("{}; {}", spent(), permits()),
        }
    }

    fn text(&self) -> String {
        let sums = self.sums.iter().map(|(measure, sum)| amount_text(measure, &sum.normalize().to_string()));
        sums.collect::<Vec<_>>().join(" and ")
    }
}

async fn held(
    session: &Session,
    node: u64,
    name: Option<&pb::AccountName>,
) -> anyhow::Result<NodeAllowances> {
    let mut held = NodeAllowances::default();
    let tenants = match name {
        Some(name) => vec![name.tenant.clone()],
        None => tenants(session).await?,
    };
    for tenant in tenants {
        let request = pb::ListAccountsRequest {
            tenant,
            limit: name.map(|name| name.limit.clone()).unwrap_or_default(),
            subject: name.map(|name| name.subject.clone()).unwrap_or_default(),
            include_closed: true,
            ..Default::default()
        };
        for account in all(session, request).await? {
            let found = account.name.as_ref();
            let wanted = name.is_none_or(|name| {
                found.is_some_and(|found| {
                    (found.period_start_ms, &found.subject) == (name.period_start_ms, &name.subject)
                })
            });
            if wanted {
                held.add(account, node)?;
            }
        }
    }
    Ok(held)
}

async fn tenants(session: &Session) -> anyhow::Result<Vec<String>> {
    let request = pb::ListTenantsRequest::default();
    Ok(session.list_all(request).await?.into_iter().filter_map(|record| Some(record.tenant?.id)).collect())
}

/// Asks for confirmation. Errors: the answer is not yes, or there is no terminal to ask on.
fn confirm(what: &str) -> anyhow::Result<()> {
    if !std::io::stdin().is_terminal() {
        bail!("{what}; confirm this with --yes");
    }
    let mut prompt = std::io::stderr();
    write!(prompt, "{what}, whether it was used or not.\nType yes to continue: ")?;
    prompt.flush()?;
    let mut answer = String::new();
    std::io::stdin().lock().read_line(&mut answer)?;
    if answer.trim() == "yes" { Ok(()) } else { bail!("nothing was changed") }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_tables_add_the_unit_of_a_deleted_limit() {
        for (measure, shown) in [("", "5000 (unit unknown)"), ("cost", "0.000000005 USD")] {
            let account =
                pb::Account { former_measure: measure.into(), posted: "5000".into(), ..Default::default() };
            assert_eq!(to_row(&account, false)["posted"], shown);
            assert_eq!(to_json(&account, false)["posted"], "5000");
        }
    }

    #[test]
    fn plain_id_names_a_budget() {
        assert_eq!(limit_text("quota/requests"), "quota/requests");
        assert_eq!(limit_text("budget/b"), "budget/b");
        assert_eq!(limit_text("b"), "budget/b");
        assert_eq!(limit_text("b/1"), "budget/b/1");
    }

    #[test]
    fn percentages_are_exact_and_bars_are_bounded() {
        assert_eq!(percent("0.1", "0.3"), Some(33));
        assert_eq!(percent("1000000000", "1000000000"), Some(100));
        assert_eq!(percent("999999999.999999999999", "1000000000"), Some(99));
        assert_eq!((percent("1", "0"), percent("x", "1")), (None, None));
        assert_eq!(bar(0), "░░░░░░░░░░ 0%");
        assert_eq!(bar(1), "█░░░░░░░░░ 1%");
        assert_eq!(bar(250), "██████████ 250%");
    }

    #[test]
    fn resets_are_printed_in_the_limits_zone() {
        let ms = 1_772_319_600_000;
        assert_eq!(local_text(ms, "Europe/Berlin"), "Sun 2026-03-01 00:00 Europe/Berlin");
        assert_eq!(local_text(ms, "Europe/Atlantis"), "2026-02-28T23:00:00.000Z");
        assert_eq!(local_text(u64::MAX, "UTC"), u64::MAX.to_string());
    }

    #[test]
    fn allowances_of_a_node_are_summed_by_measure() {
        let account = |measure: &str, lent: &[(u64, &str)]| pb::Account {
            measure: measure.into(),
            lent: lent
                .iter()
                .map(|(node, outstanding)| pb::AccountLent {
                    node: *node,
                    outstanding: (*outstanding).into(),
                    reachable: None,
                })
                .collect(),
            ..Default::default()
        };
        let mut held = NodeAllowances::default();
        held.add(account("calls", &[(1, "5"), (3, "7")]), 3).unwrap();
        held.add(account("calls", &[(3, "8")]), 3).unwrap();
        held.add(account("cost", &[(3, "0.5")]), 3).unwrap();
        held.add(account("cost", &[(3, "1.5")]), 3).unwrap();
        held.add(account("tokens", &[(1, "9")]), 3).unwrap();
        assert_eq!((held.accounts, held.text().as_str()), (4, "15 calls and 2 USD"));
        // Permits are never spent, even if their node is lost.
        let name = pb::AccountName { limit: "quota/concurrent".into(), ..Default::default() };
        let permits = pb::Account { name: Some(name), ..account("calls", &[(3, "6")]) };
        held.add(permits.clone(), 3).unwrap();
        assert_eq!((held.accounts, held.text().as_str()), (4, "15 calls and 2 USD"));
        assert!(held.consequence(3).ends_with(
            "; 6 permits of node 3 for concurrent calls and open sessions return to the other nodes"
        ));
        let mut alone = NodeAllowances::default();
        alone.add(permits, 3).unwrap();
        assert!(alone.consequence(3).starts_with("6 permits"));
        assert!(held.add(account("calls", &[(3, "x")]), 3).is_err());
    }
}
