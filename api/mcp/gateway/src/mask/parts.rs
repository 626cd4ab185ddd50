//! Rebuilds an answer from the parts that can be masked. All other parts are dropped.

use std::collections::BTreeSet;

use only1mcp_content::pointer::Json;
use only1mcp_mcp_protocol::Method;
use only1mcp_mcp_protocol::json::code;

use super::plan::Plan;
use super::roots::{BlockFingerprints, wrappers_of};
use super::walk::{MaskedCopies, ROWS, Tally, count, mask};

const NOTE: &str =
    "[withheld: a mask applies to this answer, and this part is not JSON that it can be applied to]";
const ROWS_NOTE: &str = "[rows were left out: a mask caps their number]";
const ERROR_NOTE: &str = "the upstream answered with an error, whose text is withheld because a mask applies";

/// The top of a result's structured content. The pointers were written for it, so they could miss in anything else.
enum ContentShape {
    Object(BTreeSet<String>),
    List,
    Other,
}

impl ContentShape {
    fn of(value: &Json<'_>) -> Self {
        match value {
            Json::Object(members) => Self::Object(members.iter().map(|(name, _)| name.to_string()).collect()),
            Json::List(_) => Self::List,
            Json::Leaf(_) => Self::Other,
        }
    }

    fn fits(&self, value: &Json<'_>) -> bool {
        match (self, value) {
            (Self::Object(names), Json::Object(members)) => {
                members.iter().all(|(name, _)| names.contains(&**name))
            }
            (Self::List, Json::List(_)) => true,
            _ => false,
        }
    }
}

pub(super) struct AnswerParts<'p> {
    plan: &'p Plan,
    shape: Option<ContentShape>,
    /// Of the structured content, and of all that is no copy.
    tally: Tally<'p>,
    /// Of texts and resources, which mostly repeat the structured content.
    of_texts: Tally<'p>,
    copies: BlockFingerprints,
    masked_copies: MaskedCopies,
    passed: usize,
    has_note: bool,
}

impl<'p> AnswerParts<'p> {
    pub(super) fn new(plan: &'p Plan) -> Self {
        Self {
            plan,
            shape: None,
            tally: Tally::new(),
            of_texts: Tally::new(),
            copies: BlockFingerprints::default(),
            masked_copies: MaskedCopies::new(),
            passed: 0,
            has_note: false,
        }
    }

    fn is_bare(&self) -> bool {
        matches!(self.shape, Some(ContentShape::List | ContentShape::Other))
    }

    /// A field that is taken out of the structured content and out of its copy counts once.
    pub(super) fn into_tally(mut self) -> Tally<'p> {
        for (what, times) in self.of_texts {
            let counted = self.tally.entry(what).or_default();
            *counted = times.max(*counted);
        }
        self.tally
    }

    pub(super) fn error<'t>(&mut self, mut error: Json<'t>) -> Json<'t> {
        count(&mut self.tally, "withheld error", 1);
        let number = error.take("code").filter(Json::is_number);
        let number = number.unwrap_or_else(|| Json::Leaf(code::UPSTREAM.to_string().into()));
        Json::object([("code", Some(number)), ("message", Some(Json::string(ERROR_NOTE)))])
    }

    pub(super) fn result<'t>(&mut self, method: Method, mut result: Json<'t>) -> Json<'t> {
        let mut list = |name| result.take(name).map(Json::into_elements).unwrap_or_default().into_iter();
        let kept = match method {
            Method::CallTool => self.tool_result(&mut result),
            Method::GetPrompt => {
                let messages = list("messages").filter_map(|message| self.message(message)).collect();
                Json::object([("messages", Some(Json::List(messages)))])
            }
            Method::ReadResource => {
                let contents = list("contents").filter_map(|one| self.read_resource(one)).collect();
                Json::object([("contents", Some(Json::List(contents)))])
            }
            Method::Complete => {
                let none = Json::object([("values", Some(Json::List(Vec::new())))]);
                Json::object([("completion", Some(none))])
            }
            Method::Subscribe | Method::Unsubscribe | Method::GetSkill | Method::ReadDirectory => {
                Json::object([])
            }
        };
        for says_nothing in ["resultType", "ttlMs", "cacheScope"] {
            result.take(says_nothing);
        }
        if let Json::Object(rest) = result {
            count(&mut self.tally, "withheld other", rest.len());
        }
        kept
    }

    fn tool_result<'t>(&mut self, result: &mut Json<'t>) -> Json<'t> {
        let mut structured = result.take("structuredContent").filter(|value| value.leaf() != Some("null"));
        let blocks = result.take("content").map(Json::into_elements).unwrap_or_default();
        if let Some(structured) = &mut structured {
            blocks.iter().for_each(|block| self.copies.add_block(block));
            self.shape = Some(ContentShape::of(structured));
            let roots = self.copies.roots_of(structured);
            (self.tally, self.masked_copies) = mask(self.plan, structured, &roots, self.is_bare());
        }
        let had_blocks = !blocks.is_empty();
        let mut blocks: Vec<_> = blocks.into_iter().filter_map(|block| self.block(block)).collect();
        // Many clients show a model nothing but the content.
        if let Some(structured) = structured.as_ref().filter(|_| had_blocks && self.passed == 0) {
            blocks.insert(0, text_block(&structured.to_text()));
        }
        // Nor does it see `_meta`, and would take some rows for all.
        if self.tally.keys().chain(self.of_texts.keys()).any(|what| what.starts_with(ROWS)) {
            blocks.push(text_block(ROWS_NOTE));
        }
        let is_error = result.take("isError").filter(|value| matches!(value.leaf(), Some("true" | "false")));
        Json::object([
            ("content", Some(Json::List(blocks))),
            ("structuredContent", structured),
            ("isError", is_error),
        ])
    }

    fn message<'t>(&mut self, mut message: Json<'t>) -> Option<Json<'t>> {
        let role = message.take("role").filter(is_role).unwrap_or_else(|| Json::string("user"));
        let content = self.block(message.take("content")?)?;
        Some(Json::object([("role", Some(role)), ("content", Some(content))]))
    }

    fn block<'t>(&mut self, mut block: Json<'t>) -> Option<Json<'t>> {
        let kind = block.take("type");
        let kept = match kind.as_ref().and_then(Json::text).as_deref() {
            Some("text") => self.text(block.take("text")).map(|text| ("text", text)),
            Some("resource") => {
                let mut resource = block.take("resource")?;
                self.text(resource.take("text")).map(|text| ("resource", resource_with(&mut resource, text)))
            }
            _ => Err(Omission::Withheld("withheld content")),
        };
        match kept {
            Ok((name, kept)) => {
                let annotations = block.take("annotations").map(annotations);
                Some(Json::object([("type", kind), (name, Some(kept)), ("annotations", annotations)]))
            }
            Err(left) => self.needs_note(left).then(|| text_block(NOTE)),
        }
    }

    fn read_resource<'t>(&mut self, mut resource: Json<'t>) -> Option<Json<'t>> {
        match self.text(resource.take("text")) {
            Ok(text) => Some(resource_with(&mut resource, text)),
            Err(left) => self.needs_note(left).then(|| {
                resource.take("mimeType");
                resource_with(&mut resource, Json::string(NOTE))
            }),
        }
    }

    fn text<'t>(&mut self, quoted: Option<Json<'t>>) -> Result<Json<'t>, Omission> {
        let quoted = quoted.ok_or(Omission::Withheld("withheld content"))?;
        if quoted.leaf() == Some(r#""""#) {
            return Ok(quoted);
        }
        if let Some(masked) = self.copy(&quoted) {
            return masked;
        }
        let text = quoted.text();
        let fits =
            |value: &Json<'_>| self.shape.as_ref().map_or(value.leaf().is_none(), |shape| shape.fits(value));
        let mut value =
            text.as_deref().and_then(Json::parse).filter(fits).ok_or(Omission::Withheld("withheld text"))?;
        self.pass()?;
        let roots = wrappers_of(&value);
        let (tally, _) = mask(self.plan, &mut value, &roots, self.is_bare());
        if tally.is_empty() {
            return Ok(quoted.clone());
        }
        for (what, times) in tally {
            *self.of_texts.entry(what).or_default() += times;
        }
        Ok(Json::string(&value.to_text()))
    }

    /// Gives JSON that the structured content repeats whatever became of it there. `None` for other texts.
    fn copy<'t>(&mut self, quoted: &Json<'t>) -> Option<Result<Json<'t>, Omission>> {
        (!self.copies.found.is_empty()).then_some(())?;
        let mut fingerprints = self.copies.fingerprints(quoted);
        let is_json = fingerprints.len() > 1;
        fingerprints.retain(|fingerprint| is_json && self.copies.found.contains(fingerprint));
        let outcomes = fingerprints.iter().filter_map(|fingerprint| self.masked_copies.get(fingerprint));
        let masked = match outcomes.min_by_key(|masked| masked.as_ref().map_or(usize::MAX, String::len)) {
            Some(masked) => masked.as_deref().map_or_else(|| quoted.clone(), Json::string),
            None => return (!fingerprints.is_empty()).then_some(Err(Omission::Removed)),
        };
        Some(self.pass().map(|()| masked))
    }

    /// Some servers send each row as a text of its own.
    fn pass(&mut self) -> Result<(), Omission> {
        if self.plan.rows_max.is_some_and(|rows_max| self.passed >= rows_max) {
            return Err(Omission::Row);
        }
        self.passed += 1;
        Ok(())
    }

    /// Counts a part that is left out. One note stands for all that are withheld.
    fn needs_note(&mut self, left: Omission) -> bool {
        match left {
            Omission::Removed => false,
            Omission::Row => {
                count(&mut self.of_texts, ROWS, 1);
                false
            }
            Omission::Withheld(what) => {
                count(&mut self.tally, what, 1);
                !std::mem::replace(&mut self.has_note, true)
            }
        }
    }
}

/// Why a part is left out.
#[derive(Clone, Copy)]
enum Omission {
    Row,
    /// It repeats what was taken out of the structured content, where it is counted.
    Removed,
    Withheld(&'static str),
}

fn text_block(text: &str) -> Json<'static> {
    Json::object([("type", Some(Json::string("text"))), ("text", Some(Json::string(text)))])
}

fn resource_with<'t>(resource: &mut Json<'t>, text: Json<'t>) -> Json<'t> {
    let [uri, mime_type] = ["uri", "mimeType"].map(|name| resource.take(name).filter(Json::is_string));
    Json::object([("uri", uri), ("mimeType", mime_type), ("text", Some(text))])
}

fn is_role(role: &Json<'_>) -> bool {
    matches!(role.text().as_deref(), Some("user" | "assistant"))
}

/// Keeps for whom a block is meant.
fn annotations(mut all: Json<'_>) -> Json<'_> {
    let audience =
        all.take("audience").map(|roles| roles.into_elements().into_iter().filter(is_role).collect());
    Json::object([
        ("audience", audience.map(Json::List)),
        ("priority", all.take("priority").filter(Json::is_number)),
    ])
}
