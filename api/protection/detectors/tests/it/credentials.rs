//! Passwords and tokens that only a name identifies.

use only1mcp_detectors::{DetectorSet, mask};
use only1mcp_domain::model::Detector;

use crate::samples::{ASSIGNMENTS, Generator, HEADERS};
use crate::{all_detectors, assert_clean, found, shown};

#[test]
fn credentials_are_found_whole_and_only_by_their_own_group() {
    let (set, token) = (all_detectors(), Generator(1).text(32));
    let others = DetectorSet::new(&Detector::select("secrets"), &[], &[]).unwrap();
    for (kind, forms, values) in [
        ("assigned_secret", &ASSIGNMENTS[..], &[&token, "Harbor2031!", "q7(Lm#2x$Vb", "MyPassw0rd"][..]),
        ("authorization_header", &HEADERS, &[&token, "3f2b8c1e-7a4d-4e9b-b6c5-0d1e2f3a4b5c"]),
    ] {
        for (form, value) in forms.iter().flat_map(|form| values.iter().map(move |value| (form, value))) {
            let text = form.replace('§', value);
            assert_eq!(found(&set, &text), [format!("{kind} {value}")], "{text}");
            assert_clean(&others, &[&text]);
            assert_clean(&set, &[&mask(&text, &set.find(&text))]);
        }
    }
}

#[test]
fn no_detector_matches_a_placeholder() {
    let set = all_detectors();
    for form in
        ASSIGNMENTS.iter().chain(&HEADERS).chain(&["redis://ann:§@cache", "§ 078051120", "§: Harbor2031"])
    {
        for kind in Detector::ALL.iter().map(|one| one.name()).chain(["pattern.12", "vendor_key.onepassword"])
        {
            assert_clean(&set, &[&form.replace('§', &format!("[masked:{kind}]"))]);
        }
    }
}

#[test]
fn code_samples_and_cursors_are_no_credentials() {
    let token = Generator(1).text(32);
    assert_clean(
        &all_detectors(),
        &[
            "password = request.form['password']\npassword: Option<Vec<u8>>,\nself.password = password2",
            "DB_PASSWORD=${DB_PASSWORD}\nAPI_KEY=your-api-key\nTOKEN=<token>\nDB_PASS=changeme\nSECRET=\nA=12345678",
            "PWD=/home/ann\nPASSWORD_FILE=/run/db1\nMAX_TOKENS=1000000\nPROJECT_KEY=PLATFORM",
            r#"{"password": "Enter your password", "token": "identifier"}"#,
            "--- PASS: TestSha256 (0.01s)\nFailed password for root from 10.0.0.1",
            "Authorization: Bearer $TOKEN\nAuthorization: Bearer YOUR_TOKEN\nAuthorization: Basic authentication",
            "def sign(key, private_key: Ed25519PrivateKey):\nhttps://ann:a%20secret@crm.example",
            "docker run -u 1000:1000 app",
            &format!(r#"{{"nextPageToken": "{token}", "public_key": "{token}", "key": "{token}"}}"#),
        ],
    );
}

#[test]
fn member_name_is_a_label_and_a_format_keeps_its_kind() {
    let (set, token) = (all_detectors(), Generator(1).text(400));
    for (field, before, kind) in
        [("apiKey", "", "assigned_secret"), ("Authorization", "Bearer ", "authorization_header")]
    {
        let text = format!("{before}{token}");
        assert_eq!(shown(&text, &set.find_in_field(field, &text)), [format!("{kind} {token}")]);
    }
    for before in ["GITHUB_TOKEN=", "Authorization: Bearer "] {
        assert_eq!(found(&set, &format!("{before}ghp_{token}")), [format!("vendor_key.github ghp_{token}")]);
    }
}
