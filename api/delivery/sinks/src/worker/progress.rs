//! Commits delivery progress and failures to the log, and disables webhooks at their receiver's request.

use only1mcp_domain::command::{Command, JobProgress};
use only1mcp_domain::ids::AuditIndex;
use only1mcp_domain::limits;
use only1mcp_domain::model::{JobId, SingletonJob};
use only1mcp_domain::outcome::Rejection;
use tokio::time::{Instant, sleep};

use super::{JobLost, REPORT_INTERVAL, RETRY_PAUSE, SKIP_MIN, Worker};

impl Worker {
    /// Advances the cursor over events that needed no delivery. This happens rarely, so that an idle webhook adds few
    /// entries to the log.
    pub(super) async fn report_skipped(&mut self) -> Result<(), JobLost> {
        let due = self.reported_at.is_none_or(|at| at.elapsed() >= REPORT_INTERVAL);
        if due && self.failures == 0 && self.position.0.saturating_sub(self.cursor.0) >= SKIP_MIN {
            // Nothing was delivered, so a failed test still stands.
            let has_failed_test = self
                .shared
                .port
                .state()
                .singleton_jobs
                .get(&self.id)
                .is_some_and(|job| job.last_error == SingletonJob::TEST_FAILED);
            if has_failed_test {
                self.advance_with(self.position, SingletonJob::TEST_FAILED.to_owned()).await?;
            } else {
                self.advance(self.position).await?;
            }
        }
        Ok(())
    }

    /// Reports a new cursor until the log has accepted it.
    pub(super) async fn advance(&mut self, cursor: AuditIndex) -> Result<(), JobLost> {
        let remark = self.target.link().map(|link| shorten(&link.remarked())).unwrap_or_default();
        self.advance_with(cursor, remark).await
    }

    async fn advance_with(&mut self, cursor: AuditIndex, remark: String) -> Result<(), JobLost> {
        while !self.propose(cursor, 0, remark.clone()).await? {
            sleep(RETRY_PAUSE).await;
        }
        (self.cursor, self.has_news) = (cursor, false);
        Ok(())
    }

    /// Reports a failed delivery, so that every node can show it. The first failure is reported at once, further ones
    /// at intervals. A report that the log does not accept is not repeated.
    pub(super) async fn report_failure(&mut self, failures: u32, why: &str) -> Result<(), JobLost> {
        if failures > 1 && self.reported_at.is_some_and(|at| at.elapsed() < REPORT_INTERVAL) {
            return Ok(());
        }
        // All events before the one that fails are handled.
        if self.propose(self.position, failures, shorten(why)).await? {
            self.cursor = self.position;
        }
        Ok(())
    }

    /// Disables the webhook, because its receiver wants no more requests. Returns `Ok` if the log did not accept that.
    /// Then the delivery is repeated, as after any failure.
    pub(super) async fn disable(&self, why: &str) -> Result<(), JobLost> {
        let JobId::Webhook { tenant, webhook } = self.id.clone() else { return Ok(()) };
        let (fence, revision) = (self.fence, self.revision);
        let command = Command::DisableWebhook { tenant, webhook, fence, revision, why: shorten(why) };
        match self.shared.port.propose(command).await {
            Ok(Ok(_)) => {
                tracing::warn!(job = %self.id, why, "webhook disabled at the request of its receiver");
                Err(JobLost)
            }
            // The webhook was changed meanwhile. A new worker delivers to its present receiver.
            Ok(Err(Rejection::RevisionMismatch { .. })) => Err(JobLost),
            Ok(Err(rejection)) if is_job_lost(&rejection) => Err(JobLost),
            Ok(Err(rejection)) => {
                tracing::error!(job = %self.id, %rejection, "proposal to disable the webhook was rejected");
                Ok(())
            }
            Err(error) => {
                tracing::info!(job = %self.id, error, "failed to disable the webhook; will retry");
                Ok(())
            }
        }
    }

    /// Proposes the progress of the job. Returns whether the log accepted it.
    async fn propose(
        &mut self,
        cursor: AuditIndex,
        attempts: u32,
        last_error: String,
    ) -> Result<bool, JobLost> {
        let (job, fence) = (self.id.clone(), self.fence);
        let (cursor, attempts, last_error) = match self.held_cursor() {
            Some((held, why)) => (cursor.min(AuditIndex(held)), attempts.max(1), shorten(&why)),
            None => (cursor, attempts, last_error),
        };
        // The worker for the previous record revision may have committed a report since this one started.
        let cursor = self
            .shared
            .port
            .state()
            .singleton_jobs
            .get(&job)
            .map_or(cursor, |known| known.cursor.max(cursor));
        let progress = JobProgress { job, fence, cursor, attempts, last_error };
        match self.shared.port.propose(Command::AdvanceJob(progress)).await {
            Ok(Ok(_)) => {
                self.reported_at = Some(Instant::now());
                Ok(true)
            }
            Ok(Err(rejection)) if is_job_lost(&rejection) => Err(JobLost),
            Ok(Err(rejection)) => {
                tracing::error!(job = %self.id, %rejection, "delivery progress was rejected");
                Ok(false)
            }
            Err(error) => {
                tracing::info!(job = %self.id, error, "failed to commit delivery progress");
                Ok(false)
            }
        }
    }
}

/// Whether a rejection means that this node does not hold the job anymore.
fn is_job_lost(rejection: &Rejection) -> bool {
    matches!(
        rejection,
        Rejection::JobFenced { .. } | Rejection::NotFound { .. } | Rejection::Forbidden { .. }
    )
}

/// Shortens a reason to the length that the log accepts, and removes line breaks.
fn shorten(why: &str) -> String {
    let mut text = String::new();
    for c in why.chars().filter(|c| !c.is_control()) {
        if text.len() + c.len_utf8() > limits::JOB_ERROR_BYTES_MAX {
            break;
        }
        text.push(c);
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn job_error_bytes_max() {
        let exact = "é".repeat(limits::JOB_ERROR_BYTES_MAX / 2);
        assert_eq!(shorten(&exact), exact);
        assert_eq!(shorten(&format!("{exact}x")), exact);
        assert_eq!(shorten("a\nb"), "ab");
    }
}
