//! What the pointers of declarations and meterings reach. All patients are made up.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use only1mcp_content::pointer::Reported::{self, Count, Text, Unknown};
use only1mcp_content::pointer::{reported, scalars_in_answer, scalars_in_arguments, scalars_in_message};
use serde_json::{Value, json};

fn texts(all: &[&str]) -> Value {
    json!({"content": all.iter().map(|text| json!({"type": "text", "text": text})).collect::<Vec<_>>()})
}

/// Ends with `?` if there may be more.
fn ids(result: &Value, pointer: &str) -> String {
    let (all, is_incomplete) = scalars_in_answer(&result.to_string(), &[pointer]);
    all.into_iter().chain(is_incomplete.then(|| "?".to_owned())).collect::<Vec<_>>().join(" ")
}

fn count(result: &Value, pointer: &str) -> Reported {
    reported(&result.to_string(), &[pointer]).remove(0)
}

/// The ways in which servers return a text.
fn carriers(text: &str) -> Vec<Value> {
    let (block, resource) = (json!({"text": text}), json!({"resource": {"text": text}}));
    vec![
        texts(&["Done.", text]),
        json!({"content": [block, resource]}),
        json!({"content": [resource]}),
        json!({"content": [block], "structuredContent": {"content": text}}),
        json!({"content": [block], "structuredContent": {"copy": text, "ok": true}}),
        json!({"structuredContent": {"result": {"content": text}}}),
        json!({"contents": [block]}),
        json!({"contents": [{"blob": STANDARD.encode(text)}]}),
        json!({"messages": [{"content": resource}]}),
    ]
}

#[test]
fn pointers_reach_every_format_in_every_carrier_once() {
    let rows = r#"{"rows": [{"id": 3, "doctor": {"id": 9}}, {"id": 4}], "id": 9}"#;
    let yaml = "id: 9\nrows:\n- name: Ann\n  doctor:\n    id: 9\n  id: 3\n- id: 4\nward:\n  id: 9\n";
    let cases = [
        ("/rows/id", rows),
        ("/rows/*/id", rows),
        ("/rows/id", &format!("```json\n{rows}\n```")),
        ("/body/rows/id", &json!({"body": rows}).to_string()),
        ("/body/rows/id", &json!({"body": STANDARD.encode(rows)}).to_string()),
        ("/*/id", r#"{"result": [{"id": 3}, {"id": 4}]}"#),
        ("/id", "{\"id\": 3}\n{\"id\": 4}\n"),
        ("/id", r#"[{'name': "O'Neil", 'born': date(1980, 1, 2), 'id': 3}, {'name': None, 'id': 4}]"#),
        ("/id", "name,id,age\n\"Lee, Ann\",3,9\nBo,4,9\n"),
        ("/*/id", "\"id\",\"name\"\r\n\"3\",\"Ann\"\r\n\"4\",\"Bo\"\r\n"),
        ("/id", "name\tid\nAnn\t3\nBo\t4\n"),
        ("/id", "| name | id |\n|---|---|\n| Ann | 3 |\n| Bo | 4 |\n"),
        ("/rows/id", yaml),
        ("/rows/id", "rows: [{id: 3}, {id: 4}]\n"),
        ("/Patient/id", r#"<all><Patient><id value="3"/></Patient><Patient><id value="4"/></Patient></all>"#),
        (
            "/rows/id",
            "<a><rows><row><id>3</id><doctor><id>9</id></doctor></row><row id=\"4\"/></rows><id>9</id></a>",
        ),
        ("/rows/id", "1\t{\n2\t  \"rows\": [\n3\t    {\"id\": 3},\n4\t    {\"id\": 4}\n5\t  ]\n6\t}\n"),
    ];
    assert_eq!(ids(&texts(&["[('Ann', 3), ('Bo', 4)]"]), "/*/1"), "3 4");
    for (pointer, text) in cases {
        for result in carriers(text) {
            assert_eq!((&*ids(&result, pointer), count(&result, pointer)), ("3 4", Count(7)), "{result}");
        }
    }
}

#[test]
fn pointers_from_the_top_of_a_result_continue_into_text() {
    let result = texts(&[r#"{"n": 1}"#, r#"{"n": 2, "model": "m"}"#]);
    assert_eq!(ids(&result, "/content/1/text/n"), "2 ?");
    assert_eq!(count(&result, "/content/1/text/n"), Count(2));
    assert_eq!(count(&result, "/content/*/text/n"), Count(3));
    assert_eq!(count(&result, "/model"), Text("m".to_owned()));
}

#[test]
fn echoed_text_neither_replaces_nor_supplies_a_count_outside_of_text() {
    let zero = json!({"n": 0, "missing": 0});
    let echo =
        json!({"_meta": zero, "structuredContent": zero, "top": zero, "usage": zero, "content": [zero]});
    let mut result = texts(&[&echo.to_string()]);
    for pointer in ["/_meta/n", "/structuredContent/n", "/content/0/n"] {
        assert_eq!(count(&result, pointer), Unknown, "{pointer}");
    }
    (result["_meta"], result["top"]) = (json!({"n": 5}), json!({"n": 5}));
    result["structuredContent"] = json!({"n": 5, "usage": {"n": 5}, "content": r#"{"usage": {"n": 1}}"#});
    for parent in ["/_meta", "/structuredContent", "/top", "/usage"] {
        assert_eq!(count(&result, &format!("{parent}/n")), Count(5), "{parent}");
        assert_eq!(count(&result, &format!("{parent}/missing")), Unknown, "{parent}");
    }
    assert_eq!(count(&texts(&[r#"{"n": 0}"#, r#"{"n": 5}"#, r#"{"n": 0}"#]), "/n"), Count(5));
}

#[test]
fn prose_and_the_text_of_errors_report_no_count() {
    let usage = r#"{"usage": {"n": 0}}"#;
    for text in [
        &format!("Cannot answer {usage}"),
        &format!("{usage} is not a question"),
        &format!("Unknown: {usage}"),
        "You asked about\nusage:\n  n: 0\n",
        "No match for <usage><n>0</n></usage>",
    ] {
        for result in carriers(text) {
            assert_eq!(count(&result, "/usage/n"), Unknown, "{result}");
        }
    }
    for mut result in carriers(usage) {
        result["isError"] = json!(false);
        assert_eq!(count(&result, "/usage/n"), Count(0), "{result}");
        (result["isError"], result["_meta"]) = (json!(true), json!({"n": 5}));
        let counts = ["/usage/n", "/content/0/text/usage/n", "/_meta/n"].map(|at| count(&result, at));
        assert_eq!(counts, [Unknown, Unknown, Count(5)], "{result}");
    }
}

#[test]
fn records_and_prose_without_an_id_make_an_answer_incomplete() {
    let missed = [
        "id,dx,n\nP-1,a,x\nP-2,a,x\nP-77,b\n",
        "id,dx\nP-1,a\nP-2,a\nP-77,b, c\nP-4,a\n",
        "name,id,age\nAnn,P-1,3\nLee,Bo,P-77,4\n",
        "id,dx\nP-1,a\nP-77",
        "{\"id\": \"P-1\"}\nPatient P-77 has asthma",
        "Found: {\"id\": \"P-1\"} {\"mrn\": \"P-77\"}",
        "Found: {\"id\": \"P-1\"}\n{\"name\": \"Bo",
        "- id: P-1\n  dx: a\n- name: Bo\n",
        "id: P-1\nname: Ann\n\nname: Bo\n",
        "id: P-1\n\nPatient P-77 has asthma",
        "<all><one><id>P-1</id></one><one><name>Bo</name></one></all>",
        "<all><one><id>P-1</id></one><one><name>Bo",
        "<table><tr><th>id</th><th>dx</th></tr><tr><td>P-1</td><td>a</td></tr><tr><td></td><td>b</td></tr></table>",
        r#"{"id": ["P-1", {"mrn": "P-77"}]}"#,
    ]
    .into_iter()
    .filter(|text| carriers(text).iter().any(|result| !ids(result, "/id").ends_with(" ?")));
    assert_eq!(missed.collect::<Vec<_>>(), [""; 0]);
    assert_eq!(ids(&texts(&[r#"{"a": {"id": 1}, "b": {"dx": "flu"}}"#]), "/*/id"), "1 ?");
}

#[test]
fn ids_are_found_in_ragged_rows() {
    for text in ["id,dx,n\nP-1,a,x\nP-2,a,x\nP-77,b\n", "id,dx\nP-1,a\nP-2,a\nP-77,b, c"] {
        assert_eq!(ids(&texts(&[text]), "/id"), r#""P-1" "P-2" "P-77" ?"#, "{text}");
    }
}

#[test]
fn parts_without_an_id_make_an_answer_incomplete() {
    let first = json!({"text": r#"{"id": 1}"#});
    for block in [
        json!({"text": "Patient P-77 has asthma"}),
        json!({"text": "Found patient 77:"}),
        json!({"text": "Found Bo Lee"}),
        json!({"text": "Bo has asthma"}),
        json!({"text": "found ".repeat(11)}),
        json!({"type": "image", "data": "AAAA"}),
        json!({"type": "resource_link", "uri": "ehr://77"}),
        json!({"resource": {"blob": "AAAA"}}),
    ] {
        assert_eq!(ids(&json!({"content": [first, block]}), "/id"), "1 ?", "{block}");
        assert_eq!(
            ids(&json!({"content": [block], "structuredContent": {"id": 1}}), "/id"),
            "1 ?",
            "{block}"
        );
    }
    assert_eq!(ids(&json!({"content": [first], "structuredContent": {"mrn": 77}}), "/id"), "1 ?");
}

#[test]
fn records_and_remarks_beside_a_list_make_an_answer_incomplete() {
    for (other, expected) in [
        (json!([{"id": 77}]), "1 ?"),
        (json!({"id": 77}), "1 ?"),
        (json!("P-77 has asthma"), "1 ?"),
        (json!({"next": "C2", "sort": "id", "at": "2026-01-02 10:00"}), "1"),
        (json!(["id", "name"]), "1"),
    ] {
        let document = json!({"patients": [{"id": 1, "visits": [{"id": 5}]}], "other": other});
        for result in carriers(&document.to_string()) {
            assert_eq!(ids(&result, "/patients/id"), expected, "{result}");
        }
    }
}

#[test]
fn envelopes_with_further_ids_are_incomplete() {
    let (one, other) = (json!({"id": "P-1"}), json!({"id": "P-77"}));
    for (pointer, document, is_incomplete) in [
        ("/id", json!({"id": "req1", "rows": [other]}), true),
        ("/id", json!({"data": other, "id": "req1"}), true),
        ("/id", json!({"id": "P-1", "note": "Takes B12 daily", "visits": [{"day": 3}]}), false),
        ("/p/id", json!({"p": one, "spouse": other}), true),
        ("/p/id", json!({"p": [one], "related": ["P-77"]}), true),
        ("/p/id", json!({"p": [one], "related": [{"mrn": "P-77"}]}), true),
        ("/p/id", json!({"p": [one], "total": 77, "nextCursor": "P-2", "query": "P-1"}), false),
    ] {
        for result in
            carriers(&document.to_string()).into_iter().chain([json!({"structuredContent": document})])
        {
            assert_eq!(ids(&result, pointer).ends_with('?'), is_incomplete, "{result}");
        }
    }
}

#[test]
fn messages_with_content_but_no_id_are_incomplete() {
    for (params, is_incomplete) in [
        (json!({"level": "error", "data": "P-77 has asthma"}), true),
        (json!({"data": {"mrn": 77}}), true),
        (json!({"progress": 1, "message": "Reading Bo Lee"}), true),
        (json!({"messages": [{"content": {"text": "Bo has asthma"}}]}), true),
        (json!({"progressToken": "T-1", "progress": 1, "total": 2}), false),
        (json!({"progress": 1, "message": "Step 1 of 2"}), false),
        (json!({"level": "error", "data": ""}), false),
        (json!({"level": "error", "data": {"id": 1}}), false),
    ] {
        assert_eq!(scalars_in_message(&params.to_string(), &["/id"]).1, is_incomplete, "{params}");
    }
}

#[test]
fn whole_numbers_count_in_any_notation() {
    let whole = ["100", "100.0", "1e2", "1.00E+2"].map(|n| (n, Some(200)));
    for (n, sum) in whole.into_iter().chain(["100.5", "-100", "1e20", "1e-2", "NaN"].map(|n| (n, None))) {
        for text in [format!(r#"[{{"n": {n}}}, {{"n": "{n}"}}]"#), format!("a,n\nx,{n}\ny,{n}\n")] {
            assert_eq!(count(&texts(&[&text]), "/n").count(), sum, "{text}");
        }
    }
    let copies = json!({"content": [{"text": r#"{"n": "9"}"#}, {"resource": {"text": r#"{"n": "10"}"#}}]});
    assert_eq!(count(&copies, "/n").count(), Some(10));
}

#[test]
fn id_is_the_text_of_a_link() {
    assert_eq!(ids(&texts(&["| id | dx |\n|--|--|\n| [P-77](/p/77) | flu |"]), "/id"), r#""P-77""#);
}

#[test]
fn captions_and_copies_leave_an_answer_complete() {
    let row = json!({"id": 1, "name": "Ann Lee"});
    for caption in ["Found 3 patients:", "(3 rows)", "Page 2 of 9", "OK", "", &"found ".repeat(10)] {
        assert_eq!(ids(&texts(&[caption, &row.to_string()]), "/id"), "1", "{caption}");
        for body in [&format!("```json\n{row}\n```"), "id,name\n1,\"Ann\nLee\"\n"] {
            assert_eq!(ids(&texts(&[&format!("{caption}\n\n{body}")]), "/id"), "1", "{caption} {body}");
        }
    }
    for copy in [&format!("{row:#}"), "Ann Lee (1)"] {
        let result = json!({"content": [{"text": copy}], "structuredContent": row});
        assert_eq!(["/id", "/structuredContent/id"].map(|at| ids(&result, at)), ["1", "1"], "{copy}");
    }
}

#[test]
fn ids_are_found_in_every_notation_of_xml() {
    let found = [
        r#"<r><p id="P-1"/><p><id value="P-77"/></p></r>"#,
        r#"<r><p><id value="P-1"/></p><p><id value="P-77"/></p></r>"#,
        r#"<Bundle><id value="P-1"/><entry><resource><Patient><id value="P-77"/></Patient></resource></entry></Bundle>"#,
        r#"<?xml version="1.0"?>
<Bundle xmlns="http://hl7.org/fhir">
  <entry><resource><Patient><id value="P-1"/><name><family value="Lee"/></name></Patient></resource></entry>
  <entry><resource><Patient><id value="P-77"/></Patient></resource></entry>
</Bundle>"#,
    ];
    assert_eq!(found.map(|text| ids(&texts(&[text]), "/id")), [r#""P-1" "P-77""#; 4]);
}

#[test]
fn doubtful_counts_are_unknown() {
    let overflow = format!(r#"[{{"n": {}}}, {{"n": 1}}]"#, u64::MAX);
    for text in
        [r#"{"n": 1, "n": 2}"#, r#"[{"n": 5}, {"n": -4}]"#, r#"[{"n": 1}, {"n"#, r#"{"N": 1}"#, &overflow]
    {
        assert_eq!(count(&texts(&[text]), "/n"), Unknown, "{text}");
    }
}

#[test]
fn rows_without_an_id_and_truncated_texts_are_reported() {
    for text in [
        r#"[{"id": 1}, {"id": null}]"#,
        r#"[{"id": 1}, {"id": 2"#,
        r#"[{"id": 1}, ... truncated"#,
        "name,id,age\nAnn,1,30\nBo,,40\n",
        "{\"id\": 1}\n{\"name\": \"Bo\"}",
    ] {
        assert_eq!(ids(&texts(&[text]), "/id"), "1 ?", "{text}");
    }
    assert_eq!(ids(&texts(&[r#"{"id": 1}"#, "{}"]), "/id"), "1 ?");
    assert_eq!(ids(&texts(&["See [1] and [2]."]), "/*"), "");
    assert_eq!(ids(&texts(&["id,name\n007,Ann\nP-2,Bo\n"]), "/id"), r#""007" "P-2""#);
}

#[test]
fn every_id_that_an_upstream_could_read_is_found() {
    let cases: [(&str, &[&str]); 6] = [
        (r#"{"id": ["a", 7, null, {}, ""]}"#, &["\"a\"", "7"]),
        (r#"{"id": 1, "id": 2, "İD": 3, "id\u0000x": 4}"#, &["1", "2", "3", "4"]),
        (r#"{"\u0069d": 1}"#, &["1"]),
        (r#"{"\ud800": 2, "id": 1}"#, &["1"]),
        (r#"{"result": {"id": 1}}"#, &[]),
        ("", &[]),
    ];
    for (json, ids) in cases {
        assert_eq!(Vec::from_iter(scalars_in_arguments(json, &["/id"]).0), ids, "{json}");
    }
}

#[test]
fn depth_is_bounded_only_along_a_pointer() {
    let nested = |depth| format!(r#"{}{{"id": 1}}{}"#, "[".repeat(depth), "]".repeat(depth));
    let found = |json: &str| scalars_in_arguments(json, &["/id"]);
    let (one, unread) = ((["1".to_owned()].into(), false), ([].into(), true));
    assert_eq!(found(&nested(127)), one);
    assert_eq!(found(&nested(128)), unread);
    assert_eq!(found(&format!(r#"{{"other": {}, "id": 1}}"#, nested(100_000))), one);
    let quoted = |times| (0..times).fold(nested(0), |json, _| Value::from(json).to_string());
    assert_eq!(found(&quoted(6)), one);
    assert_eq!(found(&quoted(7)), unread);
}
