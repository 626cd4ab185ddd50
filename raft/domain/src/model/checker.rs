//! External checkers: services that inspection rules ask about the content of calls.

use std::fmt;

use crate::ids::{RecordId, TenantId};
use crate::limits;
use crate::model::named;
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
}

impl State {
    pub fn checker(&self, tenant: &TenantId, id: &str) -> Option<&Checker> {
        let key = (tenant.clone(), RecordId::new(id).ok()?);
        self.plain.checkers.get(&key).map(|record| &record.value)
    }
}
