//! Remembers whether each checker's last check on this node succeeded.

use std::collections::BTreeMap;

use only1mcp_checkers::CheckError;
use only1mcp_domain::ids::{RecordId, TenantId};
use only1mcp_domain::model::Checker;
use parking_lot::Mutex;
use tokio::time::Instant;

use super::checker_support::REPORT_TTL;

#[derive(Default)]
pub(super) struct CheckerHealth(Mutex<BTreeMap<(TenantId, RecordId), LastCheck>>);

struct LastCheck {
    checker: Checker,
    at: Instant,
    succeeded: bool,
}

impl CheckerHealth {
    pub(super) fn record(&self, checker: &Checker, error: Option<&CheckError>) {
        use CheckError as E;
        // These say nothing about other content.
        if matches!(
            error,
            Some(E::TooLarge { .. } | E::UnsupportedContent(_) | E::Status(413) | E::Interrupted)
        ) {
            return;
        }
        let last = LastCheck { checker: checker.clone(), at: Instant::now(), succeeded: error.is_none() };
        let mut all = self.0.lock();
        if all.insert((checker.tenant.clone(), checker.id.clone()), last).is_none() {
            all.retain(|_, last| last.at.elapsed() < REPORT_TTL);
        }
    }

    pub(super) fn works(&self, checker: &Checker) -> Option<bool> {
        let all = self.0.lock();
        let last = all.get(&(checker.tenant.clone(), checker.id.clone()))?;
        let checked = Checker {
            fail_open: checker.fail_open,
            description: checker.description.clone(),
            ..last.checker.clone()
        };
        (checked == *checker && last.at.elapsed() < REPORT_TTL).then_some(last.succeeded)
    }
}

#[cfg(test)]
mod tests {
    use only1mcp_domain::model::CheckerType;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn health_follows_the_last_check() {
        let (tenant, id) = (TenantId::new("acme").unwrap(), RecordId::new("w").unwrap());
        let checker = Checker::new(tenant, id, CheckerType::Webhook, "https://check.example");
        let health = CheckerHealth::default();
        for (error, works) in
            [(Some(CheckError::Status(503)), false), (None, true), (Some(CheckError::Status(413)), true)]
        {
            health.record(&checker, error.as_ref());
            assert_eq!(health.works(&checker), Some(works));
        }
        assert_eq!(health.works(&Checker { secret: "new".into(), ..checker.clone() }), None);
        tokio::time::advance(REPORT_TTL).await;
        assert_eq!(health.works(&checker), None);
    }
}
