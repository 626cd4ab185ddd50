//! Identifies users through GitHub, which offers OAuth 2 with its own API but no OpenID Connect for users.
//! Source: GitHub Docs, "Authorizing OAuth apps" and "REST API endpoints for users".

use http::Request;
use http::header::{ACCEPT, AUTHORIZATION, USER_AGENT};
use only1mcp_domain::model::Protocol;
use serde_json::Value;

use crate::error::ProviderError;
use crate::oauth::OAuth;
use crate::person::{Person, mapped_attributes};
use crate::providers::LoginBinding;

const ISSUER: &str = "https://github.com";
const API: &str = "https://api.github.com";
/// Addresses, organizations and teams.
const SCOPES: &str = "read:user user:email read:org";
/// Maximum number of organizations or teams read.
const LISTED_MAX: usize = 100;

pub struct GitHub<'p>(pub(crate) OAuth<'p>);

fn unusable(what: &str) -> ProviderError {
    ProviderError::Unusable(what.to_owned())
}

impl GitHub<'_> {
    fn scopes(&self) -> String {
        let provider = self.0.provider;
        let has_own = provider.protocol() == Protocol::OAuth && !provider.scopes.is_empty();
        if has_own { provider.scopes.join(" ") } else { SCOPES.to_owned() }
    }

    pub(crate) fn login_address(&self, ties: &LoginBinding) -> String {
        self.0.ask_for_code(&format!("{ISSUER}/login/oauth/authorize"), &self.scopes(), ties)
    }

    /// Fetches a resource that needs `scope`, if the provider record requests that scope.
    async fn get_within(&self, scope: &str, path: &str, token: &str) -> Result<Value, ProviderError> {
        let may = self.scopes().split(' ').any(|own| own == scope || own == "user");
        if may { self.get(&format!("{path}?per_page={LISTED_MAX}"), token).await } else { Ok(Value::Null) }
    }

    pub(crate) async fn person(&self, code: &str, ties: &LoginBinding) -> Result<Person, ProviderError> {
        let token_url = format!("{ISSUER}/login/oauth/access_token");
        let token =
            &self.0.token_endpoint(&token_url).exchange(code, ties).await?.access_token.unwrap_or_default();
        let user = self.get("/user", token).await?;
        let text = |name: &str| user.get(name).and_then(Value::as_str).map(str::to_owned);
        // Login names can be reassigned; the numeric id cannot.
        let subject = user
            .get("id")
            .and_then(Value::as_u64)
            .ok_or_else(|| unusable("it does not say who logged in"))?;
        let addresses = self.get_within("user:email", "/user/emails", token).await?;
        let is = |address: &Value, what: &str| address.get(what).and_then(Value::as_bool) == Some(true);
        let email = list(&addresses).find(|address| is(address, "primary") && is(address, "verified"));
        let organisations = self.get_within("read:org", "/user/orgs", token).await?;
        let teams = self.get_within("read:org", "/user/teams", token).await?;
        let named = |value: &Value, name: &str| value.get(name).and_then(Value::as_str).map(str::to_owned);
        let team = |team: &Value| {
            Some(format!("{}/{}", named(team.get("organization")?, "login")?, named(team, "slug")?))
        };
        Ok(Person {
            subject: subject.to_string(),
            name: text("name").or_else(|| text("login")).unwrap_or_default(),
            email: email.and_then(|address| named(address, "email")),
            groups: list(&organisations)
                .filter_map(|one| named(one, "login"))
                .chain(list(&teams).filter_map(team))
                .collect(),
            second_factor: is(&user, "two_factor_authentication"),
            attributes: mapped_attributes(self.0.provider)
                .filter_map(|(ours, theirs)| Some((ours.clone(), text(theirs)?)))
                .collect(),
            ..Person::default()
        })
    }

    async fn get(&self, path: &str, token: &str) -> Result<Value, ProviderError> {
        let request = Request::get(format!("{API}{path}"))
            .header(ACCEPT, "application/vnd.github+json")
            .header(AUTHORIZATION, format!("Bearer {token}"));
        self.ask(request.body(Vec::new())).await
    }

    async fn ask(&self, request: http::Result<Request<Vec<u8>>>) -> Result<Value, ProviderError> {
        let mut request = request.map_err(|error| unusable(&error.to_string()))?;
        // GitHub refuses requests without one.
        request.headers_mut().insert(USER_AGENT, http::HeaderValue::from_static("only1mcp"));
        let path = request.uri().path().to_owned();
        let answer = self.0.fetch.send(request).await.map_err(ProviderError::Unusable)?;
        // An organization with its own SSO responds only after the user has signed in through it.
        let sign_on = answer.headers().get("x-github-sso").and_then(|value| value.to_str().ok());
        if let Some((_, address)) = sign_on.and_then(|value| value.split_once("url=")) {
            let why = format!("your organisation wants you to log in at {address} first");
            return Err(ProviderError::Refused(why));
        }
        if !answer.status().is_success() {
            return Err(ProviderError::Unusable(format!("{path}: HTTP status {}", answer.status().as_u16())));
        }
        serde_json::from_slice(answer.body()).map_err(|_| unusable("it answers no JSON"))
    }
}

fn list(value: &Value) -> impl Iterator<Item = &Value> {
    value.as_array().into_iter().flatten()
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;
    use std::sync::Arc;

    use futures_util::future::BoxFuture;
    use http::Response;
    use only1mcp_domain::model::Provider;
    use serde_json::json;

    use super::*;
    use crate::Fetch;
    use crate::tests::provider;

    /// A mock that follows GitHub's documentation, since GitHub cannot be run locally.
    #[derive(Clone)]
    struct MockGitHub(BTreeMap<&'static str, Value>);

    impl Fetch for MockGitHub {
        fn send(&self, request: Request<Vec<u8>>) -> BoxFuture<'static, Result<Response<Vec<u8>>, String>> {
            assert!(request.headers().contains_key(USER_AGENT));
            let answer = self.0.get(request.uri().path()).cloned();
            Box::pin(async move {
                let mut response = Response::new(answer.clone().unwrap_or_default().to_string().into_bytes());
                if answer.is_none() {
                    *response.status_mut() = http::StatusCode::FORBIDDEN;
                    let sign_on = "required; url=https://github.com/orgs/acme/sso";
                    response.headers_mut().insert("x-github-sso", sign_on.parse().unwrap());
                }
                Ok(response)
            })
        }
    }

    async fn ask(answers: BTreeMap<&'static str, Value>) -> Result<Person, ProviderError> {
        let provider = provider();
        let github = GitHub(OAuth { provider: &provider, fetch: Arc::new(MockGitHub(answers)) });
        let ties = LoginBinding {
            without_optional_scopes: false,
            state: "s".to_owned(),
            nonce: String::new(),
            verifier: "v".repeat(43),
        };
        let address = github.login_address(&ties);
        assert!(
            address.contains("scope=read%3Auser+user%3Aemail+read%3Aorg") && address.contains("state=s"),
            "{address}"
        );
        github.person("code", &ties).await
    }

    fn answers() -> BTreeMap<&'static str, Value> {
        let address =
            |address: &str, primary: bool| json!({"email": address, "primary": primary, "verified": true});
        BTreeMap::from([
            ("/login/oauth/access_token", json!({"access_token": "gho_x", "token_type": "bearer"})),
            ("/user", json!({"id": 583_231, "login": "octocat", "name": null})),
            ("/user/emails", json!([address("old@example.com", false), address("cat@example.com", true)])),
            ("/user/orgs", json!([{"login": "acme"}])),
            ("/user/teams", json!([{"slug": "platform", "organization": {"login": "acme"}}])),
        ])
    }

    #[tokio::test]
    async fn person_is_the_number_and_teams_are_groups() {
        let person = ask(answers()).await.unwrap();
        assert_eq!((person.subject.as_str(), person.name.as_str()), ("583231", "octocat"));
        assert_eq!(person.email.as_deref(), Some("cat@example.com"));
        assert_eq!(person.groups, ["acme", "acme/platform"]);
    }

    #[tokio::test]
    async fn addresses_are_not_asked_for_without_their_scope() {
        let scopes = vec!["read:user".to_owned(), "read:org".to_owned()];
        let provider = Provider { r#type: "oauth2".to_owned(), scopes, ..provider() };
        let mut answers = answers();
        answers.remove("/user/emails");
        let github = GitHub(OAuth { provider: &provider, fetch: Arc::new(MockGitHub(answers)) });
        let ties = LoginBinding {
            without_optional_scopes: false,
            state: String::new(),
            nonce: String::new(),
            verifier: String::new(),
        };
        let person = github.person("code", &ties).await.unwrap();
        assert_eq!((person.email, person.groups.len()), (None, 2));
    }

    #[tokio::test]
    async fn refusals_say_what_to_do() {
        let mut refused = answers();
        refused.remove("/user/orgs");
        let why = ask(refused).await.unwrap_err().to_string();
        assert!(why.contains("https://github.com/orgs/acme/sso"), "{why}");
        for (error, is_refused) in [("bad_verification_code", true), ("incorrect_client_credentials", false)]
        {
            let mut wrong = answers();
            wrong.insert("/login/oauth/access_token", json!({"error": error}));
            assert_eq!(matches!(ask(wrong).await, Err(ProviderError::Refused(_))), is_refused, "{error}");
        }
    }
}
