//! Tells a rotation of referenced secrets from an edit of an upstream.

use only1mcp_domain::model::Upstream;
use only1mcp_domain::secret_reference::HasSecrets as _;

/// Whether only the values of secrets differ. An edit also changes `updated_at`, and a revoked secret has no value.
pub(super) fn is_rotation(old: &Upstream, new: &Upstream) -> bool {
    let without_secrets = |upstream: &Upstream| {
        let mut upstream = upstream.clone();
        upstream.secret_fields().into_iter().for_each(|field| field.text.clear());
        upstream
    };
    old.id == new.id && without_secrets(old) == without_secrets(new) && new.ensure_resolved().is_ok()
}
