//! Runs the work of a watch, which streams changes until its caller leaves.

use tokio::sync::{OwnedSemaphorePermit, mpsc};
use tonic::Status;

use crate::error::AdminError;
use crate::long_read::ResponseStream;

/// Messages that are buffered until the caller takes them.
const BUFFERED: usize = 64;

/// Keeps the permit while `follow` runs. Its error is the last message.
pub(crate) fn stream<M: Send + 'static, F>(
    permit: OwnedSemaphorePermit,
    follow: impl FnOnce(mpsc::Sender<Result<M, Status>>) -> F,
) -> ResponseStream<M>
where
    F: Future<Output = Result<(), AdminError>> + Send + 'static,
{
    let (sender, messages) = mpsc::channel(BUFFERED);
    let following = Box::pin(follow(sender.clone()));
    tokio::spawn(async move {
        let _permit = permit;
        tokio::select! {
            ended = following => {
                if let Err(error) = ended {
                    let _ = sender.send(Err(error.into())).await;
                }
            }
            () = sender.closed() => {}
        }
    });
    messages
}
