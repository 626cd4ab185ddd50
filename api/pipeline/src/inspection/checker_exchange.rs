//! One check by an external checker: its requests, their common timeout, and the work before and after them.

use std::sync::Arc;

use futures_util::future::join;
use only1mcp_checkers::{Check, CheckError, Checked, Subject, record_gap};
use only1mcp_domain::ids::PrincipalId;
use only1mcp_domain::model::{Checker, Place};
use only1mcp_inspection::{Examination, Scanner};
use tokio::time::{Duration, timeout};

use super::checker_health::CheckerHealth;
use super::checker_support::SupportCache;
use super::examine::{SCAN_IN_PLACE_BYTES_MAX, on_other_thread};
use crate::ports::CheckerTransport;

/// A check sends no further request once its responses exceed this.
const RESPONSES_BYTES_MAX: usize = 16 << 20;

/// A [`Subject`] that another thread can use.
pub(super) struct OwnedSubject {
    pub(super) scanner: Arc<Scanner>,
    pub(super) principal: PrincipalId,
    pub(super) item: String,
    pub(super) place: Place,
    pub(super) json: String,
}

impl OwnedSubject {
    pub(super) fn get(&self) -> Subject<'_> {
        let Self { scanner, principal, item, place, json } = self;
        Subject { rule: &scanner.rule, principal, item, place: *place, json }
    }

    /// Runs `work`, on another thread if the content is large.
    async fn process<R: Send + 'static>(
        self: &Arc<Self>,
        work: impl FnOnce(Subject<'_>) -> Result<R, CheckError> + Send + 'static,
    ) -> Result<R, CheckError> {
        if self.json.len() <= SCAN_IN_PLACE_BYTES_MAX {
            return work(self.get());
        }
        let subject = self.clone();
        on_other_thread(move || work(subject.get())).await.unwrap_or(Err(CheckError::Interrupted))
    }
}

pub(crate) struct CheckerExchange<T> {
    pub(super) transport: T,
    pub(super) health: CheckerHealth,
    pub(super) support: SupportCache,
}

impl<T: CheckerTransport> CheckerExchange<T> {
    pub(crate) fn new(transport: T) -> Self {
        Self { transport, health: CheckerHealth::default(), support: SupportCache::default() }
    }

    /// Errors: `examination` is unchanged.
    pub(super) async fn check(
        &self,
        checker: Option<&Checker>,
        subject: &Arc<OwnedSubject>,
        examination: &mut Examination,
    ) -> Result<Checked, CheckError> {
        let checker = checker.ok_or(CheckError::Unknown)?;
        let (record, mut updated) = (checker.clone(), examination.clone());
        let (check, requests) = subject.process(move |subject| Check::start(&record, subject)).await?;
        let (responses, gap) = if requests.is_empty() {
            (Ok(Vec::new()), None)
        } else {
            join(self.send_all(checker, requests), self.support.gap(&self.transport, checker)).await
        };
        let bodies = match (responses, &gap) {
            (Err(error), Some(gap)) => return Err(gap.clone().explain(checker, error)),
            (responses, _) => responses?,
        };
        if let Some(gap) = gap.filter(|gap| gap.affects_success(checker)) {
            record_gap(subject.get(), &gap, &mut updated);
        }
        let was_asked = !bodies.is_empty();
        let finished =
            subject.process(move |subject| Ok((check.finish(subject, &bodies, &mut updated)?, updated)));
        let (checked, updated) = finished.await?;
        if was_asked {
            self.health.record(checker, None);
        }
        *examination = updated;
        Ok(checked)
    }

    /// Sends one request at a time, so that a large message occupies only one of the checker's workers.
    async fn send_all(
        &self,
        checker: &Checker,
        requests: Vec<http::Request<String>>,
    ) -> Result<Vec<bytes::Bytes>, CheckError> {
        let send = async {
            let (mut bodies, mut received) = (Vec::new(), 0);
            for request in requests {
                if received > RESPONSES_BYTES_MAX {
                    return Err(CheckError::InvalidResponse("it is truncated or too large"));
                }
                let body = self.transport.send(checker, request).await?;
                received += body.len();
                bodies.push(body);
            }
            Ok(bodies)
        };
        let timeout_ms = checker.effective_timeout_ms();
        timeout(Duration::from_millis(timeout_ms), send)
            .await
            .unwrap_or(Err(CheckError::TimedOut { timeout_ms }))
    }
}

#[cfg(test)]
mod tests {
    use only1mcp_domain::ids::{RecordId, TenantId};
    use only1mcp_domain::model::CheckerType;

    use super::*;

    /// Responds with this many bytes after two seconds.
    struct Slow(usize);

    impl CheckerTransport for Slow {
        async fn send(&self, _: &Checker, _: http::Request<String>) -> Result<bytes::Bytes, CheckError> {
            tokio::time::sleep(Duration::from_secs(2)).await;
            Ok(vec![0; self.0].into())
        }
    }

    #[tokio::test(start_paused = true)]
    async fn requests_of_a_check_share_its_timeout_and_its_bound_on_responses() {
        let (tenant, id) = (TenantId::new("acme").unwrap(), RecordId::new("names").unwrap());
        let checker = Checker::new(tenant, id, CheckerType::Presidio, "http://presidio.example/analyze");
        let error = async |requests: usize, bytes: usize| {
            let requests = vec![http::Request::new(String::new()); requests];
            CheckerExchange::new(Slow(bytes)).send_all(&checker, requests).await.err()
        };
        assert_eq!(error(2, RESPONSES_BYTES_MAX).await, None);
        assert!(matches!(error(2, RESPONSES_BYTES_MAX + 1).await, Some(CheckError::InvalidResponse(_))));
        assert_eq!(error(3, 2).await, Some(CheckError::TimedOut { timeout_ms: 5_000 }));
    }
}
