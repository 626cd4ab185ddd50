//! A reply in the form of each API.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use only1mcp_model_wire::ModelRequest;
use serde_json::{Value, json};

use super::reply::{MODEL_ID, Reply, embedding};

/// The body of a response.
pub enum Output {
    Whole(Value),
    Events(Vec<Value>),
}

pub fn chat(request: &ModelRequest, reply: &Reply) -> Output {
    let (input, output) = (reply.input_tokens, reply.output_tokens() * request.choices);
    let usage = json!({"prompt_tokens": input, "completion_tokens": output, "total_tokens": input + output});
    let finish = if reply.reached_limit { "length" } else { "stop" };
    let object = if request.stream { "chat.completion.chunk" } else { "chat.completion" };
    let head =
        json!({"id": format!("chatcmpl-{}", reply.id), "object": object, "created": 0, "model": MODEL_ID});
    let choices = |choice: Value| {
        let all: Vec<_> = (0..request.choices).map(|index| with(&choice, json!({"index": index}))).collect();
        with(&head, json!({"choices": all}))
    };
    if !request.stream {
        let message = json!({"role": "assistant", "content": reply.tokens.concat()});
        let answer = choices(json!({"message": message, "finish_reason": finish}));
        return Output::Whole(with(&answer, json!({"usage": usage})));
    }
    let delta = |delta: Value| choices(json!({"delta": delta, "finish_reason": null}));
    let mut events = vec![delta(json!({"role": "assistant", "content": ""}))];
    events.extend(reply.tokens.iter().map(|token| delta(json!({"content": token}))));
    events.push(choices(json!({"delta": {}, "finish_reason": finish})));
    events.extend(request.wants_usage.then(|| with(&head, json!({"choices": [], "usage": usage}))));
    Output::Events(events)
}

pub fn responses(request: &ModelRequest, reply: &Reply) -> Output {
    let (input, output) = (reply.input_tokens, reply.output_tokens());
    let (text, item_id) = (reply.tokens.concat(), format!("msg_{}", reply.id));
    let status = if reply.reached_limit { "incomplete" } else { "completed" };
    let empty_part = json!({"type": "output_text", "text": "", "annotations": []});
    let part = with(&empty_part, json!({"text": text}));
    let empty_item = json!({"type": "message", "id": item_id, "role": "assistant", "status": "in_progress", "content": []});
    let item = with(&empty_item, json!({"status": status, "content": [part]}));
    let created = json!({
        "id": format!("resp_{}", reply.id), "object": "response", "created_at": 0, "model": MODEL_ID,
        "status": "in_progress", "previous_response_id": request.previous_response_id, "output": [],
        "tools": [], "tool_choice": "auto", "parallel_tool_calls": true,
    });
    let usage = json!({
        "input_tokens": input, "input_tokens_details": {"cached_tokens": 0, "cache_write_tokens": 0},
        "output_tokens": output, "output_tokens_details": {"reasoning_tokens": 0}, "total_tokens": input + output,
    });
    let details = reply.reached_limit.then(|| json!({"reason": "max_output_tokens"}));
    let response = with(
        &created,
        json!({"status": status, "incomplete_details": details, "output": [item], "usage": usage}),
    );
    if !request.stream {
        return Output::Whole(response);
    }
    let in_part =
        |event: Value| with(&event, json!({"item_id": item_id, "output_index": 0, "content_index": 0}));
    let mut events = vec![
        json!({"type": "response.created", "response": created}),
        json!({"type": "response.output_item.added", "output_index": 0, "item": empty_item}),
        in_part(json!({"type": "response.content_part.added", "part": empty_part})),
    ];
    for token in &reply.tokens {
        events.push(in_part(json!({"type": "response.output_text.delta", "delta": token, "logprobs": []})));
    }
    events.extend([
        in_part(json!({"type": "response.output_text.done", "text": text, "logprobs": []})),
        in_part(json!({"type": "response.content_part.done", "part": part})),
        json!({"type": "response.output_item.done", "output_index": 0, "item": item}),
        json!({"type": format!("response.{status}"), "response": response}),
    ]);
    Output::Events(
        events
            .iter()
            .enumerate()
            .map(|(number, event)| with(event, json!({"sequence_number": number})))
            .collect(),
    )
}

pub fn messages(request: &ModelRequest, reply: &Reply) -> Output {
    let usage = |output: u64| json!({"input_tokens": reply.input_tokens, "output_tokens": output});
    let reason = if reply.reached_limit { "max_tokens" } else { "end_turn" };
    let started = json!({
        "id": format!("msg_{}", reply.id), "type": "message", "role": "assistant", "model": MODEL_ID,
        "content": [], "stop_reason": null, "stop_sequence": null, "usage": usage(0),
    });
    let usage = usage(reply.output_tokens());
    if !request.stream {
        let content = json!([{"type": "text", "text": reply.tokens.concat()}]);
        return Output::Whole(with(
            &started,
            json!({"content": content, "stop_reason": reason, "usage": usage}),
        ));
    }
    let mut events = vec![
        json!({"type": "message_start", "message": started}),
        json!({"type": "content_block_start", "index": 0, "content_block": {"type": "text", "text": ""}}),
    ];
    for token in &reply.tokens {
        let delta = json!({"type": "text_delta", "text": token});
        events.push(json!({"type": "content_block_delta", "index": 0, "delta": delta}));
    }
    events.extend([
        json!({"type": "content_block_stop", "index": 0}),
        json!({"type": "message_delta", "delta": {"stop_reason": reason, "stop_sequence": null}, "usage": usage}),
        json!({"type": "message_stop"}),
    ]);
    Output::Events(events)
}

pub fn embeddings(request: &Value, reply: &Reply) -> Output {
    let inputs = match request.get("input").unwrap_or(&Value::Null) {
        Value::Array(inputs) if !inputs.iter().any(Value::is_number) => inputs.as_slice(),
        single => std::slice::from_ref(single),
    };
    let mut data = Vec::new();
    for (index, vector) in inputs.iter().map(embedding).enumerate() {
        let encoded = if request.get("encoding_format").is_some_and(|format| format == "base64") {
            json!(STANDARD.encode(vector.into_iter().flat_map(f32::to_le_bytes).collect::<Vec<_>>()))
        } else {
            json!(vector)
        };
        data.push(json!({"object": "embedding", "index": index, "embedding": encoded}));
    }
    let usage = json!({"prompt_tokens": reply.input_tokens, "total_tokens": reply.input_tokens});
    Output::Whole(json!({"object": "list", "model": MODEL_ID, "data": data, "usage": usage}))
}

/// A copy of an object with further members.
fn with(object: &Value, more: Value) -> Value {
    let mut object = object.clone();
    if let (Some(members), Value::Object(more)) = (object.as_object_mut(), more) {
        members.extend(more);
    }
    object
}
