//! Webhooks: addresses that get events about a tenant's budgets by signed HTTP requests.

use crate::command::Secret32;
use crate::ids::{TenantId, WebhookId};
use crate::limits;
use crate::model::{KindGroup, KindInfo, ReplayImpact};
use crate::records::{CountBound, Record, texts};
use crate::time::TimestampMs;

/// An event that a webhook can subscribe to.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum WebhookEvent {
    /// A budget's use reached 75, 90 or 100 % of its amount.
    BudgetLevel,
    /// A call used more than was held for it.
    Overrun,
}

impl WebhookEvent {
    pub const ALL: [Self; 2] = [Self::BudgetLevel, Self::Overrun];

    pub fn text(self) -> &'static str {
        match self {
            Self::BudgetLevel => "budget_level",
            Self::Overrun => "overrun",
        }
    }
}

/// A replaced signing key that still signs beside the new one.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct OldKey {
    /// Secret.
    pub key: Secret32,
    /// The log time at which it stops signing.
    pub until: TimestampMs,
}

/// Why a webhook is disabled.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Disabled {
    pub since: TimestampMs,
    /// The reason, in human-readable form.
    pub why: String,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Webhook {
    pub tenant: TenantId,
    pub id: WebhookId,
    /// https, or http to the node's own host.
    pub url: String,
    /// The key that signs deliveries. Secret: it is shown once, when it is created.
    pub key: Secret32,
    /// A stored secret reference whose value signs in place of `key`; empty for none.
    pub key_reference: String,
    pub events: Vec<WebhookEvent>,
    /// While a webhook is disabled its cursor is kept. Later events are delivered once it is enabled again.
    pub enabled: bool,
    pub description: String,
    pub created_at: TimestampMs,
    pub created_by: String,
    /// Replaced keys, oldest first. Only `apply` sets this field and the next one.
    pub old_keys: Vec<OldKey>,
    /// `None` while it is enabled, or if it was disabled before release 17.
    pub disabled: Option<Disabled>,
}

impl Webhook {
    /// Returns the keys that sign a request at this log time, the newest first.
    pub fn signing_keys(&self, now: TimestampMs) -> impl Iterator<Item = &Secret32> {
        let old = self.old_keys.iter().rev().filter(move |old| old.until > now).map(|old| &old.key);
        std::iter::once(&self.key).chain(old)
    }
}

impl Record for Webhook {
    const INFO: KindInfo = KindInfo::new("webhook", "budget webhook")
        .summary("Posts budget levels and overruns to a URL.")
        .listed(KindGroup::Alerts, 70)
        .columns("url events disabled")
        .on_delete("Events that were not delivered yet are not sent.")
        .impact(ReplayImpact::None)
        .not_replayed(KindInfo::NOT_ACCESS);
    const BOUND: CountBound = (|_| limits::WEBHOOKS_PER_TENANT_MAX, "webhooks in one tenant");

    fn size_bytes(&self) -> usize {
        texts([self.tenant.as_str(), self.id.as_str(), &self.url, &self.description, &self.created_by])
            .saturating_add(self.key_reference.len())
    }
}
