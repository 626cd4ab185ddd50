//! Remembers the prompts that this node has lately sent, to estimate how much of the next one a provider has cached. The
//! counts in `prompt_sizes.rs` reach all nodes, but miss a prompt that shares only its instructions or part of a message.

use std::collections::HashSet;
use std::hash::{DefaultHasher, Hash as _, Hasher as _};

use only1mcp_domain::decide::ModelTarget;
use parking_lot::Mutex;

use crate::prompt_sizes::CACHE_MS;

/// Of one generation. They stand for half a gigabyte of distinct prompts.
const BLOCKS_MAX: usize = 1 << 18;

#[derive(Default)]
pub(crate) struct SentPrompts(Mutex<Generations>);

#[derive(Default)]
struct Generations {
    current: HashSet<u64>,
    previous: HashSet<u64>,
    started_ms: u64,
}

impl SentPrompts {
    /// Remembers the blocks of a prompt, and returns how many of the first ones the target has had before.
    pub(crate) fn add(&self, target: &ModelTarget, blocks: &[u64], now_ms: u64) -> usize {
        if blocks.is_empty() {
            return 0;
        }
        let mut scope = DefaultHasher::new();
        (target.upstream.tenant.as_str(), target.upstream.id.as_str(), target.model.provider_id())
            .hash(&mut scope);
        let scope = scope.finish();
        let mut sent = self.0.lock();
        let age_ms = now_ms.saturating_sub(sent.started_ms);
        if age_ms >= CACHE_MS || sent.current.len() >= BLOCKS_MAX {
            let last = std::mem::take(&mut sent.current);
            sent.previous = if age_ms < 2 * CACHE_MS { last } else { HashSet::new() };
            sent.started_ms = now_ms;
        }
        let keys = blocks.iter().map(|block| block ^ scope);
        let known =
            keys.clone().take_while(|key| sent.current.contains(key) || sent.previous.contains(key)).count();
        sent.current.extend(keys);
        known
    }
}
