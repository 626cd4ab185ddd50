//! The users and groups of one provider, read from the state and changed through the log.

use std::collections::BTreeSet;
use std::sync::Arc;

use futures_util::future::BoxFuture;
use only1mcp_domain::command::Command;
use only1mcp_domain::ids::{PrincipalId, RecordId};
use only1mcp_domain::model::{ApiKey, Confidential, Principal, Provider, Provision, Provisioned};
use only1mcp_domain::outcome::Rejection;
use only1mcp_domain::{State, hex, limits};
use only1mcp_identity::{Person, mapped_attributes};
use only1mcp_scim::{Group, Stamp, Store, StoreError, User};

use crate::auth_request::random;
use crate::http_request::HttpRequest;
use crate::people::{self, SCIM_NAMES, scim_name, scim_named};
use crate::port::ProposalError;
use crate::store::LoginStore;

pub(super) struct ScimStore<'c> {
    pub(super) store: &'c LoginStore,
    pub(super) provider: Provider,
    pub(super) key: ApiKey,
    pub(super) request: HttpRequest,
}

fn sealed() -> StoreError {
    StoreError::Unavailable("this node cannot read or write the tenant's personal data".to_owned())
}

impl ScimStore<'_> {
    fn state(&self) -> Arc<State> {
        self.store.port.state().0
    }

    async fn propose(&self, id: &str, revision: u64, what: Provisioned) -> Result<(), StoreError> {
        let Self { store, provider, key, request } = self;
        let id = RecordId::new(id).map_err(|_| StoreError::NotFound)?;
        let update =
            Provision { tenant: provider.tenant.clone(), provider: provider.id.clone(), id, revision, what };
        let why = match store
            .port
            .propose(store.entry_by(key, request, Command::Provision(Box::new(update))))
            .await
        {
            Ok(_) => return Ok(()),
            Err(ProposalError::Unavailable(why)) => return Err(StoreError::Unavailable(why)),
            Err(ProposalError::Rejected(why)) => why,
        };
        Err(match why {
            Rejection::RevisionMismatch { .. } => {
                store.port.catch_up().await;
                StoreError::Changed
            }
            Rejection::AlreadyExists { .. } => StoreError::Taken(why.to_string()),
            Rejection::NotFound { .. } => StoreError::NotFound,
            Rejection::Forbidden { .. } => StoreError::Forbidden(why.to_string()),
            _ => StoreError::Invalid(why.to_string()),
        })
    }

    /// Leaves out ids that are no users: directories keep sending those of deleted users and of nested groups.
    async fn users_among(&self, ids: Vec<&String>) -> Result<Vec<PrincipalId>, StoreError> {
        let find = || -> Vec<PrincipalId> {
            let state = self.state();
            let is_user = |id: &PrincipalId| {
                state.scim_user(&self.provider, id).is_some_and(|user| !user.value.deleted)
            };
            ids.iter().filter_map(|id| PrincipalId::new(id).ok()).filter(is_user).collect()
        };
        let found = find();
        if found.len() == ids.len() {
            return Ok(found);
        }
        // Another node may have created one a moment ago.
        if !self.store.port.catch_up().await {
            return Err(StoreError::Unavailable("no majority of the cluster answers".to_owned()));
        }
        Ok(find())
    }

    /// Returns the ids that links have if the user's names are subjects of logins.
    fn links_named(&self, state: &State, user: &User) -> Vec<RecordId> {
        let provider = &self.provider;
        let subjects =
            [user.external_id(), user.user_name()].into_iter().filter(|_| people::has_own_subjects(provider));
        subjects.filter_map(|subject| people::link(state, provider, subject)).collect()
    }

    /// Returns the record that a new user has already: it has logged in, or was given roles under its mail address.
    /// A deleted user never returns, because any of its names may now be somebody else's.
    fn known(&self, state: &State, user: &User) -> Option<PrincipalId> {
        let (provider, address) = (&self.provider, user.email());
        let is_free =
            |id: &PrincipalId| !state.plain.scim_users.contains_key(&(provider.tenant.clone(), id.into()));
        let is_present = |id: &PrincipalId| {
            let record = state.principals.get(&(provider.tenant.clone(), id.clone()));
            // As at a first login, every provider at which the person has an account must be trusted for the address.
            let mut accounts = state.accounts_of(&provider.tenant, id);
            (state.has_logged_in_at(provider, id) || accounts.all(|(at, _)| people::is_trusted(at, address)))
                && record.is_some_and(|one| one.value.enabled)
        };
        let links = self.links_named(state, user);
        let mut came = links.iter().filter_map(|link| state.linked_person(&provider.tenant, link).cloned());
        let may_be = |id: &PrincipalId| {
            people::is_trusted(provider, address)
                && is_free(id)
                && (state.can_be_adopted(&provider.tenant, id) || is_present(id))
        };
        came.find(is_free).or_else(|| {
            self.store.holders(state, provider, address).into_iter().map(|one| one.id).find(may_be)
        })
    }

    /// Refuses a new person beside one whom no directory manages. Its own users are the directory's business.
    fn check_address_is_free(&self, state: &State, address: &str) -> Result<(), StoreError> {
        let Provider { tenant, id: provider, .. } = &self.provider;
        self.store.check_not_stopped(state, &self.provider, address).map_err(StoreError::Taken)?;
        let mut holders = self.store.holders(state, &self.provider, address).into_iter();
        let is_unmanaged =
            |one: &Principal| !state.plain.scim_users.contains_key(&(tenant.clone(), (&one.id).into()));
        let Some(Principal { id, .. }) = holders.find(is_unmanaged) else { return Ok(()) };
        Err(StoreError::Taken(format!(
            "the address belongs to {id}. To provision that person, enable them and add the domain to the mail_domains \
             of provider {provider}. Otherwise remove their address"
        )))
    }

    /// The person's record, as the user describes it.
    fn record(&self, user: &User) -> Result<Principal, StoreError> {
        let (provider, (state, now)) = (&self.provider, self.store.port.state());
        let record = match PrincipalId::new(&user.id).ok().or_else(|| self.known(&state, user)) {
            Some(id) => self.store.person(&state, &provider.tenant, &id),
            None => {
                self.check_address_is_free(&state, user.email())?;
                people::new_person(provider, now)
            }
        };
        let mut record = record.ok_or_else(sealed)?;
        // What SCIM set before is replaced as a whole. Everything else may come from a login.
        if let Some(before) = self.user(&user.id)?.map(|before| self.profile(&before)) {
            record.attributes.retain(|name, _| !before.attributes.contains_key(name));
            if before.email.as_ref() == Some(&record.email) {
                record.email.clear();
            }
            if before.name == record.display_name {
                record.display_name.clear();
            }
        }
        Ok(Principal {
            enabled: user.is_active(),
            updated_at: now,
            ..people::described(record, provider, &self.profile(user))
        })
    }

    fn profile(&self, user: &User) -> Person {
        let attribute = |(ours, theirs): (&String, &String)| {
            Some((ours.clone(), user.text(theirs).or(user.text(ours))?.to_owned()))
        };
        Person {
            name: user.display_name(),
            email: Some(user.email().to_owned()).filter(|address| !address.is_empty()),
            attributes: mapped_attributes(&self.provider).filter_map(attribute).collect(),
            ..Person::default()
        }
    }
}

impl Store for ScimStore<'_> {
    fn user_ids(&self) -> Vec<String> {
        self.state()
            .scim_users(&self.provider)
            .filter(|user| !user.deleted)
            .map(|user| user.id.to_string())
            .collect()
    }

    fn user(&self, id: &str) -> Result<Option<User>, StoreError> {
        let (provider, state) = (&self.provider, self.state());
        let found = PrincipalId::new(id).ok().and_then(|id| {
            let user = state.scim_user(provider, &id).filter(|user| !user.value.deleted)?;
            Some((user, &state.principals.get(&(provider.tenant.clone(), id))?.value))
        });
        let Some((user, person)) = found else { return Ok(None) };
        let profile = self.store.port.open(&state, &user.value.profile).ok_or_else(sealed)?;
        let named = |id: &String| Some((id.clone(), state.scim_group(provider, id)?.value.name.clone()));
        Ok(Some(User {
            id: id.to_owned(),
            stamp: Stamp {
                revision: user.revision,
                created_ms: person.created_at.0,
                modified_ms: person.updated_at.0,
            },
            // After a restore without its key nothing is left of it, and it must still be possible to deactivate it.
            document: serde_json::from_str(&profile).unwrap_or_else(|_| {
                [("userName".to_owned(), id.into()), ("active".to_owned(), user.value.active.into())]
                    .into_iter()
                    .collect()
            }),
            groups: user.value.groups.iter().filter_map(named).collect(),
            deactivated: !user.value.active,
        }))
    }

    fn users_named(&self, name: &str) -> Vec<String> {
        let state = self.state();
        let found: BTreeSet<PrincipalId> = SCIM_NAMES
            .iter()
            .flat_map(|attribute| scim_named(&state, &self.provider, attribute, name))
            .collect();
        let exists =
            |id: &&PrincipalId| state.scim_user(&self.provider, id).is_some_and(|user| !user.value.deleted);
        found.iter().filter(exists).map(ToString::to_string).collect()
    }

    fn group_ids(&self) -> Vec<String> {
        self.state().scim_groups(&self.provider).map(|group| group.id.to_string()).collect()
    }

    fn group(&self, id: &str) -> Option<Group> {
        let state = self.state();
        let (revision, group) =
            state.scim_group(&self.provider, id).map(|found| (found.revision, &found.value))?;
        Some(Group {
            id: id.to_owned(),
            stamp: Stamp { revision, created_ms: group.created_at_ms, modified_ms: group.updated_at_ms },
            name: group.name.clone(),
            external_id: group.external_id.clone(),
            members: state.lookup.members(&group.tenant, &group.id).iter().map(ToString::to_string).collect(),
        })
    }

    fn put_user(&self, user: User) -> BoxFuture<'_, Result<String, StoreError>> {
        Box::pin(async move {
            let (person, state) = (Box::new(self.record(&user)?), self.state());
            let names =
                [("userName", user.user_name()), ("externalId", user.external_id()), ("email", user.email())];
            let names = names.into_iter().filter(|(_, name)| !name.is_empty());
            let names = names.map(|(attribute, name)| scim_name(&state, &self.provider, attribute, name));
            let link = self
                .links_named(&state, &user)
                .into_iter()
                .find(|link| state.linked_person(&person.tenant, link) == Some(&person.id));
            let names = names.chain(link.map(|link| link.to_string())).collect();
            let (id, profile) = (
                person.id.to_string(),
                Confidential::new(serde_json::Value::from(user.document).to_string()),
            );
            self.propose(&id, user.stamp.revision, Provisioned::User { person, profile, names })
                .await
                .map(|()| id)
        })
    }

    fn put_group(&self, group: Group) -> BoxFuture<'_, Result<String, StoreError>> {
        Box::pin(async move {
            let Group { id, stamp, name, external_id, members } = group;
            let stored = self.group(&id);
            let before = stored.as_ref().map(|group| group.members.clone()).unwrap_or_default();
            let left: Vec<PrincipalId> =
                before.difference(&members).filter_map(|id| PrincipalId::new(id).ok()).collect();
            let joined = self.users_among(members.difference(&before).collect()).await?;
            let is_same =
                stored.is_some_and(|stored| (&stored.name, &stored.external_id) == (&name, &external_id));
            if is_same && left.is_empty() && joined.is_empty() {
                return Ok(id);
            }
            let id = if id.is_empty() { hex::encode(&random::<8>().ok_or_else(sealed)?) } else { id };
            // What does not fit into one entry is applied in parts, removals first.
            let (mut left, mut joined, mut revision) = (left.into_iter(), joined.into_iter(), stamp.revision);
            loop {
                let leaving: Vec<PrincipalId> = left.by_ref().take(limits::CHANGES_MAX).collect();
                let joining = joined.by_ref().take(limits::CHANGES_MAX - leaving.len()).collect();
                let (name, external_id) = (name.clone(), external_id.clone());
                self.propose(
                    &id,
                    revision,
                    Provisioned::Group { name, external_id, joined: joining, left: leaving },
                )
                .await?;
                if left.len() + joined.len() == 0 {
                    return Ok(id);
                }
                revision = self.group(&id).ok_or(StoreError::NotFound)?.stamp.revision;
            }
        })
    }

    fn delete_user<'a>(&'a self, id: &'a str) -> BoxFuture<'a, Result<(), StoreError>> {
        Box::pin(self.propose(id, 0, Provisioned::UserGone))
    }

    fn delete_group<'a>(&'a self, id: &'a str) -> BoxFuture<'a, Result<(), StoreError>> {
        Box::pin(self.propose(id, 0, Provisioned::GroupGone))
    }
}
