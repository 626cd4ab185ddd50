//! Random results: a masked field never survives, however it is wrapped, escaped or repeated.

use std::sync::Arc;

use only1mcp_content::pointer::Json;
use only1mcp_domain::ids::{RecordId, TenantId};
use only1mcp_domain::model::{Glob, Mask};
use only1mcp_mcp_protocol::Method;
use only1mcp_test_support::fuzz::{JSON_WORDS, Rng, fuzz};
use serde_json::Value;
use serde_json::value::RawValue;

use super::parts::AnswerParts;
use super::plan::Plan;

const SECRET: &str = "HIDDEN";
const RESULTS: [(Method, &str); 6] = [
    (Method::CallTool, r#"{"content":[{"type":"text","text":TEXT}]}"#),
    (Method::CallTool, r#"{"structuredContent":JSON,"content":[{"type":"text","text":TEXT}],"_meta":JSON}"#),
    (Method::CallTool, r#"{"structuredContent":{"result":TEXT},"content":[{"type":"image","data":TEXT}]}"#),
    (
        Method::CallTool,
        r#"{"structuredContent":{"copy":JSON},"content":[{"type":"resource","resource":{"text":TEXT}}]}"#,
    ),
    (Method::ReadResource, r#"{"contents":[{"uri":"a:b","text":TEXT},{"blob":TEXT}]}"#),
    (Method::GetPrompt, r#"{"messages":[{"role":"user","content":{"type":"text","text":TEXT}}]}"#),
];

/// Returns a document, and the pointer of the secret in it.
fn document(rng: &mut Rng) -> (String, String) {
    let (mut json, mut pointer) = (format!("\"{SECRET}\""), String::new());
    for _ in 0..=rng.below(3) {
        let other = rng.json(2, &["pay", "result"], &[]);
        if rng.percent(25) {
            json = Value::from(json).to_string();
        }
        let (step, wrapped) = match rng.below(5) {
            0 => ("pay", format!(r#"{{"x":{other}, "p\u0061y" : {json}}}"#)),
            1 => ("pay", format!(r#"[{{"pay":{json}}},{other}]"#)),
            2 => ("a~1b", format!(r#"{{"a\/b":{json}}}"#)),
            3 => ("*", format!(r#"{{"x":{json},"y":{other}}}"#)),
            _ => (rng.pick(&["1", "*"]), format!("[{other},{json}]")),
        };
        (json, pointer) = (wrapped, format!("/{step}{pointer}"));
    }
    (json, pointer)
}

fn plan(rng: &mut Rng, pointer: &str) -> Plan {
    let mut pointers = [vec![pointer.to_owned()], rng.some(&["/0".to_owned(), "/*/a".to_owned()], 1)];
    rng.shuffle(&mut pointers);
    let [remove, mask] = pointers;
    Plan::of(&[Arc::new(Mask {
        tenant: TenantId::system(),
        id: RecordId::new("m").unwrap(),
        tools: Glob::new("*").unwrap(),
        roles: Vec::new(),
        except_roles: Vec::new(),
        remove,
        mask,
        rows: Vec::new(),
        rows_max: rng.pick(&[0, 0, 1, 2]),
        bytes_max: 0,
        check_schema: false,
        description: String::new(),
    })])
}

#[test]
fn fuzz_parser_masks_hide_their_field_and_leave_valid_json() {
    let value = |text: &str| serde_json::from_str::<Value>(text).ok();
    fuzz(600, |rng| {
        let ((json, pointer), (method, form)) = (document(rng), rng.pick(&RESULTS));
        let intact = form.replace("JSON", &json).replace("TEXT", &Value::from(json).to_string());
        let text = rng.varied(&intact, JSON_WORDS);
        let Some(tree) = Json::parse(&text) else { return assert_ne!(text, intact) };
        assert_eq!(value(&tree.to_text()), value(&text), "{text}");
        let plan = plan(rng, &pointer);
        let masked = AnswerParts::new(&plan).result(method, tree).to_text();
        assert!(serde_json::from_str::<&RawValue>(&masked).is_ok(), "{text}\n{masked}");
        assert!(masked.len() <= 1_000 + 40 * text.len(), "{text}");
        assert!(text != intact || !masked.contains(SECRET), "{pointer}\n{text}\n{masked}");
    });
}
