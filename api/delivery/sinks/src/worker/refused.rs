//! Keeps one refused notification from blocking later ones.
//!
//! A refusal can mean a bad notification or a bad sink, such as a wrong password. So a notification is dropped only if
//! the receiver refuses it again after it has accepted a later one. While it refuses all, none is lost.

use only1mcp_cluster::idle;
use only1mcp_domain::ids::AuditIndex;
use tokio::time::{Instant, sleep, sleep_until};

use super::{JobLost, POLL_INTERVAL, Worker};
use crate::attempt::Failure;
use crate::batch::Batch;
use crate::form::Notice;

/// What is known of the notifications after a refused one. Losing it only causes repetitions.
#[derive(Default)]
pub(super) struct Lookahead {
    /// Notifications up to this index have been tried.
    tried_to: u64,
    /// Index of the newest one that was refused. It is tried again after each pause.
    refused: Option<u64>,
    /// Index and key of the one that was accepted out of order.
    accepted: Option<(u64, String)>,
}

impl Lookahead {
    /// Forgets the refusals, which may be outdated once the position has moved.
    pub(super) fn restart(&mut self) {
        (self.tried_to, self.refused) = (0, None);
    }
}

enum Probe {
    Accepted,
    Inconclusive,
    Unavailable,
}

fn first_notice(batch: &Batch) -> Option<(u64, String)> {
    let item = batch.items.first()?;
    Some((item.sealed.index.0, Notice::of(&item.event)?.key))
}

impl Worker {
    /// Moves past the notification that was accepted out of order, and past earlier ones of its alert instance: they
    /// could reopen an incident that it has resolved. Returns whether the batch was one of these.
    pub(super) async fn skip_overtaken(&mut self, batch: &Batch) -> Result<bool, JobLost> {
        let Some((accepted, accepted_key)) = &self.lookahead.accepted else { return Ok(false) };
        match first_notice(batch) {
            Some((index, _)) if index == *accepted => self.move_past(batch.to).await?,
            Some((index, key)) if index < *accepted && key == *accepted_key => {
                self.drop_notice(batch.to, "a later notice of its alert was delivered first").await?;
            }
            _ => return Ok(false),
        }
        Ok(true)
    }

    /// Handles the refusal of the notification that ends at `to`: drops it, or spends the pause on later notifications.
    pub(super) async fn handle_refusal(&mut self, refusal: Failure, to: u64) -> Result<(), JobLost> {
        if self.lookahead.accepted.as_ref().is_some_and(|(accepted, _)| to < *accepted) {
            return self.drop_notice(to, &refusal.why).await;
        }
        let retry_at = Instant::now() + self.count_failure(&refusal).await?;
        let tried_to = self.lookahead.tried_to.max(to);
        let mut probe = match self.lookahead.refused {
            Some(index) => self.probe(index - 1, index).await?,
            None => Probe::Inconclusive,
        };
        self.lookahead.tried_to = tried_to;
        let head = self.shared.port.state().chain.index.0;
        while matches!(probe, Probe::Inconclusive) && self.lookahead.tried_to < head {
            probe = self.probe(self.lookahead.tried_to, head).await?;
        }
        match probe {
            Probe::Accepted => {}
            Probe::Inconclusive => self.wait_for_notice(retry_at).await,
            Probe::Unavailable => idle(sleep_until(retry_at)).await,
        }
        Ok(())
    }

    /// Tries the first notice after `after`.
    async fn probe(&mut self, after: u64, head: u64) -> Result<Probe, JobLost> {
        let Some(link) = self.target.link() else { return Ok(Probe::Unavailable) };
        let Ok(batch) = link.read((after, head), 1).await else { return Ok(Probe::Unavailable) };
        if let Some((index, key)) = first_notice(&batch) {
            match self.attempt(&batch).await? {
                Ok(()) if link.is_proof_of_health(&batch) => {
                    self.target.metrics(&self.shared).delivered(1);
                    self.lookahead.accepted = Some((index, key));
                    return Ok(Probe::Accepted);
                }
                Ok(()) => {}
                Err(failure) if failure.is_final() => self.lookahead.refused = Some(index),
                Err(_) => return Ok(Probe::Unavailable),
            }
        }
        self.lookahead.tried_to = batch.to;
        Ok(Probe::Inconclusive)
    }

    /// A new notification ends the pause. The refused one is tried before it, so a receiver that has recovered gets all
    /// in order.
    async fn wait_for_notice(&mut self, until: Instant) {
        while let Some(link) = self.target.link().filter(|_| Instant::now() < until) {
            sleep(POLL_INTERVAL.min(until.saturating_duration_since(Instant::now()))).await;
            let (after, head) = (self.lookahead.tried_to, self.shared.port.state().chain.index.0);
            if after < head {
                match link.read((after, head), 1).await {
                    Ok(batch) if batch.items.is_empty() => self.lookahead.tried_to = batch.to,
                    Ok(_) => return,
                    Err(_) => {}
                }
            }
        }
    }

    async fn drop_notice(&mut self, to: u64, why: &str) -> Result<(), JobLost> {
        if let Some(link) = self.target.link() {
            link.remark(format!("dropped the notice in event {}: {why}", self.position.0 + 1));
        }
        self.move_past(to).await
    }

    async fn move_past(&mut self, to: u64) -> Result<(), JobLost> {
        (self.position, self.failures) = (AuditIndex(to), 0);
        self.lookahead.restart();
        self.status.busy(false, to);
        self.advance(self.position).await
    }
}
