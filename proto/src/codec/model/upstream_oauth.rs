//! How the gateway gets tokens or personal keys for an upstream.

use only1mcp_domain::model::{OAuth, OAuthOptions, PersonalKey};

use crate::codec::messages::messages;
use crate::model;

messages! {
    OAuth <=> model::UpstreamOauth {
        flow: text, client_secret: unless_empty, client_id, scopes, issuer, authorize_url, token_url, audience, address,
    } + options: OAuthOptions { client_auth, authorize_parameters, omit_resource }
        + key: PersonalKey { header as key_header, prefix as key_prefix, instructions as key_instructions }
}
