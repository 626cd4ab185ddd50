//! Future adapters that reduce the cost of each chunk of a stream.

use std::future::{pending, poll_fn};
use std::pin::Pin;
use std::task::Poll;

use futures_util::stream::{FuturesUnordered, StreamExt as _};

/// Polls `future` only after it was woken itself, instead of each time its task runs.
pub(crate) async fn with_own_waker<F: Future>(future: F) -> F::Output {
    let mut set = FuturesUnordered::from_iter([future]);
    if let Some(output) = set.next().await {
        return output;
    }
    pending().await
}

/// Returns the output if it is ready once the runnable tasks have had a turn. It never waits for I/O or a timer.
pub(crate) async fn ready_after_yield<F: Future>(mut future: Pin<&mut F>) -> Option<F::Output> {
    let mut has_yielded = false;
    poll_fn(|context| {
        if !std::mem::replace(&mut has_yielded, true) {
            // tokio's `yield_now` would add a system call.
            context.waker().wake_by_ref();
            return Poll::Pending;
        }
        Poll::Ready(match future.as_mut().poll(context) {
            Poll::Ready(output) => Some(output),
            Poll::Pending => None,
        })
    })
    .await
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;
    use std::pin::pin;

    use futures_util::FutureExt as _;
    use tokio::sync::oneshot;

    use super::*;

    #[test]
    fn a_future_is_polled_again_only_after_its_own_wake_up() {
        let ((sender, mut receiver), polls) = (oneshot::channel(), Cell::new(0));
        let mut future = pin!(with_own_waker(poll_fn(|context| {
            polls.set(polls.get() + 1);
            receiver.poll_unpin(context)
        })));
        for _ in 0..5 {
            assert_eq!(future.as_mut().now_or_never(), None);
        }
        sender.send(7).unwrap();
        assert_eq!((future.now_or_never(), polls.get()), (Some(Ok(7)), 2));
    }

    #[tokio::test]
    async fn a_yield_waits_for_runnable_tasks_only() {
        let outputs = tokio::spawn(async {
            let runnable = ready_after_yield(pin!(tokio::spawn(async { 7 }))).await;
            (runnable.map(Result::unwrap), ready_after_yield(pin!(pending::<u8>())).await)
        });
        assert_eq!(outputs.await.unwrap(), (Some(7), None));
    }
}
