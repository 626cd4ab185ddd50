//! Replays the steps of admission that follow the access decision: prices, limits and data declarations.

use std::collections::BTreeMap;

use only1mcp_cluster::View;
use only1mcp_domain::decide::{Reason, Request};
use only1mcp_domain::ledger::AccountKey;
use only1mcp_domain::time::{TimestampMs, Zones};
use only1mcp_enforcer::{LimitUse, Preview};
use only1mcp_proto::admin as pb;

use crate::decided::Outcome;
use crate::node::NodePort;
use crate::warnings::follows_access;

/// The kinds that these steps read.
const KINDS: [&str; 15] = [
    "group",
    "budget",
    "budget_override",
    "price",
    "metering",
    "discount",
    "exchange_rate",
    "attribution",
    "tenant",
    "role",
    "grant",
    "restriction",
    "upstream",
    "data_declaration",
    "agreement",
];

pub(super) struct LimitReplay {
    /// Today's, and the changed one.
    previews: [Preview; 2],
    /// For each view, what the replayed calls take of each limit and subject, in the one period that the scan has reached.
    used: [Usage; 2],
}

type Usage = BTreeMap<AccountKey, (TimestampMs, i128)>;

impl LimitReplay {
    /// Returns `None` if the change cannot affect these steps.
    pub(super) fn new(node: &dyn NodePort, views: &[View; 2]) -> Option<Self> {
        let [today, changed] = views;
        let records = changed.state.records_changed_since(&today.state);
        records.iter().any(|(name, _)| KINDS.contains(&name.kind.as_str())).then(|| Self {
            previews: views.each_ref().map(|view| node.preview_of_records(view)),
            used: Default::default(),
        })
    }

    /// Returns the refusal that only the change gives a call. The call counts with the least that it can take of a limit.
    pub(super) fn refusal(
        &mut self,
        zones: &dyn Zones,
        as_today: &Request<'_>,
        as_changed: &Request<'_>,
    ) -> Option<pb::PolicyDecision> {
        let ([today, changed], [used_today, used_changed]) = (&self.previews, &mut self.used);
        let old = admit(today, used_today, zones, as_today);
        let (reason, rule) = admit(changed, used_changed, zones, as_changed).filter(|_| old.is_none())?;
        let deny = Outcome::Deny.to_wire();
        Some(pb::PolicyDecision {
            at_worst: deny,
            at_best: deny,
            reason: reason.code().to_owned(),
            rule,
            ..Default::default()
        })
    }
}

/// Counts the call, or returns why it is refused and by which limit.
fn admit(
    preview: &Preview,
    used: &mut Usage,
    zones: &dyn Zones,
    request: &Request<'_>,
) -> Option<(Reason, String)> {
    let outlook = preview.of_request(request);
    let name = |one: &LimitUse| one.account.limit.to_string();
    // What is used up now need not have been at the time of the call.
    if let Some(refusal) = outlook.refusal.filter(|one| one.reason != Reason::BudgetExceeded) {
        return follows_access(refusal.reason)
            .then(|| (refusal.reason, refusal.limit.as_ref().map(name).unwrap_or_default()));
    }
    let mut taken = Vec::new();
    for one in outlook.limits.iter().filter(|one| one.limit.hard && !one.account.limit.counts_permits()) {
        let Some(period) = zones.period(&one.limit.zone, one.limit.period, request.context.now) else {
            continue;
        };
        let key = one.account.first();
        let before = used.get(&key).filter(|(start, _)| *start == period.start).map_or(0, |(_, sum)| *sum);
        let sum = before.saturating_add(one.needed);
        if sum > one.limit.amount {
            return Some((Reason::BudgetExceeded, name(one)));
        }
        taken.push((key, (period.start, sum)));
    }
    used.extend(taken);
    None
}
