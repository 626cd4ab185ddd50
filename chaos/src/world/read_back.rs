//! Reads a node's whole history between two steps of the world.

use std::future::Future;
use std::pin::pin;
use std::task::{Context, Poll, Waker};

use only1mcp_consensus::Handle;
use only1mcp_domain::audit::ChainedEvent;
use only1mcp_domain::cost::{CostPosition, CostRecord};
use only1mcp_domain::ids::AuditIndex;
use only1mcp_domain::time::TimestampMs;

/// More than a read yields in any world.
const POLLS_MAX: usize = 100_000;

/// Runs a read that yields but never waits, since simulated disks and the simulated archive respond at once.
fn complete<T>(read: impl Future<Output = Result<T, only1mcp_consensus::TrailError>>) -> Result<T, String> {
    let mut read = pin!(read);
    for _ in 0..POLLS_MAX {
        if let Poll::Ready(result) = read.as_mut().poll(&mut Context::from_waker(Waker::noop())) {
            return result.map_err(|error| error.to_string());
        }
    }
    Err("a read of the history does not end".to_owned())
}

pub fn events(handle: &Handle) -> Result<Vec<ChainedEvent>, String> {
    complete(handle.load_audit_events(AuditIndex(1), usize::MAX))
}

/// Returns the cost records of all tenants, ordered by tenant and position.
pub fn cost_records(handle: &Handle) -> Result<Vec<CostRecord>, String> {
    let start = CostPosition { at: TimestampMs(0), index: AuditIndex(0), part: 0 };
    let mut all = Vec::new();
    for tenant in handle.state().tenants.keys() {
        all.extend(complete(handle.cost_records(tenant, start, TimestampMs(u64::MAX), usize::MAX))?);
    }
    Ok(all)
}
