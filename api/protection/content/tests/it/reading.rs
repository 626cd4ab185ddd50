//! Values, their labels, and their replacement.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use only1mcp_content::{is_binary, replace, unescape, values};

fn listed(text: &str) -> Vec<String> {
    let mut all = Vec::new();
    values(text, &mut |field| {
        all.extend(
            (!field.is_name)
                .then(|| format!("{}={}", field.labels.first().unwrap_or(&""), field.text.trim())),
        );
    })
    .unwrap();
    all
}

fn without_ann(text: &str) -> String {
    let mut all = Vec::new();
    values(text, &mut |field| {
        all.extend(field.text.match_indices("Ann").map(|(at, _)| (field.to_source(at..at + 3), "[name]")));
    })
    .unwrap();
    replace(text, &all)
}

#[test]
fn replaced_names_stay_distinct() {
    assert_eq!(
        without_ann(r#"{"Ann":{"Ann":1},"Ann":"Ann"}"#),
        r#"{"[name]":{"[name]":1},"[name] (2)":"[name]"}"#
    );
}

#[test]
fn markup_is_recognized_by_any_kind_of_tag() {
    for text in ["a > b <age>41</age>", "a < b <row age='41'/>", "a -> b <input name='age' value='41'>"] {
        assert!(listed(text).iter().any(|field| field.ends_with("=41")), "{text}: {:?}", listed(text));
    }
}

#[test]
fn all_formats_yield_the_same_values() {
    for text in [
        r#"{"name":"Ann O\u0027Neil","age":41}"#,
        r"[{'name': 'Ann O\'Neil', 'age': 41}]",
        r#"{"file":"name,age\n\"Ann O'Neil\",41"}"#,
        "| name | age |\n|-|-|\n| Ann\u{a0}O’Neil | 41 |",
        "<row name='Ann O&apos;Neil'><age>41</age></row>",
        "     1\t- name: 'Ann O''Neil'\n     2\t  age: 41",
        "name=\"Ann O'Neil\"\nage=41",
        &STANDARD.encode("name;age\nAnn O'Neil;41"),
    ] {
        assert_eq!(listed(text), ["name=Ann O'Neil", "age=41"], "{text}");
    }
    assert_eq!(listed(r#"Found {"a": 1} for Ann."#), ["=Found {\"", "a=1", "=} for Ann."]);
}

#[test]
fn base64_keeps_its_character_set_and_lines() {
    let charsets: [fn(&str) -> Vec<u8>; 4] = [
        |text| text.into(),
        |text| text.chars().map(|one| u8::try_from(one).unwrap()).collect(),
        |text| [0xfeff].into_iter().chain(text.encode_utf16()).flat_map(u16::to_le_bytes).collect(),
        |text| text.encode_utf16().flat_map(u16::to_be_bytes).collect(),
    ];
    for (charset, shift) in charsets.iter().flat_map(|one| (0..45).map(move |shift| (one, shift))) {
        let text = format!("{}{}", "x".repeat(shift), "The café is where Ann went today. ".repeat(5));
        let encoded = STANDARD.encode(charset(&text));
        let lines: Vec<_> = encoded.as_bytes().chunks(60).map(|line| str::from_utf8(line).unwrap()).collect();
        let changed = without_ann(&serde_json::json!([lines.join("\n")]).to_string());
        let [changed]: [String; 1] = serde_json::from_str(&changed).unwrap();
        assert_eq!(changed.lines().count(), lines.len());
        assert_eq!(
            STANDARD.decode(changed.replace('\n', "")).unwrap(),
            charset(&text.replace("Ann", "[name]"))
        );
    }
}

#[test]
fn the_header_of_an_image_hides_no_text() {
    let image = |body: &[u8]| STANDARD.encode([b"\x89PNG\r\n\x1a\n", body].concat());
    let pixels = image(&(0..=255).collect::<Vec<u8>>());
    assert!(is_binary(&pixels) && listed(&pixels).is_empty());
    let disguised = image(b"This is a note about Ann and no picture at all");
    assert!(!is_binary(&disguised));
    assert_ne!(without_ann(&disguised), disguised);
}

#[test]
fn replacements_leave_the_structure() {
    for (marked, expected) in [
        ("a,b,c\nx «1,2»,3", "a,b,c\nx [x],[x],3"),
        ("a,b\n\"[«12»]\",3", "a,b\n\"[[x]]\",3"),
        ("<a>«1</a><b>2»</b>", "<a>[x]</a><b>[x]</b>"),
        ("a: «Ann» Lee # note\n", "a: \"[x] Lee\" # note\n"),
        ("a = «12»\n", "a = \"[x]\"\n"),
        ("  \"a\": «12»,\n}", "  \"a\": \"[x]\",\n}"),
        ("A=«p[1]{2»\n", "A=[x]\n"),
        ("VALUES ('a', «12»)", "VALUES ('a', '[x]')"),
        ("a: «12»", "a: [x]"),
        ("a:\n  «Ann»\nb: 1\n", "a:\n  \"[x]\"\nb: 1\n"),
        ("a: &p !!str «Ann»\n", "a: &p !!str \"[x]\"\n"),
        ("a: &p |\n  b: «Ann»\n", "a: &p |\n  b: [x]\n"),
        ("a: [B=«Ann», 'c, d']\n", "a: [\"B=[x]\", 'c, d']\n"),
        ("a: [b, 'c, «Ann», d']\n", "a: [b, 'c, [x], d']\n"),
        ("«Ann»: b\n", "\"[x]\": b\n"),
        ("- «Ann»:\n    b: 1\n", "- \"[x]\":\n    b: 1\n"),
    ] {
        let range = marked.find('«').unwrap()..marked.find('»').unwrap() - '«'.len_utf8();
        assert_eq!(replace(&marked.replace(['«', '»'], ""), &[(range, "[x]")]), expected);
    }
}

#[test]
fn escapes_agree_with_a_strict_parser_and_an_unpaired_surrogate_hides_nothing() {
    for source in [r#"a\"b\\c\/d\b\f\n\r\t"#, r"\u0073\u00e4\ud83d\ude00\nx", r"\\u0041"] {
        assert_eq!(unescape(source), serde_json::from_str(&format!("\"{source}\"")).unwrap());
    }
    assert_eq!(unescape(r"\ud800\u0044ROP").unwrap(), "\u{fffd}DROP");
}
