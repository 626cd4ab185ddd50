//! Names the settings of upstreams that the detector `upstream_secret` does not search for.

use only1mcp_domain::lookup::of_tenant;
use only1mcp_domain::model::{Detector, InspectionRule, Upstream};
use only1mcp_domain::redact::CredentialName;
use only1mcp_inspection::unsearched_settings;

use super::check::{Code, Lint, LintFinding};

/// Decrypting an upstream's settings takes about as long as this many comparisons.
const STEPS_PER_UPSTREAM: usize = 100;

impl Lint<'_> {
    /// Leaves out names such as `PROJECT_KEY`, whose warning nobody could resolve.
    pub(super) fn unsearched_by(&self, rule: &InspectionRule) -> Vec<LintFinding> {
        if !searches_upstreams(rule) {
            return Vec::new();
        }
        let warning = |upstream: &Upstream| {
            let text = self.unsearched(upstream, |class| class != CredentialName::Ambiguous)?;
            Some((Code::UnsearchedSecret, text, vec![self.name("upstream", &upstream.id)]))
        };
        of_tenant(&self.state.upstreams, self.tenant).filter_map(warning).collect()
    }

    pub(super) fn of_upstream(&self, upstream: &Upstream) -> Option<LintFinding> {
        let rule = of_tenant(&self.state.plain.inspection_rules, self.tenant)
            .find(|rule| searches_upstreams(rule))?;
        let text = self.unsearched(upstream, |_| true)?;
        Some((Code::UnsearchedSecret, text, vec![self.name("inspection_rule", &rule.id)]))
    }

    fn unsearched(&self, upstream: &Upstream, counts: fn(CredentialName) -> bool) -> Option<String> {
        if !upstream.enabled || !self.spend(STEPS_PER_UPSTREAM) {
            return None;
        }
        let decrypted = self.node.decrypted_upstream(self.state, upstream);
        let settings = unsearched_settings(decrypted.as_ref().unwrap_or(upstream)).into_iter();
        let names: Vec<String> =
            settings.filter(|(_, class)| counts(*class)).map(|(name, _)| format!("`{name}`")).collect();
        (!names.is_empty()).then(|| {
            format!(
                "`upstream_secret` does not search for {} of upstream {}, because ordinary text would match: give each \
                 credential a long, generated value",
                names.join(", "),
                upstream.id
            )
        })
    }
}

fn searches_upstreams(rule: &InspectionRule) -> bool {
    rule.detectors.iter().any(|name| Detector::select(name).contains(&Detector::UpstreamSecret))
}
