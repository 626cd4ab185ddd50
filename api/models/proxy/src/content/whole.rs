//! The format of answers and errors that are not streamed.

use std::sync::Arc;

use bytes::Bytes;
use bytestring::ByteString;
use only1mcp_domain::activity::CallOutcome;
use only1mcp_domain::model::Mask;
use only1mcp_pipeline::{Answer, AnswerFormat, Generated, Masked, Work, estimate_tokens};
use serde::Deserialize;
use serde_json::Value;

use super::ContentError;
use super::deltas::is_text_member;
use super::masks::check_answer;

/// Reads a provider's response body. It parses nothing unless a check needs that.
pub struct WholeFormat;

/// A response body as it was received.
pub struct WholeMessage {
    pub body: Bytes,
    pub is_error: bool,
}

/// A response body that is text.
pub struct WholeAnswer {
    body: ByteString,
    is_error: bool,
}

/// Keeps the original's share of the node's memory until the client has read the copy.
struct MaskedBody {
    json: Box<str>,
    _original: ByteString,
}

impl AsRef<[u8]> for MaskedBody {
    fn as_ref(&self) -> &[u8] {
        self.json.as_bytes()
    }
}

impl WholeAnswer {
    pub fn into_bytes(self) -> Bytes {
        self.body.into_bytes()
    }
}

impl AnswerFormat for WholeFormat {
    type Message = WholeMessage;
    type Answer = WholeAnswer;
    type Error = ContentError;

    fn read(&self, WholeMessage { body, is_error }: WholeMessage) -> Result<WholeAnswer, ContentError> {
        let body = match ByteString::try_from(body.clone()) {
            Ok(text) => text,
            // A proxy's error page can have any encoding, and the client needs its status.
            Err(_) if is_error => String::from_utf8_lossy(&body).into_owned().into(),
            Err(_) => return Err(ContentError::not_checked("it is not UTF-8")),
        };
        Ok(WholeAnswer { body, is_error })
    }

    async fn mask(&self, masks: &[Arc<Mask>], answer: &WholeAnswer) -> Masked<WholeAnswer, ContentError> {
        let answer = check_answer(masks, answer.body.len() as u64).map(|()| None);
        Masked { answer, taken_out: Vec::new(), not_checked: None }
    }
}

impl Answer for WholeAnswer {
    fn outcome(&self) -> CallOutcome {
        if self.is_error { CallOutcome::UpstreamError } else { CallOutcome::Success }
    }

    fn is_deferred(&self) -> bool {
        false
    }

    fn work(&self) -> Work {
        if self.is_error { Work::Rejected } else { Work::Ran }
    }

    fn error_data(&self) -> Option<String> {
        None
    }

    fn body(&self) -> &str {
        &self.body
    }

    fn tokens(&self) -> u64 {
        estimate_tokens(&self.body)
    }

    fn with_body(&self, json: String) -> Option<Self> {
        let body = Bytes::from_owner(MaskedBody { json: json.into(), _original: self.body.clone() });
        Some(Self { body: body.try_into().ok()?, is_error: self.is_error })
    }

    fn extensions(&self) -> Option<String> {
        None
    }

    fn with_extensions(&self, _: String) -> Option<Self> {
        None
    }
}

/// Where chat completions, responses and messages have their output.
#[derive(Default, Deserialize)]
#[serde(default)]
struct Output {
    choices: Value,
    output: Value,
    content: Value,
}

impl Generated for WholeAnswer {
    fn texts(&self) -> Vec<String> {
        let Output { choices, output, content } = serde_json::from_str(&self.body).unwrap_or_default();
        let mut texts = Vec::new();
        collect_texts("", Value::Array(vec![choices, output, content]), &mut texts);
        texts
    }
}

fn collect_texts(name: &str, value: Value, texts: &mut Vec<String>) {
    match value {
        Value::String(text) if is_text_member(name) && !text.is_empty() => texts.push(text),
        Value::Object(_) if name == "input" => texts.push(value.to_string()),
        Value::Object(members) => {
            members.into_iter().for_each(|(name, value)| collect_texts(&name, value, texts))
        }
        Value::Array(all) => all.into_iter().for_each(|value| collect_texts(name, value, texts)),
        _ => {}
    }
}
