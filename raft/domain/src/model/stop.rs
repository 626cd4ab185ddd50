//! Stops that no other record shows: what was revoked, and what was deleted while it was disabled. INVARIANT: P12

use crate::ids::{PrincipalId, RecordId, RoleId, TenantId};
use crate::model::{AnyRecord, Grant, KindGroup, KindInfo, Principal, ReplayImpact};
use crate::records::{CountBound, Record, sum, texts};
use crate::state::State;
use crate::time::TimestampMs;

/// Keeps a login, a directory or a file from undoing a decision. Only `apply` writes it. Feature level 37.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Stop {
    pub tenant: TenantId,
    /// `KIND/NAME` of a disabled record, or `grant/PRINCIPAL/ROLE`.
    pub id: RecordId,
    pub created_at: TimestampMs,
    /// `TENANT/PRINCIPAL`.
    pub created_by: String,
    /// Who was disabled, or lost the role.
    pub principal: Option<PrincipalId>,
    pub role: Option<RoleId>,
    /// Whether an identity provider gave that role. Otherwise only files are kept from granting it.
    pub from_provider: bool,
    /// Whether the record as a whole was disabled.
    pub disabled: bool,
    /// The tools of an upstream that were disabled.
    pub tools: Vec<String>,
    /// The accounts that the person had at identity providers.
    pub links: Vec<RecordId>,
    /// That person's record, for its encrypted address.
    pub person: Option<Principal>,
}

impl Stop {
    pub fn id_of(kind: &str, name: &str) -> RecordId {
        RecordId::new(format!("{kind}/{name}")).unwrap_or_else(|_| RecordId::under(&kind, name))
    }

    pub fn id_of_role(principal: &PrincipalId, role: &RoleId) -> RecordId {
        Self::id_of(Grant::NAME, &format!("{principal}/{role}"))
    }

    /// Says how an administrator lifts it.
    pub fn remedy(&self) -> String {
        format!("an administrator can allow it with `ctl delete stop {} --tenant {}`", self.id, self.tenant)
    }
}

impl AnyRecord {
    /// Returns `None` for a kind that cannot be disabled.
    pub fn is_enabled(&self) -> Option<bool> {
        match self {
            Self::Principal(one) => Some(one.enabled),
            Self::Upstream(one) => Some(one.enabled),
            Self::Provider(one) => Some(one.enabled),
            Self::Webhook(one) => Some(one.enabled),
            Self::Sink(one) => Some(one.enabled),
            Self::Alert(one) => Some(one.enabled),
            Self::Schedule(one) => Some(one.enabled),
            _ => None,
        }
    }
}

impl State {
    pub fn stop(&self, tenant: &TenantId, id: RecordId) -> Option<&Stop> {
        self.plain.stops.get(&(tenant.clone(), id)).map(|record| &record.value)
    }

    /// Returns the stop that keeps a file or an identity provider from creating the grant, whatever its id.
    pub fn stop_of_grant(&self, grant: &Grant) -> Option<&Stop> {
        let stop = self.stop(&grant.tenant, Stop::id_of_role(&grant.principal, &grant.role));
        stop.filter(|stop| stop.from_provider || !grant.is_from_group())
    }

    /// Returns the stops of the tenant's disabled principals whose records are deleted, or kept only for their history.
    pub fn stopped_principals<'s>(&'s self, tenant: &'s TenantId) -> impl Iterator<Item = &'s Stop> {
        let rest = self.plain.stops.range((tenant.clone(), Stop::id_of(Principal::NAME, ""))..);
        let stops = rest.map(|(_, record)| &record.value);
        stops.take_while(move |stop| stop.tenant == *tenant && stop.id.as_str().starts_with(Principal::NAME))
    }

    /// Returns the stop of the deleted or deprovisioned person who had the email address. `address_of` decrypts one.
    pub fn stop_of_address<'s>(
        &'s self,
        tenant: &'s TenantId,
        address: &str,
        address_of: impl Fn(&Principal) -> Option<String>,
    ) -> Option<&'s Stop> {
        let had_it = |stop: &&Stop| {
            // The address of a record that still exists can be removed, which frees it.
            let stored = stop.principal.clone().and_then(|id| self.principals.get(&(tenant.clone(), id)));
            let person = stored.map(|record| &record.value).or(stop.person.as_ref());
            person.and_then(&address_of).is_some_and(|own| own.eq_ignore_ascii_case(address))
        };
        self.stopped_principals(tenant).filter(|_| !address.is_empty()).find(had_it)
    }
}

impl Record for Stop {
    const INFO: KindInfo = KindInfo::new("stop", "stop")
        .summary("Revoked roles and disabled records that no login, directory or file brings back.")
        .listed(KindGroup::Access, 175)
        .columns("principal role created_at created_by")
        .read_only("Revoking a role or deleting a disabled record leaves a stop. Deleting the stop lifts it.")
        .on_delete("The next login, SCIM update or file can then give this access again.")
        .impact(ReplayImpact::None)
        .not_replayed(KindInfo::NOT_ACCESS);
    /// Each replaces a deleted record, and no bound may keep a revocation from lasting.
    const BOUND: CountBound = (|_| usize::MAX, "stops in one tenant");

    fn size_bytes(&self) -> usize {
        sum([
            texts([self.tenant.as_str(), self.id.as_str(), &self.created_by]),
            texts(&self.principal),
            texts(&self.role),
            texts(&self.tools),
            texts(&self.links),
            self.person.as_ref().map_or(0, Principal::size_bytes),
        ])
    }
}
