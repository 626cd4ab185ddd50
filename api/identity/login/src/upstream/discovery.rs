//! Finds an upstream's authorization server, in every place where an official SDK looks. Source: RFC 9728, RFC 8414;
//! MCP 2025-03-26 and 2026-07-28, "Authorization".

use http::{Request, StatusCode};
use only1mcp_domain::model::OAuth;
use only1mcp_outbound::oauth::reported;
use serde_json::{Value, json};
use url::{Origin, Url};

use super::tokens::{ProtectedResource, safe_url};

/// The most authorization servers of one upstream that are tried.
const SERVERS_MAX: usize = 8;
const WELL_KNOWN: &str = "/.well-known/";
const OF_RESOURCE: &str = "/.well-known/oauth-protected-resource";
const OF_SERVER: &str = "/.well-known/oauth-authorization-server";
const OF_OPENID: &str = "/.well-known/openid-configuration";

pub(super) struct Server {
    metadata: Value,
    /// The resource indicator (RFC 8707). Empty unless the upstream advertises one, because some servers reject it.
    pub(super) resource: String,
    /// The scopes to request if neither the administrator nor a challenge names any.
    pub(super) scopes: Vec<String>,
}

/// The result of looking for a document in several places.
enum Lookup {
    Found {
        document: Value,
        at: Url,
    },
    Absent,
    /// A place failed with a server error, which some servers return for every unknown path.
    Unknown(StatusCode),
}

pub(super) fn text<'v>(object: &'v Value, name: &str) -> &'v str {
    object.get(name).and_then(Value::as_str).unwrap_or_default()
}

fn texts<'v>(object: &'v Value, name: &str) -> impl Iterator<Item = &'v str> + use<'v> {
    object.get(name).and_then(Value::as_array).into_iter().flatten().filter_map(Value::as_str)
}

impl Server {
    pub(super) fn text(&self, name: &str) -> &str {
        text(&self.metadata, name)
    }

    pub(super) fn lists(&self, name: &str, value: &str) -> bool {
        texts(&self.metadata, name).any(|listed| listed == value)
    }

    /// Whether the server lists the value, or nothing. Many leave out a list although they support the usual values.
    pub(super) fn may_support(&self, name: &str, value: &str) -> bool {
        self.lists(name, value) || texts(&self.metadata, name).next().is_none()
    }

    pub(super) fn has(&self, name: &str) -> bool {
        self.metadata.get(name) == Some(&Value::Bool(true))
    }
}

fn origin_and_path(url: &Url) -> (String, &str) {
    (url.origin().ascii_serialization(), url.path().trim_end_matches('/'))
}

impl ProtectedResource<'_> {
    /// Whether the administrator vouches for an authorization server whose metadata is wrong. A configured client needs
    /// an issuer anyway, so there only the URL of the metadata itself says so.
    pub(super) fn trusts_server(&self) -> bool {
        let OAuth { issuer, client_id, .. } = self.oauth;
        issuer.contains(WELL_KNOWN) || (client_id.is_empty() && !issuer.is_empty())
    }

    /// `hint`: where the upstream has said that its metadata is; may be empty.
    pub(super) async fn discover(&self, mut hint: &str) -> Result<Server, String> {
        let oauth = self.oauth;
        if !oauth.token_url.is_empty() {
            let metadata = json!({
                "issuer": oauth.issuer,
                "authorization_endpoint": oauth.authorize_url,
                "token_endpoint": oauth.token_url,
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
        let own = self.resource_metadata(replica, hint).await?;
        let resource = if self.oauth.options.omit_resource { "" } else { text(&own, "resource") };
        let covers = |named: Url| {
            let directory = |url: &Url| format!("{}/", origin_and_path(url).1);
            self.urls()
                .any(|url| named.origin() == url.origin() && directory(&url).starts_with(&directory(&named)))
        };
        // Otherwise an upstream could obtain tokens that are meant for another server.
        if !resource.is_empty() && !Url::parse(resource).is_ok_and(covers) {
            return Err(format!(
                "its metadata belongs to another server ({}); an administrator can use that URL, or set --omit-resource",
                reported(resource, "")
            ));
        }
        let mut issuers: Vec<&str> = match self.oauth.issuer.as_str() {
            "" => texts(&own, "authorization_servers").chain([text(&own, "authorization_server")]).collect(),
            configured => vec![configured],
        };
        issuers.retain(|issuer| !issuer.is_empty());
        issuers.truncate(SERVERS_MAX);
        let metadata = self.server_metadata(replica, &issuers).await?;
        let mut scopes: Vec<String> = texts(&own, "scopes_supported").map(str::to_owned).collect();
        if scopes.is_empty() {
            // Most scopes of a separate authorization server concern other services.
            let is_own =
                Url::parse(text(&metadata, "issuer")).is_ok_and(|url| url.origin() == replica.origin());
            let offered = texts(&metadata, "scopes_supported").filter(|scope| is_own || *scope == "openid");
            scopes.extend(offered.map(str::to_owned));
        }
        Ok(Server { metadata, resource: resource.to_owned(), scopes })
    }

    /// Returns `Null` if the upstream has none, as before MCP 2025-06-18.
    async fn resource_metadata(&self, replica: &Url, hint: &str) -> Result<Value, String> {
        const MEMBERS: &[&str] = &["resource", "authorization_servers"];
        let (origin, path) = origin_and_path(replica);
        let usual = vec![
            format!("{origin}{OF_RESOURCE}{path}"),
            format!("{origin}{OF_RESOURCE}{}", replica.path()),
            format!("{origin}{OF_RESOURCE}"),
            format!("{origin}{path}{OF_RESOURCE}"),
        ];
        let hinted = replica.join(hint).ok().filter(|_| !hint.is_empty()).map(String::from);
        // A server behind a proxy may name an address that only the proxy reaches.
        let named = self.look_up(MEMBERS, Vec::from_iter(hinted)).await;
        if let Ok(Lookup::Found { document, .. }) = named {
            return Ok(document);
        }
        match self.look_up(MEMBERS, usual).await? {
            Lookup::Found { document, .. } => Ok(document),
            Lookup::Absent | Lookup::Unknown(_) => named.map(|_| Value::Null),
        }
    }

    /// Returns the metadata of the first issuer that has any. Without issuers, the upstream is its own.
    async fn server_metadata(&self, replica: &Url, issuers: &[&str]) -> Result<Value, String> {
        let origin = replica.origin().ascii_serialization();
        let own = [origin.as_str(), replica.as_str()];
        let (mut failure, mut first) = (None, None);
        for issuer in if issuers.is_empty() { &own } else { issuers } {
            match self.metadata_of(issuer).await {
                Ok(Some(metadata)) => return Ok(metadata),
                Ok(None) => first = first.or(Some(issuer)),
                Err(why) => failure = failure.or(Some(why)),
            }
        }
        match (failure, first) {
            (Some(why), _) => Err(why),
            // The default endpoints of MCP 2025-03-26. A configured client's secret goes to no guessed address.
            (None, Some(issuer)) if self.oauth.client_id.is_empty() => {
                let (origin, _) = origin_and_path(&safe_url(issuer)?);
                Ok(json!({
                    "issuer": issuer,
                    "authorization_endpoint": format!("{origin}/authorize"),
                    "token_endpoint": format!("{origin}/token"),
                }))
            }
            (None, _) => {
                Err("its authorization server has no metadata; an administrator can correct the issuer, or \
                              give its endpoints, beginning with --token-url"
                    .to_owned())
            }
        }
    }

    async fn metadata_of(&self, issuer: &str) -> Result<Option<Value>, String> {
        let url = safe_url(issuer)?;
        let ((origin, path), is_registered) = (origin_and_path(&url), !self.oauth.client_id.is_empty());
        let mut places = vec![
            format!("{origin}{OF_SERVER}{path}"),
            format!("{origin}{OF_OPENID}{path}"),
            format!("{origin}{path}{OF_OPENID}"),
            format!("{origin}{path}{OF_SERVER}"),
        ];
        // The root may describe another tenant of the host, which must not get a configured client's secret.
        places.extend((!is_registered).then(|| format!("{origin}{OF_SERVER}")));
        let places = if path.contains(WELL_KNOWN) { vec![issuer.to_owned()] } else { places };
        let (document, at) = match self.look_up(&["token_endpoint"], places).await? {
            Lookup::Found { document, at } => (document, at),
            Lookup::Absent => return Ok(None),
            Lookup::Unknown(status) => return Err(format!("its authorization server returned {status}")),
        };
        // A host may speak for its own issuers. A claim to be another host's could be a mix-up attack (RFC 9207).
        let stated = text(&document, "issuer");
        let Some(origin) = Url::parse(stated).ok().map(|url| url.origin()).filter(Origin::is_tuple) else {
            let mut document = document.as_object().cloned().unwrap_or_default();
            document.insert("issuer".to_owned(), issuer.into());
            return Ok(Some(document.into()));
        };
        if origin == at.origin() || Url::parse(stated) == Ok(url) || self.trusts_server() {
            return Ok(Some(document));
        }
        Err(format!(
            "the metadata of its authorization server names another issuer ({}); an administrator who trusts it can \
             set --issuer {}",
            reported(stated, ""),
            reported(at.as_str(), "")
        ))
    }

    /// Looks for the first document that has one of the members.
    async fn look_up(&self, members: &[&str], places: Vec<String>) -> Result<Lookup, String> {
        let (mut outcome, mut tried) = (Lookup::Absent, Vec::new());
        for mut at in places.iter().filter_map(|place| Url::parse(place).ok()) {
            if tried.contains(&at) {
                continue;
            }
            tried.push(at.clone());
            let (status, document) = self.send(Request::builder(), &mut at, String::new()).await?;
            if status.is_success() && members.iter().any(|member| document.get(member).is_some()) {
                return Ok(Lookup::Found { document, at });
            }
            if status.is_server_error() {
                outcome = Lookup::Unknown(status);
            }
        }
        Ok(outcome)
    }
}
