//! The arguments that say how the gateway gets tokens for an upstream.

use clap::{Args, ValueEnum};
use only1mcp_domain::model::Flow;
use only1mcp_proto::model as m;
use serde_json::{Value, json};

use super::command::from_environment;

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
#[command(next_help_heading = "OAuth")]
pub(crate) struct OAuthArgs {
    /// How the gateway gets tokens for the upstream.
    #[arg(long, value_name = "FLOW")]
    oauth: Option<FlowArg>,
    /// Where browsers and the authorization server reach the gateway, such as `https://mcp.example.com`.
    #[arg(long, value_name = "URL", requires = "oauth", required_if_eq_any = [("oauth", "login"), ("oauth", "token-exchange")])]
    gateway_address: Option<String>,
    /// The gateway's id at the authorization server. Without one, it registers itself for logins.
    #[arg(long, requires = "oauth")]
    client_id: Option<String>,
    /// The environment variable of this command that holds the client's secret.
    #[arg(long, value_name = "VARIABLE", requires = "client_id")]
    client_secret_env: Option<String>,
    /// The authorization server at which the client is registered.
    #[arg(long, value_name = "URL", requires = "oauth")]
    issuer: Option<String>,
    /// Its token endpoint, if it has no metadata.
    #[arg(long, value_name = "URL", requires = "client_id")]
    token_url: Option<String>,
    /// Its authorization endpoint, if it has no metadata.
    #[arg(long, value_name = "URL", requires = "token_url")]
    authorize_url: Option<String>,
    /// A scope to request. May be repeated.
    #[arg(long, requires = "oauth")]
    scope: Vec<String>,
    /// The audience to request, if the server requires one.
    #[arg(long, requires = "oauth")]
    audience: Option<String>,
}

impl OAuthArgs {
    pub(crate) fn is_personal(&self) -> bool {
        self.oauth.is_some_and(|flow| flow != FlowArg::ClientCredentials)
    }

    pub(crate) fn message(&self) -> anyhow::Result<Option<Box<m::UpstreamOauth>>> {
        let flow = match self.oauth {
            Some(FlowArg::ClientCredentials) => Flow::ClientCredentials,
            Some(FlowArg::TokenExchange) => Flow::TokenExchange,
            Some(FlowArg::Login) => Flow::Login,
            None => return Ok(None),
        };
        let text = |given: &Option<String>| given.clone().unwrap_or_default();
        Ok(Some(Box::new(m::UpstreamOauth {
            flow: flow.name().to_owned(),
            client_id: text(&self.client_id),
            client_secret: self.client_secret_env.as_deref().map(from_environment).transpose()?,
            scopes: self.scope.clone(),
            issuer: text(&self.issuer),
            authorize_url: text(&self.authorize_url),
            token_url: text(&self.token_url),
            audience: text(&self.audience),
            address: text(&self.gateway_address).trim_end_matches('/').to_owned(),
        })))
    }
}

pub(crate) fn to_json(oauth: &m::UpstreamOauth) -> Value {
    json!({"flow": oauth.flow, "client_id": oauth.client_id, "issuer": oauth.issuer, "scopes": oauth.scopes})
}
