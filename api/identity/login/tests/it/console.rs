//! The console's logins, the timeouts of its sessions, and their renewal.

use futures_util::future::join_all;
use only1mcp_domain::limits::{ACCESS_TOKEN_MS, ADMINISTRATOR_IDLE_MS, LOGIN_MS_DEFAULT};
use only1mcp_domain::model::{LoginPolicy, Principal};
use only1mcp_login::{Browser, ConsoleReturn, LoginPort as _, SessionAccess, SessionError};

use crate::browser::{PASSWORD, policy};
use crate::factors::{add_app, next_code};
use crate::world::{Outside, SITE, World};

const SECRET: &str = "of the browser";
const MINUTE_MS: u64 = 60_000;
const CODE_MS: u64 = 60_000;

fn source() -> Browser {
    Browser { source: None, user_agent: "test".to_owned() }
}

fn login_url(world: &World, provider: &str) -> String {
    let back =
        ConsoleReturn { callback: format!("{SITE}/console/-/callback"), page: "/console/system/".to_owned() };
    world.console.login_url("system", provider, back, SECRET).unwrap()
}

/// Ann gets a code without seeing a page of the gateway.
async fn code_of_ann(world: &World) -> String {
    let begun = world.get(&login_url(world, "company"), "").await;
    let back = world.get(&format!("{}&person=Ann", begun.to), "").await.to;
    world.get(&back, &begun.cookie).await.parameter("code")
}

/// The two cookies of a session.
#[derive(Clone)]
struct Cookies {
    session: String,
    activity: String,
}

impl Cookies {
    async fn of_ann(world: &World) -> Self {
        let (session, _) = world.console.redeem(&code_of_ann(world).await, SECRET, &source()).await.unwrap();
        Self { session, activity: String::new() }
    }

    /// The key is checked by the admin services, which these tests lack.
    fn of_operator(world: &World) -> Self {
        let session = world.console.start_with_key(("system", "root"), "key", false).unwrap();
        Self { session, activity: String::new() }
    }

    async fn request(&mut self, world: &World, is_by_user: bool) -> Result<u64, SessionError> {
        let session = world.console.open(&self.session, &self.activity).unwrap();
        let SessionAccess { remaining_ms, activity, .. } =
            world.console.authorize(&session, is_by_user, &source()).await?;
        self.activity = activity.unwrap_or(self.activity.clone());
        Ok(remaining_ms)
    }
}

#[tokio::test]
async fn code_works_once_for_a_minute_in_its_own_browser() {
    let world = World::new();
    let redeem =
        async |code: &str, secret: &str| world.console.redeem(code, secret, &source()).await.map(drop);
    let (code, late) = (code_of_ann(&world).await, code_of_ann(&world).await);
    world.pass_ms(CODE_MS - 1);
    assert_eq!(redeem(&code, "of another browser").await, Err(SessionError::Ended));
    assert_eq!(redeem(&code, SECRET).await, Ok(()));
    assert_eq!(redeem(&code, SECRET).await, Err(SessionError::Ended));
    world.pass_ms(1);
    assert_eq!(redeem(&late, SECRET).await, Err(SessionError::Ended));
}

#[tokio::test(start_paused = true)]
async fn second_factor_comes_before_the_code() {
    let world = World::with_pat().await;
    let (secret, _) = add_app(&world, &mut world.account().await).await;
    let mut browser = world.browser();
    browser.open(&login_url(&world, "own")).await;
    browser
        .press("Log in", &[("name", "pat@example.com"), ("password", PASSWORD)])
        .await
        .says("Verify your second");
    browser.press("Code from your app", &[("code", &next_code(&world, &secret))]).await;
    world.console.redeem(&browser.page.parameter("code"), SECRET, &source()).await.unwrap();
    let state = world.cluster.state().0;
    let key = state.api_keys.values().map(|key| &key.value).find(|key| key.label == "Console").unwrap();
    assert!(key.shows_second_factor());
    assert_eq!(key.expires_at, Some(key.created_at.plus_ms(LOGIN_MS_DEFAULT)));
}

#[tokio::test]
async fn an_administrator_by_a_groups_role_has_the_idle_timeout() {
    let world = World::new();
    world.cluster.put(crate::records::role("system", "group-engineering", &[], &["admin"]));
    let mut provider = world.cluster.state().0.plain.providers.values().next().unwrap().value.clone();
    provider.roles.insert("engineering".to_owned(), "group-engineering".to_owned());
    world.cluster.put(provider);
    assert_eq!(Cookies::of_ann(&world).await.request(&world, true).await, Ok(ADMINISTRATOR_IDLE_MS));
}

#[tokio::test]
async fn only_the_users_requests_postpone_the_administrators_idle_timeout() {
    let world = World::new();
    let mut cookies = Cookies::of_operator(&world);
    world.pass_ms(ADMINISTRATOR_IDLE_MS - 1);
    assert_eq!(cookies.request(&world, true).await, Ok(ADMINISTRATOR_IDLE_MS));
    let mut other = Cookies::of_operator(&world);
    world.pass_ms(ADMINISTRATOR_IDLE_MS - 1);
    assert_eq!(cookies.request(&world, false).await, Ok(1));
    other.request(&world, true).await.unwrap();
    world.pass_ms(1);
    assert_eq!(cookies.request(&world, true).await, Err(SessionError::Idle));
    cookies.activity = other.activity;
    assert_eq!(
        cookies.request(&world, true).await,
        Err(SessionError::Idle),
        "another session's activity counts"
    );
}

#[tokio::test]
async fn active_sessions_end_with_the_policys_lifetime() {
    let world = World::new();
    world.cluster.put(LoginPolicy { session_ms: 20 * MINUTE_MS, ..policy() });
    let mut sessions = [Cookies::of_operator(&world), Cookies::of_ann(&world).await];
    for (passes_ms, expected) in
        [(10 * MINUTE_MS, Ok(10 * MINUTE_MS)), (10 * MINUTE_MS - 1, Ok(1)), (1, Err(SessionError::Ended))]
    {
        world.pass_ms(passes_ms);
        for cookies in &mut sessions {
            assert_eq!(cookies.request(&world, true).await, expected);
        }
    }
}

#[tokio::test]
async fn concurrent_requests_use_the_providers_refresh_token_once() {
    let world = World::new();
    let cookies = Cookies::of_ann(&world).await;
    let answer = r#"{"access_token":"unknown","token_type":"Bearer","refresh_token":"rotated"}"#.to_owned();
    *world.outside.lock() = Outside { answer, requests: Vec::new(), renews: true };
    for (passes_ms, renewals) in [(ACCESS_TOKEN_MS - 1, 0), (1, 1), (ACCESS_TOKEN_MS, 2)] {
        world.pass_ms(passes_ms);
        let results = join_all((0..8).map(async |_| cookies.clone().request(&world, true).await)).await;
        assert!(results.iter().all(Result::is_ok), "{results:?}");
        assert_eq!(world.outside.lock().requests.len(), renewals);
    }
    assert!(world.outside.lock().requests[1].contains("refresh_token=rotated"));
}

#[tokio::test]
async fn session_ends_when_the_provider_no_longer_confirms_the_person() {
    let world = World::new();
    let mut cookies = Cookies::of_ann(&world).await;
    world.take_all_for_bob().await;
    assert!(cookies.request(&world, true).await.is_ok());
    world.pass_ms(ACCESS_TOKEN_MS);
    assert_eq!(cookies.request(&world, true).await, Err(SessionError::Ended));
}

#[tokio::test]
async fn session_of_an_api_key_ends_when_its_principal_is_disabled() {
    let world = World::new();
    let set_enabled =
        |enabled| world.cluster.put(Principal { enabled, ..crate::records::principal("system", "eve") });
    let start = || {
        let session = world.console.start_with_key(("system", "eve"), "key", false).unwrap();
        Cookies { session, activity: String::new() }
    };
    set_enabled(true);
    let (mut old, mut other) = (start(), Cookies::of_operator(&world));
    set_enabled(false);
    set_enabled(true);
    world.pass_ms(1);
    assert_eq!(old.request(&world, true).await, Err(SessionError::Ended));
    assert!(start().request(&world, true).await.is_ok() && other.request(&world, true).await.is_ok());
}

#[tokio::test]
async fn session_of_an_api_key_ends_when_log_time_is_set_back() {
    let world = World::new();
    world.pass_ms(10 * MINUTE_MS);
    let mut misdated = Cookies::of_operator(&world);
    assert!(misdated.request(&world, true).await.is_ok());
    world.cluster.rewind_ms(10 * MINUTE_MS);
    let mut new = Cookies::of_operator(&world);
    for ms in [0, 10 * MINUTE_MS] {
        world.pass_ms(ms);
        assert_eq!(misdated.request(&world, true).await, Err(SessionError::Ended));
        assert!(new.request(&world, true).await.is_ok());
    }
}

#[tokio::test]
async fn logout_ends_the_session_of_an_api_key_and_no_other() {
    let world = World::new();
    let week_ms = 7 * 24 * 60 * MINUTE_MS;
    let (mut own, mut other) = (Cookies::of_operator(&world), Cookies::of_operator(&world));
    world.console.log_out(&world.console.open(&own.session, "").unwrap(), &source()).await.unwrap();
    assert!(other.request(&world, true).await.is_ok());
    assert_eq!(own.request(&world, true).await, Err(SessionError::Ended));
    world.pass_ms(week_ms);
    assert_eq!(world.cluster.state().0.closed_sessions.len(), 1, "a policy can let a session last this long");
}
