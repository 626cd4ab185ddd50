//! Second factors: each counts once, locks, and cannot be walked around. Passkeys need a real browser, see the node's tests.

use futures_util::future::join_all;
use only1mcp_domain::ids::{RecordId, TenantId};
use only1mcp_domain::limits::{BACKUP_CODES_DEFAULT, FAILURES_MAX, LOCK_MS};
use only1mcp_domain::model::{LoginPolicy, Sender};
use only1mcp_factors::Totp;
use only1mcp_login::LoginPort as _;

use crate::browser::{Browser, PASSWORD, policy};
use crate::world::{ISSUER, World};

pub fn next_code(world: &World, secret: &str) -> String {
    world.pass_ms(30_000);
    Totp::code_at(secret, world.cluster.state().1.0).unwrap()
}

/// Returns the app's secret, and the backup codes.
pub async fn add_app(world: &World, browser: &mut Browser<'_>) -> (String, Vec<String>) {
    let secret = browser.press("authenticator app", &[]).await.codes().remove(0);
    browser.press("Code from your app", &[("code", "none")]).await.says("incorrect").says(&secret);
    let codes = browser.press("Code from your app", &[("code", &next_code(world, &secret))]).await.codes();
    browser.press("I have saved them", &[]).await;
    (secret, codes)
}

#[tokio::test(start_paused = true)]
async fn codes_count_once_also_at_the_same_moment() {
    let world = World::with_pat().await;
    let (secret, backup) = add_app(&world, &mut world.account().await).await;
    assert_eq!(backup.len(), BACKUP_CODES_DEFAULT as usize);
    for (form, code) in
        [("Code from your app", next_code(&world, &secret)), ("Backup code", backup[3].clone())]
    {
        let (mut both, typed) =
            ([world.typed(PASSWORD).await, world.typed(PASSWORD).await], [("code", &*code)]);
        join_all(both.iter_mut().map(|browser| browser.press(form, &typed))).await;
        assert_eq!(both.each_ref().map(Browser::is_in), [true, false]);
        both[1].press(form, &typed).await.says("was already used");
    }
}

#[tokio::test(start_paused = true)]
async fn guesses_at_the_same_moment_are_five_in_all() {
    let world = World::with_pat().await;
    let (secret, _) = add_app(&world, &mut world.account().await).await;
    let (waiting, right) = (world.typed(PASSWORD).await, next_code(&world, &secret));
    let guess =
        async |code: &str| waiting.clone().press("Code from your app", &[("code", code)]).await.clone();
    let mut tried = join_all(["1", "2", "3", "4", "5", &right].map(guess)).await;
    tried[5].says("too many attempts");
    world.pass_ms(LOCK_MS);
    let code = next_code(&world, &secret);
    assert!(world.typed(PASSWORD).await.press("Code from your app", &[("code", &code)]).await.is_in());
}

#[tokio::test(start_paused = true)]
async fn password_alone_replaces_no_factor() {
    let world = World::with_pat().await;
    // This one began to add an app while there was none.
    let mut early = world.account().await;
    let own = early.press("authenticator app", &[]).await.codes().remove(0);
    add_app(&world, &mut world.account().await).await;
    early
        .press("Code from your app", &[("code", &next_code(&world, &own))])
        .await
        .says("has shown no second factor");
    let mut waiting = world.account().await;
    for what in ["begin", "add", "change", "remove", "logout", "noted", ""] {
        waiting.press("Code from your app", &[("do", what)]).await.says("Verify your second factor");
    }
    let mut invited = world.browser();
    invited
        .open(&world.invite("again"))
        .await
        .press("Set the", &[("password", PASSWORD)])
        .await
        .says("Verify your second factor");
    world.reset(true, None);
    invited.press("Code from your app", &[]).await.says("has expired");
    world.account().await.says("Add an authenticator app");
}

#[tokio::test(start_paused = true)]
async fn text_messages_last_five_minutes_and_are_counted() {
    let world = World::with_pat().await;
    world.cluster.put(Sender {
        tenant: TenantId::system(),
        id: RecordId::new("sms").unwrap(),
        url: "http://127.0.0.1:7198".to_owned(),
        certificate_authority: String::new(),
        user: format!("AC{}", "0".repeat(32)),
        password: "token".to_owned(),
        from: "+12025550100".to_owned(),
        token_url: String::new(),
        client_id: String::new(),
        scope: String::new(),
    });
    world.outside.lock().answer = r#"{"sid": "SM1", "status": "queued"}"#.to_owned();
    let sent = || {
        let request = world.outside.lock().requests.pop().unwrap();
        assert!(request.contains("To=%2B12025550123"), "{request}");
        request.split("Body=").nth(1).unwrap()[..6].to_owned()
    };
    let mut account = world.account().await;
    account.press("Add the number", &[("phone", "+12025550123")]).await.says("who have a role");
    world.cluster.put(crate::records::grant("system", "g", "pat", "viewer"));
    let before = account.clone();
    account.press("Add the number", &[("phone", "+1 (202) 555-0123")]).await;
    account.press("Code from the text message", &[("code", &sent())]).await.says("backup codes");
    for _ in 0..FAILURES_MAX {
        before.clone().press("Add the number", &[("phone", "+12025550199")]).await;
    }
    assert_eq!(world.outside.lock().requests.drain(..).count(), 4, "the first one still counts");
    for (waited_ms, is_in) in [(5 * 60_000, false), (5 * 60_000 - 1, true)] {
        let (mut browser, mut other) = (world.typed(PASSWORD).await, world.typed(PASSWORD).await);
        browser.press("Send me", &[]).await;
        let (code, request) = (sent(), other.page.request());
        other.page = browser.page.clone();
        other
            .press("Code from the text message", &[("code", &code), ("request", &request)])
            .await
            .says("out of date");
        world.pass_ms(waited_ms);
        assert_eq!(browser.press("Code from the text message", &[("code", &code)]).await.is_in(), is_in);
    }
    let waiting = world.typed(PASSWORD).await;
    for _ in 0..FAILURES_MAX + 2 {
        waiting.clone().press("Send me", &[]).await;
    }
    assert_eq!(world.outside.lock().requests.len(), FAILURES_MAX as usize);
}

#[tokio::test(start_paused = true)]
async fn role_has_people_of_a_provider_set_up_a_factor() {
    let world = World::with_pat().await;
    let (mfa_roles, mfa_methods) = (vec!["developer".to_owned()], vec!["totp".to_owned()]);
    world.cluster.put(LoginPolicy {
        mfa_roles,
        mfa_methods,
        backup_codes: 3,
        colour: "#ffcc00".to_owned(),
        ..policy()
    });
    let mut ann = world.browser();
    let back = world.be_ann(&ann.connect().await.page).await;
    ann.open(&back).await.says("Set up a second factor");
    assert_eq!(add_app(&world, &mut ann).await.1.len(), 3);
    assert!(ann.is_in());
    let state = world.cluster.state().0;
    let factors = state.plain.credentials.values().find(|one| one.value.has_second_factor()).unwrap();
    assert!(factors.value.names.is_empty(), "she does not get in without her company");
    let back = world.be_ann(&ann.open(&format!("{ISSUER}/account")).await.page).await;
    ann.open(&back).await.says("Verify your second factor");
}
