//! What a signed assertion may and must say, for requested and for IdP-initiated logins.

use only1mcp_saml::{SamlError, UNSOLICITED_AGE_MS_MAX};
use only1mcp_saml_test_support::xmlsec::*;

use crate::peer::{REQUEST, assert_refused, element, encoded};

const EXPIRY: &str = "2030-01-01T01:00:00Z";
const DESTINATION: &str = "Destination='https://gateway.example/back'";
const END: &str = "</a:Conditions>";

#[test]
fn optional_forms_are_accepted() {
    let advice = assertion(&signature("_b")).replace("'_a'", "'_b'").replace("engineering", "admins");
    let other = format!(
        "</a:NameID><a:SubjectConfirmation Method='{URN}cm:bearer'><a:SubjectConfirmationData/></a:SubjectConfirmation>"
    );
    for (from, to) in [
        (EXPIRY, "2030-01-01T00:00:00.123456789012Z"),
        (EXPIRY, "2029-12-31T19:30:00-05:00"),
        (EXPIRY, "2030-01-01T01:00:00"),
        (EXPIRY, "9999-12-31T23:59:59.9999999Z"),
        (DESTINATION, ""),
        ("<a:Audience>", "<a:Audience>urn:other</a:Audience><a:Audience>\n "),
        ("</a:NameID>", &other),
        (END, &format!("<a:OneTimeUse/><a:ProxyRestriction Count='0'/>{END}<a:Advice>{advice}</a:Advice>")),
    ] {
        assert_accepted(&signed_with(from, to));
    }
    let nameless = verify(&signed_with(element(&template(), "NameID"), "")).unwrap();
    assert!(nameless.name_id.is_empty() && nameless.is_transient);
    let group = format!("<a:AttributeValue>{}</a:AttributeValue>", "g".repeat(200));
    let many = signed_with("</a:Attribute>", &(group.repeat(2000) + "</a:Attribute>"));
    assert_eq!(verify(&many).unwrap().attributes["groups"].len(), 2001);
}

#[test]
fn every_condition_is_enforced() {
    let template = template();
    for (from, to, words) in [
        (EXPIRY, "2030-01-01T01:00:00+02:00", "expired"),
        (EXPIRY, "tomorrow", "cannot be read"),
        ("2030-01-01T02:00:00Z", "2029-01-01T00:00:00Z", "expired"),
        ("<a:AuthnStatement", "<a:AuthnStatement SessionNotOnOrAfter='2029-01-01T00:00:00Z'", "expired"),
        (&format!("NotOnOrAfter='{EXPIRY}'"), "", "bearer"),
        ("cm:bearer", "cm:holder-of-key", "bearer"),
        ("Recipient=", "Address=", "another address"),
        (END, &format!("<a:Condition/>{END}"), "not known"),
        (END, &format!("<a:AudienceRestriction/>{END}"), "audience"),
        (element(&template, "AudienceRestriction"), "", "audience"),
        (element(&template, "Conditions"), "", "audience"),
        (element(&template, "Issuer"), "", "another issuer"),
        ("@acme", "<b/>@acme", "NameID"),
    ] {
        assert_refused(verify(&signed_with(from, to)), words);
    }
}

#[test]
fn a_signed_response_names_its_destination_and_can_name_the_request() {
    let unbound = assertion("").replace("InResponseTo=", "Address=");
    let xml = response(&signature("_r"), &unbound);
    assert_accepted(&PROVIDER.sign(&xml));
    assert_refused(verify(&PROVIDER.sign(&xml.replace(DESTINATION, ""))), "another address");
}

#[test]
fn unsolicited_responses_are_recent_and_answer_no_request() {
    let provider = PROVIDER.provider();
    let at = |xml: &str, now_ms| provider.verify_unsolicited(&service(), &encoded(xml), now_ms);
    let xml = signed_with(&format!("InResponseTo='{REQUEST}'"), "");
    let (first_ms, expires_ms) = (NOW_MS - 120_000, NOW_MS + UNSOLICITED_AGE_MS_MAX);
    for now_ms in [first_ms, expires_ms - 1] {
        let login = at(&xml, now_ms).unwrap();
        assert_eq!(
            (&*login.id, login.expires_ms, &*login.assertion.name_id),
            ("_a", expires_ms, "alice@acme.example")
        );
    }
    assert_refused(verify(&xml), "this request");
    let solicited = PROVIDER.sign(&template());
    for (xml, now_ms, words) in [
        (xml.clone(), first_ms - 1, "not valid yet"),
        (xml.clone(), expires_ms, "expired"),
        (xml.replace("\"_a\"", "\"_b\""), NOW_MS, "signature"),
        (xml.replacen(" ID=", " InResponseTo='_x' ID=", 1), NOW_MS, "answers a request"),
        (solicited.replacen("InResponseTo=", "Consent=", 1), NOW_MS, "answers a request"),
    ] {
        assert_refused(at(&xml, now_ms).map(|login| login.assertion), words);
    }
}

#[test]
fn a_failure_status_is_bounded_and_kept_out_of_the_message() {
    let denied = |codes: &[&str], message: &str| {
        let open: String =
            codes.iter().map(|code| format!("<p:StatusCode Value='{URN}status:{code}'>")).collect();
        let status = format!(
            "{open}{}<p:StatusMessage>{message}</p:StatusMessage>",
            "</p:StatusCode>".repeat(codes.len())
        );
        match verify(
            &response("", "").replace(&format!("<p:StatusCode Value='{URN}status:Success'/>"), &status),
        ) {
            Err(SamlError::Denied(status)) => status,
            other => panic!("{other:?}"),
        }
    };
    let status = denied(&["Responder", "AuthnFailed", "Own"], " Not\n\u{9b}assigned\u{202e}");
    assert_eq!(status.codes, ["Responder", "AuthnFailed", "Own"]);
    assert_eq!(status.message, "Not assigned");
    assert!(SamlError::Denied(status).to_string().ends_with("does not confirm the login (AuthnFailed)"));
    for extra in [0, 1] {
        let status = denied(&vec![&*"c".repeat(128 + extra); 4 + extra], &"ü".repeat(512 + extra));
        assert_eq!((status.codes, status.message), (vec!["c".repeat(128); 4], "ü".repeat(512)));
    }
}
