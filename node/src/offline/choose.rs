//! Chooses the backup to restore. Where it could be another cluster's, the operator has to choose.

use std::collections::BTreeMap;

use anyhow::{bail, ensure};
use clap::Args;
use only1mcp_backup::{Manifest, ManifestMac, Target, UNSEALED, lineage_of};

use crate::config::{FormConfig, NodeConfig};
use crate::print;

#[derive(Args, Debug)]
pub(super) struct ChoiceArgs {
    /// The backup's name, as shown by `only1mcp ctl backup list`. Default: the newest.
    #[arg(long, value_name = "BACKUP")]
    at: Option<String>,
    /// Use the newest backup of the cluster whose id begins with this, as the names of its backups do. Needed if the
    /// location has backups of several clusters.
    #[arg(long, value_name = "ID", conflicts_with = "at")]
    cluster: Option<String>,
}

impl ChoiceArgs {
    pub(super) fn choose(&self, target: &Target, config: &NodeConfig) -> anyhow::Result<Manifest> {
        if let Some(name) = &self.at {
            let found = target.manifest(name)?;
            if found.seal == ManifestMac::Missing {
                print::progress(format!("the time of backup {name} is not authenticated ({UNSEALED})"));
            }
            return Ok(found.manifest);
        }
        // This fails if a manifest that cannot be read or trusted may be the newest.
        target.newest()?;
        let (stored, _) = target.manifests()?;
        let trusted = stored.iter().filter(|found| found.seal != ManifestMac::Missing);
        let clusters = by_cluster(trusted.clone().map(|found| &found.manifest));
        let chosen = match &self.cluster {
            Some(id) => with_id(&clusters, id)?,
            None => {
                let name = config.form.as_ref().map(|form| form.cluster_name.as_str());
                let name = name.filter(|name| *name != FormConfig::default().cluster_name);
                last_successor(&clusters, name, |manifest| lineage_of(target, manifest).ok())?
            }
        };
        ensure_latest(trusted.map(|found| &found.manifest), chosen)?;
        Ok(chosen.clone())
    }
}

/// Fails if the cluster has a backup with a later time than `chosen`, which is furthest in its log.
fn ensure_latest<'a>(manifests: impl Iterator<Item = &'a Manifest>, chosen: &Manifest) -> anyhow::Result<()> {
    let later = manifests
        .filter(|one| one.cluster_id == chosen.cluster_id && one.created_at_ms > chosen.created_at_ms);
    let Some(latest) = later.max_by_key(|one| one.created_at_ms) else { return Ok(()) };
    bail!(
        "the latest backup is not the furthest in the log: choose one (BACKUP_ORDER_AMBIGUOUS)\n  \
         --at {}  the latest, if the cluster was rolled back and continued from there\n  \
         --at {}  the furthest, if a clock was wrong",
        latest.name(),
        chosen.name()
    )
}

/// Warns if `chosen` has no recordings, but an earlier backup has some.
pub(super) fn warn_of_omitted_recordings(target: &Target, chosen: &Manifest) {
    if chosen.recordings.is_empty()
        && let Ok((stored, _)) = target.manifests()
        && let Some(earlier) = last_with_recordings(stored.iter().map(|found| &found.manifest), chosen)
    {
        print::progress(format!(
            "warning: backup {} has no recordings, but the earlier backup {} has some. To get them, restore that one \
             with --at, which loses the changes after it (RECORDINGS_NOT_IN_BACKUP)",
            chosen.name(),
            earlier.name()
        ));
    }
}

fn last_with_recordings<'a>(
    manifests: impl Iterator<Item = &'a Manifest>,
    before: &Manifest,
) -> Option<&'a Manifest> {
    manifests
        .filter(|one| !one.recordings.is_empty() && one.lineage == before.lineage)
        .filter(|one| (one.epoch, one.log_index) < (before.epoch, before.log_index))
        .max_by_key(|one| (one.epoch, one.log_index))
}

/// The first and the last backup of one cluster id.
struct Backups<'a> {
    oldest: &'a Manifest,
    newest: &'a Manifest,
}

/// Groups backups, the earliest epoch first. They are ordered by the log, because a clock may have been wrong.
fn by_cluster<'a>(manifests: impl Iterator<Item = &'a Manifest>) -> Vec<Backups<'a>> {
    let mut manifests: Vec<&Manifest> = manifests.collect();
    manifests.sort_by_key(|manifest| (manifest.epoch, manifest.log_index));
    let mut clusters = BTreeMap::new();
    for manifest in manifests {
        let first = Backups { oldest: manifest, newest: manifest };
        clusters.entry(&manifest.cluster_id).or_insert(first).newest = manifest;
    }
    let mut clusters: Vec<Backups<'a>> = clusters.into_values().collect();
    clusters.sort_by_key(|cluster| (cluster.oldest.epoch, cluster.oldest.created_at_ms));
    clusters
}

fn with_id<'a>(clusters: &[Backups<'a>], id: &str) -> anyhow::Result<&'a Manifest> {
    let mut matching =
        clusters.iter().filter(|cluster| !id.is_empty() && cluster.newest.cluster_id.starts_with(id));
    match (matching.next(), matching.next()) {
        (Some(only), None) => Ok(only.newest),
        (Some(_), Some(_)) => bail!(ambiguous(&format!("several cluster ids begin with {id:?}"), clusters)),
        (None, _) => {
            bail!("the location has no backup of cluster {id:?} (NOT_FOUND). It has:{}", list(clusters))
        }
    }
}

/// Returns the newest backup, if each cluster was restored from the one before it and has taken its place. A copy that
/// ran beside its original has not.
fn last_successor<'a>(
    clusters: &[Backups<'a>],
    configured_name: Option<&str>,
    lineage: impl Fn(&Manifest) -> Option<String>,
) -> anyhow::Result<&'a Manifest> {
    for (earlier, later) in clusters.iter().zip(clusters.iter().skip(1)) {
        let succeeds = earlier.newest.epoch < later.oldest.epoch
            && earlier.newest.created_at_ms <= later.oldest.created_at_ms
            && lineage(earlier.newest).is_some_and(|own| Some(own) == lineage(later.newest));
        ensure!(succeeds, ambiguous("the location has backups of several clusters", clusters));
    }
    let Some(last) = clusters.last() else { bail!("the location holds no complete backup") };
    if let Some(name) = configured_name.filter(|name| *name != last.newest.cluster_name) {
        bail!(ambiguous(
            &format!("the configuration is for cluster {name:?}, and the backup is not"),
            clusters
        ));
    }
    Ok(last.newest)
}

fn ambiguous(why: &str, clusters: &[Backups<'_>]) -> String {
    format!("{why}: choose with --cluster or --at (BACKUP_CLUSTER_AMBIGUOUS)") + &list(clusters)
}

fn list(clusters: &[Backups<'_>]) -> String {
    let line = |cluster: &Backups<'_>| {
        let Manifest { cluster_id, cluster_name, epoch, audit_index, .. } = cluster.newest;
        let name = cluster.newest.name();
        format!(
            "\n  --cluster {cluster_id:.16}  {cluster_name:?}, epoch {epoch}, {audit_index} events, newest backup {name}"
        )
    };
    clusters.iter().map(line).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The first letter of the id is the lineage.
    fn backup(id: &str, epoch: u64, log_index: u64, created_at_ms: u64) -> Manifest {
        let (cluster_id, cluster_name) = (id.to_owned(), "prod".to_owned());
        Manifest { cluster_id, cluster_name, epoch, log_index, created_at_ms, ..Manifest::default() }
    }

    fn chosen(manifests: &[Manifest], name: Option<&str>) -> Option<u64> {
        let lineage = |manifest: &Manifest| Some(format!("{:.1}", manifest.cluster_id));
        last_successor(&by_cluster(manifests.iter()), name, lineage).ok().map(|found| found.log_index)
    }

    #[test]
    fn only_a_successor_is_chosen_over_another_cluster() {
        for (case, other, expected) in [
            ("a later backup after a wrong clock", backup("a1", 1, 60, 1), Some(60)),
            ("a recovery that lost entries", backup("a1", 2, 40, 9), Some(40)),
            ("a successor", backup("a2", 2, 55, 9), Some(55)),
            ("a copy beside the original", backup("a2", 2, 55, 4), None),
            ("a new, empty cluster", backup("b1", 1, 3, 9), None),
            ("an unrelated, restored cluster", backup("b2", 2, 99, 9), None),
        ] {
            assert_eq!(chosen(&[backup("a1", 1, 50, 5), other], None), expected, "{case}");
        }
        assert_eq!(chosen(&[backup("a2", 2, 50, 5), backup("a3", 2, 60, 9)], None), None);
    }

    #[test]
    fn last_earlier_backup_with_recordings_is_named() {
        let with = |log_index| Manifest { recordings: vec![String::new()], ..backup("a1", 1, log_index, 5) };
        let unrelated = Manifest { lineage: Some("b".to_owned()), ..with(40) };
        let all = [with(10), with(20), backup("a1", 1, 30, 5), unrelated, with(60)];
        let named = |before| last_with_recordings(all.iter(), &backup("a1", 1, before, 5));
        assert_eq!((named(50), named(5)), (Some(&all[1]), None));
    }

    #[test]
    fn time_and_position_must_agree() {
        let furthest = backup("a1", 1, 269, 5);
        ensure_latest([backup("a1", 1, 91, 5), backup("b1", 1, 3, 9)].iter(), &furthest).unwrap();
        let live = backup("a1", 1, 110, 6);
        let error = ensure_latest([&furthest, &live].into_iter(), &furthest).unwrap_err().to_string();
        assert!(error.contains("BACKUP_ORDER_AMBIGUOUS") && error.contains(&live.name()), "{error}");
    }

    #[test]
    fn configured_name_must_match() {
        let backups = [backup("a1", 1, 50, 5)];
        assert_eq!((chosen(&backups, Some("prod")), chosen(&backups, Some("test"))), (Some(50), None));
    }

    #[test]
    fn id_must_name_one_cluster() {
        let backups = [backup("a1", 1, 50, 5), backup("a2", 1, 3, 9)];
        let clusters = by_cluster(backups.iter());
        assert_eq!(with_id(&clusters, "a1").unwrap().log_index, 50);
        for (id, code) in [("a", "BACKUP_CLUSTER_AMBIGUOUS"), ("c", "NOT_FOUND"), ("", "NOT_FOUND")] {
            let error = with_id(&clusters, id).unwrap_err().to_string();
            assert!(error.contains(code) && error.contains("--cluster a2"), "{error}");
        }
    }
}
