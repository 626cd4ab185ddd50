//! The finding of a campaign's report. It claims no more than the campaign and the search have shown.

use only1mcp_domain::model::ReviewOutcome;
use only1mcp_proto::admin as pb;
use only1mcp_proto::model as m;

/// What the search for calls after the revocations has seen, beside the counts of each grant.
#[derive(Default)]
pub(crate) struct Search {
    /// Calls with a revoked role, under another grant than the revoked one.
    pub(crate) regained_calls: u64,
    /// Other calls of principals who had lost a grant.
    pub(crate) other_calls: u64,
    pub(crate) withheld_calls: u64,
    pub(crate) unreadable_events: u64,
}

fn undecided(campaign: &m::ReviewCampaign) -> u64 {
    [ReviewOutcome::NotReviewed, ReviewOutcome::Changed]
        .iter()
        .filter_map(|outcome| campaign.outcomes.get(outcome.name()))
        .sum()
}

/// Whether the report shows that all grants were reviewed, and that every revocation has held.
pub fn is_conclusive(report: &pb::CampaignReport) -> bool {
    report.used_grants == 0
        && report.gaps.is_empty()
        && !report.revoked.iter().any(|item| item.holds_role_now)
        && report.campaign.as_ref().is_some_and(|campaign| campaign.grants > 0 && undecided(campaign) == 0)
}

/// `revoked` has all revoked grants, which `report` may not.
pub(crate) fn finding(report: &pb::CampaignReport, revoked: &[&pb::ReviewItem], search: &Search) -> String {
    let extent =
        format!("{} of {}, up to audit event {}", report.used_grants, revoked.len(), report.checked_to_index);
    let mut sentences = vec![match (revoked.len(), report.used_grants, search.unreadable_events) {
        (0, ..) => "No revocation was found.".to_owned(),
        (_, 0, 0) => format!("No revoked grant was used afterward: {extent}."),
        (_, 0, _) => format!(
            "It is unknown whether revoked grants were used afterward. The readable events show {extent}."
        ),
        _ => format!("Revoked grants were used afterward: {extent}."),
    }];
    let held = revoked.iter().filter(|item| item.holds_role_now).count() as u64;
    let counts = [
        ("Calls with a revoked role that was granted again, or held in another way", search.regained_calls),
        ("Revoked roles that their holders have again, or still", held),
        ("Later calls of those principals under other grants", search.other_calls),
        ("Grants that stayed without a reviewer's decision", report.campaign.as_ref().map_or(0, undecided)),
    ];
    sentences.extend(
        counts.iter().filter(|(_, count)| *count > 0).map(|(what, count)| format!("{what}: {count}.")),
    );
    if report.campaign.as_ref().is_none_or(|campaign| campaign.grants == 0) {
        sentences.push("The campaign covered no grant.".to_owned());
    }
    if !report.gaps.is_empty() {
        sentences.push("The search has gaps.".to_owned());
    }
    sentences.join(" ")
}
