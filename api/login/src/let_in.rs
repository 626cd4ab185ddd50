//! Lets a person in whom a provider vouches for: finds or creates the person's record, and has the login applied.

use only1mcp_domain::apply::{Protocol, Provider};
use only1mcp_domain::command::{Actor, Command, Entry, Via};
use only1mcp_domain::ids::{ApiKeyId, Digest, PrincipalId, RoleId, TenantId};
use only1mcp_domain::model::{ApiKey, Login, NewLogin, Principal};
use only1mcp_domain::outcome::Rejection;
use only1mcp_domain::time::TimestampMs;
use only1mcp_domain::{State, limits, secret};
use only1mcp_identity::Person;

use crate::answer::{Answer, later};
use crate::asked::random;
use crate::people;
use crate::port::NotProposed;
use crate::provider_session::ProviderSession;
use crate::seal::Sealer;
use crate::store::LoginStore;
use crate::visit::Visit;

/// A person who wants to be let in.
pub(crate) struct Arrival<'a> {
    pub(crate) provider: &'a Provider,
    /// For the gateway's own passwords, its subject is the id of its record.
    pub(crate) person: &'a Person,
    /// The client, as it calls itself.
    pub(crate) client: &'a str,
    pub(crate) lasts_ms: u64,
    /// See [`login_id`].
    pub(crate) id: &'a ApiKeyId,
    /// Whether it can be asked for a second factor.
    pub(crate) has_browser: bool,
    /// See [`Login::roles`].
    pub(crate) roles: Vec<RoleId>,
}

pub(crate) enum NotLetIn {
    /// The reason, in words that go on after a colon.
    Refused(String),
    /// The cluster commits nothing at the moment.
    NotNow,
}

/// Names a login after what caused it. An id is given once, so the cause counts once in the whole cluster.
pub(crate) fn login_id(state: &State, cause: &str) -> ApiKeyId {
    secret::key_id(people::hash(state, cause).first_chunk().copied().unwrap_or_default())
}

impl LoginStore {
    /// Has the login applied. Returns its log index.
    pub(crate) async fn log_in(&self, arrival: &Arrival<'_>, visit: &Visit) -> Result<u64, NotLetIn> {
        // Two logins of a new person at the same time: the second one finds what the first one made.
        for _ in 0..3 {
            let login = self.new_login(arrival).inspect_err(|why| {
                let cause = if let NotLetIn::Refused(why) = why { why } else { "the node is unavailable" };
                self.port.failed(Some(arrival.provider), visit.source, cause);
            })?;
            let owner = login.key.principal.clone();
            let entry = self.entry(&arrival.provider.tenant, &owner, visit, Command::LogIn(Box::new(login)));
            match self.port.propose(entry).await {
                Ok(index) => return Ok(index),
                Err(NotProposed::Rejected(Rejection::AlreadyExists { kind, .. })) if kind != "api key" => {
                    self.port.catch_up().await;
                }
                Err(NotProposed::Rejected(why)) => {
                    self.port.failed(Some(arrival.provider), visit.source, &why.to_string());
                    return Err(NotLetIn::Refused(why.to_string()));
                }
                Err(NotProposed::NotNow(why)) => {
                    tracing::warn!(code = "LOGIN_WAITS", why, "a login was not committed");
                    break;
                }
            }
        }
        Err(NotLetIn::NotNow)
    }

    fn new_login(&self, arrival: &Arrival<'_>) -> Result<NewLogin, NotLetIn> {
        let &Arrival { provider, person, client, lasts_ms, id, has_browser, .. } = arrival;
        let (state, now) = self.port.state();
        // `apply` would refuse it too, with an event for each repetition.
        if provider.protocol() != Protocol::Tokens && state.api_keys.contains_key(id) {
            return Err(NotLetIn::Refused("this login exists already".to_owned()));
        }
        let link = people::link(&state, provider, &person.subject).ok_or(NotLetIn::NotNow)?;
        let (principal, record) = self.owner(&state, provider, person, now)?;
        let sealer = state
            .cluster
            .as_ref()
            .and_then(|cluster| Sealer::new(&cluster.session_key, provider.tenant.as_str()));
        let session = ProviderSession::of(person, state.feature_level());
        let login = Login {
            provider: provider.id.clone(),
            client: client.to_owned(),
            second_factor: person.second_factor,
            renewals: 0,
            renewed_at: now,
            provider_token: sealer.and_then(|sealer| session.seal(&sealer)).unwrap_or_default(),
            waits: has_browser && state.feature_level() >= limits::FEATURE_LEVEL_PEOPLE,
            idle_ms: 0,
            roles: arrival.roles.clone(),
        };
        let key = ApiKey {
            id: id.clone(),
            tenant: provider.tenant.clone(),
            principal,
            mac: Digest(random().ok_or(NotLetIn::NotNow)?),
            label: client.to_owned(),
            created_at: now,
            expires_at: Some(now.plus_ms(lasts_ms)),
            revoked_at: None,
            projects: Vec::new(),
            tools: Vec::new(),
            last_used_at: None,
            rotated_from: None,
            token: None,
            login: Some(Box::new(login)),
            run_as: None,
        };
        Ok(NewLogin { link, groups: named(provider, &person.groups), person: record, key })
    }

    /// Returns whose login it is, and the person's record if that is new or has changed.
    fn owner(
        &self,
        state: &State,
        provider: &Provider,
        person: &Person,
        now: TimestampMs,
    ) -> Result<(PrincipalId, Option<Principal>), NotLetIn> {
        if provider.protocol() == Protocol::Password {
            return Ok((PrincipalId::new(&person.subject).map_err(|_| NotLetIn::NotNow)?, None));
        }
        let known = people::linked(state, provider, &person.subject).cloned();
        // With two records, the provider would deactivate the one that the person does not use.
        let known = match (known, people::provisioned(state, provider, person)) {
            (Some(known), Some(told)) if state.scim_user(provider, &known).is_none() => {
                return Err(NotLetIn::Refused(format!(
                    "your company keeps you here as {told} now, ask your administrator to delete {known}"
                )));
            }
            (None, None) if !provider.scim_principal.is_empty() => {
                let why =
                    "your company has not told of you by SCIM, or under another name than this login gives";
                return Err(NotLetIn::Refused(why.to_owned()));
            }
            (known, told) => known.or(told),
        };
        if let Some(id) = known.or_else(|| self.expected(state, provider, person)) {
            let may_change = state.feature_level() >= limits::FEATURE_LEVEL_PEOPLE;
            let changed = self.person(state, &provider.tenant, &id).filter(|_| may_change).and_then(|old| {
                let new = people::described(old.clone(), provider, person);
                (new != old).then_some(Principal { updated_at: now, ..new })
            });
            return Ok((id, changed));
        }
        if provider.known_people_only {
            return Err(NotLetIn::Refused(
                "you have no access yet, ask your administrator for it".to_owned(),
            ));
        }
        let created =
            people::described(people::new_person(provider, now).ok_or(NotLetIn::NotNow)?, provider, person);
        Ok((created.id.clone(), Some(created)))
    }

    /// Ends a login, in the person's name.
    pub(crate) async fn end(&self, key: &ApiKey, visit: &Visit) -> Result<(), Answer> {
        let revoke = Command::RevokeApiKey { tenant: key.tenant.clone(), key: key.id.clone() };
        match self.port.propose(self.entry_by(key, visit, revoke)).await {
            // It had ended already.
            Ok(_) | Err(NotProposed::Rejected(_)) => Ok(()),
            Err(NotProposed::NotNow(why)) => Err(later(&why)),
        }
    }

    /// Like [`LoginStore::entry`], by the authority of a key.
    pub(crate) fn entry_by(&self, key: &ApiKey, visit: &Visit, command: Command) -> Entry {
        let entry = self.entry(&key.tenant, &key.principal, visit, command);
        Entry { actor: Actor { key: Some(key.id.clone()), via: Via::ApiKey, ..entry.actor }, ..entry }
    }

    /// An entry in which this node says what a person did.
    pub(crate) fn entry(
        &self,
        tenant: &TenantId,
        person: &PrincipalId,
        visit: &Visit,
        command: Command,
    ) -> Entry {
        Entry {
            actor: Actor {
                tenant: tenant.clone(),
                principal: person.clone(),
                key: None,
                via: Via::Node(self.port.node()),
                ip: visit.source,
                user_agent: visit.user_agent.clone(),
                personal: None,
                request_id: String::new(),
            },
            command_id: None,
            request_digest: Digest::default(),
            observed_at: self.port.state().1,
            command,
            signature: None,
            origin: None,
        }
    }
}

/// The groups that the provider's record gives something for. Nobody needs to know the others.
pub(crate) fn named(provider: &Provider, groups: &[String]) -> Vec<String> {
    let more = provider.projects.keys().filter(|group| !provider.roles.contains_key(*group));
    provider.roles.keys().chain(more).filter(|group| groups.contains(group)).cloned().collect()
}
