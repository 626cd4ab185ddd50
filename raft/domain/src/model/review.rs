//! Access reviews and their campaigns, in which reviewers keep or revoke each grant. The fields of both records are
//! documented in `reviews.proto`.

use std::collections::BTreeMap;

use crate::ids::{GrantId, PrincipalId, RecordId, TenantId};
use crate::limits;
use crate::lookup::{Lifetime, Lookup, set_member};
use crate::model::{KindGroup, KindInfo, ReplayImpact, named};
use crate::records::references::{Reference, to_principals};
use crate::records::{CountBound, Keyed as _, Record, sum, texts};
use crate::time::TimestampMs;

// `apply` causes these events, so no proposer signs them. Released verifiers accept that for actions under `admin.`.
pub const REVIEW_OPEN_ACTION: &str = "admin.review.open";
pub const REVIEW_REMIND_ACTION: &str = "admin.review.remind";
/// Each grant of a campaign gets exactly one event of this action.
pub const REVIEW_OUTCOME_ACTION: &str = "admin.review.outcome";
pub const REVIEW_CLOSE_ACTION: &str = "admin.review.close";
pub const REVIEW_REVOKE_ACTION: &str = "admin.grant.revoke";

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct AccessReview {
    pub tenant: TenantId,
    pub id: RecordId,
    pub title: String,
    pub frequency: String,
    pub roles: Vec<String>,
    pub principal_kind: String,
    pub reviewers: Vec<String>,
    pub team_reviewers: BTreeMap<String, String>,
    pub duration_days: u32,
    pub reminder_days: u32,
    pub revoke_unreviewed: bool,
    pub next_at_ms: u64,
}

impl AccessReview {
    /// A quarterly review of all grants, with default settings.
    pub fn new(tenant: TenantId, id: RecordId, reviewers: Vec<String>) -> Self {
        Self {
            tenant,
            id,
            title: String::new(),
            frequency: String::new(),
            roles: Vec::new(),
            principal_kind: String::new(),
            reviewers,
            team_reviewers: BTreeMap::new(),
            duration_days: 0,
            reminder_days: 0,
            revoke_unreviewed: false,
            next_at_ms: 0,
        }
    }

    pub fn duration_days(&self) -> u32 {
        if self.duration_days == 0 { 14 } else { self.duration_days }
    }

    pub fn reminder_days(&self) -> u32 {
        if self.reminder_days == 0 { 7 } else { self.reminder_days }
    }

    /// Returns every reviewer. One may appear several times.
    pub fn all_reviewers(&self) -> impl Iterator<Item = &str> {
        self.reviewers.iter().chain(self.team_reviewers.values()).map(String::as_str)
    }

    /// Returns who may decide on the grants of `holder`, a member of `team`. That is never the holder.
    pub fn reviewers_of(&self, holder: &PrincipalId, team: &str) -> Vec<&str> {
        let of_team = self.team_reviewers.get(team).filter(|one| !self.reviewers.contains(one));
        let all = of_team.into_iter().chain(&self.reviewers).map(String::as_str);
        all.filter(|reviewer| *reviewer != holder.as_str()).collect()
    }
}

named! {
    /// What became of a grant in a campaign.
    ReviewOutcome {
        Kept = "kept",
        Revoked = "revoked",
        NotReviewed = "not_reviewed",
        /// Not reviewed, and therefore revoked at the deadline.
        AutoRevoked = "auto_revoked",
        /// Deleted outside the campaign, before a decision.
        Removed = "removed",
        /// Replaced outside the campaign, before a decision.
        Changed = "changed",
    }
}

impl ReviewOutcome {
    /// Whether the campaign revoked the grant.
    pub fn revokes(self) -> bool {
        matches!(self, Self::Revoked | Self::AutoRevoked)
    }
}

/// One round of an access review. It holds no list of grants: it covers those in its scope that are no newer than its
/// `revision`, and each one's outcome is in the audit trail.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ReviewCampaign {
    pub tenant: TenantId,
    pub id: RecordId,
    pub review: RecordId,
    pub title: String,
    pub roles: Vec<String>,
    pub principal_kind: String,
    pub revoke_unreviewed: bool,
    pub revision: u64,
    pub opened_at_ms: u64,
    pub deadline_ms: u64,
    pub ends_at_ms: u64,
    pub remind_at_ms: u64,
    pub closed_at_ms: u64,
    pub expires_at_ms: u64,
    pub grants: u64,
    pub outcomes: BTreeMap<String, u64>,
    pub cursor: String,
    pub first_index: u64,
    pub last_index: u64,
}

impl ReviewCampaign {
    pub fn is_closed(&self) -> bool {
        self.last_index > 0
    }

    /// Whether reviewers can still decide at `now_ms`.
    pub fn is_open(&self, now_ms: u64) -> bool {
        !self.is_closed() && now_ms < self.ends_at_ms
    }

    pub fn count(&self, outcome: ReviewOutcome) -> u64 {
        self.outcomes.get(outcome.name()).copied().unwrap_or(0)
    }

    /// The number of grants without an outcome.
    pub fn pending(&self) -> u64 {
        self.grants.saturating_sub(self.outcomes.values().sum())
    }
}

named! {
    ReviewStep {
        /// Opens a campaign now.
        Start = "start",
        Keep = "keep",
        Revoke = "revoke",
        /// Closes a campaign before its deadline. That revokes nothing.
        End = "end",
    }
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ReviewCommand {
    pub tenant: TenantId,
    /// The access review for [`ReviewStep::Start`], and otherwise the campaign.
    pub id: RecordId,
    pub step: ReviewStep,
    /// The grants to keep or revoke: all of them, or none.
    pub grants: Vec<GrantId>,
    pub reason: String,
}

impl Record for AccessReview {
    const INFO: KindInfo = KindInfo::new("access_review", "access review")
        .summary("Recurring campaigns in which reviewers keep or revoke grants.")
        .listed(KindGroup::Access, 140)
        .columns("frequency roles reviewers revoke_unreviewed")
        .main("id title frequency reviewers team_reviewers roles duration_days revoke_unreviewed")
        .presets("frequency=quarterly")
        .page("compliance/reviews")
        .on_delete("Its closed campaigns and their reports are kept.")
        .impact(ReplayImpact::None)
        .not_replayed(KindInfo::NOT_ACCESS);
    const BOUND: CountBound = (|_| limits::ACCESS_REVIEWS_PER_TENANT_MAX, "access reviews in one tenant");

    fn size_bytes(&self) -> usize {
        sum([
            texts([self.tenant.as_str(), self.id.as_str(), &self.title, &self.frequency]),
            texts(self.roles.iter().chain([&self.principal_kind]).chain(self.team_reviewers.keys())),
            texts(self.all_reviewers()),
        ])
    }

    fn index(lookup: &mut Lookup, old: Option<&Self>, new: Option<&Self>) {
        for (review, is_stored) in [(old, false), (new, true)] {
            if let Some(review) = review.filter(|review| review.next_at_ms > 0) {
                set_member(&mut lookup.reviews_due, (review.next_at_ms, review.key()), is_stored);
            }
        }
    }

    fn references(&self) -> Vec<Reference> {
        to_principals(&self.tenant, self.all_reviewers())
    }
}

impl Record for ReviewCampaign {
    const INFO: KindInfo = KindInfo::new("review_campaign", "review campaign")
        .summary("The open and closed campaigns of access reviews.")
        .listed(KindGroup::Access, 150)
        .columns("review opened_at grants outcomes")
        .read_only("An access review opens them. They expire with the retention of compliance events.")
        .page("compliance/reviews")
        .impact(ReplayImpact::None);
    const BOUND: CountBound = (|_| limits::REVIEW_CAMPAIGNS_PER_TENANT_MAX, "review campaigns in one tenant");

    fn size_bytes(&self) -> usize {
        sum([
            texts([self.tenant.as_str(), self.id.as_str(), self.review.as_str(), &self.title, &self.cursor]),
            texts(self.roles.iter().chain([&self.principal_kind]).chain(self.outcomes.keys())),
        ])
    }

    fn lifetime(&self) -> Option<Lifetime> {
        self.is_closed().then_some(Lifetime::Until(TimestampMs(self.expires_at_ms)))
    }

    fn index(lookup: &mut Lookup, old: Option<&Self>, new: Option<&Self>) {
        for (campaign, is_stored) in [(old, false), (new, true)] {
            let Some(campaign) = campaign.filter(|campaign| !campaign.is_closed()) else { continue };
            let due_ms = match campaign.pending() {
                0 => 0,
                _ => campaign.remind_at_ms.min(campaign.ends_at_ms),
            };
            set_member(&mut lookup.campaigns_due, (due_ms, campaign.key()), is_stored);
            set_member(&mut lookup.active_campaigns, campaign.key(), is_stored);
        }
    }
}
