//! What detectors report when they are limited to values that are almost certainly live.

use only1mcp_content::Base64;
use only1mcp_detectors::DetectorSet;
use only1mcp_domain::model::Detector;
use only1mcp_domain_test_support::secrets::{ASSIGNMENTS, Generator, HEADERS};

use crate::{all_detectors, assert_clean, found};

fn high_confidence() -> DetectorSet {
    all_detectors().with_high_confidence(Detector::ALL.to_vec())
}

fn token(claims: &str) -> String {
    let claims = Base64::of("YSBzZWNyZXQ=").unwrap().encode(claims);
    format!("eyJhbGciOiJIUzI1NiJ9.{}.{}", claims.trim_end_matches('='), Generator(1).text(43))
}

#[test]
fn generated_keys_are_found() {
    let (set, mut generator) = (high_confidence(), Generator(1));
    let samples = (0..50).flat_map(|_| generator.samples()).filter(|sample| sample.kind != "url_password");
    let missed: Vec<_> = samples.filter(|one| set.find(&one.text).is_empty()).map(|one| one.text).collect();
    assert_eq!(missed, [""; 0]);
    assert_eq!(set.find(&token(r#"{"sub":"ann","exp":4102444800}"#)).len(), 1);
}

#[test]
fn nearly_all_generated_passwords_are_found() {
    let (set, mut generator) = (high_confidence(), Generator(1));
    let forms = ASSIGNMENTS.iter().chain(&HEADERS).chain(&["redis://:§@localhost"]).cycle().take(1_000);
    let missed = forms.filter(|form| set.find(&form.replace('§', &generator.text(16))).is_empty()).count();
    assert!(missed <= 30, "{missed}");
}

#[test]
fn a_token_counts_if_its_name_says_that_it_grants_access() {
    let (set, token) = (high_confidence(), Generator(1).text(32));
    for (name, count) in [
        ("token", 1),
        ("refreshToken", 1),
        ("JIRA_TOKEN", 1),
        ("uploadToken", 0),
        ("ClientToken", 0),
        ("authenticity_token", 0),
    ] {
        assert_eq!(set.find_in_field(name, &token).len(), count, "{name}");
        for text in [format!("{name}: {token}"), format!(r#"<input name="{name}" value="{token}">"#)] {
            assert_eq!(set.find(&text).len(), count, "{text}");
        }
    }
}

#[test]
fn signed_and_shared_links_stay_usable() {
    let (set, value, id) = (high_confidence(), Generator(1).text(32), ["AKIA", "Q7RZ3M5KD2WX6TPB"].concat());
    let signed = format!("X-Amz-Credential={id}%2F20270104%2Fus-east-1%2Fs3&X-Amz-Security-Token={value}");
    assert_clean(
        &set,
        &[
            &format!("https://files.corp.net/a.pdf?{signed}"),
            &format!("Join at https://zoom.us/j/9123456789?pwd={value}"),
            &format!("<a href=\"https://files.corp.net/a.png?alt=media&amp;token={value}\">"),
            &format!("https://files.corp.net/a.png?token={}", token(r#"{"url":"a.png","exp":4102444800}"#)),
        ],
    );
    let key = format!("ghp_{}", Generator(2).text(36));
    for text in [
        format!("https://api.corp.net/items?api_key={value}"),
        format!("https://api.corp.net/items?token={key}"),
        format!("https://corp.net user=ann&pwd={value}"),
    ] {
        assert_eq!(set.find(&text).len(), 1, "{text}");
    }
}

#[test]
fn keys_that_web_pages_carry_are_not_secrets() {
    let (set, random) = (high_confidence(), Generator(1).text(35));
    let firebase = format!(r#"{{ apiKey: "AIza{random}", authDomain: "shop.firebaseapp.com" }}"#);
    assert_clean(&set, &[&firebase, &format!(r#"mapboxgl.accessToken="pk.eyJ1Ijoi{random}.{random}""#)]);
    assert_eq!(set.find(&firebase.replace("firebaseapp", "corp")).len(), 1);
}

#[test]
fn calls_are_not_secrets_whatever_their_names() {
    let set = high_confidence();
    for name in
        ["base64UrlEncode", "pbkdf2Sha256", "getS3ApiKey", "utf8ToBytes", "x25519Derive", "v2.hmacSha256"]
    {
        for form in
            ["const token = §(x);", "secret = §(key, text)", "  token: §(buf),", "apiKey = §(", "secret=§[i]"]
        {
            assert_clean(&set, &[&form.replace('§', name)]);
        }
    }
    assert_eq!(set.find(&format!("password = \"{}(x7Q)\"", Generator(1).text(16))).len(), 1);
}

#[test]
fn a_chosen_password_counts_in_the_url_of_a_remote_host() {
    let set = high_confidence();
    assert_eq!(found(&set, "postgres://app:Harbor2031@db.corp.net/app"), ["url_password Harbor2031"]);
    assert_clean(&set, &["postgres://app:Harbor2031@db/app", "postgres://app:Harbor2031@127.0.0.1/app"]);
}

#[test]
fn stock_logins_and_made_up_values_are_left_to_other_rules() {
    let (all, set) = (all_detectors(), high_confidence());
    for text in [
        "postgresql://postgres:postgres@localhost:5432/app",
        "amqp://guest:guest@mq.corp.net/",
        "postgres://shop:shopdev123@db:5432/shop",
        "POSTGRES_PASSWORD=postgres",
        "APP_SECRET=replace-me-with-a-random-string",
        "login(password=\"hunter2\")",
        "password: 'MyS3cureP4ssw0rd'",
        r#"{"token": "3f2b8c1e-7a4d-4e9b-b6c5-0d1e2f3a4b5c"}"#,
        "postgres://app:P%40ssword%21%40%23%24@db/app",
        "API_KEY=a1b2c3d4e5f6g7h8",
        "password: '$2b$10$BUli0c.muyCW1ErNJc3jL.vFRFtFJWrT8'",
        "Authorization: Basic YWRtaW46aHVudGVyMg==",
        concat!("ghp_", "1234567890abcdefghijklmnopqrstuvwxyz"),
        concat!("sk-ant-", "api03-this-is-a-fake-key-for-the-unit-tests-of-the-client"),
        concat!("sk_test_", "4eC39HqLyjWD", "arjtT1zdp7dc"),
        &token(r#"{"sub":"1234567890","name":"John Doe"}"#),
        &token(r#"{"sub":"ann","exp":1516239022}"#),
    ] {
        assert!(!all.find(text).is_empty(), "{text}");
        assert_clean(&set, &[text]);
    }
}

#[test]
fn a_page_cursor_is_no_token_unless_it_stands_for_somebody() {
    for (name, claims, is_found) in [
        ("value", r#"{"position":"[0,42]","exp":4102444800}"#, false),
        ("nextPageToken", r#"{"id":42,"exp":4102444800}"#, false),
        ("value", r#"{"id":42,"exp":4102444800}"#, true),
        ("offset", r#"{"sub":"ann","page":2,"exp":4102444800}"#, true),
    ] {
        let (set, token) = (high_confidence(), token(claims));
        assert_eq!(!set.find_in_field(name, &token).is_empty(), is_found, "{claims}");
        assert_eq!(!set.find(&format!(r#"{{"{name}": "{token}"}}"#)).is_empty(), is_found, "{claims}");
    }
}
