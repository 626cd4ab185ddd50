//! Tries the settings before anybody depends on them. A directory hides what may not be read without saying so, and a
//! login could not tell that from a person who is missing or has no groups.

use crate::connection::Connection;
use crate::directory::in_time;
use crate::entry::Entry;
use crate::error::{LdapError, unusable};
use crate::groups::{MEMBER_OF, Way, is_active_directory};
use crate::{Directory, account, filter};

pub(crate) const FINDS_NOBODY: &str = "the bind account finds no user with search_filter below search_base";

/// What an administrator should look at, each in a sentence.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Problems {
    /// Logins fail, or nobody gets a group.
    pub errors: Vec<String>,
    /// Logins work.
    pub warnings: Vec<String>,
}

impl Directory<'_> {
    /// Connects as the bind account, and reads one person and one group.
    pub async fn problems(&self) -> Problems {
        let faults = self.faults();
        if !faults.is_empty() {
            return Problems {
                errors: faults.into_iter().map(str::to_owned).collect(),
                warnings: Vec::new(),
            };
        }
        let found = in_time(Box::pin(self.try_out())).await;
        found.unwrap_or_else(|error| Problems { errors: vec![reason(error)], warnings: Vec::new() })
    }

    async fn try_out(&self) -> Result<Problems, LdapError> {
        let (mut connection, root) = self.connect().await?;
        let mut problems = Problems::default();
        match self.try_people(&mut connection, &root).await {
            Ok(warnings) => problems.warnings = warnings,
            Err(error) => problems.errors.push(reason(error)),
        }
        problems.errors.extend(self.try_groups(&mut connection, &root).await.err().map(reason));
        connection.close().await;
        Ok(problems)
    }

    /// Returns warnings.
    async fn try_people(&self, connection: &mut Connection, root: &Entry) -> Result<Vec<String>, LdapError> {
        let anybody = filter::for_anybody(self.search_filter);
        let person = sample(connection, self.search_base, &anybody, &account::ATTRIBUTES)
            .await?
            .ok_or_else(|| unusable(FINDS_NOBODY))?;
        let warnings = [
            (
                account::lasting_id(&person).is_none(),
                "the bind account reads neither objectGUID nor entryUUID, so people are known by their DN alone \
                 unless the subject is mapped to an attribute such as nsUniqueId or ipaUniqueID",
            ),
            (
                is_active_directory(root) && person.text(account::CONTROL).is_none(),
                "the bind account cannot read userAccountControl, so it cannot detect disabled accounts",
            ),
        ];
        Ok(warnings.into_iter().filter(|(applies, _)| *applies).map(|(_, text)| text.to_owned()).collect())
    }

    async fn try_groups(&self, connection: &mut Connection, root: &Entry) -> Result<(), LdapError> {
        let (base, any, attribute, why) = match Way::of(self, root) {
            Way::Search { base, template, .. } => (
                base,
                filter::for_anybody(&template),
                "cn",
                "the bind account cannot read any group that has members and matches the settings",
            ),
            Way::MemberOf { .. } => (
                self.search_base,
                format!("({MEMBER_OF}=*)"),
                MEMBER_OF,
                "the bind account cannot read any user's memberOf, and there is no group_search_filter",
            ),
        };
        let found = sample(connection, base, &any, &[attribute]).await?;
        found.filter(|entry| entry.text(attribute).is_some()).map(drop).ok_or_else(|| unusable(why))
    }
}

fn reason(error: LdapError) -> String {
    match error {
        LdapError::Refused(why) | LdapError::Unusable(why) => why,
        LdapError::Unknown | LdapError::Locked => error.to_string(),
    }
}

pub(crate) async fn sample(
    connection: &mut Connection,
    base: &str,
    filter: &str,
    attributes: &[&str],
) -> Result<Option<Entry>, LdapError> {
    // A matching rule takes no wildcard, so such a filter cannot be tried without a name.
    let filter = if ldap3::parse_filter(filter).is_ok() { filter } else { "(cn=*)" };
    Ok(connection.search(base, filter, attributes, 1).await?.pop())
}
