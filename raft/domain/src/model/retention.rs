//! How long payloads of audit events are kept, and which were dropped. The spine (the index and digest of every event)
//! is kept forever. Cost records have a retention of their own.

use crate::audit::{DropRule, RetentionClass};
use crate::ids::{AuditIndex, Digest, PrincipalId, RecordId, TenantId};
use crate::model::{KindGroup, KindInfo, ReplayImpact};
use crate::records::{CountBound, Record, texts};
use crate::time::{DAY_MS, TimestampMs};

/// How many days each class of events is kept, and cost records.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct RetentionDays {
    pub default: u32,
    pub authentication: u32,
    pub data_access: u32,
    pub configuration: u32,
    pub security: u32,
    pub compliance: u32,
    /// 0: cost records are kept indefinitely.
    pub costs: u32,
}

impl Default for RetentionDays {
    /// Source: specification, `retention`.
    fn default() -> Self {
        Self {
            default: 2_555,
            authentication: 365,
            data_access: 2_555,
            configuration: 1_095,
            security: 2_555,
            compliance: 3_650,
            costs: 0,
        }
    }
}

impl RetentionDays {
    /// The name of the setting for cost records, beside the names of the classes.
    pub const COSTS: &str = "costs";
    /// Six years, however many leap days they have. Source: HIPAA, 45 CFR 164.316(b)(2).
    pub const HIPAA_MIN: u32 = 2_192;
    /// The longest six months. Source: EU AI Act, article 26(6).
    pub const AI_ACT_MIN: u32 = 184;

    /// Returns the classes that are kept for less than `days`.
    pub fn classes_below(&self, days: u32) -> Vec<RetentionClass> {
        RetentionClass::ALL.into_iter().filter(|class| self.of(*class) < days).collect()
    }

    pub fn of(&self, class: RetentionClass) -> u32 {
        match class {
            RetentionClass::Default => self.default,
            RetentionClass::Authentication => self.authentication,
            RetentionClass::DataAccess => self.data_access,
            RetentionClass::Configuration => self.configuration,
            RetentionClass::Security => self.security,
            RetentionClass::Compliance => self.compliance,
        }
    }

    pub fn set(&mut self, class: RetentionClass, days: u32) {
        let own = match class {
            RetentionClass::Default => &mut self.default,
            RetentionClass::Authentication => &mut self.authentication,
            RetentionClass::DataAccess => &mut self.data_access,
            RetentionClass::Configuration => &mut self.configuration,
            RetentionClass::Security => &mut self.security,
            RetentionClass::Compliance => &mut self.compliance,
        };
        *own = days;
    }

    /// Whether the retention time of a payload of `class`, recorded at `at`, is over at `now`. INVARIANT: P6
    pub fn is_past(&self, class: RetentionClass, at: TimestampMs, now: TimestampMs) -> bool {
        let kept_ms = u64::from(self.of(class)).saturating_mul(DAY_MS);
        at.0.checked_add(kept_ms).is_some_and(|until| until <= now.0)
    }

    /// Returns the start of the oldest UTC day whose cost records are kept at `now`; 0 if all are kept.
    pub fn costs_kept_from(&self, now: TimestampMs) -> TimestampMs {
        match self.costs {
            0 => TimestampMs(0),
            days => TimestampMs((now.0 / DAY_MS).saturating_sub(days.into()) * DAY_MS),
        }
    }
}

/// The days of each class as a record. While it exists, it has the same days as [`Retention`].
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct RetentionPolicy {
    pub tenant: TenantId,
    pub id: RecordId,
    pub default_days: u32,
    pub authentication_days: u32,
    pub data_access_days: u32,
    pub configuration_days: u32,
    pub security_days: u32,
    pub compliance_days: u32,
}

impl RetentionPolicy {
    /// The id of the only policy, which is in the tenant `system`.
    pub const ID: &'static str = "default";

    pub fn new(tenant: TenantId, id: RecordId, days: RetentionDays) -> Self {
        Self {
            tenant,
            id,
            default_days: days.default,
            authentication_days: days.authentication,
            data_access_days: days.data_access,
            configuration_days: days.configuration,
            security_days: days.security,
            compliance_days: days.compliance,
        }
    }

    /// Returns its days together with those of cost records, which it does not set.
    pub fn days(&self, costs: u32) -> RetentionDays {
        RetentionDays {
            default: self.default_days,
            authentication: self.authentication_days,
            data_access: self.data_access_days,
            configuration: self.configuration_days,
            security: self.security_days,
            compliance: self.compliance_days,
            costs,
        }
    }
}

/// The retention settings, and whether an operator asked for a run.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Retention {
    /// Log index of the last change of the days; 0 before the first.
    pub revision: u64,
    pub days: RetentionDays,
    pub wanted: bool,
    /// Cost records that were posted before this time have expired, whether or not a node still stores them. It is the
    /// start of a UTC day, and never decreases. 0: none have expired.
    pub costs_expired_before: TimestampMs,
}

/// How a tenant's retention differs from the cluster's.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct TenantRetention {
    /// Replaces [`Retention::costs_expired_before`]. A legal hold has kept it back, or a purge has moved it ahead.
    pub costs_expired_before: TimestampMs,
    pub purge: Option<Purge>,
}

/// The stage of a tenant's purge.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Purge {
    /// `apply` deletes the records, and then erases the persons in the order of their ids.
    Records {
        last_erased: Option<PrincipalId>,
    },
    /// The retention job drops the tenant's payloads up to this event, with which a segment ends.
    Events {
        last: AuditIndex,
    },
    Done {
        last: AuditIndex,
    },
}

/// A drop of payloads of some classes from one closed segment. All nodes make the same new file from it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct PayloadDrop {
    /// The segment's first and last event.
    pub first: AuditIndex,
    pub last: AuditIndex,
    /// The number of the drop within its segment, from 1.
    pub number: u32,
    /// The segment's address before and after the drop, and its size in bytes after it.
    pub from: Digest,
    pub address: Digest,
    pub bytes: u64,
    pub rule: DropRule,
    /// The log time of the segment's newest event.
    pub newest: TimestampMs,
    /// How many payloads are dropped, and the SHA3-256 over the index (8 bytes, big-endian) and the digest of each,
    /// ascending.
    pub dropped: u32,
    pub digest: Digest,
    /// Set if the segment's cost file has records of the purged tenants.
    pub costs: Option<CostFileRewrite>,
}

/// Replaces a cost file by one without the records of purged tenants.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct CostFileRewrite {
    pub from: Digest,
    /// The new file. Both are zero if no record remains.
    pub address: Digest,
    pub bytes: u64,
}

/// A drop that was applied.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct AppliedDrop {
    pub drop: PayloadDrop,
    /// The audit event that records the drop; 0 if no payload was dropped, which leaves no event.
    pub record: AuditIndex,
}

impl Record for RetentionPolicy {
    const INFO: KindInfo = KindInfo::new("retention_policy", "retention policy")
        .summary(
            "How many days audit events are kept in all tenants. The policy belongs to the tenant system.",
        )
        .listed(KindGroup::Tenant, 50)
        .columns("default_days authentication_days data_access_days configuration_days")
        .on_delete("The retention stays as it is.")
        .impact(ReplayImpact::None)
        .not_replayed(KindInfo::NOT_ACCESS);
    const BOUND: CountBound = (|_| 1, "retention policies");

    fn size_bytes(&self) -> usize {
        texts([self.tenant.as_str(), self.id.as_str()])
    }
}
