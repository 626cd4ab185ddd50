//! The steps of a login: the bind account finds the person, the person's password is tried, the bind account reads the
//! groups. A later look takes the same steps without the password, and so sees the same.

use std::fmt;
use std::time::Duration;

use crate::account::{self, Account};
use crate::bind::DISABLED;
use crate::connection::Connection;
use crate::entry::Entry;
use crate::error::{LdapError, unusable};
use crate::filter::{self, DN, USERNAME};
use crate::groups::{MEMBER_OF, Way};

/// For all steps together.
const DEADLINE: Duration = Duration::from_secs(10);
const NAME_BYTES_MAX: usize = 256;
const PASSWORD_BYTES_MAX: usize = 1024;
/// Filters are parsed by recursion, so their parts are bounded too.
const FILTER_BYTES_MAX: usize = 4096;
const FILTER_PARTS_MAX: usize = 64;
const UID: &str = "uid";
const ROOT_ATTRIBUTES: [&str; 3] = ["supportedCapabilities", "defaultNamingContext", "currentTime"];

/// Where a directory is, and how people and groups are found in it.
#[derive(Clone)]
pub struct Directory<'a> {
    /// Decides which of the node's client certificates may be presented.
    pub tenant: &'a str,
    /// `ldaps://HOST[:PORT]`, or `ldap://HOST[:PORT]` for StartTLS.
    pub server: &'a str,
    /// Certificates in PEM that are trusted beside the system's. May be empty.
    pub authority: &'a str,
    /// Empty, with an empty password, for a directory that anybody may search.
    pub bind_dn: &'a str,
    pub bind_password: &'a str,
    pub search_base: &'a str,
    /// With `{username}`.
    pub search_filter: &'a str,
    /// Only groups below it count. If it is empty, a group filter searches `search_base`.
    pub group_search_base: &'a str,
    /// With `{dn}` or `{username}`. Empty for the groups that `memberOf` leads to.
    pub group_search_filter: &'a str,
    /// What to read of a person.
    pub attributes: Vec<&'a str>,
}

impl Directory<'_> {
    /// Returns the account if the directory takes the password.
    pub async fn log_in(&self, name: &str, password: &str) -> Result<Account, LdapError> {
        // A bind without a password is anonymous and succeeds. Some servers stop reading at a zero byte.
        if password.is_empty() || password.contains('\0') || password.len() > PASSWORD_BYTES_MAX {
            return Err(LdapError::Unknown);
        }
        in_time(Box::pin(self.ask(name, Some(password)))).await
    }

    /// Returns the account that has this name now. It is the same person only if `id` is the same.
    pub async fn find(&self, name: &str) -> Result<Account, LdapError> {
        in_time(Box::pin(self.ask(name, None))).await
    }

    async fn ask(&self, name: &str, password: Option<&str>) -> Result<Account, LdapError> {
        if name.trim().is_empty() || name.len() > NAME_BYTES_MAX || name.contains(char::is_control) {
            return Err(LdapError::Unknown);
        }
        if let Some(fault) = self.faults().first() {
            return Err(unusable(fault));
        }
        let (mut connection, root) = self.connect().await?;
        let account = self.account(&mut connection, &root, name.trim(), password).await;
        connection.close().await;
        account
    }

    async fn account(
        &self,
        connection: &mut Connection,
        root: &Entry,
        name: &str,
        password: Option<&str>,
    ) -> Result<Account, LdapError> {
        let way = Way::of(self, root);
        let mut wanted = [self.attributes.as_slice(), &account::ATTRIBUTES].concat();
        wanted.extend(filter::name_attribute(self.search_filter));
        wanted.extend(matches!(way, Way::MemberOf { .. }).then_some(MEMBER_OF));
        wanted.extend(self.uses_member_uid().then_some(UID));
        let mut found = connection
            .search(self.search_base, &filter::filled(self.search_filter, name, ""), &wanted, 2)
            .await?;
        if found.len() > 1 {
            return Err(LdapError::Refused(crate::AMBIGUOUS_NAME.to_owned()));
        }
        let Some(mut person) = found.pop() else {
            // As many round trips as for a wrong password, so that their number does not tell who exists.
            self.bind(connection).await?;
            return Err(LdapError::Unknown);
        };
        if let Some(password) = password {
            connection.bind(&person.dn, password).await?;
            self.bind(connection).await?;
        }
        match (account::is_gone(&person, root), password) {
            (Ok(true), None) => return Err(LdapError::Unknown),
            (Ok(true), Some(_)) => return Err(LdapError::Refused(DISABLED.to_owned())),
            (Err(error), None) => return Err(error),
            // The server's time is not needed after a bind, for which the server checks the expiry itself.
            (Ok(false), _) | (Err(_), Some(_)) => {}
        }
        connection.complete(&mut person).await?;
        let mut names = vec![self.stored_name(&person, name)];
        if self.uses_member_uid() {
            // `memberUid` holds a `uid`, also where people log in with another attribute.
            names.extend(person.texts(UID));
            names.dedup();
        }
        let groups = way.groups(connection, &person, &names).await?;
        Ok(Account::of(&person, &self.attributes, groups))
    }

    fn uses_member_uid(&self) -> bool {
        self.group_search_filter.to_ascii_lowercase().contains("memberuid={username}")
    }

    /// The name as the directory spells it: `uid` ignores case and `memberUid` does not, and nobody shall choose the
    /// own groups by a way of typing.
    fn stored_name<'n>(&self, person: &'n Entry, typed: &'n str) -> &'n str {
        filter::name_attribute(self.search_filter)
            .and_then(|attribute| person.text(attribute))
            .unwrap_or(typed)
    }

    /// Returns a connection of the bind account, and what the server says of itself.
    pub(crate) async fn connect(&self) -> Result<(Connection, Entry), LdapError> {
        let mut connection = Connection::open(self).await?;
        self.bind(&mut connection).await?;
        let root = connection.root(&ROOT_ATTRIBUTES).await?;
        Ok((connection, root))
    }

    async fn bind(&self, connection: &mut Connection) -> Result<(), LdapError> {
        let rejected = "it does not take the bind account's name and password";
        connection.bind(self.bind_dn, self.bind_password).await.map_err(|error| match error {
            LdapError::Unknown if self.bind_dn.is_empty() => {
                unusable("it allows no anonymous bind; configure a bind account")
            }
            LdapError::Unknown => unusable(rejected),
            LdapError::Locked => unusable(format!("{rejected}: the account is locked")),
            LdapError::Refused(why) => unusable(format!("{rejected}: {why}")),
            LdapError::Unusable(_) => error,
        })
    }

    /// What is wrong with the settings, whatever the server says.
    pub(crate) fn faults(&self) -> Vec<&'static str> {
        let is_filter = |template: &str| {
            template.len() <= FILTER_BYTES_MAX
                && template.matches('(').count() <= FILTER_PARTS_MAX
                && ldap3::parse_filter(filter::filled(template, "a name", "cn=a name")).is_ok()
        };
        let (people, groups) = (self.search_filter, self.group_search_filter);
        let rules = [
            (
                self.bind_dn.is_empty() == self.bind_password.is_empty(),
                "the bind account needs both a name and a password",
            ),
            (is_filter(people), "search_filter is not an LDAP filter, or too long"),
            (people.contains(USERNAME), "search_filter has no {username}"),
            (
                groups.is_empty() || is_filter(groups),
                "group_search_filter is not an LDAP filter, or too long",
            ),
            (
                groups.is_empty() || groups.contains(DN) || groups.contains(USERNAME),
                "group_search_filter has neither {dn} nor {username}",
            ),
        ];
        rules.into_iter().filter(|(holds, _)| !holds).map(|(_, fault)| fault).collect()
    }
}

impl fmt::Debug for Directory<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Directory").field("server", &self.server).finish_non_exhaustive()
    }
}

pub(crate) async fn in_time<T>(work: impl Future<Output = Result<T, LdapError>>) -> Result<T, LdapError> {
    let ended = tokio::time::timeout(DEADLINE, work).await;
    ended.map_err(|_| unusable(format!("it does not answer within {} seconds", DEADLINE.as_secs())))?
}
