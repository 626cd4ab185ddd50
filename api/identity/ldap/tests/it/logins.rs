//! Who may log in, and who counts as gone.

use only1mcp_ldap::{Directory, LdapError, Problems};
use only1mcp_ldap_test_support::slapd::{PASSWORD, PEOPLE, Slapd, group, person};

use crate::settings::directory;

fn sendable<T: Send>(future: T) -> T {
    future
}

#[tokio::test]
async fn people_log_in_over_both_kinds_of_tls() {
    let slapd = Slapd::start().await;
    // If this referral were followed, everybody would be found twice.
    slapd
        .add(&format!("ou=more,{PEOPLE}"), "referral", &[("ref", &format!("{}/{PEOPLE}", slapd.ldaps))])
        .await;
    for server in [&slapd.ldaps, &slapd.ldap] {
        let directory = Directory { server, ..directory(&slapd) };
        assert_eq!(sendable(directory.problems()).await, Problems::default());
        let alice = sendable(directory.log_in("alice", PASSWORD)).await.unwrap();
        assert_eq!(alice.id.split('-').map(str::len).collect::<Vec<_>>(), [8, 4, 4, 4, 12]);
        assert_eq!(alice.attributes, [("MAIL".to_owned(), vec!["alice@acme.example".to_owned()])].into());
        assert_eq!(alice.groups, [&*group("engineering"), &group("staff"), "engineering", "staff"]);
        assert_eq!(sendable(directory.find("Alice")).await, Ok(alice));
    }
}

#[tokio::test]
async fn only_one_exact_name_with_its_password_gets_in() {
    let slapd = Slapd::start().await;
    let directory = directory(&slapd);
    for password in ["wrong", "", "\0"] {
        assert_eq!(directory.log_in("alice", password).await, Err(LdapError::Unknown));
    }
    for name in ["nobody", "", "*", "ali*", "alice)(cn=*", r"\61lice", "alice\0", "alice{dn}"] {
        assert_eq!(directory.log_in(name, PASSWORD).await, Err(LdapError::Unknown), "{name}");
    }
    let odd = "Doe, J. (*{username})";
    slapd.add_person(odd).await;
    slapd.add_group("odd", &person(odd)).await;
    assert_eq!(directory.log_in(odd, PASSWORD).await.unwrap().groups, [&*group("odd"), "odd"]);
    let by_surname = Directory { search_filter: "sn={username}", ..directory };
    assert!(matches!(by_surname.log_in("Acme", PASSWORD).await, Err(LdapError::Refused(_))));
}

#[tokio::test]
async fn a_later_look_sees_who_has_left() {
    let slapd = Slapd::start().await;
    let directory = directory(&slapd);
    slapd.remove_member("engineering", "alice").await;
    let alice = directory.find("alice").await.unwrap();
    assert!(alice.groups.is_empty());
    slapd.delete_person("alice").await;
    assert_eq!(directory.find("alice").await, Err(LdapError::Unknown));
    slapd.add_person("alice").await;
    assert_ne!(directory.find("alice").await.unwrap().id, alice.id);

    slapd.set(&person("bob"), "pwdAccountLockedTime", &["20260101000000Z"]).await;
    directory.find("bob").await.unwrap();
    slapd.set(&person("bob"), "pwdAccountLockedTime", &["000001010000Z"]).await;
    assert_eq!(directory.find("bob").await, Err(LdapError::Unknown));
}

#[tokio::test]
async fn recheck_follows_a_rename_and_takes_an_empty_directory_for_an_outage() {
    let slapd = Slapd::start().await;
    let directory = directory(&slapd);
    let id = directory.find("alice").await.unwrap().id;
    slapd.rename_person("alice", "alicia").await;
    assert_eq!(sendable(directory.find_again("alice", &id)).await.unwrap().1, "alicia");
    slapd.add_person("alice").await;
    assert_eq!(directory.find_again("alice", &id).await.unwrap().0.id, id, "a newcomer has her old name");
    slapd.delete_person("alicia").await;
    assert_eq!(directory.find_again("alice", &id).await, Err(LdapError::Unknown));
    for name in ["alice", "bob"] {
        slapd.delete_person(name).await;
    }
    assert!(matches!(directory.find_again("alice", &id).await, Err(LdapError::Unusable(_))));
}
