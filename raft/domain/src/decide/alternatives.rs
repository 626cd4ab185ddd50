//! Finds other role paths that allow the same request, for a caller whose deciding path has used up its limit.

use crate::decide::permissions::HashedAction;
use crate::decide::{CompiledPolicy, Evidence, Request};

impl CompiledPolicy {
    /// Returns the other paths that allow the request, in the order of grant and role ids. Those that rest on a waived
    /// second factor come last. `first` is the result of [`CompiledPolicy::decide`]; all its parts that do not depend
    /// on the path are taken over.
    pub fn alternatives(&self, request: &Request<'_>, first: &Evidence) -> Vec<Evidence> {
        let named = self.named_by(request);
        let facts = named.facts(request);
        let Ok(caller) = named.identify(request, &facts) else { return Vec::new() };
        let others = caller.paths(HashedAction::new(request.action, named.offered.class), &facts);
        let others = others.filter(|other| other.failures.is_empty() && other.proof() != first.path);
        let mut others: Vec<_> = others
            .filter_map(|other| {
                let evidence = Evidence {
                    path: other.proof(),
                    permission: other.permission?,
                    mfa_waived: first.mfa_waived || other.waived,
                    ..first.clone()
                };
                Some((other.waived, evidence))
            })
            .collect();
        others.sort_by_key(|(waived, _)| *waived);
        others.into_iter().map(|(_, evidence)| evidence).collect()
    }
}
