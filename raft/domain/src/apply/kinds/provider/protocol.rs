//! The fields of each provider type, and their validation.

use std::collections::BTreeMap;

use crate::apply::json::Object;
use crate::apply::kinds::principal;
use crate::apply::records::{sum, texts};
use crate::apply::validate::{
    Check, document, ensure, filled, invalid, list, long_list, safe_url, server, text,
};
use crate::ids::{PrincipalId, ProjectId};
use crate::limits;
use crate::model::Protocol::{Ldap, OAuth, OpenId, Password, Saml, Tokens};
use crate::model::protocol::{GITHUB, PLACEHOLDER};
use crate::model::{Glob, PrincipalKind, Protocol, Provider};
use crate::state::State;

/// A field that is set: its name, the types that have it, and its texts.
type ProviderField = (&'static str, &'static [Protocol], Vec<String>);

impl Provider {
    /// Returns the fields that a provider of this type must leave empty.
    pub fn unsupported_fields(&self) -> Vec<&'static str> {
        const CLIENTS: &[Protocol] = &[OpenId, OAuth];
        let older: [(&str, &[Protocol]); 4] = [
            ("issuer", &[OpenId, Tokens]),
            ("client_id", CLIENTS),
            ("client_secret", CLIENTS),
            ("scopes", CLIENTS),
        ];
        let all = older
            .into_iter()
            .chain(self.all_newer_fields().into_iter().map(|(name, types, _)| (name, types)));
        all.filter(|(_, types)| !types.contains(&self.protocol())).map(|(name, _)| name).collect()
    }

    /// The fields of feature level 11 and later that are set.
    pub(super) fn newer_fields(&self) -> Vec<ProviderField> {
        let mut fields = self.all_newer_fields();
        fields.retain(|(_, _, values)| !values.is_empty());
        fields
    }

    fn all_newer_fields(&self) -> Vec<ProviderField> {
        const ANY: &[Protocol] = Protocol::ALL;
        const COMPANY: &[Protocol] = &[OpenId, OAuth, Saml, Ldap, Tokens];
        let one = |value: &str| Vec::from_iter((!value.is_empty()).then(|| value.to_owned()));
        let pairs =
            |map: &BTreeMap<String, String>| map.iter().map(|(from, to)| format!("{from}={to}")).collect();
        vec![
            ("type", ANY, one(&self.r#type)),
            ("preset", COMPANY, one(&self.preset)),
            ("attribute_mapping", COMPANY, pairs(&self.attribute_mapping)),
            ("projects", &[OpenId, OAuth, Saml, Ldap, Password], pairs(&self.projects)),
            ("mail_is_verified", COMPANY, one(if self.mail_is_verified { "true" } else { "" })),
            ("mfa_contexts", &[OpenId, Saml, Tokens], self.mfa_contexts.clone()),
            ("scim_principal", &[OpenId, OAuth, Saml, Ldap, Password], one(&self.scim_principal)),
            ("metadata_url", &[Saml], one(&self.metadata_url)),
            ("metadata", &[Saml], one(&self.metadata)),
            ("entity_id", &[Saml], one(&self.entity_id)),
            ("authorize_url", &[OAuth], one(&self.authorize_url)),
            ("token_url", &[OAuth], one(&self.token_url)),
            ("userinfo_url", &[OAuth], one(&self.userinfo_url)),
            ("server", &[Ldap], one(&self.server)),
            ("certificate_authority", &[Ldap], one(&self.certificate_authority)),
            ("bind_dn", &[Ldap], one(&self.bind_dn)),
            ("bind_password", &[Ldap], one(&self.bind_password)),
            ("search_base", &[Ldap], one(&self.search_base)),
            ("search_filter", &[Ldap], one(&self.search_filter)),
            ("group_search_base", &[Ldap], one(&self.group_search_base)),
            ("group_search_filter", &[Ldap], one(&self.group_search_filter)),
            ("audience", &[Tokens], one(&self.audience)),
            ("service_key", &[Saml], one(&self.service_key)),
            ("idp_initiated", &[Saml], one(if self.idp_initiated { "true" } else { "" })),
            ("scope_tools", &[OpenId], pairs(&self.scope_tools)),
        ]
    }

    pub(super) fn newer_bytes(&self) -> usize {
        sum(self.newer_fields().iter().map(|(_, _, values)| texts(values)))
    }

    pub(super) fn describe_newer(&self, object: Object) -> Object {
        use sha3::{Digest as _, Sha3_256};
        self.newer_fields().into_iter().fold(object, |object, (name, _, values)| match name {
            "bind_password" | "service_key" => object,
            "metadata" | "certificate_authority" => object
                .text(name, format!("sha3:{}", crate::ids::Digest(Sha3_256::digest(values.concat()).into()))),
            "attribute_mapping" | "projects" | "mfa_contexts" | "scope_tools" => object.texts(name, values),
            _ => object.text(name, values.concat()),
        })
    }

    pub(super) fn check_protocol(&self, state: &State) -> Check {
        self.check_newer(state)?;
        self.check_scope_tools()?;
        let has_client = || filled("client_id", &self.client_id, limits::URL_BYTES_MAX);
        match self.protocol() {
            OpenId => {
                let may_wait = state.feature_level() >= limits::FEATURE_LEVEL_PEOPLE;
                let issuer = self.realm();
                safe_url("issuer", &if may_wait { issuer.replace(PLACEHOLDER, "tenant") } else { issuer })?;
                has_client()
            }
            OAuth if self.is_github() => {
                let is_own =
                    |url: &&String| url.is_empty() || url.starts_with(&format!("{GITHUB}/login/oauth/"));
                let all_own = [&self.authorize_url, &self.token_url, &self.userinfo_url].iter().all(is_own);
                ensure(all_own, "authorize_url", "and the other addresses are not all those of github.com")?;
                has_client()
            }
            OAuth => {
                safe_url("authorize_url", &self.authorize_url)?;
                safe_url("token_url", &self.token_url)?;
                safe_url("userinfo_url", &self.userinfo_url)?;
                has_client()
            }
            Saml if self.metadata.is_empty() => safe_url("metadata_url", &self.metadata_url),
            Saml => ensure(self.metadata_url.is_empty(), "metadata_url", "is given beside `metadata`"),
            Ldap => {
                server("server", &self.server, "ldap")?;
                filled("search_base", &self.search_base, limits::URL_BYTES_MAX)?;
                ensure(self.search_filter.contains("{username}"), "search_filter", "lacks {username}")?;
                let groups = &self.group_search_filter;
                let is_personal =
                    groups.is_empty() || groups.contains("{dn}") || groups.contains("{username}");
                ensure(is_personal, "group_search_filter", "lacks {dn}, so everybody would be in every group")
            }
            Password => Ok(()),
            Tokens => {
                safe_url("issuer", &self.issuer)?;
                filled("audience", &self.audience, limits::URL_BYTES_MAX)?;
                ensure(self.mail_domains.is_empty(), "mail_domains", "means nothing for the type tokens")?;
                ensure(!self.roles.is_empty(), "roles", "is empty: say which role each scope gives")
            }
        }
    }

    fn check_scope_tools(&self) -> Check {
        const FIELD: &str = "scope_tools";
        let mut count = 0;
        for (scope, patterns) in &self.scope_tools {
            filled(FIELD, scope, limits::LABEL_BYTES_MAX)?;
            ensure(!scope.contains(' '), FIELD, "has a scope with a space: list each scope by itself")?;
            ensure(
                !patterns.trim().is_empty(),
                FIELD,
                "has a scope without tools: give patterns, or remove it",
            )?;
            for pattern in self.tools_of_scope(scope) {
                ensure(!pattern.contains(','), FIELD, "has a comma: separate patterns by spaces")?;
                Glob::new(pattern).map_err(|error| invalid(FIELD, error.to_string()))?;
                count += 1;
            }
        }
        // One login may get them all.
        list(FIELD, count)
    }

    fn check_newer(&self, state: &State) -> Check {
        let is_known = self.r#type.is_empty() || Protocol::parse(&self.r#type).is_some();
        ensure(is_known, "type", "is none of oidc, oauth2, saml, ldap, password, tokens")?;
        let is_known = self.preset.is_empty() || self.preset().is_some();
        ensure(is_known, "preset", "is none of okta, entra, google, keycloak, ping, github")?;
        let protocol = self.protocol();
        let foreign = format!("means nothing for the type {}", protocol.name());
        let unsupported = self.unsupported_fields();
        for (name, is_empty) in [
            ("issuer", self.issuer.is_empty()),
            ("client_id", self.client_id.is_empty()),
            ("client_secret", self.client_secret.is_empty()),
            ("scopes", self.scopes.is_empty()),
        ] {
            ensure(is_empty || !unsupported.contains(&name), name, &foreign)?;
        }
        for (name, types, values) in self.newer_fields() {
            ensure(types.contains(&protocol), name, &foreign)?;
            if name == "projects" { long_list(state, name, values.len()) } else { list(name, values.len()) }?;
            values.iter().try_for_each(|value| match name {
                "metadata" | "certificate_authority" | "service_key" => document(name, value),
                _ => text(name, value, limits::URL_BYTES_MAX),
            })?;
        }
        for name in self.attribute_mapping.keys() {
            filled("attribute_mapping", name, limits::NAME_BYTES_MAX)?;
        }
        for id in self.projects.values() {
            ProjectId::new(id).map_err(|error| invalid("projects", error.to_string()))?;
        }
        if self.scim_principal.is_empty() {
            return Ok(());
        }
        let id = PrincipalId::new(&self.scim_principal)
            .map_err(|error| invalid("scim_principal", error.to_string()))?;
        let is_service = principal::find(state, &self.tenant, &id)?.value.kind == PrincipalKind::Service;
        ensure(is_service, "scim_principal", "is no service account")
    }
}
