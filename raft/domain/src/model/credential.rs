//! Credentials: a user's password and second factors, and the failed attempts that lock them.

use std::collections::BTreeMap;
use std::fmt;

use crate::ids::{ApiKeyId, PrincipalId, RecordId, TenantId};
use crate::lookup::{Lookup, relist};
use crate::model::{Confidential, Counter, Issuer, KindGroup, KindInfo, Method, Principal, ReplayImpact};
use crate::records::{CountBound, Record, sum, texts};
use crate::state::State;
use crate::time::TimestampMs;
use crate::{hex, limits, secret};

#[derive(Clone, PartialEq, Eq)]
pub struct Credential {
    pub tenant: TenantId,
    /// The user.
    pub id: RecordId,
    pub secrets: Confidential,
    /// The enabled methods. Secrets of other methods are ignored.
    pub methods: Vec<String>,
    /// Keyed hashes of the user's local login names. Empty for users of an external provider, who have only second
    /// factors here.
    pub names: Vec<String>,
    /// Incremented when any field above or the invitation changes.
    pub version: u64,
    /// The keyed hash of an open invitation; empty if there is none.
    pub invitation: String,
    pub invited_at_ms: u64,
    /// Who issued the latest invitation, and so may know the password.
    pub issued_by: Option<Box<Issuer>>,
    /// Failures in a row, by the name of their counter.
    pub failures: BTreeMap<String, u32>,
    /// Log time. Units: milliseconds.
    pub locked_until: BTreeMap<String, u64>,
    /// The latest invitation, until it is accepted.
    pub open_invitation: Option<Box<Invitation>>,
    /// The one by which the password was set.
    pub accepted_invitation: Option<Box<Invitation>>,
}

/// Where the link of an invitation went.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Invitation {
    /// The person's email address at the time, as [`State::login_name`] hashes it.
    pub address: String,
    /// The link was only mailed, so whoever asked for it has not seen it.
    pub is_unseen: bool,
    /// The key or login that got the link, and those that got that one's secret.
    pub made_with: Vec<ApiKeyId>,
    pub created_at: TimestampMs,
}

impl fmt::Debug for Credential {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Credential({} of {}, version {})", self.id, self.tenant, self.version)
    }
}

impl Credential {
    pub fn has(&self, method: Method) -> bool {
        self.methods.iter().any(|name| name == method.name())
    }

    pub fn has_second_factor(&self) -> bool {
        Method::FACTORS.into_iter().any(|method| self.has(method))
    }

    pub fn is_locked(&self, counter: Counter, now: TimestampMs) -> bool {
        self.locked_until.get(counter.name()).is_some_and(|until| now.0 < *until)
    }

    pub fn is_invited(&self, now: TimestampMs) -> bool {
        !self.invitation.is_empty() && now < TimestampMs(self.invited_at_ms).plus_ms(limits::INVITATION_MS)
    }

    /// Whether the password was set under this hashed address, or an administrator's invitation went there. Otherwise
    /// somebody may have put their own in its place.
    pub fn is_confirmed(&self, address: &String) -> bool {
        let is_for = |invitation: &Invitation| invitation.address == *address;
        self.accepted_invitation.as_deref().map_or(self.names.contains(address), is_for)
            || (self.issued_by.as_ref().is_none_or(|by| by.administrator)
                && self.open_invitation.as_deref().is_some_and(is_for))
    }
}

impl State {
    /// Returns the keyed hash by which a name or an email address is found.
    pub fn login_name(&self, tenant: &TenantId, name: &str) -> String {
        let name = format!("name\n{tenant} {}", name.trim().to_lowercase());
        let hash = self.cluster.as_ref().map(|cluster| secret::mac(&cluster.key_hash_key, &name).0);
        hex::prefix(&hash.unwrap_or_default(), 16)
    }

    /// Whether the person has an open invitation that went to another email address than the record's.
    pub fn is_invited_elsewhere(&self, person: &Principal) -> bool {
        let credential = self.plain.credentials.get(&(person.tenant.clone(), (&person.id).into()));
        credential.and_then(|record| record.value.open_invitation.as_ref()).is_some_and(|sent| {
            !sent.address.is_empty() && sent.address != self.login_name(&person.tenant, &person.email)
        })
    }

    /// Returns a user's credential; an empty one if it has none.
    pub fn credential(&self, tenant: &TenantId, person: &PrincipalId) -> Credential {
        let stored = self.plain.credentials.get(&(tenant.clone(), person.into()));
        stored.map(|record| record.value.clone()).unwrap_or_else(|| Credential {
            tenant: tenant.clone(),
            id: person.into(),
            secrets: Confidential::default(),
            methods: Vec::new(),
            names: Vec::new(),
            version: 0,
            invitation: String::new(),
            invited_at_ms: 0,
            failures: BTreeMap::new(),
            locked_until: BTreeMap::new(),
            issued_by: None,
            open_invitation: None,
            accepted_invitation: None,
        })
    }
}

impl Record for Credential {
    const INFO: KindInfo = KindInfo::new("credential", "credential")
        .summary("Which passwords and second factors people have set up.")
        .listed(KindGroup::People, 60)
        .columns("methods invited_at")
        .read_only(
            "People change their own credentials. Administrators can invite, unlock or reset a person.",
        )
        .page("people")
        .impact(ReplayImpact::Everything);
    const BOUND: CountBound = (limits::subjects_per_tenant_max, "credentials in one tenant");

    /// Excludes the counters: a tenant at its storage quota must not get uncounted guesses.
    fn size_bytes(&self) -> usize {
        let ids = texts([self.tenant.as_str(), self.id.as_str(), &self.invitation]);
        let inviter = self.issued_by.as_ref().map_or(0, |inviter| inviter.size_bytes());
        let invitations = self.open_invitation.iter().chain(&self.accepted_invitation);
        let invitations = invitations.map(|one| one.address.len() + texts(&one.made_with)).sum();
        let names = texts(self.methods.iter().chain(&self.names));
        sum([ids, inviter, invitations, self.secrets.size_bytes(), names])
    }

    fn index(lookup: &mut Lookup, old: Option<&Self>, new: Option<&Self>) {
        let [old, new] = [old, new].map(|one| one.map(|one| (&one.tenant, &one.id, &*one.names)));
        relist(&mut lookup.named, old, new);
    }
}
