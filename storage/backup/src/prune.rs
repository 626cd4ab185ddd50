//! Deletes expired backups, and the files that no backup needs anymore.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::Context as _;
use only1mcp_domain::ids::Digest;
use only1mcp_storage::SegmentCopy;
use tokio::time::{Duration, Instant};

use crate::check::image;
use crate::expiry::Expiry;
use crate::manifest::name_prefix;
use crate::manifest_mac::ManifestMac;
use crate::marker::{self, Marker};
use crate::target::{Target, UnreadableManifest, image_address};

/// A marker that has been seen for this long belongs to a process that was killed.
const ABANDONED_AFTER: Duration = Duration::from_hours(24);

/// Prunes one location for one cluster. It remembers what it has read, so that a run reads only new manifests.
#[derive(Debug)]
pub struct Pruner {
    cluster_id: String,
    /// The times of the cluster's backups; `None` for those that do not expire.
    times_ms: BTreeMap<String, Option<u64>>,
    /// For each shared file, one backup that needs it.
    needed_by: BTreeMap<Digest, String>,
    markers_seen: BTreeMap<String, Instant>,
    /// Selects the manifest that is read again.
    turn: usize,
    /// The manifests that the last run could not read.
    unreadable: BTreeSet<String>,
}

impl Pruner {
    pub fn new(cluster_id: Digest) -> Self {
        let (times_ms, needed_by, markers_seen, unreadable) = Default::default();
        Self { cluster_id: cluster_id.to_string(), times_ms, needed_by, markers_seen, turn: 0, unreadable }
    }

    /// Cancels the earlier runs of this cluster's schedule, and all work that was abandoned.
    pub fn cancel_abandoned(&mut self, target: &Target, now: Instant) -> anyhow::Result<()> {
        let (names, own) = (marker::names(target.place())?, marker::schedule_of(&self.cluster_id));
        self.markers_seen.retain(|name, _| names.contains(name));
        for name in names {
            let since = *self.markers_seen.entry(name.clone()).or_insert(now);
            if name.starts_with(&own) || now.duration_since(since) >= ABANDONED_AFTER {
                marker::remove(target.place(), &name)?;
            }
        }
        Ok(())
    }

    /// Deletes the expired backups of this cluster's schedule, and returns their number.
    pub fn delete_expired(&mut self, target: &Target, expiry: &Expiry) -> anyhow::Result<usize> {
        let (mut names, own) = (target.names()?, name_prefix(&self.cluster_id));
        names.retain(|name| name.starts_with(&own));
        let known = std::mem::take(&mut self.times_ms);
        let mut backups = Vec::new();
        for name in &names {
            let read = || {
                let found = target.manifest(name).ok()?;
                let is_own =
                    found.seal != ManifestMac::Missing && found.manifest.cluster_id == self.cluster_id;
                Some((is_own && found.manifest.scheduled).then_some(found.manifest.created_at_ms))
            };
            // A manifest that cannot be read stays.
            let Some(time_ms) = known.get(name).copied().or_else(read) else { continue };
            self.times_ms.insert(name.clone(), time_ms);
            backups.extend(time_ms.map(|time_ms| (name.as_str(), time_ms)));
        }
        let expired = expiry.expired(&backups);
        expired.iter().try_for_each(|name| target.delete(name))?;
        Ok(expired.len())
    }

    /// Returns unreadable manifests. It tries those that it or [`Self::delete_expired`] could not read, and one other
    /// in turn.
    pub fn unreadable(&mut self, target: &Target) -> anyhow::Result<Vec<UnreadableManifest>> {
        let (names, own) = (target.names()?, name_prefix(&self.cluster_id));
        let again = self.turn.checked_rem(names.len());
        self.turn = self.turn.wrapping_add(1);
        let mut unreadable = Vec::new();
        for (position, name) in names.into_iter().enumerate() {
            let is_unread = name.starts_with(&own) && !self.times_ms.contains_key(&name);
            if (is_unread || self.unreadable.contains(&name) || again == Some(position))
                && let Err(error) = target.manifest(&name)
            {
                unreadable.push((name, format!("{error:#}")));
            }
        }
        self.unreadable = unreadable.iter().map(|(name, _)| name.clone()).collect();
        Ok(unreadable)
    }

    /// Deletes the files that no backup of any cluster needs. Returns their number; `None` if it yielded to a backup.
    pub fn delete_unused(&mut self, target: &Target) -> anyhow::Result<Option<usize>> {
        delete_unused(target, &marker::schedule_of(&self.cluster_id), &mut self.needed_by)
    }
}

pub(crate) fn delete_unused(
    target: &Target,
    owner: &str,
    needed_by: &mut BTreeMap<Digest, String>,
) -> anyhow::Result<Option<usize>> {
    let names = target.names()?;
    let shared = unused_shared_files(target, &names, needed_by)?;
    let used: BTreeSet<Digest> = names.iter().map(|name| image_address(name)).collect();
    let images = target.images().addresses()?.into_iter().filter(|image| !used.contains(image));
    let mut unused: Vec<_> =
        shared.into_iter().map(|address| (target.segments(), address, SegmentCopy::Whole)).collect();
    unused.extend(images.map(|address| (target.images(), address, SegmentCopy::Whole)));
    let parts = target.segments().parts()?;
    unused.extend(parts.into_iter().map(|address| (target.segments(), address, SegmentCopy::Part)));
    if unused.is_empty() {
        return Ok(Some(0));
    }
    let addresses = unused.iter().map(|(_, address, _)| *address).collect();
    let Some(marker) = Marker::of_pruning(target.place(), owner, &addresses)? else { return Ok(None) };
    // A backup may have finished since the names were read.
    if target.names()? != names {
        return Ok(None);
    }
    for (files, address, copy) in &unused {
        marker.ensure_held()?;
        files.remove(address, *copy)?;
    }
    Ok(Some(unused.len()))
}

/// Reads manifests, the newest first, until each file is accounted for. Returns the files that none of them needs.
fn unused_shared_files(
    target: &Target,
    names: &[String],
    needed_by: &mut BTreeMap<Digest, String>,
) -> anyhow::Result<BTreeSet<Digest>> {
    let existing: BTreeSet<&str> = names.iter().map(String::as_str).collect();
    needed_by.retain(|_, name| existing.contains(name.as_str()));
    let mut unused: BTreeSet<Digest> = target.segments().addresses()?.into_iter().collect();
    unused.retain(|address| !needed_by.contains_key(address));
    for name in names.iter().rev() {
        if unused.is_empty() {
            break;
        }
        let needed = needed_files(target, name).with_context(|| {
            format!("no file is pruned while backup {name} is unreadable; `ctl backup delete` removes it (PRUNING_BLOCKED)")
        })?;
        needed_by.extend(
            needed
                .into_iter()
                .filter(|address| unused.remove(address))
                .map(|address| (address, name.clone())),
        );
    }
    Ok(unused)
}

fn needed_files(target: &Target, name: &str) -> anyhow::Result<Vec<Digest>> {
    let manifest = target.manifest(name)?.manifest;
    let mut needed: Vec<Digest> = manifest.addresses().collect();
    if manifest.cost_files.is_none() {
        needed.extend(manifest.files(&image(target, &manifest)?.1).iter().map(|file| file.address));
    }
    Ok(needed)
}
