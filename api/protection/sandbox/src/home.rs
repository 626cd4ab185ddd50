//! Home directories that belong to one person, or to everybody, on one node. One starts as a copy of the upstream's
//! installation. The cluster learns where it is once it holds data, so a server that stores nothing can run anywhere.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use only1mcp_domain::State;
use only1mcp_domain::model::{ClaimHome, HomeId};
use parking_lot::Mutex;

use crate::layout::DIRECTORY_NUMBER_MAX;
use crate::{Layout, pending_claim};

/// The home directories in which processes of this node run, or have left data that may not be claimed yet.
pub struct OpenHomes(Mutex<BTreeMap<PathBuf, Arc<Home>>>);

/// A home directory in use. One without data is deleted after its last use.
pub struct Home {
    pub claim: ClaimHome,
    path: PathBuf,
    /// Whether the state has ever named this directory.
    was_claimed: AtomicBool,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum HomeStatus {
    Unclaimed,
    Claimed,
    /// It was deleted, or another directory was claimed first.
    Ended,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum HomeError {
    /// The upstream or the owner does not exist.
    Unknown,
    /// It was claimed, and is not on this node's disk.
    Missing,
}

impl OpenHomes {
    /// Starts with the directories that were open and unclaimed when the node stopped. Reads the disk.
    pub fn load(layout: &Layout) -> Self {
        let load = |path: PathBuf| {
            let claim = pending_claim::read(&path)?;
            Some((path.clone(), Arc::new(Home { claim, path, was_claimed: false.into() })))
        };
        Self(Mutex::new(layout.existing_homes().into_iter().filter_map(load).collect()))
    }

    /// Returns the claimed directory, or else the unclaimed one in use, or else a new one that `random` names.
    /// `state` is read under the lock, so that it is not older than what another user of the directory has seen.
    pub fn open(
        &self,
        layout: &Layout,
        id: &HomeId,
        state: impl FnOnce() -> Arc<State>,
        random: u64,
    ) -> Result<Arc<Home>, HomeError> {
        let (mut open, state) = (self.0.lock(), state());
        let generation = state.home_generation(id).ok_or(HomeError::Unknown)?;
        let location = state.homes.get(id);
        let directory = location.map_or(random & DIRECTORY_NUMBER_MAX, |location| location.directory);
        let path = layout.numbered_home(&id.upstream, directory);
        if location.is_some() && !path.is_dir() {
            return Err(HomeError::Missing);
        }
        let is_current =
            |home: &&Arc<Home>| home.claim.home == *id && home.status(&state) != HomeStatus::Ended;
        if let Some(home) = open.values().find(is_current) {
            return Ok(home.clone());
        }
        let claim = ClaimHome { home: id.clone(), generation, directory };
        if location.is_none() {
            pending_claim::write(&path, &claim);
        }
        let home = Arc::new(Home { claim, path: path.clone(), was_claimed: location.is_some().into() });
        open.insert(path, home.clone());
        Ok(home)
    }

    pub fn paths(&self) -> BTreeSet<PathBuf> {
        self.0.lock().keys().cloned().collect()
    }

    /// Returns the directories in which no process runs.
    pub fn idle(&self) -> Vec<Arc<Home>> {
        self.0.lock().values().filter(|home| Arc::strong_count(home) == 1).cloned().collect()
    }

    /// Closes an idle directory that needs no claim, unless a process uses it again.
    pub fn close(&self, home: Arc<Home>) {
        let mut open = self.0.lock();
        if Arc::strong_count(&home) == 2 {
            pending_claim::remove(&home.path);
            open.remove(&home.path);
        }
        drop(home);
    }
}

impl Home {
    pub fn status(&self, state: &State) -> HomeStatus {
        let ClaimHome { home, generation, directory } = &self.claim;
        match state.homes.get(home) {
            Some(location) if location.directory == *directory => {
                if !self.was_claimed.swap(true, Ordering::SeqCst) {
                    pending_claim::remove(&self.path);
                }
                HomeStatus::Claimed
            }
            None if !self.was_claimed.load(Ordering::SeqCst)
                && state.home_generation(home) == Some(*generation) =>
            {
                HomeStatus::Unclaimed
            }
            Some(_) | None => HomeStatus::Ended,
        }
    }

    /// Whether a process has stored anything but temporary files and downloads. Reads the disk.
    pub fn has_data(&self) -> bool {
        crate::packages::has_other_files(&self.path)
    }

    pub(crate) fn path(&self) -> &Path {
        &self.path
    }
}
