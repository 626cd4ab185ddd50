//! The address of a tenant at a gateway.

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};
use ureq::http::Uri;

/// `https://HOST/t/TENANT`, which is also the tenant's OAuth issuer. It is pasted into shells and settings, so it has no
/// character that ends a quoted string.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct Address {
    origin: String,
    tenant: String,
    /// The virtual server of the URL that was given. Logins and runs are the tenant's, so it is not shown or compared.
    pub(crate) server: Option<String>,
}

impl PartialEq for Address {
    fn eq(&self, other: &Self) -> bool {
        (&self.origin, &self.tenant) == (&other.origin, &other.tenant)
    }
}

impl Address {
    /// `https://HOST`, with the port unless it is the default.
    pub fn origin(&self) -> &str {
        &self.origin
    }

    pub fn tenant(&self) -> &str {
        &self.tenant
    }

    /// Whether `url` leads to this gateway, and to no other tenant there.
    pub fn covers(&self, url: &str) -> bool {
        split(url).is_some_and(|(origin, tenant)| {
            origin == self.origin && tenant.is_none_or(|tenant| tenant == self.tenant)
        })
    }
}

fn is_plain(text: &str) -> bool {
    text.chars().all(|one| one.is_ascii_alphanumeric() || ":._-[]".contains(one))
}

/// Returns the origin, and the tenant if the path names one.
fn split(url: &str) -> Option<(String, Option<String>)> {
    let url = url.trim();
    let uri: Uri = if url.contains("://") { url.parse() } else { format!("https://{url}").parse() }.ok()?;
    let (scheme, usual) =
        [("https", 443), ("http", 80)].into_iter().find(|(name, _)| uri.scheme_str() == Some(name))?;
    let authority = uri.authority()?.as_str().to_ascii_lowercase();
    let authority = authority.strip_suffix(&format!(":{usual}")).unwrap_or(&authority);
    let tenant =
        uri.path().strip_prefix("/t/").and_then(|rest| rest.split('/').next()).filter(|id| !id.is_empty());
    (is_plain(authority) && tenant.is_none_or(is_plain))
        .then(|| (format!("{scheme}://{authority}"), tenant.map(str::to_owned)))
}

/// Accepts every URL below the tenant, such as its MCP endpoint or its page for developers.
impl FromStr for Address {
    type Err = String;

    fn from_str(url: &str) -> Result<Self, String> {
        match split(url) {
            Some((origin, Some(tenant))) => {
                let below = url.trim().split_once(&format!("/t/{tenant}/s/")).map(|(_, below)| below);
                match below.and_then(|below| below.split('/').next()) {
                    Some(id) if id.is_empty() || !is_plain(id) => {
                        Err("the virtual server's name is not valid".to_owned())
                    }
                    server => Ok(Self { server: server.map(str::to_owned), origin, tenant }),
                }
            }
            Some((origin, None)) => {
                Err(format!("the address names no tenant: write it as {origin}/t/TENANT"))
            }
            None => Err("expected an address such as https://mcp.example.com/t/acme".to_owned()),
        }
    }
}

impl TryFrom<String> for Address {
    type Error = String;

    fn try_from(url: String) -> Result<Self, String> {
        url.parse()
    }
}

impl From<Address> for String {
    fn from(address: Address) -> Self {
        address.to_string()
    }
}

impl fmt::Display for Address {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{}/t/{}", self.origin, self.tenant)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_url_of_a_tenant_is_one_address() {
        for given in [
            "https://mcp.example.com/t/acme",
            "https://mcp.example.com/t/acme/mcp/",
            "https://MCP.example.com:443/t/acme/start#install",
            " mcp.example.com/t/acme/s/support/mcp ",
        ] {
            assert_eq!(given.parse::<Address>().unwrap().to_string(), "https://mcp.example.com/t/acme");
        }
        assert_eq!("http://[::1]:7400/t/a".parse::<Address>().unwrap().origin(), "http://[::1]:7400");
        assert!("https://mcp.example.com/mcp".parse::<Address>().unwrap_err().contains("names no tenant"));
        for bad in
            ["", "ftp://a/t/b", "https://me:key@a/t/b", "https://a/t/b'c", "https://a$b/t/c", "https://a/t/"]
        {
            assert!(bad.parse::<Address>().is_err(), "{bad}");
        }
    }

    #[test]
    fn an_address_covers_only_its_own_gateway_and_tenant() {
        let address: Address = "https://a.example/t/acme".parse().unwrap();
        for url in ["https://a.example/t/acme/mcp", "https://a.example:443/v1"] {
            assert!(address.covers(url), "{url}");
        }
        for url in [
            "http://a.example/t/acme",
            "https://a.example.org/t/acme",
            "https://a.example/t/acme2",
            "https://a.example@b",
        ] {
            assert!(!address.covers(url), "{url}");
        }
    }
}
