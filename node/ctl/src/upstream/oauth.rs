//! The arguments that say how the gateway gets tokens or personal keys for an upstream.

use clap::{ArgGroup, Args, ValueEnum};
use only1mcp_domain::model::{Flow, OAuthOptions};
use only1mcp_proto::model as m;
use serde_json::{Value, json};

use super::command::from_environment;
use crate::integrations::secret;
use crate::parse::pair;

#[derive(ValueEnum, Clone, Copy, PartialEq, Eq, Debug)]
enum FlowArg {
    /// One token for the gateway.
    ClientCredentials,
    /// A token for each caller, for whom the gateway vouches (RFC 8693).
    TokenExchange,
    /// Each person logs in at the upstream.
    Login,
}

#[derive(Args, Debug)]
#[command(next_help_heading = "OAuth and personal keys", group(ArgGroup::new("flow").args(["oauth", "personal_key"])))]
pub(crate) struct OAuthArgs {
    /// How the gateway gets tokens for the upstream.
    #[arg(long, value_name = "FLOW")]
    oauth: Option<FlowArg>,
    /// Where browsers and the authorization server reach the gateway, such as `https://mcp.example.com`.
    #[arg(long, value_name = "URL", requires = "flow", required_if_eq_any = [("oauth", "login"), ("oauth", "token-exchange")])]
    gateway_address: Option<String>,
    /// The gateway's id at the authorization server. Without one, it registers itself for logins.
    #[arg(long, requires = "oauth")]
    client_id: Option<String>,
    /// The environment variable of this command that holds the client's secret.
    #[arg(long, value_name = "VARIABLE", requires = "client_id")]
    client_secret_env: Option<String>,
    /// A reference to the client's secret, such as `${vault:secret/acme/crm#client_secret}`.
    #[arg(long, value_name = "REFERENCE", value_parser = secret::reference)]
    #[arg(requires = "client_id", conflicts_with = "client_secret_env")]
    client_secret_ref: Option<String>,
    /// The authorization server, or the URL of its metadata. Default: the one that the upstream names.
    #[arg(long, value_name = "URL", requires = "oauth")]
    issuer: Option<String>,
    /// Its token endpoint, if it has no metadata.
    #[arg(long, value_name = "URL", requires = "client_id")]
    token_url: Option<String>,
    /// Its authorization endpoint, if it has no metadata.
    #[arg(long, value_name = "URL", requires = "token_url")]
    authorize_url: Option<String>,
    /// A scope to request. Logins then request no others. May be repeated.
    #[arg(long, requires = "oauth")]
    scope: Vec<String>,
    /// The audience to request, if the authorization server requires one.
    #[arg(long, requires = "oauth")]
    audience: Option<String>,
    /// The only way to send the client's secret. By default, both are tried.
    #[arg(long, value_name = "METHOD", requires = "oauth", value_parser = [OAuthOptions::BASIC, OAuthOptions::POST])]
    client_auth: Option<String>,
    /// A parameter of the authorization request, such as `access_type=offline`. `prompt=` removes that one. May be repeated.
    #[arg(long, value_name = "NAME=VALUE", requires = "oauth", value_parser = pair)]
    authorize_parameter: Vec<(String, String)>,
    /// Leaves out the `resource` parameter, for authorization servers that reject it.
    #[arg(long, requires = "oauth")]
    omit_resource: bool,
    /// Each person enters their own API key for the upstream in the browser.
    #[arg(long, requires = "gateway_address")]
    personal_key: bool,
    /// The header that carries the key. Default: `Authorization`.
    #[arg(long, value_name = "NAME", requires = "personal_key")]
    key_header: Option<String>,
    /// What precedes the key, such as `Token`. Default: `Bearer`, or nothing with --key-header.
    #[arg(long, value_name = "TEXT", requires = "personal_key")]
    key_prefix: Option<String>,
    /// Says where a person gets a key. Shown above the form.
    #[arg(long, value_name = "TEXT", requires = "personal_key")]
    key_instructions: Option<String>,
}

impl OAuthArgs {
    pub(crate) fn is_personal(&self) -> bool {
        self.personal_key || self.oauth.is_some_and(|flow| flow != FlowArg::ClientCredentials)
    }

    /// The header that the gateway fills with a token or key.
    pub(crate) fn header(&self) -> Option<&str> {
        (self.personal_key || self.oauth.is_some())
            .then(|| self.key_header.as_deref().unwrap_or("Authorization"))
    }

    pub(crate) fn message(&self) -> anyhow::Result<Option<Box<m::UpstreamOauth>>> {
        let flow = match self.oauth {
            Some(FlowArg::ClientCredentials) => Flow::ClientCredentials,
            Some(FlowArg::TokenExchange) => Flow::TokenExchange,
            Some(FlowArg::Login) => Flow::Login,
            None if self.personal_key => Flow::PersonalKey,
            None => return Ok(None),
        };
        let text = |given: &Option<String>| given.clone().unwrap_or_default();
        Ok(Some(Box::new(m::UpstreamOauth {
            flow: flow.name().to_owned(),
            client_id: text(&self.client_id),
            client_secret: self
                .client_secret_env
                .as_deref()
                .map(from_environment)
                .transpose()?
                .or_else(|| self.client_secret_ref.clone()),
            scopes: self.scope.clone(),
            issuer: text(&self.issuer),
            authorize_url: text(&self.authorize_url),
            token_url: text(&self.token_url),
            audience: text(&self.audience),
            address: text(&self.gateway_address).trim_end_matches('/').to_owned(),
            client_auth: text(&self.client_auth),
            authorize_parameters: self.authorize_parameter.iter().cloned().collect(),
            omit_resource: self.omit_resource,
            key_header: text(&self.key_header),
            key_prefix: text(&self.key_prefix),
            key_instructions: text(&self.key_instructions),
        })))
    }
}

pub(crate) fn to_json(oauth: &m::UpstreamOauth) -> Value {
    json!({
        "flow": oauth.flow,
        "client_id": oauth.client_id,
        "issuer": oauth.issuer,
        "scopes": oauth.scopes,
        "client_auth": oauth.client_auth,
        "authorize_parameters": oauth.authorize_parameters,
        "omit_resource": oauth.omit_resource,
        "key_header": oauth.key_header,
        "key_prefix": oauth.key_prefix,
        "key_instructions": oauth.key_instructions,
    })
}
