//! YAML reads like its JSON twin, and its aliases are bounded.

use super::*;

fn default_of(value: &str) -> Result<Value, DocumentError> {
    let text = format!(
        "openapi: 3.1.0\npaths:\n /a:\n  get:\n   parameters:\n   - name: q\n     in: query\n     schema:\n      default: {value}\n"
    );
    Ok(Api::read(text.as_bytes())?.tools()[0]["inputSchema"]["properties"]["q"]["default"].clone())
}

#[test]
fn values_equal_their_json_twins() {
    for (yaml, json) in [
        ("-9223372036854776000", "-9223372036854776000"),
        ("[18446744073709551615, 18446744073709552000]", "[18446744073709551615, 18446744073709552000]"),
        ("[0x1F, +1, .5, 1e3, 007, 1.2.3, ., no]", r#"[31, 1, 0.5, 1e3, "007", "1.2.3", ".", "no"]"#),
        ("{200: a, true: b, null: c, 1.10: d}", r#"{"200": "a", "true": "b", "null": "c", "1.10": "d"}"#),
        ("[.inf, -.inf, .nan, ~, '~']", r#"[null, null, null, null, "~"]"#),
        ("[2020-01-02, !!timestamp 2020-01-02, =]", r#"["2020-01-02", "2020-01-02", "="]"#),
        ("[!!str 1, !!int '2', !Ref a, !Sub {b: 1}]", r#"["1", 2, "a", {"b": 1}]"#),
        ("{a: 1, a: 2}", r#"{"a": 2}"#),
        ("[&x {a: 1, b: 1}, {b: 2, <<: [*x]}]", r#"[{"a": 1, "b": 1}, {"b": 2, "a": 1}]"#),
        ("\"a\u{80}\u{7f}\u{1b}\"", r#""a\u0080\u007f\u001b""#),
        ("a\u{9d}b\u{2028}c", r#""a\u009db\u2028c""#),
        ("|\n        \ta\n        b", r#""\ta\nb\n""#),
        ("\"a\nb\"", r#""a b""#),
        (r#""\ud83d\ude00""#, r#""\ud83d\ude00""#),
        ("[\"a\nb\", 18446744073709552000, !Ref c]", r#"["a b", 18446744073709552000, "c"]"#),
    ] {
        assert_eq!(default_of(yaml), Ok(serde_json::from_str(json).unwrap()), "{yaml}");
    }
}

#[test]
fn flow_style_is_not_mistaken_for_json() {
    for text in
        ["{openapi: 3.0.0, paths: {/a: {get: {}}}}", "{\"openapi\": 3.1, # note\n paths: {/a: {get: {}},}}"]
    {
        assert_eq!(Api::read(text.as_bytes()).unwrap().tools().len(), 1, "{text}");
    }
}

#[test]
fn aliases_are_bounded() {
    edge(64, |n| {
        let (large, aliases) = ("z".repeat((1 << 20) - 1024), vec!["{<<: *a}"; n].join(","));
        Api::read(format!("openapi: 3.1\na: &a {{k: {large}}}\nb: [{aliases}]").as_bytes()).is_ok()
    });
    assert!(default_of("&a [*a]").is_err());
}

#[test]
fn extended_aliases_of_aliases_are_bounded() {
    let levels: String = (1..40).map(|n| format!("a{n}: &a{n} [*a{0}, *a{0}]\n", n - 1)).collect();
    let error = Api::read(format!("openapi: 3.1\na0: &a0 x\n{levels}").as_bytes()).unwrap_err();
    assert!(error.to_string().contains("aliases"), "{error}");
}

#[test]
fn prefixes_of_tags_are_bounded() {
    let is_read = |length| {
        Api::read(format!("%TAG ! {}\n---\nopenapi: 3.1\na: !t 1", "z".repeat(length)).as_bytes()).is_ok()
    };
    assert!(is_read(1_000) && !is_read(1_024));
}

#[test]
fn depth_is_bounded_also_through_aliases() {
    let nested = |n, inner| format!("{}{inner}{}", "[".repeat(n), "]".repeat(n));
    let is_read = |text: String| Api::read(format!("openapi: 3.1\n{text}").as_bytes()).is_ok();
    edge(127, |n| is_read(format!("a: {}", nested(n, "x"))));
    edge(27, |n| is_read(format!("a: &a {}\nb: {}", nested(100, "x"), nested(n, "*a"))));
    assert!(!is_read(format!("a: {}", nested(100_000, "x"))));
}
