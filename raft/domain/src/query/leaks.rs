//! The credentials that requests with a key have produced. Whoever stole the key may hold any of them.

use std::collections::{BTreeMap, BTreeSet};

use crate::ids::{ApiKeyId, PrincipalId, TenantId};
use crate::model::{ApiKey, Credential, Invitation};
use crate::state::State;
use crate::time::TimestampMs;

/// What a key has produced, directly or through its products, and is still valid.
pub struct Products<'s> {
    /// Successors, keys, run-as keys, and the logins of `accounts`.
    pub keys: Vec<&'s ApiKey>,
    /// The people whose password was set by one of its invitations.
    pub accounts: Vec<&'s Credential>,
    /// The others who have an open invitation from it.
    pub invited: Vec<&'s Credential>,
}

impl Products<'_> {
    pub fn owners(&self) -> BTreeSet<(TenantId, PrincipalId)> {
        let people =
            self.accounts.iter().chain(&self.invited).map(|one| (one.tenant.clone(), (&one.id).into()));
        self.keys.iter().map(|key| (key.tenant.clone(), key.principal.clone())).chain(people).collect()
    }
}

impl State {
    /// Returns [`crate::model::KeyTerms::made_with`] for a secret that a request with `used` gets. Keys that are no longer
    /// stored are left out, which bounds it.
    pub fn lineage<'s>(&self, used: impl IntoIterator<Item = &'s ApiKeyId>) -> Vec<ApiKeyId> {
        let mut found = BTreeSet::new();
        let mut open: Vec<&ApiKey> =
            used.into_iter().filter_map(|id| Some(&self.api_keys.get(id)?.value)).collect();
        while let Some(key) = open.pop() {
            if found.insert(&key.id) {
                let earlier = key.made_with().filter(|id| !found.contains(id));
                open.extend(earlier.filter_map(|id| Some(&self.api_keys.get(id)?.value)));
            }
        }
        found.into_iter().cloned().collect()
    }

    /// Leaves out what `key` produced before `since`, with all that followed from it. It also leaves out the credential
    /// `spared` and its password, with which the leak is being contained.
    pub fn products(&self, key: &ApiKeyId, since: TimestampMs, spared: Option<&ApiKeyId>) -> Products<'_> {
        let mut children: BTreeMap<&ApiKeyId, Vec<&ApiKey>> = BTreeMap::new();
        // Runs end with their root in any case.
        for child in self.api_keys.values().map(|record| &record.value).filter(|key| key.run().is_none()) {
            child.made_with().for_each(|parent| children.entry(parent).or_default().push(child));
        }
        let mut made = descendants(&children, children.get_key_value(key).map(|(id, _)| *id));
        let mut earlier: BTreeSet<&ApiKeyId> =
            made.values().filter(|one| self.produced_at(one) < since).map(|one| &one.id).collect();
        earlier.extend(descendants(&children, earlier.clone()).into_keys());
        made.retain(|id, _| !earlier.contains(id));
        let is_made = |invitation: &Option<Box<Invitation>>| {
            invitation.as_deref().is_some_and(|Invitation { made_with, created_at, .. }| {
                *created_at >= since
                    && made_with.iter().any(|id| id == key || made.contains_key(id))
                    && !made_with.iter().any(|id| earlier.contains(id))
            })
        };
        let login = spared.and_then(|id| self.api_keys.get(id)).filter(|used| used.value.login.is_some());
        let is_spared = |one: &Credential| {
            login.is_some_and(|used| {
                used.value.tenant == one.tenant && one.id == (&used.value.principal).into()
            })
        };
        let all = self.plain.credentials.values().map(|record| &record.value);
        let (accounts, mut invited): (Vec<_>, Vec<_>) =
            all.partition(|one| is_made(&one.accepted_invitation) && !is_spared(one));
        invited.retain(|one| one.is_invited(self.log_time) && is_made(&one.open_invitation));
        let keys = made.values().copied().filter(|one| self.may_be_valid(one) && Some(&one.id) != spared);
        Products { keys: keys.collect(), accounts, invited }
    }

    /// A login is as old as the invitation by which its password was set.
    fn produced_at(&self, key: &ApiKey) -> TimestampMs {
        let invitation =
            key.login.as_ref().and_then(|_| self.credential(&key.tenant, &key.principal).accepted_invitation);
        invitation.map_or(key.created_at, |one| one.created_at)
    }
}

fn descendants<'s>(
    children: &BTreeMap<&'s ApiKeyId, Vec<&'s ApiKey>>,
    of: impl IntoIterator<Item = &'s ApiKeyId>,
) -> BTreeMap<&'s ApiKeyId, &'s ApiKey> {
    let (mut open, mut found) = (Vec::from_iter(of), BTreeMap::new());
    while let Some(id) = open.pop() {
        for child in children.get(id).into_iter().flatten().copied() {
            open.extend(found.insert(&child.id, child).is_none().then_some(&child.id));
        }
    }
    found
}
