//! Tokens for model providers at Azure and Google Cloud, from a service account's key or from the node's identity. That
//! identity is found by the environment variables that the clouds' own libraries read.
//! Source: RFC 7523; RFC 8693; Google's AIP-4112, AIP-4115 and AIP-4117; Azure's "Instance Metadata Service".

use std::time::Duration;

use aws_lc_rs::rand::SystemRandom;
use aws_lc_rs::signature::{RSA_PKCS1_SHA256, RsaKeyPair};
use base64::Engine as _;
use base64::engine::general_purpose::{STANDARD, URL_SAFE_NO_PAD};
use http::Request;
use http::header::{AUTHORIZATION, CONTENT_TYPE};
use only1mcp_domain::model::ModelPreset;
use only1mcp_domain::secret_reference::HasSecrets as _;
use only1mcp_domain::time::TimestampMs;
use only1mcp_outbound::oauth::{Tokens, reported};
use only1mcp_outbound::{Connector, Outbound, Requester};
use serde_json::{Value, json};
use url::Url;

use super::client::{OAuthClient, Token};
use super::discovery::text;
use super::tokens::{ProtectedResource, safe_url};
use crate::jwt_bearer::JWT_BEARER_GRANT;

/// Also the audience of assertions that are sent elsewhere, such as to a private endpoint.
const GOOGLE_TOKEN_URL: &str = "https://oauth2.googleapis.com/token";
const GOOGLE_LIFETIME_S: u64 = 3_600;
const METADATA_TIMEOUT: Duration = Duration::from_secs(10);
const METADATA_BYTES_MAX: usize = 64 << 10;

fn variable(name: &str) -> Option<String> {
    std::env::var(name).ok().filter(|value| !value.is_empty())
}

/// Kubernetes replaces token files, so they are read each time.
async fn read_file(path: &str) -> Result<String, String> {
    let text = tokio::fs::read_to_string(path).await;
    Ok(text.map_err(|error| format!("the node cannot read {path} ({error})"))?.trim().to_owned())
}

impl ProtectedResource<'_> {
    pub(super) async fn cloud_token(&self, now: TimestampMs) -> Result<Token, String> {
        let parse =
            |json: &str| serde_json::from_str(json.trim_start_matches('\u{feff}')).unwrap_or(Value::Null);
        if !self.upstream.uses_node_identity() {
            self.upstream.ensure_resolved()?;
            return self.service_account_token(&parse(&self.oauth.client_secret), now).await;
        }
        if !self.upstream.has_preset(ModelPreset::Vertex) {
            return self.azure_token(now).await;
        }
        let Some(path) = variable("GOOGLE_APPLICATION_CREDENTIALS") else {
            let host = variable("GCE_METADATA_HOST").unwrap_or_else(|| "metadata.google.internal".to_owned());
            let url = format!("http://{host}/computeMetadata/v1/instance/service-accounts/default/token");
            return metadata_token(&url, &[("scopes", &self.scope())], ("metadata-flavor", "Google"), now)
                .await;
        };
        let file = parse(&read_file(&path).await?);
        if text(&file, "type") == "external_account" {
            self.federated_token(&file, now).await
        } else {
            self.service_account_token(&file, now).await
        }
    }

    async fn granted(
        &self,
        mut client: OAuthClient,
        grant: &[(&str, &str)],
        now: TimestampMs,
    ) -> Result<Token, String> {
        self.token(&mut client, grant, now).await.map_err(|failure| failure.why)
    }

    /// Uses workload identity on Kubernetes, and otherwise the machine's managed identity.
    async fn azure_token(&self, now: TimestampMs) -> Result<Token, String> {
        let (scope, client_id) = (self.scope(), variable("AZURE_CLIENT_ID").unwrap_or_default());
        let address = |name, default: &str| {
            variable(name).as_deref().unwrap_or(default).trim_end_matches('/').to_owned()
        };
        let Some((path, tenant)) = variable("AZURE_FEDERATED_TOKEN_FILE").zip(variable("AZURE_TENANT_ID"))
        else {
            let host = address("AZURE_POD_IDENTITY_AUTHORITY_HOST", "http://169.254.169.254");
            let resource = scope.trim_end_matches("/.default");
            let query = [("api-version", "2018-02-01"), ("resource", resource), ("client_id", &client_id)];
            let url = format!("{host}/metadata/identity/oauth2/token");
            return metadata_token(&url, &query, ("metadata", "true"), now).await;
        };
        let authority = address("AZURE_AUTHORITY_HOST", "https://login.microsoftonline.com");
        let scheme = if authority.contains("://") { "" } else { "https://" };
        let client =
            OAuthClient::public(&client_id, &format!("{scheme}{authority}/{tenant}/oauth2/v2.0/token"));
        let assertion = read_file(&path).await?;
        let grant = [
            ("grant_type", "client_credentials"),
            ("scope", &scope),
            ("client_assertion_type", "urn:ietf:params:oauth:client-assertion-type:jwt-bearer"),
            ("client_assertion", &assertion),
        ];
        self.granted(client, &grant, now).await
    }

    async fn service_account_token(&self, key: &Value, now: TimestampMs) -> Result<Token, String> {
        let scope = Some(self.scope()).filter(|scope| !scope.is_empty());
        let claims = json!({
            "iss": text(key, "client_email"),
            "aud": GOOGLE_TOKEN_URL,
            "scope": scope.as_deref().or(ModelPreset::Vertex.token_scope()),
            "iat": now.0 / 1_000,
            "exp": now.0 / 1_000 + GOOGLE_LIFETIME_S,
        });
        let assertion =
            sign(key, &claims).ok_or("its credentials are not the JSON key of a service account")?;
        let url =
            [self.oauth.token_url.as_str(), text(key, "token_uri")].into_iter().find(|url| !url.is_empty());
        let client = OAuthClient::public("", url.unwrap_or(GOOGLE_TOKEN_URL));
        self.granted(client, &[("grant_type", JWT_BEARER_GRANT), ("assertion", &assertion)], now).await
    }

    /// Workload identity federation, for nodes outside Google Cloud.
    async fn federated_token(&self, config: &Value, now: TimestampMs) -> Result<Token, String> {
        let path = config.pointer("/credential_source/file").and_then(Value::as_str);
        let subject =
            read_file(path.ok_or("the node's external account has no credential_source.file")?).await?;
        let scope = self.scope();
        let grant = [
            ("grant_type", "urn:ietf:params:oauth:grant-type:token-exchange"),
            ("audience", text(config, "audience")),
            ("scope", &scope),
            ("requested_token_type", "urn:ietf:params:oauth:token-type:access_token"),
            ("subject_token_type", text(config, "subject_token_type")),
            ("subject_token", &subject),
        ];
        let token = self.granted(OAuthClient::public("", text(config, "token_url")), &grant, now).await?;
        let url = text(config, "service_account_impersonation_url");
        if url.is_empty() {
            return Ok(token);
        }
        let request = Request::post(url)
            .header(AUTHORIZATION, format!("Bearer {}", token.access))
            .header(CONTENT_TYPE, "application/json");
        let body = json!({"scope": [scope], "lifetime": format!("{GOOGLE_LIFETIME_S}s")});
        let (_, answer) = self.send(request, &mut safe_url(url)?, body.to_string()).await?;
        match (text(&answer, "accessToken"), answer.get("error").unwrap_or(&Value::Null)) {
            ("", error) => Err(format!(
                "the node may not impersonate its service account ({})",
                reported(text(error, "status"), text(error, "message"))
            )),
            (access, _) => Ok(Token::new(access.to_owned(), Some(GOOGLE_LIFETIME_S), now)),
        }
    }
}

/// Returns a JWT that is signed with a service account's key.
fn sign(key: &Value, claims: &Value) -> Option<String> {
    let lines = text(key, "private_key").lines().filter(|line| !line.starts_with('-'));
    let pair = RsaKeyPair::from_pkcs8(&STANDARD.decode(lines.collect::<String>()).ok()?).ok()?;
    let header = json!({"alg": "RS256", "typ": "JWT", "kid": text(key, "private_key_id")});
    let message = [&header, claims].map(|part| URL_SAFE_NO_PAD.encode(part.to_string())).join(".");
    let mut signature = vec![0; pair.public_modulus_len()];
    pair.sign(&RSA_PKCS1_SHA256, &SystemRandom::new(), message.as_bytes(), &mut signature).ok()?;
    Some(format!("{message}.{}", URL_SAFE_NO_PAD.encode(signature)))
}

/// Asks the machine's metadata service, which no proxy can reach.
async fn metadata_token(
    url: &str,
    query: &[(&str, &str)],
    (name, value): (&str, &str),
    now: TimestampMs,
) -> Result<Token, String> {
    let failed =
        |why: &dyn std::fmt::Display| format!("the node's metadata service gives it no identity ({why})");
    let url = Url::parse_with_params(url, query.iter().filter(|(_, value)| !value.is_empty()));
    let request = Request::get(url.map_err(|error| failed(&error))?.as_str()).header(name, value);
    let request = request.body(Default::default()).map_err(|error| failed(&error))?;
    let client: Outbound =
        Outbound::with(Connector::new(METADATA_TIMEOUT).on_behalf_of(Requester::Operator).without_proxy());
    let response = client.fetch(request, METADATA_TIMEOUT, METADATA_BYTES_MAX).await;
    let response = response.map(|response| response.map(Vec::from)).map_err(|error| error.to_string());
    let tokens = Tokens::of_response(response).map_err(|error| failed(&error))?;
    Ok(Token::new(tokens.access_token.ok_or_else(|| failed(&"no access token"))?, tokens.expires_in_s, now))
}
