//! Which scopes a login requests. With configured scopes, those and no others. Otherwise those of the upstream's
//! challenge, or else those that it advertises.

use std::collections::BTreeSet;

use http::Request;
use http::header::{ACCEPT, CONTENT_TYPE, USER_AGENT, WWW_AUTHENTICATE};
use only1mcp_cluster::Challenge;
use only1mcp_domain::limits;
use only1mcp_outbound::oauth::reported;
use serde::{Deserialize, Serialize};

use super::challenge::{lacks_scope, parameter, scopes_in};
use super::discovery::Server;
use super::tokens::ProtectedResource;

/// The most that one login requests. They are stored with its tokens, in one record.
pub(super) const SCOPE_BYTES_MAX: usize = 32 << 10;
/// A link and a cookie carry no more. For a longer list, the upstream is asked again when the link is opened.
const LINKED_SCOPE_BYTES_MAX: usize = 2 << 10;

/// What a link asks for.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct LinkRequest {
    pub(super) upstream: String,
    /// The principal for whom the link was created.
    pub(super) principal: Option<String>,
    pub(super) metadata: String,
    pub(super) scopes: Vec<String>,
    /// Whether `metadata` and `scopes` are all that a challenge has said.
    pub(super) has_challenge: bool,
    /// Whether the new login keeps the scopes of the stored one.
    pub(super) is_step_up: bool,
}

impl ProtectedResource<'_> {
    /// Returns the link that answers a challenge. `had`: the scopes that the person's login has requested, if any.
    /// Errors: no login can help, because the administrator has not chosen the scopes.
    pub(super) fn link_for(
        &self,
        challenge: Option<&Challenge>,
        had: Option<&[String]>,
    ) -> Result<LinkRequest, String> {
        let (header, chosen) = (challenge.map_or("", |challenge| &challenge.header), &self.oauth.scopes);
        let had = had.filter(|_| challenge.is_some_and(lacks_scope));
        let mut scopes = scopes_in(header);
        scopes.retain(|scope| had.is_none_or(|had| !had.contains(scope)));
        if !chosen.is_empty() {
            let is_refused = |scope: &String| !chosen.contains(scope);
            if had.is_some() && !scopes.is_empty() && scopes.iter().all(is_refused) {
                let scopes = reported(&scopes.join(" "), "");
                return Err(format!(
                    "this needs a scope that an administrator must add with --scope: {scopes}"
                ));
            }
            scopes.clear();
        }
        let metadata =
            Some(parameter(header, "resource_metadata")).filter(|url| url.len() <= limits::URL_BYTES_MAX);
        let is_short =
            scopes.iter().map(|scope| scope.len() + r#""","#.len()).sum::<usize>() <= LINKED_SCOPE_BYTES_MAX;
        Ok(LinkRequest {
            upstream: self.upstream.id.to_string(),
            principal: None,
            metadata: metadata.unwrap_or_default(),
            scopes: if is_short { scopes } else { Vec::new() },
            has_challenge: is_short && !header.is_empty(),
            is_step_up: had.is_some(),
        })
    }

    /// Finds the authorization server for a link. A link from the console has no challenge, so one is provoked.
    pub(super) async fn server_for(&self, link: &LinkRequest) -> Result<Server, String> {
        let is_known = link.has_challenge || !self.oauth.token_url.is_empty();
        let header =
            if is_known { String::new() } else { self.provoke_challenge().await.unwrap_or_default() };
        let hint =
            if link.metadata.is_empty() { &parameter(&header, "resource_metadata") } else { &link.metadata };
        let (mut server, scopes) = (self.discover(hint).await?, scopes_in(&header));
        if !scopes.is_empty() && !link.is_step_up {
            server.scopes = scopes;
        }
        Ok(server)
    }

    async fn provoke_challenge(&self) -> Option<String> {
        // An HTTP API could take the request for an operation.
        let mut url = self.urls().next().filter(|_| self.upstream.handling.openapi.is_empty())?;
        let request = Request::post("/")
            .header(ACCEPT, "application/json, text/event-stream")
            .header(CONTENT_TYPE, "application/json")
            .header(USER_AGENT, "only1mcp")
            .body(br#"{"jsonrpc":"2.0","id":0,"method":"ping"}"#.to_vec());
        let response = self.fetch(request.ok()?, &mut url).await.ok()?;
        let values = response.headers().get_all(WWW_AUTHENTICATE).iter();
        Some(values.map(|value| String::from_utf8_lossy(value.as_bytes())).collect::<Vec<_>>().join(", "))
    }

    /// Whether a login by this link requests the scopes that [`Self::server_for`] finds.
    pub(super) fn takes_advertised(&self, link: &LinkRequest) -> bool {
        self.oauth.scopes.is_empty() && link.scopes.is_empty()
    }

    /// Returns the scopes of a login by this link. `had`: those of the stored login.
    pub(super) fn scopes_for(
        &self,
        link: &LinkRequest,
        advertised: &[String],
        had: &[String],
    ) -> BTreeSet<String> {
        if !self.oauth.scopes.is_empty() {
            return self.oauth.scopes.iter().cloned().collect();
        }
        let new = if self.takes_advertised(link) { advertised } else { &link.scopes };
        had.iter().filter(|_| link.is_step_up).chain(new).cloned().collect()
    }
}
