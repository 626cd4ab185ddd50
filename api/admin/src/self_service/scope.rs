//! How much of its owner's data the credential of a request reaches.

use only1mcp_domain::ids::ApiKeyId;

use crate::call::AdminCall;
use crate::ports::View;

/// Returns the caller's key if it is scoped. Such a key is handed to programs, so it sees only itself.
pub(super) fn scoped_key<'c>(call: &'c AdminCall, view: &View) -> Option<&'c ApiKeyId> {
    let is_scoped = |id: &&ApiKeyId| view.state.api_keys.get(*id).is_none_or(|key| key.value.is_scoped());
    call.identity.key.as_ref().filter(is_scoped)
}
