//! Looks a known person up again. Not finding their name does not mean that they have left: it may have changed, or the
//! directory may be hiding everybody.

use crate::directory::in_time;
use crate::error::{LdapError, unusable};
use crate::{Account, Directory, account, filter, problems};

impl Directory<'_> {
    /// Returns the account with this [`Account::id`], and its present name.
    /// Errors: `Unknown` if the person has left; `Unusable` if the directory cannot tell.
    pub async fn find_again(&self, name: &str, id: &str) -> Result<(Account, String), LdapError> {
        if let Some(account) = self.find_same(name, id).await? {
            return Ok((account, name.to_owned()));
        }
        let renamed = in_time(Box::pin(self.present_name(id))).await?;
        let renamed = renamed.ok_or(LdapError::Unknown)?;
        // By name again, because the filter decides who may log in.
        let account = self.find_same(&renamed, id).await?.ok_or(LdapError::Unknown)?;
        Ok((account, renamed))
    }

    async fn find_same(&self, name: &str, id: &str) -> Result<Option<Account>, LdapError> {
        match self.find(name).await {
            Ok(account) => Ok(Some(account).filter(|account| account.id == id)),
            Err(LdapError::Unknown | LdapError::Locked) => Ok(None),
            Err(LdapError::Refused(why) | LdapError::Unusable(why)) => Err(unusable(why)),
        }
    }

    /// Returns the name of the entry with this id, if there is one.
    async fn present_name(&self, id: &str) -> Result<Option<String>, LdapError> {
        let (mut connection, _) = self.connect().await?;
        let attribute = filter::name_attribute(self.search_filter);
        let mut found = Vec::new();
        if let Some((attribute, by_id)) = attribute.zip(account::filter_by_id(id)) {
            found = connection.search(self.search_base, &by_id, &[attribute], 1).await?;
        }
        if found.is_empty() {
            let anybody = filter::for_anybody(self.search_filter);
            let sample =
                problems::sample(&mut connection, self.search_base, &anybody, &account::ATTRIBUTES).await?;
            sample.ok_or_else(|| unusable(problems::FINDS_NOBODY))?;
        }
        connection.close().await;
        Ok(found
            .first()
            .zip(attribute)
            .and_then(|(entry, attribute)| entry.text(attribute))
            .map(str::to_owned))
    }
}
