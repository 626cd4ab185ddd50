//! Lists accounts: what was consumed of each limit, by subject and period.

use std::ops::Bound;
use std::time::Duration;

use only1mcp_domain::ids::{BudgetId, NodeId, TenantId};
use only1mcp_domain::ledger::{
    Account, AccountKey, Lent, Limit, LimitId, Period, limit_of_account, principal_of,
};
use only1mcp_domain::limits;
use only1mcp_domain::model::{Measure, NodeRole};
use only1mcp_domain::time::TimestampMs;
use only1mcp_proto::admin as pb;
use tokio::time::Instant;

use super::amount;
use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;
use crate::page::Listing;
use crate::ports::{ClusterStatus, View};
use crate::wire;

/// How long a listing waits to find out which nodes are reachable.
const STATUS_TIMEOUT: Duration = Duration::from_millis(500);

pub(crate) async fn list(
    core: &Core,
    call: &AdminCall,
    message: pb::ListAccountsRequest,
) -> Result<pb::ListAccountsResponse, AdminError> {
    let tenant = call.tenant(&message.tenant)?;
    let limit = optional_limit("limit", &message.limit)?;
    let view = core.read(call, message.consistency, &tenant).await?;
    let closed = if message.include_closed { "closed" } else { "" };
    let percent = message.budget_percent_min.to_string();
    let mut filters = vec![tenant.as_str(), message.limit.as_str(), message.subject.as_str(), closed];
    // Nodes of 0.36 must compute the same digest.
    filters.extend((message.budget_percent_min > 0).then_some(percent.as_str()));
    let list = Listing::start(&core.pins, call, view, message.page_size, &message.page_token, &filters)?;
    let view = &list.view;
    let pseudonym = only1mcp_domain::ledger::item_pseudonym(&view.state, &tenant, &message.subject);
    let start = match &list.after {
        Some(after) => Bound::Excluded(parse_key(&tenant, after)?),
        None => Bound::Included(lowest_key(&tenant, limit.as_ref())?),
    };
    let (rows, next_page_token) = list.take_entries(
        &core.pins,
        &view.state.ledger.accounts,
        start,
        |key| key.tenant == tenant && limit.as_ref().is_none_or(|limit| key.limit == *limit),
        |key, account| {
            (message.include_closed || Period { start: key.start, end: account.end }.contains(view.now))
                && (message.subject.is_empty()
                    || [&*key.subject, principal_of(&key.subject)].contains(&message.subject.as_str())
                    || pseudonym.as_deref() == Some(&*key.subject))
                && (message.budget_percent_min == 0 || has_used_budget(view, key, message.budget_percent_min))
        },
        format_key,
    );
    let lent = rows.iter().any(|(_, account)| account.lent.iter().any(|(_, lent)| lent.outstanding > 0));
    let observed = if lent { Some(observe_cluster(core, call).await) } else { None };
    let to_wire = |(key, account): &(&AccountKey, &Account)| to_wire(view, key, account, observed.as_ref());
    let accounts = rows.iter().map(to_wire).collect();
    Ok(pb::ListAccountsResponse { read: core.read_info(view), accounts, next_page_token })
}

fn has_used_budget(view: &View, key: &AccountKey, percent: u32) -> bool {
    matches!(key.limit, LimitId::Budget(_))
        && limit_of_account(&view.state, key).is_some_and(|limit| {
            view.state.shown_posted(key).saturating_mul(100) >= limit.amount.saturating_mul(percent.into())
        })
}

async fn observe_cluster(core: &Core, call: &AdminCall) -> ClusterStatus {
    core.ports.cluster.status(call.deadline.min(Instant::now() + STATUS_TIMEOUT)).await
}

pub(crate) fn optional_limit(field: &str, text: &str) -> Result<Option<LimitId>, AdminError> {
    if text.is_empty() { Ok(None) } else { limit_id(field, text).map(Some) }
}

fn limit_id(field: &str, text: &str) -> Result<LimitId, AdminError> {
    text.parse().map_err(|error| AdminError::invalid(field, error))
}

/// Parses the account that a request names. The subject is checked because it goes into the log; no account has a
/// subject that fails the check.
pub(super) fn parse_name(name: &pb::AccountName) -> Result<AccountKey, AdminError> {
    let subject = &name.subject;
    if subject.len() > limits::SUBJECT_BYTES_MAX || subject.chars().any(char::is_control) {
        let problem =
            format!("must have no control characters and at most {} bytes", limits::SUBJECT_BYTES_MAX);
        return Err(AdminError::invalid("account.subject", problem));
    }
    Ok(AccountKey {
        tenant: wire::id("account.tenant", &name.tenant)?,
        limit: limit_id("account.limit", &name.limit)?,
        subject: name.subject.as_str().into(),
        start: TimestampMs(name.period_start_ms),
    })
}

/// Returns a key that is not above any account of the tenant, or of `limit` where it is given.
fn lowest_key(tenant: &TenantId, limit: Option<&LimitId>) -> Result<AccountKey, AdminError> {
    // Budgets sort before other limits, and no id is less than `0`.
    let limit = match limit {
        Some(limit) => limit.clone(),
        None => LimitId::Budget(wire::id::<BudgetId>("page_token", "0")?),
    };
    Ok(AccountKey { tenant: tenant.clone(), limit, subject: "".into(), start: TimestampMs(0) })
}

/// Formats an account's key for a page token, without the tenant. Only the last part, the subject, may hold spaces.
fn format_key(key: &AccountKey) -> String {
    format!("{} {} {}", key.start.0, key.limit, key.subject)
}

fn parse_key(tenant: &TenantId, text: &str) -> Result<AccountKey, AdminError> {
    let parsed = || {
        let (start, rest) = text.split_once(' ')?;
        let (limit, subject) = rest.split_once(' ')?;
        Some(AccountKey {
            tenant: tenant.clone(),
            limit: limit.parse().ok()?,
            subject: subject.into(),
            start: TimestampMs(start.parse().ok()?),
        })
    };
    parsed().ok_or(AdminError::PageTokenInvalid)
}

fn earlier_usage(view: &View, key: &AccountKey, account: &Account) -> Option<&'static str> {
    let LimitId::Budget(id) = &key.limit else { return None };
    let budget = &view.state.budgets.get(&(key.tenant.clone(), id.clone()))?.value;
    match budget.earlier.filter(|earlier| earlier.period.start == key.start) {
        Some(earlier) => Some(if earlier.is_counted { "counted" } else { "counting" }),
        None => (key.start..account.end).contains(&budget.created_at).then_some("not_counted"),
    }
}

/// Returns the measure of a limit that was deleted.
fn former_measure(key: &AccountKey, account: &Account) -> Option<Measure> {
    match key.limit {
        LimitId::Budget(_) => account.measure,
        LimitId::TenantCost | LimitId::RoleCost(_) | LimitId::GrantCost(_) | LimitId::Run(_) => {
            Some(Measure::Cost)
        }
        LimitId::QuotaTokens => Some(Measure::Tokens),
        LimitId::QuotaRequests
        | LimitId::QuotaConcurrency
        | LimitId::QuotaConnections
        | LimitId::TenantRequests
        | LimitId::RoleRequests(_)
        | LimitId::GrantRequests(_)
        | LimitId::RuleRate(_) => Some(Measure::Calls),
    }
}

fn to_wire(
    view: &View,
    key: &AccountKey,
    account: &Account,
    observed: Option<&ClusterStatus>,
) -> pb::Account {
    let state = &view.state;
    let limit = limit_of_account(state, key);
    let posted = state.shown_posted(key);
    let elsewhere = posted.saturating_sub(account.posted);
    let measure = limit.as_ref().map(|limit| limit.measure);
    let former = former_measure(key, account).filter(|_| limit.is_none());
    let text =
        |value: i128| measure.map_or_else(|| value.to_string(), |measure| amount::text(measure, value));
    let members = state.nodes.iter().filter(|(_, record)| record.value.role != NodeRole::Removed);
    let members = members.map(|(node, _)| *node);
    let lent = account.lent.iter().filter(|(_, lent)| lent.outstanding > 0);
    let lent = lent.map(|(node, Lent { outstanding, .. })| pb::AccountLent {
        node: node.0,
        outstanding: text(*outstanding),
        reachable: is_reachable(observed, *node),
    });
    pb::Account {
        earlier_usage: earlier_usage(view, key, account).unwrap_or_default().to_owned(),
        name: Some(pb::AccountName {
            tenant: key.tenant.to_string(),
            limit: key.limit.to_string(),
            subject: key.subject.to_string(),
            period_start_ms: key.start.0,
        }),
        period: limit.as_ref().map(|limit| period_text(key, limit).to_owned()).unwrap_or_default(),
        period_end_ms: (account.end != Period::TOTAL.end).then_some(account.end.0),
        measure: measure.map(|measure| measure.text().to_owned()).unwrap_or_default(),
        former_measure: former.map(|measure| measure.text().to_owned()).unwrap_or_default(),
        zone: limit.as_ref().map(|limit| limit.zone.to_string()).unwrap_or_default(),
        amount: limit.as_ref().map(|limit| text(limit.amount)),
        posted: text(posted),
        outstanding: text(account.outstanding()),
        available: limit
            .as_ref()
            .map(|limit| text(account.available(limit.amount.saturating_sub(elsewhere)))),
        overrun: text(account.overrun),
        level: account.level.into(),
        lent: lent.collect(),
        provisional: state.ledger.is_provisional(account, members),
        closed: account.end <= view.now,
        hard: limit.is_some_and(|limit| limit.hard),
    }
}

/// Names the limit's period. Permits have none: what is outstanding of them is in the nodes' hands at this moment, in
/// use or free.
fn period_text<'l>(key: &AccountKey, limit: &'l Limit) -> &'l str {
    if key.limit.counts_permits() { "at once" } else { limit.period.text() }
}

fn is_reachable(observed: Option<&ClusterStatus>, node: NodeId) -> Option<bool> {
    observed?.members.iter().find(|member| member.node == node)?.reachable
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn account_key_round_trips_with_any_subject() {
        let tenant = TenantId::new("acme").unwrap();
        for subject in ["", "ann", "two words", " ", "budget/x y"] {
            let key = AccountKey {
                tenant: tenant.clone(),
                limit: "grant-requests/g1".parse().unwrap(),
                subject: subject.into(),
                start: TimestampMs(5),
            };
            assert_eq!(parse_key(&tenant, &format_key(&key)), Ok(key));
        }
        assert_eq!(parse_key(&tenant, "5 nonsense"), Err(AdminError::PageTokenInvalid));
    }

    #[test]
    fn account_name_with_an_invalid_subject_is_refused() {
        let with = |subject: String| {
            let limit = "quota/concurrent".to_owned();
            parse_name(&pb::AccountName { tenant: "acme".into(), limit, subject, period_start_ms: 0 })
        };
        assert!(with("x".repeat(limits::SUBJECT_BYTES_MAX)).is_ok());
        for bad in ["x".repeat(limits::SUBJECT_BYTES_MAX + 1), "a\0b".to_owned(), "a\nb".to_owned()] {
            assert!(with(bad).is_err());
        }
    }

    #[test]
    fn lowest_key_is_not_above_any_account() {
        let tenant = TenantId::new("acme").unwrap();
        let lowest = lowest_key(&tenant, None).unwrap();
        for limit in ["budget/0", "budget/a", "quota/requests", "rule-rate/0"] {
            let limit = limit.parse().unwrap();
            let key = AccountKey { tenant: tenant.clone(), limit, subject: "".into(), start: TimestampMs(0) };
            assert!(lowest <= key, "{key}");
        }
    }
}
