//! One run of the schedule: the backup, the key table, and pruning. It blocks on the location's I/O.

use std::sync::Arc;

use anyhow::Context as _;
use only1mcp_backup::{Expiry, KeyTable, Manifest, Protection, Pruner, Scrub, Target, copy_scheduled};
use only1mcp_domain::ids::Digest;
use only1mcp_domain::model::BackupStatus;
use only1mcp_domain::time::HOUR_MS;
use only1mcp_node_protocols::erasure::PersonalKeys;
use tokio::sync::Notify;
use tokio::time::{Duration, Instant, sleep};

use super::source::LocalSource;
use crate::config::BackupConfig;
use crate::host::HostEntropy;
use crate::serve::ports::backup::NodeBackup;

/// The time in which all older files are verified again: a week.
const SCRUB_ROUND_MINUTES: u32 = 7 * 24 * 60;
/// How long the key table is waited for while its keys move to a new generation.
const KEY_TABLE_TIMEOUT: Duration = Duration::from_secs(30);
const KEY_TABLE_POLL: Duration = Duration::from_millis(500);

/// What a node keeps from one run to the next.
pub(super) struct Runner {
    config: BackupConfig,
    node: NodeBackup,
    personal: Arc<PersonalKeys>,
    pruner: Pruner,
    scrub: Scrub,
}

impl Runner {
    pub(super) fn new(
        config: BackupConfig,
        node: NodeBackup,
        personal: Arc<PersonalKeys>,
        cluster_id: Digest,
    ) -> Self {
        let runs = usize::try_from(SCRUB_ROUND_MINUTES / config.interval_minutes.max(1)).unwrap_or(1);
        let scrub = Scrub::new(runs, usize::from_be_bytes(HostEntropy.bytes()));
        Self { config, node, personal, pruner: Pruner::new(cluster_id), scrub }
    }

    /// Records in `status` what has succeeded, and returns the first failure. `progress` is notified of each step.
    pub(super) async fn run(&mut self, status: &mut BackupStatus, progress: &Notify) -> anyhow::Result<()> {
        let (target, backup) = match self.open().await {
            Ok(target) => {
                self.node.last.set_needs_previous_keys(target.needs_previous_keys());
                let backup = self.back_up(&target, status, progress).await;
                (Some(target), backup)
            }
            Err(error) => (None, Err(error)),
        };
        // After the backup, so that it has all keys of the backup. Also without one, so that erasures reach it.
        let table = self.save_key_table(status).await.context("the key table was not saved");
        if let (Ok(manifest), Ok(())) = (&backup, &table) {
            (status.recovery_backup, status.recovery_point_ms) = (manifest.name(), manifest.created_at_ms);
        }
        progress.notify_one();
        // Also after a failure, because the location may be full.
        let pruned = target.map_or(Ok(()), |target| self.prune(&target, status, backup.is_ok()));
        backup.and(table).and(pruned.context("pruning failed"))
    }

    async fn open(&self) -> anyhow::Result<Target> {
        let protection = Protection::load(&self.config.keys_file).context("backup.keys_file")?;
        Target::create(&self.config.to.to_string_lossy(), &protection).await
    }

    async fn back_up(
        &mut self,
        target: &Target,
        status: &mut BackupStatus,
        progress: &Notify,
    ) -> anyhow::Result<Manifest> {
        if !status.recovery_backup.is_empty() && !target.has(&status.recovery_backup)? {
            tracing::warn!(
                code = "BACKUP_MISSING",
                backup = status.recovery_backup,
                "the previous backup is not in backup.to: check that all voters share that location"
            );
            (status.recovery_backup, status.recovery_point_ms) = (String::new(), 0);
        }
        self.pruner.cancel_abandoned(target, Instant::now())?;
        let source = LocalSource { node: &self.node, includes_recordings: self.config.recordings };
        let report = |_| progress.notify_one();
        let copied =
            copy_scheduled(&source, target, self.config.without_archived, &mut self.scrub, report).await?;
        status.backup_at_ms = copied.manifest.created_at_ms;
        tracing::info!(
            backup = copied.manifest.name(),
            segments = copied.segments_sent,
            "a backup was taken and verified"
        );
        Ok(copied.manifest)
    }

    async fn save_key_table(&self, status: &mut BackupStatus) -> anyhow::Result<()> {
        let recovery = only1mcp_text::read(&self.config.key_table.recovery)?;
        only1mcp_keys::RecoveryPublic::parse(&recovery).context("backup.key_table.recovery")?;
        let deadline = Instant::now() + KEY_TABLE_TIMEOUT;
        loop {
            let state = self.node.handle.state();
            match only1mcp_admin::key_table_pages(&state, &*self.personal, &recovery) {
                Ok(pages) => {
                    KeyTable::from_pages(pages)?.save(&self.config.key_table.to)?;
                    status.key_table_at_ms = state.log_time.0;
                    return Ok(());
                }
                Err(error) if Instant::now() >= deadline => return Err(error.into()),
                Err(_) => sleep(KEY_TABLE_POLL).await,
            }
        }
    }

    fn prune(&mut self, target: &Target, status: &BackupStatus, has_new_backup: bool) -> anyhow::Result<()> {
        let expiry = expiry(&self.config, &self.node.handle.state(), status);
        let backups = self.pruner.delete_expired(target, &expiry)?;
        let unreadable = self.pruner.unreadable(target)?;
        self.node.last.set_unreadable(unreadable.len());
        for (backup, error) in unreadable {
            tracing::warn!(code = "BACKUP_UNREADABLE", backup, error, "a backup's manifest cannot be read");
        }
        // The next attempt continues with the files of a failed one.
        let files = if has_new_backup { self.pruner.delete_unused(target)?.unwrap_or(0) } else { 0 };
        if backups > 0 || files > 0 {
            tracing::info!(backups, files, "expired backups and unused files were deleted");
        }
        Ok(())
    }
}

fn expiry(config: &BackupConfig, state: &only1mcp_domain::State, status: &BackupStatus) -> Expiry {
    Expiry {
        horizon_ms: state.horizon().0,
        keep_all_ms: u64::from(config.keep_hours) * HOUR_MS,
        keep_daily_ms: u64::from(config.keep_days) * 24 * HOUR_MS,
        spared: status.recovery_backup.clone(),
    }
}

#[cfg(test)]
mod tests {
    use only1mcp_domain::State;
    use only1mcp_domain::time::TimestampMs;

    use super::*;

    #[test]
    fn unconfirmed_clock_jump_ages_no_backup() {
        let config =
            only1mcp_yaml::from_str("{to: b, keys_file: k, key_table: {to: t, recovery: r}}").unwrap();
        let mut state = State { log_time: TimestampMs(9_000 * HOUR_MS), ..State::default() };
        state.clock.unconfirmed_ms = 8_000 * HOUR_MS;
        assert_eq!(expiry(&config, &state, &BackupStatus::default()).horizon_ms, 1_000 * HOUR_MS);
    }
}
