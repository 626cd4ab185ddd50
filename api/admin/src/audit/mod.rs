//! The Audit service: query, verify, prove, export, watch, and retention.

pub(crate) mod admission_search;
pub(crate) mod archive;
pub(crate) mod batches;
pub(crate) mod check_digest;
pub(crate) mod export;
mod filter;
pub(crate) mod head;
pub(crate) mod prove;
pub(crate) mod query;
pub(crate) mod read_record;
pub(crate) mod retention;
pub(crate) mod row_filter;
pub(crate) mod search;
pub(crate) mod verify;
pub(crate) mod watch;

use only1mcp_domain::audit::ChainedEvent;
use only1mcp_domain::ids::{AuditIndex, TenantId};
use only1mcp_index::{Probe, Selector, Span};

use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;
use crate::ports::{AuditReadError, ClusterPort};
use crate::progress::{Progress, Stage, when_fetched};

/// Events read from the trail at one time.
const SCAN_ROWS: usize = 500;
/// Reading an index takes about as long as examining this many events.
const EVENTS_PER_INDEX: usize = 8;

/// The part of the audit trail that a request is about.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Trail {
    /// The events of one tenant.
    Of(TenantId),
    /// The events of all tenants, for operators.
    Everyone,
}

impl Trail {
    /// Parses the tenant that a request names: empty is the caller's own, `*` is all tenants.
    fn parse(call: &AdminCall, name: &str) -> Result<Self, AdminError> {
        if name == "*" { Ok(Self::Everyone) } else { call.tenant(name).map(Self::Of) }
    }

    /// The tenant in which the caller must hold the permission to read it.
    fn authority(&self) -> TenantId {
        match self {
            Self::Of(tenant) => tenant.clone(),
            Self::Everyone => TenantId::system(),
        }
    }

    fn includes(&self, tenant: &TenantId) -> bool {
        match self {
            Self::Of(own) => own == tenant,
            Self::Everyone => true,
        }
    }

    fn selector(&self) -> Selector {
        match self {
            Self::Of(tenant) => Selector::tenants([tenant]),
            Self::Everyone => Selector::all_tenants(),
        }
    }
}

/// Reads the events `from ..= to`, at most `SCAN_ROWS`, without a gap. The latest come first if `reverse`.
pub(crate) async fn scan(
    core: &Core,
    from: u64,
    to: u64,
    reverse: bool,
) -> Result<Vec<ChainedEvent>, AdminError> {
    scan_cluster(&*core.ports.cluster, from, to, reverse).await
}

/// The same as [`scan`], for callers that have only the ports.
pub(crate) async fn scan_cluster(
    cluster: &dyn ClusterPort,
    from: u64,
    to: u64,
    reverse: bool,
) -> Result<Vec<ChainedEvent>, AdminError> {
    let progress = Progress::current();
    let read = || async move {
        let scanned = cluster.audit_scan(AuditIndex(from), AuditIndex(to), SCAN_ROWS, reverse).await;
        scanned.map_err(|failure| read_error(failure, from, to))
    };
    let mut events = when_fetched(cluster, read).await?;
    // Shorter reads are lookups, or end a range.
    if progress.until().is_some() && events.len() == SCAN_ROWS {
        if let Some(last) = events.last().and_then(crate::audit_event::decode_event_borrowed) {
            progress.advance(Stage::Events, last.log_time.0);
        }
        // The console asks for the progress on this task.
        tokio::task::yield_now().await;
    }
    retention::hide_dropped(&cluster.view().state, &mut events);
    Ok(events)
}

/// The result of [`scan_matching`], or of a [`search::Search`].
pub(crate) struct Candidates {
    /// The first events of the range that may match. There may be none although the range is not empty.
    pub(crate) events: Vec<ChainedEvent>,
    /// The work of skipping, to be charged to the reader's budget. Units: events.
    pub(crate) skip_cost: usize,
}

/// Moves the start of `left` past events that cannot match `probe`, and reads the next ones as [`scan`] does.
pub(crate) async fn scan_matching(
    core: &Core,
    probe: &Probe,
    left: &mut Span,
    reverse: bool,
) -> Result<Candidates, AdminError> {
    let (read, skip_cost) = seek(core, probe, left, reverse);
    Ok(Candidates { events: read_candidates(core, read, reverse).await?, skip_cost })
}

/// Moves the start of `left` past what the indexes rule out. Returns the range to read next, and the work of skipping.
fn seek(core: &Core, probe: &Probe, left: &mut Span, reverse: bool) -> (Span, usize) {
    let step = core.ports.cluster.audit_seek(probe, *left, reverse);
    *left = step.left;
    (step.read, step.skipped * EVENTS_PER_INDEX)
}

async fn read_candidates(core: &Core, read: Span, reverse: bool) -> Result<Vec<ChainedEvent>, AdminError> {
    if read.is_empty() {
        tokio::task::yield_now().await;
        return Ok(Vec::new());
    }
    let events = scan(core, read.from, read.to, reverse).await?;
    if events.is_empty() { Err(AdminError::AuditUnreadable) } else { Ok(events) }
}

pub(crate) fn read_error(failure: AuditReadError, from: u64, to: u64) -> AdminError {
    match failure {
        AuditReadError::Fetching { code, detail } => {
            tracing::info!(code, detail, from, to, "a part of the audit trail is not on this node yet");
            AdminError::AuditFetching { code, detail }
        }
        AuditReadError::Unreadable(error) => {
            tracing::error!(error, from, to, "the audit trail cannot be read");
            AdminError::AuditUnreadable
        }
    }
}
