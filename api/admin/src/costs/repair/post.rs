//! Proposes the corrections of a repair in batches, without those whose record another request has corrected meanwhile.

use std::collections::BTreeSet;
use std::sync::Arc;

use only1mcp_domain::command::{Command, Entry};
use only1mcp_domain::cost::{CorrectCosts, CostPosition};
use only1mcp_domain::ids::AuditIndex;
use only1mcp_domain::outcome::Rejection;
use only1mcp_domain::time::TimestampMs;
use only1mcp_domain::{State, limits};
use only1mcp_repair::{Pace, Planned, RecordKey, Repair, Skip, Summary, key_of};
use only1mcp_totals::CostHistory;

use crate::call::AdminCall;
use crate::core::Core;
use crate::costs::source::PortSource;
use crate::error::{self, AdminError};
use crate::ports::View;
use crate::statements::{newest, step_deadline};
use crate::steps::repeating;

const BATCH_BYTES_MAX: usize = limits::ENTRY_BYTES_MAX / 4;

pub(super) struct Poster<'a> {
    core: &'a Core,
    repair: &'a Repair<'a, PortSource<'a>>,
    /// Without one, the node acts for itself.
    call: Option<&'a AdminCall>,
    reason: &'a str,
    /// The state up to which `corrected` is complete.
    seen: Arc<State>,
    /// Records that were corrected after the plan was made.
    corrected: BTreeSet<RecordKey>,
    pace: Pace,
    batch: Vec<Planned>,
    batch_corrections: usize,
    batch_bytes: usize,
}

impl<'a> Poster<'a> {
    pub(super) fn new(
        core: &'a Core,
        repair: &'a Repair<'a, PortSource<'a>>,
        call: Option<&'a AdminCall>,
        reason: &'a str,
        seen: Arc<State>,
    ) -> Self {
        Self {
            core,
            repair,
            call,
            reason,
            seen,
            corrected: BTreeSet::new(),
            pace: repair.earlier.pace.clone(),
            batch: Vec::new(),
            batch_corrections: 0,
            batch_bytes: 0,
        }
    }

    pub(super) async fn push(&mut self, planned: Planned, posted: &mut Summary) -> Result<(), AdminError> {
        let (corrections, bytes) = (planned.corrections.len(), planned.encode().len());
        if self.batch_corrections + corrections > self.pace.batch_max()
            || self.batch_bytes + bytes > BATCH_BYTES_MAX
        {
            Box::pin(self.flush(posted)).await?;
        }
        self.batch_corrections += corrections;
        self.batch_bytes += bytes;
        self.batch.push(planned);
        Ok(())
    }

    pub(super) async fn flush(&mut self, posted: &mut Summary) -> Result<(), AdminError> {
        let (core, mut batch) = (self.core, std::mem::take(&mut self.batch));
        (self.batch_corrections, self.batch_bytes) = (0, 0);
        // Each round posts the batch, or finds that another request has posted one.
        while let Some(first) = batch.first().map(|first| key_of(first.record)) {
            let view = repeating(|| newest(core)).await?;
            self.catch_up(&view.state).await?;
            self.corrected = self.corrected.split_off(&first);
            for stale in batch.extract_if(.., |planned| self.corrected.contains(&key_of(planned.record))) {
                posted.skip(Skip::CorrectedMeanwhile, stale.record);
            }
            if !batch.is_empty() && self.propose(&view, &batch).await? {
                batch.drain(..).for_each(|planned| posted.add(&planned));
            }
        }
        Ok(())
    }

    async fn catch_up(&mut self, state: &Arc<State>) -> Result<(), AdminError> {
        let (tenant, seen) = (self.repair.tenant, self.seen.chain.index);
        let has_new_opening = !state.budgets.ptr_eq(&self.seen.budgets)
            && state.budgets.values().any(|one| {
                one.value.tenant == *tenant && one.value.earlier.is_some_and(|of| of.through >= seen)
            });
        if has_new_opening || state.clock.rewinds != self.seen.clock.rewinds {
            return Err(AdminError::PreviewOutdated);
        }
        let history = CostHistory::new(self.repair.history.source(), state, tenant);
        let next =
            CostPosition { at: self.seen.log_time, index: AuditIndex(seen.0.saturating_add(1)), part: 0 };
        let mut scan = history.scan_from(next, state.log_time.plus_ms(1));
        while let Some(page) = scan.page().await? {
            for record in page.iter().filter(|record| record.corrects.is_some()) {
                self.corrected.extend(record.corrects.map(key_of));
                self.pace.count(record.audit_index);
            }
        }
        self.seen = state.clone();
        Ok(())
    }

    /// Returns false if another correction came first.
    async fn propose(&self, view: &View, batch: &[Planned]) -> Result<bool, AdminError> {
        let (core, tenant) = (self.core, self.repair.tenant);
        let command = Command::CorrectCosts(Box::new(CorrectCosts {
            tenant: tenant.clone(),
            if_revision: view.state.corrections_revision(tenant),
            corrections: batch.iter().flat_map(|planned| planned.corrections.clone()).collect(),
            reason: self.reason.to_owned(),
        }));
        let outcome = match self.call {
            Some(call) => core.propose_step(call, view, command).await?,
            None => {
                let cluster = &core.ports.cluster;
                let entry = Entry::of_node(cluster.node(), TimestampMs(core.ports.host.now_ms()), command);
                let committed = cluster.propose(entry, step_deadline()).await;
                committed.map_err(|failure| error::proposal(failure, core.random_id()))?.outcome
            }
        };
        match outcome {
            Ok(_) => Ok(true),
            Err(Rejection::RevisionMismatch { .. }) => Ok(false),
            Err(rejection) => Err(AdminError::refused(rejection, tenant)),
        }
    }
}
