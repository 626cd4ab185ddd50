//! The JWT bearer grant: an identity provider asserts a person's identity, and its administrator's consent replaces theirs.
//! Source: draft-ietf-oauth-identity-assertion-authz-grant ("ID-JAG").

use std::collections::BTreeSet;

use http::StatusCode;
use only1mcp_domain::ids::ApiKeyId;
use only1mcp_domain::model::{Glob, Provider};
use only1mcp_identity::{ADMINISTRATION, Token, same_issuer};
use serde_json::json;

use crate::answer::{Answer, later, ok, refuse};
use crate::complete_login::{LoginAttempt, LoginError, login_id};
use crate::http_request::HttpRequest;
use crate::people;
use crate::site::{Site, covers};
use crate::token::TokenIssuer;

pub(crate) const JWT_BEARER_GRANT: &str = "urn:ietf:params:oauth:grant-type:jwt-bearer";

impl TokenIssuer {
    /// Creates a login that lasts as long as one access token. Assertions are short-lived, so a deactivated person
    /// loses access soon.
    pub(crate) async fn jwt_bearer_grant(
        &self,
        site: &Site,
        request: &HttpRequest,
    ) -> Result<Answer, Answer> {
        let invalid = |why: &str| refuse("invalid_grant", &format!("the assertion is rejected: {why}"));
        let token = Token::parse(request.get("assertion")).ok_or_else(|| invalid("it is not a JWT"))?;
        // Another record for the same issuer must not lift the scopes.
        let provider = site
            .state
            .login_providers(&site.tenant.id)
            .filter(|known| same_issuer(&known.realm(), token.issuer()))
            .min_by_key(|known| known.scope_tools.is_empty());
        let provider = provider.ok_or_else(|| invalid("this tenant does not know its issuer"))?;
        let vouched = self.tokens.verify_assertion(provider, &token, &site.issuer, site.now).await;
        let vouched = vouched.map_err(|why| {
            self.port.failed(Some(provider), request.source, &format!("the assertion: {why}"));
            invalid(&why.to_string())
        })?;
        if !["", vouched.client_id.as_str()].contains(&request.client_id().as_str()) {
            return Err(invalid("it is for another client"));
        }
        let resource = resource(site, &vouched.resources, request.get("resource"))
            .ok_or_else(|| refuse("invalid_target", "the resource does not belong to this gateway"))?;
        let (scope, tools) = granted_scope(provider, &vouched.scopes, request.get("scope"))?.unzip();
        let cause = format!("{} vouched {}", token.issuer(), vouched.id);
        // Another node may have revoked its earlier token a moment ago.
        if site.state.api_keys.contains_key(&login_id(&site.state, &cause)) && !self.port.catch_up().await {
            return Err(later("no majority of the cluster answers"));
        }
        let key = self.next_login_id(&cause).map_err(|why| {
            self.port.failed(Some(provider), request.source, why);
            invalid(why)
        })?;
        let (person, client, lasts_ms) = (&vouched.person, &vouched.client_id, site.token_ms());
        let owner = people::linked(&site.state, provider, &person.subject);
        if owner.is_some_and(|owner| people::has_token_ended(&site.state, provider, person, owner)) {
            return Err(invalid("it was issued before the user's sessions were ended"));
        }
        let attempt = LoginAttempt {
            provider,
            person,
            client,
            lasts_ms,
            id: &key,
            has_browser: false,
            roles: Vec::new(),
            tools: tools.unwrap_or_default(),
            agent: vouched.agent.clone(),
        };
        let index = self.store.complete_login(&attempt, request).await.map_err(|why| match why {
            LoginError::Refused(why) => invalid(&why),
            LoginError::Unavailable => later("no majority of the cluster answers"),
        })?;
        let (state, _) = self.port.state();
        let key = state.api_keys.get(&key).map(|record| &record.value);
        let key = key.ok_or_else(|| later("the login is not known here yet"))?;
        let (access, seconds) = self.sign(site, key, resource, index, None)?;
        let mut response = json!({"access_token": access, "token_type": "Bearer", "expires_in": seconds});
        if let Some((fields, scope)) = response.as_object_mut().zip(scope) {
            fields.insert("scope".to_owned(), scope.into());
        }
        Ok(ok(StatusCode::OK, &response))
    }

    /// Returns the id for an assertion's next login. Ids are unique, so only one of concurrent requests gets a token.
    fn next_login_id(&self, cause: &str) -> Result<ApiKeyId, &'static str> {
        let (state, now) = self.port.state();
        let mut id = login_id(&state, cause);
        while let Some(key) = state.api_keys.get(&id).map(|record| &record.value) {
            let expires_at = key.expires_at.unwrap_or(now);
            if key.revoked_at.is_some_and(|at| at < expires_at) {
                return Err("its login was ended: get a new assertion");
            }
            // Clients renew a little early.
            if expires_at.since_ms(now) > expires_at.since_ms(key.created_at) / 5 {
                return Err(
                    "this login exists already: use its access token until that expires, or get a new assertion",
                );
            }
            id = login_id(&state, &format!("after {id}\n{cause}"));
        }
        Ok(id)
    }
}

/// Returns the token's audience: the requested resource if the assertion permits it, or else the first that it permits.
fn resource(site: &Site, permitted: &[String], requested: &str) -> Option<String> {
    let own = |address: &str| site.resource(address).filter(|own| !own.ends_with(ADMINISTRATION));
    let requested = own(requested);
    if permitted.is_empty() {
        return requested;
    }
    let permitted: Vec<String> = permitted.iter().filter_map(|address| own(address)).collect();
    requested
        .filter(|requested| permitted.iter().any(|own| covers(own, requested)))
        .or_else(|| permitted.first().cloned())
}

/// Returns the token's scope and the items that it covers; `None` if the provider's scopes are ignored.
fn granted_scope(
    provider: &Provider,
    asserted: &[String],
    requested: &str,
) -> Result<Option<(String, Vec<Glob>)>, Answer> {
    if provider.scope_tools.is_empty() {
        return Ok(None);
    }
    // Clients copy `offline_access` from the metadata. It selects no items.
    let requested: BTreeSet<&str> =
        requested.split_whitespace().filter(|scope| *scope != "offline_access").collect();
    let is_granted = |scope: &&str| {
        provider.scope_tools.contains_key(*scope) && (requested.is_empty() || requested.contains(scope))
    };
    let scopes: BTreeSet<&str> = asserted.iter().map(String::as_str).filter(is_granted).collect();
    let patterns: BTreeSet<&str> =
        scopes.iter().chain(&["*"]).flat_map(|scope| provider.tools_of_scope(scope)).collect();
    let tools: Vec<Glob> = patterns.into_iter().filter_map(|pattern| Glob::new(pattern).ok()).collect();
    // A key without patterns would cover everything.
    if tools.is_empty() {
        let known = provider.scope_tools.keys().map(String::as_str).collect::<Vec<_>>().join(" ");
        return Err(refuse(
            "invalid_scope",
            &format!("the assertion and the request need one of these scopes: {known}"),
        ));
    }
    Ok(Some((Vec::from_iter(scopes).join(" "), tools)))
}
