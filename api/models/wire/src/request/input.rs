//! Walks messages and their blocks for media, cache writes and references to stored objects. Tool arguments and schemas
//! are the caller's own data, and are not entered.

use std::collections::{BTreeSet, VecDeque};

use super::fields::Fields;
use super::items::{ID_FIELDS, Items};
use super::tool_calls::CallLimit;
use super::{CacheWrite, RequestError};
use crate::Endpoint;
use crate::json::{Cursor, Value};

const TYPE_BYTES_MAX: usize = 128;
/// A turn adds fewer messages to its conversation.
const TURNS_MAX: usize = 128;
const NESTED: &[&str] =
    &["content", "output", "source", "file", "image_url", "environment", "edits", "tool_changes"];
const PLAIN: &[&str] = &[
    "type",
    "role",
    "tools",
    "tool",
    "container_id",
    "file_data",
    "encrypted_content",
    "cache_control",
    "prompt_cache_breakpoint",
];
const AUDIO_AND_VIDEO: &[&str] =
    &["audio", "input_audio", "audio_url", "video", "input_video", "video_url", "input_video_reference"];
pub const STORED: &[&str] = &["file_id", "file_ids", "vector_store_ids"];

/// What the number of input tokens depends on, besides the body's length.
#[derive(Clone, Copy, Default)]
pub struct InputSize {
    /// The bytes of the body that encode images and documents.
    pub media_bytes: usize,
    pub images: u64,
    pub documents: u64,
    pub has_tools: bool,
    pub built_in_tools: u64,
    /// The request turns compaction on.
    pub compacts: bool,
    /// The results of earlier compactions, whose size only the provider knows.
    pub encrypted_summaries: u64,
    /// The provider fetches an image or a document, which may change.
    pub has_remote_media: bool,
    /// The definitions of tools that become input only when a message loads them.
    pub deferred_tool_bytes: u64,
}

impl InputSize {
    /// Returns what was added after `earlier`.
    pub fn since(&self, earlier: &Self) -> Self {
        Self {
            media_bytes: self.media_bytes.saturating_sub(earlier.media_bytes),
            images: self.images - earlier.images,
            documents: self.documents - earlier.documents,
            built_in_tools: self.built_in_tools - earlier.built_in_tools,
            encrypted_summaries: self.encrypted_summaries - earlier.encrypted_summaries,
            ..*self
        }
    }
}

/// What has been found in a request's messages and tools.
pub struct Input {
    pub endpoint: Endpoint,
    pub size: InputSize,
    pub cache_write: CacheWrite,
    pub items: Items,
    pub provider_tools: BTreeSet<String>,
    pub call_limits: Vec<CallLimit>,
    pub container_gb: u64,
    /// A web tool may run code over its results, in further iterations.
    pub filters_results: bool,
    /// The end of each of the conversation's last messages, and the size up to there.
    pub turns: VecDeque<(usize, InputSize)>,
    is_in_settings: bool,
}

impl Input {
    pub fn new(endpoint: Endpoint) -> Self {
        let caches_by_default = matches!(endpoint, Endpoint::Chat | Endpoint::Responses);
        Self {
            endpoint,
            size: InputSize::default(),
            cache_write: if caches_by_default { CacheWrite::Short } else { CacheWrite::None },
            items: Items::default(),
            provider_tools: BTreeSet::new(),
            call_limits: Vec::new(),
            container_gb: 0,
            filters_results: false,
            turns: VecDeque::new(),
            is_in_settings: false,
        }
    }

    /// Consumes text, a message, a block, or a list of them. An item is an element of a request's `input`.
    pub fn content(&mut self, cursor: &mut Cursor<'_>, is_item: bool) -> Result<(), RequestError> {
        match cursor.peek() {
            Some(b'[') => cursor.array(|cursor| self.content(cursor, is_item)),
            Some(b'{') => self.block(cursor, is_item),
            _ => Ok(cursor.skip()?),
        }
    }

    /// Consumes the list of messages or items.
    pub fn conversation(&mut self, cursor: &mut Cursor<'_>, is_item: bool) -> Result<(), RequestError> {
        cursor.array(|cursor| {
            let end = cursor.spanned(|cursor| self.content(cursor, is_item))?.span().end;
            if self.turns.len() == TURNS_MAX {
                self.turns.pop_front();
            }
            self.turns.push_back((end, self.size));
            Ok(())
        })
    }

    /// Consumes `context_management`.
    pub fn context_settings(&mut self, cursor: &mut Cursor<'_>) -> Result<(), RequestError> {
        self.is_in_settings = true;
        let result = self.content(cursor, false);
        self.is_in_settings = false;
        result
    }

    fn block(&mut self, cursor: &mut Cursor<'_>, is_item: bool) -> Result<(), RequestError> {
        let (media_bytes_before, ids_before) = (self.size.media_bytes, self.items.ids.len());
        let block =
            Fields::read(cursor, &[PLAIN, ID_FIELDS, NESTED, STORED, AUDIO_AND_VIDEO], |cursor, name| {
                match name {
                    // Both vendors let a message add tools.
                    "tools" | "tool" => self.tools(cursor),
                    _ if NESTED.contains(&name) => self.content(cursor, false),
                    _ => Ok(cursor.skip()?),
                }
            })?;
        let kind = block.text("type", TYPE_BYTES_MAX)?.unwrap_or_default().to_ascii_lowercase();
        if let Some(name) = block.any_set(STORED) {
            return Err(RequestError::stored(name));
        }
        if block.any_set(AUDIO_AND_VIDEO).is_some() || AUDIO_AND_VIDEO.contains(&kind.as_str()) {
            return Err(RequestError::unmetered("audio or video"));
        }
        self.items.container(&block, "container_id")?;
        if is_item {
            self.items.item(&kind, &block, self.items.ids.len() > ids_before)?;
        }
        if kind.starts_with("compact") {
            self.size.compacts |= self.is_in_settings || kind != "compaction";
            self.size.encrypted_summaries += u64::from(block.any_set(&["encrypted_content"]).is_some());
        }
        if let Some(encoded) = self.count_media(&kind, &block)?.and_then(|name| block.get(name)) {
            // Assigned, so that media nested in media is not subtracted from the text twice.
            self.size.media_bytes = media_bytes_before + encoded.raw().len();
        }
        self.cache_options(&block)
    }

    /// Counts an image or a document, and returns the member that encodes it.
    fn count_media(&mut self, kind: &str, block: &Fields<'_>) -> Result<Option<&'static str>, RequestError> {
        let (count, member) = match kind {
            "image" => (&mut self.size.images, Some("source")),
            "image_url" | "input_image" | "computer_screenshot" => (&mut self.size.images, Some("image_url")),
            "file" => (&mut self.size.documents, Some("file")),
            "input_file" => (&mut self.size.documents, Some("file_data")),
            "document" => match block.object("source", &["type"])? {
                Some(source) if source.has("type", "text") || source.has("type", "content") => {
                    return Ok(None);
                }
                _ => (&mut self.size.documents, Some("source")),
            },
            // Some servers infer a missing type.
            _ if block.get("image_url").is_some() => (&mut self.size.images, None),
            _ => return Ok(None),
        };
        *count += 1;
        self.size.has_remote_media |= !member.and_then(|name| block.get(name)).is_some_and(is_inline);
        Ok(member)
    }

    /// Notes the cache lifetime that a request, block or tool asks for.
    pub fn cache_options(&mut self, fields: &Fields<'_>) -> Result<(), RequestError> {
        for name in ["cache_control", "prompt_cache_options", "prompt_cache_breakpoint"] {
            let Some(options) = fields.object(name, &["ttl", "comparison_response_id"])? else { continue };
            if let Some(name) = options.any_set(&["comparison_response_id"]) {
                return Err(RequestError::stored(name));
            }
            let write = match options.get("ttl") {
                None => CacheWrite::Short,
                Some(ttl) if ttl.is("5m") || ttl.is("30m") => CacheWrite::Short,
                Some(ttl) if ttl.is("1h") => CacheWrite::Long,
                Some(_) => return Err(RequestError::unmetered("a cache `ttl` other than 5m, 30m or 1h")),
            };
            self.cache_write = self.cache_write.max(write);
        }
        Ok(())
    }
}

/// Whether the member that encodes an image or a document has the data itself.
fn is_inline(member: Value<'_>) -> bool {
    let [kind, url, data] = member.pick(["type", "url", "file_data"]);
    let is_base64 = kind.is_some_and(|kind| kind.is("base64"));
    url.or(data).unwrap_or(member).raw().starts_with(b"\"data:") || (is_base64 && url.is_none())
}
