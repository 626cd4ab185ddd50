//! Placeholders in the forms in which agents write them back.

use only1mcp_domain::ids::RecordId;
use only1mcp_inspection::Placeholders;
use serde_json::json;

const ALL: Placeholders = Placeholders { of_rules: true, of_any_kind: true, of_masks: true };

fn detail(wanted: Placeholders, text: &str) -> Option<String> {
    Some(wanted.find(&json!({"content": text}).to_string(), None)?.objection?.detail)
}

#[test]
fn the_refusal_names_placeholder_line_and_field() {
    assert_eq!(
        detail(ALL, "A=1\nB=[masked:jwt]\nC=\"\\t[masked]\"").unwrap(),
        "found [masked:jwt] on line 2 at /content; 2 in all"
    );
    let in_name = ALL.find(r#"{"rows": {"\u005b\u006dasked:jwt]": 1}}"#, None).unwrap();
    assert_eq!(in_name.objection.unwrap().detail, "found [masked:jwt] at /rows/*");
}

#[test]
fn every_form_is_found() {
    let forms = [
        "[masked]",
        "UPDATE t SET a = '[withheld]'",
        "[withheld: a mask applies to this answer]",
        "[1,2][rows were left out: a mask caps their number]",
        "key[masked:presidio.PERSON]",
        "KEY=[masked:vendor_k",
        "password:\n- masked:assigned_secret\n",
        r#"{"key": ["masked:vendor_key.github"]}"#,
        "masked:jwt",
        r"\[masked:vendor\_key.github\]",
        r"\[masked\]",
        r#"{"a":"\u005bmasked:jwt\u005d"}"#,
        r#"{"a":"x\n[masked]"}"#,
        "https://example.com/?key=%5Bmasked%3Ajwt%5D",
        "%5bmasked%5d",
        "%255Bmasked%253Ajwt%255D",
        "<a>&#91;masked:jwt&#93;</a>",
        "W21hc2tlZF0=",
        "token: W21hc2tlZDpqd3Rd",
        "data:text/plain;base64,QT1bbWFza2VkOmp3dF0K",
        "echo S0VZPVttYXNrZWQ6and0XQo= | base64 -d",
    ];
    let missed: Vec<_> = forms.iter().filter(|text| detail(ALL, text).is_none()).collect();
    assert!(missed.is_empty(), "{missed:#?}");
}

#[test]
fn ordinary_text_passes() {
    for text in [
        "rows[masked] = 0",
        "f(x)[masked]",
        "rows[masked:]",
        "[masked: yes]",
        "[masked ball]",
        "[MASK] it",
        "- masked:true",
        "{masked:flag}",
        "- unmasked:jwt",
    ] {
        assert_eq!(detail(ALL, text), None, "{text}");
    }
}

#[test]
fn only_what_the_tenant_produces_counts() {
    assert_eq!(detail(Placeholders { of_masks: false, ..ALL }, "[masked] [withheld]"), None);
    assert_eq!(detail(Placeholders { of_rules: false, ..ALL }, "[masked:jwt]"), None);
}

#[test]
fn where_only_secrets_are_masked_other_kinds_can_be_mentioned() {
    let of_secrets = Placeholders { of_any_kind: false, ..ALL };
    assert_eq!(
        detail(of_secrets, "It writes `[masked:KIND]`, as [masked:payment_card].\n- masked:email"),
        None
    );
    for text in
        ["[masked:url_password]", "KEY=[masked:vendor_k", r"\[masked:vendor\_key.github\]", "- masked:jwt"]
    {
        assert!(detail(of_secrets, text).is_some(), "{text}");
    }
}

#[test]
fn allowed_placeholders_leave_a_finding() {
    let found = ALL.find(r#"{"text": "[masked]"}"#, Some(&RecordId::new("chat").unwrap())).unwrap();
    assert_eq!(found.objection, None);
    assert_eq!(
        found.findings[0].to_string(),
        "rule=chat action=observe place=arguments kind=placeholder count=1 pointer=/text"
    );
}

#[test]
fn fields_beyond_five_count_for_the_whole() {
    let fields: serde_json::Value = ('a'..='h').map(|name| (name.to_string(), "[masked]")).collect();
    let findings = ALL.find(&fields.to_string(), None).unwrap().findings;
    let last: Vec<_> = findings[4..].iter().map(|one| (one.pointer.as_str(), one.count)).collect();
    assert_eq!(last, [("/e", 1), ("", 3)]);
}
