//! Markers keep pruning away from the files of a running backup, without locks or shared clocks.
//!
//! Each side writes its marker, and then looks for the other side's, so at least one of them sees the other. Pruning
//! yields to every backup. A backup yields if it needs a file that the marker of a pruning lists. Deleting a marker
//! cancels the work of its owner, which checks it before each step that cannot be undone.

use std::collections::BTreeSet;

use anyhow::{anyhow, ensure};
use only1mcp_domain::hex;
use only1mcp_domain::ids::Digest;

use crate::manifest::name_prefix;
use crate::place::{Part, Place};

const BACKUP: &str = ".backup";
const PRUNING: &str = ".pruning";
const SCHEDULE: &str = "schedule-";
/// The owner of the markers that commands write.
pub(crate) const COMMAND: &str = "command-";
const MARKER_BYTES_MAX: u64 = 512 << 20;

/// Returns the owner of the markers that a cluster's schedule writes. A marker's name begins with its owner.
pub(crate) fn schedule_of(cluster_id: &str) -> String {
    format!("{SCHEDULE}{}", name_prefix(cluster_id))
}

/// A marker, which is deleted when this is dropped.
pub(crate) struct Marker<'p> {
    place: &'p dyn Place,
    name: String,
}

impl<'p> Marker<'p> {
    pub(crate) fn of_backup(place: &'p dyn Place, owner: &str) -> anyhow::Result<Self> {
        Self::write(place, owner, BACKUP, "\n")
    }

    /// Announces the deletion of files. Returns `None` while a backup is running.
    pub(crate) fn of_pruning(
        place: &'p dyn Place,
        owner: &str,
        files: &BTreeSet<Digest>,
    ) -> anyhow::Result<Option<Self>> {
        let lines: Vec<String> = files.iter().map(Digest::to_string).collect();
        let marker = Self::write(place, owner, PRUNING, &lines.join("\n"))?;
        let is_alone = !names(place)?.iter().any(|name| name.ends_with(BACKUP));
        Ok(is_alone.then_some(marker))
    }

    fn write(place: &'p dyn Place, owner: &str, kind: &str, content: &str) -> anyhow::Result<Self> {
        let mut random = [0; 16];
        aws_lc_rs::rand::fill(&mut random).map_err(|_| anyhow!("no random numbers are available"))?;
        let marker = Self { place, name: format!("{owner}{}{kind}", hex::encode(&random)) };
        place.write(&path(&marker.name), content.as_bytes())?;
        Ok(marker)
    }

    /// Checks that no pruning is about to delete one of these files.
    pub(crate) fn protect(&self, needed: &BTreeSet<Digest>) -> anyhow::Result<()> {
        for name in names(self.place)?.iter().filter(|name| name.ends_with(PRUNING)) {
            let content = self.place.read(&path(name), MARKER_BYTES_MAX)?.unwrap_or_default();
            let content = String::from_utf8_lossy(&content);
            ensure!(
                !content.lines().filter_map(Digest::parse_hex).any(|address| needed.contains(&address)),
                "{} is being pruned: try again, or delete {} there to cancel that (BACKUP_LOCATION_BUSY)",
                self.place.location(),
                path(name)
            );
        }
        Ok(())
    }

    pub(crate) fn ensure_held(&self) -> anyhow::Result<()> {
        ensure!(
            names(self.place)?.contains(&self.name),
            "{} in {} was deleted as abandoned: try again (BACKUP_LOCATION_BUSY)",
            path(&self.name),
            self.place.location()
        );
        Ok(())
    }
}

impl Drop for Marker<'_> {
    fn drop(&mut self) {
        // One that stays is deleted as abandoned.
        let _ = remove(self.place, &self.name);
    }
}

pub(crate) fn names(place: &dyn Place) -> anyhow::Result<Vec<String>> {
    let mut names = place.names(Part::Markers)?;
    names.retain(|name| name.ends_with(BACKUP) || name.ends_with(PRUNING));
    Ok(names)
}

pub(crate) fn is_schedule_running(place: &dyn Place) -> anyhow::Result<bool> {
    Ok(names(place)?.iter().any(|name| name.starts_with(SCHEDULE)))
}

pub(crate) fn remove(place: &dyn Place, name: &str) -> anyhow::Result<()> {
    place.remove(&path(name))
}

fn path(name: &str) -> String {
    format!("{}/{name}", Part::Markers.name())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::place;

    #[test]
    fn whichever_of_backup_and_pruning_comes_second_yields() {
        let directory = tempfile::tempdir().unwrap();
        let place = place::create(directory.path().to_str().unwrap()).unwrap();
        let files = |byte| BTreeSet::from([Digest([byte; 32])]);
        let pruning = Marker::of_pruning(&*place, COMMAND, &files(1)).unwrap().unwrap();
        let backup = Marker::of_backup(&*place, COMMAND).unwrap();
        assert!(backup.protect(&files(1)).is_err() && backup.protect(&files(2)).is_ok());
        drop(pruning);
        assert!(Marker::of_pruning(&*place, COMMAND, &files(1)).unwrap().is_none());
        assert!(backup.protect(&files(1)).is_ok() && backup.ensure_held().is_ok());
        remove(&*place, &backup.name).unwrap();
        assert!(backup.ensure_held().is_err());
    }
}
