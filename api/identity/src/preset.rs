//! Defaults per protocol and product: the scopes to request and the names of the returned claims.

use only1mcp_domain::model::{Preset, Protocol, Provider};

/// The names of `attribute_mapping` that are no attributes.
pub(crate) const FIELDS: [&str; 4] = ["subject", "email", "name", "groups"];

pub(crate) fn is_entra(provider: &Provider) -> bool {
    provider.preset() == Some(Preset::Entra)
        || provider.issuer.starts_with("https://login.microsoftonline.com/")
}

/// The record's own, or else those of its product.
pub(crate) fn scopes(provider: &Provider) -> Vec<String> {
    let usual = match provider.preset().filter(|_| provider.scopes.is_empty()) {
        Some(Preset::Okta) => "email profile groups offline_access",
        // Without `offline_access`, Keycloak's refresh tokens end with the browser's session there.
        Some(Preset::Entra | Preset::Keycloak | Preset::Ping) => "email profile offline_access",
        Some(Preset::Google) => "email profile",
        Some(Preset::GitHub) | None => return provider.scopes.clone(),
    };
    usual.split(' ').map(str::to_owned).collect()
}

/// Extra query parameters of the authorization URL.
pub(crate) fn parameters(provider: &Provider) -> &'static [(&'static str, &'static str)] {
    // Without them Google issues no refresh token, so departed users could not be detected.
    if provider.preset() == Some(Preset::Google) {
        &[("access_type", "offline"), ("prompt", "consent")]
    } else {
        &[]
    }
}

/// The claim names that may carry one of [`FIELDS`], in order of preference.
pub(crate) fn names<'p>(provider: &'p Provider, field: &str) -> Vec<&'p str> {
    let older = Some(&provider.groups_claim).filter(|claim| field == "groups" && !claim.is_empty());
    if let Some(mapped) = provider.attribute_mapping.get(field).or(older) {
        return vec![mapped];
    }
    match (provider.protocol(), field) {
        (Protocol::Saml, "subject") => vec!["NameID"],
        (Protocol::Saml, "email") => {
            vec![
                "email",
                "mail",
                "http://schemas.xmlsoap.org/ws/2005/05/identity/claims/emailaddress",
                "urn:oid:0.9.2342.19200300.100.1.3",
            ]
        }
        (Protocol::Saml, "name") => vec![
            "displayName",
            "name",
            "http://schemas.microsoft.com/identity/claims/displayname",
            "http://schemas.xmlsoap.org/ws/2005/05/identity/claims/name",
            "urn:oid:2.16.840.1.113730.3.1.241",
        ],
        (Protocol::Saml, _) => {
            vec!["groups", "memberOf", "http://schemas.microsoft.com/ws/2008/06/identity/claims/groups"]
        }
        (Protocol::Ldap, "email") => vec!["mail"],
        (Protocol::Ldap, "name") => vec!["displayName", "cn"],
        (Protocol::OAuth, "subject") => vec!["sub", "id"],
        (Protocol::Tokens, "groups") => vec!["scope", "scp"],
        (_, "subject") => vec!["sub"],
        (_, "email") => vec!["email"],
        (_, "name") => vec!["name", "preferred_username"],
        // Google reports no groups, only the organization's domain.
        _ if provider.preset() == Some(Preset::Google) => vec!["hd"],
        _ => vec!["groups"],
    }
}

/// Whether a value of `amr`, `acr` or the SAML context says that there was a second factor. Source: RFC 8176.
pub(crate) fn is_second_factor(provider: &Provider, value: &str) -> bool {
    let known =
        ["mfa", "https://refeds.org/profile/mfa", "http://schemas.microsoft.com/claims/multipleauthn"];
    let by_product = matches!(
        (provider.preset(), value),
        (Some(Preset::Okta), "urn:okta:loa:2fa:any") | (Some(Preset::Ping), "Multi_Factor")
    );
    by_product || known.contains(&value) || provider.mfa_contexts.iter().any(|named| named == value)
}
