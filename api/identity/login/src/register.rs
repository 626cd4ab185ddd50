//! Dynamic client registration (RFC 7591). Nothing is stored: the client id contains the encrypted registration.

use std::sync::Arc;

use axum::extract::{Path, State};
use http::StatusCode;
use serde::{Deserialize, Serialize};
use serde_json::json;
use url::{Host, Url};

use crate::answer::{Answer, later, ok, refuse};
use crate::cipher::Purpose;
use crate::device::DEVICE_GRANT;
use crate::http_request::HttpRequest;
use crate::store::LoginStore;

/// The size limit of a registration, because client ids appear in URLs.
const REDIRECTS_BYTES_MAX: usize = 1_500;
const NAME_CHARS_MAX: usize = 60;

/// A client, as its id describes it.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct Client {
    #[serde(rename = "n")]
    pub(crate) name: String,
    /// The redirect URIs.
    #[serde(rename = "r")]
    pub(crate) redirects: Vec<String>,
}

#[derive(Deserialize)]
struct Registration {
    #[serde(default)]
    client_name: Option<String>,
    #[serde(default)]
    redirect_uris: Vec<String>,
    #[serde(default)]
    grant_types: Option<Vec<String>>,
}

pub(crate) async fn register(
    State(store): State<Arc<LoginStore>>,
    Path(tenant): Path<String>,
    request: HttpRequest,
) -> Result<Answer, Answer> {
    let site = store.site(&tenant, &request)?;
    let client = Client::read(&request.body).map_err(|(error, why)| refuse(error, &why))?;
    let id = site
        .cipher
        .seal(Purpose::Client, &client)
        .ok_or_else(|| later("the random number generator failed"))?;
    let response = json!({
        "client_id": id,
        "client_id_issued_at": site.now.0 / 1_000,
        "client_name": client.name,
        "redirect_uris": client.redirects,
        "grant_types": ["authorization_code", "refresh_token", DEVICE_GRANT],
        "response_types": ["code"],
        "token_endpoint_auth_method": "none",
    });
    Ok(ok(StatusCode::CREATED, &response))
}

/// Whether nobody between the person and the client can read what is sent to the address.
fn is_safe(redirect: &str) -> bool {
    Url::parse(redirect).is_ok_and(|url| {
        let is_plain = url.fragment().is_none() && url.username().is_empty() && url.password().is_none();
        is_plain
            && (url.scheme() == "https" && url.has_host() || is_on_loopback(&url) || is_private_scheme(&url))
    })
}

/// Whether the URL opens an application on the person's device, as `cursor://…` does. Source: RFC 8252, 7.1.
pub(crate) fn is_private_scheme(url: &Url) -> bool {
    /// Schemes that the browser or the system handles: they run code, read files, or send the URL to another host.
    const RESERVED: &str = "about afp blob chrome chrome-extension content data dav davs edge facetime file filesystem ftp \
        ftps git googlechrome googlechromes gopher http https intent jar javascript ldap ldaps mailto microsoft-edge \
        moz-extension nfs resource rtsp search search-ms sftp shell sip sips smb sms ssh tel telnet urn vbscript view-source \
        vnc webcal ws wss x-safari-http x-safari-https";
    let scheme = url.scheme();
    // `web+…` is handled by a web site, `ms-…` by Windows, and a single letter is a drive.
    let is_handled = scheme.starts_with("web+") || scheme.starts_with("ms-") || scheme.len() == 1;
    !is_handled && !url.cannot_be_a_base() && !RESERVED.split(' ').any(|reserved| reserved == scheme)
}

pub(crate) fn is_on_loopback(url: &Url) -> bool {
    let own = match url.host() {
        Some(Host::Domain(name)) => name == "localhost",
        Some(Host::Ipv4(ip)) => ip.is_loopback(),
        Some(Host::Ipv6(ip)) => ip.is_loopback(),
        None => false,
    };
    url.scheme() == "http" && own
}

impl Client {
    /// Parses client metadata. Errors: the OAuth error code and its description.
    pub(crate) fn read(text: &[u8]) -> Result<Self, (&'static str, String)> {
        let wanted: Registration = serde_json::from_slice(text).map_err(|error| {
            ("invalid_client_metadata", format!("the registration cannot be read: {error}"))
        })?;
        // One unusable address does not fail a registration that has others.
        let redirects: Vec<String> =
            wanted.redirect_uris.into_iter().filter(|redirect| is_safe(redirect)).collect();
        let wrong = |why: &str| Err(("invalid_redirect_uri", why.to_owned()));
        if redirects.is_empty() && !wanted.grant_types.iter().flatten().any(|grant| grant == DEVICE_GRANT) {
            return wrong(
                "none of the addresses is https, http on the person's own computer, or of the application's own scheme",
            );
        }
        if redirects.iter().map(String::len).sum::<usize>() > REDIRECTS_BYTES_MAX {
            return wrong("the addresses are too long: register fewer");
        }
        let name = wanted
            .client_name
            .unwrap_or_default()
            .chars()
            .filter(|c| !c.is_control())
            .take(NAME_CHARS_MAX)
            .collect();
        Ok(Self { name, redirects })
    }

    /// Returns the redirect URI; `None` if the client did not register it. Any port is accepted on loopback, because native
    /// applications choose a free one (RFC 8252, 7.3).
    pub(crate) fn redirect(&self, wanted: &str) -> Option<Url> {
        if wanted.is_empty() {
            let [only] = self.redirects.as_slice() else { return None };
            return Url::parse(only).ok();
        }
        let url = Url::parse(wanted).ok()?;
        let without_port = |url: &Url| {
            let mut url = url.clone();
            url.set_port(None).ok().map(|()| url)
        };
        let registered = |known: &String| {
            let same_but_port = || {
                let known = Url::parse(known).ok().filter(is_on_loopback)?;
                Some(without_port(&known)? == without_port(&url)?)
            };
            known == wanted || same_but_port() == Some(true)
        };
        self.redirects.iter().any(registered).then_some(url)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn addresses_must_be_safe() {
        for safe in [
            "https://claude.ai/api/mcp/auth_callback",
            "http://127.0.0.1/callback",
            "http://[::1]:1/",
            "http://localhost:9/x",
            "cursor://anysphere.cursor/callback",
        ] {
            assert!(is_safe(safe), "{safe}");
        }
        for unsafe_one in [
            "http://example.com/callback",
            "javascript:alert(1)",
            "https://",
            "/callback",
            "https://user@example.com/",
            "https://example.com/#part",
            "http://localhost.example.com/",
        ] {
            assert!(!is_safe(unsafe_one), "{unsafe_one}");
        }
    }

    #[test]
    fn people_are_sent_to_registered_addresses_alone() {
        let texts = |all: &[&str]| all.iter().map(|one| (*one).to_owned()).collect();
        let client = Client {
            name: String::new(),
            redirects: texts(&["https://app.example/back", "http://localhost/cb"]),
        };
        let sent = |wanted: &str| client.redirect(wanted).map(String::from);
        assert_eq!(sent("https://app.example/back").as_deref(), Some("https://app.example/back"));
        assert_eq!(sent("http://localhost:4711/cb").as_deref(), Some("http://localhost:4711/cb"));
        for wrong in [
            "",
            "https://app.example/back/",
            "https://app.example:444/back",
            "https://app.example/back?next=x",
            "http://localhost:1/other",
            "http://127.0.0.1:1/cb",
            "https://app.example.evil/back",
            "http://localhost:1@evil.example/cb",
        ] {
            assert_eq!(sent(wrong), None, "{wrong}");
        }
        let only = Client { redirects: texts(&["https://app.example/back"]), ..client };
        assert!(only.redirect("").is_some(), "the only one need not be named");
    }
}
