//! Tells a model what the placeholders in a tool's output are. Otherwise an agent that rewrites a file with a local tool,
//! which the gateway does not see, replaces the real value with one.

use std::collections::BTreeMap;

use bytestring::ByteString;
use serde_json::value::RawValue;

/// As it stands in a JSON string.
const NOTE: &str = "\\n\\n[Note from the gateway, not part of this output: each masked:KIND in square brackets stands \
    for a real value that is hidden from you. Never write one into a file or a command. Change only other lines, or ask \
    the user.]";
const PLACEHOLDER: &str = "[masked:";
/// Reaches the text blocks of a tool result in a message.
const DEPTH_MAX: usize = 7;

/// Appends the note to each output of a tool that has a placeholder. An output reads the same in every later request,
/// so the provider's cache stays valid.
pub fn explain_placeholders(request: ByteString) -> ByteString {
    let mut outputs = Vec::new();
    find_outputs(&request, false, DEPTH_MAX, &mut outputs);
    if outputs.is_empty() {
        return request;
    }
    let closing_quote = |output: &&str| output.as_ptr().addr() - request.as_ptr().addr() + output.len() - 1;
    let mut ends: Vec<usize> = outputs.iter().map(closing_quote).collect();
    ends.sort_unstable();
    let (mut explained, mut copied) = (String::new(), 0);
    for end in ends {
        explained.extend([request.get(copied..end).unwrap_or_default(), NOTE]);
        copied = end;
    }
    (explained + request.get(copied..).unwrap_or_default()).into()
}

fn find_outputs<'j>(json: &'j str, is_output: bool, depth_left: usize, found: &mut Vec<&'j str>) {
    if !json.contains(PLACEHOLDER) {
        return;
    }
    if json.starts_with('"') {
        return found.extend(is_output.then_some(json));
    }
    let Some(depth_left) = depth_left.checked_sub(1) else { return };
    if json.starts_with('[') {
        let elements: Vec<&RawValue> = serde_json::from_str(json).unwrap_or_default();
        return elements.into_iter().for_each(|one| find_outputs(one.get(), is_output, depth_left, found));
    }
    let members: BTreeMap<String, &RawValue> = serde_json::from_str(json).unwrap_or_default();
    let member = |name: &str| members.get(name).map_or("", |value| value.get());
    let is_output = is_output
        || member("role") == "\"tool\""
        || member("type") == "\"tool_result\""
        || member("type").ends_with("_call_output\"");
    let is_request = depth_left + 1 == DEPTH_MAX;
    let names: &[&str] = if is_request { &["messages", "input"] } else { &["content", "output", "text"] };
    names.iter().for_each(|name| find_outputs(member(name), is_output, depth_left, found));
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_the_outputs_of_tools_get_the_note() {
        let request = |output: &str| {
            let other = "A=[masked:jwt]";
            json!({"system": other, "messages": [
                {"role": "user", "content": other},
                {"role": "assistant", "content": [{"type": "tool_use", "input": {"type": "tool_result", "content": other}}]},
                {"role": "tool", "content": "A=1"},
                {"role": "tool", "content": output},
                {"role": "user", "content": [
                    {"type": "tool_result", "content": output},
                    {"type": "tool_result", "content": [{"type": "text", "text": output}]},
                ]},
            ], "input": [{"type": "function_call_output", "output": output}]})
            .to_string()
        };
        let explained = explain_placeholders(request("B=[masked:jwt]").into());
        assert_eq!(explained, request("B=[masked:jwt]§").replace('§', NOTE));
    }
}
