//! The key of an account: the limit, the subject whose use it counts, and the period.

use std::fmt;
use std::str::FromStr;

use crate::ids::{ApiKeyId, BudgetId, GrantId, IdError, RoleId, RuleId, TenantId};
use crate::model::PeriodKind;
use crate::time::TimestampMs;
use crate::{hex, limits};

/// Names a limit. Written as `budget/ID`, `quota/requests` and so on. The texts are persisted.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum LimitId {
    Budget(BudgetId),
    /// `max_requests_per_minute` of the tenant's quotas.
    QuotaRequests,
    /// `max_tokens_per_day` of the tenant's quotas.
    QuotaTokens,
    /// `max_requests_per_hour` of the tenant's constraints, for all its calls together.
    TenantRequests,
    /// `cost_limit_daily` of the tenant's constraints, for all its calls together.
    TenantCost,
    /// `max_requests_per_hour` of a role, for each principal that calls by it.
    RoleRequests(RoleId),
    /// `cost_limit_daily` of a role, for each principal that calls by it.
    RoleCost(RoleId),
    /// `max_requests_per_hour` of a grant.
    GrantRequests(GrantId),
    /// `cost_limit_daily` of a grant.
    GrantCost(GrantId),
    /// The rate limit of a tool restriction, for all callers together.
    RuleRate(RuleId),
    /// `max_concurrent_requests` of the tenant's quotas. It consists of permits, each lent to one call at a time. When
    /// a node is thought lost, its permits return to the others as it is removed, closed by force or restarted. Calls
    /// that a cut-off node still runs then exceed the limit until they end.
    QuotaConcurrency,
    /// `max_connections` of the tenant's quotas. It consists of permits, each held by one open MCP session from its
    /// start until its home node ends it (closed, revoked, expired, or unused for too long). It can be exceeded as
    /// [`LimitId::QuotaConcurrency`] can. A session's token also outlives its home node's memory: requests that need no
    /// home node may continue elsewhere or after a restart, beyond the limit, until the token expires. Sessions that
    /// were opened before the limit was set exceed it too.
    QuotaConnections,
    /// The budget of a run.
    Run(ApiKeyId),
}

impl LimitId {
    /// Whether it is an administrator's budget or that of a run.
    pub fn is_budget(&self) -> bool {
        matches!(self, Self::Budget(_) | Self::Run(_))
    }

    /// Whether the limit counts what is in use, not what was used. The end of a call or session gives back all that it
    /// held. Nothing is ever posted, and the one period never ends.
    pub fn counts_permits(&self) -> bool {
        matches!(self, Self::QuotaConcurrency | Self::QuotaConnections)
    }

    /// Whether only operators set the limit, and it counts money or tokens.
    pub fn is_set_by_operators(&self) -> bool {
        matches!(self, Self::QuotaTokens | Self::TenantCost)
    }

    /// Returns its text in two parts: the kind with its slash, and the name.
    pub fn text_parts(&self) -> [&str; 2] {
        match self {
            Self::Budget(id) => ["budget/", id.as_str()],
            Self::QuotaRequests => ["quota/", "requests"],
            Self::QuotaTokens => ["quota/", "tokens"],
            Self::TenantRequests => ["tenant/", "requests"],
            Self::TenantCost => ["tenant/", "cost"],
            Self::RoleRequests(id) => ["role-requests/", id.as_str()],
            Self::RoleCost(id) => ["role-cost/", id.as_str()],
            Self::GrantRequests(id) => ["grant-requests/", id.as_str()],
            Self::GrantCost(id) => ["grant-cost/", id.as_str()],
            Self::RuleRate(id) => ["rule-rate/", id.as_str()],
            Self::QuotaConcurrency => ["quota/", "concurrent"],
            Self::QuotaConnections => ["quota/", "connections"],
            Self::Run(id) => ["run/", id.as_str()],
        }
    }
}

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum LimitIdError {
    #[error("{0:?} is no kind of limit")]
    Kind(String),
    #[error(transparent)]
    Id(#[from] IdError),
}

impl fmt::Display for LimitId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.text_parts().into_iter().try_for_each(|part| f.write_str(part))
    }
}

impl FromStr for LimitId {
    type Err = LimitIdError;

    fn from_str(text: &str) -> Result<Self, LimitIdError> {
        let unknown = || LimitIdError::Kind(text.to_owned());
        let (kind, id) = text.split_once('/').ok_or_else(unknown)?;
        Ok(match (kind, id) {
            ("budget", id) => Self::Budget(BudgetId::new(id)?),
            ("quota", "requests") => Self::QuotaRequests,
            ("quota", "tokens") => Self::QuotaTokens,
            ("quota", "concurrent") => Self::QuotaConcurrency,
            ("quota", "connections") => Self::QuotaConnections,
            ("tenant", "requests") => Self::TenantRequests,
            ("tenant", "cost") => Self::TenantCost,
            ("role-requests", id) => Self::RoleRequests(RoleId::new(id)?),
            ("role-cost", id) => Self::RoleCost(RoleId::new(id)?),
            ("grant-requests", id) => Self::GrantRequests(GrantId::new(id)?),
            ("grant-cost", id) => Self::GrantCost(GrantId::new(id)?),
            ("rule-rate", id) => Self::RuleRate(RuleId::new(id)?),
            ("run", id) => Self::Run(ApiKeyId::new(id)?),
            _ => return Err(unknown()),
        })
    }
}

/// A span of time from `start` inclusive to `end` exclusive.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Period {
    pub start: TimestampMs,
    pub end: TimestampMs,
}

impl Period {
    /// The period of a limit that never resets.
    pub const TOTAL: Self = Self { start: TimestampMs(0), end: TimestampMs(u64::MAX) };

    /// Returns the period that contains `at`; `None` for a kind that needs a calendar.
    pub fn without_calendar(kind: PeriodKind, at: TimestampMs) -> Option<Self> {
        let length = match kind {
            PeriodKind::Minute | PeriodKind::Hour => kind.ms_max(),
            PeriodKind::Total => return Some(Self::TOTAL),
            PeriodKind::Day
            | PeriodKind::Week
            | PeriodKind::Month
            | PeriodKind::Quarter
            | PeriodKind::Year => {
                return None;
            }
        };
        let start = TimestampMs(at.0 - at.0 % length);
        Some(Self { start, end: start.plus_ms(length) })
    }

    /// Returns the time from which the period's amount may be lent. It is shortly before the period begins, so that a
    /// node that is cut off at that moment has an allowance.
    pub fn lending_starts_at(&self) -> TimestampMs {
        let ahead = (self.end.since_ms(self.start) / 2).min(limits::PERIOD_AHEAD_MS_MAX);
        TimestampMs(self.start.0.saturating_sub(ahead))
    }

    pub fn contains(&self, at: TimestampMs) -> bool {
        (self.start..self.end).contains(&at)
    }
}

/// The key of an account. Keys are ordered by tenant, limit, subject and period.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct AccountKey {
    pub tenant: TenantId,
    pub limit: LimitId,
    /// The principal, tool or other subject whose use is counted; empty if the limit counts everybody together.
    pub subject: std::sync::Arc<str>,
    pub start: TimestampMs,
}

impl AccountKey {
    /// Returns the first key that an account of the same limit and subject could have.
    pub fn first(&self) -> Self {
        Self { start: TimestampMs(0), ..self.clone() }
    }

    /// Whether both keys have the same limit and subject, in any period.
    pub fn is_sibling(&self, other: &Self) -> bool {
        self.subject == other.subject && self.limit == other.limit && self.tenant == other.tenant
    }

    /// Appends the text that names the account in audit events and messages.
    pub fn push_to(&self, text: &mut String) {
        let [kind, name] = self.limit.text_parts();
        text.extend([self.tenant.as_str(), " ", kind, name]);
        if !self.subject.is_empty() {
            text.extend([" of ", &self.subject]);
        }
        text.extend([" from ", itoa::Buffer::new().format(self.start.0)]);
    }
}

impl fmt::Display for AccountKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut text = String::new();
        self.push_to(&mut text);
        f.write_str(&text)
    }
}

/// Returns a subject as a key contains it. A text that is too long is replaced by its beginning and a digest, so that
/// two long texts stay distinct.
pub fn subject(text: &str) -> std::sync::Arc<str> {
    use sha3::{Digest as _, Sha3_256};
    let clean = !text.chars().any(char::is_control);
    if text.len() <= limits::SUBJECT_BYTES_MAX && clean {
        return text.into();
    }
    let digest = Sha3_256::digest(text.as_bytes());
    let tail = hex::prefix(&digest, 16);
    let room = limits::SUBJECT_BYTES_MAX.saturating_sub(tail.len() + 1);
    let mut head = String::new();
    for c in text.chars().filter(|c| !c.is_control()) {
        if head.len() + c.len_utf8() > room {
            break;
        }
        head.push(c);
    }
    format!("{head}~{tail}").into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_limit_id_is_read_back_from_its_text() {
        let all = [
            LimitId::Budget(BudgetId::new("b/1").unwrap()),
            LimitId::QuotaRequests,
            LimitId::QuotaTokens,
            LimitId::TenantRequests,
            LimitId::TenantCost,
            LimitId::RoleRequests(RoleId::new("r").unwrap()),
            LimitId::RoleCost(RoleId::new("r").unwrap()),
            LimitId::GrantRequests(GrantId::new("g").unwrap()),
            LimitId::GrantCost(GrantId::new("g").unwrap()),
            LimitId::RuleRate(RuleId::new("t").unwrap()),
            LimitId::QuotaConcurrency,
            LimitId::QuotaConnections,
            LimitId::Run(ApiKeyId::new("k1").unwrap()),
        ];
        for id in all {
            assert_eq!(id.to_string().parse::<LimitId>().unwrap(), id);
        }
        for bad in ["", "budget", "budget/", "quota/x", "role/x", "budget/a b"] {
            assert!(bad.parse::<LimitId>().is_err(), "{bad}");
        }
    }

    #[test]
    fn subject_bytes_max() {
        let exact = "x".repeat(limits::SUBJECT_BYTES_MAX);
        assert_eq!(&*subject(&exact), exact);
        let (one, two) = (subject(&format!("{exact}1")), subject(&format!("{exact}2")));
        assert!(one.len() <= limits::SUBJECT_BYTES_MAX && two.len() <= limits::SUBJECT_BYTES_MAX);
        assert_ne!(one, two);
        assert!(subject(&"é".repeat(limits::SUBJECT_BYTES_MAX)).len() <= limits::SUBJECT_BYTES_MAX);
        assert!(!subject("a\u{0}b").contains('\u{0}'));
    }
}
