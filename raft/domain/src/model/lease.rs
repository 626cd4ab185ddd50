//! Leases: what an identity provider gave a person counts only while the provider keeps confirming the person.
//!
//! A lapse deletes nothing. The grants stay, so denies, masks and budgets still apply, and a login revives the same keys.

use crate::ids::{PrincipalId, ProjectId, RecordId, TenantId};
use crate::limits;
use crate::lookup::{self, Lookup, set_member};
use crate::model::{ApiKey, Confidential, Grant, JobId, KindGroup, KindInfo, Provider, ReplayImpact, named};
use crate::query::holdings::grants;
use crate::records::{CountBound, Record, sum, texts};
use crate::state::{State, Versioned};
use crate::time::TimestampMs;

named! {
    LeaseStatus {
        Active = "active",
        /// It lapses soon.
        Ending = "ending",
        /// The roles and projects of the person's logins at the provider do not count.
        Lapsed = "lapsed",
        /// The provider has refused the person, so none of their credentials works.
        Suspended = "suspended",
    }
}

named! {
    LeaseStep {
        /// A node is about to use the refresh token, which may be single-use.
        Claimed = "claim",
        Confirmed = "confirm",
        /// The provider gave no usable answer, or cannot be asked. The next two steps imply that.
        Missed = "miss",
        Warned = "warn",
        Lapsed = "lapse",
        /// The refresh token has stopped working, for a reason that says nothing about the person.
        TokenLost = "lose_token",
        Refused = "suspend",
    }
}

/// One person's standing at one provider. Times are log time.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Lease {
    pub tenant: TenantId,
    pub id: RecordId,
    pub principal: PrincipalId,
    pub provider: RecordId,
    pub status: LeaseStatus,
    /// The refresh token, or the name in a directory. Empty if nobody can be asked.
    pub secrets: Confidential,
    pub logged_in_at_ms: u64,
    /// The time of the latest login or step.
    pub checked_at_ms: u64,
    /// When it lapses unless it is confirmed.
    pub ends_at_ms: u64,
    /// The log index of a claim whose result is outstanding, or 0.
    pub claim: u64,
    /// Whether the latest attempt to ask has failed.
    pub is_failing: bool,
    /// The projects that lapsed with it.
    pub projects: Vec<ProjectId>,
    /// Whether the person was disabled since the provider last confirmed them.
    pub was_disabled: bool,
}

/// One step in the check of a lease.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct LeaseUpdate {
    pub tenant: TenantId,
    pub provider: RecordId,
    pub principal: PrincipalId,
    /// The log index of the proposer's claim, or else the revision that it has seen.
    pub fence: u64,
    pub step: LeaseStep,
    /// The person's groups, if the provider has confirmed them.
    pub groups: Vec<String>,
    /// Replaces [`Lease::secrets`].
    pub secrets: Option<Confidential>,
}

impl Lease {
    /// Returns a lease that has its full period from `now`, and no means of asking the provider.
    pub fn new(provider: &Provider, principal: &PrincipalId, now: TimestampMs) -> Self {
        Self {
            tenant: provider.tenant.clone(),
            id: RecordId::under(&provider.id, principal.as_str()),
            principal: principal.clone(),
            provider: provider.id.clone(),
            status: LeaseStatus::Active,
            secrets: Confidential::default(),
            logged_in_at_ms: now.0,
            checked_at_ms: now.0,
            ends_at_ms: now.plus_ms(limits::LEASE_UNCHECKED_MS).0,
            claim: 0,
            is_failing: false,
            projects: Vec::new(),
            was_disabled: false,
        }
    }

    pub fn can_ask(&self) -> bool {
        self.secrets.size_bytes() > 0
    }

    pub fn has_lapsed(&self) -> bool {
        matches!(self.status, LeaseStatus::Lapsed | LeaseStatus::Suspended)
    }

    pub fn is_claimed(&self, now: TimestampMs) -> bool {
        self.claim != 0 && now.0 < self.checked_at_ms.saturating_add(limits::LEASE_CLAIM_MS)
    }

    /// Whether a login at its provider gave the grant. Policy history does not keep who did.
    pub fn covers(&self, grant: &Grant) -> bool {
        let by = &grant.created_by;
        grant.is_from_group()
            && grant.id.as_str().starts_with("login-")
            && (by.is_empty() || by.strip_prefix("provider ") == Some(self.provider.as_str()))
    }

    /// Where nobody can be asked, a login keeps its roles for the lifetime that the tenant has chosen.
    pub fn spares(&self, key: Option<&ApiKey>) -> bool {
        let login = key.and_then(|key| key.login.as_deref());
        !self.can_ask() && login.is_some_and(|login| login.provider == self.provider)
    }

    /// Returns the step that follows if the provider gives no answer at `now`.
    pub fn step_without_answer(&self, now: TimestampMs) -> LeaseStep {
        let lead_ms = if self.can_ask() { limits::LEASE_OUTAGE_MS / 2 } else { limits::LEASE_WARNING_MS };
        match self.status {
            LeaseStatus::Active | LeaseStatus::Ending if now.0 >= self.ends_at_ms => LeaseStep::Lapsed,
            LeaseStatus::Active if now.plus_ms(lead_ms).0 >= self.ends_at_ms => LeaseStep::Warned,
            _ => LeaseStep::Missed,
        }
    }

    fn is_old(&self, now: TimestampMs) -> bool {
        now.0 >= self.checked_at_ms.saturating_add(limits::LEASE_CHECK_MS)
    }

    /// Whether it is time to ask the provider.
    pub fn is_check_due(&self, now: TimestampMs) -> bool {
        self.is_old(now) || self.is_failing || self.claim != 0
    }

    /// Whether it is time for the warning or the lapse. The last administrator's lease outlasts its end, and is tried again.
    pub fn is_ending_due(&self, now: TimestampMs) -> bool {
        self.step_without_answer(now) != LeaseStep::Missed
            && (self.checked_at_ms < self.ends_at_ms || self.is_old(now))
    }
}

impl Provider {
    pub fn lease_job(&self) -> JobId {
        JobId::Provider { tenant: self.tenant.clone(), provider: self.id.clone() }
    }
}

impl State {
    pub fn lease(&self, provider: &Provider, person: &PrincipalId) -> Option<&Versioned<Lease>> {
        self.plain.leases.get(&(provider.tenant.clone(), RecordId::under(&provider.id, person.as_str())))
    }

    pub fn leases_of<'s>(
        &'s self,
        tenant: &'s TenantId,
        person: &'s PrincipalId,
    ) -> impl Iterator<Item = &'s Lease> {
        let ids = lookup::of(&self.lookup.leases_of, tenant, person);
        ids.filter_map(|id| Some(&self.plain.leases.get(&(tenant.clone(), id.clone()))?.value))
    }

    /// Whether a provider has refused the person since their last login.
    pub fn is_suspended(&self, tenant: &TenantId, person: &PrincipalId) -> bool {
        self.leases_of(tenant, person).any(|lease| lease.status == LeaseStatus::Suspended)
    }

    /// Whether a lapse keeps the grant from counting for requests with `key`.
    pub fn has_lapsed(&self, grant: &Grant, key: Option<&ApiKey>) -> bool {
        self.leases_of(&grant.tenant, &grant.principal)
            .any(|lease| lease.has_lapsed() && lease.covers(grant) && !lease.spares(key))
    }

    /// Whether SCIM reports the person as active. That report stands until the next one.
    pub fn is_active_by_scim(&self, provider: &Provider, person: &PrincipalId) -> bool {
        !provider.scim_principal.is_empty()
            && self.scim_user(provider, person).is_some_and(|user| user.value.active)
            && !self.is_match_unconfirmed(provider, person)
    }

    /// Whether a lapse takes a role or project from the person's keys, and they have such a key.
    pub fn is_relied_on(&self, lease: &Lease) -> bool {
        let (Lease { tenant, principal, .. }, now) = (lease, self.log_time);
        let (leased, others): (Vec<_>, Vec<_>) =
            grants(self, tenant, principal, now).partition(|grant| lease.covers(grant));
        let has_role = leased.iter().any(|grant| others.iter().all(|other| other.role != grant.role));
        let provider = self.login_providers(tenant).find(|provider| provider.id == lease.provider);
        let provider = provider.filter(|provider| !self.is_active_by_scim(provider, principal));
        let record = self.principals.get(&(tenant.clone(), principal.clone()));
        let has_project = provider.zip(record).is_some_and(|(provider, record)| {
            record.value.projects.iter().any(|project| provider.maps_project(project.as_str()))
        });
        (has_role || has_project)
            && self.keys_of(tenant, principal).any(|key| key.login.is_none() && key.check(now).is_ok())
    }

    /// Returns by when the person must log in for their keys to keep working. That may be in the past.
    pub fn login_deadline(&self, tenant: &TenantId, person: &PrincipalId) -> Option<TimestampMs> {
        let due = self.leases_of(tenant, person).filter(|lease| match lease.status {
            LeaseStatus::Suspended => true,
            LeaseStatus::Active => !lease.can_ask() && self.is_relied_on(lease),
            LeaseStatus::Ending | LeaseStatus::Lapsed => self.is_relied_on(lease),
        });
        due.map(|lease| TimestampMs(lease.ends_at_ms)).min()
    }
}

impl Record for Lease {
    const INFO: KindInfo = KindInfo::new("lease", "lease")
        .summary("Until when people keep what an identity provider gave them.")
        .listed(KindGroup::People, 55)
        .columns("principal provider state ends_at")
        .read_only("Logins and the identity provider renew a lease.")
        .on_delete("The person loses the provider's roles and projects until they log in, and is no longer suspended.")
        .impact(ReplayImpact::Everything);
    const BOUND: CountBound = (limits::links_per_tenant_max, "leases in one tenant");

    fn size_bytes(&self) -> usize {
        let ids =
            texts([self.tenant.as_str(), self.id.as_str(), self.principal.as_str(), self.provider.as_str()]);
        sum([ids, self.secrets.size_bytes(), texts(&self.projects)])
    }

    fn index(lookup: &mut Lookup, old: Option<&Self>, new: Option<&Self>) {
        for (lease, is_stored) in [(old, false), (new, true)] {
            let Some(lease) = lease else { continue };
            let member = (lease.tenant.clone(), lease.principal.clone(), lease.id.clone());
            set_member(&mut lookup.leases_of, member, is_stored);
        }
    }
}
