//! Caches results for a minute, so that unauthenticated callers cannot trigger the work repeatedly.

use std::collections::BTreeMap;
use std::convert::Infallible;

use parking_lot::Mutex;
use tokio::time::{Duration, Instant};

const REMEMBERED: Duration = Duration::from_secs(60);
/// The cache is cleared when it exceeds this number of entries.
const KNOWN_MAX: usize = 1_000;

pub struct RecentCache<T>(Mutex<BTreeMap<String, (Instant, T)>>);

impl<T> Default for RecentCache<T> {
    fn default() -> Self {
        Self(Mutex::default())
    }
}

impl<T: Clone> RecentCache<T> {
    /// Returns the cached value for the name, or awaits `fetch`.
    pub async fn get<E>(&self, name: &str, fetch: impl Future<Output = Result<T, E>>) -> Result<T, E> {
        let known = || self.0.lock();
        if let Some((_, found)) = known().get(name).filter(|(at, _)| at.elapsed() < REMEMBERED) {
            return Ok(found.clone());
        }
        let found = fetch.await?;
        let mut known = known();
        if known.len() >= KNOWN_MAX {
            known.clear();
        }
        known.insert(name.to_owned(), (Instant::now(), found.clone()));
        Ok(found)
    }

    pub async fn get_or_default(&self, name: &str) -> T
    where
        T: Default,
    {
        let Ok(found) = self.get(name, async { Ok::<_, Infallible>(T::default()) }).await;
        found
    }
}
