//! Turns a backup into the stores of a single-node cluster. A restore and a drill both do this.

use std::sync::Arc;

use anyhow::{Context as _, anyhow, bail, ensure};
use only1mcp_backup::{CheckedBackup, KeyTable, Manifest, Target, check, lineage_of};
use only1mcp_consensus::offline::{copy_file, plant};
use only1mcp_consensus::{Stores, inspect};
use only1mcp_domain::State;
use only1mcp_domain::command::{Command, EpochCause, Restored, Secret32};
use only1mcp_domain::ids::{Digest, NodeId};
use only1mcp_keys::unwrap_subject;
use only1mcp_node_protocols::members::raise;
use only1mcp_storage::Key32;

use super::output::file_progress;
use super::single_node;
use crate::config::NodeConfig;
use crate::host::HostEntropy;
use crate::print;
use crate::serve::backup::restore_recordings;
use crate::serve::registration;

/// A backup that was read in full, with a key table that fits it.
pub(super) struct Backup {
    target: Target,
    pub(super) manifest: Manifest,
    checked: CheckedBackup,
    /// With the key of its generation.
    pub(super) table: Option<(KeyTable, Key32)>,
}

impl Backup {
    pub(super) fn read(
        target: Target,
        manifest: Manifest,
        table: Option<(KeyTable, Key32)>,
    ) -> anyhow::Result<Self> {
        let name = manifest.name();
        print::progress(format!("reading backup {name} of cluster {:?} …", manifest.cluster_name));
        let checked = check(&target, &manifest).map_err(|faults| {
            let faults: Vec<String> = faults.iter().map(ToString::to_string).collect();
            anyhow!("backup {name} cannot be restored: {}", faults.join("; "))
        })?;
        let backup = Self { target, manifest, checked, table };
        backup.check_table()?;
        Ok(backup)
    }

    fn check_table(&self) -> anyhow::Result<()> {
        let Some((table, _)) = &self.table else { return Ok(()) };
        let erasure = &self.checked.state.erasure;
        let (found, needed, check) = (table.generation, erasure.generation, table.check()?);
        // Tables of older versions name no lineage.
        let is_foreign = (!table.lineage.is_empty()
            && table.lineage != lineage_of(&self.target, &self.manifest)?)
            || (found == needed && erasure.check.is_some_and(|own| own != check));
        ensure!(
            !is_foreign,
            "the key table is of cluster {:.16}, and does not belong to backup {} (KEY_TABLE_OF_OTHER_CLUSTER)",
            table.cluster_id,
            self.manifest.name()
        );
        ensure!(
            found >= needed,
            "the key table has generation {found}, but the backup needs {needed} or later: use a newer table, an older \
             backup, or omit --key-table and lose the personal data (INVALID)"
        );
        Ok(())
    }

    /// Fills empty stores, begins the next epoch, and verifies the result. Returns the node's id and its state.
    pub(super) async fn install(
        &self,
        config: &NodeConfig,
        stores: Stores,
    ) -> anyhow::Result<(NodeId, Arc<State>)> {
        let (engine, files) = (stores.engine.clone(), stores.segments.clone());
        files.enable_compression();
        for (done, file) in self.checked.files.iter().enumerate() {
            file_progress("copied", done, self.checked.files.len());
            copy_file(file, self.target.segments(), &*files)
                .with_context(|| format!("segment {}", file.address))?;
        }
        restore_recordings(&self.target, &self.manifest, &*files)?;
        let frames =
            self.target.frames(&self.manifest)?.map(|frame| frame.map_err(|error| format!("{error:#}")));
        let planted = plant(&stores, frames, &config.name, &config.peer_address())?;
        let mut further = Vec::new();
        if let Some((table, _)) = &self.table {
            further.extend(table.adoption()?.into_iter().map(|part| Command::AdoptKeys(Box::new(part))));
            further.extend(purges(table, &planted.state));
        }
        let cause = EpochCause::Restored(Box::new(Restored {
            cluster_id: Digest(HostEntropy.bytes()),
            session_key: Secret32(HostEntropy.bytes()),
            node: registration(config),
            backup: self.manifest.digest()?,
        }));
        // Without a signing key: the node makes one at its first start, and announces it to the cluster then.
        let begun =
            single_node::begin_epoch(config, stores, planted.node, &planted.state, cause, further, None);
        let state = Box::pin(begun).await?;
        print::progress("verifying the restored audit trail …");
        // INVARIANT: P3 (from the first event to the one that records the restore)
        if let Some(fault) = inspect(&*engine, &*files).faults.first() {
            bail!("the restored data is invalid: {fault}");
        }
        Ok((planted.node, state))
    }

    /// Returns how many personal keys of the table cannot be unwrapped.
    pub(super) fn damaged_keys(&self) -> anyhow::Result<usize> {
        let Some((table, by)) = &self.table else { return Ok(0) };
        let keys = table.adoption()?.into_iter().flat_map(|part| part.keys);
        Ok(keys.filter(|one| unwrap_subject(by, (&one.tenant, &one.principal), &one.key).is_err()).count())
    }
}

/// Returns the commands that repeat the purges since the backup. Warns of those that its feature level does not allow.
fn purges(table: &KeyTable, backup: &State) -> Vec<Command> {
    let mut commands = Vec::new();
    for tenant in table.purged_since(backup) {
        if raise::can_purge_at_restore(backup) {
            print::progress(format!("tenant {tenant} was purged after the backup, and is purged again"));
            commands.push(Command::PurgeTenant { tenant });
        } else {
            print::progress(format!(
                "warning: tenant {tenant} was purged after the backup, which is too old to repeat \
                 that: close and purge it before you admit traffic (FEATURE_LEVEL_LOW)"
            ));
        }
    }
    commands
}
