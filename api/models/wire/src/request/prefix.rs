//! Identifies the beginnings of a conversation. An agent sends all of it again with each turn, so the input that the
//! provider has counted for one request bounds most of the next.

use std::hash::{DefaultHasher, Hasher as _};

use aws_lc_rs::digest::{Context, SHA256};

use super::ModelRequest;
use super::input::InputSize;
use crate::json::{Cursor, Malformed, Value};

/// A shorter body is held by its bytes.
const BODY_BYTES_MIN: usize = 8 << 10;
/// Settings that change between turns, and do not affect the input. Any other may.
const VARYING: [&str; 11] = [
    "client_metadata",
    "diagnostics",
    "max_completion_tokens",
    "max_output_tokens",
    "max_tokens",
    "metadata",
    "prompt_cache_key",
    "service_tier",
    "stream",
    "stream_options",
    "temperature",
];
/// Clients move these to the end of the conversation with each turn.
const CACHE_MARKERS: [&str; 2] = ["cache_control", "prompt_cache_breakpoint"];

/// The settings of a request, and its conversation up to the end of one message.
#[derive(Clone, Copy)]
pub struct Prefix {
    pub digest: [u8; 32],
    /// What follows it.
    pub(super) rest: InputSize,
    pub(super) rest_text_bytes: u64,
}

impl ModelRequest {
    pub const PROMPT_BLOCK_BYTES: usize = 2 << 10;

    /// Returns a hash of the prompt up to the end of each block, in the order in which providers cache it. They are for
    /// estimates only.
    pub fn prompt_blocks(&self) -> Vec<u64> {
        let (mut hash, mut blocks) = (DefaultHasher::new(), Vec::new());
        if self.body.len() < BODY_BYTES_MIN {
            return blocks;
        }
        let parts = Value::root(&self.body).pick(["tools", "system", "instructions", "messages", "input"]);
        for block in parts.into_iter().flatten().flat_map(|part| part.raw().chunks(Self::PROMPT_BLOCK_BYTES))
        {
            hash.write(block);
            if block.len() == Self::PROMPT_BLOCK_BYTES {
                blocks.push(hash.finish());
            }
        }
        blocks
    }

    /// Returns the latest prefixes, longest first. The first is the whole prompt. There are none if equal text can mean
    /// different input.
    pub fn prefixes(&self) -> Vec<Prefix> {
        let is_stable = !self.size.has_remote_media && self.previous_response_id.is_none();
        let is_worthwhile = self.body.len() >= BODY_BYTES_MIN || self.provider_adds_input();
        let Some((end, whole)) = self.turns.back().filter(|_| is_stable && is_worthwhile) else {
            return Vec::new();
        };
        let Ok(digests) = self.digests() else { return Vec::new() };
        let prefix = |(digest, (at, size)): ([u8; 32], &(usize, InputSize))| {
            let rest = whole.since(size);
            Prefix { digest, rest, rest_text_bytes: end.saturating_sub(at + rest.media_bytes) as u64 }
        };
        digests.into_iter().zip(&self.turns).map(prefix).rev().collect()
    }

    /// Returns a digest for each of `self.turns`.
    fn digests(&self) -> Result<Vec<[u8; 32]>, Malformed> {
        let (mut hash, mut conversation) = (Canonical(Context::new(&SHA256)), None);
        for (key, value) in Value::root(&self.body).members() {
            if self.endpoint.conversation_field().is_some_and(|name| key.is(name)) {
                conversation = Some(value);
            } else if !VARYING.iter().any(|name| key.is(name)) {
                hash.token(key.raw());
                let has_markers = key.is("system") || key.is("tools");
                if has_markers { hash.list(&mut value.cursor())? } else { hash.token(value.raw()) }
            }
        }
        let (mut digests, first_end) = (Vec::new(), self.turns.front().map_or(0, |(end, _)| *end));
        conversation.ok_or(Malformed(0))?.cursor().array(|cursor| {
            if cursor.spanned(|cursor| hash.object(cursor, true))?.span().end >= first_end {
                digests.extend(hash.0.clone().finish().as_ref().first_chunk());
            }
            Ok::<_, Malformed>(())
        })?;
        Ok(digests)
    }
}

/// Hashes messages without their cache markers, and a text like a list of one text block.
struct Canonical(Context);

impl Canonical {
    fn token(&mut self, json: &[u8]) {
        self.0.update(json);
        self.0.update(b",");
    }

    fn list(&mut self, cursor: &mut Cursor<'_>) -> Result<(), Malformed> {
        self.token(b"[");
        match cursor.peek() {
            Some(b'[') => cursor.array(|cursor| self.object(cursor, false))?,
            Some(b'"') => {
                self.token(br#"{,"type","text","text""#);
                self.token(cursor.value()?.raw());
                self.token(b"}");
            }
            _ => self.token(cursor.value()?.raw()),
        }
        self.token(b"]");
        Ok(())
    }

    fn object(&mut self, cursor: &mut Cursor<'_>, is_message: bool) -> Result<(), Malformed> {
        if cursor.peek() != Some(b'{') {
            return cursor.value().map(|value| self.token(value.raw()));
        }
        self.token(b"{");
        cursor.object(|cursor, key| {
            if CACHE_MARKERS.iter().any(|name| key.is(name)) {
                return cursor.skip();
            }
            self.token(key.raw());
            if is_message && key.is("content") {
                self.list(cursor)
            } else {
                cursor.value().map(|value| self.token(value.raw()))
            }
        })?;
        self.token(b"}");
        Ok(())
    }
}
