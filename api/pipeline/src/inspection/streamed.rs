//! Inspects one text of a streamed answer: in a window, or as a whole if an external checker reads it.

use std::mem::take;

use only1mcp_domain::inspection::Objection;
use only1mcp_domain::model::Place;
use only1mcp_inspection::{Examination, TextWindow};
use serde_json::{Value, json};

use super::examine::{CallInspection, on_other_thread};

/// Windows overlap, so a piece takes about ten times as long as a whole text of its size.
const IN_PLACE_BYTES_MAX: usize = 4 << 10;

/// A text that arrives in pieces, for [`CallInspection::pass_piece`].
pub struct StreamedText {
    window: TextWindow,
    buffered: String,
    is_replaced: bool,
}

impl StreamedText {
    /// `pointer` locates the text in findings and exemptions.
    pub fn new(pointer: String) -> Self {
        Self { window: TextWindow::new(pointer), buffered: String::new(), is_replaced: false }
    }

    pub fn is_changed(&self) -> bool {
        self.is_replaced || self.window.has_masked()
    }
}

impl CallInspection {
    /// Whether a rule can change or withhold this part of the call.
    pub fn guards(&self, place: Place) -> bool {
        self.rules().any(|rule| rule.enforces() && rule.inspects(place))
    }

    /// Whether a streamed text is kept until its last piece. The protocol bounds its size.
    pub fn buffers_texts(&self) -> bool {
        self.rules().any(|rule| !rule.checker.is_empty() && rule.inspects(Place::Results))
    }

    /// Adds a piece to a text of the result, and returns what may leave now. `is_last`: nothing is held back.
    /// Errors: the rest of the answer is withheld.
    pub async fn pass_piece(
        &self,
        text: &mut StreamedText,
        piece: String,
        is_last: bool,
    ) -> Result<String, Objection> {
        if self.buffers_texts() {
            text.buffered += &piece;
            return if is_last && !text.buffered.is_empty() {
                Box::pin(self.pass_buffered(text)).await
            } else {
                Ok(String::new())
            };
        }
        let is_small = piece.len() <= IN_PLACE_BYTES_MAX;
        let (mut window, scanners) = (take(&mut text.window), self.scanners.clone());
        let mut found = Examination::new(self.exemptions.clone());
        let push = move || (window.push(&scanners, &piece, is_last, &mut found), window, found);
        let pushed = if is_small { Some(push()) } else { Box::pin(on_other_thread(push)).await };
        let (released, window, found) = pushed
            .unwrap_or_else(|| (String::new(), TextWindow::default(), self.interrupted(Place::Results)));
        text.window = window;
        if found.findings.is_empty() {
            return Ok(released);
        }
        let objection = found.objections(&self.scanners).into_iter().next();
        self.host.count_findings(&self.tenant, &found.findings);
        self.keep(found.findings);
        objection.map_or(Ok(released), Err)
    }

    async fn pass_buffered(&self, text: &mut StreamedText) -> Result<String, Objection> {
        let whole = take(&mut text.buffered);
        let text_of =
            |json: String| Some(serde_json::from_str::<Value>(&json).ok()?.get("text")?.as_str()?.to_owned());
        let json = json!({"text": whole}).to_string();
        let changed = self.pass(Place::Results, &json, text_of).await?.filter(|changed| *changed != whole);
        text.is_replaced |= changed.is_some();
        Ok(changed.unwrap_or(whole))
    }
}
