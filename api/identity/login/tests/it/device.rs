//! The device authorization grant.

use futures_util::future::join_all;
use http::StatusCode;
use only1mcp_domain::limits::{FAILURES_MAX, FEATURE_LEVEL_DEFAULTS, LOGIN_STEPS_MS};
use only1mcp_domain::model::{ApiKey, LoginPolicy};
use only1mcp_login::LoginPort as _;
use serde_json::{Value, json};

use crate::browser::{Browser, PASSWORD, policy};
use crate::factors::{add_app, next_code};
use crate::world::{ISSUER, World};

const GRANT: &str = "urn:ietf:params:oauth:grant-type:device_code";
const WRONG: &str = "The code is wrong or has expired";

pub struct Device<'w> {
    world: &'w World,
    client: String,
    codes: Value,
}

impl<'w> Device<'w> {
    pub async fn new(world: &'w World) -> Self {
        Self::asking(world, "203.0.113.7", "").await
    }

    async fn asking(world: &'w World, source: &str, resource: &str) -> Self {
        let client = world.register_text(&json!({"grant_types": [GRANT]}).to_string()).await.json();
        let client = client["client_id"].as_str().unwrap().to_owned();
        world.come_from(source);
        let codes = world
            .post("device_authorization", "", &[("client_id", &client), ("resource", resource)])
            .await
            .json();
        world.come_from("198.51.100.1");
        Self { world, client, codes }
    }

    fn text(&self, name: &str) -> &str {
        self.codes[name].as_str().unwrap()
    }

    async fn poll_at_once(&self) -> Value {
        let form =
            [("grant_type", GRANT), ("client_id", &self.client), ("device_code", self.text("device_code"))];
        self.world.post("token", "", &form).await.json()
    }

    pub async fn poll(&self) -> Value {
        self.world.pass_ms(self.codes["interval"].as_u64().unwrap() * 1_000);
        self.poll_at_once().await
    }

    /// A new browser that has followed the device's link.
    pub async fn open(&self) -> Browser<'w> {
        let mut browser = self.world.browser();
        browser.open(self.text("verification_uri_complete")).await;
        browser
    }

    async fn open_as_pat(&self) -> Browser<'w> {
        self.open().await.log_in(PASSWORD).await.clone()
    }
}

async fn enter<'w>(world: &'w World, code: &str) -> Browser<'w> {
    world
        .browser()
        .open(&format!("{ISSUER}/device"))
        .await
        .press("Code", &[("user_code", code)])
        .await
        .clone()
}

fn login(world: &World) -> ApiKey {
    let keys = world.cluster.state().0.api_keys.clone();
    keys.values().map(|key| key.value.clone()).find(|key| key.agent().is_some()).unwrap()
}

#[tokio::test(start_paused = true)]
async fn device_gets_tokens_once_and_only_after_approval() {
    let world = World::with_pat().await;
    let device = Device::new(&world).await;
    let mut browser =
        enter(&world, &device.text("user_code").to_lowercase().replace('-', " ").replace('0', "o")).await;
    browser.log_in(PASSWORD).await.says("A device wants to use the tools").says("pat@example.com");
    browser.says("203.0.113.7").says("198.51.100.1").says("<time ").says("somebody sent you");
    assert_eq!(browser.codes(), [device.text("user_code")]);
    assert_eq!(device.poll().await["error"], "authorization_pending");
    device.open_as_pat().await.says("The code was already used");
    browser.press("Approve", &[]).await.says("The device is approved");

    let other = Device { client: world.client("v").await.id, codes: device.codes.clone(), world: &world };
    assert_eq!(other.poll().await["error"], "invalid_grant");
    let answers = join_all([device.poll_at_once(), device.poll_at_once()]).await;
    assert_eq!([&answers[0]["error"], &answers[1]["error"]], [&Value::Null, &json!("invalid_grant")]);
    assert_eq!(device.poll().await["error"], "invalid_grant");
    let refresh = answers[0]["refresh_token"].as_str().unwrap();
    let form = [("grant_type", "refresh_token"), ("refresh_token", refresh), ("client_id", &device.client)];
    assert_eq!(world.post("token", "", &form).await.status, StatusCode::OK);
    assert_eq!(login(&world).agent().unwrap().as_str(), "self-registered:device");
    world.account().await.says("Device login from 203.0.113.7");
}

#[tokio::test]
async fn session_at_the_provider_approves_nothing() {
    let world = World::new();
    let device = Device::asking(&world, "2001:db8:1:2::9", &format!("{ISSUER}/admin")).await;
    let mut browser = device.open().await;
    let back = world.be_ann(&browser.page).await;
    browser.open(&back).await.says("A device wants to administer").says("2001:db8:1:2::/64");
    assert_eq!(device.poll().await["error"], "authorization_pending");
    let link = format!("{ISSUER}/me?request={}&do=approve", browser.page.request());
    browser.open(&link).await.says("A device wants");
    browser.press("Deny", &[]).await.says("The device is denied");
    assert_eq!(device.poll().await["error"], "access_denied");
}

#[tokio::test(start_paused = true)]
async fn approval_needs_the_second_factor() {
    let world = World::with_pat().await;
    let (secret, _) = add_app(&world, &mut world.account().await).await;
    let device = Device::new(&world).await;
    let mut browser = device.open_as_pat().await;
    browser.press("Code from your app", &[("do", "approve")]).await.says("Verify your second factor");
    assert_eq!(device.poll().await["error"], "authorization_pending");
    browser
        .press("Code from your app", &[("code", &next_code(&world, &secret))])
        .await
        .press("Approve", &[])
        .await;
    assert_eq!(device.poll().await["token_type"], "Bearer");
    assert!(login(&world).shows_second_factor());
}

#[tokio::test(start_paused = true)]
async fn code_lasts_ten_minutes() {
    let world = World::with_pat().await;
    let device = Device::new(&world).await;
    world.pass_ms(LOGIN_STEPS_MS - 100);
    let mut browser = device.open_as_pat().await;
    assert_eq!(device.poll_at_once().await["error"], "authorization_pending");
    world.pass_ms(100);
    browser.press("Approve", &[]).await.says(WRONG);
    assert_eq!(device.poll_at_once().await["error"], "expired_token");
    // The time in a code repeats after this.
    world.pass_ms((1 << 20) - LOGIN_STEPS_MS);
    device.open().await.says(WRONG);
}

#[tokio::test(start_paused = true)]
async fn anonymous_requests_store_nothing_and_lock_nobody_out() {
    let world = World::with_pat().await;
    let applied = world.cluster.state().0.last_applied;
    let device = Device::new(&world).await;
    assert_ne!(device.text("user_code"), Device::new(&world).await.text("user_code"));
    assert_eq!(device.poll_at_once().await["error"], "authorization_pending");
    assert_eq!(device.poll_at_once().await["error"], "slow_down");
    let (start, last) = device.text("user_code").split_at(23);
    let mistyped = format!("{start}{}", if last == "A" { 'B' } else { 'A' });
    let wrong = [&mistyped, start, "é-", "U", &"Z".repeat(99)];
    assert_eq!(wrong.len(), FAILURES_MAX as usize);
    for code in wrong {
        enter(&world, code).await.says(WRONG);
    }
    let (mut wrong, mut right) = (enter(&world, &mistyped).await, device.open().await);
    assert_eq!([wrong.page.status, right.page.status], [StatusCode::TOO_MANY_REQUESTS; 2]);
    assert_eq!(world.cluster.state().0.last_applied, applied);
    wrong.log_in(PASSWORD).await.says(WRONG);
    right.log_in(PASSWORD).await.press("Approve", &[]).await;
    assert_eq!(device.poll().await["token_type"], "Bearer");
}

#[tokio::test(start_paused = true)]
async fn browser_and_device_must_be_in_the_tenants_networks() {
    let world = World::with_pat().await;
    let mut tenant = world.cluster.state().0.tenants.values().next().unwrap().value.clone();
    tenant.network_config.ip_allowlist = vec!["198.51.100.0/24".parse().unwrap()];
    world.cluster.put(tenant);
    let device = Device::new(&world).await;
    let mut browser = device.open_as_pat().await;
    world.come_from("203.0.113.7");
    browser.clone().press("Approve", &[]).await.says("ip_not_allowed");
    world.come_from("198.51.100.1");
    browser.press("Approve", &[]).await;
    world.come_from("203.0.113.7");
    assert_eq!(device.poll().await["error"], "access_denied");
    world.come_from("198.51.100.2");
    assert_eq!(device.poll().await["token_type"], "Bearer");
}

#[tokio::test]
async fn requests_are_refused_with_their_reason() {
    let world = World::new();
    assert_eq!(
        world.post("device_authorization", "", &[("client_id", "x")]).await.json()["error"],
        "invalid_client"
    );
    assert_eq!(Device::asking(&world, "::1", "https://other.example").await.codes["error"], "invalid_target");
    let device = Device::new(&world).await;
    world.cluster.put(LoginPolicy { device_login_disabled: true, ..policy() });
    device.open().await.says("device_login_disabled");
    assert_eq!(device.poll().await["error"], "unauthorized_client");
    assert_eq!(Device::new(&world).await.codes["error"], "unauthorized_client");
    let world = World::at_level(1 << 40, FEATURE_LEVEL_DEFAULTS - 1);
    assert_eq!(Device::new(&world).await.codes["error"], "unauthorized_client");
}
