//! Tries the settings before anybody depends on them. A directory hides what may not be read without saying so, and a
//! login could not tell that from a person who is missing or has no groups.

use crate::connection::Connection;
use crate::directory::in_time;
use crate::entry::Entry;
use crate::error::{LdapError, unusable};
use crate::groups::{MEMBER_OF, Way, is_active_directory};
use crate::{Directory, account, filter};

impl Directory<'_> {
    /// What an administrator has to put right. Empty if nothing was found.
    pub async fn problems(&self) -> Vec<String> {
        let faults = self.faults();
        if !faults.is_empty() {
            return faults.into_iter().map(str::to_owned).collect();
        }
        let found = in_time(Box::pin(self.try_out())).await.unwrap_or_else(|error| vec![error]);
        let reason = |error| match error {
            LdapError::Refused(why) | LdapError::Unusable(why) => why,
            LdapError::Unknown => LdapError::Unknown.to_string(),
        };
        found.into_iter().map(reason).collect()
    }

    async fn try_out(&self) -> Result<Vec<LdapError>, LdapError> {
        let (mut connection, root) = self.connect().await?;
        let people = self.try_people(&mut connection, &root).await;
        let groups = self.try_groups(&mut connection, &root).await;
        connection.close().await;
        Ok(people.err().into_iter().chain(groups.err()).collect())
    }

    async fn try_people(&self, connection: &mut Connection, root: &Entry) -> Result<(), LdapError> {
        let anybody = filter::for_anybody(self.search_filter);
        let why = match sample(connection, self.search_base, &anybody, &account::ATTRIBUTES).await? {
            None => "the bind account finds nobody with search_filter below search_base",
            Some(person) if account::lasting_id(&person).is_none() => {
                "the bind account reads neither objectGUID nor entryUUID, so people are known by their DN alone"
            }
            Some(person) if is_active_directory(root) && person.text(account::CONTROL).is_none() => {
                "the bind account cannot read userAccountControl, so it does not see who is disabled"
            }
            Some(_) => return Ok(()),
        };
        Err(unusable(why))
    }

    async fn try_groups(&self, connection: &mut Connection, root: &Entry) -> Result<(), LdapError> {
        let (base, any, attribute, why) = match Way::of(self, root) {
            Way::Search { base, template, .. } => (
                base,
                filter::for_anybody(&template),
                "cn",
                "the bind account reads no group that has members and fits the settings",
            ),
            Way::MemberOf { .. } => (
                self.search_base,
                format!("({MEMBER_OF}=*)"),
                MEMBER_OF,
                "the bind account reads nobody's memberOf, and there is no group_search_filter",
            ),
        };
        let found = sample(connection, base, &any, &[attribute]).await?;
        found.filter(|entry| entry.text(attribute).is_some()).map(drop).ok_or_else(|| unusable(why))
    }
}

async fn sample(
    connection: &mut Connection,
    base: &str,
    filter: &str,
    attributes: &[&str],
) -> Result<Option<Entry>, LdapError> {
    // A matching rule takes no wildcard, so such a filter cannot be tried without a name.
    let filter = if ldap3::parse_filter(filter).is_ok() { filter } else { "(cn=*)" };
    Ok(connection.search(base, filter, attributes, 1).await?.pop())
}
