//! One encrypted connection, whose searches never pass off a part of the answer as the whole.

use ldap3::adapters::PagedResults;
use ldap3::controls::RawControl;
use ldap3::{Ldap, LdapConnAsync, LdapConnSettings, LdapResult, Scope, StdStream};
use only1mcp_outbound::{Connector, Requester, TlsOptions, parse_certificates};
use tokio::task::JoinSet;
use tokio::time::Duration;
use url::Url;

use crate::entry::{Entry, Range};
use crate::error::{LdapError, broken, not_connected, unusable};
use crate::{Directory, bind};

/// Below the deadline of a login, so that the error names the cause.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(8);

/// Tried in turn while the server rejects the page size, or paging as such. The first is below the usual limits: 500
/// of OpenLDAP, 1,000 of Active Directory.
const PAGE_SIZES: [Option<i32>; 3] = [Some(200), Some(20), None];
/// Protocol error, administrative limit exceeded, unavailable extension, insufficient rights, unwilling to perform.
const PAGING_REJECTIONS: [u32; 5] = [2, 11, 12, INSUFFICIENT_RIGHTS, 53];
/// Of one attribute that comes in ranges.
const VALUES_MAX: usize = 10_000;
const SIZE_LIMIT_EXCEEDED: u32 = 4;
const REFERRAL: u32 = 10;
const NO_SUCH_OBJECT: u32 = 32;
const INSUFFICIENT_RIGHTS: u32 = 50;

pub(crate) struct Connection {
    ldap: Ldap,
    /// Owns the socket, which so closes also when a deadline drops the connection.
    _driver: JoinSet<Result<(), ldap3::LdapError>>,
}

impl Connection {
    pub async fn open(directory: &Directory<'_>) -> Result<Self, LdapError> {
        let Directory { tenant, server, authority, .. } = *directory;
        let is_fit = |url: &Url| {
            matches!(url.scheme(), "ldap" | "ldaps") && url.host_str().is_some_and(|host| !host.is_empty())
        };
        let url = Url::parse(server)
            .ok()
            .filter(is_fit)
            .ok_or_else(|| unusable("its address is neither ldaps://HOST nor ldap://HOST"))?;
        let mut connector = Connector::new(CONNECT_TIMEOUT).on_behalf_of(Requester::tenant(tenant));
        if !authority.trim().is_empty() {
            let authorities = parse_certificates(authority.as_bytes())
                .map_err(|_| unusable("its authority is not a list of certificates in PEM"))?;
            connector = connector.with_tls(TlsOptions::trusting(&authorities));
        }
        let (host, is_starttls) = (url.host_str().unwrap_or_default(), url.scheme() == "ldap");
        let port = url.port().unwrap_or(if is_starttls { 389 } else { 636 });
        let tcp = Box::pin(connector.tcp(host, port)).await.map_err(not_connected)?;
        let settings = LdapConnSettings::new()
            .set_std_stream(StdStream::Tcp(tcp.into_std().map_err(unusable)?))
            .set_config(connector.tls_config(host, port).map_err(not_connected)?)
            .set_starttls(is_starttls);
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

    /// Errors: `Unusable` if the server fails. Any other means that it rejects the account or the password.
    pub async fn bind(&mut self, dn: &str, password: &str) -> Result<(), LdapError> {
        let policy = RawControl { ctype: bind::PASSWORD_POLICY.to_owned(), crit: false, val: None };
        let result = self.ldap.with_controls(policy).simple_bind(dn, password).await.map_err(broken)?;
        match bind::rejection(&result) {
            Some(error) => Err(error),
            None => result.success().map(drop).map_err(broken),
        }
    }

    /// Reads the root DSE. It is optional, so it is empty if the server answers with any error.
    pub async fn root(&mut self, attributes: &[&str]) -> Result<Entry, LdapError> {
        let found =
            self.ldap.search("", Scope::Base, "(objectClass=*)", owned(attributes)).await.map_err(broken)?;
        Ok(found.0.into_iter().next().and_then(|result| Entry::read(result.0)).unwrap_or_default())
    }

    /// Reads one entry. `None` if it is missing, hidden, or on another server.
    pub async fn read(&mut self, dn: &str, attributes: &[&str]) -> Result<Option<Entry>, LdapError> {
        let found =
            self.ldap.search(dn, Scope::Base, "(objectClass=*)", owned(attributes)).await.map_err(broken)?;
        if matches!(found.1.rc, NO_SUCH_OBJECT | REFERRAL | INSUFFICIENT_RIGHTS) {
            return Ok(None);
        }
        found.success().map_err(broken)?.0.into_iter().next().map(entry).transpose()
    }

    /// Fetches the remaining values of the attributes that the server sent only a range of.
    pub async fn complete(&mut self, entry: &mut Entry) -> Result<(), LdapError> {
        let incomplete = || {
            LdapError::Refused("the account has more groups or values than the directory sends".to_owned())
        };
        for first in entry.take_ranges().ok_or_else(incomplete)?.into_iter().filter(|range| range.start == 0)
        {
            let Range { name, mut is_last, mut values, .. } = first;
            while !is_last && values.len() <= VALUES_MAX {
                let rest = self.read(&entry.dn, &[&format!("{name};range={}-*", values.len())]).await?;
                let ranges = rest.and_then(|mut rest| rest.take_ranges()).unwrap_or_default();
                let continues = |next: &Range| {
                    next.name == name
                        && next.start == values.len()
                        && (next.is_last || !next.values.is_empty())
                };
                let next = ranges.into_iter().find(continues).ok_or_else(incomplete)?;
                is_last = next.is_last;
                values.extend(next.values);
            }
            if values.len() > VALUES_MAX {
                return Err(LdapError::Refused(format!("an attribute has more than {VALUES_MAX} values")));
            }
            entry.set(name, values);
        }
        Ok(())
    }

    /// Returns all entries below `base` that match, or the first `enough` of them.
    pub async fn search(
        &mut self,
        base: &str,
        filter: &str,
        attributes: &[&str],
        enough: usize,
    ) -> Result<Vec<Entry>, LdapError> {
        let [first, fallbacks @ ..] = PAGE_SIZES;
        let (mut found, mut result) = self.search_once(first, base, filter, attributes, enough).await?;
        for page_size in fallbacks {
            if found.is_empty() && PAGING_REJECTIONS.contains(&result.rc) {
                (found, result) = self.search_once(page_size, base, filter, attributes, enough).await?;
            }
        }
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

    async fn search_once(
        &mut self,
        page_size: Option<i32>,
        base: &str,
        filter: &str,
        attributes: &[&str],
        enough: usize,
    ) -> Result<(Vec<Entry>, LdapResult), LdapError> {
        let (scope, attributes) = (Scope::Subtree, owned(attributes));
        let stream = match page_size {
            Some(size) => {
                self.ldap
                    .streaming_search_with(PagedResults::new(size), base, scope, filter, attributes)
                    .await
            }
            None => self.ldap.streaming_search(base, scope, filter, attributes).await,
        };
        let mut stream = stream.map_err(broken)?;
        let mut found = Vec::new();
        while found.len() < enough
            && let Some(next) = stream.next().await.map_err(broken)?
        {
            if !next.is_ref() && !next.is_intermediate() {
                found.push(entry(next)?);
            }
        }
        Ok((found, stream.finish().await))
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
