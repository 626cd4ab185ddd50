//! The `console` section of `node.yaml`.

use http::Uri;
use serde::{Deserialize, Serialize};

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ConsoleConfig {
    /// The port that serves the console: `http`, `admin`, or `none` to turn it off. With `http`, anyone who reaches that
    /// port and has credentials can administer, even if a firewall blocks the admin port.
    #[serde(default)]
    pub port: ConsolePortName,
    /// The scheme, host and port at which browsers reach the console, such as `https://admin.example.com`. Single sign-on
    /// returns there. Defaults to the identity provider's `address` on the HTTP port, and to `admin.advertise` on the admin
    /// port.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub url: Option<String>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum ConsolePortName {
    Http,
    /// The default, which exposes administration on no other port.
    #[default]
    Admin,
    None,
}

impl ConsoleConfig {
    /// Returns `url` as browsers write an origin; `None` if it is not set or not valid.
    pub fn origin(&self) -> Option<String> {
        let url: Uri = self.url.as_ref()?.parse().ok()?;
        let (scheme, authority) = (url.scheme_str()?, url.authority()?.as_str().to_ascii_lowercase());
        let is_loopback = matches!(url.host()?, "localhost" | "127.0.0.1" | "[::1]");
        let default_port = match scheme {
            "https" => ":443",
            "http" if is_loopback => ":80",
            _ => return None,
        };
        let is_bare = url.path() == "/" && url.query().is_none() && !authority.contains('@');
        is_bare.then(|| format!("{scheme}://{}", authority.strip_suffix(default_port).unwrap_or(&authority)))
    }

    pub(super) fn check(&self, refuse: &mut impl FnMut(bool, &'static str, &str)) {
        refuse(
            self.url.is_some() && self.origin().is_none(),
            "console.url",
            "must be https://HOST or https://HOST:PORT, without a path; http is for loopback only",
        );
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn url_is_an_origin() {
        let origin =
            |url: &str| ConsoleConfig { url: Some(url.to_owned()), ..ConsoleConfig::default() }.origin();
        assert_eq!(origin("https://Admin.example.com:443/").as_deref(), Some("https://admin.example.com"));
        assert_eq!(origin("https://admin.example.com").as_deref(), Some("https://admin.example.com"));
        assert_eq!(origin("http://localhost:7400").as_deref(), Some("http://localhost:7400"));
        for wrong in
            ["", "example.com", "http://example.com", "https://example.com/console", "https://a@example.com"]
        {
            assert_eq!(origin(wrong), None, "{wrong}");
        }
    }
}
