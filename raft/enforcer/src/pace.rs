//! Limits the bandwidth of tenants. The bytes of their calls are delayed in both directions, never refused.
//!
//! Each node delays by itself, for its share of the quota: the quota divided by the number of members, learners
//! included, because they serve calls too. So the cluster as a whole stays within the quota, and a tenant whose calls
//! all run on one node gets that node's share. The record of past bytes is lost when the node stops, and a message
//! passes as a whole, so one burst may exceed a node's share.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use only1mcp_domain::State;
use only1mcp_domain::ids::TenantId;
use only1mcp_domain::model::Quota;
use parking_lot::Mutex;
use tokio::time::{Instant, sleep_until};

/// How much time's worth of bytes may pass at once after a pause.
const BURST: Duration = Duration::from_secs(1);
/// The longest time that one message can take, whatever the quota. Its call has ended long before.
const TOOK_MAX: Duration = Duration::from_secs(24 * 3_600);
/// Maximum number of tenants remembered before idle ones are removed.
const REMEMBERED: usize = 1_024;

/// For each tenant, when all bytes accepted so far will have passed at its rate.
#[derive(Debug, Default)]
pub(crate) struct Paces(Mutex<BTreeMap<TenantId, Instant>>);

impl Paces {
    /// Resolves when `bytes` may pass. Later messages of the tenant wait behind this one; those of other tenants do
    /// not. If the future is dropped before, the bytes do not count.
    pub(crate) async fn pace(self: &Arc<Self>, state: &State, tenant: &TenantId, bytes: u64) {
        let Some(took) = time_for(state, tenant, bytes) else { return };
        let now = Instant::now();
        let turn = self.enter(tenant, took, now);
        // Even a timer that is due waits for the next millisecond.
        if turn.at > now {
            sleep_until(turn.at).await;
        }
        turn.complete();
    }

    fn enter(self: &Arc<Self>, tenant: &TenantId, took: Duration, now: Instant) -> Reservation {
        let mut paces = self.0.lock();
        if paces.len() >= REMEMBERED {
            paces.retain(|_, over| *over > now);
        }
        let before = paces.get(tenant).copied().unwrap_or(now).max(now);
        paces.insert(tenant.clone(), before + took);
        let at = before.checked_sub(BURST).unwrap_or(now).max(now);
        Reservation { paces: Some(self.clone()), tenant: tenant.clone(), took, at }
    }
}

/// Returns how long `bytes` take at this node's share; `None` if the tenant's bandwidth is not limited.
fn time_for(state: &State, tenant: &TenantId, bytes: u64) -> Option<Duration> {
    let Quota::AtMost(mbps) = state.tenants.get(tenant)?.value.quotas.bandwidth_mbps else { return None };
    let members = state.nodes.keys().filter(|node| state.is_member(**node)).count();
    let shares = u128::try_from(members.max(1)).unwrap_or(1);
    // A megabit a second is a bit a microsecond.
    let nanos = (u128::from(bytes) * 8_000 * shares).checked_div(u128::from(mbps)).unwrap_or(u128::MAX);
    Some(u64::try_from(nanos).map_or(TOOK_MAX, Duration::from_nanos).min(TOOK_MAX))
}

struct Reservation {
    /// `None` once the message has passed.
    paces: Option<Arc<Paces>>,
    tenant: TenantId,
    took: Duration,
    at: Instant,
}

impl Reservation {
    fn complete(mut self) {
        self.paces = None;
    }
}

impl Drop for Reservation {
    fn drop(&mut self) {
        let Some(paces) = &self.paces else { return };
        let mut paces = paces.0.lock();
        if let Some(over) = paces.get_mut(&self.tenant) {
            *over = over.checked_sub(self.took).unwrap_or(*over);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn tenant(id: &str) -> TenantId {
        TenantId::new(id).unwrap()
    }

    const STEP: Duration = Duration::from_millis(600);

    #[test]
    fn bytes_beyond_a_burst_wait_per_tenant() {
        let paces = Arc::new(Paces::default());
        let (now, a, b) = (Instant::now(), tenant("a"), tenant("b"));
        let waits: Vec<Duration> = (0..4)
            .map(|_| {
                let turn = paces.enter(&a, STEP, now);
                let wait = turn.at - now;
                turn.complete();
                wait
            })
            .collect();
        // In total at most one burst ahead of the rate.
        let ms = Duration::from_millis;
        assert_eq!(waits, [ms(0), ms(0), ms(200), ms(800)]);
        let other = paces.enter(&b, STEP, now);
        assert_eq!(other.at, now);
        // After a pause the tenant starts again with one burst, not more.
        let later = now + Duration::from_secs(100);
        let waits = [0, 1, 2].map(|_| {
            let turn = paces.enter(&a, STEP, later);
            let at = turn.at;
            turn.complete();
            at - later
        });
        assert_eq!(waits, [ms(0), ms(0), ms(200)]);
    }

    /// Learners serve calls too; removed nodes do not.
    #[test]
    fn node_paces_by_its_share_of_the_quota() {
        use only1mcp_domain::ids::NodeId;
        use only1mcp_domain::model::NodeRole;

        use crate::samples;
        let a = tenant("a");
        let time = |roles: &[NodeRole], mbps: Quota, bytes: u64| {
            let mut state = State::default();
            let mut of = samples::tenant(&a);
            of.quotas.bandwidth_mbps = mbps;
            state.tenants.insert(a.clone(), samples::versioned(of));
            for (id, role) in (1..).zip(roles) {
                state.nodes.insert(NodeId(id), samples::versioned(samples::node(id, *role)));
            }
            time_for(&state, &a, bytes)
        };
        use NodeRole::{Learner, Removed, Voter};
        // A megabit a second is 125,000 bytes a second.
        let second = Some(Duration::from_secs(1));
        assert_eq!(time(&[Voter], Quota::AtMost(1), 125_000), second);
        assert_eq!(time(&[Voter], Quota::AtMost(8), 1_000_000), second);
        assert_eq!(time(&[Voter, Voter, Voter], Quota::AtMost(3), 125_000), second);
        assert_eq!(time(&[Voter, Voter, Voter, Learner], Quota::AtMost(4), 125_000), second);
        assert_eq!(time(&[Voter, Removed, Removed], Quota::AtMost(1), 125_000), second);
        assert_eq!(time(&[], Quota::AtMost(1), 125_000), second, "before it knows of any");
        assert_eq!(time(&[Voter], Quota::Unlimited, u64::MAX), None);
        assert_eq!(time(&[Voter], Quota::AtMost(0), 1), Some(TOOK_MAX));
        assert_eq!(time(&[Voter; 3], Quota::AtMost(1), u64::MAX), Some(TOOK_MAX));
    }

    #[test]
    fn abandoned_message_does_not_delay_others() {
        let paces = Arc::new(Paces::default());
        let (now, a) = (Instant::now(), tenant("a"));
        paces.enter(&a, BURST * 2, now).complete();
        let given_up = paces.enter(&a, BURST * 50, now);
        assert_eq!(given_up.at, now + BURST);
        drop(given_up);
        assert_eq!(paces.enter(&a, STEP, now).at, now + BURST);
    }

    #[test]
    fn idle_tenants_are_removed() {
        let paces = Arc::new(Paces::default());
        let now = Instant::now();
        for n in 0..REMEMBERED {
            paces.enter(&tenant(&format!("t{n}")), STEP, now).complete();
        }
        assert_eq!(paces.0.lock().len(), REMEMBERED);
        paces.enter(&tenant("one-more"), STEP, now + BURST).complete();
        assert_eq!(paces.0.lock().len(), 1);
    }
}
