//! The company's own providers: SAML, a directory, OpenID Connect, plain OAuth 2, and the tokens of agents.

use only1mcp_ldap_test_support::slapd::{self, Slapd};
use serde_json::{Value, json};

use super::office::{Office, Script, has};
use super::provisioning;
use crate::cluster::eventually;
use crate::http;
use crate::tokens::Provider;

/// One cluster and one browser serve all, because starting them takes longest.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_people_log_in_by_saml_and_leave_by_scim() {
    let mut office = Office::start(107).await;
    let (_provider, record) = by_saml(&mut office).await;
    provisioning::people_come_and_go(&mut office, record.clone()).await;
    office.add_provider(record).await.unwrap();
    node_dies_while_the_person_is_at_the_provider(&mut office).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_people_log_in_by_ldap_and_oauth_and_agents_by_tokens() {
    let mut office = Office::start(108).await;
    Box::pin(by_directory(&mut office)).await;
    let provider =
        Provider::start(office.port + 1, &format!("{}/t/acme/login/company", office.address)).await;
    by_oauth_and_out_at_the_provider(&mut office, &provider).await;
    agents_bring_tokens_or_keys_of_their_own(&mut office, &provider).await;
}

/// The person is at the SAML provider. Returns the page at the end.
pub async fn be(office: &mut Office, name: &str) -> String {
    office.press("Log in", &[("login", name)]).await;
    office.press("Continue", &[]).await
}

async fn by_saml(office: &mut Office) -> (Script, Value) {
    let (port, entity) = ((office.port + 1).to_string(), format!("{}/t/acme", office.address));
    let (saml_dir, back) = (office.cluster.path("saml"), format!("{entity}/login/sso"));
    std::fs::create_dir(&saml_dir).unwrap();
    let args = ["serve", &port, saml_dir.to_str().unwrap(), &entity, &back];
    let provider = Script::start("identity-python", "api/identity/saml/tests/it/provider.py", &args).await;
    office.apply(json!({"principals": [{"id": "directory", "kind": "service"}, {"id": "carol", "email": "carol@acme.example"}]})).await;
    let mut record = json!({
        "type": "saml", "id": "sso", "metadata_url": format!("http://127.0.0.1:{}/callback", office.port),
        "attribute_mapping": {"groups": "http://schemas.xmlsoap.org/ws/2005/05/identity/claims/group", "team": "department"},
        "projects": {"engineering": "rocket"},
    });
    has(office.add_provider(record.clone()).await.unwrap_err(), &["metadata"]);
    record["metadata_url"] = format!("http://127.0.0.1:{port}/metadata").into();
    office.add_provider(record.clone()).await.unwrap();
    has(http::get(&format!("{entity}/saml/sso"), None).await.unwrap().text(), &[&back]);

    // The provider is not trusted for her mail domain, so the record that was prepared is not taken over.
    office.connect("sso").await;
    has(be(office, "carol").await, &["add acme.example to the mail_domains"]);
    office.ctl("principal delete carol --wait").await;
    office.connect("sso").await;
    be(office, "carol").await;
    office.finish().await;
    has(office.ctl("principal list").await, &[r#""projects":["rocket"],"attributes":{"team":"research"}"#]);
    for name in ["wrapped", "transient"] {
        office.connect("sso").await;
        has(be(office, name).await, &["You cannot log in"]);
    }
    office.recorded("LoginFailure", &[r#"["provider","sso"]"#, "127.0.0.1"]).await;
    (provider, record)
}

async fn node_dies_while_the_person_is_at_the_provider(office: &mut Office) {
    office.connect("sso").await;
    office.cluster.keep_demo();
    // Whichever sent the person on has been killed by the end, and the last stays away.
    for node in [1, 2] {
        office.cluster.kill(node);
        office.cluster.restart(node).await;
    }
    office.cluster.kill(3);
    eventually("the others write again", async || {
        office.cluster.try_ctl(1, &office.cluster.root_key(), &["role", "put", "probe"]).await.is_ok()
    })
    .await;
    be(office, "mfa").await;
    office.finish().await;
    office.recorded("LoginSuccess", &[r#"["second_factor","true"]"#]).await;
}

async fn by_directory(office: &mut Office) {
    let directory = Slapd::start().await;
    let mut record = json!({
        "type": "ldap", "id": "directory", "server": directory.ldap, "bind_dn": slapd::BIND_DN,
        "search_base": slapd::PEOPLE, "search_filter": slapd::SEARCH_FILTER, "bind_password": slapd::BIND_PASSWORD,
        "group_search_base": slapd::GROUPS, "group_search_filter": slapd::GROUP_SEARCH_FILTER, "roles": {"Staff": "developer"},
    });
    has(office.add_provider(record.clone()).await.unwrap_err(), &["certificate"]);
    // Whoever changes where the password goes must know it.
    (record["certificate_authority"], record["bind_password"]) =
        (json!(directory.authority), json!("[hidden]"));
    has(office.add_provider(record.clone()).await.unwrap_err(), &["bind"]);
    record["bind_password"] = slapd::BIND_PASSWORD.into();
    office.add_provider(record).await.unwrap();
    office.connect("directory").await;
    has(office.press("Log in", &[("name", "alice"), ("password", "a guess")]).await, &["password is wrong"]);
    office.press("Log in", &[("name", "alice"), ("password", slapd::PASSWORD)]).await;
    let mut tokens = office.finish().await;
    directory.remove_member("engineering", "alice").await;
    assert!(office.renew(&mut tokens).await);
    office.gets(&tokens["access_token"], "no_permission").await;
    // Somebody else gets her name.
    directory.delete_person("alice").await;
    directory.add_person("alice").await;
    assert!(!office.renew(&mut tokens).await);
    office.gets(&tokens["access_token"], "401").await;
    // Each node asks the directory about five guesses a minute.
    let mut page = office.connect("directory").await;
    for _ in 0..2 * 3 * 6 {
        if !page.contains("Wait a minute") {
            page = office.press("Log in", &[("name", "bob"), ("password", "a guess")]).await;
        }
    }
    has(page, &["Wait a minute"]);
}

async fn by_oauth_and_out_at_the_provider(office: &mut Office, provider: &Provider) {
    let at = |path: &str| format!("{}/{path}", provider.issuer());
    let scopes = ["openid", "email", "profile", "groups"];
    for mut record in [
        json!({"id": "company", "issuer": provider.issuer(), "client_id": "gateway", "client_secret": "secret", "scopes": scopes}),
        json!({"type": "oauth2", "id": "plain", "client_id": "plain", "client_secret": "secret", "scopes": scopes,
            "authorize_url": at("auth"), "token_url": at("token"), "userinfo_url": at("me")}),
    ] {
        // Eve logs in at both, and is one person.
        record["mail_domains"] = json!(["acme.example"]);
        office.add_provider(record).await.unwrap();
    }
    http::get(&at("people/eve?groups=engineering"), None).await.unwrap();
    office.connect("plain").await;
    office.press("Sign-in", &[("login", "eve"), ("password", "any")]).await;
    office.press("Continue", &[]).await;
    let mut tokens = office.finish().await;
    http::get(&at("people/eve?groups=choir"), None).await.unwrap();
    assert!(office.renew(&mut tokens).await);
    office.gets(&tokens["access_token"], "no_permission").await;

    office.open_account("company").await;
    has(office.press("Continue", &[]).await, &["You are logged in", "eve@acme.example"]);
    office.press("Log out everywhere", &[]).await;
    has(office.press("Yes, sign me out", &[]).await, &["Log in to your account"]);
    has(office.press("company", &[]).await, &["Sign-in"]);
    office.recorded("LogoutUser", &[r#"["provider","company"]"#, "127.0.0.1"]).await;
}

async fn agents_bring_tokens_or_keys_of_their_own(office: &mut Office, provider: &Provider) {
    let audience = "https://mcp.example.com";
    let trust = |roles| json!({"type": "tokens", "id": "agents", "issuer": provider.issuer(), "audience": audience, "roles": roles});
    let token = json!(provider.token("builds", audience).await);
    office.add_provider(trust(json!({"deploy": "admin", "read": "viewer"}))).await.unwrap();
    let refused = office.client(2, &token).initialize().await;
    assert_eq!(refused.status, 403);
    has(
        refused.headers["www-authenticate"].to_str().unwrap(),
        &["insufficient_scope", r#"scope="deploy read""#],
    );
    for (role, answer) in [("developer", "hello"), ("viewer", "no_permission"), ("developer", "hello")] {
        office.add_provider(trust(json!({"call": role}))).await.unwrap();
        office.gets(&token, answer).await;
    }
    office.gets(&json!(provider.token("builds", "https://other.example.com").await), "401").await;

    let keys = office.cluster.path("agent.json");
    std::fs::write(&keys, office.order(&["agentKeys"]).await).unwrap();
    let rule =
        format!("--token-issuer robot --token-claim sub=robot --token-audience {}/t/acme", office.address);
    office
        .ctl(&format!("key create --principal developer --wait {rule} --token-keys {}", keys.display()))
        .await;
    office.order(&["agent", "robot"]).await;
}
