//! SAML through the login routes, with responses that xmlsec1 signs and encrypts.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use only1mcp_domain::ids::{RecordId, TenantId};
use only1mcp_domain::model::Provider;
use only1mcp_saml_test_support::xmlsec::{
    DSIG, NOW_MS, OWN, PROVIDER, REQUEST, URN, assertion, encoded, response, signature, succeed,
};

use crate::browser::Browser;
use crate::device::Device;
use crate::world::{ISSUER, SITE, World};

pub fn provider(binding: &str) -> Provider {
    Provider {
        r#type: "saml".to_owned(),
        metadata: PROVIDER.metadata(binding),
        entity_id: "urn:gateway".to_owned(),
        address: SITE.to_owned(),
        roles: [("engineering".to_owned(), "developer".to_owned())].into(),
        ..Provider::new(TenantId::system(), RecordId::new("sso").unwrap())
    }
}

fn world_with(provider: Provider) -> World {
    let world = World::at(NOW_MS);
    world.cluster.put(provider);
    world
}

/// Addresses a template to the gateway. An empty `request` makes it unsolicited.
fn addressed(xml: &str, request: &str) -> String {
    let answered = if request.is_empty() { String::new() } else { format!("InResponseTo='{request}'") };
    xml.replace("https://gateway.example/back", &format!("{ISSUER}/login/sso"))
        .replace(&format!("InResponseTo='{REQUEST}'"), &answered)
}

fn signed(request: &str) -> String {
    PROVIDER.sign(&addressed(&assertion(&signature("_a")), request))
}

fn encrypted(plaintext: &str) -> String {
    const ENC: &str = "http://www.w3.org/2001/04/xmlenc#";
    let value = "<CipherData><CipherValue/></CipherData>";
    let template = format!(
        "<EncryptedData xmlns='{ENC}'><EncryptionMethod Algorithm='http://www.w3.org/2009/xmlenc11#aes256-gcm'/>\
         <KeyInfo xmlns='{DSIG}'><EncryptedKey xmlns='{ENC}'><EncryptionMethod Algorithm='{ENC}rsa-oaep-mgf1p'/>{value}\
         </EncryptedKey></KeyInfo>{value}</EncryptedData>"
    );
    let arguments = "--encrypt --pubkey-cert-pem certificate --session-key aes-256 --binary-data data";
    let data = succeed(OWN.xmlsec(arguments, &template, plaintext));
    format!("<a:EncryptedAssertion xmlns:a='{URN}assertion'>{data}</a:EncryptedAssertion>")
}

fn after<'t>(text: &'t str, before: &str) -> &'t str {
    let (_, rest) = text.split_once(before).unwrap_or_else(|| panic!("no {before} in {text}"));
    rest.split('"').next().unwrap()
}

/// Begins a client's login at a provider with the POST binding. Returns the request's id and the relay state.
async fn begin(browser: &mut Browser<'_>) -> (String, String) {
    request_of(&browser.connect().await.press("Continue with sso", &[]).await.page.text)
}

fn request_of(page: &str) -> (String, String) {
    assert_eq!(after(page, "action=\""), "https://idp.example/sso?a=1&amp;b=2");
    let request = STANDARD.decode(after(page, "name=\"SAMLRequest\" value=\"")).unwrap();
    let id = after(&String::from_utf8(request).unwrap(), " ID=\"").to_owned();
    (id, after(page, "name=\"RelayState\" value=\"").to_owned())
}

/// Posts a response from the provider's site, so without cookies, and then again from the gateway's page.
async fn post(world: &World, browser: &mut Browser<'_>, xml: &str, relay_state: &str) {
    let form = [("SAMLResponse", &*encoded(xml)), ("RelayState", relay_state)];
    browser.show(world.post("login/sso", "", &form).await).await.press("Continue", &[]).await;
}

#[tokio::test]
async fn provider_with_only_the_post_binding_gets_a_form() {
    let world = world_with(provider("HTTP-POST"));
    let mut browser = world.browser();
    let (request, state) = begin(&mut browser).await;
    let xml = addressed(&response("", &signed(&request)), &request);
    let mut other = world.browser();
    post(&world, &mut other, &xml, &state).await;
    other.says("started in another browser");
    post(&world, &mut browser, &xml, &state).await;
    assert!(browser.is_in() && world.is_developer(), "{}", browser.page.text);
}

#[tokio::test]
async fn device_is_approved_after_an_assertion() {
    let world = world_with(provider("HTTP-POST"));
    let device = Device::new(&world).await;
    let mut browser = device.open().await;
    let (request, state) = request_of(&browser.press("Continue with sso", &[]).await.page.text);
    post(&world, &mut browser, &addressed(&response("", &signed(&request)), &request), &state).await;
    browser.press("Approve", &[]).await;
    assert_eq!(device.poll().await["token_type"], "Bearer");
}

#[tokio::test]
async fn encrypted_assertion_needs_the_service_key() {
    for has_key in [false, true] {
        let service_key = if has_key { OWN.pem() } else { String::new() };
        let world = world_with(Provider { service_key, ..provider("HTTP-POST") });
        let metadata = world.get(&format!("{ISSUER}/saml/sso"), "").await.text;
        assert_eq!(metadata.contains(&encoded(OWN.certificate.der())), has_key);
        let mut browser = world.browser();
        let (request, state) = begin(&mut browser).await;
        let xml = addressed(&response("", &encrypted(&signed(&request))), &request);
        post(&world, &mut browser, &xml, &state).await;
        assert_eq!(browser.is_in(), has_key, "{}", browser.page.text);
        assert_eq!(world.take_causes().contains("configure a service key"), !has_key);
    }
}

#[tokio::test]
async fn status_message_reaches_only_the_trail() {
    let world = world_with(provider("HTTP-POST"));
    let mut browser = world.browser();
    let (request, state) = begin(&mut browser).await;
    let xml = addressed(&response("", ""), &request)
        .replace("Success'/>", "RequestDenied'/><p:StatusMessage>not assigned</p:StatusMessage>");
    post(&world, &mut browser, &xml, &state).await;
    assert!(!browser.says("RequestDenied").page.text.contains("not assigned"));
    assert_eq!(world.take_causes(), "RequestDenied not assigned");
}

#[tokio::test]
async fn idp_initiated_login_is_optional_and_accepted_once() {
    let world = world_with(provider("HTTP-POST"));
    let arrive = async |xml: &str| {
        let mut browser = world.browser();
        post(&world, &mut browser, xml, "https://other.example/").await;
        browser
    };
    let unsolicited = addressed(&response("", &signed("")), "");
    arrive(&unsolicited).await.says("This login has expired");

    world.cluster.put(Provider { idp_initiated: true, ..provider("HTTP-POST") });
    arrive(&addressed(&response("", &signed("_other")), "")).await.says("cannot start a login");
    let mut browser = arrive(&unsolicited).await;
    assert!(browser.says("Log out everywhere").page.to.is_empty() && world.is_developer());
    arrive(&unsolicited).await.says("exists already");
    browser.press("Log out everywhere", &[]).await;
    world.pass_ms(299_999);
    arrive(&unsolicited.replace("'_r'", "'_s'")).await.says("exists already");
    world.pass_ms(1);
    arrive(&unsolicited).await.says("the assertion has expired");
}

#[tokio::test]
async fn unsolicited_response_does_not_complete_a_clients_login() {
    let world = world_with(Provider { idp_initiated: true, ..provider("HTTP-POST") });
    let mut browser = world.browser();
    let (_, state) = begin(&mut browser).await;
    post(&world, &mut browser, &addressed(&response("", &signed("")), ""), &state).await;
    assert!(!browser.says("does not answer this request").is_in());
}

#[tokio::test]
async fn response_to_a_test_logs_nobody_in() {
    let world = world_with(Provider { idp_initiated: true, ..provider("HTTP-POST") });
    let tester = only1mcp_login::Tester { tenant: "system", provider: "sso", session: "of Ada" };
    let (mut browser, start) =
        (world.browser(), world.console.test_url(tester, SITE, SITE.to_owned()).unwrap());
    let (request, state) = request_of(&browser.open(&start).await.page.text);
    let xml = addressed(&response("", &signed(&request)), &request);
    post(&world, &mut browser, &xml, &state).await;
    let report = world.console.test_report(tester, &browser.page.parameter("test")).unwrap();
    assert!(report.problem.is_empty() && report.groups.contains(&"engineering".to_owned()));
    post(&world, &mut browser, &xml, &state).await;
    assert_eq!(browser.page.status, 403, "it does not count as unsolicited");
    assert!(only1mcp_login::LoginPort::state(&*world.cluster).0.plain.links.is_empty());
}
