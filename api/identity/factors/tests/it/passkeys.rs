//! Passkeys that Chromium makes through the page's script open the door, and nothing near them does.

use only1mcp_factors::FactorError::Wrong;
use only1mcp_factors::{Passkey, RelyingParty};
use serde_json::json;

use crate::browser::Browser;

const HOME: &str = "https://gate.localhost";
const HANDLE: [u8; 16] = [0xfb; 16];

/// A new one for each step, as if on another node.
fn node() -> RelyingParty {
    RelyingParty::new(HOME, "Gate & \"Co\"").unwrap()
}

#[test]
fn passkeys_need_a_host_name_and_tls() {
    for address in ["", "gate.example", "http://gate.example", "https://127.0.0.1", "https://[::1]:8443"] {
        assert!(RelyingParty::new(address, "Gate").is_none(), "{address}");
    }
    assert!(RelyingParty::new("https://Gate.example:8443/under/", "").is_some());
}

/// One browser serves all, because its start takes longest.
#[test]
fn extended_passkeys_work_in_chromium() {
    let browser = &mut Browser::start();
    browser.order(json!({ "plug": { "hasResidentKey": true } }));
    let known = &mut [a_device_registers_once(browser)];
    it_logs_in_both_ways_and_its_counter_never_goes_back(browser, known);
    other_origins_are_refused(browser, known);
    unverified_people_and_false_signatures_are_refused(browser, known);
    a_key_without_memory_works_at_any_port_of_a_laptop(browser, known);
}

fn a_device_registers_once(browser: &mut Browser) -> Passkey {
    let begun = node().begin_registration(HANDLE, "Jö <jo@example.com>", &[]).unwrap();
    let answer = browser.answer(HOME, "create", &begun);
    let key = node().finish_registration(&begun.state, &answer).unwrap();
    assert_eq!(json!(key)["transports"], json!(["usb"]));
    let again = node().begin_registration(HANDLE, "", std::slice::from_ref(&key)).unwrap();
    assert!(again.state.len() < 512, "{}", again.state);
    assert_eq!(node().finish_registration(&again.state, &answer), Err(Wrong));
    assert!(browser.press(HOME, "create", &again).contains("already has a passkey"));
    key
}

fn it_logs_in_both_ways_and_its_counter_never_goes_back(browser: &mut Browser, known: &mut [Passkey]) {
    let (named, open) = (node().begin_login(known).unwrap(), node().begin_login(&[]).unwrap());
    assert!(named.state.len() < 200, "{}", named.state);
    let (first, second) = (browser.answer(HOME, "get", &named), browser.answer(HOME, "get", &open));
    assert_eq!(RelyingParty::handle_of(&second), Some(HANDLE));
    assert_eq!(node().finish_login(&open.state, &first, known), Err(Wrong), "another challenge");
    assert_eq!(node().finish_login(&named.state, &first, &mut []), Err(Wrong), "a removed key");
    for broken in ["", "{}", &format!("{first:16385}")] {
        assert_eq!(node().finish_login(&named.state, broken, known), Err(Wrong));
        assert_eq!(node().finish_login(broken, &first, known), Err(Wrong));
        assert_eq!(RelyingParty::handle_of(broken), None);
    }
    node().finish_login(&named.state, &first, known).unwrap();
    node().finish_login(&open.state, &second, known).unwrap();
    assert_eq!(node().finish_login(&named.state, &first, known), Err(Wrong), "a lower counter");
    assert_eq!(node().finish_login(&open.state, &second, known), Err(Wrong), "the same counter");
}

/// The browser signs for both of these, so it is we who must refuse.
fn other_origins_are_refused(browser: &mut Browser, known: &mut [Passkey]) {
    for origin in ["https://other.gate.localhost", "https://gate.localhost:8443"] {
        let begun = node().begin_login(known).unwrap();
        let answer = browser.answer(origin, "get", &begun);
        assert_eq!(node().finish_login(&begun.state, &answer, known), Err(Wrong), "{origin}");
    }
}

fn unverified_people_and_false_signatures_are_refused(browser: &mut Browser, known: &mut [Passkey]) {
    for fault in ["isBadUV", "isBogusSignature"] {
        browser.order(json!({ "faults": { fault: true } }));
        let begun = node().begin_login(known).unwrap();
        let answer = browser.answer(HOME, "get", &begun);
        assert_eq!(node().finish_login(&begun.state, &answer, known), Err(Wrong), "{fault}");
    }
}

/// With RSA, as Windows Hello has it.
fn a_key_without_memory_works_at_any_port_of_a_laptop(browser: &mut Browser, others: &[Passkey]) {
    browser.order(json!({ "plug": { "hasResidentKey": false } }));
    let laptop = RelyingParty::new("http://localhost:8001", "Gate").unwrap();
    let mut begun = laptop.begin_registration(HANDLE, "jo", others).unwrap();
    begun.options = begun.options.replace("\"alg\":-7", "\"alg\":-257");
    let answer = browser.answer("http://localhost:8002", "create", &begun);
    let known = &mut [others[0].clone(), laptop.finish_registration(&begun.state, &answer).unwrap()];
    assert_eq!(json!(known[1])["key"]["alg"], "RS256");
    let begun = laptop.begin_login(known).unwrap();
    let answer = browser.answer("http://localhost:8003", "get", &begun);
    laptop.finish_login(&begun.state, &answer, known).unwrap();
    assert_eq!(known[0], others[0]);
}
