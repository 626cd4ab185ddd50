//! Keeps a cluster's backups out of the location of an unrelated cluster, where they would pass for its newest.

use std::collections::BTreeSet;

use anyhow::{Context as _, bail};

use crate::check::image;
use crate::manifest::{Manifest, name_prefix};
use crate::target::Target;

/// Returns a value that is equal for the backups of a cluster and of all clusters that were restored from it.
pub fn lineage_of(target: &Target, manifest: &Manifest) -> anyhow::Result<String> {
    if let Some(lineage) = &manifest.lineage {
        return Ok(lineage.clone());
    }
    let (state, _) = image(target, manifest)?;
    Ok(state.cluster.as_ref().context("the image holds no cluster")?.lineage().to_string())
}

/// Whether `later` is a backup of a cluster that has taken the place of that of `earlier`.
pub(crate) fn supersedes(target: &Target, later: &Manifest, earlier: &Manifest) -> bool {
    let lineage = |manifest: &Manifest| lineage_of(target, manifest).ok();
    later.epoch > earlier.epoch
        && later.created_at_ms >= earlier.created_at_ms
        && lineage(later).is_some_and(|own| Some(own) == lineage(earlier))
}

/// Checks that the location is empty, or has a backup of the same lineage as `new`.
pub(crate) fn ensure_related(target: &Target, new: &Manifest) -> anyhow::Result<()> {
    let (names, own) = (target.names()?, name_prefix(&new.cluster_id));
    let Some(example) = names.last() else { return Ok(()) };
    if names.iter().any(|name| name.starts_with(&own)) {
        return Ok(());
    }
    let mut unrelated = BTreeSet::new();
    for name in names.iter().rev() {
        if !unrelated.contains(&name_prefix(name))
            && let Ok(lineage) = target.manifest(name).and_then(|found| lineage_of(target, &found.manifest))
        {
            if Some(lineage) == new.lineage {
                return Ok(());
            }
            unrelated.insert(name_prefix(name));
        }
    }
    bail!(
        "{} holds backups of another cluster, such as {example}. If this cluster started empty after its disks were \
         lost, restore it. Otherwise choose another location (BACKUP_OF_OTHER_CLUSTER)",
        target.location()
    )
}
