//! A call that runs in the task of its request. It gets a task of its own only when that stops waiting: the answer has become
//! a stream, or the client has disconnected, which is no cancellation.

use std::future::poll_fn;
use std::pin::pin;

use futures_util::future::BoxFuture;
use tokio::runtime::Handle;

#[derive(Default)]
pub(crate) struct Running(Option<BoxFuture<'static, ()>>);

impl Running {
    pub(crate) fn new(call: BoxFuture<'static, ()>) -> Self {
        Self(Some(call))
    }

    /// Runs the call until `awaited` is ready.
    pub(crate) async fn until<T>(mut self, awaited: impl Future<Output = T>) -> T {
        let mut awaited = pin!(awaited);
        poll_fn(|context| {
            self.0 =
                self.0.take().and_then(|mut call| call.as_mut().poll(context).is_pending().then_some(call));
            awaited.as_mut().poll(context)
        })
        .await
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        if let Some(call) = self.0.take()
            && let Ok(runtime) = Handle::try_current()
        {
            runtime.spawn(call);
        }
    }
}
