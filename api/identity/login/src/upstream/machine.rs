//! Tokens that a node obtains without a person and caches in memory: by client credentials or by token exchange.
//! Source: RFC 6749, 4.4; RFC 8693.

use only1mcp_cluster::{NoToken, TokenRequest};
use only1mcp_domain::ids::{Digest, PrincipalId, TenantId};
use only1mcp_domain::model::Flow;
use serde_json::json;
use tokio::time::Instant;

use super::challenge::{lacks_scope, parameter, scopes_in};
use super::client::Token;
use super::tokens::{ProtectedResource, Renewal};
use crate::auth_request::random;
use crate::upstream::UpstreamTokens;

const SUBJECT_TOKEN_TTL_S: u64 = 60;

impl UpstreamTokens {
    pub(super) async fn machine_token(
        &self,
        protected: &ProtectedResource<'_>,
        request: &TokenRequest,
    ) -> Result<String, NoToken> {
        let has_scopes = !protected.scope().is_empty();
        let challenge = request.challenge.as_ref();
        if challenge.is_some_and(|challenge| challenge.is_repeated || (has_scopes && lacks_scope(challenge)))
        {
            return Err(
                "it rejects the tokens that its authorization server issues: check scopes and audience"
                    .into(),
            );
        }
        let (since, mut renewal) = (Instant::now(), protected.renewal(request).lock_owned().await);
        renewal.token.take_if(|token| token.is_refused_in(request));
        let is_due = renewal.token.as_ref().is_none_or(|token| token.is_due(self.port.state().1));
        if is_due && renewal.failure(since, renewal.token.is_none()).is_none() {
            match self.new_token(protected, request, &mut renewal).await {
                Ok(token) => renewal.token = Some(token),
                Err(why) => renewal.failed = Some((Instant::now(), why.into())),
            }
        }
        renewal
            .token
            .as_ref()
            .map(|token| token.access.clone())
            .ok_or_else(|| renewal.failure(since, true).unwrap_or("none was issued".into()))
    }

    async fn new_token(
        &self,
        protected: &ProtectedResource<'_>,
        request: &TokenRequest,
        renewal: &mut Renewal,
    ) -> Result<Token, String> {
        if protected.upstream.uses_node_identity() || protected.oauth.flow == Flow::ServiceAccount {
            return Box::pin(protected.cloud_token(self.port.state().1)).await;
        }
        let header = request.challenge.as_ref().map_or("", |challenge| &challenge.header);
        let hint = Some(parameter(header, "resource_metadata")).filter(|hint| !hint.is_empty());
        let hint = hint.unwrap_or_else(|| renewal.hint.clone());
        let (server, mut scopes) = (protected.discover(&hint).await?, std::mem::take(&mut renewal.scopes));
        let mut client = protected.given_client(&server);
        if request.challenge.as_ref().is_some_and(lacks_scope) {
            scopes.extend(Some(scopes_in(header)).filter(|named| !named.is_empty()).unwrap_or(server.scopes));
        }
        let scope = Some(protected.scope()).filter(|configured| !configured.is_empty());
        let scope = scope.unwrap_or_else(|| Vec::from_iter(scopes.clone()).join(" "));
        let caller = request.caller.as_ref().filter(|_| protected.upstream.is_personal());
        let subject = caller
            .map(|caller| {
                self.subject_token(caller, protected, &client.token_url)
                    .ok_or("this node cannot vouch for the caller")
            })
            .transpose()?;
        let mut grant = vec![("scope", scope.as_str()), ("audience", &protected.oauth.audience)];
        match &subject {
            Some(subject) => grant.extend([
                ("grant_type", "urn:ietf:params:oauth:grant-type:token-exchange"),
                ("subject_token_type", "urn:ietf:params:oauth:token-type:jwt"),
                ("subject_token", subject),
            ]),
            None => grant.push(("grant_type", "client_credentials")),
        }
        if let Some(accepted) = renewal.method.clone() {
            (client.method, client.repeats_id) = accepted;
        }
        let token =
            protected.token(&mut client, &grant, self.port.state().1).await.map_err(|refusal| refusal.why)?;
        (renewal.method, renewal.hint, renewal.scopes) =
            (Some((client.method, client.repeats_id)), hint, scopes);
        Ok(token)
    }

    /// The audience is the token endpoint, so the token cannot be replayed elsewhere.
    fn subject_token(
        &self,
        (tenant, principal): &(TenantId, PrincipalId),
        protected: &ProtectedResource<'_>,
        token_url: &str,
    ) -> Option<String> {
        let (state, now) = self.port.state();
        let person = self
            .port
            .open_person(&state, &state.principals.get(&(tenant.clone(), principal.clone()))?.value)?;
        let mut claims = json!({
            "iss": format!("{}/t/{tenant}", protected.oauth.address),
            "sub": principal.as_str(),
            "aud": token_url,
            "iat": now.0 / 1_000,
            "exp": now.0 / 1_000 + SUBJECT_TOKEN_TTL_S,
            "jti": Digest(random()?).to_string(),
        });
        if !person.email.is_empty() {
            claims.as_object_mut()?.insert("email".to_owned(), person.email.into());
        }
        self.own.sign_assertion(&state, tenant, &claims, now)
    }
}
