//! Chooses the seal mode of an admission: that of its tenant or tool, or a stricter one where a rule relies on the log.

use only1mcp_domain::decide::Evidence;
use only1mcp_domain::model::SealMode;

/// INVARIANT: P2, P9
pub(crate) fn seal_mode(evidence: &Evidence, uses_approval: bool, is_declared: bool) -> SealMode {
    // Only the log can guarantee that an approval is used once, and that a decision saw the key's whole exposure.
    let needs_commit = uses_approval || evidence.flow.decided_on.is_some();
    match evidence.seal_mode {
        SealMode::Journaled | SealMode::Sealed if needs_commit => SealMode::BeforeDispatch,
        // The exposure, or the access to declared data, must be in the log before the content reaches the caller.
        SealMode::Journaled if is_declared || exposes(evidence) => SealMode::Sealed,
        mode => mode,
    }
}

fn exposes(evidence: &Evidence) -> bool {
    #[cfg(feature = "mutants")]
    if crate::mutants::exposes_unsealed() {
        return false;
    }
    !evidence.flow.sources().is_empty()
}
