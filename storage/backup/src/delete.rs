//! Deletes chosen backups, but never the last intact one.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::ensure;

use crate::check::check_unless_intact;
use crate::lineage::supersedes;
use crate::manifest::{Manifest, name_prefix};
use crate::marker;
use crate::prune::delete_unused;
use crate::target::Target;

/// Deletes the backups `names`, which are all of one cluster. `on_verify` gets each kept backup before it is read.
/// Returns the number of unused files that were deleted, or `None` if a running backup keeps them.
pub fn delete_backups(
    target: &Target,
    names: &[String],
    abandon_cluster: bool,
    on_verify: impl Fn(&Manifest),
) -> anyhow::Result<Option<usize>> {
    let (backups, mut intact) = (target.manifests()?.0, BTreeSet::new());
    let (deleted, kept): (Vec<&Manifest>, Vec<&Manifest>) =
        backups.iter().rev().map(|found| &found.manifest).partition(|one| names.contains(&one.name()));
    let cluster = names.first().map(|name| name_prefix(name));
    let mut others = kept.into_iter().filter(|other| {
        abandon_cluster
            || cluster == Some(name_prefix(&other.cluster_id))
            || deleted.first().is_some_and(|newest| supersedes(target, other, newest))
    });
    let has_another = others.any(|other| {
        on_verify(other);
        check_unless_intact(target, other, &mut intact).is_ok()
    });
    ensure!(
        has_another || abandon_cluster,
        "no intact backup of this cluster, or of one restored from it, would remain in {}: take one first, or pass \
         --abandon-cluster if the cluster is no longer needed (LAST_BACKUP)",
        target.location()
    );
    ensure!(
        has_another,
        "no intact backup would remain in {}: take one first (LAST_BACKUP)",
        target.location()
    );
    names.iter().try_for_each(|name| target.delete(name))?;
    delete_unused(target, marker::COMMAND, &mut BTreeMap::new())
}
