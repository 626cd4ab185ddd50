//! Follows the texts of a stream across its events.

use std::mem::take;

use only1mcp_pipeline::{CallHandle, CallInspection, StreamedText};
use serde_json::Value;

use super::ContentError;
use super::deltas::{Delta, Deltas, has_ended};

/// Unfinished texts of one stream. A request can have 128 choices.
pub(super) const OPEN_TEXTS_MAX: usize = 512;
/// What one stream keeps of its texts for checkers and data declarations.
const KEPT_BYTES_MAX: usize = 4 << 20;
/// The ids and names that identify one text.
const IDENTITY_BYTES_MAX: usize = 8 << 10;

#[derive(Default)]
pub(super) struct Texts {
    open: Vec<Text>,
    /// The originals of the finished texts, if data subjects are recorded.
    finished: Vec<String>,
    kept_bytes: usize,
    /// A provider signs all of its reasoning or none.
    is_signed: bool,
    has_masked_reasoning: bool,
}

struct Text {
    group: String,
    key: String,
    inspected: StreamedText,
    has_deltas: bool,
    nesting: Nesting,
    original: String,
    /// The event for what is held back when the text ends, and the pointer into it.
    template: (Value, String),
}

impl Texts {
    /// Returns events with the rest of the texts that `event` ends. They must precede it.
    pub(super) async fn end(
        &mut self,
        call: &CallHandle,
        event: &Value,
        deltas: &mut Deltas,
    ) -> Result<Vec<Value>, ContentError> {
        self.is_signed |= deltas.has_signature;
        deltas.all.retain(|delta| !delta.piece.is_empty());
        let Deltas { all, ended, .. } = &*deltas;
        // Chat does not mark the end of a text, but clients take the start of the next one for it.
        let is_chat = event.get("choices").is_some();
        let new = all.iter().filter(|delta| is_chat && !self.open.iter().any(|text| text.has(delta)));
        let advanced: Vec<String> = new.map(|delta| delta.group.clone()).collect();
        let is_over = |text: &Text| {
            let is_followed = advanced.contains(&text.group) && text.nesting.depth == 0;
            (is_followed || has_ended(ended, &text.group)) && !all.iter().any(|delta| text.has(delta))
        };
        self.flush_where(call, &is_over).await
    }

    /// Puts what may leave of each piece back into `event`.
    pub(super) async fn pass(
        &mut self,
        call: &CallHandle,
        event: &mut Value,
        Deltas { all, ended, .. }: Deltas,
    ) -> Result<(), ContentError> {
        for delta in all {
            self.add(call, event, delta).await?;
        }
        self.check_signature()?;
        let finished = self.open.extract_if(.., |text| has_ended(&ended, &text.group));
        self.finished.extend(finished.map(|text| text.original).filter(|text| !text.is_empty()));
        Ok(())
    }

    /// Returns events with all that is held back.
    pub(super) async fn flush(&mut self, call: &CallHandle) -> Result<Vec<Value>, ContentError> {
        let events = self.flush_where(call, &|_| true).await?;
        self.check_signature().map(|()| events)
    }

    pub(super) fn originals(&self) -> Vec<String> {
        self.finished.iter().chain(self.open.iter().map(|text| &text.original)).cloned().collect()
    }

    async fn flush_where(
        &mut self,
        call: &CallHandle,
        is_over: &(dyn Fn(&Text) -> bool + Sync),
    ) -> Result<Vec<Value>, ContentError> {
        let mut events = Vec::new();
        for text in &mut self.open {
            let Some(inspection) = call.inspection().filter(|_| is_over(text)) else { continue };
            let rest = inspection.pass_piece(&mut text.inspected, String::new(), true).await?;
            if !rest.is_empty() {
                let (mut event, pointer) = text.template.clone();
                *event.pointer_mut(&pointer).ok_or_else(invalid_event)? = rest.into();
                events.push(event);
            }
        }
        Ok(events)
    }

    async fn add(
        &mut self,
        call: &CallHandle,
        event: &mut Value,
        mut delta: Delta,
    ) -> Result<(), ContentError> {
        let mut piece = take(&mut delta.piece);
        // An opening replaces what an earlier one had of the same text.
        if delta.continuation.is_some() {
            self.open.retain(|text| text.has_deltas || !text.has(&delta));
        }
        if !self.open.iter().any(|text| text.has(&delta)) {
            self.open.push(Text::new(&delta, event).ok_or_else(invalid_event)?);
        }
        if call.records_subjects() || call.inspection().is_some_and(CallInspection::buffers_texts) {
            self.kept_bytes += piece.len();
        }
        if self.open.len() > OPEN_TEXTS_MAX || self.kept_bytes > KEPT_BYTES_MAX {
            return Err(ContentError::not_checked("it has more text than a stream can keep for its checks"));
        }
        let text = self.open.iter_mut().find(|text| text.has(&delta)).ok_or_else(invalid_event)?;
        text.has_deltas |= delta.continuation.is_none();
        if call.records_subjects() {
            text.original += &piece;
        }
        if text.key.ends_with("/arguments") {
            text.nesting.read(&piece);
        }
        if let Some(inspection) = call.inspection() {
            piece = inspection.pass_piece(&mut text.inspected, piece, delta.is_last).await?;
        }
        *event.pointer_mut(&delta.pointer).ok_or_else(invalid_event)? = piece.into();
        Ok(())
    }

    fn check_signature(&mut self) -> Result<(), ContentError> {
        let is_reasoning =
            |text: &Text| text.key.starts_with("/thinking") || text.key.starts_with("/reasoning");
        self.has_masked_reasoning |=
            self.open.iter().any(|text| text.inspected.is_changed() && is_reasoning(text));
        if self.is_signed && self.has_masked_reasoning {
            return Err(ContentError::not_checked("masking would change a signed block"));
        }
        Ok(())
    }
}

impl Text {
    fn new(delta: &Delta, event: &Value) -> Option<Self> {
        let template = delta.template(event)?;
        (template.0.to_string().len() + delta.group.len() <= IDENTITY_BYTES_MAX).then(|| Self {
            group: delta.group.clone(),
            key: delta.key.clone(),
            inspected: StreamedText::new(delta.finding_pointer()),
            has_deltas: false,
            nesting: Nesting::default(),
            original: String::new(),
            template,
        })
    }

    fn has(&self, delta: &Delta) -> bool {
        self.group == delta.group && self.key == delta.key
    }
}

/// Tells finished tool arguments from those that are interleaved with another call's.
#[derive(Default)]
struct Nesting {
    depth: usize,
    is_in_string: bool,
    is_escaped: bool,
}

impl Nesting {
    fn read(&mut self, json: &str) {
        for byte in json.bytes() {
            match byte {
                _ if self.is_escaped => self.is_escaped = false,
                b'\\' => self.is_escaped = true,
                b'"' => self.is_in_string = !self.is_in_string,
                b'{' if !self.is_in_string => self.depth += 1,
                b'}' if !self.is_in_string => self.depth = self.depth.saturating_sub(1),
                _ => {}
            }
        }
    }
}

pub(super) fn invalid_event() -> ContentError {
    ContentError::not_checked("an event of its stream cannot be read")
}
