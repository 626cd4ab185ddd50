//! Finds the record of a person whom a provider names, and describes the person as the provider does.

use only1mcp_domain::ids::{PrincipalId, RecordId, TenantId};
use only1mcp_domain::model::{Principal, PrincipalKind, Protocol, Provider};
use only1mcp_domain::time::TimestampMs;
use only1mcp_domain::{State, hex, limits, secret};
use only1mcp_identity::{Person, mapped_attributes};

use crate::auth_request::random;
use crate::store::LoginStore;

/// A keyed hash that stays the same when the cluster is restored.
pub(crate) fn hash(state: &State, text: &str) -> [u8; 32] {
    state.cluster.as_ref().map(|cluster| secret::mac(&cluster.key_hash_key, text).0).unwrap_or_default()
}

/// Identifies a person's account at a provider. Issuer and subject are permanent, whereas names and email addresses
/// can be reassigned.
pub(crate) fn link(state: &State, provider: &Provider, subject: &str) -> Option<RecordId> {
    let account = hash(state, &format!("{} {} {subject}", provider.tenant, provider.realm()));
    RecordId::new(hex::prefix(&account, 20)).ok()
}

/// The person who has logged in at the provider as `subject`.
pub(crate) fn linked<'s>(state: &'s State, provider: &Provider, subject: &str) -> Option<&'s PrincipalId> {
    state.linked_person(&provider.tenant, &link(state, provider, subject)?)
}

/// Whether the person's token was issued before the sessions of its `owner` were ended. One without a time of issue is
/// taken to be as old as a login can be.
pub(crate) fn has_token_ended(
    state: &State,
    provider: &Provider,
    person: &Person,
    owner: &PrincipalId,
) -> bool {
    let oldest = || TimestampMs(state.log_time.0.saturating_sub(state.session_ms(provider)));
    state.has_session_ended(&provider.tenant, owner, person.issued_at.unwrap_or_else(oldest))
}

/// The attributes by which SCIM users are found.
pub(crate) const SCIM_NAMES: [&str; 2] = ["userName", "externalId"];

pub(crate) fn scim_name(state: &State, provider: &Provider, attribute: &str, name: &str) -> String {
    let name = format!("scim\n{} {} {attribute} {}", provider.tenant, provider.id, name.to_lowercase());
    hex::prefix(&hash(state, &name), 16)
}

/// The people whom the provider has provisioned under this name, including deleted ones.
pub(crate) fn scim_named(
    state: &State,
    provider: &Provider,
    attribute: &str,
    name: &str,
) -> Vec<PrincipalId> {
    state.lookup.named(&provider.tenant, &scim_name(state, provider, attribute, name))
}

impl LoginStore {
    pub(crate) fn person(&self, state: &State, tenant: &TenantId, id: &PrincipalId) -> Option<Principal> {
        self.port.open_person(state, &state.principals.get(&(tenant.clone(), id.clone()))?.value)
    }
}

/// Returns the SCIM users who have one of the person's identifiers, or their address.
pub(crate) fn scim_matches(state: &State, provider: &Provider, person: &Person) -> Vec<PrincipalId> {
    let by_alias = person.aliases.iter().flat_map(|alias| SCIM_NAMES.map(|attribute| (attribute, alias)));
    let address = person.email.iter().filter(|address| is_trusted(provider, address));
    let by_mail = address.flat_map(|address| [("userName", address), ("email", address)]);
    by_alias
        .chain(by_mail)
        .flat_map(|(attribute, name)| scim_named(state, provider, attribute, name))
        .collect()
}

/// Returns the record that the provider has made for the person by SCIM, unless somebody has logged in as that.
pub(crate) fn provisioned(state: &State, provider: &Provider, person: &Person) -> Option<PrincipalId> {
    let provisioned = scim_matches(state, provider, person).into_iter();
    let is_deleted = |id: &PrincipalId| state.is_deleted_by(provider, id);
    provisioned.filter(|id| state.is_provisioned_by(provider, id)).min_by_key(is_deleted)
}

/// Whether the provider is trusted for the domain of this email address.
pub(crate) fn is_trusted(provider: &Provider, address: &str) -> bool {
    let domain = address.rsplit_once('@').map(|(_, domain)| domain);
    provider
        .mail_domains
        .iter()
        .any(|trusted| domain.is_some_and(|domain| domain.eq_ignore_ascii_case(trusted)))
}

/// Whether the provider's subjects may also appear as SCIM names.
pub(crate) fn has_own_subjects(provider: &Provider) -> bool {
    provider.protocol() != Protocol::OAuth && !provider.is_github()
}

/// The id contains no personal data, because it stays in the audit trail after erasure. It is random, because the id of
/// an erased person is never reused.
pub(crate) fn new_person(provider: &Provider, now: TimestampMs) -> Option<Principal> {
    let number = hex::encode(&random::<5>()?);
    Some(Principal {
        tenant: provider.tenant.clone(),
        id: PrincipalId::new(format!("{}-{number}", provider.id))
            .or_else(|_| PrincipalId::new(number))
            .ok()?,
        kind: PrincipalKind::Person,
        display_name: String::new(),
        email: String::new(),
        personal: None,
        projects: Vec::new(),
        attributes: Default::default(),
        enabled: true,
        created_at: now,
        updated_at: now,
    })
}

/// Returns the record updated with the name, email address and attributes from the provider.
pub(crate) fn described(mut record: Principal, provider: &Provider, person: &Person) -> Principal {
    let shorten = |text: &str| -> String {
        let mut text: String = text.chars().filter(|c| !c.is_control()).collect();
        text.truncate(text.floor_char_boundary(limits::LABEL_BYTES_MAX));
        text
    };
    if !person.name.is_empty() {
        record.display_name = shorten(&person.name);
    }
    if let Some(address) = &person.email {
        record.email = shorten(address);
    }
    for (name, _) in mapped_attributes(provider) {
        match person.attributes.get(name) {
            Some(value) => drop(record.attributes.insert(name.clone(), shorten(value))),
            // With SCIM there are two sources, and each may have only some attributes.
            None if provider.scim_principal.is_empty() => drop(record.attributes.remove(name)),
            None => {}
        }
    }
    record
}
