//! Which fields each protocol of an identity provider has.

use std::collections::BTreeMap;

use crate::model::Protocol::{Ldap, OAuth, OpenId, Password, Saml, Tokens};
use crate::model::{Protocol, Provider};
use crate::records::{sum, texts};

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

    /// The fields from `release_17::PEOPLE` on that are set.
    pub fn newer_fields(&self) -> Vec<ProviderField> {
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

    pub(crate) fn newer_bytes(&self) -> usize {
        sum(self.newer_fields().iter().map(|(_, _, values)| texts(values)))
    }
}
