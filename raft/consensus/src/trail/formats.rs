//! When a node may write compressed segments and cost files, and archive them.

use only1mcp_domain::{State, limits};

/// False while the cluster of an old release waits for its level to be raised, because that release may be started again.
pub(super) fn may_convert(state: &State) -> bool {
    state.feature_level() >= limits::RELEASE_36
}
