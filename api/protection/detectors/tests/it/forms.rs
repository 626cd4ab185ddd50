//! Values in the forms in which tools return them, alone and inside each other. All values are invented.

use only1mcp_content::Base64;
use only1mcp_detectors::mask;
use only1mcp_domain_test_support::secrets::Generator;
use serde_json::json;

use crate::{all_detectors, assert_clean, found};

const SSN: &str = "512-44-7093";
const MASK: &str = "[masked:us_ssn]";

/// `@` stands for the number, `~` for it where masking adds quotes, and `^` for a like number with another label.
const FORMS: &[&str] = &[
    "id,name,ssn,order\n1,\"Lee, \"\"Ann\"\"\",@,^\n2,\"two\nlines\",\"@\",^\n3,Bo,@",
    "\u{feff}\"SSN\";\"Order\"\r\n\"@\";\"^\"\r\n",
    "id\tssn\torder\n1\t@\t^\n2\t@\t^",
    "name,ssn\nAnn,@\n\nname,order\nAnn,^",
    "ssn\n@\n@",
    "field,value\norder,^\nssn,@",
    "| Order | **SSN** |\n|---|:-:|\n| ^ | `@` |\n| ^ | @ |",
    " id | ssn | order\n----+-----+---\n  1 | @ | ^\n  2 | @ | ^\n(2 rows)",
    "+-----+\n| ssn |\n+-----+\n| @ |\n+-----+",
    "┌───┬───┐\n│ ssn │ order │\n├───┼───┤\n│ @ │ ^ │\n└───┴───┘",
    "NAME     SSN          ORDER\nAnn Lee  @  ^\n         @  ^",
    "-[ RECORD 1 ]---\nssn   | @\norder | ^",
    "INSERT INTO `t` (`name`, `ssn`, o) VALUES ('O''Neil, A', '@', '^'),\n(now(), '@', '^');",
    "CREATE TABLE t (n DECIMAL(9,2), ssn TEXT, o TEXT);\nINSERT INTO \"t\" VALUES(1,'@','^');",
    "COPY public.t (name, ssn, o) FROM stdin;\nAnn\t@\t^\n\\.",
    r#"{"rows": [["^", "@"]], "columns": [{"name": "order"}, {"name": "ssn"}]}"#,
    r#"[["ssn", "order"], ["@", "^"]]"#,
    r#"{"ssn": ["@", "@"], "order": ["^"]}"#,
    r#"[{'name': 'ssn', 'n': None, 'value': '@'}, {'name': "it's", 'value': '^'}]"#,
    r"[{'file': b'order,ssn\n^,@\n'}]",
    r#"[{"value": "@", "type": {"coding": [{"code": "SS"}]}}, {"value": "^", "type": {"text": "Order"}}]"#,
    "    \"system\": \"http://hl7.org/fhir/sid/us-ssn\",\n    \"value\": \"@\"\n  },\n  {\n    \"value\": \"^\"",
    r#"<identifier><type><coding><code value="SS"/></coding></type><value value="@"/></identifier><id value="^"/>"#,
    r#"<id extension="@" root="2.16.840.1.113883.4.1"/><id extension="^" root="2.16.840.1.113883.4.10"/>"#,
    "<e><h:ssn kind='x'>\n  <![CDATA[@]]>\n</h:ssn><f name=\"ssn\">@</f><f name=\"order\">^</f></e>",
    "<table><thead><tr><th><b>SSN</b><th>Order</thead><tr class=a><td><i>@</i></td><td>^</td></tr></table>",
    "<dl><dt>SSN</dt><dd>@</dd><dt>Order</dt><dd>^</dd></dl>",
    "<body>{&quot;name&quot;: &quot;ssn&quot;, &quot;value&quot;: &quot;@&quot;}</body>",
    "env:\n- value: ~ # note\n  name: SSN\n- name: ORDER\n  value: ^",
    "ssn:\n- ~\n- '@'\norder:\n- ^",
    "a: {name: ssn, value: ~}\nssn: [~, ~]",
    "ssn: >-\n  @\nfile: |\n  order,ssn\n  ^,@\nnote: |\n  ssn: @",
    "MSH|x\rPID|1||||Lee||||||||||||||@|^",
    "\u{1b}[1mssn\u{1b}[0m,order\n\u{1b}[31m@\u{1b}[m,^",
    "https://example.com/?q=%7B%22ssn%22%3A%22@%22%7D",
];

fn prefixed(text: &str, prefix: impl Fn(usize) -> String) -> String {
    text.split('\n').zip(9..).map(|(line, number)| format!("{}{line}\n", prefix(number))).collect()
}

fn diff(text: &str, signs: &str) -> String {
    let marks = "@".repeat(signs.len() + 1);
    format!("--- a/f\n+++ b/f\n{marks} -1,9 +1,9 {marks}\n{}", prefixed(text, |_| signs.into()))
}

fn base64(text: &str) -> String {
    Base64::of("dGV4dA==").unwrap().encode(text)
}

const CARRIERS: &[fn(&str) -> String] = &[
    str::to_owned,
    |text| diff(text, "-"),
    |text| diff(text, " +"),
    |text| prefixed(text, |number| format!("{number:6}\t")),
    |text| prefixed(text, |number| format!("{number:6}→")),
    |text| prefixed(text, |number| format!("{number}:")),
    |text| prefixed(text, |number| format!("data/a-b.txt:{number}:")),
    |text| prefixed(text, |_| "> ".into()),
    |text| json!({"body": json!([diff(text, "+")]).to_string()}).to_string(),
    |text| format!("data:\n  file: {}\n", base64(text)),
];

fn masked(text: &str) -> String {
    mask(text, &all_detectors().find(text))
}

#[test]
fn every_form_is_masked_exactly_in_every_carrier() {
    let mut wrong = Vec::new();
    for form in FORMS.iter().map(|form| form.replace('^', "610-22-8841")) {
        let expected = form.replace('~', "\"@\"").replace('@', MASK);
        for carry in CARRIERS {
            let result = masked(&carry(&form.replace(['@', '~'], SSN)));
            wrong.extend((result != carry(&expected)).then_some(result));
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}

#[test]
fn each_version_in_a_diff_has_its_own_columns_and_quotes() {
    let form =
        "@@ -1,3 +1,3 @@\n-ssn,order,note\n+order,ssn,note\n-~,610-22-8841,\"a\n+610-22-8841,~,\"b\n c\"\n";
    assert_eq!(masked(&form.replace('~', SSN)), form.replace('~', MASK));
}

#[test]
fn forms_are_found_in_the_middle_of_long_texts() {
    let (prose, objects) = ("Nothing to see here.\n\n".repeat(200), r#"{"a":"},{"},"#.repeat(400));
    for form in FORMS {
        let text = form.replace(['@', '~'], SSN).replace('^', "610-22-8841");
        for long in
            [format!("{prose}{text}\n\n{prose}"), format!("[{objects}{},{objects}1]", json!({"b": text}))]
        {
            assert_eq!(all_detectors().find(&long).len(), form.matches(['@', '~']).count(), "{form}");
        }
    }
}

#[test]
fn json_values_keep_their_labels_at_any_distance() {
    // The odd length puts each escape at every offset of a block.
    let (objects, cells) = (r#"{"name":"a\"]}\\","b":[{}]}, "#.repeat(70), r#""610-22-8841","#.repeat(70));
    let columns = format!(r#"[{objects}{{"name":"ssn"}},{objects}{{}}]"#);
    let row = format!(r#"[{cells}"@",{cells}1]"#);
    for form in [
        format!(r#"{{"columns":{columns},"rows":[{row}]}}"#),
        format!(r#"{{"rows":[{row}],"notes":[{objects}1],"columns":{columns}}}"#),
        format!(r#"{{"table":[{columns},{row}]}}"#),
        format!(r#"{{"name":"ssn","notes":[{objects}1],"value":"@"}}"#),
        format!(r#"{{"value":"@","notes":[{objects}1],"name":"ssn"}}"#),
        format!(r#"{{"ssn":[{objects}{{"value":"@"}},{objects}1]}}"#),
        format!(r#"{{"values":[{objects}{{"value":"@"}},{objects}1],"name":"ssn"}}"#),
    ] {
        for text in [format!("[{objects}{form},{objects}1]"), form] {
            assert_eq!(masked(&text.replace('@', SSN)), text.replace('@', MASK));
        }
    }
}

#[test]
fn values_are_found_at_every_offset() {
    let set = all_detectors();
    for value in ["4111 1111 1111 1111", "378282246310005", "NO9386011117947", &base64("my SSN: 512-44-7093")]
    {
        for (before, after) in (0..70).flat_map(|before| [(before, 0), (before, 70)]) {
            let text = format!("{}{value}{}", " ".repeat(before), " ".repeat(after));
            assert_eq!(set.find(&text).len(), 1, "{text:?}");
        }
    }
    for label in (0..12).map(|before| " ".repeat(before) + "CC") {
        assert_eq!(set.find_in_field(&label, "501800000009").len(), 1, "{label:?}");
    }
}

#[test]
fn a_key_on_prefixed_lines_leaves_the_lines_and_prefixes() {
    let key = Generator(1).private_key();
    let expected = vec!["[masked:private_key]"; key.lines().count()].join("\n");
    for carry in &CARRIERS[1..9] {
        assert_eq!(masked(&carry(&key)), carry(&expected));
    }
}

#[test]
fn typography_and_other_scripts_hide_nothing() {
    for (before, value) in [
        ("SSN:\u{a0}", "512\u{2011}44\u{2013}7093"),
        ("S\u{ad}SN: “", "512\u{202f}44\u{202f}70\u{200b}93"),
        ("社員ＳＳＮ：", "５１２－４４－７０９３"),
        ("SSN ", "٥١٢-٤٤-٧٠٩٣"),
        ("SSN:&nbsp;", "512&#45;44&#x2d;7093"),
    ] {
        assert_eq!(masked(&format!("{before}{value}です")), format!("{before}{MASK}です"));
    }
    for before in ["paid\u{2013}", "paid\u{200b}", "番号"] {
        assert_eq!(
            found(&all_detectors(), &format!("{before}4111111111111111")),
            ["payment_card 4111111111111111"]
        );
    }
    assert_eq!(all_detectors().find_in_field("ＳＳＮ", &base64(SSN)).len(), 1);
}

#[test]
fn the_signature_of_a_file_hides_no_key() {
    let key = format!("ghp_{}", Generator(2).text(36));
    for before in ["/9j/files/".to_owned(), format!("iVBORw0KGgoAAAAA{}\n", "q83v+/8A".repeat(6))] {
        let text = format!("{before}{key}");
        assert!(!only1mcp_content::is_binary(&text));
        assert_eq!(masked(&text), format!("{before}[masked:vendor_key.github]"));
    }
}

#[test]
fn base64_without_padding_keeps_its_alphabet() {
    let encode = |value: &str| base64(&format!("Is it? SSN: {value} ok")).replace('=', "");
    assert!(encode(SSN).contains('/') && !encode(SSN).len().is_multiple_of(4));
    assert_eq!(masked(&encode(SSN)), encode(MASK));
}

#[test]
fn source_code_and_images_raise_no_alarm() {
    assert_clean(
        &all_detectors(),
        &[
            "use a::{\n    password, user,\n    sha256_digest, utf8_name,\n};",
            "if password:\n    check_v2(user)\n",
            "Field {\n  name: \"password\",\n  value: input_v2,\n}",
            "INSERT INTO users (name, password) VALUES ($1, crypt_v2($2));",
            &format!("![](data:image/png;base64,iVBORw0KGgoA{}/4111111111111111/AA)", "q83v+/8A".repeat(9)),
        ],
    );
}
