//! Records the tokens that clients receive outside calls: tool definitions and results of tasks. No response waits for it.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::{Arc, Weak};

use only1mcp_cluster::{CallFacts, CallerInfo, Identity, ReportedUsage};
use only1mcp_domain::activity::{Admission, CallOutcome, Caller, Completion, ItemKind, Record};
use only1mcp_domain::agent::AgentId;
use only1mcp_domain::decide::{Action, Decision, split_item};
use only1mcp_domain::free_text::is_free_item;
use only1mcp_domain::ids::{ApiKeyId, CallId, Digest, ProjectId, TenantId, UpstreamId};
use only1mcp_domain::tokens::{DeliveredKind, DeliveredTokens};
use parking_lot::{Mutex, MutexGuard};
use tokio::time::{Duration, Instant, sleep};

use crate::allowance::WAIT_MAX;
use crate::call::CallToAdmit;
use crate::enforcer::Enforcer;
use crate::estimates::Estimated;
use crate::routes::RouteKey;

/// A caller's further responses within this time are combined, so that polling does not fill the trail.
const INTERVAL: Duration = Duration::from_secs(1);
/// A caller's agent sessions that are kept apart within that time. Further ones count without a session.
const SESSIONS_MAX: usize = 64;
/// The largest tools of a response are named. The others are summed up by upstream.
const NAMED_MAX: usize = 32;
const NAME_BYTES_MAX: usize = 200;
/// The tool name under which prices and budgets see an upstream's definitions.
const DEFINITIONS: &str = "(definitions)";

type Recipient = (TenantId, Option<ApiKeyId>, Option<ProjectId>, DeliveredKind, Option<AgentId>);
/// With the agent session.
type Key = (Recipient, String);
/// Tokens by exposed name.
type Items = BTreeMap<String, u64>;

/// What is not recorded yet. Each entry has a task, which removes it.
#[derive(Default)]
pub(crate) struct PendingTokens(Mutex<BTreeMap<Key, Items>>);

impl PendingTokens {
    fn lock(&self) -> MutexGuard<'_, BTreeMap<Key, Items>> {
        self.0.lock()
    }

    fn take(&self, key: &Key) -> Option<Items> {
        let mut pending = self.lock();
        let items = pending.remove(key).filter(|items| !items.is_empty())?;
        pending.insert(key.clone(), Items::new());
        Some(items)
    }
}

async fn record_pending(enforcer: Weak<Enforcer>, caller: CallerInfo, key: Key) {
    let facts = CallFacts::owning(caller);
    loop {
        let Some(enforcer) = enforcer.upgrade() else { return };
        let Some(items) = enforcer.pending_tokens.take(&key) else { return };
        Box::pin(enforcer.record_delivered(&facts, key.0.3, items)).await;
        drop(enforcer);
        sleep(INTERVAL).await;
    }
}

/// Items that are priced together.
struct Group {
    /// One of them, by which the caller's role is found.
    example: String,
    items: Items,
}

/// Groups the items by the name under which they are priced.
fn groups(kind: DeliveredKind, items: Items) -> BTreeMap<String, Group> {
    let mut items: Vec<_> = items.into_iter().collect();
    items.sort_by_key(|(_, tokens)| Reverse(*tokens));
    let mut groups = BTreeMap::new();
    for (rank, (item, tokens)) in items.into_iter().enumerate() {
        let Some((upstream, _)) = split_item(&item) else { continue };
        let priced_as = match kind {
            DeliveredKind::Definitions => format!("{upstream}__{DEFINITIONS}"),
            DeliveredKind::TaskResult => item.clone(),
        };
        let is_named = rank < NAMED_MAX && item.len() <= NAME_BYTES_MAX && !is_free_item(&item);
        let name = if is_named { item.clone() } else { format!("{upstream}__*") };
        let group = groups.entry(priced_as).or_insert(Group { example: item, items: Items::new() });
        *group.items.entry(name).or_default() += tokens;
    }
    groups
}

/// Adds `other` to `record` if it fits. Neither has a cost.
fn merge(record: &mut DeliveredTokens, other: &DeliveredTokens) -> bool {
    let (sum, more) = (&mut record.settlement, &other.settlement);
    let fits = record.kind == DeliveredKind::Definitions
        && record.items.len() + other.items.len() <= DeliveredTokens::ITEMS_MAX
        && sum.charges.iter().map(|one| &one.account).eq(more.charges.iter().map(|one| &one.account));
    if fits {
        record.items.extend_from_slice(&other.items);
        sum.charges.iter_mut().zip(&more.charges).for_each(|(sum, more)| sum.amount += more.amount);
        sum.tokens.iter_mut().zip(more.tokens).for_each(|(sum, more)| sum.result += more.result);
    }
    fits
}

impl Enforcer {
    /// Records the tokens of each item in the background. `items` is read only if the tenant counts tokens.
    pub fn count_delivered<'a>(
        self: &Arc<Self>,
        caller: &CallerInfo,
        kind: DeliveredKind,
        items: impl Iterator<Item = (&'a str, u64)>,
    ) {
        if !self.view().state.counts_tokens(&caller.tenant) {
            return;
        }
        let items: Vec<_> = items.filter(|(_, tokens)| *tokens > 0).collect();
        let Identity { key, agent, .. } = &caller.identity;
        let recipient = (caller.tenant.clone(), key.clone(), caller.project.clone(), kind, agent.clone());
        let mut pending = self.pending_tokens.lock();
        let sessions = pending.range((recipient.clone(), String::new())..);
        let sessions = sessions.take_while(|((of, _), _)| *of == recipient).count();
        let mut key = (recipient, caller.agent_session.clone());
        if sessions >= SESSIONS_MAX && !pending.contains_key(&key) {
            key.1.clear();
        }
        let sums = pending.entry(key).or_insert_with_key(|key| {
            let caller = CallerInfo { agent_session: key.1.clone(), headers: Vec::new(), ..caller.clone() };
            tokio::spawn(record_pending(Arc::downgrade(self), caller, key.clone()));
            Items::new()
        });
        for (item, tokens) in items {
            match sums.get_mut(item) {
                Some(sum) => *sum = sum.saturating_add(tokens),
                None => drop(sums.insert(item.to_owned(), tokens)),
            }
        }
    }

    /// Charges the tokens of each item, and submits their records.
    pub async fn record_delivered(
        &self,
        facts: &CallFacts<'_>,
        kind: DeliveredKind,
        items: BTreeMap<String, u64>,
    ) {
        if !self.has_usable_disk() {
            return;
        }
        let caller =
            Caller { ip: None, user_agent: String::new(), session: None, ..self.caller_in_session(facts) };
        let mut free: Vec<DeliveredTokens> = Vec::new();
        for (item, group) in groups(kind, items) {
            let Some(settlement) = Box::pin(self.settle_group(facts, kind, &item, &group)).await else {
                continue;
            };
            let items = group.items.into_iter().collect();
            let record = DeliveredTokens { caller: caller.clone(), kind, items, settlement };
            if record.settlement.cost.is_some() {
                self.intake.submit_required(Record::Delivered(Box::new(record)), false);
                continue;
            }
            self.local_allowances.release(record.settlement.call, &[]);
            if !free.last_mut().is_some_and(|last| merge(last, &record)) {
                free.push(record);
            }
        }
        for record in free {
            let _ = self.intake.submit(Record::Delivered(Box::new(record)));
        }
    }

    async fn settle_group(
        &self,
        facts: &CallFacts<'_>,
        kind: DeliveredKind,
        item: &str,
        group: &Group,
    ) -> Option<Completion> {
        let evidence = match self.decide_delivery(facts, &group.example, None) {
            Ok(evidence) => evidence,
            Err(_) => match self.decide(facts, Action::View(&group.example)) {
                Decision::Allow(evidence) => evidence,
                Decision::Deny(_) => return None,
            },
        };
        let upstream = &UpstreamId::new(split_item(item)?.0).ok()?;
        let route = self.view().route(RouteKey::new(&facts.caller, upstream, item));
        let tokens = group.items.values().sum();
        // INVARIANT: P1 (what a limit on money has no room for is counted, but not charged)
        for is_priced in [true, false] {
            let call = CallToAdmit {
                id: CallId(self.random()),
                facts,
                kind: ItemKind::Tool,
                item,
                upstream,
                route: &route,
                argument_digest: Digest::default(),
                estimated: Some(Estimated::Delivered { kind, tokens, is_priced }),
                model: None,
                crowding: None,
            };
            let Ok(mut held) = self.hold(&call, &evidence, Instant::now() + WAIT_MAX).await else { continue };
            let admission = self.admission(&call, &held, &evidence, Vec::new(), None);
            let (charges, cost) = held.charge(&admission, &ReportedUsage::default());
            return Some(Completion { charges, cost, tokens: held.tokens(), ..empty_completion(&admission) });
        }
        None
    }
}

fn empty_completion(admission: &Admission) -> Completion {
    Completion {
        call: admission.call,
        tenant: admission.tenant.clone(),
        outcome: CallOutcome::Success,
        result_digest: Digest::default(),
        result_bytes: 0,
        duration_ms: 0,
        observed_at: admission.observed_at,
        charges: Vec::new(),
        cost: None,
        taken_out: Vec::new(),
        tokens: None,
        findings: Vec::new(),
        data: None,
        model: None,
    }
}
