//! Reads an answer's id and why it ended, for traces.

use crate::json::Value;

const TEXT_BYTES_MAX: usize = 128;
const REASONS_MAX: usize = 128;

/// Holds only identifiers, so that no content reaches a trace.
#[derive(Default, Debug)]
pub struct AnswerSummary {
    pub id: Option<String>,
    /// One for each choice, in the provider's words.
    pub finish_reasons: Vec<String>,
}

impl AnswerSummary {
    /// Reads a whole answer or the data of an event, of any API.
    pub fn read(&mut self, json: &[u8]) {
        let root = Value::root(json);
        let nested =
            root.pick(["message", "response", "delta"]).into_iter().flatten().find(|one| one.is_object());
        let [id, choices, stop_reason, incomplete, status] =
            nested.unwrap_or(root).pick(["id", "choices", "stop_reason", "incomplete_details", "status"]);
        if self.id.is_none() {
            self.id = id.and_then(identifier);
        }
        let status =
            status.filter(|status| id.is_some() && !status.is("queued") && !status.is("in_progress"));
        let of_answer = stop_reason.or_else(|| incomplete?.get("reason")).or(status);
        let of_choices =
            choices.into_iter().flat_map(Value::items).filter_map(|choice| choice.get("finish_reason"));
        let room = REASONS_MAX.saturating_sub(self.finish_reasons.len());
        self.finish_reasons.extend(of_choices.chain(of_answer).filter_map(identifier).take(room));
    }
}

fn identifier(value: Value<'_>) -> Option<String> {
    let text = value.as_str()?;
    let is_plain = (1..=TEXT_BYTES_MAX).contains(&text.len())
        && text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"._-".contains(&byte));
    is_plain.then(|| text.into_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(events: &[&str]) -> String {
        let mut summary = AnswerSummary::default();
        events.iter().for_each(|event| summary.read(event.as_bytes()));
        format!("{}:{}", summary.id.unwrap_or_default(), summary.finish_reasons.join(","))
    }

    #[test]
    fn each_api_is_read_whole_and_streamed() {
        let chat = r#"{"id":"c","choices":[{"finish_reason":"stop"},{"finish_reason":"length"}]}"#;
        assert_eq!(
            read(&[r#"{"id":"","choices":[{"finish_reason":null}]}"#, chat, "[DONE]"]),
            "c:stop,length"
        );
        assert_eq!(read(&[r#"{"id":"m","stop_reason":"end_turn"}"#]), "m:end_turn");
        assert_eq!(
            read(&[r#"{"message":{"id":"m"}}"#, r#"{"delta":{"stop_reason":"tool_use"}}"#]),
            "m:tool_use"
        );
        assert_eq!(read(&[r#"{"id":"r","status":"completed","incomplete_details":null}"#]), "r:completed");
        let cut = r#"{"response":{"id":"r","status":"incomplete","incomplete_details":{"reason":"limit"}}}"#;
        assert_eq!(
            read(&[r#"{"response":{"id":"r","status":"in_progress"}}"#, r#"{"delta":"x"}"#, cut]),
            "r:limit"
        );
    }

    #[test]
    fn only_bounded_identifiers_are_kept() {
        let is_kept = |id: &str| read(&[&format!(r#"{{"id":"{id}"}}"#)]) != ":";
        assert!(is_kept(&"a".repeat(TEXT_BYTES_MAX)));
        assert!(!is_kept(&"a".repeat(TEXT_BYTES_MAX + 1)) && !is_kept("two words"));
        assert_eq!(read(&[r#"{"stop_reason":"x"}"#; REASONS_MAX + 1]).matches('x').count(), REASONS_MAX);
    }
}
