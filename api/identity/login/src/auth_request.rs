//! An authorization request in progress. It is stored in an encrypted cookie, and forms refer to it by a secret id.

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use http::StatusCode;
use maud::html;
use only1mcp_design::Tone;
use only1mcp_domain::agent::AgentId;
use only1mcp_domain::command::Secret32;
use only1mcp_domain::{limits, secret};
use only1mcp_identity::LoginBinding;
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};
use url::Url;

use crate::answer::{Answer, see_other};
use crate::cipher::Purpose;
use crate::console::{ConsoleReturn, TestLogin};
use crate::cookies::LONG_COOKIE_BYTES_MAX;
use crate::form::Form;
use crate::http_request::HttpRequest;
use crate::site::Site;

#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub(crate) struct AuthRequest {
    /// Random. The browser's cookie is named after it, and the provider returns it.
    pub(crate) id: String,
    pub(crate) client: String,
    pub(crate) client_id: String,
    /// The agent's name, if the client's id is the URL of a metadata document.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) document_agent: Option<String>,
    /// `None` for a login to the account page.
    pub(crate) redirect: Option<Url>,
    pub(crate) state: String,
    pub(crate) challenge: String,
    pub(crate) resource: String,
    pub(crate) until: u64,
    /// The login id, set after authentication. A cookie planted earlier does not have it.
    pub(crate) login: Option<String>,
    /// Where the person wants to log in next.
    pub(crate) upstream: Option<crate::upstream::LinkRequest>,
    /// The approval that the person wants to see.
    pub(crate) approval: Option<String>,
    /// Set for a login to the console.
    pub(crate) console: Option<ConsoleReturn>,
    /// The user code as it was typed, for a device's login.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) device: Option<String>,
    /// Set for an administrator's test, which logs nobody in.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) test: Option<TestLogin>,
    /// Whether the provider has rejected a scope once.
    #[serde(default)]
    pub(crate) without_optional_scopes: bool,
}

/// What codes and tokens keep of a client's id.
pub(crate) fn short(client_id: &str) -> String {
    URL_SAFE_NO_PAD.encode(Sha256::digest(client_id.as_bytes()))
}

/// The agent of a dynamically registered client, by its [`short`] id. The name that it chose plays no part.
pub(crate) fn registered_agent(short_id: &str) -> AgentId {
    AgentId::self_registered(short_id.get(..16).unwrap_or(short_id))
}

fn cookie_name(id: &str) -> String {
    format!("only1mcp-login-{id}")
}

pub(crate) fn random<const N: usize>() -> Option<[u8; N]> {
    let mut bytes = [0u8; N];
    aws_lc_rs::rand::fill(&mut bytes).ok().map(|()| bytes)
}

impl AuthRequest {
    /// Begins a login that leads to the person's account.
    pub(crate) fn new(site: &Site) -> Result<Self, Answer> {
        let id = URL_SAFE_NO_PAD.encode(random::<16>().ok_or_else(|| site.unavailable())?);
        Ok(Self {
            id,
            client: "Account page".to_owned(),
            until: site.now.0 + limits::LOGIN_STEPS_MS,
            ..Self::default()
        })
    }

    /// Ties the provider's answer to this request. All of it follows from the id, which only this browser has.
    pub(crate) fn ties(&self, cluster: &Secret32) -> LoginBinding {
        let derived =
            |purpose: &str| secret::mac(cluster, &format!("{purpose} of login {}", self.id)).to_string();
        LoginBinding {
            state: self.id.clone(),
            nonce: derived("nonce"),
            verifier: derived("verifier"),
            without_optional_scopes: self.without_optional_scopes,
        }
    }

    /// Whether a client or the console gets the login. Any other login serves only this browser's next pages.
    pub(crate) fn is_for_client(&self) -> bool {
        self.redirect.is_some() || self.console.is_some() || self.device.is_some()
    }

    /// `None` for the console and the gateway's own pages, where the person acts.
    pub(crate) fn agent(&self) -> Option<AgentId> {
        if self.device.is_some() {
            return Some(AgentId::self_registered("device"));
        }
        self.redirect.as_ref()?;
        Some(self.document_agent.as_deref().map_or_else(|| registered_agent(&self.client_id), AgentId::named))
    }

    pub(crate) fn form(&self, site: &Site, page: &str) -> Form {
        Form::to(&site.path(page)).hidden("request", &self.id)
    }

    /// Stores the request in a cookie.
    pub(crate) fn keep(&self, site: &Site, answer: Answer) -> Answer {
        // A node that does not know tests must not take one for a real login.
        let purpose = if self.test.is_some() { Purpose::TestRequest } else { Purpose::Request };
        match site.cipher.seal(purpose, self) {
            Some(kept) if kept.len() <= LONG_COOKIE_BYTES_MAX => {
                site.with_long_cookie(answer, (&cookie_name(&self.id), &kept), limits::LOGIN_STEPS_MS / 1_000)
            }
            Some(_) => site.problem(
                StatusCode::BAD_REQUEST,
                "Your application sent a longer state parameter than a browser can store.",
            ),
            None => site.unavailable(),
        }
    }

    /// Deletes the cookie of a finished request.
    pub(crate) fn forget(&self, site: &Site, answer: Answer) -> Answer {
        let name = cookie_name(&self.id);
        let kept =
            site.cipher.seal(Purpose::Request, self).filter(|kept| kept.len() <= LONG_COOKIE_BYTES_MAX);
        site.with_long_cookie(answer, (&name, kept.as_deref().unwrap_or("-")), 0)
    }

    /// Ends the request, and sends the person back to the client with these parameters.
    pub(crate) fn back(&self, site: &Site, parameters: &[(&str, &str)]) -> Answer {
        let Some(mut address) = self.redirect.clone() else {
            return self.forget(site, site.refused("Your identity provider denied the login."));
        };
        let state = Some(("state", &self.state)).filter(|_| !self.state.is_empty());
        // `iss` prevents mix-up attacks on clients of several servers (RFC 9207).
        address
            .query_pairs_mut()
            .extend_pairs(parameters)
            .extend_pairs(state)
            .append_pair("iss", &site.issuer);
        self.forget(site, see_other(address.as_str()))
    }
}

impl Site {
    /// Returns the request that this browser keeps under the id.
    pub(crate) fn kept(&self, request: &HttpRequest, id: &str) -> Option<AuthRequest> {
        let cookie = request.long_cookie(&cookie_name(id))?;
        let kept = [Purpose::Request, Purpose::TestRequest]
            .into_iter()
            .find_map(|purpose| self.cipher.open(purpose, &cookie));
        kept.filter(|asked: &AuthRequest| asked.id == id && self.now.0 < asked.until)
    }

    /// Like [`Site::kept`], but only before the person is authenticated.
    pub(crate) fn asked(&self, request: &HttpRequest, id: &str) -> Result<AuthRequest, Answer> {
        self.kept(request, id).filter(|asked| asked.login.is_none()).ok_or_else(|| self.expired())
    }

    pub(crate) fn expired(&self) -> Answer {
        let account = html! { a.button href={ (self.issuer) "/account" } { "Go to your account" } };
        self.page("Login failed")
            .status(StatusCode::BAD_REQUEST)
            .outcome(Tone::Warning)
            .text("This login has expired or was started in another browser. Start again from your application or the console.")
            .markup(account)
            .done()
    }
}
