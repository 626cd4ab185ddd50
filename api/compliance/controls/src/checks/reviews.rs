//! Checks that a reviewer has confirmed every grant.

use std::collections::{BTreeMap, BTreeSet};

use only1mcp_domain::ids::RoleId;
use only1mcp_domain::lookup::of_tenant;
use only1mcp_domain::model::CheckStatus::{NotMet, Outside, Unknown};
use only1mcp_domain::model::{Grant, PrincipalKind, ReviewCampaign};
use only1mcp_domain::time::DAY_MS;

use super::{Definition, Exception, Subject, names, when};

/// Counted from a campaign's deadline, so that a yearly review leaves no gap.
const REVIEW_AGE_MS_MAX: u64 = 366 * DAY_MS;
const START: &str =
    "Open a campaign with `ctl compliance review start REVIEW`, and have reviewers decide on every grant.";

pub(crate) const ACCESS_REVIEWS: Definition = Definition {
    name: "access_reviews",
    title: "Access reviews",
    claim: "A reviewer has kept every grant, as it is now, in a campaign of the last year.",
    not_covered: "How carefully reviewers decided, and the grants of operators, which the tenant `system` \
                  checks.",
    exceptions: &[
        Exception {
            id: "uncovered",
            status: NotMet,
            finding: "No scheduled or open access review covers these grants: {}.",
            remedy: "Create a review of all roles with `ctl compliance review create`, and start it.",
            find: |subject| grants(subject, Unreviewed::Uncovered),
        },
        Exception {
            id: "no_campaign",
            status: NotMet,
            finding: "No campaign of the last year has covered these grants: {}.",
            remedy: START,
            find: |subject| grants(subject, Unreviewed::NoCampaign),
        },
        Exception {
            id: "skipped",
            status: NotMet,
            finding: "Their last campaign ended without a decision on these grants: {}.",
            remedy: START,
            find: |subject| grants(subject, Unreviewed::Skipped),
        },
        Exception {
            id: "pending",
            status: Unknown,
            finding: "These grants await a decision in an open campaign: {}.",
            remedy: "Have reviewers decide on what `ctl compliance review pending CAMPAIGN` lists.",
            find: |subject| grants(subject, Unreviewed::Pending),
        },
        Exception {
            id: "changed",
            status: Unknown,
            finding: "These grants, or their roles, were added or changed after the last campaign opened: \
                      {}.",
            remedy: "Wait for the next campaign, or open it now with `ctl compliance review start REVIEW`.",
            find: |subject| grants(subject, Unreviewed::Changed),
        },
        Exception {
            id: "no_grants",
            status: Outside,
            finding: "The tenant has no grant to review.",
            remedy: "Grant roles with `ctl grant create`.",
            find: |subject| {
                let mut holders = subject.state.principals_of(subject.tenant);
                when(holders.all(|holder| subject.grants_of(holder).next().is_none()))
            },
        },
    ],
};

/// Why a grant does not count as reviewed.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Unreviewed {
    Uncovered,
    NoCampaign,
    Skipped,
    Pending,
    Changed,
}

fn grants(subject: &Subject<'_>, wanted: Unreviewed) -> Option<String> {
    let found =
        subject.unreviewed.get_or_init(|| unreviewed(subject)).iter().filter(|(why, _)| *why == wanted);
    names(found.map(|(_, grant)| format!("{} of {}", grant.role, grant.principal)))
}

fn unreviewed<'s>(subject: &Subject<'s>) -> Vec<(Unreviewed, &'s Grant)> {
    let (state, tenant) = (subject.state, subject.tenant);
    let recent =
        state.review_campaigns(tenant).filter(|one| subject.age_ms(one.deadline_ms) <= REVIEW_AGE_MS_MAX);
    let recent: BTreeMap<u64, &ReviewCampaign> = recent.map(|one| (one.first_index, one)).collect();
    let (mut coverages, mut found) = (BTreeMap::new(), Vec::new());
    for holder in state.principals_of(tenant) {
        let kind = if holder.kind == PrincipalKind::Service { "service" } else { "person" };
        for grant in subject.grants_of(holder) {
            let coverage = coverages
                .entry((&grant.role, kind))
                .or_insert_with(|| Coverage::of(subject, &recent, &grant.role, kind));
            let revision = state
                .grants
                .get(&(tenant.clone(), grant.id.clone()))
                .map_or(u64::MAX, |record| record.revision);
            let kept = state.grant_kept_in(grant).iter().filter_map(|index| recent.get(index));
            found
                .extend(coverage.judge(revision, kept.map(|one| one.revision).max()).map(|why| (why, grant)));
        }
    }
    found
}

/// How the grants of one role to one kind of principal are reviewed. A campaign is given by the revision that it froze.
struct Coverage {
    last_ended: Option<u64>,
    last_open: Option<u64>,
    is_scheduled: bool,
    /// The last change of the role, or of one that it inherits from.
    role_revision: u64,
}

impl Coverage {
    fn of(subject: &Subject<'_>, recent: &BTreeMap<u64, &ReviewCampaign>, role: &RoleId, kind: &str) -> Self {
        let covers = |roles: &[String], wanted: &str| {
            (roles.is_empty() || roles.iter().any(|id| id == role.as_str()))
                && (wanted.is_empty() || wanted == kind)
        };
        let last = |is_open: bool| {
            let mut covering = recent.values().filter(|one| covers(&one.roles, &one.principal_kind));
            covering.rfind(|one| one.is_open(subject.state.log_time.0) == is_open).map(|one| one.revision)
        };
        let mut reviews = of_tenant(&subject.state.plain.access_reviews, subject.tenant);
        Self {
            last_ended: last(false),
            last_open: last(true),
            is_scheduled: reviews.any(|one| one.next_at_ms > 0 && covers(&one.roles, &one.principal_kind)),
            role_revision: role_revision(subject, role),
        }
    }

    /// `kept_in`: the last recent campaign that kept some version of the grant.
    fn judge(&self, grant_revision: u64, kept_in: Option<u64>) -> Option<Unreviewed> {
        let has_missed = |campaign: Option<u64>| campaign >= Some(grant_revision) && campaign > kept_in;
        if has_missed(self.last_ended) {
            Some(Unreviewed::Skipped)
        } else if kept_in >= Some(grant_revision.max(self.role_revision)) {
            None
        } else if has_missed(self.last_open) {
            Some(Unreviewed::Pending)
        } else if !self.is_scheduled {
            Some(Unreviewed::Uncovered)
        } else if self.last_ended.or(self.last_open).is_none() {
            Some(Unreviewed::NoCampaign)
        } else {
            Some(Unreviewed::Changed)
        }
    }
}

/// Built-in roles never change, and have the revision 0.
fn role_revision(subject: &Subject<'_>, start: &RoleId) -> u64 {
    let (mut seen, mut open, mut newest) = (BTreeSet::from([start]), vec![start], 0);
    while let Some(id) = open.pop() {
        let Some(record) = subject.state.roles.get(&(subject.tenant.clone(), id.clone())) else { continue };
        newest = newest.max(record.revision);
        open.extend(record.value.inherits_from.iter().filter(|parent| seen.insert(*parent)));
    }
    newest
}
