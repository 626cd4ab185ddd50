//! Local users: invitations, lockouts, and recovery from them.

use only1mcp_domain::limits::{FAILURES_MAX, INVITATION_MS, LOCK_MS, LOGIN_STEPS_MS};
use only1mcp_domain::model::Principal;

use only1mcp_login::LoginPort as _;

use crate::browser::PASSWORD;
use crate::records::principal;
use crate::world::{ISSUER, World};

async fn guess(world: &World, times: u32) {
    for _ in 0..times {
        world.typed("a stranger's guess").await.says("password is wrong");
    }
}

#[tokio::test(start_paused = true)]
async fn five_failures_lock_for_a_quarter_of_an_hour() {
    let world = World::with_pat().await;
    guess(&world, FAILURES_MAX - 1).await;
    assert!(world.typed(PASSWORD).await.is_in());
    guess(&world, FAILURES_MAX).await;
    world.pass_ms(LOCK_MS - 1);
    let before = world.cluster.state().0.last_applied;
    let mut locked = world.typed(PASSWORD).await;
    let response = locked.says("password is wrong").page.text.clone();
    assert_eq!(
        locked.press("Log in", &[("name", "nobody"), ("password", PASSWORD)]).await.page.text,
        response
    );
    assert_eq!(world.cluster.state().0.last_applied, before, "a flood writes nothing");
    world.pass_ms(1);
    assert!(world.typed(PASSWORD).await.is_in());
}

#[tokio::test(start_paused = true)]
async fn stranger_does_not_lock_out_a_known_browser() {
    let world = World::with_pat().await;
    let mut own = world.typed(PASSWORD).await;
    guess(&world, FAILURES_MAX).await;
    assert!(own.connect().await.log_in(PASSWORD).await.is_in());
    assert!(!world.typed(PASSWORD).await.is_in());
    world.reset(false, None);
    assert!(world.typed(PASSWORD).await.is_in());
    // Whoever sits at that browser has five guesses too.
    for _ in 0..FAILURES_MAX {
        own.connect().await.log_in("a colleague's guess").await;
    }
    assert!(!own.connect().await.log_in(PASSWORD).await.is_in());
}

#[tokio::test(start_paused = true)]
async fn invitation_counts_once_and_for_three_days() {
    let world = World::with_pat().await;
    let (replaced, link) = (world.invite("second"), world.invite("third"));
    world.browser().open(&replaced).await.says("has expired");
    world.pass_ms(INVITATION_MS - 1);
    let (mut one, mut other, mut account) = (world.browser(), world.browser(), world.account().await);
    other.open(&link).await;
    one.open(&link).await.press("Set the", &[("password", "short")]).await.says(r#"role="alert">"#);
    one.press("Set the", &[("password", "nine blue umbrellas")]).await.says("You are logged in");
    other.press("Set the", &[("password", "somebody else's choice")]).await.says("was used");
    account.press("Log out", &[]).await.says("has expired");
    assert!(!world.typed(PASSWORD).await.is_in() && world.typed("nine blue umbrellas").await.is_in());
    let late = world.invite("fourth");
    world.pass_ms(INVITATION_MS);
    world.browser().open(&late).await.says("has expired");
}

#[tokio::test(start_paused = true)]
async fn invitation_ends_when_its_address_changes() {
    let world = World::with_pat().await;
    let link = world.invite("mistyped");
    world.browser().open(&link).await.says("Set the password");
    let pat = |email: &str| Principal { email: email.to_owned(), ..principal("system", "pat") };
    world.cluster.put(Principal { display_name: "P.".to_owned(), ..pat("pat@example.com") });
    world.browser().open(&link).await.says("Set the password");
    for email in ["pat@other.example", "pat@example.com"] {
        world.cluster.put(pat(email));
        world.browser().open(&link).await.says("email address has changed");
    }
}

#[tokio::test(start_paused = true)]
async fn planted_cookie_gains_nothing_when_its_victim_logs_in() {
    let world = World::with_pat().await;
    let mut planter = world.browser();
    planter.open(&format!("{ISSUER}/account")).await;
    let (mut victim, mut again) = (planter.clone(), planter.clone());
    victim.log_in(PASSWORD).await.says("You are logged in");
    let account = format!("{ISSUER}/me?request={}", planter.page.request());
    planter.open(&account).await.says("has expired");
    again.log_in(PASSWORD).await.says("exists already");
    // A form of another site does not know the request.
    victim.clone().press("Log out", &[("request", "")]).await.says("has expired");
    world.pass_ms(LOGIN_STEPS_MS - 1);
    victim.open(&account).await.says("You are logged in");
    world.pass_ms(1);
    victim.open(&account).await.says("has expired");
}

#[tokio::test(start_paused = true)]
async fn person_ends_one_login_or_all() {
    let world = World::with_pat().await;
    assert!(world.typed(PASSWORD).await.is_in());
    let (mut account, mut other) = (world.account().await, world.account().await);
    assert!(!account.press("End Editor", &[]).await.says("End Account page").page.text.contains("Editor"));
    account
        .press("Change password", &[("password", "nine blue umbrellas")])
        .await
        .press("Continue", &[])
        .await;
    other.press("Log out", &[]).await.says("has expired");
    assert!(world.typed("nine blue umbrellas").await.is_in());
    account.press("Log out", &[]).await.says("You are logged out");
    let (state, now) = world.cluster.state();
    assert!(state.api_keys.values().all(|key| key.value.login.is_none() || key.value.check(now).is_err()));
}

#[tokio::test(start_paused = true)]
async fn reset_with_an_invitation_takes_a_stolen_password_away() {
    let world = World::with_pat().await;
    world.reset(true, Some("anew"));
    world.typed(PASSWORD).await.says("password is wrong");
}

#[tokio::test(start_paused = true)]
async fn new_address_counts_after_the_next_login() {
    let world = World::with_pat().await;
    let mut pat = crate::records::principal("system", "pat");
    pat.email = "new@example.com".to_owned();
    world.cluster.put(pat);
    assert!(world.typed(PASSWORD).await.is_in());
    let mut next = world.typed(PASSWORD).await;
    assert!(next.press("Log in", &[("name", "new@example.com"), ("password", PASSWORD)]).await.is_in());
}

#[tokio::test(start_paused = true)]
async fn outside_the_tenants_networks_a_client_logs_in_but_the_account_page_is_closed() {
    let world = World::with_pat().await;
    let mut account = world.account().await;
    let mut tenant = world.cluster.state().0.tenants.values().next().unwrap().value.clone();
    tenant.network_config.ip_allowlist = vec!["203.0.113.0/24".parse().unwrap()];
    world.cluster.put(tenant);
    account.press("Change password", &[("password", "nine blue umbrellas")]).await.says("ip_not_allowed");
    world.account().await.says("ip_not_allowed");
    assert!(world.typed(PASSWORD).await.is_in());
}
