//! Business associate agreements, which allow upstreams, sinks and checkers to receive health data.

use crate::ids::{RecordId, TenantId};
use crate::limits;
use crate::lookup::of_tenant;
use crate::model::{Checker, KindGroup, KindInfo, ReplayImpact, Sink, Upstream};
use crate::records::{CountBound, Record, sum, texts};
use crate::state::State;
use crate::time::TimestampMs;

/// The record of a contract. The gateway does not verify the contract itself.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Agreement {
    pub tenant: TenantId,
    pub id: RecordId,
    /// The other party.
    pub party: String,
    /// Where the contract is filed.
    pub reference: String,
    /// The ids of what it covers.
    pub upstreams: Vec<String>,
    pub sinks: Vec<String>,
    pub checkers: Vec<String>,
    pub starts_at: Option<TimestampMs>,
    pub expires_at: Option<TimestampMs>,
    /// 0: `limits::AGREEMENT_REMINDER_MS`. Units: milliseconds.
    pub remind_before_ms: u64,
    pub description: String,
}

/// A service outside the cluster that would get health data.
#[derive(Clone, Copy, Debug)]
pub enum Recipient<'a> {
    Upstream(&'a Upstream),
    Sink(&'a Sink),
    Checker(&'a Checker),
}

impl Agreement {
    /// The actions of its reminders. Released verifiers demand a proposer's signature unless an action begins as they
    /// know it, so these begin with `admin.`.
    pub const EXPIRING_ACTION: &'static str = "admin.agreement.expiring";
    pub const EXPIRED_ACTION: &'static str = "admin.agreement.expired";

    /// Creates an agreement that covers nothing yet, and does not expire.
    pub fn new(tenant: TenantId, id: RecordId) -> Self {
        Self {
            tenant,
            id,
            party: String::new(),
            reference: String::new(),
            upstreams: Vec::new(),
            sinks: Vec::new(),
            checkers: Vec::new(),
            starts_at: None,
            expires_at: None,
            remind_before_ms: 0,
            description: String::new(),
        }
    }

    pub fn is_current(&self, now: TimestampMs) -> bool {
        now.is_between(self.starts_at, self.expires_at)
    }

    fn covers(&self, recipient: Recipient<'_>) -> bool {
        let (ids, id) = match recipient {
            Recipient::Upstream(upstream) => (&self.upstreams, upstream.id.as_str()),
            Recipient::Sink(sink) => (&self.sinks, sink.id.as_str()),
            Recipient::Checker(checker) => (&self.checkers, checker.id.as_str()),
        };
        ids.iter().any(|covered| covered == id)
    }
}

impl State {
    pub fn agreements<'s>(&'s self, tenant: &'s TenantId) -> impl Iterator<Item = &'s Agreement> {
        of_tenant(&self.plain.agreements, tenant)
    }

    /// Returns a current agreement under which `recipient` may get the health data of `tenant`. It is one of the
    /// recipient's owner or, for a shared upstream, also one of the tenant.
    pub fn agreement_for<'s>(
        &'s self,
        tenant: &'s TenantId,
        recipient: Recipient<'s>,
        now: TimestampMs,
    ) -> Option<&'s Agreement> {
        let (owner, user) = match recipient {
            Recipient::Upstream(upstream) => {
                (&upstream.tenant, (upstream.tenant != *tenant).then_some(tenant))
            }
            Recipient::Sink(sink) => (&sink.tenant, None),
            Recipient::Checker(checker) => (&checker.tenant, None),
        };
        let mut all = std::iter::once(owner).chain(user).flat_map(|holder| self.agreements(holder));
        all.find(|agreement| agreement.is_current(now) && agreement.covers(recipient))
    }
}

impl Record for Agreement {
    const INFO: KindInfo = KindInfo::new("agreement", "agreement")
        .summary("A business associate agreement, which allows services to receive health data.")
        .listed(KindGroup::Access, 110)
        .columns("party reference upstreams sinks expires_at")
        .main("id party reference upstreams sinks checkers starts_at expires_at description")
        .on_delete(
            "Calls that would send health data to its upstreams and checkers are refused, unless another \
             agreement covers them.",
        )
        .impact(ReplayImpact::None)
        .not_replayed("Agreements are checked when a call is admitted, so this change cannot be replayed.");
    const BOUND: CountBound = (|_| limits::AGREEMENTS_PER_TENANT_MAX, "agreements in one tenant");

    fn size_bytes(&self) -> usize {
        sum([
            texts([self.tenant.as_str(), self.id.as_str()]),
            texts([&self.party, &self.reference, &self.description]),
            texts(self.upstreams.iter().chain(&self.sinks).chain(&self.checkers)),
        ])
    }
}
