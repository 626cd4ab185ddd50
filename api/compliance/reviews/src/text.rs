//! The wording for a grant's use and outcome.

use only1mcp_domain::model::ReviewOutcome;
use only1mcp_proto::admin as pb;
use only1mcp_text::time::utc;

/// Returns the date of the last use, or why there is none. `never` is said only if the grant's whole life is recorded.
pub fn last_use(usage: &pb::GrantUsage) -> String {
    if usage.last_used_at_ms > 0 {
        utc(usage.last_used_at_ms, "%F")
    } else if !usage.recorded {
        "not recorded".to_owned()
    } else if usage.recorded_since_ms > 0 {
        format!("not since {}", utc(usage.recorded_since_ms, "%F"))
    } else {
        "never".to_owned()
    }
}

/// Returns the permissions that were never used. A last entry counts those that are not named.
pub fn unused_permissions(usage: &pb::GrantUsage) -> Vec<String> {
    let more = usage.unused_permission_count.saturating_sub(usage.unused_permissions.len() as u64);
    usage.unused_permissions.iter().cloned().chain((more > 0).then(|| format!("and {more} more"))).collect()
}

pub fn outcome_label(outcome: ReviewOutcome) -> &'static str {
    match outcome {
        ReviewOutcome::Kept => "Kept",
        ReviewOutcome::Revoked => "Revoked",
        ReviewOutcome::NotReviewed => "Not reviewed",
        ReviewOutcome::AutoRevoked => "Not reviewed, revoked at the deadline",
        ReviewOutcome::Removed => "Removed outside the review",
        ReviewOutcome::Changed => "Changed outside the review",
    }
}

/// Says where a grant comes from, and so where it should be removed too. Empty for a grant that was made by hand.
pub fn remedy(item: &pb::ReviewItem) -> String {
    match item.managed_by.split_once(' ') {
        Some(("source", name)) => {
            format!("Comes from the files of {name}, which cannot restore it once it is revoked.")
        }
        Some((_, provider)) => {
            format!("Comes from a group at {provider}, which cannot restore it once it is revoked.")
        }
        None => String::new(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unknown_use_is_never_called_never() {
        let text = |recorded, recorded_since_ms, last_used_at_ms| {
            last_use(&pb::GrantUsage { recorded, recorded_since_ms, last_used_at_ms, ..Default::default() })
        };
        assert_eq!(text(true, 0, 0), "never");
        assert_eq!(text(false, 0, 0), "not recorded");
        assert_eq!(text(true, 86_400_000, 0), "not since 1970-01-02");
        assert_eq!(text(true, 1, 2 * 86_400_000), "1970-01-03");
    }
}
