//! Reads the units of a long scan on several threads, and returns them in order.

use std::collections::VecDeque;
use std::sync::Arc;

use futures_util::future::BoxFuture;
use tokio::runtime::Handle;
use tokio::sync::Semaphore;
use tokio::task::JoinHandle;

use crate::error::AdminError;
use crate::progress::Progress;

const NOT_READ: AdminError = AdminError::Internal { detail: "a part of the history was not read" };

/// Limits the threads that several scans use together. Units get one in the order of their arrival. INVARIANT: P7
#[derive(Clone)]
pub(crate) struct Readers {
    threads: usize,
    free: Arc<Semaphore>,
}

impl Readers {
    pub(crate) fn new(threads: usize) -> Self {
        Self { threads, free: Arc::new(Semaphore::new(threads)) }
    }

    /// Runs `unit` on a thread that it may block, as soon as one is free.
    pub(crate) fn start<T: Send + 'static>(
        &self,
        unit: BoxFuture<'static, Result<T, AdminError>>,
    ) -> JoinHandle<Result<T, AdminError>> {
        tokio::spawn(self.clone().run(unit))
    }

    async fn run<T: Send + 'static>(
        self,
        unit: BoxFuture<'static, Result<T, AdminError>>,
    ) -> Result<T, AdminError> {
        let (permit, runtime) = (self.free.acquire_owned().await, Handle::current());
        let blocking = tokio::task::spawn_blocking(move || {
            // A unit that has begun outlives a canceled scan, and still counts.
            let _permit = permit;
            runtime.block_on(unit)
        });
        blocking.await.map_err(|_| NOT_READ)?
    }
}

/// The units of one scan that are being read. Dropping it cancels those that have not begun.
pub(crate) struct ReadAhead<T> {
    readers: Readers,
    units: VecDeque<JoinHandle<Result<T, AdminError>>>,
    /// Grows with each result, so that a scan that ends early has read little in vain.
    window: usize,
}

impl<T: Send + 'static> ReadAhead<T> {
    pub(crate) fn new(readers: &Readers) -> Self {
        Self { readers: readers.clone(), units: VecDeque::new(), window: 1 }
    }

    pub(crate) fn has_room(&self) -> bool {
        self.units.len() < self.window
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.units.is_empty()
    }

    /// Starts a unit on a thread that it may block. It must not wait for other units. Its result can wait for long, so
    /// erasable text should be decrypted only after [`Self::next`].
    pub(crate) fn push(&mut self, unit: impl Future<Output = Result<T, AdminError>> + Send + 'static) {
        let (progress, unit) = (Progress::current(), Box::pin(unit));
        let unit = Box::pin(async move { progress.scope(unit).await });
        self.units.push_back(self.readers.start(unit));
    }

    /// Returns the result of the oldest unit, if there is one. It is cancel safe.
    pub(crate) async fn next(&mut self) -> Option<Result<T, AdminError>> {
        let joined = self.units.front_mut()?.await;
        self.units.pop_front();
        self.window = (self.window + 1).min(2 * self.readers.threads + 2);
        Some(joined.unwrap_or(Err(NOT_READ)))
    }
}

impl<T> ReadAhead<T> {
    pub(crate) fn clear(&mut self) {
        self.units.drain(..).for_each(|unit| unit.abort());
    }
}

impl<T> Drop for ReadAhead<T> {
    fn drop(&mut self) {
        self.clear();
    }
}

#[cfg(test)]
mod tests {
    use tokio::sync::oneshot;

    use super::*;

    #[tokio::test]
    async fn units_run_together_and_return_in_order() {
        let (mut ahead, (finish, finished)) = (ReadAhead::new(&Readers::new(2)), oneshot::channel());
        ahead.push(async move { Ok(finished.await.unwrap()) });
        ahead.push(async move {
            finish.send(1).unwrap();
            Err(AdminError::Overloaded)
        });
        assert!(matches!(ahead.next().await, Some(Ok(1))));
        assert!(matches!(ahead.next().await, Some(Err(AdminError::Overloaded))));
        assert!(ahead.next().await.is_none());
    }

    #[tokio::test]
    async fn window_grows_up_to_its_bound() {
        let mut ahead = ReadAhead::new(&Readers::new(1));
        for expected in [1, 2, 3, 4, 4] {
            while ahead.has_room() {
                ahead.push(async { Ok(()) });
            }
            assert_eq!(ahead.units.len(), expected);
            ahead.next().await.unwrap().unwrap();
        }
    }

    #[tokio::test]
    async fn canceled_scan_keeps_its_thread_and_starts_nothing() {
        let readers = Readers::new(1);
        let mut ahead = ReadAhead::new(&readers);
        let [(begin, begun), (_finish, finished), (follow, followed)] =
            [(); 3].map(|()| oneshot::channel::<()>());
        ahead.push(async move { Ok(begin.send(()).is_ok() && finished.await.is_ok()) });
        ahead.push(async move { Ok(follow.send(()).is_ok()) });
        begun.await.unwrap();
        drop(ahead);
        assert!(followed.await.is_err());
        assert_eq!(readers.free.available_permits(), 0);
    }
}
