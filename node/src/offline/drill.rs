//! `only1mcp restore --drill`: restores into a temporary directory, verifies the result, and deletes it.
//!
//! Only consensus runs, without peers or an archive, so nothing can reach a sink or an upstream. The data keys exist
//! only in memory: no key provider holds them, and no node can ever start on what an interrupted drill leaves behind.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;

use anyhow::{Context as _, bail};
use only1mcp_consensus::offline::StoredHistory;
use only1mcp_storage::{DataDirectory, EncryptionKeys, Encryptor, Key32};
use serde_json::json;
use tokio::time::Instant;

use super::archive::ArchivedFiles;
use super::install::Backup;
use super::output::{Output, file_progress};
use super::{stores, tenant_keys};
use crate::config::NodeConfig;
use crate::host::{HostClock, HostEntropy};

pub(super) async fn run(
    config: &NodeConfig,
    backup: &Backup,
    scratch: &Path,
    began: Instant,
    output: Output,
) -> anyhow::Result<()> {
    let temporary = tempfile::Builder::new().prefix("only1mcp-drill-").tempdir_in(scratch);
    let temporary =
        temporary.with_context(|| format!("cannot write to {}: use --scratch", scratch.display()))?;
    let directory = DataDirectory::open(temporary.path().join("data"))?;
    let stores = stores::open(&directory, Some(&ephemeral_keys()?))?;
    let engine = stores.engine.clone();
    let (_, state) = backup.install(config, stores).await?;
    let restore_time = began.elapsed();
    let unopened = Box::pin(tenant_keys::warn_of_locked(config, &state)).await;
    if !unopened.refused.is_empty() {
        bail!(
            "a restore would leave these tenants locked: {}. Provide the key versions that the backup needs, \
             or make a new backup (TENANT_KEY_LOCKED)",
            unopened.refused.join(", ")
        );
    }
    let verdict = if unopened.unchecked.is_empty() { "passed" } else { "incomplete" };
    let unchecked = [unopened.unchecked, unopened.in_other_regions].concat();
    let archived = verify_archive(config, &StoredHistory::load(&*engine)?).await?;

    let manifest = &backup.manifest;
    let age_seconds = HostClock.now_ms().saturating_sub(manifest.created_at_ms) / 1_000;
    let persons = backup.table.as_ref().map(|(table, _)| table.persons());
    match output {
        Output::Json => println!(
            "{:#}",
            json!({
                "drill": true, "valid": true, "backup": manifest.name(), "cluster_id": manifest.cluster_id,
                "audit_index": manifest.audit_index, "audit_hash": manifest.audit_hash, "tenants": state.tenants.len(),
                "personal_keys": persons, "archived_files": archived, "backup_age_seconds": age_seconds,
                "restore_seconds": restore_time.as_secs_f64(), "unchecked_tenant_keys": unchecked,
            })
        ),
        Output::Table => println!(
            "drill {verdict}: backup {} is {age_seconds} s old, and was restored in {:.1} s.\nVerified {} tenants, {} events, \
             {} personal keys and {archived} files in the archive. Nothing was changed.",
            manifest.name(),
            restore_time.as_secs_f64(),
            state.tenants.len(),
            manifest.audit_index,
            persons.unwrap_or(0),
        ),
    }
    if matches!(output, Output::Table) && !unchecked.is_empty() {
        println!("The keys of these tenants could not be checked on this host: {}.", unchecked.join(", "));
    }
    Ok(())
}

fn ephemeral_keys() -> anyhow::Result<Arc<Encryptor>> {
    let key = || Key32::take(&mut HostEntropy.bytes());
    let data = BTreeMap::from([(1, key())]);
    let keys = EncryptionKeys {
        ring: HostEntropy.bytes(),
        data,
        current: 1,
        names: key(),
        generations: BTreeMap::new(),
    };
    Ok(Arc::new(Encryptor::with_system_randomness(keys)?))
}

/// Reads the files that the restored cluster would find only in the archive. Returns their number.
async fn verify_archive(config: &NodeConfig, history: &StoredHistory) -> anyhow::Result<usize> {
    let mut files = history.files();
    files.retain(|file| file.archived);
    if files.is_empty() {
        return Ok(0);
    }
    let archive = ArchivedFiles::open(config, &history.state).await?;
    for (done, file) in files.iter().enumerate() {
        file_progress("downloaded", done, files.len());
        if let Some(code) = archive.defect(file).await? {
            bail!(
                "the backup needs object {} of the archive, for events {} to {}: restore it in the bucket, or from a full \
                 backup with `only1mcp cluster import-segments --archive` ({code})",
                file.address,
                file.first,
                file.last
            );
        }
    }
    Ok(files.len())
}
