//! Chooses among the replicas of an upstream.

use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;

use only1mcp_domain::model::Upstream;
use parking_lot::Mutex;
use tokio::sync::Notify;

use super::{Replica, ReplicaHealth, ReplicaId};
use crate::error::UpstreamError;

/// The most permits that a replica's semaphore is created with.
const CONCURRENCY_MAX: usize = 100_000;

pub struct Replicas {
    first: Arc<Replica>,
    others: Vec<Arc<Replica>>,
    /// The position after the last choice. Equally loaded replicas take turns.
    turn: Mutex<usize>,
    /// Notified after a failed health check.
    pub(crate) check_failed: Notify,
}

impl Replicas {
    pub(crate) fn new(upstream: &Upstream) -> Self {
        let concurrency =
            usize::try_from(upstream.concurrency_max).unwrap_or(CONCURRENCY_MAX).clamp(1, CONCURRENCY_MAX);
        let mut urls = upstream.urls();
        Self {
            first: Replica::new(urls.next().unwrap_or_default(), concurrency),
            others: urls.map(|url| Replica::new(url, concurrency)).collect(),
            turn: Mutex::default(),
            check_failed: Notify::new(),
        }
    }

    pub fn first(&self) -> &Arc<Replica> {
        &self.first
    }

    pub fn iter(&self) -> impl Iterator<Item = &Arc<Replica>> {
        std::iter::once(&self.first).chain(&self.others)
    }

    pub fn are_several(&self) -> bool {
        !self.others.is_empty()
    }

    pub fn are_all_out(&self) -> bool {
        self.iter().all(|replica| replica.is_out())
    }

    /// Whether another replica than `replica` is in service.
    pub fn has_alternative_to(&self, replica: &Replica) -> bool {
        self.iter().any(|other| other.id != replica.id && !other.is_out())
    }

    /// Returns the least loaded replica that was not tried. Those that are out are used only if all are. Connections
    /// count as load `for_session`, because a session stays where it begins.
    pub fn choose(&self, tried: &[ReplicaId], for_session: bool) -> Option<Arc<Replica>> {
        let mut turn = self.turn.lock();
        let untried = self.iter().enumerate().filter(|(_, replica)| !tried.contains(&replica.id));
        let (position, best) = untried.min_by_key(|(position, replica)| {
            let connections = if for_session { replica.connections.load(Relaxed) } else { 0 };
            (replica.is_out(), replica.penalty(), replica.calls_in_flight() + connections, *position < *turn)
        })?;
        *turn = position + 1;
        (tried.is_empty() || !best.is_out() || self.are_all_out()).then(|| best.clone())
    }

    /// Resolves when `replica` is out while another one is in service.
    pub async fn taken_out(&self, replica: &Replica) {
        loop {
            let next = self.check_failed.notified();
            if replica.is_out() && self.has_alternative_to(replica) {
                return;
            }
            next.await;
        }
    }

    /// Runs `work`, which must be safe to repeat, until its replica is taken out.
    pub async fn unless_taken_out<T>(
        &self,
        replica: &Replica,
        work: impl Future<Output = Result<T, UpstreamError>>,
    ) -> Result<T, UpstreamError> {
        tokio::select! {
            biased;
            result = work => result,
            () = self.taken_out(replica) => Err(UpstreamError::TakenOut),
        }
    }

    pub(crate) fn report(&self) -> Vec<ReplicaHealth> {
        self.iter().filter(|_| self.are_several()).map(|replica| replica.report()).collect()
    }
}

#[cfg(test)]
mod tests {
    use only1mcp_domain::model::Transport;
    use tokio::time::Duration;

    use super::*;
    use crate::balance::health::Health;
    use crate::fixtures::upstream;

    #[tokio::test(start_paused = true)]
    async fn choice_goes_by_health_then_load_then_turn() {
        let mut record = upstream(Transport::Http { url: "a".into() });
        record.handling.replicas = vec!["b".into(), "c".into()];
        let all = Replicas::new(&record);
        assert!(all.report().iter().all(|replica| replica.health == Health::Unknown));
        let choices = || [(); 4].map(|()| all.choose(&[], false).unwrap().url.clone()).concat();
        assert_eq!(choices(), "abca");
        let _busy = all.first.permit(Duration::ZERO).await.unwrap();
        assert_eq!(choices(), "bcbc");
        all.others[0].request_failed(&UpstreamError::Closed);
        all.others[1].check_failed(&UpstreamError::Closed);
        assert_eq!(choices(), "aaaa");
        tokio::time::advance(Duration::from_secs(5)).await;
        assert_eq!(choices(), "bbbb");
        assert!(all.choose(&[all.first.id, all.others[0].id], false).is_none());
    }
}
