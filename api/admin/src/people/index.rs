//! Finds persons by email address. Addresses are encrypted in the state, so each node keeps an index of their digests
//! in
//! memory, and decrypts only the records that have changed.

use std::collections::BTreeMap;

use imbl::OrdMap;
use only1mcp_cluster::{Opened, PersonalPort};
use only1mcp_domain::hash::Sha3;
use only1mcp_domain::hex;
use only1mcp_domain::ids::{PrincipalId, TenantId};
use only1mcp_domain::model::{Principal, PrincipalKind, SlotPart};
use only1mcp_domain::state::{State, Versioned};
use only1mcp_domain::time::TimestampMs;
use parking_lot::Mutex;

use crate::ports::ClientIdentity;

/// Begins the id of a person who was created under a email address.
const ID_PREFIX: &str = "person-";

type AddressDigest = [u8; 32];

pub(crate) struct MailIndex {
    /// Never stored, so that no id can be traced back to an address later.
    salt: [u8; 32],
    tenants: Mutex<BTreeMap<TenantId, TenantIndex>>,
}

#[derive(Default)]
struct TenantIndex {
    /// The source of the index; `None` while a record cannot be decrypted.
    source: Option<OrdMap<(TenantId, PrincipalId), Versioned<Principal>>>,
    /// With the revision of the record.
    by_id: BTreeMap<PrincipalId, (u64, AddressDigest)>,
    by_address: BTreeMap<AddressDigest, Vec<PrincipalId>>,
}

impl MailIndex {
    pub(crate) fn new(salt: [u8; 32]) -> Self {
        Self { salt, tenants: Mutex::default() }
    }

    fn digest(&self, tenant: &TenantId, address: &str) -> AddressDigest {
        let mut hasher = Sha3::default();
        hasher.update(self.salt);
        hasher.update(format!("{tenant} {}", address.to_lowercase()));
        hasher.finish().0
    }

    /// Returns the persons who have this address, in any case.
    pub(crate) fn find(
        &self,
        personal: &dyn PersonalPort,
        state: &State,
        tenant: &TenantId,
        address: &str,
    ) -> Vec<PrincipalId> {
        if !address.contains('@') || !state.tenants.contains_key(tenant) {
            return Vec::new();
        }
        let mut tenants = self.tenants.lock();
        let index = tenants.entry(tenant.clone()).or_default();
        if !index.source.as_ref().is_some_and(|source| source.ptr_eq(&state.principals)) {
            *index = self.rebuild(personal, state, tenant, index);
        }
        index.by_address.get(&self.digest(tenant, address)).cloned().unwrap_or_default()
    }

    fn rebuild(
        &self,
        personal: &dyn PersonalPort,
        state: &State,
        tenant: &TenantId,
        old: &TenantIndex,
    ) -> TenantIndex {
        let mut index = TenantIndex { source: Some(state.principals.clone()), ..TenantIndex::default() };
        for person in state.principals_of(tenant).filter(|one| one.kind == PrincipalKind::Person) {
            let revision = state
                .principals
                .get(&(tenant.clone(), person.id.clone()))
                .map_or(0, |record| record.revision);
            let known =
                old.by_id.get(&person.id).filter(|(known, _)| *known == revision).map(|(_, digest)| *digest);
            let Some(digest) =
                known.or_else(|| Some(self.digest(tenant, &address_of(personal, state, person)?)))
            else {
                index.source = None;
                continue;
            };
            index.by_id.insert(person.id.clone(), (revision, digest));
            index.by_address.entry(digest).or_default().push(person.id.clone());
        }
        index
    }

    /// Returns the principal that a certificate or a proxy names: by its id, or by the address that it was created under.
    /// Other persons do not count here, because their identity provider decides on their address.
    pub(crate) fn authenticated(
        &self,
        personal: &dyn PersonalPort,
        state: &State,
        tenant: &TenantId,
        name: &PrincipalId,
    ) -> Option<PrincipalId> {
        if state.principals.contains_key(&(tenant.clone(), name.clone())) {
            return Some(name.clone());
        }
        let mut found = self.find(personal, state, tenant, name.as_str());
        found.retain(|id| id.as_str().starts_with(ID_PREFIX));
        found.pop().filter(|_| found.is_empty())
    }

    /// Returns the holder of a certificate, unless it may have been issued to an earlier holder of the id or address.
    pub(crate) fn certified(
        &self,
        personal: &dyn PersonalPort,
        state: &State,
        ClientIdentity { tenant, principal: name, .. }: &ClientIdentity,
        issued_at: TimestampMs,
    ) -> Option<PrincipalId> {
        let id = self.authenticated(personal, state, tenant, name)?;
        if [&id, name].into_iter().any(|id| state.vacated_at(tenant, id).is_some_and(|at| issued_at <= at)) {
            return None;
        }
        let created_at = state.principals.get(&(tenant.clone(), id.clone()))?.value.created_at;
        if !name.as_str().contains('@') || created_at <= issued_at {
            return Some(id);
        }
        // The addresses of deleted people are not kept, so anybody who left in between may have had this one.
        let has_predecessor = state
            .subjects
            .range((tenant.clone(), PrincipalId::new(format!("{ID_PREFIX}0")).ok()?)..)
            .take_while(|((of, id), _)| of == tenant && id.as_str().starts_with(ID_PREFIX))
            .filter_map(|(_, subject)| subject.vacated_at.or(subject.erased.map(|erased| erased.at)))
            .any(|left_at| (issued_at..=created_at).contains(&left_at));
        (!has_predecessor).then_some(id)
    }

    /// Returns an unused id for a new person. On one node, a dry run and the write after it get the same one.
    pub(super) fn new_id(&self, state: &State, tenant: &TenantId, address: &str) -> Option<PrincipalId> {
        let candidate = |attempt: u32| {
            let digest = self.digest(tenant, &format!("{attempt} {address}"));
            PrincipalId::new(format!("{ID_PREFIX}{}", hex::encode(digest.get(..6)?))).ok()
        };
        (0..u32::MAX).filter_map(candidate).find(|id| {
            let key = (tenant.clone(), id.clone());
            !state.principals.contains_key(&key) && !state.subjects.contains_key(&key)
        })
    }
}

/// Returns the address, which may be empty; `None` if this node cannot decrypt it at the moment.
fn address_of(personal: &dyn PersonalPort, state: &State, person: &Principal) -> Option<String> {
    let Some(sealed) = &person.personal else { return Some(person.email.clone()) };
    match personal.open(state, SlotPart::After, &sealed.slot) {
        Opened::Open { fields, .. } => Some(
            fields
                .into_iter()
                .find(|(name, _)| name == "email")
                .map(|(_, address)| address)
                .unwrap_or_default(),
        ),
        Opened::Erased => Some(String::new()),
        Opened::Elsewhere(_) | Opened::Sealed => None,
    }
}
