//! The provider's answers in the form of each API.

use serde_json::{Value, json};

use super::log::Tokens;

/// The text of every token. Its four bytes are what the gateway's estimates assume.
pub const TOKEN: &str = "tok ";

pub fn text(tokens: u64) -> String {
    TOKEN.repeat(usize::try_from(tokens).unwrap_or(0))
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Api {
    Chat,
    Responses,
    Messages,
}

impl Api {
    pub const ALL: [Self; 3] = [Self::Chat, Self::Responses, Self::Messages];

    pub fn path(self) -> &'static str {
        match self {
            Self::Chat => "/v1/chat/completions",
            Self::Responses => "/v1/responses",
            Self::Messages => "/v1/messages",
        }
    }

    /// Returns the names of a request's input and output limit.
    pub fn fields(self) -> (&'static str, &'static str) {
        if self == Self::Responses { ("input", "max_output_tokens") } else { ("messages", "max_tokens") }
    }

    fn usage(self, Tokens { uncached, cached, output }: Tokens) -> Value {
        let (input, details) = (uncached + cached, json!({"cached_tokens": cached}));
        match self {
            Self::Chat => {
                json!({"prompt_tokens": input, "prompt_tokens_details": details, "completion_tokens": output})
            }
            Self::Responses => {
                json!({"input_tokens": input, "input_tokens_details": details, "output_tokens": output})
            }
            Self::Messages => {
                json!({"input_tokens": uncached, "cache_read_input_tokens": cached, "output_tokens": output})
            }
        }
    }

    pub fn whole(self, tokens: Tokens) -> String {
        let (text, usage) = (text(tokens.output), self.usage(tokens));
        let answer = match self {
            Self::Chat => json!({"choices": [{"message": {"content": text}}], "usage": usage}),
            Self::Responses => json!({"output": [{"content": [{"text": text}]}], "usage": usage}),
            Self::Messages => json!({"type": "message", "content": [{"text": text}], "usage": usage}),
        };
        answer.to_string()
    }

    pub fn start(self, tokens: Tokens) -> String {
        let usage = self.usage(Tokens { output: 0, ..tokens });
        event(&match self {
            Self::Chat => json!({"choices": [{"index": 0, "delta": {"role": "assistant"}}]}),
            Self::Responses => json!({"type": "response.created", "response": {"id": "resp_1"}}),
            Self::Messages => json!({"type": "message_start", "message": {"usage": usage}}),
        })
    }

    pub fn delta(self, tokens: u64) -> String {
        let text = text(tokens);
        event(&match self {
            Self::Chat => json!({"choices": [{"index": 0, "delta": {"content": text}}]}),
            Self::Responses => json!({"type": "response.output_text.delta", "delta": text}),
            Self::Messages => {
                json!({"type": "content_block_delta", "index": 0, "delta": {"type": "text_delta", "text": text}})
            }
        })
    }

    /// `includes_usage`: the request has `stream_options.include_usage`.
    pub fn end(self, tokens: Tokens, includes_usage: bool) -> String {
        const DONE: &str = "data: [DONE]\n\n";
        let usage = self.usage(tokens);
        match self {
            Self::Chat if includes_usage => event(&json!({"choices": [], "usage": usage})) + DONE,
            Self::Chat => DONE.to_owned(),
            Self::Responses => {
                event(&json!({"type": "response.completed", "response": {"id": "resp_1", "usage": usage}}))
            }
            Self::Messages => {
                let delta =
                    json!({"type": "message_delta", "delta": {"stop_reason": "end_turn"}, "usage": usage});
                [event(&delta), event(&json!({"type": "message_stop"}))].concat()
            }
        }
    }
}

fn event(data: &Value) -> String {
    match data.get("type").and_then(Value::as_str) {
        Some(name) => format!("event: {name}\ndata: {data}\n\n"),
        None => format!("data: {data}\n\n"),
    }
}
