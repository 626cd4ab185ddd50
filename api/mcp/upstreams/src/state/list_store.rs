//! Stores identical lists of one upstream once, whichever connections they came from.
//!
//! A connection gets a stored list only in exchange for an equal one, so no caller learns another's list. INVARIANT: P7

use std::collections::HashMap;
use std::hash::BuildHasher as _;
use std::sync::atomic::Ordering;
use std::sync::{Arc, Weak};

use only1mcp_mcp_protocol::Listed;
use parking_lot::Mutex;

/// The lists that are in use, by the hash of their content.
#[derive(Default)]
pub(crate) struct ListStore(Mutex<HashMap<u64, Weak<Listed>>>);

impl ListStore {
    /// Returns the stored list that equals `list`, or else stores `list`.
    pub(crate) fn intern(&self, list: Listed) -> Arc<Listed> {
        let hasher = self.0.lock().hasher().clone();
        let hash = hasher.hash_one(content(&list));
        let mut lists = self.0.lock();
        let stored = lists.get(&hash).and_then(Weak::upgrade);
        if let Some(stored) = stored.filter(|stored| content(stored) == content(&list)) {
            // The pins may have changed since this content was last fetched.
            stored.is_reviewed.store(false, Ordering::Relaxed);
            return stored;
        }
        if lists.len() == lists.capacity() {
            lists.retain(|_, list| list.strong_count() > 0);
        }
        let list = Arc::new(list);
        lists.insert(hash, Arc::downgrade(&list));
        list
    }
}

/// Returns everything from which the other fields of a list are derived.
fn content(list: &Listed) -> (Vec<[&str; 3]>, &[String], Option<&str>) {
    let items = list.items.iter().map(|item| {
        [item.own_name.as_str(), item.raw.get(), item.own_meta.as_ref().map_or("", |meta| meta.get())]
    });
    (items.collect(), &list.left_out, list.pin_kind.map(|kind| kind.name()))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn list(number: usize) -> Listed {
        Listed { left_out: vec![number.to_string()], ..Listed::default() }
    }

    #[test]
    fn an_equal_list_is_stored_once_and_reviewed_again() {
        let store = ListStore::default();
        let first = store.intern(list(1));
        first.is_reviewed.store(true, Ordering::Relaxed);
        assert!(!Arc::ptr_eq(&first, &store.intern(list(2))));
        assert!(Arc::ptr_eq(&first, &store.intern(list(1))));
        assert!(!first.is_reviewed.load(Ordering::Relaxed));
    }

    #[test]
    fn unused_lists_take_no_room() {
        let store = ListStore::default();
        (0..1_000).for_each(|number| drop(store.intern(list(number))));
        assert!(store.0.lock().capacity() < 16);
    }
}
