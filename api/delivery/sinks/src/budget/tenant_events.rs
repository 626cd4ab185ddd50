//! Tracks for each tenant the last log entry with an event for webhooks. A waiting worker thus reads the audit trail
//! only when its own tenant has a new event.

use std::collections::BTreeMap;
use std::time::Duration;

use only1mcp_domain::ids::TenantId;
use only1mcp_domain::outcome::Effect;
use tokio::sync::watch;
use tokio::time::timeout;

/// The log indexes of the last entries with events for webhooks.
#[derive(Default)]
struct LastEvents {
    tenants: BTreeMap<TenantId, u64>,
    /// Entries up to this index may have been missed. A worker that has not read past it must read the trail.
    missed: u64,
}

impl LastEvents {
    fn last(&self, tenant: &TenantId) -> u64 {
        self.tenants.get(tenant).copied().unwrap_or(0).max(self.missed)
    }
}

pub(crate) struct TenantEvents {
    last_events: watch::Sender<LastEvents>,
    /// Index up to which every entry was recorded.
    seen: watch::Sender<u64>,
}

impl TenantEvents {
    /// `applied` is the last entry applied before tracking starts.
    pub(crate) fn new(applied: u64) -> Self {
        let last_events = LastEvents { tenants: BTreeMap::new(), missed: applied };
        Self { last_events: watch::Sender::new(last_events), seen: watch::Sender::new(0) }
    }

    /// Records the effects of an applied entry.
    pub(crate) fn note(&self, log_index: u64, effects: &[Effect]) {
        for effect in effects {
            if let Effect::BudgetLevel { account, .. } | Effect::Overrun { account, .. } = effect {
                self.last_events.send_modify(|last_events| {
                    last_events.tenants.insert(account.tenant.clone(), log_index);
                });
            }
        }
        self.seen.send_replace(log_index);
    }

    /// Records that entries up to `applied` may have been missed.
    pub(crate) fn missed(&self, applied: u64) {
        self.last_events.send_modify(|last_events| last_events.missed = last_events.missed.max(applied));
        self.seen.send_if_modified(|seen| {
            let is_newer = *seen < applied;
            *seen = applied.max(*seen);
            is_newer
        });
    }

    /// Whether the entries after `from`, up to and including `to`, have no event for the webhooks of `tenant`. False if
    /// that is not certain.
    pub(crate) async fn is_quiet(&self, tenant: &TenantId, from: u64, to: u64) -> bool {
        /// How long to wait for the notifications of applied entries before falling back to reading the trail.
        const NOTES_TIMEOUT: Duration = Duration::from_secs(1);
        if self.last_events.borrow().last(tenant) > from {
            return false;
        }
        let mut seen = self.seen.subscribe();
        let reached = timeout(NOTES_TIMEOUT, seen.wait_for(|seen| *seen >= to)).await;
        matches!(reached, Ok(Ok(_))) && self.last_events.borrow().last(tenant) <= from
    }

    /// Waits until an entry after `from` may have an event for the webhooks of `tenant`.
    pub(crate) async fn wait_for_event(&self, tenant: &TenantId, from: u64) {
        // This cannot fail, because `self` owns the sender.
        let _ = self.last_events.subscribe().wait_for(|last_events| last_events.last(tenant) > from).await;
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt as _;
    use only1mcp_domain::ids::BudgetId;
    use only1mcp_domain::ledger::{AccountKey, LimitId};
    use only1mcp_domain::time::TimestampMs;

    use super::*;

    fn overrun(tenant: &TenantId) -> Effect {
        let account = AccountKey {
            tenant: tenant.clone(),
            limit: LimitId::Budget(BudgetId::new("b").unwrap()),
            subject: "".into(),
            start: TimestampMs(0),
        };
        Effect::Overrun { account, amount: 1 }
    }

    #[tokio::test(start_paused = true)]
    async fn only_tenants_with_new_events_are_woken() {
        let [acme, other] = ["acme", "other"].map(|id| TenantId::new(id).unwrap());
        let events = TenantEvents::new(7);
        assert!(!events.is_quiet(&acme, 0, 7).await, "the first seven entries were not noted");
        events.note(8, &[Effect::NodesChanged]);
        assert!(events.is_quiet(&acme, 7, 8).await);
        assert!(!events.is_quiet(&acme, 7, 9).await, "the ninth entry was not noted");
        assert!(events.wait_for_event(&acme, 8).now_or_never().is_none());
        events.note(9, &[overrun(&acme)]);
        assert!(!events.is_quiet(&acme, 8, 9).await);
        assert!(events.wait_for_event(&acme, 8).now_or_never().is_some());
        assert!(events.is_quiet(&other, 8, 9).await && events.is_quiet(&acme, 9, 9).await);
        events.missed(12);
        assert!(!events.is_quiet(&other, 9, 12).await && events.is_quiet(&other, 12, 12).await);
    }
}
