//! A tenant's own patterns.

use only1mcp_detectors::{CompileError, DetectorSet, Pattern};

use crate::{assert_clean, found};

fn compile(regex: &str, keywords: &[&str]) -> Result<DetectorSet, CompileError> {
    let keywords = keywords.iter().map(ToString::to_string).collect();
    DetectorSet::new(&[], &[Pattern { name: "own".into(), regex: regex.into(), keywords }], &[])
}

#[test]
fn keywords_select_texts_and_the_secret_group_narrows_matches() {
    let set = compile(r"(?i)\bpin (?<secret>\d{4})\b", &["Door"]).unwrap();
    assert_eq!(found(&set, "DOOR PIN 1234, Tür pin 5678"), ["own 1234", "own 5678"]);
    assert_clean(&set, &["PIN 1234", "door pin 12345"]);
}

#[test]
fn patterns_find_encoded_files_but_nothing_inside_them() {
    let file = format!("H4sI{}", "q83v+/8A".repeat(20));
    for text in [format!("echo {file} | base64 -d"), format!(r#"["saved\n", "{file}"]"#)] {
        assert_eq!(found(&compile("[A-Za-z0-9+/]{100,}", &[]).unwrap(), &text), [format!("own {file}")]);
        assert_clean(&compile(r"q\d\dv", &[]).unwrap(), &[&text]);
    }
}

#[test]
fn perl_classes_are_ascii_and_literals_are_not() {
    assert_eq!(found(&compile(r"Größe\s[\w.]+\B\d", &[]).unwrap(), "Größe a.12ä3"), ["own Größe a.12"]);
    assert_eq!(found(&compile(r"\\d", &[]).unwrap(), r"1 \d"), [r"own \d"]);
    assert!(compile(r"\w{500}", &[]).is_ok());
}

#[test]
fn patterns_see_text_before_and_after_escapes_are_decoded() {
    assert_eq!(found(&compile(r"\.\.\\", &[]).unwrap(), r"..\boot.ini"), [r"own ..\"]);
    assert_eq!(found(&compile(r"drop\s+table", &[]).unwrap(), r#"["drop\ttable"]"#), [r"own drop\ttable"]);
}

#[test]
fn a_word_ends_with_its_value() {
    let set = compile(r"pin=\S+", &[]).unwrap();
    let rows = format!("[{}1]", r#"{"note":"pin=12","qty":3},"#.repeat(200));
    assert_eq!(found(&set, &rows), ["own pin=12"; 200]);
    for text in ["<a><n>pin=12</n><q>3</q></a>", "n,q\npin=12,3\nx,4\n"] {
        assert_eq!(found(&set, text), ["own pin=12"], "{text}");
    }
    for text in ["use pin=12,3 today", r#"["pin=12,3",4]"#] {
        assert_eq!(found(&set, text), ["own pin=12,3"], "{text}");
    }
    assert_eq!(found(&compile("pin.*", &[]).unwrap(), r#"["pin",4]"#), [r#"own pin",4]"#]);
}

#[test]
fn empty_matches_are_not_reported() {
    assert_eq!(found(&compile("a*", &[]).unwrap(), "baab"), ["own aa"]);
}

#[test]
fn errors_name_the_pattern() {
    assert_eq!(compile("(", &[]).unwrap_err().to_string(), "pattern own is invalid: unclosed group");
    let too_large = compile("(?:a{1000}){1000}", &[]).unwrap_err();
    assert_eq!(too_large, CompileError::PatternTooLarge { name: "own".into() });
}

#[test]
fn text_after_the_most_matches_is_not_checked() {
    let set = compile("a", &[]).unwrap();
    for (count, last) in [(65_536, "own a"), (65_538, "not_checked aa.")] {
        let all = found(&set, &("a".repeat(count) + "."));
        assert_eq!((all.len(), all.last().unwrap().as_str()), (count.min(65_537), last));
    }
}

#[test]
fn long_keyword_selects_texts_too() {
    let set = compile("pin", &[&"k".repeat(65)]).unwrap();
    assert_eq!(found(&set, &("K".repeat(65) + " pin")), ["own pin"]);
    assert_clean(&set, &[&("K".repeat(64) + " pin")]);
}
