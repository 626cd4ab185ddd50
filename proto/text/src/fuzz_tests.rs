//! Random text: decoding, escaping and parsing numbers keep its meaning.

use only1mcp_test_support::fuzz::{JSON_WORDS, Rng, fuzz};
use serde_json::Value;

use crate::{Layout, decode, visible, visible_json, whole_number};

fn check_decoding(rng: &mut Rng, text: &str) {
    let marked = format!("\u{feff}{text}");
    let bytes: Vec<u8> = match rng.below(3) {
        0 => marked.into_bytes(),
        1 => marked.encode_utf16().flat_map(u16::to_le_bytes).collect(),
        _ => marked.encode_utf16().flat_map(u16::to_be_bytes).collect(),
    };
    match decode(&bytes) {
        Ok(decoded) => assert_eq!(*decoded, text.replace("\r\n", "\n")),
        Err(defect) => assert!(text.contains('\0'), "{text:?}: {defect}"),
    }
    let bytes = rng.corrupted(&bytes);
    assert!(decode(&bytes).map_or(0, |decoded| decoded.len()) <= bytes.len() * 3 / 2, "{bytes:?}");
}

fn check_display(rng: &mut Rng, text: &str) {
    let is_hidden = |c: char| c.is_control() || matches!(c, '\u{feff}' | '\u{202e}' | '\u{2060}');
    assert!(!visible(text).contains(is_hidden), "{text:?}");
    let layout = Layout { indented: rng.percent(50), ascii: rng.percent(50) };
    let shown = visible_json(text, layout);
    assert!(shown.len() <= 40 * text.len() && (shown.is_ascii() || !layout.ascii), "{text:?}");
    if let Ok(value) = serde_json::from_str::<Value>(text) {
        assert_eq!(serde_json::from_str::<Value>(&shown).unwrap(), value);
    }
}

fn check_number(rng: &mut Rng) {
    let number = rng.next() >> rng.below(64);
    let digits = number.to_string();
    let (integer, fraction) = digits.split_at(1 + rng.below(digits.len()));
    let spelled = format!("{integer}.{fraction}0e{}", fraction.len());
    assert_eq!(whole_number(&spelled), Some(number));
    let text = rng.varied(&spelled, &["0", "9", ".", "e", "-", "+", "2147483647"]);
    if let Some(whole) = whole_number(&text) {
        assert_eq!(text.parse::<f64>(), whole.to_string().parse::<f64>(), "{text}");
    }
}

#[test]
fn fuzz_parser_text_keeps_its_meaning() {
    fuzz(150, |rng| {
        let json = rng.json(3, &[], &["\"\u{202e}\u{7f}\"", "5000.0"]);
        let text = rng.varied(&json, JSON_WORDS);
        check_decoding(rng, &text);
        check_display(rng, &text);
        check_number(rng);
    });
}
