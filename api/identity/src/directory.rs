//! Authenticates and looks up users in an LDAP directory.

use std::collections::BTreeSet;

use only1mcp_domain::State;
use only1mcp_domain::lookup::of_tenant;
use only1mcp_domain::model::{Protocol, Provider};
use only1mcp_domain::secret_reference::HasSecrets as _;
use only1mcp_ldap::{AMBIGUOUS_NAME, Account, Directory, LdapError};
use serde_json::{Map, Value};
use tokio::sync::Semaphore;

use crate::error::ProviderError;
use crate::person::{self, Person};
use crate::preset;
use crate::providers::Pending;

/// Concurrent password checks per node. Unauthenticated callers can trigger them.
const ATTEMPTS_MAX: usize = 32;

pub struct Directories {
    attempts: Semaphore,
}

impl Default for Directories {
    fn default() -> Self {
        Self { attempts: Semaphore::new(ATTEMPTS_MAX) }
    }
}

pub(crate) fn of(provider: &Provider) -> Directory<'_> {
    let mut attributes = [preset::names(provider, "email"), preset::names(provider, "name")].concat();
    attributes.extend(provider.attribute_mapping.values().map(String::as_str));
    attributes.extend(Some(provider.groups_claim.as_str()).filter(|name| !name.is_empty()));
    attributes.sort_unstable();
    attributes.dedup();
    Directory {
        tenant: provider.tenant.as_str(),
        server: &provider.server,
        authority: &provider.certificate_authority,
        bind_dn: &provider.bind_dn,
        bind_password: &provider.bind_password,
        search_base: &provider.search_base,
        search_filter: &provider.search_filter,
        group_search_base: &provider.group_search_base,
        group_search_filter: &provider.group_search_filter,
        attributes,
    }
}

/// Returns the provider's groups that a directory reported in another spelling, such as another case.
pub fn spelled_as_known(state: &State, provider: &Provider, reported: &[String]) -> Vec<String> {
    if provider.protocol() != Protocol::Ldap {
        return Vec::new();
    }
    let account = Account { id: String::new(), attributes: Default::default(), groups: reported.to_vec() };
    let groups = of_tenant(&state.plain.groups, &provider.tenant);
    let names =
        groups.filter(|one| one.provider.as_ref() == Some(&provider.id)).flat_map(|one| &one.reported_as);
    names.filter(|name| account.is_member_of(name)).cloned().collect()
}

impl Directories {
    /// Returns the user with that name; `None` if the user does not exist, is disabled, or the password is wrong.
    pub fn ask<'a>(
        &'a self,
        provider: &'a Provider,
        name: &'a str,
        password: Option<&'a str>,
    ) -> Pending<'a, Option<Person>> {
        Box::pin(self.look_up(provider, name, password))
    }

    async fn look_up(
        &self,
        provider: &Provider,
        name: &str,
        password: Option<&str>,
    ) -> Result<Option<Person>, ProviderError> {
        provider.ensure_resolved().map_err(ProviderError::Unusable)?;
        let directory = of(provider);
        let found = match password {
            Some(password) => {
                let busy = |_| ProviderError::Unusable("too many passwords are tried at once".to_owned());
                let _turn = self.attempts.try_acquire().map_err(busy)?;
                Box::pin(directory.log_in(name, password)).await
            }
            None => Box::pin(directory.find(name)).await,
        };
        let account = match found {
            Ok(account) => account,
            Err(LdapError::Unknown) => return Ok(None),
            Err(error @ LdapError::Locked) => {
                let cause = "the directory has locked the account".to_owned();
                return Err(ProviderError::Denied { message: error.to_string(), cause });
            }
            Err(LdapError::Refused(cause)) if cause == AMBIGUOUS_NAME => {
                return Err(ProviderError::Denied { message: LdapError::Unknown.to_string(), cause });
            }
            Err(LdapError::Refused(why)) => return Err(ProviderError::Refused(why)),
            Err(LdapError::Unusable(why)) => return Err(ProviderError::Unusable(why)),
        };
        describe(provider, account, name).map(Some)
    }

    /// Returns the user with that [`Person::entry_id`], under their present name; `None` if they have left.
    pub(crate) async fn ask_again(
        &self,
        provider: &Provider,
        name: &str,
        entry_id: &str,
    ) -> Result<Option<Person>, ProviderError> {
        provider.ensure_resolved().map_err(ProviderError::Unusable)?;
        match Box::pin(of(provider).find_again(name, entry_id)).await {
            Ok((account, name)) => describe(provider, account, &name).map(Some),
            Err(LdapError::Unknown | LdapError::Locked) => Ok(None),
            Err(LdapError::Refused(why) | LdapError::Unusable(why)) => Err(ProviderError::Unusable(why)),
        }
    }
}

fn describe(provider: &Provider, account: Account, name: &str) -> Result<Person, ProviderError> {
    let named = provider.mapped_names().filter(|named| account.is_member_of(named));
    let groups: Value = Vec::from_iter(BTreeSet::from_iter(named.chain(&account.groups).cloned())).into();
    let reported = account.attributes.into_iter().filter(|(_, values)| !values.is_empty());
    let mut claims: Map<String, Value> = reported.map(|(name, values)| (name, values.into())).collect();
    claims.insert("groups".to_owned(), groups);
    claims.insert("sub".to_owned(), account.id.clone().into());
    Ok(Person {
        refresh_token: Some(name.to_owned()),
        entry_id: Some(account.id),
        ..person::read(provider, &claims)?
    })
}
