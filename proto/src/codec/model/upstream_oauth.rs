//! How the gateway gets tokens or personal keys for an upstream.

use only1mcp_domain::model::{OAuth, OAuthOptions, PersonalKey};

use crate::codec::parts::{Decoded, Text as _, text};
use crate::model;

pub(super) fn write_oauth(oauth: &OAuth) -> model::UpstreamOauth {
    let oauth = oauth.clone();
    model::UpstreamOauth {
        flow: oauth.flow.to_wire(),
        client_secret: Some(oauth.client_secret).filter(|secret| !secret.is_empty()),
        client_id: oauth.client_id,
        scopes: oauth.scopes,
        issuer: oauth.issuer,
        authorize_url: oauth.authorize_url,
        token_url: oauth.token_url,
        audience: oauth.audience,
        address: oauth.address,
        client_auth: oauth.options.client_auth,
        authorize_parameters: oauth.options.authorize_parameters,
        omit_resource: oauth.options.omit_resource,
        key_header: oauth.key.header,
        key_prefix: oauth.key.prefix,
        key_instructions: oauth.key.instructions,
    }
}

pub(super) fn read_oauth(wire: model::UpstreamOauth) -> Decoded<Box<OAuth>> {
    Ok(Box::new(OAuth {
        flow: text("UpstreamOauth.flow", &wire.flow)?,
        client_secret: wire.client_secret.unwrap_or_default(),
        client_id: wire.client_id,
        scopes: wire.scopes,
        issuer: wire.issuer,
        authorize_url: wire.authorize_url,
        token_url: wire.token_url,
        audience: wire.audience,
        address: wire.address,
        options: OAuthOptions {
            client_auth: wire.client_auth,
            authorize_parameters: wire.authorize_parameters,
            omit_resource: wire.omit_resource,
        },
        key: PersonalKey {
            header: wire.key_header,
            prefix: wire.key_prefix,
            instructions: wire.key_instructions,
        },
    }))
}
