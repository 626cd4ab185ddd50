//! Requests have the form that Twilio documents, and its answers become advice. Nothing here is sent.

use only1mcp_senders::{SendError, Sms, phone_number};
use serde_json::json;

const TO: &str = "+12025550123";
const SMS: Sms<'_> = Sms { url: "", account: "AC1", token: "sesame", from: "+1 202 555 0100" };

fn outcome(status: u16, body: &str) -> Result<(), SendError> {
    Sms::outcome(&http::Response::builder().status(status).body(body.into()).unwrap())
}

#[test]
fn a_request_names_a_number_or_a_service() {
    let request = SMS.request(TO, "ö &To=1").unwrap();
    assert_eq!(request.method(), "POST");
    assert_eq!(request.uri(), "https://api.twilio.com/2010-04-01/Accounts/AC1/Messages.json");
    assert_eq!(request.headers()["authorization"], "Basic QUMxOnNlc2FtZQ==");
    assert!(!format!("{request:?}").contains("QUMx"));
    assert_eq!(request.body(), b"To=%2B12025550123&From=%2B12025550100&Body=%C3%B6+%26To%3D1");
    let service = format!("MG{}", "2".repeat(32));
    let request = Sms { url: "http://[::1]:9/sms/", from: &service, ..SMS }.request(TO, "Hi").unwrap();
    assert_eq!(request.uri(), "http://[::1]:9/sms/2010-04-01/Accounts/AC1/Messages.json");
    assert_eq!(request.body(), format!("To=%2B12025550123&MessagingServiceSid={service}&Body=Hi").as_bytes());
}

#[test]
fn a_sender_may_be_a_name_or_a_short_code() {
    for (from, encoded) in
        [("894546", "894546"), ("Initech Ops", "Initech+Ops"), ("A&B", "A%26B"), ("MGMT", "MGMT")]
    {
        let request = Sms { from, ..SMS }.request(TO, "Hi").unwrap();
        assert_eq!(request.body(), format!("To=%2B12025550123&From={encoded}&Body=Hi").as_bytes());
    }
    for from in ["12", "2025550100", "Initech Corp", "Tür", "---"] {
        let refused = Sms { from, ..SMS }.request(TO, "Hi");
        assert!(matches!(refused, Err(SendError::Refused(why)) if why.contains("short code")), "{from}");
    }
}

#[test]
fn unfit_settings_and_texts_make_no_request() {
    for sms in [
        Sms { url: "http://sms.example", ..SMS },
        Sms { url: "http://127.0.0.1.sms.example", ..SMS },
        Sms { url: "https://sms.example?x", ..SMS },
        Sms { account: "AC1/../x", ..SMS },
        Sms { token: "", ..SMS },
        Sms { from: "", ..SMS },
    ] {
        assert!(matches!(sms.request(TO, "Hi"), Err(SendError::Refused(_))));
    }
    assert!(SMS.request("5550123", "Hi").is_err());
    for (length, fits) in [(0, false), (1600, true), (1601, false)] {
        assert_eq!(SMS.request(TO, &"ö".repeat(length)).is_ok(), fits);
    }
}

#[test]
fn answers_become_advice_without_the_recipient() {
    outcome(201, r#"{"sid":"SM1","status":"queued","error_code":null}"#).unwrap();
    for (status, code, advice) in
        [(401, 20003, "token"), (400, 21211, "mobile"), (400, 21610, "START"), (400, 29999, "29999")]
    {
        let result = outcome(status, &json!({ "code": code, "message": TO, "status": status }).to_string());
        assert!(
            matches!(result, Err(SendError::Refused(said)) if said.contains(advice) && !said.contains(TO))
        );
    }
    for (status, body) in [(200, "<html>"), (302, ""), (201, r#"{"status":"failed"}"#)] {
        assert!(matches!(outcome(status, body), Err(SendError::Refused(_))));
    }
    for status in [408, 429, 500, 503] {
        assert!(matches!(outcome(status, "<html>"), Err(SendError::Unavailable(_))));
    }
}

#[test]
fn numbers_are_read_as_people_write_them() {
    for typed in [TO, " +1 (202) 555-0123", "001.202.555/0123", "\u{202d}+1\u{a0}202 555\u{2011}0123\u{202c}"]
    {
        assert_eq!(phone_number(typed).unwrap(), TO);
    }
    assert_eq!(phone_number("+44 (0)7700 900123").unwrap(), "+447700900123");
    for typed in
        ["", "202 555 0123", "07700 900123", "+0123456789", "+123456", "+1234567890123456", "+12025550123 x4"]
    {
        assert_eq!(phone_number(typed), None, "{typed}");
    }
}
