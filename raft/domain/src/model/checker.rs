//! External checkers: services that inspection rules ask about the content of calls.

use std::fmt;

use crate::ids::{RecordId, TenantId};
use crate::limits;
use crate::model::{KindGroup, KindInfo, ReplayImpact, is_encrypted_or_local, named};
use crate::records::{CountBound, Record, sum, texts};
use crate::state::State;

named! {
    /// The protocol of a checker.
    CheckerType {
        /// The REST API of Microsoft Presidio's analyzer.
        Presidio = "presidio",
        Webhook = "webhook",
    }
}

#[derive(Clone, PartialEq, Eq)]
pub struct Checker {
    pub tenant: TenantId,
    pub id: RecordId,
    /// The name of a [`CheckerType`].
    pub r#type: String,
    pub url: String,
    /// Sent as a bearer token; empty for none.
    pub secret: String,
    /// 0: `limits::CHECKER_TIMEOUT_MS`. Units: milliseconds.
    pub timeout_ms: u64,
    /// Content passes if the checker fails.
    pub fail_open: bool,
    /// This field and the next two are for Presidio. Empty: English.
    pub language: String,
    /// Empty: all that the analyzer knows.
    pub entities: Vec<String>,
    pub score_percent_min: u32,
    pub description: String,
}

impl fmt::Debug for Checker {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Checker({} of {})", self.id, self.tenant)
    }
}

impl Checker {
    /// Creates a checker that fails closed.
    pub fn new(tenant: TenantId, id: RecordId, r#type: CheckerType, url: &str) -> Self {
        Self {
            tenant,
            id,
            r#type: r#type.name().to_owned(),
            url: url.to_owned(),
            secret: String::new(),
            timeout_ms: 0,
            fail_open: false,
            language: String::new(),
            entities: Vec::new(),
            score_percent_min: 0,
            description: String::new(),
        }
    }

    pub fn effective_timeout_ms(&self) -> u64 {
        if self.timeout_ms == 0 { limits::CHECKER_TIMEOUT_MS } else { self.timeout_ms }
    }

    /// Whether its requests use TLS, or do not leave the node's host.
    pub fn is_encrypted_in_transit(&self) -> bool {
        is_encrypted_or_local(&self.url)
    }
}

impl State {
    pub fn checker(&self, tenant: &TenantId, id: &str) -> Option<&Checker> {
        let key = (tenant.clone(), RecordId::new(id).ok()?);
        self.plain.checkers.get(&key).map(|record| &record.value)
    }
}

impl Record for Checker {
    const INFO: KindInfo = KindInfo::new("checker", "checker")
        .summary("An external service that inspection rules ask about the content of calls.")
        .listed(KindGroup::Access, 90)
        .columns("type url timeout fail_open")
        .main("id type url description secret timeout fail_open")
        .presets("type=presidio")
        .impact(ReplayImpact::None)
        .not_replayed(
            "The audit trail does not hold the content of calls, so this change cannot be replayed.",
        );
    const BOUND: CountBound = (|_| limits::CHECKERS_PER_TENANT_MAX, "checkers in one tenant");

    fn size_bytes(&self) -> usize {
        sum([
            texts([self.tenant.as_str(), self.id.as_str()]),
            texts([&self.r#type, &self.url, &self.secret, &self.language, &self.description]),
            texts(&self.entities),
        ])
    }
}
