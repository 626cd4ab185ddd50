//! One person per address: a first login joins that person, or is refused with the remedy.

use only1mcp_domain::ids::RecordId;
use only1mcp_domain::model::{Principal, Provider};
use only1mcp_login::LoginPort as _;
use serde_json::json;

use crate::idp::{Setup, provider};
use crate::records::principal;

fn trusted() -> Provider {
    Provider { mail_domains: vec!["example.com".to_owned()], ..provider() }
}

fn be(setup: &Setup, subject: &str, address: &str) {
    setup.script().claims = json!({"sub": subject, "email": address, "email_verified": true});
    setup.script().respond("/userinfo", 200, json!({"sub": subject}));
}

fn prepare(setup: &Setup, id: &str, address: &str) {
    setup.world.cluster.put(Principal { email: address.to_owned(), ..principal("system", id) });
}

#[tokio::test]
async fn login_joins_only_by_a_verified_address_that_the_provider_is_trusted_for() {
    let setup = Setup::new().await;
    prepare(&setup, "ann", "Ann@example.com");
    setup.fails("mail_is_verified").await;
    be(&setup, "u1", "ann@example.com");
    setup.fails("add example.com to the mail_domains of provider company").await;
    setup.world.cluster.put(trusted());
    setup.succeeds().await;
    assert_eq!(setup.world.person().id.as_str(), "ann");
}

#[tokio::test]
async fn second_account_joins_only_after_a_rehire() {
    let setup = Setup::with(trusted()).await;
    be(&setup, "u1", "ann@example.com");
    setup.succeeds().await;
    let set_enabled = |enabled| setup.world.cluster.put(Principal { enabled, ..setup.world.person() });
    be(&setup, "u2", "ann@example.com");
    setup.fails("who has another account at company").await;
    set_enabled(false);
    setup.fails("an administrator has disabled your access").await;
    set_enabled(true);
    setup.succeeds().await;
    assert!(setup.world.is_developer());
    be(&setup, "u1", "ann@example.com");
    setup.fails("who has another account at company").await;
}

#[tokio::test]
async fn account_at_another_provider_must_be_trusted_too() {
    let setup = Setup::new().await;
    be(&setup, "u1", "ann@example.com");
    setup.succeeds().await;
    // The first account is now one at another provider.
    let earlier = Provider { id: RecordId::new("earlier").unwrap(), ..provider() };
    let mut link = setup.world.cluster.state().0.plain.links.values().next().unwrap().value.clone();
    let earlier = Provider { issuer: "https://earlier.example".to_owned(), ..earlier };
    link.provider = earlier.id.clone();
    setup.world.cluster.put(earlier.clone());
    setup.world.cluster.put(link);
    setup.world.cluster.put(trusted());
    be(&setup, "u2", "ann@example.com");
    setup.fails("mail_domains of provider earlier").await;
    setup.world.cluster.put(Provider { mail_domains: trusted().mail_domains, ..earlier });
    setup.succeeds().await;
    assert!(setup.world.is_developer());
}

#[tokio::test]
async fn changed_address_makes_no_twin() {
    let setup = Setup::with(trusted()).await;
    be(&setup, "u1", "ann@example.com");
    setup.succeeds().await;
    prepare(&setup, "bob", "bob@example.com");
    be(&setup, "u1", "bob@example.com");
    setup.succeeds().await;
    let state = setup.world.cluster.state().0;
    assert_eq!(state.principals.values().filter(|one| one.value.email == "bob@example.com").count(), 1);
}
