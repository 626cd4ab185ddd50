//! Judges a member's derived data. Queries are correct without it, so its problems are warnings.

use only1mcp_proto::admin as pb;
use only1mcp_proto::model::DerivedKind;

use super::findings::Findings;

/// The state of one kind of derived data, from best to worst.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum DerivedState {
    Current,
    Building,
    Unknown,
    OverBudget,
    Failing,
}

impl DerivedState {
    pub fn of(kind: &DerivedKind) -> Self {
        match kind.pending {
            _ if !kind.failure.is_empty() => Self::Failing,
            _ if kind.over_budget() > 0 => Self::OverBudget,
            None => Self::Unknown,
            Some(0) => Self::Current,
            Some(_) => Self::Building,
        }
    }

    pub fn name(self) -> &'static str {
        match self {
            Self::Current => "current",
            Self::Building => "building",
            Self::Unknown => "unknown",
            Self::OverBudget => "over budget",
            Self::Failing => "failing",
        }
    }
}

pub(super) fn check(member: &pb::MemberStatus, found: &mut Findings) {
    for kind in member.derived.iter().flat_map(|derived| &derived.kinds) {
        let subject = format!("{} {}", member.name, kind.name);
        if !kind.failure.is_empty() {
            let advice = "remove that cause; the node retries by itself, and queries are slower meanwhile";
            found.soon("DerivedDataFailing", &subject, format!("cannot be built: {}", kind.failure), advice);
        }
        if kind.over_budget() > 0 {
            let detail = "older periods exceed the disk budget, so queries of them are slow".to_owned();
            let advice = "raise `derived_bytes_max` in node.yaml, or enlarge the disk of its data_dir";
            found.soon("DerivedDataOverBudget", &subject, detail, advice);
        }
    }
}

#[cfg(test)]
mod tests {
    use only1mcp_proto::model::DerivedData;

    use super::*;

    #[test]
    fn only_failures_and_the_budget_warn() {
        for (pending, over_budget, failure, state, problems) in [
            (None, None, "", "unknown", ""),
            (Some(0), Some(0), "", "current", ""),
            (Some(3), Some(0), "", "building", ""),
            (Some(0), Some(1), "", "over budget", "DerivedDataOverBudget"),
            (None, None, "I/O error", "failing", "DerivedDataFailing"),
        ] {
            let kind =
                DerivedKind { pending, over_budget, failure: failure.to_owned(), ..Default::default() };
            assert_eq!(DerivedState::of(&kind).name(), state);
            let derived = Some(DerivedData { bytes_max: None, kinds: vec![kind] });
            let mut found = Findings::new(String::new());
            check(&pb::MemberStatus { derived, ..Default::default() }, &mut found);
            assert_eq!(found.in_order().map(|(problem, _)| problem.1).collect::<String>(), problems);
        }
    }
}
