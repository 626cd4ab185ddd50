//! The JWT bearer grant: an identity provider asserts a person's identity, and its administrator's consent replaces theirs.
//! Source: draft-ietf-oauth-identity-assertion-authz-grant ("ID-JAG").

use http::StatusCode;
use only1mcp_identity::{ADMINISTRATION, Token, same_issuer};
use serde_json::json;

use crate::answer::{Answer, later, ok, refuse};
use crate::complete_login::{LoginAttempt, LoginError, login_id};
use crate::http_request::HttpRequest;
use crate::people;
use crate::site::Site;
use crate::token::TokenIssuer;

pub(crate) const JWT_BEARER_GRANT: &str = "urn:ietf:params:oauth:grant-type:jwt-bearer";

impl TokenIssuer {
    /// Creates a login that lasts as long as one access token. The next token needs a new assertion, so a deactivated
    /// person loses access by then.
    pub(crate) async fn jwt_bearer_grant(&self, site: &Site, visit: &HttpRequest) -> Result<Answer, Answer> {
        let invalid = |why: &str| refuse("invalid_grant", &format!("the assertion is rejected: {why}"));
        let token = Token::parse(visit.get("assertion")).ok_or_else(|| invalid("it is not a JWT"))?;
        let provider = site
            .state
            .login_providers(&site.tenant.id)
            .find(|known| same_issuer(&known.realm(), token.issuer()));
        let provider = provider.ok_or_else(|| invalid("this tenant does not know its issuer"))?;
        let vouched = self.tokens.verify_assertion(provider, &token, &site.issuer, site.now).await;
        let vouched = vouched.map_err(|why| {
            self.port.failed(Some(provider), visit.source, &format!("the assertion: {why}"));
            invalid(&why.to_string())
        })?;
        if !["", vouched.client_id.as_str()].contains(&visit.client_id().as_str()) {
            return Err(invalid("it is for another client"));
        }
        let resource =
            site.resource(&vouched.resource).filter(|resource| !resource.ends_with(ADMINISTRATION));
        let resource = resource
            .ok_or_else(|| refuse("invalid_target", "the resource does not belong to this server"))?;
        let key = login_id(&site.state, &format!("{} vouched {}", token.issuer(), vouched.id));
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
        };
        let index = self.store.complete_login(&attempt, visit).await.map_err(|why| match why {
            LoginError::Refused(why) => invalid(&why),
            LoginError::Unavailable => later("no majority of the cluster answers"),
        })?;
        let (state, _) = self.port.state();
        let key = state.api_keys.get(&key).map(|record| &record.value);
        let key = key.ok_or_else(|| later("the login is not known here yet"))?;
        let (access, seconds) = self.sign(site, key, resource, index)?;
        Ok(ok(
            StatusCode::OK,
            &json!({"access_token": access, "token_type": "Bearer", "expires_in": seconds}),
        ))
    }
}
