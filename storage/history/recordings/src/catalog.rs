//! What a node keeps in memory about its files of recordings.

use std::collections::BTreeMap;

use only1mcp_proto::model::RecordingFileSummary;

use crate::file::FILE_BYTES_MAX;
use crate::name::FileName;

/// The size of a node's recordings, its copies of other nodes' included.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct StoreUsage {
    pub bytes: u64,
    /// Tenants without recordings have no entry.
    pub bytes_by_tenant: BTreeMap<String, u64>,
}

impl StoreUsage {
    pub(crate) fn add(&mut self, tenant: &str, bytes: u64) {
        self.bytes = self.bytes.saturating_add(bytes);
        let own = self.bytes_by_tenant.entry(tenant.to_owned()).or_default();
        *own = own.saturating_add(bytes);
    }

    fn subtract(&mut self, tenant: &str, bytes: u64) {
        self.bytes = self.bytes.saturating_sub(bytes);
        let left = self.bytes_by_tenant.remove(tenant).unwrap_or(0).saturating_sub(bytes);
        self.bytes_by_tenant.extend((left > 0).then(|| (tenant.to_owned(), left)));
    }
}

struct Listed {
    /// The position of the file in the list that other members follow.
    serial: u64,
    summary: RecordingFileSummary,
}

/// No file in it contains another.
#[derive(Default)]
pub(crate) struct Catalog {
    files: BTreeMap<FileName, Listed>,
    last_serial: u64,
    usage: StoreUsage,
}

impl Catalog {
    pub(crate) fn usage(&self) -> &StoreUsage {
        &self.usage
    }

    /// Adds or replaces a file. Returns the files that are redundant now, and are no longer listed.
    pub(crate) fn insert(&mut self, name: FileName, summary: RecordingFileSummary) -> Vec<FileName> {
        if self.has_ancestor(name) {
            return vec![name];
        }
        let candidates = self.files.range(name.range()).map(|(other, _)| *other);
        let contained: Vec<FileName> = candidates.filter(|other| name.contains(*other)).collect();
        for other in contained.iter().chain([&name]) {
            self.remove(*other);
        }
        summary.bytes_by_tenant.iter().for_each(|(tenant, bytes)| self.usage.add(tenant, *bytes));
        self.last_serial += 1;
        self.files.insert(name, Listed { serial: self.last_serial, summary });
        contained
    }

    pub(crate) fn remove(&mut self, name: FileName) {
        let Some(listed) = self.files.remove(&name) else { return };
        listed.summary.bytes_by_tenant.iter().for_each(|(tenant, bytes)| self.usage.subtract(tenant, *bytes));
    }

    pub(crate) fn has_file(&self, name: FileName) -> bool {
        self.files.contains_key(&name)
    }

    /// Whether this node has the recordings of a file: in that file, in one that it was merged into, or in its parts.
    pub(crate) fn covers(&self, name: FileName) -> bool {
        self.has_ancestor(name) || self.has_all_of(name)
    }

    fn has_ancestor(&self, name: FileName) -> bool {
        std::iter::successors(name.parent(), |name| name.parent()).any(|ancestor| self.has_file(ancestor))
    }

    fn has_all_of(&self, name: FileName) -> bool {
        if self.has_file(name) {
            return true;
        }
        let children = name.children();
        !children.is_empty() && children.into_iter().all(|child| self.has_all_of(child))
    }

    /// Returns the parent of a file if all its children are here, and fit into one file.
    pub(crate) fn mergeable_parent(&self, name: FileName) -> Option<FileName> {
        let parent = name.parent()?;
        let size =
            |child: &FileName| Some(self.files.get(child)?.summary.bytes_by_tenant.values().sum::<u64>());
        let bytes = parent.children().iter().map(size).sum::<Option<u64>>()?;
        (bytes <= FILE_BYTES_MAX).then_some(parent)
    }

    pub(crate) fn summaries(&self) -> impl Iterator<Item = (FileName, &RecordingFileSummary)> {
        self.files.iter().map(|(name, listed)| (*name, &listed.summary))
    }

    /// Returns the files whose summaries satisfy `wanted`.
    pub(crate) fn select(&self, wanted: impl Fn(&RecordingFileSummary) -> bool) -> Vec<FileName> {
        self.files.iter().filter(|(_, listed)| wanted(&listed.summary)).map(|(name, _)| *name).collect()
    }

    /// Returns the files that were added after `serial` with their own serials, the oldest first.
    pub(crate) fn after(&self, serial: u64) -> Vec<(u64, FileName)> {
        let later = self.files.iter().filter(|(_, listed)| listed.serial > serial);
        let mut later: Vec<_> = later.map(|(name, listed)| (listed.serial, *name)).collect();
        later.sort_unstable();
        later
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn summary(bytes: u64) -> RecordingFileSummary {
        RecordingFileSummary { bytes_by_tenant: [("acme".to_owned(), bytes)].into(), ..Default::default() }
    }

    /// A crash after a merge leaves both forms on disk, and they are loaded in any order.
    #[test]
    fn merged_file_replaces_its_parts_in_either_order() {
        let (mut catalog, parent) = (Catalog::default(), FileName::new(1, 0).parent().unwrap());
        let children = parent.children();
        assert!(catalog.insert(children[0], summary(1)).is_empty());
        assert!(catalog.covers(children[0]) && !catalog.covers(parent));
        assert_eq!(catalog.insert(parent, summary(4)), [children[0]]);
        assert_eq!(catalog.insert(children[1], summary(1)), [children[1]]);
        assert!(catalog.covers(children[3]));
        assert_eq!((catalog.usage().bytes, catalog.after(0)), (4, vec![(2, parent)]));
        catalog.remove(parent);
        assert_eq!(catalog.usage(), &StoreUsage::default());
    }

    #[test]
    fn files_are_merged_up_to_file_bytes_max() {
        let (mut catalog, parent) = (Catalog::default(), FileName::new(1, 0).parent().unwrap());
        for child in parent.children() {
            assert_eq!(catalog.mergeable_parent(child), None);
            catalog.insert(child, summary(FILE_BYTES_MAX / 4));
        }
        let first = FileName::new(1, 0);
        assert!(catalog.covers(parent));
        assert_eq!(catalog.mergeable_parent(first), Some(parent));
        catalog.insert(first, summary(FILE_BYTES_MAX / 4 + 1));
        assert_eq!(catalog.mergeable_parent(first), None);
    }
}
