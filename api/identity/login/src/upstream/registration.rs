//! How the gateway becomes a client of an authorization server. Source: RFC 7591; MCP 2026-07-28, "Authorization".

use http::header::CONTENT_TYPE;
use http::{Request, StatusCode};
use only1mcp_outbound::oauth::reported;
use serde_json::{Value, json};

use super::client::{BASIC, METHODS, OAuthClient, POST};
use super::discovery::{Server, text};
use super::tokens::{ProtectedResource, safe_url};

/// A registered client's id and secret together. The browser keeps them during the login.
const CLIENT_BYTES_MAX: usize = 4 << 10;
const PUBLIC: &str = "none";
const GRANTS: [&str; 2] = ["authorization_code", "refresh_token"];

/// The gateway's client metadata. `pages` is the base URL of the upstream's login pages.
pub(super) fn description(pages: &str) -> serde_json::Map<String, Value> {
    let description = json!({
        "client_name": "Only1MCP",
        "application_type": if pages.starts_with("https://") { "web" } else { "native" },
        "redirect_uris": [format!("{pages}/callback")],
        "grant_types": GRANTS,
        "response_types": ["code"],
        "token_endpoint_auth_method": PUBLIC,
    });
    description.as_object().cloned().unwrap_or_default()
}

impl ProtectedResource<'_> {
    /// Each login registers anew, so a client that has expired, was forgotten or has other scopes is never used again.
    /// Registering comes before a metadata document, because few servers can reach a company's gateway.
    pub(super) async fn client(
        &self,
        server: &Server,
        pages: &str,
        scope: &str,
    ) -> Result<OAuthClient, String> {
        let given = self.given_client(server);
        if !given.id.is_empty() {
            return Ok(given);
        }
        let has_documents = server.has("client_id_metadata_document_supported");
        let by_document = OAuthClient { id: format!("{pages}/client.json"), ..given };
        let endpoint = match server.text("registration_endpoint") {
            "" if has_documents => return Ok(by_document),
            // The default of MCP 2025-03-26.
            "" => format!("{}/register", safe_url(&by_document.token_url)?.origin().ascii_serialization()),
            advertised => advertised.to_owned(),
        };
        let refusal = match self.register(server, &endpoint, (pages, scope)).await? {
            Ok(client) => return Ok(client),
            Err(_) if has_documents => return Ok(by_document),
            Err(refusal) => refusal,
        };
        Err(format!(
            "its authorization server did not register the gateway ({refusal}); an administrator has to register it \
             there, and give --client-id"
        ))
    }

    /// Returns the client, or the first refusal.
    async fn register(
        &self,
        server: &Server,
        endpoint: &str,
        (pages, scope): (&str, &str),
    ) -> Result<Result<OAuthClient, String>, String> {
        let given = self.given_client(server);
        let methods = match self.oauth.options.client_auth.as_str() {
            "" if server.lists(METHODS, PUBLIC) => vec![PUBLIC],
            // Servers disagree on the details of Basic. Some take only public clients, whatever they list.
            "" if server.lists(METHODS, POST) => vec![POST, PUBLIC],
            "" => vec![BASIC, PUBLIC],
            configured => vec![configured],
        };
        // Some servers grant only registered scopes. Others refuse to register those of a resource.
        let mut scopes = vec![scope, ""];
        scopes.dedup();
        let attempts: Vec<_> =
            methods.iter().flat_map(|method| scopes.iter().map(move |scope| (*method, *scope))).collect();
        let grants = GRANTS.into_iter().filter(|grant| server.may_support("grant_types_supported", grant));
        let (grants, mut refusal) = (Value::from_iter(grants), None);
        for (method, scope) in attempts {
            let mut body = description(pages);
            body.insert("token_endpoint_auth_method".to_owned(), method.into());
            body.insert("grant_types".to_owned(), grants.clone());
            body.extend((!scope.is_empty()).then(|| ("scope".to_owned(), scope.into())));
            let request = Request::post("/").header(CONTENT_TYPE, "application/json");
            let (status, response) =
                self.send(request, &mut safe_url(endpoint)?, Value::from(body).to_string()).await?;
            let [id, secret, assigned] = ["client_id", "client_secret", "token_endpoint_auth_method"]
                .map(|name| text(&response, name).to_owned());
            if id.len() + secret.len() > CLIENT_BYTES_MAX {
                return Ok(Err(format!("its client id and secret exceed {CLIENT_BYTES_MAX} bytes")));
            }
            if status.is_success() && !id.is_empty() {
                let method = if assigned.is_empty() { method.to_owned() } else { assigned };
                return Ok(Ok(OAuthClient { id, secret, repeats_id: method == BASIC, method, ..given }));
            }
            let error = Some(text(&response, "error")).filter(|error| !error.is_empty());
            refusal.get_or_insert(reported(
                error.unwrap_or(status.as_str()),
                text(&response, "error_description"),
            ));
            if status == StatusCode::NOT_FOUND || status.is_server_error() {
                break;
            }
        }
        Ok(Err(refusal.unwrap_or_default()))
    }
}
