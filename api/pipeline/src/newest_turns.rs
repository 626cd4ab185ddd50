//! Shortens a model request for its recording. An agent repeats its conversation in each request, so the newest turns
//! are what earlier recordings lack. They are often in the middle of the text, before the tools.

use serde_json::value::RawValue;

use crate::excerpt::{fields, shorten};

/// The fields that hold the conversation, as JSON texts.
const CONVERSATION: [&str; 2] = [r#""messages""#, r#""input""#];
/// The room for the mark of one gap, with its punctuation.
const MARK_BYTES: usize = 96;

/// Returns JSON of at most `bytes_max`, in which the conversation gets at least three quarters of the room if it needs
/// them. `None` if the request fits, or if not even its fields can be listed.
pub(crate) fn newest_turns(request: &str, bytes_max: usize) -> Option<String> {
    if request.len() <= bytes_max {
        return None;
    }
    let fields = fields(request)?;
    let names_bytes: usize = fields.iter().map(|(name, _)| name.len() + 2).sum();
    let mut room = bytes_max.checked_sub(names_bytes + 2)?;
    let (turns, mut others): (Vec<_>, Vec<_>) =
        fields.iter().partition(|(name, _)| CONVERSATION.contains(&name.as_str()));
    let turns_bytes: usize = turns.iter().map(|(_, value)| value.len()).sum();
    let mut others_room = room.saturating_sub(turns_bytes).max(room / 4);
    others.sort_by_key(|(_, value)| value.len());
    let mut members = Vec::new();
    for (done, (name, value)) in others.iter().enumerate() {
        let shown = both_ends(value, (others_room / (others.len() - done)).max(MARK_BYTES));
        (room, others_room) = (room.checked_sub(shown.len())?, others_room.saturating_sub(shown.len()));
        members.push(format!("{name}:{shown}"));
    }
    for (name, value) in &turns {
        let share = room / turns.len();
        members
            .push(format!("{name}:{}", last_items(value, share).unwrap_or_else(|| both_ends(value, share))));
    }
    Some(format!("{{{}}}", members.join(","))).filter(|shown| shown.len() <= bytes_max)
}

/// Keeps the last items of a list whole, and both ends of the one before them. `None` if it is no list, or fits.
fn last_items(json: &str, bytes_max: usize) -> Option<String> {
    if json.len() <= bytes_max {
        return None;
    }
    let mut items: Vec<&RawValue> = serde_json::from_str(json).ok()?;
    let (mut room, mut shown) = (bytes_max.checked_sub(MARK_BYTES)?, Vec::new());
    while let Some(item) = items.pop_if(|_| room > MARK_BYTES) {
        let kept = both_ends(item.get(), room - 1);
        room = if kept == item.get() { room - kept.len() - 1 } else { 0 };
        shown.push(kept);
    }
    if !items.is_empty() {
        let bytes: usize = items.iter().map(|item| item.get().len()).sum();
        shown.push(format!(r#"{{"items_not_shown":{},"bytes_not_shown":{bytes}}}"#, items.len()));
    }
    shown.reverse();
    Some(format!("[{}]", shown.join(",")))
}

/// The result fits `bytes_max` if that is at least [`MARK_BYTES`].
fn both_ends(json: &str, bytes_max: usize) -> String {
    if json.len() <= bytes_max {
        return json.to_owned();
    }
    let room = bytes_max.saturating_sub(MARK_BYTES);
    // Quoting usually adds little, and at most doubles the text.
    let shown = shorten(json, room - room / 8, &mut 0);
    if shown.len() <= bytes_max { shown } else { shorten(json, room / 2, &mut 0) }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn recorded(request: &Value, bytes_max: usize) -> Value {
        let text = newest_turns(&request.to_string(), bytes_max).unwrap();
        assert!(text.len() <= bytes_max);
        serde_json::from_str(&text).unwrap()
    }

    #[test]
    fn the_newest_turns_stay_whole_between_long_fields() {
        for field in ["messages", "input"] {
            let turns: Vec<_> =
                (0..100).map(|turn| json!({"turn": turn, "text": "x".repeat(1_000)})).collect();
            let long = "y".repeat(50_000);
            let shown = recorded(
                &json!({"instructions": long, field: turns, "model": "m", "tools": [long]}),
                64 << 10,
            );
            let kept = shown[field].as_array().unwrap();
            assert_eq!(kept[kept.len() - 45..], turns[55..]);
            assert_eq!(kept[0]["items_not_shown"], turns.len() - (kept.len() - 1));
            assert_eq!(shown["model"], "m");
            assert!(shown["tools"]["bytes_not_shown"].is_u64());
        }
    }

    #[test]
    fn a_turn_above_the_limit_keeps_both_ends() {
        let turn = format!("first{}last", "€".repeat(9_000));
        for (input, pointer) in [(json!(["old", turn]), "/input/1"), (json!(turn), "/input")] {
            let shown = recorded(&json!({"input": input}), 1_000);
            let [start, end] =
                ["start", "end"].map(|part| shown.pointer(pointer).unwrap()[part].as_str().unwrap());
            assert!(start.starts_with("\"first") && end.ends_with("last\""));
        }
    }

    #[test]
    fn every_limit_is_kept_whatever_quoting_adds() {
        let quotes = "\"".repeat(300);
        let request = json!({"a": quotes, "messages": [quotes, "b", quotes], "z": quotes});
        let text = request.to_string();
        (500..text.len()).for_each(|bytes_max| drop(recorded(&request, bytes_max)));
        assert!((0..500).all(|max| newest_turns(&text, max).is_none_or(|shown| shown.len() <= max)));
        assert_eq!(newest_turns(&text, text.len()), None);
    }
}
