//! Masks the secrets in what is recorded of a call. It needs no rule, because no call depends on it.

use std::sync::LazyLock;

use only1mcp_detectors::{DetectorSet, NOT_CHECKED, mask};
use only1mcp_domain::model::Detector;

static SECRETS: LazyLock<Option<DetectorSet>> = LazyLock::new(|| {
    let all = ["secrets", "credentials"].map(Detector::select).concat();
    DetectorSet::new(&all, &[], &[]).ok()
});

/// Returns `text` with placeholders for keys, tokens and passwords; `None` if it has none.
pub fn without_secrets(text: &str) -> Option<String> {
    let mut found = SECRETS.as_ref()?.find(text);
    found.retain(|one| one.kind != NOT_CHECKED);
    (!found.is_empty()).then(|| mask(text, &found))
}
