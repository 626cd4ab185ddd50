//! Credentials: a person's password and second factors, and the failures that lock them. `people/proof.rs` writes them.

use std::collections::BTreeMap;
use std::fmt;

use crate::apply::json::Object;
use crate::apply::records::{Kind, sum, texts};
use crate::apply::validate::{Check, invalid};
use crate::ids::{PrincipalId, RecordId, TenantId};
use crate::limits;
use crate::lookup::{Lookup, relist};
use crate::model::{Confidential, Counter, Method, Permission};
use crate::state::State;
use crate::time::TimestampMs;

#[derive(Clone, PartialEq, Eq)]
pub struct Credential {
    pub tenant: TenantId,
    /// The person.
    pub id: RecordId,
    pub secrets: Confidential,
    /// The names of the methods that count. Secrets of others are void.
    pub methods: Vec<String>,
    /// Keyed hashes of the names under which the person logs in here. None for people of a company's provider, who
    /// have second factors alone.
    pub names: Vec<String>,
    /// Moves with all of the above, and with the invitation.
    pub version: u64,
    /// The keyed hash of an open invitation; empty if there is none.
    pub invitation: String,
    pub invited_at_ms: u64,
    /// Failures in a row, by the name of their counter.
    pub failures: BTreeMap<String, u32>,
    /// Log time. Units: milliseconds.
    pub locked_until: BTreeMap<String, u64>,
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
}

impl State {
    /// Returns a person's credential; an empty one if it has none.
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
        })
    }
}

impl Kind for Credential {
    const NAME: &'static str = "credential";
    const PERMISSION: Permission = Permission::GlobalAdmin;
    const BOUND: (usize, &'static str) = (limits::PRINCIPALS_PER_TENANT_MAX, "credentials in one tenant");
    const SINCE_LEVEL: u32 = limits::FEATURE_LEVEL_PEOPLE;

    type Options = ();

    fn key(&self) -> (TenantId, RecordId) {
        (self.tenant.clone(), self.id.clone())
    }

    fn tenant(&self) -> &TenantId {
        &self.tenant
    }

    /// Without the counters: a tenant whose storage is full must not get guesses for free.
    fn size_bytes(&self) -> usize {
        let ids = texts([self.tenant.as_str(), self.id.as_str(), &self.invitation]);
        sum([ids, self.secrets.size_bytes(), texts(self.methods.iter().chain(&self.names))])
    }

    fn describe(&self, _level: u32) -> String {
        let object = Object::new().text("id", &self.id).texts("methods", &self.methods);
        object.flag("invited", !self.invitation.is_empty()).bounded()
    }

    fn check(&self, state: &State, _old: Option<&Self>, (): &()) -> Check {
        self.check_unused(state)
    }

    fn check_unused(&self, _state: &State) -> Check {
        Err(invalid(
            Self::NAME,
            "is changed by its person, or by `ctl principal invite`, `unlock` and `reset`",
        ))
    }

    fn index(lookup: &mut Lookup, old: Option<&Self>, new: Option<&Self>) {
        let [old, new] = [old, new].map(|one| one.map(|one| (&one.tenant, &one.id, &*one.names)));
        relist(&mut lookup.named, old, new);
    }
}
