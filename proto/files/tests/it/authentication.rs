//! The specification's `oauth-providers.yaml`, as it stands.

use std::path::Path;

use only1mcp_files::{Sources, read};
use only1mcp_proto::admin::record;
use only1mcp_proto::model::plain_record::Kind;

const FILE: &str = include_str!("files/oauth-providers.yaml");

/// Every variable and file holds its own name.
struct Echo;

impl Sources for Echo {
    fn variable(&self, name: &str) -> Result<String, String> {
        Ok(name.to_lowercase())
    }

    fn file(&self, path: &Path) -> Result<String, String> {
        Ok(format!("in {}\n", path.display()))
    }
}

#[test]
fn providers_and_policy_are_read() {
    let text = FILE.replace("${LDAP_BIND_PASSWORD}", "file:bind.txt");
    let records = read("f.yaml", &text, "acme", &Echo).unwrap().records.into_iter();
    let kinds: Vec<Kind> = records
        .map(|wanted| match wanted.record.kind {
            Some(record::Kind::Plain(plain)) => plain.kind.unwrap(),
            other => panic!("{other:?}"),
        })
        .collect();
    let [
        Kind::Provider(okta),
        Kind::Provider(entra),
        Kind::Provider(github),
        Kind::Provider(directory),
        Kind::LoginPolicy(policy),
    ] = &*kinds
    else {
        panic!("{kinds:?}")
    };
    assert!([okta, entra, github, directory].iter().all(|one| one.address == "https://only1mcp.company.com"));
    assert_eq!(okta.attribute_mapping.len(), 3);
    assert_eq!(entra.issuer, "https://login.microsoftonline.com/azure_tenant_id/v2.0");
    assert_eq!(
        [&github.client_secret, &directory.bind_password, &policy.jwt_secret],
        ["github_client_secret", "in bind.txt", "jwt_secret"]
    );
    let times = [policy.access_token_ms, policy.refresh_token_ms, policy.idle_ms, policy.session_ms];
    assert_eq!(times, [900, 2_592_000, 3_600, 28_800].map(|seconds| seconds * 1_000));
    assert_eq!(
        (policy.mfa_roles.join(" "), policy.mfa_methods.len(), policy.backup_codes),
        ("admin auditor".to_owned(), 3, 10)
    );
}

#[test]
fn logo_is_read_from_a_file() {
    let text = "authentication: {logo: 'file:a.svg', own_keys_max: 3, own_key_lifetime: 7d}";
    let mut records = read("f.yaml", text, "acme", &Echo).unwrap().records;
    let Some(record::Kind::Plain(plain)) = records.remove(0).record.kind else { panic!("no plain record") };
    let Some(Kind::LoginPolicy(policy)) = plain.kind else { panic!("no login policy") };
    assert_eq!(policy.logo, "data:image/svg+xml;base64,aW4gYS5zdmcK");
    assert_eq!((policy.own_keys_max, policy.own_key_lifetime_ms), (3, 7 * 24 * 3_600_000));
}

#[test]
fn misspelled_word_is_named() {
    for (right, wrong) in
        [("idle_timeout", "idle_timout"), ("required_for_roles", "required_roles"), ("bind_dn", "binddn")]
    {
        let fault = read("f.yaml", &FILE.replace(right, wrong), "acme", &Echo).unwrap_err()[0].to_string();
        assert!(fault.contains(wrong) && fault.contains(right), "{fault}");
    }
}
