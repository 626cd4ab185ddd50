//! Proposes one batch to the log until this node has applied it.
//!
//! The log takes batches in order. When one fails, those behind it arrive too early and fail too. Each is then sent
//! again right behind the one before it, all within one round. If each waited until the one before it is applied, only
//! one would arrive each round, and in a far cluster batches are made faster than that.

use std::time::Duration;

use bytes::Bytes;
use only1mcp_cluster::{OnSync, ProposeError};
use only1mcp_domain::command::Entry;
use only1mcp_domain::outcome::Rejection;
use tokio::sync::watch;
use tokio::time::{Instant, sleep, sleep_until};
use tracing::error;

use crate::ports::Parts;

/// The longest wait for one proposal.
const PROPOSE_DEADLINE: Duration = Duration::from_secs(3);
const RETRY: Duration = Duration::from_millis(20);
/// The pause between one batch and the next, so that they arrive in the order in which they were sent.
const SEND_GAP: Duration = Duration::from_millis(2);

/// The state of a batch's delivery, as the batch behind it sees it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) enum Delivery {
    /// To be sent, for the first time or again.
    #[default]
    Waiting,
    /// Sent: how many times, and when last.
    Sent(u64, Instant),
    /// Applied by this node's own state machine.
    Applied,
}

/// Proposes the batch until the batcher sets `delivery` to applied. `before` is the delivery of the previous batch, if
/// that is not applied yet.
/// Errors: the cluster rejects the batch because another process took over this node's history or the bytes differ.
/// This is fatal for the node.
pub(crate) async fn deliver(
    parts: Parts,
    (entry, records): (Box<Entry>, Bytes),
    mut on_sync: Option<OnSync>,
    delivery: watch::Sender<Delivery>,
    mut before: Option<watch::Receiver<Delivery>>,
) -> Result<(), String> {
    let mut own = delivery.subscribe();
    let mut followed = 0;
    for attempt in 1.. {
        let attempt = async {
            if let Some(before) = &mut before {
                followed = wait_for_previous(before, followed).await;
            }
            update(&delivery, Delivery::Sent(attempt, Instant::now()));
            match parts
                .cluster
                .propose_batch(
                    Entry::clone(&entry),
                    records.clone(),
                    on_sync.take(),
                    Instant::now() + PROPOSE_DEADLINE,
                )
                .await
            {
                // Committed, so this node applies it in a moment. The batch is proposed again only if that takes
                // unusually long.
                Ok(Ok(_)) => {
                    sleep(PROPOSE_DEADLINE).await;
                    Ok(())
                }
                Ok(Err(Rejection::Gap { .. }))
                | Err(ProposeError::NotReady | ProposeError::Unknown { .. }) => {
                    update(&delivery, Delivery::Waiting);
                    sleep(RETRY).await;
                    Ok(())
                }
                Ok(Err(fatal)) => {
                    error!(code = fatal.code(), "the cluster refuses this node's activity: {fatal}");
                    Err(fatal.to_string())
                }
                Err(error @ (ProposeError::Stopped { .. } | ProposeError::TooLarge { .. })) => {
                    Err(error.to_string())
                }
            }
        };
        tokio::select! {
            _ = own.wait_for(|delivery| *delivery == Delivery::Applied) => return Ok(()),
            result = attempt => result?,
        }
    }
    Ok(())
}

/// Waits until the batch before has been sent once more than at the last call, or is applied. Returns how many times it
/// was sent.
async fn wait_for_previous(before: &mut watch::Receiver<Delivery>, followed: u64) -> u64 {
    let ahead = |delivery: &Delivery| match delivery {
        Delivery::Waiting => false,
        Delivery::Sent(times, _) => *times > followed,
        Delivery::Applied => true,
    };
    // The sender is dropped only after the batch was applied.
    let delivery = before.wait_for(ahead).await.map_or(Delivery::Applied, |delivery| *delivery);
    let Delivery::Sent(times, at) = delivery else { return followed };
    sleep_until(at + SEND_GAP).await;
    times
}

/// Sets the state, unless the batch is applied already.
fn update(delivery: &watch::Sender<Delivery>, now: Delivery) {
    delivery.send_if_modified(|delivery| {
        let moves = *delivery != Delivery::Applied;
        if moves {
            *delivery = now;
        }
        moves
    });
}
