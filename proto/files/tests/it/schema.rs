//! The JSON Schema for editors.

use serde_json::Value;

#[test]
fn schema_describes_every_group_and_field() {
    let schema: Value = serde_json::from_str(&only1mcp_files::schema()).unwrap();
    for group in only1mcp_files::groups() {
        assert!(schema["properties"][group]["items"]["$ref"].is_string(), "{group}");
    }
    let role = &schema["$defs"]["Role"]["properties"];
    assert!(role["inherits_from"]["items"].is_object() && role["created_at"].is_null(), "{role}");
    assert_eq!(schema["$defs"]["Restriction"], Value::Null);
    let tools = schema["$defs"]["ToolRestriction"]["properties"]["tools"]["description"].as_str();
    assert!(tools.is_some_and(|text| text.len() > 10), "descriptions come from the messages: {tools:?}");
}
