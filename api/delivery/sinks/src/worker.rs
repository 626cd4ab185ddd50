//! Delivers to one receiver while this node holds its singleton job. The worker reads the audit trail from the
//! replicated cursor, sends in order, and retries until the receiver accepts. It stops when the job is reassigned.
//! `worker/progress.rs` commits the progress.

mod progress;
mod refused;

use std::sync::Arc;
use std::time::Duration;

use only1mcp_cluster::{idle, watched};
use only1mcp_domain::ids::AuditIndex;
use only1mcp_domain::limits;
use only1mcp_domain::model::{JobId, SingletonJob, Webhook};
use only1mcp_domain::secret_reference::HasSecrets as _;
use only1mcp_outbound::Requester;
use tokio::time::{Instant, sleep};

use self::refused::Lookahead;
use crate::attempt::{AttemptResult, Failure, in_time};
use crate::backoff::pause;
use crate::batch::{Batch, SPAN_MAX};
use crate::budget;
use crate::metrics::{JobStatus, Metrics};
use crate::receiver::Connector;
use crate::runner::Shared;

/// Shortest time between two reports of a cursor without deliveries, or of repeated failures.
pub(crate) const REPORT_INTERVAL: Duration = Duration::from_secs(60);
/// Fewest events without a delivery for which the cursor is advanced.
pub(crate) const SKIP_MIN: u64 = 1_000;
/// Pause before a failed proposal is repeated.
const RETRY_PAUSE: Duration = Duration::from_millis(500);
/// How often sinks and alerts poll the trail. Applied entries do not wake them.
pub(crate) const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// How often a node with a stale state checks whether it is fresh again.
const FRESHNESS_POLL_INTERVAL: Duration = Duration::from_millis(50);

/// The job is not assigned to this node anymore.
struct JobLost;

pub(crate) enum Target {
    Budgets(Box<Webhook>),
    Sink(Arc<Connector>),
}

/// The delivery to one receiver, under one assignment of its job.
pub(crate) struct Worker {
    shared: Arc<Shared>,
    id: JobId,
    fence: u64,
    target: Target,
    /// Revision of the target's record.
    revision: u64,
    status: Arc<JobStatus>,
    /// The cursor that was last reported to the log.
    cursor: AuditIndex,
    /// Index of the last event that this node has handled.
    position: AuditIndex,
    /// Whether the log is missing a delivery, or still shows a failure that has cleared.
    has_news: bool,
    /// Failed attempts in a row.
    failures: u32,
    lookahead: Lookahead,
    /// Size of the next batch; reduced after one that was too large or too slow.
    items_max: usize,
    /// Log index up to which the events of all entries are handled.
    read_to: u64,
    /// When progress was last reported to the log.
    reported_at: Option<Instant>,
}

impl Target {
    fn metrics<'s>(&self, shared: &'s Shared) -> &'s Metrics {
        match self {
            Self::Budgets(_) => &shared.metrics,
            Self::Sink(_) => &shared.sink_metrics,
        }
    }

    fn link(&self) -> Option<&Connector> {
        match self {
            Self::Budgets(_) => None,
            Self::Sink(link) => Some(link),
        }
    }
}

impl Worker {
    pub(crate) fn new(
        shared: Arc<Shared>,
        id: JobId,
        job: &SingletonJob,
        target: Target,
        revision: u64,
    ) -> Self {
        Self {
            status: target.metrics(&shared).hold(),
            shared,
            id,
            fence: job.assigned_at,
            revision,
            cursor: job.cursor,
            position: job.cursor,
            has_news: job.attempts > 0,
            failures: 0,
            lookahead: Lookahead::default(),
            items_max: target.link().map_or(1, Connector::items_max),
            target,
            read_to: 0,
            reported_at: None,
        }
    }

    pub(crate) async fn run(mut self) {
        let link = match &self.target {
            Target::Sink(link) if !link.sink.to.is_empty() => link.clone(),
            _ => return self.follow_trail().await,
        };
        tokio::select! {
            () = watched(self.follow_trail()) => {}
            () = link.retry_backlog() => {}
        }
    }

    fn held_cursor(&self) -> Option<(u64, String)> {
        self.target.link()?.backlog.holds_cursor()
    }

    async fn follow_trail(&mut self) {
        tracing::info!(job = %self.id, fence = self.fence, cursor = self.cursor.0, "delivery started on this node");
        while let Ok(due_ms) = self.catch_up().await {
            match self.held_cursor() {
                Some((cursor, _)) => self.status.busy(true, cursor),
                None => self.status.idle(),
            }
            self.wait(due_ms).await;
        }
        tracing::info!(job = %self.id, fence = self.fence, "delivery stopped on this node");
    }

    async fn wait(&self, due_ms: u64) {
        if let Target::Budgets(webhook) = &self.target {
            let _ = tokio::time::timeout(
                REPORT_INTERVAL,
                self.shared.tenant_events.wait_for_event(&webhook.tenant, self.read_to),
            )
            .await;
            return;
        }
        loop {
            sleep(POLL_INTERVAL).await;
            let state = self.shared.port.state();
            if state.log_time.0 >= due_ms || state.chain.index.0.saturating_sub(self.position.0) > SPAN_MAX {
                return;
            }
        }
    }

    /// Handles all events up to the current head of the trail. Returns the log time until which the rest is held for
    /// batching.
    async fn catch_up(&mut self) -> Result<u64, JobLost> {
        let state = self.shared.port.state();
        let (head, applied, now_ms, mut due_ms) =
            (state.chain.index, state.last_applied, state.log_time.0, 0);
        drop(state);
        if let Target::Budgets(webhook) = &self.target
            && self.shared.tenant_events.is_quiet(&webhook.tenant, self.read_to, applied).await
        {
            self.position = self.position.max(head);
        }
        while self.position < head && due_ms <= now_ms {
            self.status.busy(self.failures > 0, self.position.0);
            let (port, range) = (&*self.shared.port, (self.position.0, head.0));
            let read = match &self.target {
                Target::Budgets(webhook) => {
                    Batch::read(port, range, 1, &budget::probe(webhook), |event| {
                        budget::wants(webhook, event)
                    })
                    .await
                }
                Target::Sink(link) => link.read(range, self.items_max).await,
            };
            match read {
                Ok(batch) => {
                    due_ms = self.target.link().map_or(0, |link| link.due_ms(&batch, head.0, now_ms));
                    if due_ms <= now_ms {
                        self.deliver(batch).await?;
                    }
                }
                Err(why) => self.back_off(why.into()).await?,
            }
            self.report_skipped().await?;
        }
        if self.target.link().is_some_and(|link| link.backlog.take_change()) || self.has_news {
            self.advance(self.position).await?;
        }
        self.report_skipped().await?;
        self.read_to = applied;
        Ok(due_ms)
    }

    /// Makes one attempt, and moves on if the receiver accepts it.
    async fn deliver(&mut self, batch: Batch) -> Result<(), JobLost> {
        let link = self.target.link();
        let (most, is_stream) =
            (link.map_or(1, Connector::items_max), link.is_some_and(Connector::is_stream));
        if !link.is_some_and(Connector::is_gapless) {
            self.position =
                AuditIndex(batch.items.first().map_or(batch.to, |first| first.sealed.index.0 - 1));
            if batch.items.is_empty() {
                return Ok(());
            }
        }
        if self.skip_overtaken(&batch).await? {
            return Ok(());
        }
        let (tried, count, to) = (self.attempt(&batch).await?, batch.items.len(), batch.to);
        drop(batch);
        if let Err(failure) = tried {
            if failure.status == 413 || failure.is_late {
                self.items_max = (count / 2).max(1);
            }
            if failure.is_final() && self.target.link().is_some_and(Connector::may_skip_refused) {
                return self.handle_refusal(failure, to).await;
            }
            return if failure.status == 413 && count > 1 { Ok(()) } else { self.back_off(failure).await };
        }
        self.target.metrics(&self.shared).delivered(count as u64);
        self.status.busy(false, to);
        (self.position, self.failures, self.has_news) = (AuditIndex(to), 0, true);
        self.lookahead.restart();
        self.items_max = most.min(self.items_max + self.items_max / 8 + 1);
        if !is_stream || self.reported_at.is_none_or(|at| at.elapsed() >= POLL_INTERVAL) {
            self.advance(self.position).await?;
        }
        Ok(())
    }

    async fn attempt(&self, batch: &Batch) -> Result<AttemptResult, JobLost> {
        let Shared { port, http, request_slots, .. } = &*self.shared;
        match &self.target {
            Target::Sink(link) => {
                self.wait_until_fresh().await?;
                Ok(link.send_or_defer(batch).await)
            }
            Target::Budgets(webhook) => {
                if let Err(why) = webhook.ensure_resolved() {
                    return Ok(Err(why.into()));
                }
                let _slot = request_slots.take(&webhook.tenant).await;
                self.wait_until_fresh().await?;
                let request = batch
                    .items
                    .first()
                    .and_then(|item| budget::request(&port.state(), webhook, item, port.now_ms()));
                let Some(request) = request else { return Ok(Ok(())) };
                let http = http.on_behalf_of(Requester::tenant(webhook.tenant.as_str()));
                Ok(in_time(request.send(&http, port.now_ms(), limits::WEBHOOK_ANSWER_BYTES_MAX))
                    .await
                    .map(drop))
            }
        }
    }

    async fn back_off(&mut self, failure: Failure) -> Result<(), JobLost> {
        idle(sleep(self.count_failure(&failure).await?)).await;
        Ok(())
    }

    /// Returns the pause before the next attempt.
    async fn count_failure(&mut self, failure: &Failure) -> Result<Duration, JobLost> {
        let Failure { why, status, retry_after, .. } = failure;
        self.failures = self.failures.saturating_add(1);
        self.target.metrics(&self.shared).failed();
        self.status.busy(true, self.position.0);
        tracing::warn!(job = %self.id, index = self.position.0 + 1, failures = self.failures, why, "delivery failed");
        self.report_failure(self.failures, why).await?;
        if *status == 410 {
            self.disable(why).await?;
        }
        Ok(pause(self.failures, self.shared.port.random()).max(retry_after.unwrap_or_default()))
    }

    /// Waits while this node's state is stale, because the job may have been assigned to another node.
    /// Errors: it was.
    async fn wait_until_fresh(&self) -> Result<(), JobLost> {
        loop {
            if self.shared.port.is_fresh() {
                return if self.holds_job() { Ok(()) } else { Err(JobLost) };
            }
            sleep(FRESHNESS_POLL_INTERVAL).await;
        }
    }

    fn holds_job(&self) -> bool {
        let state = self.shared.port.state();
        let me = Some(self.shared.port.node());
        state.singleton_jobs.get(&self.id).is_some_and(|job| job.assigned_at == self.fence && job.node == me)
    }
}
