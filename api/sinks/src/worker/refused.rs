//! Keeps one refused notice from blocking later ones.
//!
//! A refusal can mean a bad notice or a bad sink, such as a wrong routing key. So a notice is given up only once the receiver
//! has accepted a later one; while it refuses all, none is lost.

use only1mcp_domain::ids::AuditIndex;
use tokio::time::{Instant, sleep};

use super::{DutyLost, POLL_INTERVAL, Worker};
use crate::attempt::Failure;

impl Worker {
    /// Spends the pause after the refusal of the notice that ends at `to` on later notices. Each is tried once.
    pub(super) async fn try_later_notices(&mut self, refusal: Failure, to: u64) -> Result<(), DutyLost> {
        let retry_at = Instant::now() + self.count_failure(&refusal).await?;
        self.refused_to = self.refused_to.max(to);
        while let Some(link) = self.target.link() {
            let head = self.shared.port.state().chain.index.0;
            if self.refused_to >= head {
                if Instant::now() >= retry_at {
                    break;
                }
                sleep(POLL_INTERVAL).await;
                continue;
            }
            let Ok(batch) = link.read((self.refused_to, head), 1).await else { break };
            if !batch.items.is_empty() {
                match self.attempt(&batch).await? {
                    Ok(()) if link.is_proof_of_health(&batch) => {
                        link.remark(format!(
                            "gave up the notice in event {}: {}",
                            self.position.0 + 1,
                            refusal.why
                        ));
                        self.target.metrics(&self.shared).delivered(1);
                        (self.position, self.failures, self.refused_to) = (AuditIndex(batch.to), 0, 0);
                        self.status.busy(false, batch.to);
                        return self.advance(self.position).await;
                    }
                    Err(failure) if !failure.is_final() => break,
                    Ok(()) | Err(_) => {}
                }
            }
            self.refused_to = batch.to;
        }
        tokio::time::sleep_until(retry_at).await;
        Ok(())
    }
}
