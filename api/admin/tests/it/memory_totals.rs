//! Derived files in memory.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};

use futures_util::FutureExt as _;
use futures_util::future::{BoxFuture, ready};
use only1mcp_admin::ports::{ChunkedFile, TotalsKey, TotalsPort};
use only1mcp_cluster::derived::Files;
use parking_lot::Mutex;
use prost::Message;

#[derive(Message)]
struct Chunks {
    #[prost(bytes = "vec", repeated, tag = "1")]
    chunks: Vec<Vec<u8>>,
}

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
        ready(works.then(|| work(&mut self.stored.lock())).ok_or("I/O error".to_owned())).boxed()
    }
}

impl TotalsPort for MemoryTotals {
    fn read(&self, key: TotalsKey) -> BoxFuture<'_, Result<Option<Vec<u8>>, String>> {
        self.with(|stored| stored.get(&key).cloned())
    }

    fn write(&self, key: TotalsKey, payload: Vec<u8>) -> BoxFuture<'_, Result<(), String>> {
        self.with(|stored| drop(stored.insert(key, payload)))
    }

    fn open(&self, key: TotalsKey) -> Result<Option<Box<dyn ChunkedFile>>, String> {
        let Some(bytes) = self.read(key).now_or_never().unwrap()? else { return Ok(None) };
        Ok(Some(Box::new(Chunks::decode(bytes.as_slice()).map_err(|error| error.to_string())?.chunks)))
    }

    fn write_chunks(&self, key: TotalsKey, chunks: Vec<Vec<u8>>) -> BoxFuture<'_, Result<(), String>> {
        self.write(key, Chunks { chunks }.encode_to_vec())
    }
}

impl Files for MemoryTotals {
    fn sizes(&self, keys: Vec<TotalsKey>) -> BoxFuture<'_, Result<Vec<u64>, String>> {
        self.with(|stored| {
            keys.iter().map(|key| stored.get(key).map_or(0, |bytes| bytes.len() as u64)).collect()
        })
    }

    fn is_intact(&self, _: TotalsKey) -> BoxFuture<'_, Result<bool, String>> {
        self.with(|_| true)
    }

    fn keys(&self) -> BoxFuture<'_, Result<Vec<TotalsKey>, String>> {
        self.with(|stored| stored.keys().copied().collect())
    }

    fn remove(&self, key: TotalsKey) -> BoxFuture<'_, Result<(), String>> {
        self.with(|stored| drop(stored.remove(&key)))
    }
}
