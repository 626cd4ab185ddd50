//! What the demo model answers. A word is a token.

use serde_json::Value;
use sha2::{Digest as _, Sha256};

/// The id of the demo model.
pub const MODEL_ID: &str = "demo-model";
/// The longest input that it accepts.
pub const MODEL_CONTEXT_TOKENS: u64 = 200_000;
/// The longest answer that it gives.
pub const MODEL_OUTPUT_TOKENS: u64 = 4_096;

const LABEL: &str = "This is the Only1MCP demo model, not a language model. You wrote:";

/// An answer, before it takes the form of an API.
pub struct Reply {
    /// Equal for equal requests.
    pub id: String,
    pub input_tokens: u64,
    pub tokens: Vec<String>,
    pub reached_limit: bool,
}

impl Reply {
    pub fn to(request: &Value, output_limit: Option<u64>) -> Self {
        let last = match request.get("messages").or(request.get("input")) {
            Some(Value::Array(messages)) => {
                messages.iter().rfind(|message| message.get("role").is_some_and(|role| role == "user"))
            }
            text => text,
        };
        let mut answer = LABEL.split(' ').chain(last.into_iter().flat_map(words));
        let limit = output_limit.unwrap_or(MODEL_OUTPUT_TOKENS).min(MODEL_OUTPUT_TOKENS);
        let spaced =
            |(index, word): (u64, &str)| if index == 0 { word.to_owned() } else { format!(" {word}") };
        let tokens = (0..limit).zip(&mut answer).map(spaced).collect();
        let input =
            ["system", "instructions", "messages", "input"].into_iter().filter_map(|name| request.get(name));
        let hash = digest(request).into_iter().fold(0_u64, |hash, byte| (hash << 8) | u64::from(byte));
        Self {
            id: format!("demo{hash:016x}"),
            input_tokens: input.flat_map(words).count() as u64,
            tokens,
            reached_limit: answer.next().is_some(),
        }
    }

    pub fn output_tokens(&self) -> u64 {
        self.tokens.len() as u64
    }
}

/// A unit vector that depends only on the input, and has no meaning.
pub fn embedding(input: &Value) -> Vec<f32> {
    digest(input).into_iter().take(16).map(|byte| if byte < 128 { -0.25 } else { 0.25 }).collect()
}

fn digest(value: &Value) -> [u8; 32] {
    Sha256::digest(value.to_string().as_bytes()).into()
}

fn words(content: &Value) -> Box<dyn Iterator<Item = &str> + '_> {
    match content {
        Value::String(text) => Box::new(text.split_whitespace()),
        Value::Array(items) => Box::new(items.iter().flat_map(words)),
        // A token id.
        Value::Number(_) => Box::new(std::iter::once("?")),
        _ => Box::new(
            ["text", "content", "output"]
                .into_iter()
                .filter_map(move |name| content.get(name))
                .flat_map(words),
        ),
    }
}
