//! Requests that read long ranges: exports, backups, reports and policy replays. A node runs only a few concurrently,
//! so one whose caller stops reading is aborted; otherwise it would hold its permit and its state snapshot forever.

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc};
use tokio::time::timeout;
use tonic::Status;

use crate::error::AdminError;
use crate::progress::Progress;

pub(crate) const PLACES: usize = 4;
/// How long a message waits for buffer space.
const UNREAD_MAX: Duration = Duration::from_mins(10);

/// The messages of an answer. It is whole unless the last is an error.
pub(crate) type ResponseStream<M> = mpsc::Receiver<Result<M, Status>>;

pub(crate) struct LongReads(Arc<Semaphore>);

impl LongReads {
    pub(crate) fn new() -> Self {
        Self(Arc::new(Semaphore::new(PLACES)))
    }

    /// Errors: `Overloaded` if all places are taken.
    pub(crate) fn begin(&self) -> Result<LongRead, AdminError> {
        let place = self.0.clone().try_acquire_owned().map_err(|_| AdminError::Overloaded)?;
        Ok(LongRead { _place: place })
    }
}

/// Keeps a place until it is dropped.
pub(crate) struct LongRead {
    _place: OwnedSemaphorePermit,
}

impl LongRead {
    /// Runs `work` until it completes or the caller disconnects. Up to `buffered` messages wait for the caller.
    pub(crate) fn stream<M: Send + 'static, F>(
        self,
        buffered: usize,
        work: impl FnOnce(ResponseSender<M>) -> F,
    ) -> ResponseStream<M>
    where
        F: Future<Output = Result<(), AdminError>> + Send + 'static,
    {
        stream(buffered, |sender| {
            let work = Box::pin(work(sender));
            async move {
                let _place = self;
                work.await
            }
        })
    }
}

/// Like [`LongRead::stream`], for work that has a limit of its own.
pub(crate) fn stream<M: Send + 'static, F>(
    buffered: usize,
    work: impl FnOnce(ResponseSender<M>) -> F,
) -> ResponseStream<M>
where
    F: Future<Output = Result<(), AdminError>> + Send + 'static,
{
    let (sender, parts) = mpsc::channel(buffered + 1);
    // A slot is reserved for the error. Otherwise a truncated response would look complete when the buffer is full.
    let last = sender.clone().try_reserve_owned();
    let work = Progress::current().waiting_scope(Box::pin(work(ResponseSender(sender.clone()))));
    tokio::spawn(async move {
        let ended = tokio::select! {
            ended = work => ended,
            () = sender.closed() => Ok(()),
        };
        if let (Err(error), Ok(last)) = (ended, last) {
            last.send(Err(error.into()));
        }
    });
    parts
}

pub(crate) struct ResponseSender<M>(mpsc::Sender<Result<M, Status>>);

impl<M> ResponseSender<M> {
    /// Sends a message about progress, unless the caller is behind.
    pub(crate) fn offer(&self, message: M) {
        drop(self.0.try_send(Ok(message)));
    }

    /// Errors: `NotRead`.
    pub(crate) async fn send(&self, message: M) -> Result<(), AdminError> {
        let sent = timeout(UNREAD_MAX, self.0.send(Ok(message))).await;
        sent.ok().and_then(Result::ok).ok_or(AdminError::NotRead { minutes: UNREAD_MAX.as_secs() / 60 })
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::sleep;

    use super::*;

    fn count_to_nine(reads: &LongReads) -> ResponseStream<u8> {
        reads.begin().unwrap().stream(2, |outlet| async move {
            for number in 1..=9 {
                outlet.send(number).await?;
            }
            Ok(())
        })
    }

    async fn rest(mut parts: ResponseStream<u8>) -> Vec<Result<u8, tonic::Code>> {
        let mut all = Vec::new();
        while let Some(part) = parts.recv().await {
            all.push(part.map_err(|status| status.code()));
        }
        all
    }

    #[tokio::test(start_paused = true)]
    async fn caller_who_takes_nothing_loses_the_place_and_learns_why() {
        let reads = LongReads::new();
        let mut streams: Vec<_> = (0..PLACES).map(|_| count_to_nine(&reads)).collect();
        sleep(UNREAD_MAX.saturating_sub(Duration::from_secs(1))).await;
        assert!(matches!(reads.begin(), Err(AdminError::Overloaded)));
        assert_eq!(rest(streams.remove(0)).await, (1..=9).map(Ok).collect::<Vec<_>>());

        sleep(Duration::from_secs(2)).await;
        assert_eq!(reads.0.available_permits(), PLACES);
        assert_eq!(rest(streams.remove(0)).await, [Ok(1), Ok(2), Err(tonic::Code::Aborted)]);
    }

    #[tokio::test(start_paused = true)]
    async fn caller_who_goes_away_frees_the_place_at_once() {
        let reads = LongReads::new();
        drop(reads.begin().unwrap().stream::<u8, _>(1, |_| std::future::pending()));
        sleep(Duration::from_millis(1)).await;
        assert_eq!(reads.0.available_permits(), PLACES);
    }
}
