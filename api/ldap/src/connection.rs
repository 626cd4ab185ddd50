//! One encrypted connection, whose searches never pass off a part of the answer as the whole.

use ldap3::adapters::PagedResults;
use ldap3::{Ldap, LdapConnAsync, LdapConnSettings, Scope};
use tokio::task::JoinSet;
use url::Url;

use crate::entry::Entry;
use crate::error::{LdapError, broken, unusable};
use crate::tls;

/// Below the usual limits: 500 of OpenLDAP, 1,000 of Active Directory.
const PAGE_ENTRIES: i32 = 200;
const SIZE_LIMIT_EXCEEDED: u32 = 4;
const REFERRAL: u32 = 10;
const NO_SUCH_OBJECT: u32 = 32;
/// How servers say no to a bind: constraint violation (locked), no such object, inappropriate authentication, invalid
/// credentials, insufficient rights, unwilling to perform (disabled).
const BIND_REFUSALS: [u32; 6] = [19, NO_SUCH_OBJECT, 48, 49, 50, 53];

pub(crate) struct Connection {
    ldap: Ldap,
    /// Owns the socket, which so closes also when a deadline drops the connection.
    _driver: JoinSet<Result<(), ldap3::LdapError>>,
}

impl Connection {
    pub async fn open(server: &str, authority: &str) -> Result<Self, LdapError> {
        let is_fit = |url: &Url| {
            matches!(url.scheme(), "ldap" | "ldaps") && url.host_str().is_some_and(|host| !host.is_empty())
        };
        let url = Url::parse(server)
            .ok()
            .filter(is_fit)
            .ok_or_else(|| unusable("its address is neither ldaps://HOST nor ldap://HOST"))?;
        let settings = LdapConnSettings::new()
            .set_config(tls::config(authority).await?)
            .set_starttls(url.scheme() == "ldap");
        let opened = Box::pin(LdapConnAsync::from_url_with_settings(settings, &url)).await;
        let (socket, ldap) = opened.map_err(|error| match error {
            ldap3::LdapError::LdapResult { .. } => {
                unusable("it refuses StartTLS, and nothing is sent without")
            }
            other => broken(other),
        })?;
        let mut driver = JoinSet::new();
        driver.spawn(socket.drive());
        Ok(Self { ldap, _driver: driver })
    }

    /// Returns whether the server takes the password.
    pub async fn bind(&mut self, dn: &str, password: &str) -> Result<bool, LdapError> {
        let result = self.ldap.simple_bind(dn, password).await.map_err(broken)?;
        if BIND_REFUSALS.contains(&result.rc) {
            return Ok(false);
        }
        result.success().map(|_| true).map_err(broken)
    }

    /// Reads one entry. `None` if it is missing, hidden, or on another server.
    pub async fn read(&mut self, dn: &str, attributes: &[&str]) -> Result<Option<Entry>, LdapError> {
        let found =
            self.ldap.search(dn, Scope::Base, "(objectClass=*)", owned(attributes)).await.map_err(broken)?;
        if matches!(found.1.rc, NO_SUCH_OBJECT | REFERRAL) {
            return Ok(None);
        }
        found.success().map_err(broken)?.0.into_iter().next().map(entry).transpose()
    }

    /// Returns all entries below `base` that match, or the first `enough` of them.
    pub async fn search(
        &mut self,
        base: &str,
        filter: &str,
        attributes: &[&str],
        enough: usize,
    ) -> Result<Vec<Entry>, LdapError> {
        let pages = PagedResults::new(PAGE_ENTRIES);
        let stream = self.ldap.streaming_search_with(pages, base, Scope::Subtree, filter, owned(attributes));
        let mut stream = stream.await.map_err(broken)?;
        let mut found = Vec::new();
        while found.len() < enough
            && let Some(next) = stream.next().await.map_err(broken)?
        {
            if !next.is_ref() && !next.is_intermediate() {
                found.push(entry(next)?);
            }
        }
        let result = stream.finish().await;
        match result.rc {
            _ if found.len() >= enough => Ok(found),
            SIZE_LIMIT_EXCEEDED => Err(LdapError::Refused(
                "the directory's size limit for the bind account cuts the answer short".to_owned(),
            )),
            NO_SUCH_OBJECT | REFERRAL => {
                Err(unusable(format!("`{base}` is not on this server, or the bind account may not see it")))
            }
            _ => result.success().map(|_| found).map_err(broken),
        }
    }

    /// Takes leave, so that the server logs no lost connection.
    pub async fn close(mut self) {
        let _ = self.ldap.unbind().await;
    }
}

fn entry(result: ldap3::ResultEntry) -> Result<Entry, LdapError> {
    Entry::read(result.0).ok_or_else(|| unusable("it sends a malformed entry"))
}

fn owned(names: &[&str]) -> Vec<String> {
    names.iter().map(ToString::to_string).collect()
}
