//! The parser's options and bounds, and the wording of its errors.

use serde_saphyr::budget::BudgetBreach;
use serde_saphyr::{DuplicateKeyPolicy, Error, MergeKeyPolicy, Options, UserMessageFormatter};

use crate::hints::with_hint;

/// How much larger than its text a document may be once its aliases are expanded.
pub const EXPANSION_BYTES_MAX: usize = 64 << 20;
/// What a value counts against [`EXPANSION_BYTES_MAX`], without its text.
pub const VALUE_BYTES: usize = 32;
/// The error for a document beyond [`EXPANSION_BYTES_MAX`].
pub const TOO_LARGE: &str =
    "its YAML aliases expand to more than 64 MiB: use fewer aliases, or split the file (YAML_TOO_LARGE)";
/// YAML allows 1,024, but JSON has no such limit.
pub const KEY_CHARS_MAX: usize = 64 << 10;
const DEPTH_MAX: usize = 128;
/// The deserializer recurses, and needs about 17 KB for each level in a debug build. That can exceed the stack of a node's thread.
const STACK_BYTES: usize = DEPTH_MAX * (64 << 10);

/// Runs the deserializer on a stack that holds the deepest document.
pub(crate) fn with_stack<T>(deserialize: impl FnOnce() -> T) -> T {
    stacker::grow(STACK_BYTES, deserialize)
}

/// Only what aliases copy is bounded here. The caller has bounded the text.
pub(crate) fn options(text: &str) -> Options {
    let copied_values_max = EXPANSION_BYTES_MAX / VALUE_BYTES;
    serde_saphyr::serde_yaml! {
        duplicate_keys: DuplicateKeyPolicy::Error,
        merge_keys: MergeKeyPolicy::Merge,
        // An excerpt could show a secret.
        with_snippet: false,
        alias_limits: serde_saphyr::alias_limits! { max_total_replayed_events: copied_values_max },
        budget: serde_saphyr::budget! {
            max_depth: DEPTH_MAX,
            simple_key_max_lookahead: KEY_CHARS_MAX,
            max_total_scalar_bytes: EXPANSION_BYTES_MAX.saturating_add(text.len()),
            max_recorded_anchor_bytes: EXPANSION_BYTES_MAX,
            max_recorded_anchor_events: copied_values_max,
            max_events: usize::MAX,
            max_nodes: usize::MAX,
            max_aliases: usize::MAX,
            max_anchors: usize::MAX,
            max_merge_keys: usize::MAX,
            enforce_alias_anchor_ratio: false,
        },
    }
}

pub(crate) fn message(text: &str, error: &Error) -> String {
    match error.original_error() {
        Error::Budget { breach: BudgetBreach::Depth { .. }, .. } => {
            format!("it is nested deeper than {DEPTH_MAX} levels")
        }
        Error::Budget { .. } | Error::AliasReplayLimitExceeded { .. } => TOO_LARGE.to_owned(),
        _ => with_hint(text, error.render_with_formatter(&UserMessageFormatter)),
    }
}
