//! Runs enforcement on a node: recovers the journal, keeps the enforcer's view and freshness up to date, and passes on
//! what applied entries change.

use std::sync::Arc;
use std::time::Duration;

use futures_util::future::BoxFuture;
use only1mcp_cluster::{Tasks, idle, watched};
use only1mcp_domain::outcome::Effect;
use tokio::runtime::Handle;
use tokio::sync::{broadcast, watch};
use tokio::time::Instant;

use crate::batcher::{self, Intake};
use crate::enforcer::Enforcer;
use crate::local_allowances::LocalAllowances;
use crate::metrics::Metrics;
use crate::ports::Parts;
use crate::recover::recover;

/// The enforcer with its background tasks. `stop` ends them once all activity is applied.
pub struct Service {
    enforcer: Arc<Enforcer>,
    tasks: Tasks,
    stop: watch::Sender<bool>,
}

impl Service {
    /// Recovers the journal and starts the tasks. Returns when calls can be admitted. This node's batches are formed on
    /// `calls`, the runtime of its callers, because that work grows with their number.
    /// Errors: the journal cannot be read or written, or the cluster refuses this node.
    pub fn start(parts: Parts, calls: Handle) -> BoxFuture<'static, Result<Self, String>> {
        Box::pin(Self::start_tasks(parts, calls))
    }

    async fn start_tasks(parts: Parts, calls: Handle) -> Result<Self, String> {
        let metrics = Arc::new(Metrics::default());
        let local_allowances = Arc::new(LocalAllowances::new(parts.cluster.node(), metrics.clone()));
        let (intake, submitted) = Intake::new(parts.personal.clone());
        let compile = {
            let (parts, local_allowances, metrics) =
                (parts.clone(), local_allowances.clone(), metrics.clone());
            move || Arc::new(Enforcer::new(parts, intake, local_allowances, metrics))
        };
        let enforcer = parts.cluster.background().run(compile).await;
        let stop = watch::Sender::new(false);
        let mut tasks = Tasks::new(parts.cluster.background().supervisor());
        tasks.essential("policy_view", {
            let enforcer = enforcer.clone();
            async move {
                let cluster = enforcer.parts.cluster.clone();
                enforcer.view.follow(&*cluster, cluster.applied()).await;
                Err::<(), _>("the state machine ended".to_owned())
            }
        });
        tasks.essential("freshness", {
            let enforcer = enforcer.clone();
            async move {
                let cluster = enforcer.parts.cluster.clone();
                enforcer.freshness.keep_fresh(&*cluster, &enforcer.view).await;
            }
        });
        tasks.essential("effects", watched(forward_effects(enforcer.clone())));
        tasks.restarting("flush_refusals", enforcer.clone(), flush_refusals);
        let recovered = recover(&parts).await?;
        let checkpoints = enforcer.checkpoints.clone();
        let writes = checkpoints.clone().write(parts.journal.clone(), recovered.incarnation);
        let batches = batcher::run(
            parts,
            metrics,
            local_allowances,
            checkpoints,
            (submitted, recovered),
            stop.subscribe(),
        );
        let _with_calls = calls.enter();
        tasks.essential("usage_checkpoints", writes);
        tasks.essential("batcher", batches);
        Ok(Self { enforcer, tasks, stop })
    }

    pub fn enforcer(&self) -> Arc<Enforcer> {
        self.enforcer.clone()
    }

    /// Resolves with the reason when a task fails, which stops the node.
    pub async fn failed(&mut self) -> String {
        loop {
            match self.tasks.next_ended().await {
                Some(Ok(())) => {}
                Some(Err(why)) => return why,
                None => std::future::pending().await,
            }
        }
    }

    /// Stops taking calls and waits until all activity is applied, at most until `deadline`.
    /// Errors: the deadline passed. The remaining activity is in the journal, and is sent at the next start.
    pub async fn stop(mut self, deadline: Instant) -> Result<(), String> {
        self.enforcer.drain();
        let reads = self.enforcer.audit_reads.end();
        for record in self.enforcer.fold.flush().into_iter().chain(reads) {
            let _ = self.enforcer.intake.submit(record);
        }
        self.stop.send_replace(true);
        // Only the batcher ends by itself. The other tasks run until they are dropped.
        let finished = async { self.tasks.next_ended().await.unwrap_or(Ok(())) };
        tokio::time::timeout_at(deadline, finished)
            .await
            .unwrap_or_else(|_| Err("activity was not all applied in time; the journal keeps it".to_owned()))
    }
}

async fn flush_refusals(enforcer: Arc<Enforcer>) {
    loop {
        tokio::time::sleep(Duration::from_secs(1)).await;
        let reads = enforcer.audit_reads.flush(Instant::now());
        for record in enforcer.fold.flush().into_iter().chain(reads) {
            let _ = enforcer.intake.submit(record);
        }
    }
}

/// Logs effects on limits that an operator should see.
fn log_budget(metrics: &Metrics, effect: &Effect) {
    match effect {
        Effect::BudgetLevel { account, level, posted, limit } => {
            tracing::warn!(%account, level = level.text(), posted, limit, "budget threshold reached");
        }
        Effect::Overrun { account, amount: 0 } => {
            tracing::warn!(%account, "a call was served by a model that its metering does not declare");
        }
        Effect::Overrun { account, amount } => {
            tracing::warn!(%account, amount, "a call used more than was held for it");
        }
        Effect::LedgerBroken { account } => {
            metrics.ledger_broken();
            tracing::error!(%account, "ledger account is inconsistent; see the `ledger.broken` event");
        }
        Effect::PolicyChanged { .. }
        | Effect::RunsChanged { .. }
        | Effect::UpstreamsChanged { .. }
        | Effect::SessionClosed { .. }
        | Effect::NodesChanged
        | Effect::SettingsChanged => {}
    }
}

/// Forwards effects after the view has moved past them, so that their receivers decide by the new policy.
async fn forward_effects(enforcer: Arc<Enforcer>) -> Result<(), String> {
    let mut changes = enforcer.parts.cluster.changes();
    loop {
        match idle(changes.recv()).await {
            Ok(note) if note.resync => {
                enforcer.wait_view(note.log_index).await;
                let _ = enforcer.effects.send(Effect::PolicyChanged { tenant: None });
            }
            Ok(note) => {
                enforcer.wait_view(note.log_index).await;
                for effect in &note.effects {
                    log_budget(&enforcer.metrics, effect);
                    let _ = enforcer.effects.send(effect.clone());
                }
            }
            Err(broadcast::error::RecvError::Lagged(_)) => {
                let _ = enforcer.effects.send(Effect::PolicyChanged { tenant: None });
            }
            Err(broadcast::error::RecvError::Closed) => return Err("the state machine ended".to_owned()),
        }
    }
}
