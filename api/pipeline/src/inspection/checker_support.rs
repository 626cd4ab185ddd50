//! Remembers which of a checker's entities its analyzer lacks.

use std::collections::BTreeMap;
use std::sync::Arc;

use only1mcp_checkers::{SupportGap, support_request};
use only1mcp_domain::ids::{RecordId, TenantId};
use only1mcp_domain::model::Checker;
use parking_lot::Mutex;
use tokio::sync::OnceCell;
use tokio::time::{Duration, Instant};

use crate::ports::CheckerTransport;

/// How long calls rely on a list, and on the failure to get one.
const LIST_TTL: Duration = Duration::from_secs(60);
const FAILURE_TTL: Duration = Duration::from_secs(1);
/// How long metrics and previews show the last answer.
pub(super) const REPORT_TTL: Duration = Duration::from_secs(3_600);

#[derive(Default)]
pub(super) struct SupportCache(Mutex<BTreeMap<(TenantId, RecordId), Arc<Lookup>>>);

/// One request, which concurrent calls share.
struct Lookup {
    checker: Checker,
    started: Instant,
    gap: OnceCell<Option<SupportGap>>,
}

impl Lookup {
    fn is_about(&self, checker: &Checker) -> bool {
        let own = &self.checker;
        own.url == checker.url && own.language == checker.language && own.entities == checker.entities
    }

    fn is_fresh(&self) -> bool {
        let has_failed =
            matches!(self.gap.get(), Some(Some(SupportGap::Unlisted(_) | SupportGap::Language(_))));
        self.started.elapsed() < if has_failed { FAILURE_TTL } else { LIST_TTL }
    }
}

impl SupportCache {
    pub(super) async fn gap(
        &self,
        transport: &impl CheckerTransport,
        checker: &Checker,
    ) -> Option<SupportGap> {
        self.lookup(checker, OnceCell::new()).gap.get_or_init(|| fetch_gap(transport, checker)).await.clone()
    }

    /// Asks anew. Calls go on with the earlier answer meanwhile.
    pub(super) async fn refresh(
        &self,
        transport: &impl CheckerTransport,
        checker: &Checker,
    ) -> Option<SupportGap> {
        let gap = fetch_gap(transport, checker).await;
        if !matches!(gap, Some(SupportGap::Unlisted(_))) {
            self.lookup(checker, OnceCell::from(gap.clone()));
        }
        gap
    }

    pub(super) fn last_gap(&self, checker: &Checker) -> Option<SupportGap> {
        let all = self.0.lock();
        let known = all.get(&(checker.tenant.clone(), checker.id.clone()))?;
        known.gap.get().filter(|_| known.is_about(checker) && known.started.elapsed() < REPORT_TTL)?.clone()
    }

    /// Returns the current lookup, or stores a new one if it is stale or `gap` has an answer.
    fn lookup(&self, checker: &Checker, gap: OnceCell<Option<SupportGap>>) -> Arc<Lookup> {
        let key = (checker.tenant.clone(), checker.id.clone());
        let mut all = self.0.lock();
        if let Some(known) =
            all.get(&key).filter(|known| !gap.initialized() && known.is_fresh() && known.is_about(checker))
        {
            return known.clone();
        }
        all.retain(|_, lookup| lookup.started.elapsed() < REPORT_TTL);
        let new = Arc::new(Lookup { checker: checker.clone(), started: Instant::now(), gap });
        all.insert(key, new.clone());
        new
    }
}

async fn fetch_gap(transport: &impl CheckerTransport, checker: &Checker) -> Option<SupportGap> {
    SupportGap::of(checker, transport.send(checker, support_request(checker)?).await)
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use only1mcp_checkers::CheckError;
    use only1mcp_domain::model::CheckerType;
    use tokio::time::advance;

    use super::*;

    struct Lists(&'static str);

    impl CheckerTransport for Lists {
        async fn send(&self, _: &Checker, _: http::Request<String>) -> Result<Bytes, CheckError> {
            Ok(self.0.into())
        }
    }

    #[tokio::test(start_paused = true)]
    async fn answers_last_until_they_expire_or_the_record_changes() {
        let (tenant, id) = (TenantId::new("acme").unwrap(), RecordId::new("names").unwrap());
        let plain = Checker::new(tenant, id, CheckerType::Presidio, "http://presidio.example/analyze");
        let (checker, complete) = (Checker { entities: vec!["B".into()], ..plain }, Lists(r#"["A", "B"]"#));
        let cache = SupportCache::default();
        assert_eq!(cache.gap(&complete, &checker).await, None);
        assert!(cache.refresh(&Lists(r#"["A"]"#), &checker).await.is_some());
        advance(REPORT_TTL - LIST_TTL).await;
        assert!(cache.last_gap(&checker).is_some());
        assert_eq!(cache.last_gap(&Checker { entities: Vec::new(), ..checker.clone() }), None);
        advance(LIST_TTL).await;
        assert_eq!(cache.last_gap(&checker), None);

        for (first, ttl) in [(Lists(r#"["A"]"#), LIST_TTL), (Lists("busy"), FAILURE_TTL)] {
            let (cache, moment) = (SupportCache::default(), Duration::from_millis(1));
            assert!(cache.gap(&first, &checker).await.is_some());
            advance(ttl - moment).await;
            assert!(cache.gap(&complete, &checker).await.is_some());
            advance(moment).await;
            assert_eq!(cache.gap(&complete, &checker).await, None);
            assert!(cache.gap(&first, &Checker { language: "de".into(), ..checker.clone() }).await.is_some());
        }
    }
}
