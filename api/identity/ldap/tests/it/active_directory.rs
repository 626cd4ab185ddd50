//! OpenLDAP with the attributes of Active Directory stands in for it. It does not know the chain rule.

use only1mcp_ldap::LdapError;
use only1mcp_ldap_test_support::slapd::{Slapd, person};

use crate::settings::directory;

const ROOT: &str = "dn:\nsupportedCapabilities: 1.2.840.113556.1.4.800\ncurrentTime: 19700101000000.0Z\n";
/// That time, as Windows counts.
const NOW_TICKS: i64 = 116_444_736_000_000_000;

#[tokio::test]
async fn guids_and_disabled_and_expired_accounts_are_read() {
    let root = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&root, ROOT).unwrap();
    let names =
        ["supportedCapabilities", "currentTime", "objectGUID", "userAccountControl", "accountExpires"];
    let bytes = |(number, name)| {
        format!("attributetype ( 2.999.{number} NAME '{name}' SYNTAX 1.3.6.1.4.1.1466.115.121.1.40 )\n")
    };
    let schema: String = names.into_iter().enumerate().map(bytes).collect();
    let more = format!("{schema}rootDSE \"{}\"\ndatabase mdb", root.path().display());
    let slapd = Slapd::start_with(|text| text.replace("database mdb", &more)).await;
    let (directory, alice) = (directory(&slapd), person("alice"));
    assert!(directory.problems().await.warnings[0].contains("userAccountControl"));
    assert!(directory.find("alice").await.unwrap().groups.is_empty(), "it was not asked by the chain rule");

    // The first is valid UTF-8.
    for (first, text) in
        [(0, "03020100-0504-0706-0809-0a0b0c0d0e0f"), (0xe0, "e3e2e1e0-e5e4-e7e6-e8e9-eaebecedeeef")]
    {
        slapd.set(&alice, "objectGUID", &[(first..first + 16).collect::<Vec<u8>>()]).await;
        assert_eq!(directory.find("alice").await.unwrap().id, text);
    }
    for (attribute, value, is_gone) in [
        ("userAccountControl", 514, true),
        ("userAccountControl", 512, false),
        ("accountExpires", 0, false),
        ("accountExpires", i64::MAX, false),
        ("accountExpires", NOW_TICKS + 10_000_000, false),
        ("accountExpires", NOW_TICKS, true),
    ] {
        slapd.set(&alice, attribute, &[value.to_string()]).await;
        assert_eq!(directory.find("alice").await.err(), is_gone.then_some(LdapError::Unknown), "{value}");
    }
}
