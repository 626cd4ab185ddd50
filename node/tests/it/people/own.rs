//! People of the gateway's own: an invitation by mail, every second factor, locks, a reset, and run-as.

use only1mcp_factors::Totp;
use only1mcp_tls::host::HostClock;
use serde_json::{Value, json};

use super::office::{Office, Script, has};
use super::specification;

const PAT: [(&str, &str); 2] = [("name", "pat@acme.example"), ("password", "seven green lanterns")];
const DOCUMENT: &str = "https://editor.example/client.json";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_people_log_in_by_passwords_and_passkeys() {
    let mut office = Office::start(109).await;
    let mail_port = (office.port + 1).to_string();
    let mut mailbox =
        Script::start("identity-python", "api/delivery/senders/tests/it/mailbox.py", &[&mail_port]).await;
    office.add_provider(json!({"type": "password", "id": "own", "roles": {"*": "developer"}})).await.unwrap();
    let document = json!({"client_id": DOCUMENT, "client_name": "Described", "redirect_uris": ["http://127.0.0.1/callback"]});
    let records = json!({
        "principals": [{"id": "pat", "email": PAT[0].1}, {"id": "kim", "email": "kim@acme.example"}],
        "login_policies": [{"mfa_roles": ["developer"], "colour": "#0a7d55", "client_documents": {DOCUMENT: document.to_string()}}],
        "senders": [
            {"id": "mail", "url": format!("smtp://127.0.0.1:{mail_port}"), "from": "mcp@acme.example"},
            {"id": "sms", "url": format!("http://127.0.0.1:{}", office.port), "from": "+12025550100",
                "user": format!("AC{}", "0".repeat(32)), "password": "token"},
        ],
    });
    office.apply(records).await;
    office.gets(&json!(office.cluster.key("developer")), "mfa_required").await;
    let help_desk = key_does_not_invite_itself_to_a_second_factor(&office).await;
    follow_invitation(&mut office, &mut mailbox, "pat").await;
    every_factor_lets_pat_in(&mut office).await;
    stranger_locks_the_password_on_all_nodes(&mut office).await;
    help_desk_resets_by_mail_without_seeing_the_link(&office, &mut mailbox, &help_desk).await;
    invitation_stays_ended_when_its_address_returns(&mut office, &mut mailbox).await;
    follow_invitation(&mut office, &mut mailbox, "kim").await;
    passkey_alone_lets_kim_in_until_it_is_reset(&mut office, &mut mailbox).await;
    administrator_acts_as_pat(&mut office, &mut mailbox).await;
    specification::file_is_taken_once_somebody_can_go_on(&office.cluster).await;
    office.cluster.ctl(3, &["audit", "verify"]).await;
}

async fn follow_invitation(office: &mut Office, mailbox: &mut Script, person: &str) {
    assert_eq!(office.ctl(&format!("principal invite {person} --wait")).await["mailed"], true);
    let mail: Value = serde_json::from_str(&mailbox.line().await).unwrap();
    has(&mail["to"], &[person]);
    office.order(&["open", mail["text"].as_str().unwrap().split_whitespace().last().unwrap()]).await;
}

async fn invitation_stays_ended_when_its_address_returns(office: &mut Office, mailbox: &mut Script) {
    office.ctl("principal invite kim --wait").await;
    let mail: Value = serde_json::from_str(&mailbox.line().await).unwrap();
    for address in ["other@acme.example", "kim@acme.example"] {
        office.ctl(&format!("principal update kim --email {address} --wait")).await;
    }
    let link = mail["text"].as_str().unwrap().split_whitespace().last().unwrap();
    has(office.order(&["open", link]).await, &["email address has changed"]);
}

async fn type_message(office: &mut Office) -> String {
    let message = office.order(&["message"]).await;
    office.press("Continue", &[("code", &message[..6])]).await
}

async fn every_factor_lets_pat_in(office: &mut Office) {
    has(office.press("Set the password", &PAT[1..]).await, &["Set up a second factor"]);
    let page = office.press("authenticator app", &[]).await;
    let secret = page.split("- code: ").nth(1).unwrap().lines().next().unwrap().to_owned();
    // Two codes in a row, both well within what clocks may differ.
    let code = |later_ms| Totp::code_at(&secret, HostClock.now_ms() - 5_000 + later_ms).unwrap();
    assert_eq!(office.press("Continue", &[("code", &code(0))]).await.matches("- code: ").count(), 10);
    office.press("I have saved them", &[]).await;
    office.press("Add a passkey", &[]).await;
    office.press("Add the number", &[("phone", "+1 202 555 0123")]).await;
    has(type_message(office).await, &["You are logged in", "Remove passkey 1", "Remove +12025550123"]);
    for method in ["totp", "webauthn", "sms"] {
        office.connect("password").await;
        office.press("Log in", &PAT).await;
        match method {
            "totp" => {
                office.press("Continue", &[("code", "wrong")]).await;
                office.press("Continue", &[("code", &code(30_000))]).await
            }
            "webauthn" => office.press("Use your passkey", &[]).await,
            _ => {
                office.press("Send me", &[]).await;
                type_message(office).await
            }
        };
        office.finish().await;
        office.recorded("MfaSuccess", &[method, r#"["provider","own"]"#, "127.0.0.1"]).await;
    }
    office.recorded("MfaFailure", &["totp", "pat"]).await;
    let shown = office.ctl("get credential pat").await.to_string();
    assert!(
        shown.contains("backup_code") && !shown.contains("secrets") && !shown.contains("names"),
        "{shown}"
    );
}

async fn stranger_locks_the_password_on_all_nodes(office: &mut Office) {
    office.order(&["fresh"]).await;
    office.connect("password").await;
    for _ in 0..5 {
        office.press("Log in", &[PAT[0], ("password", "a guess")]).await;
    }
    has(office.press("Log in", &PAT).await, &["password is wrong"]);
    office.recorded("LoginFailure", &["locked_until_ms", "pat", "127.0.0.1"]).await;
    office.ctl("principal unlock pat --wait").await;
    has(office.press("Log in", &PAT).await, &["Verify your second factor"]);
}

async fn passkey_alone_lets_kim_in_until_it_is_reset(office: &mut Office, mailbox: &mut Script) {
    office.press("Use a passkey instead", &[]).await;
    has(office.press("Remove passkey 1", &[]).await, &["only way to log in"]);
    has(office.order(&["connect", DOCUMENT]).await, &["Described wants", "editor.example"]);
    office.press("password", &[]).await;
    office.press("Use a passkey", &[]).await;
    let tokens = office.finish().await;
    let by_one_factor =
        office.cluster.try_ctl(1, &office.cluster.key("admin"), &["principal", "reset", "kim"]).await;
    has(by_one_factor.unwrap_err(), &["logged in with a second factor"]);
    office.ctl("principal reset kim --wait").await;
    has(mailbox.line().await, &["kim@acme.example", "removed your second factors"]);
    office.gets(&tokens["access_token"], "401").await;
    office.connect("password").await;
    has(office.press("Use a passkey", &[]).await, &["not registered here"]);
}

async fn administrator_acts_as_pat(office: &mut Office, mailbox: &mut Script) {
    office.ctl("delete login_policy default --wait").await;
    let run_as = async |role, ttl| {
        let args = ["principal", "run-as", "pat", "--reason", "ticket 4711", "--ttl", ttl, "--wait"];
        office.cluster.try_ctl(2, &office.cluster.key(role), &args).await
    };
    has(run_as("developer", "1h").await.unwrap_err(), &["UserImpersonate"]);
    let given = run_as("admin", "1h").await.unwrap();
    has(mailbox.line().await, &["pat@acme.example", "ticket 4711"]);
    office.gets(&given["key"], "hello").await;
    office
        .recorded(
            "AccessGranted --principal admin",
            &[r#""actor":"acme/pat""#, r#""impersonator":"acme/admin""#],
        )
        .await;
    run_as("admin", "8s").await.unwrap();
    office.connect("password").await;
    office.press("Log in", &PAT).await;
    office.press("Send me", &[]).await;
    has(type_message(office).await, &["acted in your name", "ticket 4711"]);
    office.press("Continue", &[]).await;
    office.finish().await;
    office.recorded("SessionExpired", &["acme/pat", "acme/admin"]).await;
}

async fn help_desk_resets_by_mail_without_seeing_the_link(office: &Office, mailbox: &mut Script, key: &str) {
    let shown = office.cluster.try_ctl(1, key, &["principal", "invite", "pat"]).await.unwrap();
    assert!(shown["mailed"] == true && !shown.to_string().contains("secret="), "{shown}");
    has(mailbox.line().await, &["pat@acme.example", "secret="]);
}

/// Returns the key, which is a help desk's.
async fn key_does_not_invite_itself_to_a_second_factor(office: &Office) -> String {
    let records = json!({
        "principals": [{"id": "lee"}],
        "roles": [{"id": "helpdesk", "permissions": ["UserModify"]}],
        "grants": [{"principal": "lee", "role": "helpdesk"}, {"principal": "lee", "role": "auditor"}],
    });
    office.apply(records).await;
    let key = office.ctl("key create --principal lee").await;
    let invited =
        office.cluster.try_ctl(1, key["key"].as_str().unwrap(), &["principal", "invite", "lee"]).await;
    has(invited.unwrap_err(), &["GlobalAdmin"]);
    key["key"].as_str().unwrap().to_owned()
}
