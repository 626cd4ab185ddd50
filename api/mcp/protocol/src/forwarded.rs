//! What an upstream gets of a client's message: never its envelope, and no member that a lax parser would take for one
//! that the gateway has decided on or rewritten. INVARIANT: P5

use only1mcp_domain::decide::{folded_name, has_dot_segment};
use serde_json::value::RawValue;

use crate::json::{Message, RawObject, RpcError, code, string};

/// The member of `_meta` that names the task to which a message belongs.
pub const RELATED: &str = "io.modelcontextprotocol/related-task";

/// The members of `params` and of `ref` that the gateway reads.
const PARAMS: [&str; 13] = [
    "name",
    "arguments",
    "_meta",
    "uri",
    "argument",
    "context",
    "ref",
    "type",
    "task",
    "taskId",
    "requestState",
    "inputResponses",
    "progressToken",
];
/// The members of `_meta` that could name a call or task of another client.
const META: [&str; 2] = ["progressToken", RELATED];

/// Checks a client's parameters, and removes a related task, which only the gateway may name to an upstream.
pub fn params(params: RawObject) -> Result<RawObject, RpcError> {
    params_and_meta(params).map(|(params, _)| params)
}

/// Does the same, and also returns `_meta`, so that it is parsed once.
pub(crate) fn params_and_meta(mut params: RawObject) -> Result<(RawObject, RawObject), RpcError> {
    check_names(&params)?;
    let mut meta = object(&params, "_meta", &META)?;
    if meta.source(RELATED).is_some() {
        meta.remove(RELATED);
        params.set("_meta", meta.to_raw());
    }
    Ok((params, meta))
}

pub(crate) fn check_names(object: &RawObject) -> Result<(), RpcError> {
    refuse_lookalikes(object, &PARAMS)
}

/// Returns the parameters of a message without an id.
/// Errors: it is a request, which a server that dispatches on the method alone would run without a decision.
pub fn notification_params(message: &Message) -> Result<RawObject, RpcError> {
    let name = message.method().strip_prefix("notifications/");
    if name.is_none_or(|name| name.contains(char::is_control) || has_dot_segment(name)) {
        let why = "a request needs an id: only methods under notifications/ are accepted without one";
        return Err(RpcError::new(code::INVALID_REQUEST, why));
    }
    params(message.params().ok_or_else(|| duplicate_in("params"))?)
}

/// Returns a client's answer to the upstream's request `id`.
pub fn answer(id: Box<RawValue>, received: &RawObject) -> RawObject {
    let is_error = received.source("error").is_some_and(|error| error != "null");
    let member = if is_error { "error" } else { "result" };
    let mut answer = RawObject::default().with("jsonrpc", string("2.0")).with("id", id);
    answer.set_json(member, received.shared(member).unwrap_or_else(|| "null".into()));
    answer
}

/// Checks the values for which a resource template is completed. The decision is on the template, so they must not
/// lead out of it.
pub(crate) fn check_template_values(params: &RawObject) -> Result<(), RpcError> {
    let earlier = object(&object(params, "context", &["arguments"])?, "arguments", &[])?;
    // The last segment is still being typed, and `.` may become `.config`.
    let typed = object(params, "argument", &["value"])?.text("value");
    let typed = typed.map(|value| value.strip_suffix("/.").unwrap_or(&value).to_owned());
    if earlier.texts().chain(typed).any(|value| has_dot_segment(&value)) {
        return Err(RpcError::new(
            code::INVALID_PARAMS,
            "a value for the template has a segment `.` or `..`",
        ));
    }
    Ok(())
}

/// Returns the object `name`, of which the gateway reads the members `known`. It is empty if there is none.
fn object(holder: &RawObject, name: &str, known: &[&str]) -> Result<RawObject, RpcError> {
    if !holder.source(name).is_some_and(|text| text.starts_with('{')) {
        return Ok(RawObject::default());
    }
    let object = holder.object(name).ok_or_else(|| duplicate_in(name))?;
    refuse_lookalikes(&object, known).map(|()| object)
}

fn duplicate_in(name: &str) -> RpcError {
    RpcError::new(code::INVALID_PARAMS, format!("{name} has a duplicate member"))
}

/// Go's parser ignores the case of names, and Pydantic may take `task_id` for `taskId`.
fn refuse_lookalikes(object: &RawObject, known: &[&str]) -> Result<(), RpcError> {
    let mut unknown = object.names().filter(|name| !known.contains(name));
    match unknown.find_map(|name| known.iter().find(|known| resembles(name, known))) {
        Some(known) => {
            let why = format!("a parameter differs from {known} only in case or punctuation");
            Err(RpcError::new(code::INVALID_PARAMS, why))
        }
        None => Ok(()),
    }
}

/// `known` is ASCII.
fn resembles(name: &str, known: &str) -> bool {
    fn letters(name: impl Iterator<Item = char>) -> impl Iterator<Item = char> {
        name.enumerate().filter(|(at, c)| *at == 0 || !matches!(c, '_' | '-')).map(|(_, c)| c)
    }
    fn lowercase(name: &str) -> impl Iterator<Item = char> {
        name.bytes().take_while(|byte| *byte != 0).map(|byte| char::from(byte.to_ascii_lowercase()))
    }
    // Most calls have names in `_meta` with a long common prefix, and Unicode case folding is slow.
    if name.is_ascii() {
        letters(lowercase(name)).eq(letters(lowercase(known)))
    } else {
        letters(folded_name(name)).eq(letters(lowercase(known)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::json::number;

    fn parsed(text: &str) -> RawObject {
        RawObject::parse(text).unwrap()
    }

    #[test]
    fn lookalikes_of_known_members_are_refused() {
        for name in
            ["TaskId", "task_id", "tas\u{212a}Id", "ur\u{130}", r"name\u0000x", "_Meta", "RequestState"]
        {
            assert!(params(parsed(&format!(r#"{{"{name}":1}}"#))).is_err(), "{name}");
        }
        for meta in [r#"{"ProgressToken":1}"#, r#"{"progressToken":1,"a":1,"a":2}"#] {
            assert!(params(parsed(&format!(r#"{{"_meta":{meta}}}"#))).is_err(), "{meta}");
        }
        assert!(params(parsed(r#"{"meta":1,"names":2,"_meta":{"Name":3}}"#)).is_ok());
    }

    #[test]
    fn a_client_cannot_name_a_related_task() {
        let sent = params(parsed(&format!(r#"{{"_meta":{{"{RELATED}":{{"taskId":"t"}},"a":1}}}}"#))).unwrap();
        assert_eq!(sent.to_raw().get(), r#"{"_meta":{"a":1}}"#);
    }

    #[test]
    fn an_answer_has_only_its_result() {
        let received =
            parsed(r#"{"id":"a","ID":3,"result":{},"error":null,"Method":"tools/call","params":{}}"#);
        assert_eq!(answer(number(7), &received).to_raw().get(), r#"{"jsonrpc":"2.0","id":7,"result":{}}"#);
    }

    #[test]
    fn values_stay_inside_their_template() {
        let passes = |text| check_template_values(&parsed(text)).is_ok();
        assert!(passes(r#"{"argument":{"name":"path","value":"docs/."}}"#));
        assert!(
            !passes(r#"{"argument":{"value":"../pay"}}"#) && !passes(r#"{"argument":{"Value":"../pay"}}"#)
        );
        assert!(!passes(r#"{"context":{"arguments":{"dir":"%2e%2e"}}}"#));
    }
}
