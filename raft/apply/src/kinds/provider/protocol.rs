//! The fields of each provider type, and their validation.

use only1mcp_domain::ids::{PrincipalId, ProjectId};
use only1mcp_domain::limits;
use only1mcp_domain::model::Protocol::{Ldap, OAuth, OpenId, Password, Saml, Tokens};
use only1mcp_domain::model::protocol::{GITHUB, PLACEHOLDER};
use only1mcp_domain::model::{Glob, PrincipalKind, Protocol, Provider};
use only1mcp_domain::state::State;

use crate::json::Object;
use crate::kinds::principal;
use crate::validate::{Check, document, ensure, filled, invalid, list, long_list, safe_url, server, text};

pub(super) fn describe_newer(provider: &Provider, object: Object) -> Object {
    use sha3::{Digest as _, Sha3_256};
    provider.newer_fields().into_iter().fold(object, |object, (name, _, values)| match name {
        "bind_password" | "service_key" => object,
        "metadata" | "certificate_authority" => object.text(
            name,
            format!("sha3:{}", only1mcp_domain::ids::Digest(Sha3_256::digest(values.concat()).into())),
        ),
        "attribute_mapping" | "projects" | "mfa_contexts" | "scope_tools" => object.texts(name, values),
        _ => object.text(name, values.concat()),
    })
}

pub(super) fn check_protocol(provider: &Provider, state: &State) -> Check {
    check_newer(provider, state)?;
    check_scope_tools(provider)?;
    let has_client = || filled("client_id", &provider.client_id, limits::URL_BYTES_MAX);
    match provider.protocol() {
        OpenId => {
            let may_wait = state.feature_level() >= limits::release_17::PEOPLE;
            let issuer = provider.realm();
            safe_url("issuer", &if may_wait { issuer.replace(PLACEHOLDER, "tenant") } else { issuer })?;
            has_client()
        }
        OAuth if provider.is_github() => {
            let is_own = |url: &&String| url.is_empty() || url.starts_with(&format!("{GITHUB}/login/oauth/"));
            let all_own =
                [&provider.authorize_url, &provider.token_url, &provider.userinfo_url].iter().all(is_own);
            ensure(all_own, "authorize_url", "and the other addresses are not all those of github.com")?;
            has_client()
        }
        OAuth => {
            safe_url("authorize_url", &provider.authorize_url)?;
            safe_url("token_url", &provider.token_url)?;
            safe_url("userinfo_url", &provider.userinfo_url)?;
            has_client()
        }
        Saml if provider.metadata.is_empty() => safe_url("metadata_url", &provider.metadata_url),
        Saml => ensure(provider.metadata_url.is_empty(), "metadata_url", "is given beside `metadata`"),
        Ldap => {
            server("server", &provider.server, "ldap")?;
            filled("search_base", &provider.search_base, limits::URL_BYTES_MAX)?;
            ensure(provider.search_filter.contains("{username}"), "search_filter", "lacks {username}")?;
            let groups = &provider.group_search_filter;
            let is_personal = groups.is_empty() || groups.contains("{dn}") || groups.contains("{username}");
            ensure(is_personal, "group_search_filter", "lacks {dn}, so everybody would be in every group")
        }
        Password => Ok(()),
        Tokens => {
            safe_url("issuer", &provider.issuer)?;
            filled("audience", &provider.audience, limits::URL_BYTES_MAX)?;
            ensure(provider.mail_domains.is_empty(), "mail_domains", "means nothing for the type tokens")?;
            ensure(!provider.roles.is_empty(), "roles", "is empty: say which role each scope gives")
        }
    }
}

fn check_scope_tools(provider: &Provider) -> Check {
    const FIELD: &str = "scope_tools";
    let mut count = 0;
    for (scope, patterns) in &provider.scope_tools {
        filled(FIELD, scope, limits::LABEL_BYTES_MAX)?;
        ensure(!scope.contains(' '), FIELD, "has a scope with a space: list each scope by itself")?;
        ensure(!patterns.trim().is_empty(), FIELD, "has a scope without tools: give patterns, or remove it")?;
        for pattern in provider.tools_of_scope(scope) {
            ensure(!pattern.contains(','), FIELD, "has a comma: separate patterns by spaces")?;
            Glob::new(pattern).map_err(|error| invalid(FIELD, error.to_string()))?;
            count += 1;
        }
    }
    // One login may get them all.
    list(FIELD, count)
}

fn check_newer(provider: &Provider, state: &State) -> Check {
    let is_known = provider.r#type.is_empty() || Protocol::parse(&provider.r#type).is_some();
    ensure(is_known, "type", "is none of oidc, oauth2, saml, ldap, password, tokens")?;
    let is_known = provider.preset.is_empty() || provider.preset().is_some();
    ensure(is_known, "preset", "is none of okta, entra, google, keycloak, ping, github")?;
    let protocol = provider.protocol();
    let foreign = format!("means nothing for the type {}", protocol.name());
    let unsupported = provider.unsupported_fields();
    for (name, is_empty) in [
        ("issuer", provider.issuer.is_empty()),
        ("client_id", provider.client_id.is_empty()),
        ("client_secret", provider.client_secret.is_empty()),
        ("scopes", provider.scopes.is_empty()),
    ] {
        ensure(is_empty || !unsupported.contains(&name), name, &foreign)?;
    }
    for (name, types, values) in provider.newer_fields() {
        ensure(types.contains(&protocol), name, &foreign)?;
        if name == "projects" { long_list(state, name, values.len()) } else { list(name, values.len()) }?;
        values.iter().try_for_each(|value| match name {
            "metadata" | "certificate_authority" | "service_key" => document(name, value),
            _ => text(name, value, limits::URL_BYTES_MAX),
        })?;
    }
    for name in provider.attribute_mapping.keys() {
        filled("attribute_mapping", name, limits::NAME_BYTES_MAX)?;
    }
    for id in provider.projects.values() {
        ProjectId::new(id).map_err(|error| invalid("projects", error.to_string()))?;
    }
    if provider.scim_principal.is_empty() {
        return Ok(());
    }
    let id = PrincipalId::new(&provider.scim_principal)
        .map_err(|error| invalid("scim_principal", error.to_string()))?;
    let is_service = principal::find(state, &provider.tenant, &id)?.value.kind == PrincipalKind::Service;
    ensure(is_service, "scim_principal", "is no service account")
}
