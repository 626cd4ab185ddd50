//! Values whose labels are far away, or behind something irregular. All values are invented.

use only1mcp_content::Base64;
use only1mcp_domain_test_support::secrets::Generator;
use serde_json::json;

use crate::{all_detectors, assert_clean};

const SSN: (&str, &str, &str) = ("ssn", "512-44-7093", "610-22-8841");
const PASSWORD: (&str, &str, &str) = ("password", "Zq7vLp2XwR9t", "Hk3mBn8YcT5s");

/// `¶` stands for the label, `§` for a value that must be found, and `^` for a like one that must not.
#[track_caller]
fn assert_exact(forms: &[&str], kinds: &[(&str, &str, &str)]) {
    let (set, mut wrong) = (all_detectors(), Vec::new());
    for (form, (label, value, other)) in
        forms.iter().flat_map(|form| kinds.iter().map(move |kind| (form, kind)))
    {
        let text = form.replace('¶', label).replace('§', value).replace('^', other);
        let carried = if text.contains("@@") {
            format!("```diff\nIndex: f\n=====\n--- f\toriginal\n+++ f\tmodified\n{text}\n```\n")
        } else {
            format!(
                "commit 1f\nAuthor: A <a@b.test>\n\n    Add\n\n--- /dev/null\n+++ f\n@@ -0,0 +1,9 @@\n+{}\n",
                text.replace('\n', "\n+")
            )
        };
        let all = [text.clone(), json!({"a": carried}).to_string(), carried.replace('\n', "\r\n"), carried];
        wrong.extend(all.into_iter().find_map(|text| {
            let found: Vec<&str> = set.find(&text).into_iter().map(|one| &text[one.range]).collect();
            (found != vec![*value; form.matches('§').count()]).then(|| format!("{text:?}: {found:?}"))
        }));
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
fn edited_tables_keep_their_columns() {
    assert_exact(
        &[
            "@@ -1,3 +1,3 @@\n name,¶,n\n-Ann,§,^\n+Ann,§,9\n Bo,§,^",
            "@@ -1,3 +1,3 @@\n name\t¶\tn\n-Ann\t§\t^\n+Ann\t§\t9\n Bo\t§\t^",
            "@@ -7,2 +7,2 @@ id,¶,n\n-1,§,^\n+1,§,9\n 2,§,^\n@@ -27 +27 @@ id,¶,n\n-7,§,^\n+7,§,9",
            "@@ -1,4 +1,4 @@\n id|¶|n\n-1|§|a\n+1|§|b\n 2|§|c|d\n 3|§|^",
            "@@ -7,2 +7,3 @@ ¶;n\n §;^\n+§;^",
            "@@ -1,2 +1,2 @@\n name,¶,n\n-A,§,1\n+A,§,2\n@@ -14,2 +14,2 @@ Bo,§,^\n Cy,§,^\n-D,§,1\n+D,§,2",
            "@@ -1,2 +1,2 @@\n-name,¶\n-A,§\n+name,n,¶\n+A,^,§",
            "@@ -1,2 +1,2 @@\n-name,¶\n+who,¶\n A,§\n@@ -9 +9 @@\n-B,§\n\\ No newline at end of file\n+C,§",
            "@@ -1,4 +1,4 @@\n | n | ¶ |\n |---|---|\n-| ^ | § |\n+| 2 | § |\n@@ -9 +9 @@ Staff\n+| 3 | § |",
            "@@ -1 +1,2 @@\n n,¶\n+1,§\ndiff --git a/g b/g\n--- a/g\n+++ b/g\n@@ -7 +7 @@\n-1,^\n+2,^",
            "@@ -1 +1,2 @@\n n,¶\n+1,§\n--- a/g\n+++ b/g\n@@ -7 +7 @@\n-1,^\n+2,^",
            "@@ -1 +1,2 @@\n n,a\n+1,^\n\n--- g\n+++ g\n@@ -7 +7 @@ n,¶\n-1,§\n+2,§",
            "@@ -1,2 +1,3 @@\n n,¶,note\n+1,§,x\n 2,§,\"cut\n@@ -9,2 +9,3 @@\n+3,§,x\n 4,§,\"\n more\"",
            "@@ -7,2 +7,2 @@ ¶:\n-  - §\n+  - §",
        ],
        &[SSN, PASSWORD],
    );
}

#[test]
fn odd_rows_do_not_end_a_table() {
    assert_exact(
        &[
            "name,note,¶\nAnn,\"a\n\nb\",§\nBo,x,§",
            "name,¶,note\nAnn,§,x\nBob,§\nCy,§,a, b\nDi,§,x",
            "name,¶\nAnn,§,x\nBob\nCy,§",
            "name,¶,n\nAnn\nBo,§,^",
            "name,¶,n\nAnn,§,1\nnone\nBo,,\nCy,§,^",
            "name,¶,n\nAnn,§,1\nnone\nBo,none,x\nCy,§,^",
            "name,¶,n\nAnn,§,1\n\nBo,,\nCy,§,^",
            "name,¶,note\nAnn,§,a\nb\nc\nd\ne\nf\nBo,§,^",
            "name,¶,a,b,c,d\nAnn,§\nBo,§,a,b,c,d,e,f,g,h,i,j,k",
            "name,¶,n\nLee, Ann,§,^\nBo,§,^",
            "name,¶,n\nLee,Ann,§,1\nBo,§,^",
            "name,city,¶\nAnn,Rome,§\nBo,§",
            "name,¶,n\n\"Ann,§,1\nBo,§,^",
            "| name | ¶ |\n|--|--|\n| Staff |\n| a|b | § |\n| Bo | § |",
            "     1\tname,¶\n     2\tAnn,§",
            "¶\n§\nN/A\n§\n\n§\n\norder\n^",
            "name  ¶           n\nAnn   §  ^\nnone\nBo    §  ^",
            "name, ¶, n\nAnn, §, ^\nBo, §\nnone\nCy, none, x\nDi, §, ^",
            "name,¶,note\nAnn,,lost ¶\nBo,§,^",
            "name,¶\nAnn,§\nOrders:\nname,order\nAnn,^",
            "name,¶\nAnn,§\nn,a,¶,b\n1,^,§,^",
            "Export,¶ list\nn;¶;a\n1;§;^",
            ",name,¶\n0,Ann,§\n1,Bo\n2,Cy,§",
            "\"name\",\"¶\"\n\"Ann\"\n\"Bo\",\"§\"",
            "id\t¶\tn\n1\t§\t\"a\nb\"\n2\t§\n3\t§\t^",
            "a.csv:1:name,¶\na.csv:7:Ann,§",
        ],
        &[SSN, PASSWORD],
    );
}

#[test]
fn labels_reach_through_indexes_and_wrappers() {
    assert_exact(
        &[
            r#"{"n":{"0":"^"},"¶":{"0":"§","1":null,"2":"§"}}"#,
            r#"{"n":{"ann":"^","bo":"^"},"¶":{"ann":"§","bo":"§"}}"#,
            r#"{"¶":{"2026-01-01T00:00:00.000":"§","P-17":"§"}}"#,
            "{'¶': {0: '§', 1: '§'}}",
            r#"{"0":{"¶":"§","n":"^"}}"#,
            r#"{"columns":["n","¶"],"index":[0],"data":[["^","§"]]}"#,
            r#"{"name":"¶","index":[0,1],"data":["§","§"]}"#,
            r#"{"schema":{"fields":[{"name":"n"},{"name":"¶"}]},"data":[{"n":"^","¶":"§"}]}"#,
            r#"{"¶":{"S":"§"},"a":{"¶":{"SS":["§"]}},"b":{"¶":{"L":[{"S":"§"}]}}}"#,
            r#"{"¶":{"value":"§","request":"^"}}"#,
            r#"{"¶":{"old":"§","new":{"stringValue":"§"},"by":"^"}}"#,
            r#"{"field":"¶","from":"§","to":"§"}"#,
            r#"{"¶":{"$in":["§"],"$ref":"^"}}"#,
            r#"{"¶":{"String":"§","Valid":true}}"#,
            "¶:\n  before: §\n  after: §\n  ticket: ^",
            "<¶><old>§</old><new>§</new></¶>",
            "a:\n  ¶: &p §\nb:\n  ¶: !!str &q \"§\"\nc:\n  ¶: *p",
            r#"{"¶":["§","§"],"a":{"¶":[null,"§"]},"b":{"¶":[{"value":"§"}]}}"#,
            "{ ¶: {old: '§', new: '§'} }",
            "¶: !!str |\n  §",
            "¶: &all\n  - &one §",
            "- name: ¶\n  value: &v §",
        ],
        &[SSN, PASSWORD],
    );
}

#[test]
fn credentials_in_the_files_of_tools_are_found() {
    assert_exact(
        &[
            "DB_PASSWORD: ${DB_PASSWORD:-§}",
            "DB_PASSWORD=\"${OTHER:-§}\"",
            "run ${DB_PASSWORD:=§} ${DB_PASSWORD:?^} ${HOST:-^}",
            "password: ${A:-${B-§}}",
            "spring.datasource.password=${db.password:§}",
            "url: postgres://ann:${DB_PASSWORD:-§}@db/a",
            "//r.test/:_authToken=§\n//r.test/:_password=§",
            "machine a.test login ann password §\nmachine b.test\n  password §\n  login bo",
            "db.test:5432:app:ann:§\n*:*:*:bo:§",
        ],
        &[PASSWORD],
    );
    assert_exact(
        &[
            r#"{"auths":{"r.test":{"auth": "§"}},"auth":"^"}"#,
            "_auth=§\n//r.test/:_auth = \"§\"",
            "auth: §",
            "npmAuthIdent: §",
        ],
        &[("", "YW5uOlpxN3ZMcDJYd1I5dA==", "c29tZSBvdGhlciB0ZXh0")],
    );
    assert_eq!(all_detectors().find_in_field("auth", "YW5uOlpxN3ZMcDJYd1I5dA==").len(), 1);
    assert_clean(
        &all_detectors(),
        &[
            "DB_PASSWORD=${DB_PASSWORD:-changeme}\nA=${DB_PASSWORD:-$OTHER}\nB=${API_TOKEN:0:12345}",
            "password: !Ref DbSecret2\npassword: !secret db_main1\npassword: &'a Utf8String\npassword: &mut utf8buffer",
            "arn:aws:iam:*:*:role:admin12345\nsrc/a.rs:5432:12:error:E0308abc\n2001:db8:5432:1:2:3a4b:5c6d",
            r#"{"user":{"type":"string","format":"hostname"},"password":{"type":"string","format":"base64url"}}"#,
        ],
    );
}

#[test]
fn nested_base64_is_found_or_reported() {
    let (set, encoder) = (all_detectors(), Base64::of("dGV4dA==").unwrap());
    let mut text = format!("ghp_{}", Generator(1).text(36));
    for level in 1..=10 {
        text = encoder.encode(&text);
        let found = set.search("", &[], &text);
        assert_eq!(
            (found.matches.len() == 1, found.not_checked.is_some()),
            (level <= 8, level > 8),
            "{level}"
        );
    }
}

#[test]
fn the_shortest_tail_of_a_private_key_is_found() {
    let footer = "-----END PRIVATE KEY-----";
    for tail in ["Qw==", "x7Kq", "u8Jd0sLq2Zx9Vb4="] {
        let text = format!("{tail}\n{footer}");
        assert_eq!(crate::found(&all_detectors(), &text), [format!("private_key {text}")]);
    }
    assert_clean(
        &all_detectors(),
        &[&format!("It ends with\n{footer}"), &format!("...\n{footer}"), &format!("data\n{footer}")],
    );
}
