//! Limits how many queries run on a node, and how many of them read rows at the same moment. INVARIANT: P7

use std::collections::BTreeMap;
use std::future::poll_fn;
use std::num::NonZero;
use std::pin::pin;
use std::sync::Arc;
use std::task::{Poll, ready};

use only1mcp_domain::ids::TenantId;
use only1mcp_domain::limits::{SQL_QUERIES_MAX, SQL_TENANT_QUERIES_MAX};
use parking_lot::Mutex;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use crate::read_ahead::Readers;

pub struct SqlSlots {
    node: Arc<Semaphore>,
    /// The tenants whose queries run or wait.
    tenants: Mutex<BTreeMap<TenantId, Arc<Semaphore>>>,
    /// Rows are read in the node's own process, so the sequential steps of scans get a quarter of the CPUs.
    readers: Semaphore,
    /// Half of the CPUs read the units that those steps wait for.
    pub(crate) unit_readers: Readers,
}

/// Is held while a query runs.
pub(super) struct Slot {
    _permits: [Option<OwnedSemaphorePermit>; 2],
}

impl Default for SqlSlots {
    fn default() -> Self {
        let cpus = std::thread::available_parallelism().map_or(1, NonZero::get);
        let (readers, unit_readers) =
            (Semaphore::new(cpus.div_ceil(4)), Readers::new((cpus / 2).clamp(1, 8)));
        Self {
            node: Arc::new(Semaphore::new(SQL_QUERIES_MAX)),
            tenants: Mutex::default(),
            readers,
            unit_readers,
        }
    }
}

impl SqlSlots {
    /// Waits until a query of a caller from `tenant` may run.
    pub(super) async fn acquire(&self, tenant: &TenantId) -> Slot {
        let own = self.of_tenant(tenant).acquire_owned().await.ok();
        Slot { _permits: [own, self.node.clone().acquire_owned().await.ok()] }
    }

    /// Runs a step of a scan. It takes one of the readers only while it computes, so a step that waits, as for the
    /// archive, delays no other.
    pub(super) async fn read<T>(&self, step: impl Future<Output = T>) -> T {
        let (mut step, mut turn) = (pin!(step), pin!(self.readers.acquire()));
        poll_fn(|context| -> Poll<T> {
            let _reader = ready!(turn.as_mut().poll(context));
            // It joins the queue only when the task is polled again.
            turn.set(self.readers.acquire());
            step.as_mut().poll(context)
        })
        .await
    }

    fn of_tenant(&self, tenant: &TenantId) -> Arc<Semaphore> {
        let mut tenants = self.tenants.lock();
        tenants.retain(|_, slots| Arc::strong_count(slots) > 1);
        tenants
            .entry(tenant.clone())
            .or_insert_with(|| Arc::new(Semaphore::new(SQL_TENANT_QUERIES_MAX)))
            .clone()
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt as _;

    use super::*;

    #[tokio::test]
    async fn a_waiting_step_takes_no_reader() {
        let slots = SqlSlots { readers: Semaphore::new(1), ..SqlSlots::default() };
        let (send, download) = tokio::sync::oneshot::channel();
        let mut waiting = pin!(slots.read(download));
        assert!(waiting.as_mut().now_or_never().is_none());
        let free_readers = async { slots.readers.available_permits() };
        assert_eq!(slots.read(free_readers).now_or_never(), Some(0));

        let reader = slots.readers.acquire().await;
        send.send(7).unwrap();
        assert!(waiting.as_mut().now_or_never().is_none());
        drop(reader);
        assert_eq!(waiting.await, Ok(7));
    }

    #[test]
    fn sql_queries_max_and_sql_tenant_queries_max() {
        let slots = SqlSlots::default();
        let acquire = |tenant: &str| slots.acquire(&TenantId::new(tenant).unwrap()).now_or_never();
        let mut held: Vec<Slot> = (0..SQL_TENANT_QUERIES_MAX).map(|_| acquire("acme").unwrap()).collect();
        assert!(acquire("acme").is_none());
        held.extend(
            (SQL_TENANT_QUERIES_MAX..SQL_QUERIES_MAX).map(|other| acquire(&format!("t{other}")).unwrap()),
        );
        assert!(acquire("last").is_none());
        held.remove(0);
        assert!(acquire("acme").is_some());
    }
}
