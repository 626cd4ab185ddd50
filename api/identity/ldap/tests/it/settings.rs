//! A wrong setting is named, and a directory that cannot be asked is never taken for a person who has left.

use only1mcp_ldap::{Directory, LdapError};
use only1mcp_ldap_test_support::slapd::{self, PASSWORD, Slapd};

pub fn directory(slapd: &Slapd) -> Directory<'_> {
    Directory {
        tenant: "acme",
        server: &slapd.ldaps,
        authority: &slapd.authority,
        bind_dn: slapd::BIND_DN,
        bind_password: slapd::BIND_PASSWORD,
        search_base: slapd::PEOPLE,
        search_filter: slapd::SEARCH_FILTER,
        group_search_base: slapd::GROUPS,
        group_search_filter: slapd::GROUP_SEARCH_FILTER,
        attributes: vec!["MAIL", "title"],
    }
}

pub async fn assert_problem(directory: &Directory<'_>, words: &str) {
    let problems = directory.problems().await;
    assert!(problems.errors.iter().any(|problem| problem.contains(words)), "{words}: {problems:?}");
    assert!(!format!("{problems:?} {directory:?}").contains(slapd::BIND_PASSWORD));
}

#[tokio::test]
async fn wrong_settings_are_named() {
    let slapd = Slapd::start().await;
    let good = || directory(&slapd);
    let (stranger, other_name) =
        (slapd::new_authority().pem(), slapd.ldaps.replace("127.0.0.1", "localhost"));
    let (bob, deep) =
        (slapd::person("bob"), format!("{}(uid={{username}}){}", "(!".repeat(64), ")".repeat(64)));
    for (wrong, words) in [
        (Directory { authority: &stranger, ..good() }, "certificate"),
        (Directory { authority: "", server: &slapd.ldap, ..good() }, "certificate"),
        (Directory { server: &other_name, ..good() }, "certificate"),
        (Directory { authority: "ca.pem", ..good() }, "PEM"),
        (Directory { server: "ldap:nowhere", ..good() }, "ldaps://HOST"),
        (Directory { bind_password: "wrong", ..good() }, "bind account's name and password"),
        (Directory { bind_password: "", ..good() }, "both"),
        (Directory { bind_dn: &bob, bind_password: PASSWORD, ..good() }, "may not see"),
        (Directory { group_search_base: "ou=none,dc=acme,dc=example", ..good() }, "ou=none"),
        (Directory { search_filter: "(uid={username}", ..good() }, "not an LDAP filter"),
        (Directory { search_filter: &deep, ..good() }, "too long"),
        (Directory { search_filter: "(uid=alice)", ..good() }, "no {username}"),
        (Directory { group_search_filter: "(cn=*)", ..good() }, "neither {dn}"),
    ] {
        assert_problem(&wrong, words).await;
        assert!(matches!(wrong.log_in("alice", PASSWORD).await, Err(LdapError::Unusable(_))), "{words}");
    }
    assert_problem(&Directory { search_filter: "(title={username})", ..good() }, "finds no user").await;
    let nested = format!("{}(uid={{username}}){}", "(&".repeat(63), ")".repeat(63));
    Directory { search_filter: &nested, ..good() }.find("alice").await.unwrap();
}

#[tokio::test]
async fn hidden_memberships_are_noticed() {
    let hide = |text: String| {
        text.replace("access to *", "access to attrs=member,memberOf,entryUUID by * none\naccess to *")
    };
    let slapd = Slapd::start_with(hide).await;
    assert_problem(&directory(&slapd), "cannot read any group").await;
    assert!(directory(&slapd).problems().await.warnings[0].contains("DN alone"));
    assert_problem(&Directory { group_search_filter: "", ..directory(&slapd) }, "memberOf").await;
    assert_eq!(directory(&slapd).find("bob").await.unwrap().id, slapd::person("bob"));
}

#[tokio::test]
async fn a_server_without_tls_is_not_spoken_to() {
    let slapd =
        Slapd::start_with(|text| text.replace("\nTLS", "\n#").replace("tls_ssf=128 auth", "* auth")).await;
    assert_problem(&Directory { server: &slapd.ldap, ..directory(&slapd) }, "StartTLS").await;
}

#[tokio::test]
async fn a_silent_server_is_given_up() {
    let slapd = Slapd::start().await;
    let silent = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let server = format!("ldap://{}", silent.local_addr().unwrap());
    tokio::time::pause();
    assert_problem(&Directory { server: &server, ..directory(&slapd) }, "does not answer").await;
}
