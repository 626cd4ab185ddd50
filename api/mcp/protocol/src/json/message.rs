//! A JSON-RPC message: its kind and its raw members.

use bytes::Bytes;
use bytestring::ByteString;
use serde_json::value::RawValue;

use crate::json::line::{Line, LineWriter};
use crate::json::members::BadObject;
use crate::json::object::raw;
use crate::json::{RawObject, string, string_of};

/// A request's id: its raw text, and a key that is equal for equal ids.
#[derive(Clone, Debug)]
pub struct RequestId {
    pub raw: Box<RawValue>,
    pub key: String,
}

impl RequestId {
    /// `None` for anything but a string or a number.
    pub fn of(value: &RawValue) -> Option<Self> {
        let text = value.get();
        let key = match text.as_bytes().first()? {
            b'"' => format!("s{}", string_of(value)?),
            b'-' | b'0'..=b'9' => ["n", text].concat(),
            _ => return None,
        };
        Some(Self { raw: value.to_owned(), key })
    }
}

#[derive(Clone, Debug)]
pub enum Kind {
    Request { id: RequestId, method: String },
    Notification { method: String },
    Response { id: Option<RequestId> },
}

#[derive(Clone, Debug)]
pub struct Message {
    pub kind: Kind,
    pub object: RawObject,
}

/// The notification that cancels a request.
pub const CANCELLED: &str = "notifications/cancelled";

#[derive(Debug)]
pub enum BadMessage {
    Syntax,
    /// Valid JSON, but no JSON-RPC message. `id` is set if it could be read.
    Invalid {
        id: Option<RequestId>,
        why: &'static str,
    },
}

impl Message {
    pub fn parse(text: impl Into<ByteString>) -> Result<Self, BadMessage> {
        let mut object = RawObject::parse(text).map_err(|error| match error {
            BadObject::Shape => BadMessage::Invalid { id: None, why: "not an object with distinct members" },
            BadObject::Syntax => BadMessage::Syntax,
        })?;
        // Some serializers write every member that a message may have.
        for (name, other) in [("params", "method"), ("error", "result"), ("result", "error")] {
            if object.source(name) == Some("null") && object.source(other).is_some() {
                object.remove(name);
            }
        }
        let id = object.get("id").and_then(RequestId::of);
        let invalid = |why| BadMessage::Invalid { id: id.clone(), why };
        if object.source("jsonrpc") != Some("\"2.0\"") && object.text("jsonrpc").as_deref() != Some("2.0") {
            return Err(invalid("jsonrpc must be \"2.0\""));
        }
        let answered = object.source("result").is_some() || object.source("error").is_some();
        let kind = match (object.source("method"), object.source("id")) {
            (Some(_), present) => {
                let method = object.text("method").ok_or_else(|| invalid("method must be a string"))?;
                if answered {
                    return Err(invalid("a request must not have a result"));
                }
                if object.source("params").is_some_and(|params| !params.starts_with('{')) {
                    return Err(invalid("params must be an object"));
                }
                match (present, id) {
                    (None, _) => Kind::Notification { method },
                    (Some(_), Some(id)) => Kind::Request { id, method },
                    (Some(_), None) => {
                        return Err(BadMessage::Invalid { id: None, why: "id must be a string or a number" });
                    }
                }
            }
            (None, Some(_)) if answered => Kind::Response { id },
            (None, _) => return Err(invalid("neither a request nor a response")),
        };
        Ok(Self { kind, object })
    }

    /// Reads a line that the gateway has written.
    pub fn of_line(line: Line) -> Option<Self> {
        Self::parse(ByteString::try_from(line.into_bytes()).ok()?).ok()
    }

    /// Empty for an answer.
    pub fn method(&self) -> &str {
        match &self.kind {
            Kind::Request { method, .. } | Kind::Notification { method } => method,
            Kind::Response { .. } => "",
        }
    }

    /// An answer that the gateway gives in an upstream's place.
    pub fn with_result(result: Box<RawValue>) -> Self {
        let object = RawObject::default().with("jsonrpc", string("2.0")).with("result", result);
        Self { kind: Kind::Response { id: None }, object }
    }

    pub fn request_id(&self) -> Option<&RequestId> {
        match &self.kind {
            Kind::Request { id, .. } => Some(id),
            Kind::Notification { .. } | Kind::Response { .. } => None,
        }
    }

    /// Returns the id of the request that this message cancels, if it is a cancellation.
    pub fn cancels(&self) -> Option<RequestId> {
        match &self.kind {
            Kind::Notification { method } if method == CANCELLED => {
                self.params()?.get("requestId").and_then(RequestId::of)
            }
            Kind::Request { .. } | Kind::Notification { .. } | Kind::Response { .. } => None,
        }
    }

    /// Returns the parameters, which are empty if the message has none. `None` if they are no object with distinct
    /// members.
    pub fn params(&self) -> Option<RawObject> {
        match self.object.source("params") {
            None => Some(RawObject::default()),
            Some(_) => self.object.object("params"),
        }
    }
}

pub fn request(id: Box<RawValue>, method: &str, params: Box<RawValue>) -> RawObject {
    RawObject::default()
        .with("jsonrpc", string("2.0"))
        .with("id", id)
        .with("method", string(method))
        .with("params", params)
}

/// Returns the line of a call. `method` needs no escapes.
pub fn request_line(id: u64, method: &'static str, params: &RawObject) -> Line {
    let mut out = LineWriter::for_size(params.size() + 96);
    for part in [
        r#"{"jsonrpc":"2.0","id":"#,
        itoa::Buffer::new().format(id),
        r#","method":""#,
        method,
        r#"","params":"#,
    ] {
        out.text.extend_from_slice(part.as_bytes());
    }
    params.write(&mut out, None);
    out.text.push(b'}');
    out.finish()
}

pub fn notification(method: &str, params: Option<Box<RawValue>>) -> RawObject {
    let object = RawObject::default().with("jsonrpc", string("2.0")).with("method", string(method));
    match params {
        Some(params) => object.with("params", params),
        None => object,
    }
}

/// The result of a tool that only says something.
pub fn tool_text(text: &str, is_error: bool) -> Box<RawValue> {
    raw(&serde_json::json!({"content": [{"type": "text", "text": text}], "isError": is_error}))
}

pub fn response(id: &RawValue, result: Box<RawValue>) -> Bytes {
    RawObject::default()
        .with("jsonrpc", string("2.0"))
        .with("id", id.to_owned())
        .with("result", result)
        .to_line()
        .into_bytes()
}

/// Returns the same for a result whose members need not be parsed again.
pub fn object_response(id: &RawValue, result: &RawObject) -> Bytes {
    RawObject::default()
        .with("jsonrpc", string("2.0"))
        .with("id", id.to_owned())
        .with("result", RawValue::NULL.to_owned())
        .to_line_with("result", result)
        .into_bytes()
}

#[cfg(test)]
mod tests {
    use super::{BadMessage, Kind, Message};

    #[test]
    fn message_kinds_are_recognized() {
        let kind = |text| Message::parse(text).map(|m| m.kind);
        assert!(matches!(kind(r#"{"jsonrpc":"2.0","id":1,"method":"x"}"#), Ok(Kind::Request { .. })));
        assert!(matches!(kind(r#"{"jsonrpc":"2.0","method":"x"}"#), Ok(Kind::Notification { .. })));
        assert!(matches!(kind(r#"{"jsonrpc":"2.0","id":"a","result":{}}"#), Ok(Kind::Response { .. })));
        assert!(matches!(kind("{\"jsonrpc\""), Err(BadMessage::Syntax)));
        for bad in [
            "1",
            "[]",
            r#"{"jsonrpc":"1.0","id":1,"method":"x"}"#,
            r#"{"jsonrpc":"2.0","id":null,"method":"x"}"#,
            r#"{"jsonrpc":"2.0","id":{},"method":"x"}"#,
            r#"{"jsonrpc":"2.0","id":1,"method":7}"#,
            r#"{"jsonrpc":"2.0","id":1}"#,
            r#"{"jsonrpc":"2.0","id":1,"method":"x","params":[1]}"#,
            r#"{"jsonrpc":"2.0","id":1,"method":"x","method":"y"}"#,
        ] {
            assert!(matches!(kind(bad), Err(BadMessage::Invalid { .. })), "{bad}");
        }
    }

    #[test]
    fn numeric_and_text_ids_differ() {
        let key = |text: &str| {
            let Ok(Message { kind: Kind::Request { id, .. }, .. }) = Message::parse(text) else {
                panic!("{text}")
            };
            id.key
        };
        let (number, text) = (
            key(r#"{"jsonrpc":"2.0","id":1,"method":"x"}"#),
            key(r#"{"jsonrpc":"2.0","id":"1","method":"x"}"#),
        );
        assert_ne!(number, text);
        assert_eq!(text, key(r#"{"jsonrpc":"2.0","id":"\u0031","method":"x"}"#));
    }
}
