//! What other servers send, imitated with OpenLDAP's schema, limits and overlays.

use only1mcp_ldap::{Account, Directory, LdapError, Problems};
use only1mcp_ldap_test_support::slapd::{BASE, PASSWORD, Slapd, group, person};

use crate::settings::directory;

/// Starts a server with more global configuration.
async fn start_with(global: &str) -> Slapd {
    Slapd::start_with(|text| text.replace("database mdb", &format!("{global}\ndatabase mdb"))).await
}

fn attribute(number: u32, name: &str) -> String {
    format!("attributetype ( 2.999.{number} NAME '{name}' SYNTAX 1.3.6.1.4.1.1466.115.121.1.40 )\n")
}

#[tokio::test]
async fn paging_and_the_root_entry_are_optional() {
    for limit in ["size.prtotal=disabled", "size.pr=100 size.prtotal=unlimited"] {
        let hidden = "access to dn.base=\"\" by * none\ndatabase mdb";
        let slapd = Slapd::start_with(|text| {
            text.replace("size.prtotal=unlimited", limit).replace("database mdb", hidden)
        })
        .await;
        assert_eq!(directory(&slapd).problems().await, Problems::default());
        assert!(directory(&slapd).log_in("alice", PASSWORD).await.unwrap().is_member_of("staff"));
    }
}

#[tokio::test]
async fn aliases_options_binary_values_and_lock_flags_are_read() {
    let slapd = start_with(&(attribute(1, "nsUniqueId") + &attribute(2, "nsAccountLock"))).await;
    let directory = Directory { attributes: vec!["surname", "title", "nsuniqueid"], ..directory(&slapd) };
    let id = directory.find("alice").await.unwrap().id;
    slapd.set(&person("alice"), "title;lang-en", &["Engineer"]).await;
    slapd.set(&person("alice"), "nsUniqueId", &[[0xff, 1]]).await;
    slapd.set(&person("alice"), "nsAccountLock", &["FALSE"]).await;
    let alice = directory.find("alice").await.unwrap();
    assert_eq!(alice.id, id);
    assert_eq!(alice.attributes.into_values().flatten().collect::<Vec<_>>(), ["ff01", "Acme", "Engineer"]);

    slapd.set(&person("alice"), "nsAccountLock", &["TRUE"]).await;
    assert_eq!(directory.find("alice").await, Err(LdapError::Unknown));
    assert_eq!(directory.log_in("alice", "wrong").await, Err(LdapError::Unknown));
    assert!(directory.log_in("alice", PASSWORD).await.unwrap_err().to_string().contains("disabled"));
}

#[tokio::test]
async fn a_password_policy_explains_an_expired_password() {
    let policy = format!("cn=policy,{BASE}");
    let slapd = Slapd::start_with(|text| format!("{text}ppolicy_default \"{policy}\"\n")).await;
    slapd.add(&policy, "device", &[("pwdAttribute", "userPassword"), ("pwdMaxAge", "86400")]).await;
    slapd.set(&policy, "objectClass", &["device", "pwdPolicy"]).await;
    slapd.set(&person("alice"), "pwdChangedTime", &["20000101000000Z"]).await;
    let directory = directory(&slapd);
    assert_eq!(directory.log_in("alice", "wrong").await, Err(LdapError::Unknown));
    assert!(
        directory.log_in("alice", PASSWORD).await.unwrap_err().to_string().contains("password has expired")
    );
}

#[tokio::test]
async fn distinguished_names_match_in_any_spelling() {
    let slapd = Slapd::start().await;
    slapd.add_group("R&D, Zürich", &person("bob")).await;
    let group_search_base = "OU = Groups , dc=\\61cme, dc=example";
    let directory = Directory { group_search_base, group_search_filter: "", ..directory(&slapd) };
    let bob = directory.find("bob").await.unwrap();
    assert!(bob.is_member_of("r&d, zürich") && bob.is_member_of(&group("R&D, Zürich")));

    let account = Account { groups: vec![r"cn=a\2C \C3\BC+ou=x,dc=example".to_owned()], ..bob };
    for same in [r"CN=A\, Ü + OU=x, DC=example", r#"ou=x+cn="a, ü",dc=example"#] {
        assert!(account.is_member_of(same), "{same}");
    }
    for other in ["cn=a, ü+ou=x,dc=example", r"cn=a\, ü\ +ou=x,dc=example", r"cn=a\, ü+ou=x\,dc=example", ""]
    {
        assert!(!account.is_member_of(other), "{other}");
    }
}
