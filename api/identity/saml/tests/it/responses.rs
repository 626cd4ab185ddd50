//! Which responses log somebody in, and the reason given for each that does not.

use only1mcp_saml::{RESPONSE_BYTES_MAX, SamlError};
use saml_rs::xml::dom;
use serde_json::json;

use crate::peer::{Peer, REQUEST, SERVICE, assert_refused, element, encoded};

const CLAIMS: &str = "http://schemas.xmlsoap.org/ws/2005/05/identity/claims";

pub fn either_signature_is_enough(peer: &mut Peer) {
    for (assertion, response) in [(true, false), (false, true), (true, true)] {
        let xml = peer.respond(json!({ "sign_assertion": assertion, "sign_response": response }));
        assert_eq!(peer.verify(&xml).unwrap().name_id, "alice");
        assert_refused(peer.verify(&xml.replace(">engineering<", ">admins<")), "signature is not valid");
    }
}

pub fn what_is_said_of_a_person_is_read(peer: &mut Peer) {
    let alice = peer.verify(&format!("\u{feff}{}", peer.good)).unwrap();
    assert_eq!(alice.attributes[&format!("{CLAIMS}/emailaddress")], ["alice@acme.example"]);
    assert_eq!(alice.attributes[&format!("{CLAIMS}/group")], ["engineering"]);
    assert_eq!(alice.attributes["department"], ["research"]);
    assert!(!alice.is_transient && alice.context.ends_with(":Password"));
    assert!(peer.log_in(json!({ "login": "transient" })).unwrap().is_transient);
    let other = peer.log_in(json!({ "login": "mfa", "identity": { "ou": ["R&D", "Zürich"] } })).unwrap();
    assert_eq!(other.context, "https://refeds.org/profile/mfa");
    assert_eq!(other.attributes["urn:oid:2.5.4.11"], ["R&D", "Zürich"]);
    assert_eq!(other.attributes["ou"], ["R&D", "Zürich"]);
}

pub fn what_the_provider_does_wrong_is_named(peer: &mut Peer) {
    for (how, words) in [
        (json!({ "sign_assertion": false }), "not signed"),
        (json!({ "sign_alg": "http://www.w3.org/2000/09/xmldsig#rsa-sha1" }), "SHA-256"),
        (json!({ "digest_alg": "http://www.w3.org/2000/09/xmldsig#sha1" }), "SHA-256"),
        (json!({ "encrypt_assertion": true }), "switch encryption off"),
        (json!({ "issuer": "https://other.example" }), "another issuer"),
        (json!({ "authn": null }), "anybody logged in"),
    ] {
        assert_refused(peer.log_in(how), words);
    }
    let Err(SamlError::Denied(status)) = peer.log_in(json!({ "login": "denied" })) else {
        panic!("not denied")
    };
    assert_eq!((&*status.codes[1], &*status.message), ("RequestDenied", "alice may not"));
    // pysaml2 finds the key in the service's metadata, and can only encrypt with Triple DES.
    let xml = peer.respond(json!({ "encrypt_assertion": true, "encrypt_cert_assertion": null }));
    let keyed = only1mcp_saml::Service { key: only1mcp_saml_test_support::xmlsec::service().key, ..SERVICE };
    assert!(xml.contains("tripledes-cbc"));
    assert_refused(peer.provider.verify(&keyed, &encoded(xml), REQUEST, peer.now_ms), "choose AES");
    let other = only1mcp_saml::Service { entity_id: "https://other.example", ..SERVICE };
    assert_refused(peer.provider.verify(&other, &encoded(&peer.good), REQUEST, peer.now_ms), "audience");
}

/// The envelope is not signed here, so whoever holds a response can make that fit.
pub fn the_signed_part_names_request_and_recipient(peer: &mut Peer) {
    for (field, theirs, ours, words) in [
        ("in_response_to", "_other", REQUEST, "this request"),
        ("destination", "https://other.example/back", SERVICE.consumer_url, "another address"),
    ] {
        let xml = peer.respond(json!({ field: theirs }));
        assert_refused(peer.verify(&xml), words);
        assert_refused(peer.verify(&xml.replacen(theirs, ours, 1)), words);
    }
    let unasked = peer.respond(json!({ "in_response_to": null }));
    let fitted = unasked.replacen(" ID=", &format!(" InResponseTo=\"{REQUEST}\" ID="), 1);
    assert_refused(peer.verify(&fitted), "this request");
    let declared = fitted.replace(" Recipient=", &format!(" xmlns:InResponseTo=\"{REQUEST}\" Recipient="));
    assert_refused(peer.verify(&declared), "namespace");
    // Why that guard is needed: the library finds the signature good, and reads the declaration as the attribute.
    let certificate = dom::parse(element(&peer.metadata, "X509Certificate")).unwrap().root.text;
    assert!(saml_rs::crypto::verify_signature(&declared, &[certificate]).unwrap().0);
    let subject = dom::parse(element(&declared, "SubjectConfirmation")).unwrap().root;
    assert_eq!(subject.children[0].attr("InResponseTo"), Some(REQUEST));
}

pub fn changed_and_wrapped_assertions_are_refused(peer: &mut Peer) {
    assert_refused(peer.log_in(json!({ "login": "wrapped" })), "one assertion");
    let (signed, signature) = (element(&peer.good, "Assertion"), element(&peer.good, "Signature"));
    let changed = signed.replace(">alice<", ">admin<");
    let renamed = changed.replace(" ID=\"", " ID=\"x");
    let forged = renamed.replace(signature, "");
    for instead in [
        format!("{signed}{forged}"),
        format!("{}{signed}", changed.replace(signature, "")),
        format!("<Extensions>{signed}</Extensions>{forged}"),
        inside(&forged, signed),
        renamed.replace(signature, &inside(signature, &signed.replace(signature, ""))),
        renamed,
        changed,
    ] {
        assert_refused(peer.verify(&peer.good.replace(signed, &instead)), "signature");
    }
}

pub fn what_signatures_leave_out_changes_nothing(peer: &Peer) {
    let alice = peer.verify(&peer.good);
    assert_eq!(peer.verify(&peer.good.replace(">alice", ">al<!-- -->ice")), alice);
    let signature = element(&peer.good, "Signature");
    let more = element(&peer.good, "AttributeStatement").replace("engineering", "admins");
    let smuggled = peer.verify(&peer.good.replace(signature, &inside(signature, &more)));
    assert!(smuggled.is_err() || smuggled == alice, "{smuggled:?}");
    let renamed =
        peer.good.replace(" Name=\"department", &format!(" xmlns:Name = '{CLAIMS}/group' Name=\"department"));
    assert_refused(peer.verify(&renamed), "namespace");
}

pub fn clocks_may_be_off_by_two_minutes(peer: &Peer) {
    let earliest = |name: &str| {
        let values = peer.good.split(name).skip(1).map(|rest| rest.split('"').nth(1).unwrap());
        values
            .map(|value| value.parse::<jiff::Timestamp>().unwrap().as_millisecond().unsigned_abs())
            .min()
            .unwrap()
    };
    let (from, until) = (earliest(" NotBefore=") - 120_000, earliest(" NotOnOrAfter=") + 120_000);
    let at = |now_ms| peer.provider.verify(&SERVICE, &encoded(&peer.good), REQUEST, now_ms);
    assert_refused(at(from - 1), "not valid yet");
    at(from).unwrap();
    at(until - 1).unwrap();
    assert_refused(at(until), "expired");
}

pub fn input_is_bounded(peer: &Peer) {
    let verify = |text: &str| peer.provider.verify(&SERVICE, text, REQUEST, peer.now_ms);
    let good = encoded(&peer.good);
    let longest = "\n".repeat(RESPONSE_BYTES_MAX - good.len()) + &good;
    verify(&longest).unwrap();
    assert_refused(verify(&(longest + "\n")), "longer");
    assert_refused(verify("no base64!"), "well-formed");
    let typed = format!("<!DOCTYPE a [<!ENTITY b \"c\">]>{}", element(&peer.good, "Response"));
    for xml in ["", "<a/>", &typed, &("<a>".repeat(1000) + &"</a>".repeat(1000))] {
        assert_refused(peer.verify(xml), "well-formed");
    }
}

fn inside(outer: &str, last_child: &str) -> String {
    let (start, end) = outer.split_at(outer.rfind("</").unwrap());
    format!("{start}{last_child}{end}")
}
