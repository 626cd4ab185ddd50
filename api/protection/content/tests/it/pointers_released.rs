//! Compares the engine with small models of what pointers selected in release 0.28.

use only1mcp_content::pointer::{
    Cursor, Json, Pointer, Reported, reported, scalars_in_answer, scalars_in_arguments,
};
use proptest::prelude::*;
use proptest::sample::{Index, select};
use serde_json::{Value, json};

const NAMES: &[&str] = &["a", "A", "a/b", "~", "0", "01", "*", "", "result", "content", "text"];

fn document() -> impl Strategy<Value = Value> {
    let leaf = prop_oneof![(0..999u64).prop_map(Value::from), "[a-z'\"(\\[{]{1,4}".prop_map(Value::from)];
    let object = |inner| prop::collection::vec((select(NAMES), inner), 1..4).prop_map(Value::from_iter);
    let value = leaf.prop_recursive(3, 24, 3, move |inner| {
        prop_oneof![
            object(inner.clone()),
            prop::collection::vec(inner.clone(), 0..3).prop_map(Value::from),
            inner.prop_map(|value| Value::from(value.to_string())),
        ]
    });
    object(value.boxed())
}

fn children(value: &Value) -> Vec<(String, Value)> {
    match value {
        Value::Object(members) => members.clone().into_iter().collect(),
        Value::Array(all) => all.iter().enumerate().map(|(at, one)| (at.to_string(), one.clone())).collect(),
        _ => Vec::new(),
    }
}

fn decoded(value: &Value) -> Value {
    let inner = value.as_str().filter(|text| text.starts_with(['{', '[', '"']));
    inner
        .and_then(|text| serde_json::from_str(text).ok())
        .map_or_else(|| value.clone(), |inner| decoded(&inner))
}

/// Returns the steps to some leaf. A few are `*` or left out.
fn steps_into(value: &Value, choices: &[(Index, u8)]) -> Vec<String> {
    let all = children(&decoded(value));
    let Some(((index, change), rest)) = choices.split_first().filter(|_| !all.is_empty()) else {
        return Vec::new();
    };
    let (name, child) = index.get(&all);
    let step = (*change > 0).then(|| if *change == 1 { "*".to_owned() } else { name.clone() });
    step.into_iter().chain(steps_into(child, rest)).collect()
}

fn written(steps: &[String]) -> String {
    steps.iter().map(|step| format!("/{}", step.replace('~', "~0").replace('/', "~1"))).collect()
}

fn of_declaration(value: &Value, steps: &[String]) -> Vec<Value> {
    let Some((step, rest)) = steps.split_first() else {
        return value.as_array().cloned().unwrap_or_else(|| vec![value.clone()]);
    };
    let is_index = |name: &str| value.is_array() && step.parse::<usize>() == name.parse();
    let named =
        |(name, _): &(String, Value)| step == "*" || name.eq_ignore_ascii_case(step) || is_index(name);
    children(value).into_iter().filter(named).flat_map(|(_, child)| of_declaration(&child, rest)).collect()
}

fn of_mask(value: &Value, steps: &[String]) -> Vec<Value> {
    let Some((step, rest)) = steps.split_first() else { return vec![value.clone()] };
    let value = decoded(value);
    let follow = |(name, child): (String, Value)| match (value.is_array(), step.parse::<usize>()) {
        _ if step == "*" || *step == name => of_mask(&child, rest),
        (true, Ok(index)) if name == index.to_string() => of_mask(&child, rest),
        (true, Err(_)) => of_mask(&child, steps),
        _ => Vec::new(),
    };
    children(&value).into_iter().flat_map(follow).collect()
}

fn of_cursor(value: &Value, cursor: Cursor<'_>) -> Vec<Value> {
    if cursor.is_at_end() {
        return vec![value.clone()];
    }
    let value = decoded(value);
    let follow = |(at, (name, child)): (usize, (String, Value))| {
        Some(of_cursor(
            &child,
            if value.is_array() { cursor.to_element(at)? } else { cursor.to_member(&name)? },
        ))
    };
    children(&value).into_iter().enumerate().filter_map(follow).flatten().collect()
}

fn choices() -> impl Strategy<Value = Vec<(Index, u8)>> {
    prop::collection::vec((any::<Index>(), 0..8u8), 6)
}

proptest! {
    #[test]
    fn masks_select_what_they_selected(document in document(), choices in choices()) {
        let steps = steps_into(&document, &choices);
        prop_assert_eq!(of_cursor(&document, Pointer::new(&written(&steps)).cursor()), of_mask(&document, &steps));
        prop_assert_eq!(Json::parse(&format!("{document:#}")).unwrap().to_text(), document.to_string());
    }

    #[test]
    fn declarations_select_what_they_or_masks_selected(document in document(), choices in choices()) {
        let steps = steps_into(&document, &choices);
        let (pointer, text) = (written(&steps), format!("{document:#}"));
        let results = [
            json!({"structuredContent": document}),
            json!({"StructuredContent": {"ok": true, "Result": document}}),
            json!({"content": [{"text": format!(" {text} and prose")}]}),
            json!({"messages": [{"content": {"resource": {"text": text}}}]}),
        ];
        let found = results.map(|result| scalars_in_answer(&result.to_string(), &[&pointer]));
        let expected = [of_declaration(&document, &steps), of_mask(&document, &steps)].concat();
        for (found, _) in found.into_iter().chain([scalars_in_arguments(&text, &[&pointer])]) {
            for id in expected.iter().filter(|id| id.is_string() || id.is_number()) {
                prop_assert!(found.contains(&id.to_string()), "{} at {}", id, pointer);
            }
        }
    }

    #[test]
    fn meterings_read_what_they_read(mut result in document(), other in document(), choices in choices()) {
        result["structuredContent"] = other;
        result["contents"] = json!([{"text": result.to_string()}]);
        let pointer = written(&steps_into(&result, &choices));
        let expected = match result.pointer(&pointer) {
            Some(Value::Number(number)) => Reported::Count(number.as_u64().unwrap()),
            Some(Value::String(text)) => Reported::Text(text.clone()),
            Some(_) => Reported::Unknown,
            None => return Ok(()),
        };
        prop_assert_eq!(reported(&result.to_string(), &[&pointer]), [expected]);
    }
}
