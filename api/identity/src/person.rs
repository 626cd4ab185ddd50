//! Builds a user from a provider's token claims, SAML attributes or directory entry.

use std::collections::BTreeMap;
use std::fmt;

use only1mcp_domain::model::{Preset, Protocol, Provider};
use only1mcp_domain::time::TimestampMs;
use serde_json::{Map, Value};

use crate::error::ProviderError;
use crate::preset::{self, FIELDS};

/// Entra ID sends this in place of more than 150 groups.
const SAML_OVERAGE: &str = "http://schemas.microsoft.com/claims/groups.link";
const SAML_METHODS: &str = "http://schemas.microsoft.com/claims/authnmethodsreferences";
/// Claims that say whether the claim `email` is verified.
pub(crate) const VERIFIED_FLAGS: [&str; 3] = ["email_verified", "verified_email", "xms_edov"];

pub(crate) type Claims = Map<String, Value>;

/// A user, as described by a provider.
#[derive(Clone, PartialEq, Eq, Default)]
pub struct Person {
    /// The user's permanent id at the provider.
    pub subject: String,
    /// May be empty.
    pub name: String,
    /// An address that the provider has verified.
    pub email: Option<String>,
    /// An address that it has not verified. It is never stored.
    pub unverified_email: Option<String>,
    pub groups: Vec<String>,
    /// The request that would have reported the groups has failed.
    pub lacks_groups: bool,
    pub attributes: BTreeMap<String, String>,
    /// Other identifiers that only the provider assigns, and that it may have provisioned by SCIM.
    pub aliases: Vec<String>,
    pub second_factor: bool,
    /// The credential for querying the provider again: its refresh token, or the name in a directory.
    pub refresh_token: Option<String>,
    pub refresh_expires_in_s: Option<u64>,
    /// The id of the user's entry in a directory, which outlasts the name. The subject may be mapped to something else.
    pub entry_id: Option<String>,
    /// Names the login when the user logs out at the provider.
    pub id_token: Option<String>,
    /// The provider's session, by which it may report a logout.
    pub session_id: Option<String>,
    /// When the access token or identity assertion was issued, if it says so.
    pub issued_at: Option<TimestampMs>,
}

impl fmt::Debug for Person {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Person").finish_non_exhaustive()
    }
}

/// The user's mapped attributes, each with its name at the provider.
pub fn mapped_attributes(provider: &Provider) -> impl Iterator<Item = (&String, &String)> {
    provider.attribute_mapping.iter().filter(|(ours, _)| !FIELDS.contains(&ours.as_str()))
}

/// A dotted name that is not itself a claim is a path into one.
fn claim<'c>(claims: &'c Claims, name: &str) -> Option<&'c Value> {
    let mut path = name.split('.');
    let first = path.next()?;
    claims.get(name).or_else(|| path.try_fold(claims.get(first)?, |value, step| value.get(step)))
}

pub(crate) fn texts(value: Option<&Value>) -> Vec<String> {
    match value {
        Some(Value::Array(all)) => all.iter().flat_map(|one| texts(Some(one))).collect(),
        Some(Value::String(one)) if !one.is_empty() => vec![one.clone()],
        Some(one @ (Value::Number(_) | Value::Bool(_))) => vec![one.to_string()],
        _ => Vec::new(),
    }
}

fn field<'c>(provider: &Provider, claims: &'c Claims, field: &str) -> Option<&'c Value> {
    preset::names(provider, field)
        .into_iter()
        .find_map(|name| claim(claims, name).filter(|value| !value.is_null()))
}

/// Whether the provider should be asked for more than these claims.
pub(crate) fn lacks_some(provider: &Provider, claims: &Claims) -> bool {
    let best = FIELDS.iter().filter_map(|field| preset::names(provider, field).first().copied());
    best.chain(mapped_attributes(provider).map(|(_, theirs)| theirs.as_str()))
        .any(|name| claim(claims, name).is_none())
}

pub(crate) fn has_groups(provider: &Provider, claims: &Claims) -> bool {
    field(provider, claims, "groups").is_some()
}

pub(crate) fn has_attributes(provider: &Provider, claims: &Claims) -> bool {
    mapped_attributes(provider).all(|(_, theirs)| claim(claims, theirs).is_some())
}

/// Providers send flags as booleans, text or numbers.
fn is_true(flag: &Value) -> bool {
    matches!(&*texts(Some(flag)), [text] if text == "1" || text.eq_ignore_ascii_case("true"))
}

pub(crate) fn read(provider: &Provider, claims: &Claims) -> Result<Person, ProviderError> {
    let first = |name: &str| texts(field(provider, claims, name)).into_iter().next();
    let subject = first("subject")
        .ok_or_else(|| ProviderError::Unusable("it does not say who logged in".to_owned()))?;
    let mut methods = ["amr", "acr", SAML_METHODS].into_iter().flat_map(|name| texts(claims.get(name)));
    let attribute = |(ours, theirs): (&String, &String)| {
        Some((ours.clone(), texts(claim(claims, theirs)).into_iter().next()?))
    };
    let aliases = match provider.protocol() {
        Protocol::OpenId if preset::is_entra(provider) => {
            [vec![subject.clone()], texts(claims.get("oid"))].concat()
        }
        Protocol::OpenId | Protocol::Saml | Protocol::Ldap => vec![subject.clone()],
        Protocol::OAuth | Protocol::Password | Protocol::Tokens => Vec::new(),
    };
    Ok(Person {
        subject,
        name: first("name").unwrap_or_default(),
        email: first("email").filter(|address| is_verified(provider, claims, address)),
        unverified_email: first("email").filter(|address| !is_verified(provider, claims, address)),
        groups: groups(provider, claims)?,
        lacks_groups: false,
        attributes: mapped_attributes(provider).filter_map(attribute).collect(),
        aliases,
        second_factor: methods.any(|method| preset::is_second_factor(provider, &method)),
        refresh_token: None,
        refresh_expires_in_s: None,
        entry_id: None,
        id_token: None,
        session_id: None,
        issued_at: None,
    })
}

fn is_verified(provider: &Provider, claims: &Claims, address: &str) -> bool {
    // The flag applies only to the `email` claim.
    let flag = VERIFIED_FLAGS.into_iter().find_map(|name| claims.get(name));
    match flag.filter(|_| claims.get("email").is_some_and(|own| own == address)) {
        Some(flag) => is_true(flag),
        None => provider.mail_is_verified || matches!(provider.protocol(), Protocol::Saml | Protocol::Ldap),
    }
}

fn groups(provider: &Provider, claims: &Claims) -> Result<Vec<String>, ProviderError> {
    let reported = field(provider, claims, "groups");
    // Entra ID leaves out the groups of a user who is in more than 200, and says so here.
    let is_elsewhere =
        |name: &&str| claims.get("_claim_names").is_some_and(|names| names.get(name).is_some());
    let left_out = preset::names(provider, "groups").iter().any(is_elsewhere)
        || claims.get("hasgroups").is_some_and(is_true)
        || claims.contains_key(SAML_OVERAGE);
    // SCIM has no limit on the number of groups.
    if left_out
        && reported.is_none()
        && provider.scim_principal.is_empty()
        && provider.protocol() != Protocol::Tokens
    {
        let why = "the provider leaves out your groups because they are too many: its administrator can have it send \
                   only those assigned to this application";
        return Err(ProviderError::Refused(why.to_owned()));
    }
    if let (Protocol::Tokens, Some(Value::String(scopes))) = (provider.protocol(), reported) {
        return Ok(scopes.split(' ').map(str::to_owned).collect());
    }
    // Zitadel sends roles as the member names of an object.
    let held = |roles: &Claims| {
        roles
            .iter()
            .filter(|(_, role)| role.is_object() || is_true(role))
            .map(|(name, _)| name.clone())
            .collect()
    };
    let mut groups = reported.and_then(Value::as_object).map_or_else(|| texts(reported), held);
    if provider.preset() == Some(Preset::Keycloak) {
        groups.extend(texts(reported).iter().filter_map(|path| path.strip_prefix('/')).map(str::to_owned));
    }
    Ok(groups)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn read(claims: Value) -> Result<Person, ProviderError> {
        super::read(&crate::tests::provider(), claims.as_object().unwrap())
    }

    #[test]
    fn only_verified_addresses_count() {
        for (flag, counts) in
            [(json!(true), true), (json!("true"), true), (json!("false"), false), (json!(null), false)]
        {
            let found =
                read(json!({"sub": "1", "email": "ann@example.com", "email_verified": flag})).unwrap();
            assert_eq!(found.email.is_some(), counts, "{flag}");
        }
        assert_eq!(read(json!({"sub": "1", "email": "ann@example.com"})).unwrap().email, None);
    }

    #[test]
    fn groups_that_are_left_out_are_not_none() {
        let overage = json!({"sub": "1", "_claim_names": {"groups": "src1"}, "_claim_sources": {}});
        assert!(matches!(read(overage), Err(ProviderError::Refused(why)) if why.contains("too many")));
        assert!(matches!(read(json!({"sub": "1", "hasgroups": true})), Err(ProviderError::Refused(_))));
        assert_eq!(read(json!({"sub": "1", "groups": "one"})).unwrap().groups, ["one"]);
        assert_eq!(read(json!({"sub": "1"})).unwrap().groups, Vec::<String>::new());
    }

    #[test]
    fn second_factor_is_what_the_provider_says() {
        assert!(read(json!({"sub": "1", "amr": ["pwd", "mfa"]})).unwrap().second_factor);
        assert!(!read(json!({"sub": "1", "amr": ["pwd"]})).unwrap().second_factor);
    }

    #[test]
    fn presets_know_the_habits_of_their_products() {
        let by = |r#type: &str, preset: &str, claims: Value| {
            let provider =
                Provider { r#type: r#type.into(), preset: preset.into(), ..crate::tests::provider() };
            super::read(&provider, claims.as_object().unwrap())
        };
        assert_eq!(
            by("", "google", json!({"sub": "1", "hd": "acme.example"})).unwrap().groups,
            ["acme.example"]
        );
        assert_eq!(
            by("", "keycloak", json!({"sub": "1", "groups": ["/a/b"]})).unwrap().groups,
            ["/a/b", "a/b"]
        );
        for (preset, acr) in [("okta", "urn:okta:loa:2fa:any"), ("ping", "Multi_Factor")] {
            assert!(by("", preset, json!({"sub": "1", "acr": acr})).unwrap().second_factor);
            assert!(!by("", "", json!({"sub": "1", "acr": acr})).unwrap().second_factor);
        }
        let entra =
            by("", "entra", json!({"sub": "1", "oid": "2", "email": "a@b", "xms_edov": true})).unwrap();
        assert_eq!(
            (entra.email.as_deref(), &*entra.aliases),
            (Some("a@b"), &["1".to_owned(), "2".to_owned()][..])
        );
        let overage = by("saml", "", json!({"NameID": "1", SAML_OVERAGE: ["https://graph.example"]}));
        assert!(matches!(overage, Err(ProviderError::Refused(why)) if why.contains("too many")));
    }

    #[test]
    fn mapping_names_claims_and_attributes() {
        let mapping =
            [("groups", "realm_access.roles"), ("email", "upn"), ("team", "https://acme.example/team")];
        let provider = Provider {
            attribute_mapping: mapping.map(|(ours, theirs)| (ours.to_owned(), theirs.to_owned())).into(),
            mfa_contexts: vec!["gold".to_owned()],
            ..crate::tests::provider()
        };
        let claims = json!({"sub": "1", "realm_access": {"roles": ["a"]}, "https://acme.example/team": 7, "acr": "gold",
            "upn": "boss@acme.example", "email": "me@acme.example", "email_verified": true});
        let found = super::read(&provider, claims.as_object().unwrap()).unwrap();
        assert_eq!((&*found.groups[0], &*found.attributes["team"], found.second_factor), ("a", "7", true));
        assert_eq!(found.email, None, "another address was verified");
        let trusted = Provider { mail_is_verified: true, ..provider };
        assert!(super::read(&trusted, claims.as_object().unwrap()).unwrap().email.is_some());
    }
}
