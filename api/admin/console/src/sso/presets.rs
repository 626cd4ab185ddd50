//! The products that the page offers, and what an administrator must do in each.

pub(super) struct Product {
    /// The name of a preset, or else of a provider type.
    pub(super) key: &'static str,
    pub(super) name: &'static str,
    pub(super) summary: &'static str,
    /// An example of its issuer; empty if none is needed.
    pub(super) issuer: &'static str,
    pub(super) registration: &'static str,
    /// How it reports groups.
    pub(super) groups: &'static str,
}

const GENERIC: Product = Product {
    key: "oidc",
    name: "OpenID Connect",
    summary: "Any provider with an issuer URL",
    issuer: "https://login.example.com",
    registration: "Create a web application with the authorization code flow and a client secret.",
    groups: "Have it send a claim named “groups”.",
};

pub(super) static PRODUCTS: [Product; 8] = [
    Product {
        key: "okta",
        name: "Okta",
        summary: "Roles from Okta groups",
        issuer: "https://example.okta.com",
        registration: "Create an OIDC app integration of the type Web Application, and allow refresh tokens.",
        groups: "Add a groups claim to the application or its authorization server.",
    },
    Product {
        key: "entra",
        name: "Microsoft Entra ID",
        summary: "Formerly Azure AD",
        issuer: "https://login.microsoftonline.com/DIRECTORY-ID/v2.0",
        registration: "Create an app registration for the platform Web, with a client secret and the optional claims email and xms_edov.",
        groups: "Add a groups claim. Entra ID reports groups by their object IDs.",
    },
    Product {
        key: "google",
        name: "Google Workspace",
        summary: "Roles for your domain",
        issuer: "",
        registration: "Create an OAuth client of the type Web application. Make its audience internal, or any Google account can log in.",
        groups: "A person's only group is their Workspace domain.",
    },
    Product {
        key: "keycloak",
        name: "Keycloak",
        summary: "Roles from a realm's groups",
        issuer: "https://keycloak.example.com/realms/REALM",
        registration: "Create an OpenID Connect client with client authentication.",
        groups: "Add a Group Membership mapper with the claim “groups”.",
    },
    Product {
        key: "ping",
        name: "Ping Identity",
        summary: "Roles from Ping groups",
        issuer: "https://auth.pingone.com/ENVIRONMENT-ID/as",
        ..GENERIC
    },
    Product {
        key: "github",
        name: "GitHub",
        summary: "Roles from organizations and teams",
        issuer: "",
        registration: "Create an OAuth app with the redirect URI as its callback URL. Any GitHub user can log in, but gets no role without a group.",
        groups: "Groups are organizations (acme) and teams (acme/platform).",
    },
    GENERIC,
    Product {
        key: "saml",
        name: "SAML 2.0",
        summary: "Any provider with a metadata file",
        issuer: "",
        registration: "Create a SAML application with signed assertions and a persistent name ID.",
        groups: "Have it send the attributes “email”, “name” and “groups”.",
    },
];

impl Product {
    /// Returns generic OpenID Connect for an unknown key.
    pub(super) fn find(key: &str) -> &'static Self {
        PRODUCTS.iter().find(|product| product.key == key).unwrap_or(&GENERIC)
    }

    pub(super) fn is_preset(&self) -> bool {
        only1mcp_domain::model::Preset::parse(self.key).is_some()
    }

    pub(super) fn provider_type(&self) -> &'static str {
        if self.is_preset() { GENERIC.key } else { self.key }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_preset_is_offered() {
        for preset in only1mcp_domain::model::Preset::ALL {
            assert_eq!(Product::find(preset.name()).key, preset.name());
        }
    }
}
