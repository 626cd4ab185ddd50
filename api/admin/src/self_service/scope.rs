//! How much of its owner's data the credential of a request reaches.

use only1mcp_domain::ids::ApiKeyId;

use crate::call::AdminCall;
use crate::ports::View;

/// Returns the caller's key if a program or another person may hold it. Such a key sees only itself.
pub(super) fn scoped_key<'c>(call: &'c AdminCall, view: &View) -> Option<&'c ApiKeyId> {
    let is_scoped =
        |id: &&ApiKeyId| view.state.api_keys.get(*id).is_none_or(|key| !view.state.is_owner(&key.value));
    call.identity.key.as_ref().filter(is_scoped)
}
