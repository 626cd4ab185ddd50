//! Finds an upstream's authorization server. Source: RFC 9728, RFC 8414; MCP 2026-07-28, "Authorization".

use http::Request;
use serde_json::{Value, json};
use url::Url;

use super::tokens::{ProtectedResource, safe_url};

pub(super) struct Server {
    metadata: Value,
    /// The resource indicator (RFC 8707). Empty unless the upstream advertises one, because some servers reject it.
    pub(super) resource: String,
    /// The scopes that the upstream advertises.
    pub(super) scopes: Vec<String>,
}

pub(super) fn text<'v>(object: &'v Value, name: &str) -> &'v str {
    object.get(name).and_then(Value::as_str).unwrap_or_default()
}

fn texts<'v>(object: &'v Value, name: &str) -> impl Iterator<Item = &'v str> + use<'v> {
    object.get(name).and_then(Value::as_array).into_iter().flatten().filter_map(Value::as_str)
}

/// Returns a parameter of `WWW-Authenticate`; empty if there is none.
pub(super) fn parameter<'h>(mut header: &'h str, wanted: &str) -> &'h str {
    while let Some((before, rest)) = header.split_once('=') {
        let value;
        (value, header) = match rest.trim_start().strip_prefix('"') {
            Some(quoted) => quoted.split_once('"').unwrap_or_default(),
            None => rest.split_once([',', ' ']).unwrap_or((rest, "")),
        };
        if before.trim_end().rsplit([' ', ',']).next().is_some_and(|name| name.eq_ignore_ascii_case(wanted)) {
            return value;
        }
    }
    ""
}

impl Server {
    pub(super) fn text(&self, name: &str) -> &str {
        text(&self.metadata, name)
    }

    pub(super) fn lists(&self, name: &str, value: &str) -> bool {
        texts(&self.metadata, name).any(|listed| listed == value)
    }

    pub(super) fn has(&self, name: &str) -> bool {
        self.metadata.get(name) == Some(&Value::Bool(true))
    }
}

fn origin_and_path(url: &Url) -> (String, &str) {
    (url.origin().ascii_serialization(), url.path().trim_end_matches('/'))
}

impl ProtectedResource<'_> {
    /// `hint`: where the upstream has said that its metadata is; may be empty.
    pub(super) async fn discover(&self, mut hint: &str) -> Result<Server, String> {
        let oauth = self.oauth;
        if !oauth.token_url.is_empty() {
            let metadata = json!({
                "issuer": oauth.issuer,
                "authorization_endpoint": oauth.authorize_url,
                "token_endpoint": oauth.token_url,
                "code_challenge_methods_supported": ["S256"],
            });
            return Ok(Server { metadata, resource: String::new(), scopes: Vec::new() });
        }
        let (urls, mut failure): (Vec<Url>, _) = (self.urls().collect(), None);
        for url in &urls {
            // The hint may name the replica that has failed.
            match self.discover_at(url, std::mem::take(&mut hint)).await {
                Ok(server) => return Ok(server),
                Err(why) => failure = failure.or(Some(why)),
            }
        }
        Err(failure.unwrap_or_else(|| "its URL is not valid".to_owned()))
    }

    async fn discover_at(&self, replica: &Url, hint: &str) -> Result<Server, String> {
        let ((origin, path), oauth) = (origin_and_path(replica), self.oauth);
        let usual = format!("{origin}/.well-known/oauth-protected-resource");
        let own = self.first_with("resource", [hint.to_owned(), format!("{usual}{path}"), usual]).await?;
        let resource = text(&own, "resource").to_owned();
        let covers = |named: Url| {
            let directory = |url: &Url| format!("{}/", origin_and_path(url).1);
            self.urls()
                .any(|url| named.origin() == url.origin() && directory(&url).starts_with(&directory(&named)))
        };
        if !resource.is_empty() && !Url::parse(&resource).is_ok_and(covers) {
            return Err("its metadata belongs to another server".to_owned());
        }
        let given = Some(oauth.issuer.as_str()).filter(|issuer| !issuer.is_empty());
        let issuer = given.or(texts(&own, "authorization_servers").next()).unwrap_or(&origin);
        let issuer_url = safe_url(issuer)?;
        let (origin, path) = origin_and_path(&issuer_url);
        let renewals = [
            format!("{origin}/.well-known/oauth-authorization-server{path}"),
            format!("{origin}/.well-known/openid-configuration{path}"),
            format!("{origin}{path}/.well-known/openid-configuration"),
        ];
        let metadata = self.first_with("issuer", renewals).await?;
        if text(&metadata, "issuer").trim_end_matches('/') != issuer.trim_end_matches('/') {
            return Err("its authorization server has no metadata, or that of another issuer".to_owned());
        }
        Ok(Server {
            metadata,
            resource: if oauth.options.omit_resource { String::new() } else { resource },
            scopes: texts(&own, "scopes_supported").map(str::to_owned).collect(),
        })
    }

    /// MCP requires that a server advertises PKCE. Entra ID supports it without saying so, which is accepted for a client
    /// that the administrator has registered.
    pub(super) fn may_assume_pkce(&self, server: &Server) -> bool {
        const METHODS: &str = "code_challenge_methods_supported";
        let is_silent = texts(&server.metadata, METHODS).next().is_none();
        server.lists(METHODS, "S256") || (is_silent && !self.oauth.client_id.is_empty())
    }

    /// Returns the first document that has `member`; `Null` if none has.
    async fn first_with(&self, member: &str, renewals: [String; 3]) -> Result<Value, String> {
        for url in renewals.iter().filter_map(|renewal| Url::parse(renewal).ok()) {
            if let (true, found) = self.send(Request::builder(), &url, String::new()).await?
                && !text(&found, member).is_empty()
            {
                return Ok(found);
            }
        }
        Ok(Value::Null)
    }
}
