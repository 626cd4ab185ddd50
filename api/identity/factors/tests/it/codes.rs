//! Codes are taken as people type them, in their time, and once.

use std::collections::BTreeSet;

use only1mcp_factors::FactorError::{Invalid, Wrong};
use only1mcp_factors::{BackupCodes, Totp, digits, same_code};
use qrcodegen::{QrCode, QrCodeEcc};
use serde_json::json;

const RFC_SECRET: &str = "GEZDGNBVGY3TQOJQGEZDGNBVGY3TQOJQ";

fn rfc_app() -> Totp {
    serde_json::from_value(json!({ "secret": RFC_SECRET })).unwrap()
}

/// Appendix B, SHA-1: the last six of its eight digits.
#[test]
fn an_app_shows_the_codes_of_rfc_6238() {
    for (time_s, code) in [
        (59, "287082"),
        (1_111_111_109, "081804"),
        (1_111_111_111, "050471"),
        (1_234_567_890, "005924"),
        (2_000_000_000, "279037"),
        (20_000_000_000, "353130"),
    ] {
        assert_eq!(Totp::code_at(RFC_SECRET, time_s * 1000).unwrap(), code);
    }
    for secret in ["", "GEZD", "not base 32!", "ü", &"A".repeat(264)] {
        assert_eq!(Totp::code_at(secret, 0), None, "{secret}");
    }
}

#[test]
fn a_code_holds_one_step_each_way() {
    let step_ms: u64 = 1_234_567_890_000;
    for (off_ms, holds) in [(-30_001, false), (-30_000, true), (59_999, true), (60_000, false)] {
        assert_eq!(rfc_app().verify(" 005 924", step_ms.saturating_add_signed(off_ms)).is_ok(), holds);
    }
    for code in ["", "5924", "+05924", "0059240"] {
        assert_eq!(rfc_app().verify(code, step_ms), Err(Wrong));
    }
}

#[test]
fn a_code_counts_once_and_ends_those_before_it() {
    let mut app = rfc_app();
    app.verify("050471", 1_111_111_111_000).unwrap();
    assert_eq!(app.verify("081804", 1_111_111_111_000), Err(Wrong));
    let mut app = Totp::new().unwrap();
    assert_ne!(app, Totp::new().unwrap());
    for now_ms in [0, 1_000_000, u64::MAX] {
        let code = Totp::code_at(&app.secret_text(), now_ms).unwrap();
        app.verify(&code, now_ms).unwrap();
        assert_eq!(app.verify(&code, now_ms), Err(Wrong));
    }
    assert!(!format!("{app:?}").contains(&app.secret_text()));
}

#[test]
fn the_picture_holds_the_address_for_any_names() {
    let url = format!("otpauth://totp/A%20%26B:j%C3%B6%2B1%40x?secret={RFC_SECRET}&issuer=A%20%26B");
    let code = QrCode::encode_text(&url, QrCodeEcc::Medium).unwrap();
    let picture = rfc_app().picture("A:&B", "jö+1@x");
    for (x, y) in (0..code.size()).flat_map(|x| (0..code.size()).map(move |y| (x, y))) {
        assert_eq!(picture.contains(&format!("M{} {}h", x + 4, y + 4)), code.get_module(x, y));
    }
    for name in ["", "\"><script>", &"語".repeat(5000)] {
        let picture = rfc_app().picture(name, name);
        assert!(picture.starts_with("<svg role=\"img\" aria-label=") && !picture.contains("script"));
    }
}

#[test]
fn each_backup_code_counts_once() {
    let (mut kept, codes) = BackupCodes::new(10).unwrap();
    assert_eq!(BackupCodes::default().spend(""), Err(Wrong));
    assert_eq!(BackupCodes::new(10).unwrap().0.spend(&codes[0]), Err(Wrong));
    for (spent, code) in codes.iter().enumerate() {
        assert_eq!((code.len(), kept.left()), (19, 10 - spent));
        kept.spend(&code.to_uppercase().replace('-', ["-", " ", "", "–"][spent % 4])).unwrap();
        assert_eq!(kept.spend(code), Err(Wrong));
    }
    assert_eq!(BackupCodes::new(100).unwrap().0.left(), 100);
    assert!(matches!(BackupCodes::new(101), Err(Invalid(_))));
}

#[test]
fn sent_codes_have_any_digit_in_six_places() {
    let codes: Vec<String> = (0..1000).map(|_| digits().unwrap()).collect();
    assert!(codes.iter().all(|code| code.len() == 6));
    assert_eq!(codes.iter().flat_map(|code| code.char_indices()).collect::<BTreeSet<_>>().len(), 60);
    assert!(same_code(" 012\u{a0}345\n", "012345"));
    for (given, sent) in [("012346", "012345"), ("01234", "012345"), ("", "012345"), ("", "")] {
        assert!(!same_code(given, sent));
    }
}
