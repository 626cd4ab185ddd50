//! Cost totals in memory.

use std::collections::BTreeMap;
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, Ordering};

use futures_util::FutureExt as _;
use futures_util::future::{BoxFuture, ready};
use only1mcp_admin::ports::{TotalsKey, TotalsPort};

#[derive(Default)]
pub struct MemoryTotals {
    pub stored: Mutex<BTreeMap<TotalsKey, Vec<u8>>>,
    /// Simulates a failed disk.
    pub broken: AtomicBool,
}

impl MemoryTotals {
    fn with<T: Send + 'static>(
        &self,
        work: impl FnOnce(&mut BTreeMap<TotalsKey, Vec<u8>>) -> T,
    ) -> BoxFuture<'_, Result<T, String>> {
        let works = !self.broken.load(Ordering::SeqCst);
        ready(works.then(|| work(&mut self.stored.lock().unwrap())).ok_or("I/O error".to_owned())).boxed()
    }
}

impl TotalsPort for MemoryTotals {
    fn read(&self, key: TotalsKey) -> BoxFuture<'_, Result<Option<Vec<u8>>, String>> {
        self.with(|stored| stored.get(&key).cloned())
    }

    fn write(&self, key: TotalsKey, payload: Vec<u8>) -> BoxFuture<'_, Result<(), String>> {
        self.with(|stored| drop(stored.insert(key, payload)))
    }

    fn keys(&self) -> BoxFuture<'_, Result<Vec<TotalsKey>, String>> {
        self.with(|stored| stored.keys().copied().collect())
    }

    fn remove(&self, key: TotalsKey) -> BoxFuture<'_, Result<(), String>> {
        self.with(|stored| drop(stored.remove(&key)))
    }
}
