//! All groups or a refusal, on both sides of each limit.

use only1mcp_ldap::{Directory, LdapError, Problems};
use only1mcp_ldap_test_support::slapd::{GROUP_SEARCH_FILTER, PEOPLE, Slapd, group, person};

use crate::settings::directory;

async fn assert_refused(directory: &Directory<'_>, name: &str, words: &str) {
    let outcome = directory.find(name).await;
    assert!(matches!(&outcome, Err(LdapError::Refused(why)) if why.contains(words)), "{outcome:?}");
}

#[tokio::test]
async fn nesting_is_followed_through_cycles_up_to_a_depth() {
    let slapd = Slapd::start().await;
    slapd.set(&group("engineering"), "member", &[person("alice"), group("staff")]).await;
    slapd.add(&format!("cn=outside,{PEOPLE}"), "groupOfNames", &[("member", &person("alice"))]).await;
    slapd.add_group("1", &person("bob")).await;
    for level in 1..16 {
        slapd.add_group(&(level + 1).to_string(), &group(&level.to_string())).await;
    }
    let ways = [GROUP_SEARCH_FILTER, ""]
        .map(|group_search_filter| Directory { group_search_filter, ..directory(&slapd) });
    for directory in &ways {
        assert_eq!(directory.problems().await, Problems::default());
        assert_eq!(directory.find("alice").await.unwrap().groups[2..], ["engineering", "staff"]);
        assert_eq!(directory.find("bob").await.unwrap().groups.len(), 2 * 16);
    }
    slapd.add_group("17", &group("16")).await;
    for directory in &ways {
        assert_refused(directory, "bob", "16 deep").await;
    }
}

#[tokio::test]
async fn extended_pages_bring_more_than_the_size_limit_up_to_ours() {
    let slapd = Slapd::start_with(|text| text.replace("overlay memberof", "")).await;
    for number in 0..5000 {
        slapd.add_group(&number.to_string(), &person("bob")).await;
    }
    assert_eq!(directory(&slapd).problems().await, Problems::default());
    assert_eq!(directory(&slapd).find("bob").await.unwrap().groups.len(), 2 * 5000);
    slapd.add_group("one more", &group("999")).await;
    assert_refused(&directory(&slapd), "bob", "5000 groups").await;
}

#[tokio::test]
async fn an_answer_that_the_server_cuts_short_is_refused() {
    let slapd = Slapd::start_with(|text| text.replace("=250", "=3").replace("=unlimited", "=3")).await;
    for name in ["a", "b", "c", "d"] {
        slapd.add_group(name, &person("bob")).await;
    }
    assert_refused(&directory(&slapd), "bob", "size limit").await;
}

#[tokio::test]
async fn groups_by_name_do_not_depend_on_how_it_is_typed() {
    let slapd = Slapd::start().await;
    slapd.add(&group("unix"), "posixGroup", &[("gidNumber", "7"), ("memberUid", "bob")]).await;
    let directory = Directory { group_search_filter: "(memberUid={username})", ..directory(&slapd) };
    assert_eq!(directory.find("BOB").await.unwrap().groups, [&*group("unix"), "unix"]);
    let by_mail = Directory { search_filter: "(mail={username})", ..directory };
    assert!(by_mail.find("bob@acme.example").await.unwrap().is_member_of("unix"));
}
