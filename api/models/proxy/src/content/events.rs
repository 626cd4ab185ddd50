//! The format of streamed answers. Each event leaves at once, with the text that the rules have cleared by then. An
//! added event carries the rest of a text before its end. Under rules that only observe, the bytes do not change.

use std::mem::take;

use bytes::Bytes;
use only1mcp_domain::limits::UPSTREAM_MESSAGE_BYTES_MAX;
use only1mcp_domain::model::Place;
use only1mcp_model_wire::{SseEvent, SseFramer};
use only1mcp_pipeline::{CallHandle, Generated, Protected, Repetition, StreamFormat};
use serde_json::value::RawValue;
use serde_json::{Value, json};

use super::deltas::{Deltas, Stage, kind};
use super::masks::check_answer;
use super::texts::{Texts, invalid_event};
use super::{ContentError, protected_values};

const SEQUENCE: &str = "sequence_number";
/// The commas and opening brackets of one event, which bound the size of its tree.
const EVENT_VALUES_MAX: usize = 1_000_000;

/// Checks the server-sent events of one answer.
pub struct EventFormat {
    framer: SseFramer,
    texts: Texts,
    received_bytes: u64,
    /// Checked events that have not left.
    ready: Vec<u8>,
    /// Where the event that ends the answer begins in `ready`.
    end_at: Option<usize>,
    /// The sequence number after that of the last event.
    next_number: u64,
    has_added_events: bool,
    has_plain_error: bool,
    /// The Responses API repeats each text at its end, and at the ends of its part and of its item.
    repetitions: [Repetition; 3],
}

impl Default for EventFormat {
    fn default() -> Self {
        Self {
            framer: SseFramer::new(UPSTREAM_MESSAGE_BYTES_MAX),
            texts: Texts::default(),
            received_bytes: 0,
            ready: Vec::new(),
            end_at: None,
            next_number: 0,
            has_added_events: false,
            has_plain_error: false,
            repetitions: Default::default(),
        }
    }
}

impl Generated for EventFormat {
    fn texts(&self) -> Vec<String> {
        self.texts.originals()
    }
}

impl StreamFormat for EventFormat {
    type Error = ContentError;

    async fn pass(
        &mut self,
        call: &CallHandle,
        chunk: Bytes,
        holds_end: bool,
    ) -> Result<Bytes, ContentError> {
        self.received_bytes += chunk.len() as u64;
        check_answer(call.masks(), self.received_bytes)?;
        if !holds_end && !call.inspects_answers() {
            return Ok(chunk);
        }
        self.framer.push(chunk);
        while let Some(event) = self.framer.next_event().map_err(|_| too_large())? {
            self.check(call, event).await?;
        }
        let held = match self.end_at.as_mut().filter(|_| holds_end) {
            Some(0) => take(&mut self.ready),
            Some(at) => self.ready.split_off(take(at)),
            None => Vec::new(),
        };
        if held.len() > UPSTREAM_MESSAGE_BYTES_MAX {
            return Err(too_large());
        }
        Ok(std::mem::replace(&mut self.ready, held).into())
    }

    async fn finish(&mut self, call: &CallHandle, is_complete: bool) -> Result<Bytes, ContentError> {
        if let Some(event) = self.framer.finish().filter(|_| is_complete) {
            self.check(call, event).await?;
        }
        let rest = self.texts.flush(call).await?;
        if is_complete && self.end_at.is_none() {
            self.add(call, rest);
        }
        Ok(take(&mut self.ready).into())
    }
}

impl EventFormat {
    async fn check(&mut self, call: &CallHandle, event: SseEvent) -> Result<(), ContentError> {
        let data = String::from_utf8_lossy(&event.data()).into_owned();
        let is_error = event.name() == Some("error");
        let changed = match data.trim() {
            "ping" | "keepalive" | "keep-alive" => None,
            "[DONE]" => self.enter(call, Stage::Last).await.map(|()| None)?,
            "" => {
                let comment = json!({"comment": String::from_utf8_lossy(event.bytes())}).to_string();
                let changed = inspect(call, Place::Results, &comment, false, None).await?;
                changed.map(|_| SseEvent::from_bytes(Bytes::from_static(b":\n\n")))
            }
            text if !text.starts_with('{')
                || (is_error && serde_json::from_str::<&RawValue>(text).is_err()) =>
            {
                self.check_plain(call, text, is_error).await?.map(|text| event.with_data(text.as_bytes()))
            }
            json => self.check_data(call, json, is_error).await?.map(|json| event.with_data(json.as_bytes())),
        };
        self.ready.extend_from_slice(changed.unwrap_or(event).bytes());
        Ok(())
    }

    /// Checks data that is not a JSON object, such as a proxy's error message. Returns `None` if it is unchanged.
    async fn check_plain(
        &mut self,
        call: &CallHandle,
        text: &str,
        is_error: bool,
    ) -> Result<Option<String>, ContentError> {
        // Several of them could be the pieces of one text.
        if std::mem::replace(&mut self.has_plain_error, true) && call.guards_answers() {
            return Err(invalid_event());
        }
        let json = json!({"text": text}).to_string();
        let mut changed = inspect(call, Place::Errors, &json, true, None).await?;
        if is_error {
            self.enter(call, Stage::Failed).await?;
        } else {
            let masked =
                inspect(call, Place::Results, changed.as_deref().unwrap_or(&json), true, None).await?;
            changed = masked.or(changed);
        }
        let Some(changed) = changed else { return Ok(None) };
        parse(&changed)?
            .get("text")
            .and_then(Value::as_str)
            .map(|text| Some(text.to_owned()))
            .ok_or_else(invalid_event)
    }

    /// Returns the data for the client; `None` if it is unchanged.
    async fn check_data(
        &mut self,
        call: &CallHandle,
        json: &str,
        is_error: bool,
    ) -> Result<Option<String>, ContentError> {
        let mut values = json.bytes().filter(|byte| matches!(byte, b',' | b'[' | b'{'));
        if json.len() > EVENT_VALUES_MAX && values.nth(EVENT_VALUES_MAX).is_some() {
            return Err(too_large());
        }
        let _reserved = match call.inspection() {
            Some(inspection) => inspection.reserve(Place::Results, json).await?,
            None => None,
        };
        let is_guarded = guards(call);
        // Log probabilities would spell out the text that is held back.
        let mut changed = if is_guarded {
            Protected::without_derived(
                json,
                &protected_values(Place::Results, json).ok_or_else(invalid_event)?,
            )
        } else {
            None
        };
        let mut event: Value = match serde_json::from_str(changed.as_deref().unwrap_or(json)) {
            Ok(event) => event,
            Err(_) if call.guards_answers() => return Err(invalid_event()),
            Err(_) => return inspect(call, Place::Results, json, false, None).await,
        };
        let stage = if is_error { Stage::Failed } else { Stage::of(&event) };
        if stage == Stage::Failed {
            let masked = inspect(call, Place::Errors, changed.as_deref().unwrap_or(json), true, None).await?;
            if let Some(masked) = masked {
                (event, changed) = (parse(&masked)?, Some(masked));
            }
        }
        // A failure can carry output too.
        if stage != Stage::Failed || event.get("response").or(event.get("choices")).is_some() {
            let mut deltas = Deltas::take(&mut event);
            let rest = (!deltas.all.is_empty()).then(|| event.to_string());
            let inspected = rest.as_deref().or(changed.as_deref()).unwrap_or(json);
            let is_delta = deltas.all.iter().any(|delta| delta.continuation.is_none());
            // First, so that the matches in held text are known when the event repeats them.
            let before = self.texts.end(call, &event, &mut deltas).await?;
            self.add(call, before);
            self.enter(call, stage).await?;
            let ([texts, parts, items], mut whole) = (&mut self.repetitions, Repetition::default());
            let repetition = match kind(&event) {
                "response.output_item.done" => Some(items),
                kind if kind.ends_with("_part.done") => Some(parts),
                kind if kind.ends_with(".done") => Some(texts),
                _ => event.get("response").is_some().then_some(&mut whole),
            };
            let asks_checkers = !is_delta && stage != Stage::Ping;
            let masked = inspect(call, Place::Results, inspected, asks_checkers, repetition).await?;
            if let Some(masked) = masked {
                (event, changed) = (parse(&masked)?, Some(masked));
            }
            self.texts.pass(call, &mut event, deltas).await?;
            if is_guarded && rest.is_some() {
                changed = Some(event.to_string());
            }
        }
        self.enter(call, stage).await?;
        Ok(if self.renumber(&mut event) { Some(event.to_string()) } else { changed })
    }

    async fn enter(&mut self, call: &CallHandle, stage: Stage) -> Result<(), ContentError> {
        if self.end_at.is_none() && matches!(stage, Stage::Last | Stage::Failed) {
            if stage == Stage::Last {
                let rest = self.texts.flush(call).await?;
                self.add(call, rest);
            }
            self.end_at = Some(self.ready.len());
        }
        Ok(())
    }

    /// Adds the events with text that was held back. Unless the call is guarded, that text has left already.
    fn add(&mut self, call: &CallHandle, events: Vec<Value>) {
        for mut event in events.into_iter().filter(|_| guards(call)) {
            self.has_added_events = true;
            self.renumber(&mut event);
            let name = event.get("type").and_then(Value::as_str);
            self.ready.extend_from_slice(SseEvent::new(name, event.to_string().as_bytes()).bytes());
        }
    }

    /// Keeps sequence numbers consecutive. Returns whether it changed the event.
    fn renumber(&mut self, event: &mut Value) -> bool {
        let Some(number) = event.get_mut(SEQUENCE) else { return false };
        if self.has_added_events {
            *number = self.next_number.into();
        }
        self.next_number = number.as_u64().unwrap_or(0).saturating_add(1);
        self.has_added_events
    }
}

fn guards(call: &CallHandle) -> bool {
    call.inspection().is_some_and(|inspection| inspection.guards(Place::Results))
}

fn too_large() -> ContentError {
    ContentError::not_checked("an event of its stream is too large")
}

fn parse(json: &str) -> Result<Value, ContentError> {
    serde_json::from_str(json).map_err(|_| invalid_event())
}

async fn inspect(
    call: &CallHandle,
    place: Place,
    json: &str,
    asks_checkers: bool,
    repetition: Option<&mut Repetition>,
) -> Result<Option<String>, ContentError> {
    let Some(inspection) = call.inspection() else { return Ok(None) };
    Ok(Box::pin(inspection.pass_with(place, json, asks_checkers, repetition, Some)).await?)
}
