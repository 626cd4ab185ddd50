//! The background task that posts the opening balances of budgets that count earlier usage. Every node may do it,
//! because `apply` accepts each balance once.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use only1mcp_domain::command::{Command, Entry};
use only1mcp_domain::cost::{CostBasis, CostRecord};
use only1mcp_domain::ids::{BudgetId, TenantId};
use only1mcp_domain::ledger::{EarlierUsage, LimitId, OpeningBalances, OpeningShare, budgets_of_cost};
use only1mcp_domain::model::{Budget, Measure, NodeRole};
use only1mcp_domain::records::Keyed as _;
use only1mcp_domain::time::TimestampMs;
use only1mcp_domain::{State, limits};
use only1mcp_repair::{charged_tokens, opening_period};
use only1mcp_totals::{CostHistory, Posting};
use tokio::task::{AbortHandle, JoinSet};
use tokio::time::{Duration, Instant, sleep};

use crate::costs::source::{PortSource, TOO_LARGE};
use crate::error::AdminError;
use crate::ports::Ports;
use crate::statements::step_deadline;

const POLL_INTERVAL: Duration = Duration::from_millis(200);
/// A node leaves the work to each member with a lower id for this long.
const TURN: Duration = Duration::from_secs(2);
const RETRY_INTERVAL: Duration = Duration::from_secs(5);
const WAIT_MAX: Duration = Duration::from_secs(3);
const TENANTS_AT_ONCE: usize = 8;

/// What to add to a budget.
#[derive(Default)]
pub(crate) struct Balances {
    pub(crate) by_subject: BTreeMap<Arc<str>, i128>,
    by_basis: BTreeMap<CostBasis, OpeningShare>,
}

impl Balances {
    fn add_share(&mut self, basis: CostBasis, amount: i128, calls: i64) {
        for (basis, amount, calls) in
            [(basis, amount, calls), (CostBasis::Reported, amount.saturating_neg(), 0)]
        {
            let sum = self.by_basis.entry(basis).or_insert(OpeningShare { basis, amount: 0, calls: 0 });
            (sum.amount, sum.calls) = (sum.amount.saturating_add(amount), sum.calls.saturating_add(calls));
        }
    }
}

/// Runs as long as the node.
pub async fn count_earlier_usage(ports: Ports) {
    let mut tasks = JoinSet::new();
    let mut running: BTreeMap<TenantId, AbortHandle> = BTreeMap::new();
    loop {
        sleep(POLL_INTERVAL).await;
        while tasks.try_join_next().is_some() {}
        running.retain(|_, task| !task.is_finished());
        for Budget { tenant, .. } in ports.cluster.view().state.counting_budgets() {
            if running.len() < TENANTS_AT_ONCE {
                running
                    .entry(tenant.clone())
                    .or_insert_with(|| tasks.spawn(take_turn(ports.clone(), tenant.clone())));
            }
        }
    }
}

/// Waits for a few seconds until the budgets that an entry has set are counted. Returns the log index to wait for instead.
pub(crate) async fn wait_until_counted(ports: &Ports, log_index: u64, deadline: Instant) -> Option<u64> {
    let counting = |state: &State| {
        let revision = |one: &Budget| state.budgets.get(&one.key()).map(|stored| stored.revision);
        state.counting_budgets().any(|budget| revision(budget) == Some(log_index))
    };
    let until = Instant::now() + WAIT_MAX.min(deadline.saturating_duration_since(Instant::now()) / 2);
    let mut has_waited = false;
    while counting(&ports.cluster.view().state) && Instant::now() < until {
        has_waited = true;
        sleep(POLL_INTERVAL / 8).await;
    }
    has_waited.then(|| ports.cluster.view().state.last_applied)
}

async fn take_turn(ports: Ports, tenant: TenantId) {
    let nodes = ports.cluster.view().state.nodes.clone();
    let ahead = nodes
        .iter()
        .filter(|(id, node)| **id < ports.cluster.node() && node.value.role != NodeRole::Removed)
        .count();
    sleep(TURN.saturating_mul(u32::try_from(ahead).unwrap_or(0))).await;
    if let Err(error) = Box::pin(count(&ports, &tenant)).await {
        tracing::warn!(code = "BUDGET_NOT_COUNTED", %tenant, error, "the earlier usage of a budget is not counted yet");
        sleep(RETRY_INTERVAL).await;
    }
}

async fn count(ports: &Ports, tenant: &TenantId) -> Result<(), String> {
    let state = ports.cluster.view().state;
    for (id, (mut earlier, Balances { by_subject, by_basis })) in
        add_up(ports, &state, &state, tenant).await.map_err(|error| error.to_string())?
    {
        let posted = usize::try_from(earlier.balances_posted).unwrap_or(usize::MAX);
        let mut left: Vec<_> =
            by_subject.into_iter().filter(|(_, amount)| *amount != 0).skip(posted).collect();
        let stored = ports
            .cluster
            .view()
            .state
            .budgets
            .get(&(tenant.clone(), id.clone()))
            .and_then(|one| one.value.earlier);
        let mut is_last = stored != Some(earlier);
        while !is_last {
            let balances: Vec<_> = left.drain(..left.len().min(limits::CORRECTIONS_PER_ENTRY_MAX)).collect();
            is_last = left.is_empty();
            let shares = by_basis
                .values()
                .filter(|share| is_last && (share.amount != 0 || share.calls != 0))
                .copied()
                .collect();
            let command = OpeningBalances {
                tenant: tenant.clone(),
                budget: id.clone(),
                earlier,
                balances,
                is_last,
                shares,
            };
            earlier.balances_posted += command.balances.len() as u64;
            let entry = Entry::of_node(
                ports.cluster.node(),
                TimestampMs(ports.host.now_ms()),
                Command::PostOpeningBalances(Box::new(command)),
            );
            let committed =
                ports.cluster.propose(entry, step_deadline()).await.map_err(|error| error.to_string())?;
            // Another node was faster, or the budget has changed.
            is_last |= committed.outcome.is_err();
        }
    }
    Ok(())
}

/// Reads the tenant's records in `recorded` once for all its budgets that are counting in `state`, which may be a dry run.
pub(crate) async fn add_up(
    ports: &Ports,
    recorded: &State,
    state: &State,
    tenant: &TenantId,
) -> Result<BTreeMap<BudgetId, (EarlierUsage, Balances)>, AdminError> {
    let mut all: BTreeMap<_, _> = state
        .counting_budgets()
        .filter(|budget| budget.tenant == *tenant)
        .filter_map(|budget| Some((budget.id.clone(), (budget.earlier?, Balances::default()))))
        .collect();
    let Some(from) = all.values().map(|(earlier, _)| earlier.period.start).min() else { return Ok(all) };
    let source = PortSource { ports, deadline: None };
    let history = CostHistory::new(&source, recorded, tenant);
    let mut scan = history.scan(from, recorded.log_time.plus_ms(1));
    while let Some(page) = scan.page().await? {
        for record in &page {
            let original = history.original(record).await?;
            let posting = Posting { record, original: original.as_ref() };
            let calls = record
                .adjustment
                .as_ref()
                .map_or(0, |of| of.earlier_calls)
                .saturating_add(i64::from(posting.calls()));
            // A call can count under several subjects of one budget.
            let mut counted = BTreeSet::new();
            for (budget, subject, amount, sign) in
                contributions(state, record, original.as_ref().unwrap_or(record))?
            {
                if let Some((_, balances)) =
                    all.get_mut(&budget.id).filter(|(earlier, _)| record.audit_index <= earlier.through)
                {
                    let sum = balances.by_subject.entry(subject).or_default();
                    *sum = sum.saturating_add(amount);
                    if budget.measure == Measure::Cost {
                        let calls =
                            if counted.insert((&budget.id, sign)) { calls.saturating_mul(sign) } else { 0 };
                        balances.add_share(posting.basis(), amount, calls);
                    }
                }
            }
        }
    }
    Ok(all)
}

/// The subject and amount, and 1 if the record is added or -1 if it is taken out.
type Contribution<'a> = (&'a Budget, Arc<str>, i128, i64);

/// Returns what a record adds to opening balances. `call` is the record itself, or the one that it corrects.
fn contributions<'a>(
    state: &'a State,
    record: &CostRecord,
    call: &CostRecord,
) -> Result<Vec<Contribution<'a>>, AdminError> {
    let (mut all, cost) = (Vec::new(), record.amount().map_err(|_| TOO_LARGE)?.0);
    for (budget, subject) in
        call.cost.iter().flat_map(|cost| budgets_of_cost(state, &call.tenant, cost, call.log_time))
    {
        if opening_period(budget, call).is_some() {
            all.push((
                budget,
                subject,
                if budget.measure == Measure::Cost { cost } else { charged_tokens(record) },
                1,
            ));
        }
    }
    // What this budget, or a deleted one with its id, has already counted must not count again.
    for charge in &record.charges {
        let LimitId::Budget(id) = &charge.account.limit else { continue };
        let Some(budget) = state.budgets.get(&(record.tenant.clone(), id.clone())).map(|one| &one.value)
        else {
            continue;
        };
        let period = if record.is_opening_balance() {
            budget.earlier.map(|of| of.period)
        } else {
            opening_period(budget, call)
        };
        if period.is_some_and(|period| period.start == charge.account.start) {
            all.push((budget, charge.account.subject.clone(), charge.amount.saturating_neg(), -1));
        }
    }
    Ok(all)
}
