//! Campaigns of access reviews: what they freeze, who decides, how they end, and their bounds.

use only1mcp_domain::Rejection;
use only1mcp_domain::audit::{EventKind, carries_proposer_signature};
use only1mcp_domain::command::{Actor, Command, RecordCommand};
use only1mcp_domain::ids::{NodeId, RecordId};
use only1mcp_domain::limits::*;
use only1mcp_domain::model::*;
use only1mcp_domain::row::RowValue;
use only1mcp_domain::state::Versioned;
use only1mcp_domain::time::TimestampMs;

use crate::apply_world::*;
use crate::limits::{assert_maximum, with_rows};
use crate::logins::{at_level, put};

const DAY_MS: u64 = 86_400_000;
/// The campaign that opens at `START_MS`.
const CAMPAIGN: &str = "all-2027-01-15";

fn id(text: &str) -> RecordId {
    RecordId::new(text).unwrap()
}

/// `bot` has no role.
fn review() -> AccessReview {
    AccessReview::new(tenant_id("acme"), id("all"), vec!["bot".to_owned(), "dev".to_owned()])
}

fn step(step: ReviewStep, grants: &[&str]) -> Command {
    Command::Review(ReviewCommand {
        tenant: tenant_id("acme"),
        id: id(if step == ReviewStep::Start { "all" } else { CAMPAIGN }),
        step,
        grants: grants.iter().map(|grant| grant_id(grant)).collect(),
        reason: String::new(),
    })
}

fn started(mut world: World, review: AccessReview) -> World {
    world.must(put(review));
    world.must(step(ReviewStep::Start, &[]));
    world
}

fn acme() -> World {
    at_level(RELEASE_24)
}

fn decide(world: &mut World, by: &Actor, verdict: ReviewStep, grants: &[&str]) -> Result<(), Rejection> {
    world.submit(by, step(verdict, grants)).outcome.map(drop)
}

fn campaign(world: &World) -> ReviewCampaign {
    world.state.review_campaign(&tenant_id("acme"), &id(CAMPAIGN)).unwrap().clone()
}

/// Returns `GRANT OUTCOME` of each outcome event.
fn outcomes(world: &World) -> Vec<String> {
    let events = world.events.iter().filter(|event| event.action == REVIEW_OUTCOME_ACTION);
    events
        .map(|event| format!("{} {}", event.detail("grant").unwrap(), event.detail("outcome").unwrap()))
        .collect()
}

fn count(world: &World, action: &str) -> usize {
    world.events.iter().filter(|event| event.action == action).count()
}

fn exists(world: &World, grant: &str) -> bool {
    world.state.grants.contains_key(&(tenant_id("acme"), grant_id(grant)))
}

fn tick_on_day(world: &mut World, day: u64) {
    world.now_ms = START_MS + day * DAY_MS;
    world.submit(&node(1), Command::Tick { node: NodeId(1) }).outcome.unwrap();
}

/// Returns a world with `count` more grants of the role `viewer`, named `v00000` and so on.
fn with_viewers(count: usize) -> World {
    let row = |value: AnyRecord| RowValue::from(Versioned { revision: 1, value });
    let rows = (0..count).map(|number| row(grant("acme", &format!("v{number:05}"), "ann", "viewer").into()));
    with_rows(&acme(), rows)
}

#[test]
fn a_campaign_closes_by_the_horizon() {
    let review = AccessReview { revoke_unreviewed: true, ..review() };
    let mut world = started(at_level(release_35::RECOVERY), review);
    tick_on_day(&mut world, 400);
    assert!(exists(&world, "g-dev") && count(&world, REVIEW_OPEN_ACTION) == 1);
    crate::clock::confirm(&mut world);
    assert!(!exists(&world, "g-dev") && campaign(&world).closed_at_ms > 0);
}

#[test]
fn reviews_wait_for_their_feature_level() {
    let mut world = at_level(RELEASE_24 - 1);
    world.refused(put(review()));
    assert!(world.refused(step(ReviewStep::Start, &[])).to_string().contains("feature level 24"));
}

#[test]
fn reviewer_without_a_role_decides_and_the_last_decision_closes() {
    let (mut world, bot) = (started(acme(), review()), by_key("acme", "bot"));
    world.must(put(grant("acme", "later", "dev", "viewer")));
    assert!(decide(&mut world, &bot, ReviewStep::Revoke, &["g-dev", "later"]).is_err());
    assert!(exists(&world, "g-dev") && outcomes(&world).is_empty());

    decide(&mut world, &bot, ReviewStep::Keep, &["g-ann"]).unwrap();
    assert!(decide(&mut world, &bot, ReviewStep::Revoke, &["g-ann"]).is_err(), "decisions are final");
    world.assert_mirrored();
    decide(&mut world, &bot, ReviewStep::Revoke, &["g-dev"]).unwrap();
    assert!(!exists(&world, "g-dev") && world.state.policy_revision.0 == world.state.last_applied);
    assert_eq!(outcomes(&world), ["g-ann kept", "g-dev revoked"]);
    let revoked = world.events.iter().find(|event| event.kind == EventKind::RoleRevoked).unwrap();
    assert_eq!((revoked.actor.id.as_str(), carries_proposer_signature(&revoked.action)), ("bot", false));
    assert_eq!(world.last_event().action, REVIEW_CLOSE_ACTION);
    assert_eq!(campaign(&world).last_index, world.state.chain.index.0);
    world.assert_mirrored();
}

#[test]
fn only_reviewers_decide_and_never_on_their_own_grants() {
    let mut world = started(acme(), review());
    let for_tools = ApiKey { tools: vec![glob("*")], ..key("acme", "bot", "for-tools") };
    world.must(Command::Record(RecordCommand::CreateApiKey(for_tools)));
    let limited = Actor { key: Some(key_id("for-tools")), ..by_key("acme", "bot") };
    for actor in [by_key("acme", "dev"), by_key("acme", "ann"), operator(), limited] {
        let refused = decide(&mut world, &actor, ReviewStep::Keep, &["g-dev"]);
        assert!(matches!(refused, Err(Rejection::Forbidden { .. })), "{actor:?}: {refused:?}");
    }
    assert!(decide(&mut world, &by_key("acme", "bot"), ReviewStep::End, &[]).is_err());
    let last = decide(&mut world, &by_key("acme", "dev"), ReviewStep::Revoke, &["g-ann"]);
    assert!(last.unwrap_err().to_string().contains("last grant of an administrator"));
}

#[test]
fn team_reviewer_decides_for_the_team_only() {
    let team_reviewers = [("web".to_owned(), "bot".to_owned())].into();
    let review = AccessReview { reviewers: vec!["ann".to_owned()], team_reviewers, ..review() };
    let (mut world, bot) = (started(acme(), review), by_key("acme", "bot"));
    world.must(put(Attribution {
        tenant: tenant_id("acme"),
        id: id("principal/dev"),
        cost_center: String::new(),
        team: "web".to_owned(),
        cost_center_attribute: String::new(),
        team_attribute: String::new(),
        group: String::new(),
    }));
    assert!(matches!(
        decide(&mut world, &bot, ReviewStep::Keep, &["g-ann"]),
        Err(Rejection::Forbidden { .. })
    ));
    decide(&mut world, &bot, ReviewStep::Keep, &["g-dev"]).unwrap();
}

#[test]
fn grants_that_are_changed_elsewhere_get_an_outcome() {
    let mut world = started(acme(), review());
    world.must(put(grant("acme", "g-ann", "ann", "viewer")));
    let (tenant, principal) = (tenant_id("acme"), principal_id("dev"));
    world.must(Command::Record(RecordCommand::DeletePrincipal { tenant, principal, if_revision: None }));
    assert_eq!(outcomes(&world), ["g-ann changed", "g-dev removed"]);
    assert!(campaign(&world).is_closed());
    world.assert_mirrored();
}

#[test]
fn silence_revokes_only_if_configured_and_only_at_the_deadline() {
    for (revoke_unreviewed, is_early, outcome) in [
        (false, false, "g-dev not_reviewed"),
        (true, true, "g-dev not_reviewed"),
        (true, false, "g-dev auto_revoked"),
    ] {
        let mut world = started(acme(), AccessReview { revoke_unreviewed, ..review() });
        for day in [6, 7, 8, 13] {
            tick_on_day(&mut world, day);
        }
        assert_eq!((count(&world, REVIEW_REMIND_ACTION), campaign(&world).pending()), (2, 2));
        if is_early {
            world.must(step(ReviewStep::End, &[]));
        }
        tick_on_day(&mut world, 14);
        // The only administrator stays.
        assert_eq!(outcomes(&world), ["g-ann not_reviewed", outcome]);
        assert_eq!(exists(&world, "g-dev"), outcome.ends_with("not_reviewed"));
        assert!(decide(&mut world, &by_key("acme", "bot"), ReviewStep::Keep, &["g-ann"]).is_err());
        world.assert_mirrored();
    }
}

#[test]
fn silence_revokes_nothing_that_nobody_could_review() {
    let mut world = started(acme(), AccessReview { revoke_unreviewed: true, ..review() });
    let (tenant, principal) = (tenant_id("acme"), principal_id("bot"));
    world.must(Command::Record(RecordCommand::DeletePrincipal { tenant, principal, if_revision: None }));
    tick_on_day(&mut world, 14);
    assert_eq!(outcomes(&world), ["g-ann not_reviewed", "g-dev not_reviewed"]);
}

#[test]
fn remaining_administrator_must_last_and_be_able_to_authenticate() {
    let (mut world, dev) = (started(acme(), review()), by_key("acme", "dev"));
    world.must(put(principal("acme", "eve")));
    world.must(put(grant("acme", "keyless", "eve", "admin")));
    let expires_at = Some(TimestampMs(START_MS + DAY_MS));
    world.must(put(Grant { expires_at, ..grant("acme", "temporary", "bot", "admin") }));
    assert!(decide(&mut world, &dev, ReviewStep::Revoke, &["g-ann"]).is_err());
    world.must(put(grant("acme", "lasting", "bot", "admin")));
    decide(&mut world, &dev, ReviewStep::Revoke, &["g-ann"]).unwrap();
}

#[test]
fn campaigns_recur_within_their_scope_and_expire() {
    let mut world = acme();
    world.must(put(grant("acme", "g-bot", "bot", "developer")));
    let roles = vec!["developer".to_owned()];
    world.must(put(AccessReview { roles, principal_kind: "service".to_owned(), ..review() }));
    // The second quarter begins 76 days after `START_MS`.
    for day in [75, 76, 77, 90] {
        tick_on_day(&mut world, day);
    }
    assert_eq!(
        (count(&world, REVIEW_OPEN_ACTION), outcomes(&world)),
        (1, vec!["g-bot not_reviewed".to_owned()])
    );
    let has_first =
        |world: &World| world.state.review_campaign(&tenant_id("acme"), &id("all-2027-04-01")).is_some();
    assert!(has_first(&world));
    tick_on_day(&mut world, 4_000);
    assert!(!has_first(&world) && count(&world, REVIEW_OPEN_ACTION) == 2);
}

#[test]
fn large_campaign_closes_in_bounded_steps() {
    let mut world = started(with_viewers(FORGET_PER_ENTRY_MAX), review());
    tick_on_day(&mut world, 14);
    assert_eq!(outcomes(&world).len(), FORGET_PER_ENTRY_MAX);
    let revoke = RecordCommand::RevokeGrant { tenant: tenant_id("acme"), grant: grant_id("v00000") };
    world.must(Command::Record(revoke));
    assert_eq!(outcomes(&world).len(), FORGET_PER_ENTRY_MAX + 2, "no grant has two outcomes");
    assert!(campaign(&world).is_closed());
}

#[test]
fn review_grants_scanned_max() {
    // With `g-ann`, `g-dev` and `z`.
    for (viewers, closes_at_once) in
        [(REVIEW_GRANTS_SCANNED_MAX - 3, true), (REVIEW_GRANTS_SCANNED_MAX - 2, false)]
    {
        let mut world = with_viewers(viewers);
        world.must(put(grant("acme", "z", "dev", "auditor")));
        let mut world = started(world, AccessReview { roles: vec!["auditor".to_owned()], ..review() });
        tick_on_day(&mut world, 14);
        assert_eq!(campaign(&world).is_closed(), closes_at_once);
        tick_on_day(&mut world, 14);
        assert_eq!(outcomes(&world), ["z not_reviewed"]);
    }
}

#[test]
fn review_decisions_max() {
    let mut world = started(with_viewers(REVIEW_DECISIONS_MAX + 1), review());
    let ids: Vec<String> = (0..=REVIEW_DECISIONS_MAX).map(|number| format!("v{number:05}")).collect();
    let ids: Vec<&str> = ids.iter().map(String::as_str).collect();
    assert!(decide(&mut world, &by_key("acme", "bot"), ReviewStep::Revoke, &ids).is_err());
    decide(&mut world, &by_key("acme", "bot"), ReviewStep::Revoke, &ids[1..]).unwrap();
    assert_eq!(campaign(&world).pending(), 3);
}

#[test]
fn review_days_max_and_review_id_bytes_max() {
    let (world, days_max) = (acme(), usize::try_from(REVIEW_DAYS_MAX).unwrap());
    let days = |days: usize| u32::try_from(days).unwrap();
    assert_maximum(&world, days_max, |n| put(AccessReview { duration_days: days(n), ..review() }));
    assert_maximum(&world, days_max, |n| put(AccessReview { reminder_days: days(n), ..review() }));
    assert_maximum(&world, REVIEW_ID_BYTES_MAX, |n| put(AccessReview { id: id(&"a".repeat(n)), ..review() }));
}

#[test]
fn unused_permissions_named_max() {
    for held in [UNUSED_PERMISSIONS_NAMED_MAX, UNUSED_PERMISSIONS_NAMED_MAX + 1] {
        let mut world = acme();
        let texts: Vec<String> = (0..held).map(|number| format!("ToolExecute(t{number})")).collect();
        world.must(put_role("acme", "many", &Vec::from_iter(texts.iter().map(String::as_str)), &[]));
        world.must(put(grant("acme", "many", "ann", "many")));
        let mut world = started(world, review());
        decide(&mut world, &by_key("acme", "bot"), ReviewStep::Keep, &["many"]).unwrap();
        let event = world.events.iter().find(|event| event.action == REVIEW_OUTCOME_ACTION).unwrap();
        assert_eq!(
            event.detail("unused_permissions").unwrap().split(", ").count(),
            UNUSED_PERMISSIONS_NAMED_MAX
        );
        assert_eq!(event.detail("unused_permission_count"), Some(held.to_string().as_str()));
    }
}
