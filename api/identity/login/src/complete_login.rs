//! Completes the login of an authenticated person: finds or creates the principal, and proposes the login.

use std::collections::BTreeSet;

use only1mcp_domain::agent::AgentId;
use only1mcp_domain::command::{Actor, Command, Entry, Via};
use only1mcp_domain::cost::matches_group;
use only1mcp_domain::ids::{ApiKeyId, Digest, PrincipalId, RoleId, TenantId};
use only1mcp_domain::limits::LABEL_BYTES_MAX;
use only1mcp_domain::model::{ApiKey, Glob, Login, NewLogin, Principal, Protocol, Provider};
use only1mcp_domain::outcome::Rejection;
use only1mcp_domain::time::TimestampMs;
use only1mcp_domain::{State, limits, secret};
use only1mcp_identity::Person;

use crate::answer::{Answer, later};
use crate::auth_request::random;
use crate::cipher::Cipher;
use crate::http_request::HttpRequest;
use crate::port::ProposalError;
use crate::provider_session::ProviderSession;
use crate::store::LoginStore;
use crate::{lease, people};

/// An authenticated person's attempt to log in.
pub(crate) struct LoginAttempt<'a> {
    pub(crate) provider: &'a Provider,
    /// For the gateway's own passwords, its subject is the id of its record.
    pub(crate) person: &'a Person,
    /// The client's self-reported name.
    pub(crate) client: &'a str,
    pub(crate) lasts_ms: u64,
    /// See [`login_id`].
    pub(crate) id: &'a ApiKeyId,
    /// Whether it can be asked for a second factor.
    pub(crate) has_browser: bool,
    /// See [`Login::roles`].
    pub(crate) roles: Vec<RoleId>,
    /// See [`ApiKey::tools`].
    pub(crate) tools: Vec<Glob>,
    pub(crate) agent: Option<AgentId>,
}

pub(crate) enum LoginError {
    /// The reason, phrased to follow a colon.
    Refused(String),
    /// The cluster commits nothing at the moment.
    Unavailable,
}

/// Derives a login id from its cause. Ids are unique, so a cause yields at most one login in the cluster.
pub(crate) fn login_id(state: &State, cause: &str) -> ApiKeyId {
    secret::key_id(people::hash(state, cause).first_chunk().copied().unwrap_or_default())
}

impl LoginStore {
    /// Commits the login. Returns its log index.
    pub(crate) async fn complete_login(
        &self,
        attempt: &LoginAttempt<'_>,
        request: &HttpRequest,
    ) -> Result<u64, LoginError> {
        // Two logins of a new person at the same time: the second one finds what the first one made.
        for _ in 0..3 {
            let login = self.new_login(attempt).inspect_err(|why| {
                let cause = if let LoginError::Refused(why) = why { why } else { "the node is unavailable" };
                self.port.failed(Some(attempt.provider), request.source, cause);
            })?;
            let owner = login.key.principal.clone();
            let entry =
                self.entry(&attempt.provider.tenant, &owner, request, Command::LogIn(Box::new(login)));
            match self.port.propose(entry).await {
                Ok(index) => return Ok(index),
                Err(ProposalError::Rejected(Rejection::AlreadyExists { kind, .. })) if kind != "api key" => {
                    self.port.catch_up().await;
                }
                Err(ProposalError::Rejected(why)) => {
                    self.port.failed(Some(attempt.provider), request.source, &why.to_string());
                    return Err(LoginError::Refused(match why {
                        Rejection::Invalid { problem, .. } if problem == "is disabled" => {
                            "an administrator has disabled your access".to_owned()
                        }
                        Rejection::Invalid { field, problem } => format!("the {field} {problem}"),
                        other => other.to_string(),
                    }));
                }
                Err(ProposalError::Unavailable(why)) => {
                    tracing::warn!(code = "LOGIN_WAITS", why, "a login was not committed");
                    break;
                }
            }
        }
        Err(LoginError::Unavailable)
    }

    fn new_login(&self, attempt: &LoginAttempt<'_>) -> Result<NewLogin, LoginError> {
        let &LoginAttempt { provider, person, client, lasts_ms, id, has_browser, .. } = attempt;
        let (state, now) = self.port.state();
        // `apply` would refuse it too, with an event for each repetition.
        if provider.protocol() != Protocol::Tokens && state.api_keys.contains_key(id) {
            return Err(LoginError::Refused("this login exists already".to_owned()));
        }
        let link = people::link(&state, provider, &person.subject).ok_or(LoginError::Unavailable)?;
        let (principal, record) = self.owner(&state, provider, person, now)?;
        let cipher = state
            .cluster
            .as_ref()
            .and_then(|cluster| Cipher::new(&cluster.session_key, provider.tenant.as_str()));
        let session = ProviderSession::of(person, state.feature_level());
        let login = Login {
            provider: provider.id.clone(),
            client: client.to_owned(),
            second_factor: person.second_factor,
            renewals: 0,
            renewed_at: now,
            provider_token: cipher.and_then(|cipher| session.seal(&cipher)).unwrap_or_default(),
            waits: has_browser,
            idle_ms: 0,
            roles: attempt.roles.clone(),
            agent: attempt.agent.clone(),
        };
        let key = ApiKey {
            label: client.to_owned(),
            expires_at: Some(now.plus_ms(lasts_ms)),
            tools: attempt.tools.clone(),
            login: Some(Box::new(login)),
            ..ApiKey::new(
                id.clone(),
                provider.tenant.clone(),
                principal,
                Digest(random().ok_or(LoginError::Unavailable)?),
                now,
            )
        };
        let secrets = lease::secrets_of(person, now)
            .filter(|_| state.feature_level() >= limits::FEATURE_LEVEL_DEFAULTS);
        Ok(NewLogin {
            link,
            groups: recorded_groups(&state, provider, &person.groups),
            person: record,
            key,
            secrets,
            lacks_groups: person.lacks_groups && state.feature_level() >= limits::FEATURE_LEVEL_DEFAULTS,
        })
    }

    /// Returns whose login it is, and the person's record if that is new or has changed.
    pub(crate) fn owner(
        &self,
        state: &State,
        provider: &Provider,
        person: &Person,
        now: TimestampMs,
    ) -> Result<(PrincipalId, Option<Principal>), LoginError> {
        if provider.protocol() == Protocol::Password {
            return Ok((PrincipalId::new(&person.subject).map_err(|_| LoginError::Unavailable)?, None));
        }
        let known = people::linked(state, provider, &person.subject).cloned();
        // With two records, the provider would deactivate the one that the person does not use.
        let known = match (known, people::provisioned(state, provider, person)) {
            (Some(known), Some(provisioned)) if state.scim_user(provider, &known).is_none() => {
                return Err(LoginError::Refused(format!(
                    "your account is provisioned as {provisioned} now, ask your administrator to delete {known}"
                )));
            }
            // The directory has given the account name of a deleted user to a new one.
            (Some(known), Some(provisioned))
                if state.is_deleted_by(provider, &known) && !state.is_deleted_by(provider, &provisioned) =>
            {
                Some(provisioned)
            }
            (Some(known), _)
                if !provider.scim_principal.is_empty()
                    && state.is_match_unconfirmed(provider, &known)
                    && !people::scim_matches(state, provider, person).contains(&known) =>
            {
                return Err(LoginError::Refused(format!(
                    "SCIM has provisioned {known} under an address that this login does not have, ask your administrator"
                )));
            }
            (None, None) if !provider.scim_principal.is_empty() => {
                let why = "your account was not provisioned by SCIM, or has a different name than this login";
                return Err(LoginError::Refused(why.to_owned()));
            }
            (known, provisioned) => known.or(provisioned),
        };
        let known = match known {
            None => self.holder_to_join(state, provider, person).map_err(LoginError::Refused)?,
            known => known,
        };
        if let Some(id) = known {
            let changed = self.person(state, &provider.tenant, &id).and_then(|old| {
                let mut new = people::described(old.clone(), provider, person);
                self.keep_address_unique(state, provider, &old, &mut new);
                (new != old).then_some(Principal { updated_at: now, ..new })
            });
            return Ok((id, changed));
        }
        if provider.known_people_only {
            return Err(LoginError::Refused(
                "you have no access yet, ask your administrator for it".to_owned(),
            ));
        }
        let created = people::described(
            people::new_person(provider, now).ok_or(LoginError::Unavailable)?,
            provider,
            person,
        );
        Ok((created.id.clone(), Some(created)))
    }

    /// Ends a login, in the person's name.
    pub(crate) async fn end(&self, key: &ApiKey, request: &HttpRequest) -> Result<(), Answer> {
        let revoke = Command::RevokeApiKey { tenant: key.tenant.clone(), key: key.id.clone() };
        self.propose_ending(self.entry_by(key, request, revoke)).await
    }

    /// Ends the console sessions of API keys, and the external tokens, of the login's user.
    pub(crate) async fn end_sessions(&self, key: &ApiKey, request: &HttpRequest) -> Result<(), Answer> {
        let end = Command::EndSessions { tenant: key.tenant.clone(), principal: key.principal.clone() };
        self.propose_ending(self.entry_by(key, request, end)).await
    }

    async fn propose_ending(&self, entry: Entry) -> Result<(), Answer> {
        match self.port.propose(entry).await {
            // It had ended already.
            Ok(_) | Err(ProposalError::Rejected(_)) => Ok(()),
            Err(ProposalError::Unavailable(why)) => Err(later(&why)),
        }
    }

    /// Like [`LoginStore::entry`], by the authority of a key.
    pub(crate) fn entry_by(&self, key: &ApiKey, request: &HttpRequest, command: Command) -> Entry {
        let entry = self.entry(&key.tenant, &key.principal, request, command);
        Entry { actor: Actor { key: Some(key.id.clone()), via: Via::ApiKey, ..entry.actor }, ..entry }
    }

    /// An entry that this node proposes on a person's behalf.
    pub(crate) fn entry(
        &self,
        tenant: &TenantId,
        person: &PrincipalId,
        request: &HttpRequest,
        command: Command,
    ) -> Entry {
        Entry {
            actor: Actor {
                tenant: tenant.clone(),
                principal: person.clone(),
                key: None,
                via: Via::Node(self.port.node()),
                ip: request.source,
                user_agent: request.user_agent.clone(),
                personal: None,
                request_id: String::new(),
                conditions_met: None,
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

/// Returns the groups that a login records: all, so that a group or budget which is created later finds its members. If
/// they are too many, those that a record selects come first.
pub(crate) fn recorded_groups(state: &State, provider: &Provider, groups: &[String]) -> Vec<String> {
    let mut patterns = state.groups_in_use(&provider.tenant);
    let spelled = only1mcp_identity::spelled_as_known(state, provider, groups);
    let is_known =
        |name: &String| provider.maps_group(name) || !state.groups_named(&provider.tenant, name).is_empty();
    let (mut known, mut others): (Vec<_>, Vec<_>) = BTreeSet::from_iter(groups.iter().chain(&spelled))
        .into_iter()
        .partition(|name| is_known(name) || patterns.contains(name.as_str()));
    patterns.retain(|text| text.contains('*') && *text != "*");
    others.retain(|name| name.len() <= LABEL_BYTES_MAX);
    others.sort_by_cached_key(|name| !patterns.iter().any(|pattern| matches_group(pattern, name)));
    others.truncate(limits::LONG_LIST_MAX.saturating_sub(known.len()));
    known.append(&mut others);
    known.into_iter().cloned().collect()
}

#[cfg(test)]
mod tests {
    use only1mcp_domain::ids::{RecordId, TenantId};

    use super::*;

    #[test]
    fn mapped_groups_come_first_and_others_fill_the_bound() {
        let mut provider = Provider::new(TenantId::system(), RecordId::new("sso").unwrap());
        provider.roles.insert("staff".to_owned(), "viewer".to_owned());
        let max = limits::LONG_LIST_MAX;
        for (others, recorded) in [(max - 1, max), (max, max), (1, 2)] {
            let groups: Vec<_> = (0..others).map(|n| format!("g{n}")).chain(["staff".to_owned()]).collect();
            let found = recorded_groups(&State::default(), &provider, &groups);
            assert_eq!((found[0].as_str(), found.len()), ("staff", recorded));
        }
    }
}
