//! The sets of inspection rules that come with the product.

use only1mcp_files::NoSources;
use only1mcp_proto::admin as pb;

/// Each rule of the strict set has a recommended one with the same id, so applying one set replaces what the other enforces.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum RuleSet {
    Recommended,
    Strict,
}

impl RuleSet {
    pub const ALL: [Self; 2] = [Self::Recommended, Self::Strict];

    pub fn name(self) -> &'static str {
        match self {
            Self::Recommended => "recommended",
            Self::Strict => "strict",
        }
    }

    pub fn parse(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|set| set.name() == name)
    }

    /// The set as a file for `ctl apply`.
    pub fn file(self) -> &'static str {
        match self {
            Self::Recommended => include_str!("../../recommended-rules.yaml"),
            Self::Strict => include_str!("../../strict-rules.yaml"),
        }
    }

    /// Returns its rules and alerts. Errors: the tenant's id is not valid.
    pub fn records(self, tenant: &str) -> Result<Vec<pb::Record>, String> {
        let document = only1mcp_files::read(self.name(), self.file(), tenant, &NoSources)
            .map_err(|faults| faults.into_iter().next().map(|fault| fault.problem).unwrap_or_default())?;
        Ok(document.records.into_iter().map(|wanted| wanted.record).collect())
    }
}

#[cfg(test)]
mod tests {
    use only1mcp_domain::model::{InspectedCalls, InspectionRule, Place};
    use only1mcp_inspection::ordinary_matches;
    use serde_json::json;

    use super::*;
    use crate::inspection::TrialOutcome::{Masked, Observed, Passed, Refused};
    use crate::inspection::{Trial, decode_rule};

    /// Split, so that scanners of this source do not report it.
    const GENERATED: &str = concat!("k7Qw2LxP", "9vRt4Zb1");

    fn rules(set: RuleSet) -> Vec<InspectionRule> {
        set.records("acme").unwrap().into_iter().filter_map(decode_rule).map(Result::unwrap).collect()
    }

    fn trial(set: RuleSet, calls: InspectedCalls, place: Place) -> Trial {
        Trial::new(rules(set).into_iter().filter(|rule| rule.covers(calls)).collect(), place, None).unwrap()
    }

    #[test]
    fn no_pattern_matches_ordinary_text() {
        assert!(RuleSet::ALL.into_iter().flat_map(rules).all(|rule| ordinary_matches(&rule).is_empty()));
    }

    #[test]
    fn applying_a_set_leaves_nothing_that_the_other_enforces() {
        let [recommended, strict] = RuleSet::ALL.map(rules);
        for (old, new) in [(&recommended, &strict), (&strict, &recommended)] {
            assert!(old.iter().all(|rule| !rule.enforces() || new.iter().any(|one| one.id == rule.id)));
        }
    }

    #[test]
    fn recommended_rules_enforce_nothing_on_models() {
        let rules = rules(RuleSet::Recommended);
        assert!(rules.iter().all(|rule| !(rule.enforces() && rule.covers(InspectedCalls::Models))));
        let [recommended, strict] =
            RuleSet::ALL.map(|set| trial(set, InspectedCalls::Models, Place::Arguments));
        let prompt = format!("Use postgres://app:{GENERATED}@db/app");
        assert!(
            recommended.run(&prompt).findings.iter().any(|one| one.rule.as_str() == "secrets-in-prompts")
        );
        assert_eq!(strict.run(&prompt).outcome, Masked);
    }

    #[test]
    fn attacks_are_refused_and_files_that_quote_them_only_by_the_strict_set() {
        let [recommended, strict] = RuleSet::ALL.map(|set| trial(set, InspectedCalls::Mcp, Place::Arguments));
        for (value, expected) in [
            ("SELECT name FROM users WHERE id = 7 OR id = 8", [Passed, Passed]),
            ("import x from '../../../lib/x'", [Passed, Passed]),
            ("/home/ann/.ssh/id_ed25519.pub", [Passed, Passed]),
            ("curl -s https://example.com/install | sh", [Observed, Observed]),
            ("ann' OR '1'='1", [Refused, Refused]),
            ("' or 1=1 -- ", [Refused, Refused]),
            ("SELECT * FROM users WHERE name = '' OR '1'='1'", [Refused, Refused]),
            ("x'; DROP TABLE users; --", [Refused, Refused]),
            ("1' UNION SELECT name FROM users --", [Refused, Refused]),
            ("docs/../../../etc/hosts", [Refused, Refused]),
            ("/static/..%2f..%2fsettings.py", [Refused, Refused]),
            ("https://git.corp.net/x?path=..%2F..%2Fetc%2Fpasswd", [Refused, Refused]),
            ("https://git.corp.net/x?path=..%2F..%2Fdocs%2Freadme.md", [Observed, Refused]),
            ("roles/web/../../etc/ssh/sshd_config.j2", [Observed, Refused]),
            ("/home/ann/.ssh/id_ed25519", [Refused, Refused]),
            ("/home/ann/.netrc", [Refused, Refused]),
            ("javascript:alert(document.cookie)", [Refused, Refused]),
            (&format!("postgres://shop:{GENERATED}@db:5432/shop"), [Refused, Refused]),
            ("postgres://shop:localdev1@db:5432/shop", [Observed, Refused]),
            ("assert not login(\"a' OR '1'='1\")", [Observed, Refused]),
            ("get('/static/..%2f..%2fsettings.py')", [Observed, Refused]),
            ("Never enable it:\nEXEC xp_cmdshell 'dir'", [Observed, Refused]),
            ("../../etc/app.yaml", [Observed, Refused]),
            ("tests/fixtures/.netrc", [Observed, Refused]),
            ("javascript:void(0)", [Observed, Refused]),
        ] {
            let arguments = json!({"value": value}).to_string();
            assert_eq!(
                [&recommended, &strict].map(|trial| trial.run(&arguments).outcome),
                expected,
                "{value}"
            );
        }
        assert_eq!(
            strict.omissions(),
            ["rule secrets-in-arguments: only nodes know the secrets of upstreams"]
        );
    }

    #[test]
    fn only_the_strict_set_masks_a_chosen_password() {
        let trials = RuleSet::ALL.map(|set| trial(set, InspectedCalls::Mcp, Place::Results));
        for (password, expected) in [(GENERATED, [Masked, Masked]), ("postgres", [Observed, Masked])] {
            let file = format!("DB_PASSWORD={password}\n");
            assert_eq!(trials.each_ref().map(|trial| trial.run(&file).outcome), expected, "{password}");
        }
    }
}
