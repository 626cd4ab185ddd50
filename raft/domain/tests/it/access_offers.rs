//! Roles and tools that people ask for under an offer, and break-glass.

use only1mcp_domain::Rejection;
use only1mcp_domain::audit::{EventKind, Severity};
use only1mcp_domain::limits::*;
use only1mcp_domain::model::AccessOffer;
use only1mcp_domain::model::*;
use only1mcp_domain::time::TimestampMs;

use crate::apply_world::*;
use crate::approvals::*;
use crate::login_policy::pass_ms;
use crate::logins::{at_level, put, roles};

pub fn offer() -> AccessOffer {
    AccessOffer {
        tenant: tenant_id("acme"),
        id: id("more"),
        askers: vec![role_id("developer")],
        roles: vec![role_id("auditor")],
        tools: vec![glob("vault__*")],
        approvers: approvers(),
        for_ms_max: 2 * HOUR_MS,
        break_glass: false,
        description: String::new(),
        issued_by: None,
    }
}

fn glass() -> AccessOffer {
    AccessOffer {
        id: id("glass"),
        roles: vec![role_id("admin")],
        tools: Vec::new(),
        break_glass: true,
        ..offer()
    }
}

fn offered() -> World {
    let mut world = world();
    world.must(put(offer()));
    world.must(put(glass()));
    world
}

fn auditor() -> ApprovalSubject {
    ApprovalSubject::Role(role_id("auditor"))
}

fn admin_at_once() -> ApprovalSubject {
    ApprovalSubject::BreakGlass(role_id("admin"))
}

fn tool(name: &str) -> ApprovalSubject {
    ApprovalSubject::Tool(name.to_owned())
}

fn ask(
    world: &mut World,
    who: &str,
    of: &str,
    wanted: ApprovalSubject,
    for_ms: u64,
) -> Result<(), Rejection> {
    take(world, &by(who), of, ApprovalStep::Ask { wanted, for_ms, reason: "incident 7".to_owned() })
}

fn has(world: &World, who: &str, role: &str) -> bool {
    roles(world, who).iter().any(|held| held == role)
}

/// APPROVED_GRANT_MS_MAX, BREAK_GLASS_MS_MAX
#[test]
fn an_offer_is_checked_and_gives_no_more_than_its_author_holds() {
    let mut world = world();
    for (bad, words) in [
        (AccessOffer { for_ms_max: 0, ..offer() }, "for_ms_max"),
        (AccessOffer { for_ms_max: APPROVED_GRANT_MS_MAX + 1, ..offer() }, "90 days"),
        (AccessOffer { for_ms_max: BREAK_GLASS_MS_MAX + 1, ..glass() }, "24 hours"),
        (AccessOffer { roles: Vec::new(), tools: Vec::new(), ..offer() }, "offers nothing"),
        (AccessOffer { roles: vec![role_id("nobody")], ..offer() }, "nobody"),
        (AccessOffer { askers: vec![role_id("nobody")], ..offer() }, "nobody"),
        (AccessOffer { askers: Vec::new(), ..glass() }, "askers"),
        (AccessOffer { tools: vec![glob("*")], ..glass() }, "offer a role"),
    ] {
        let refused = world.refused(put(bad)).to_string();
        assert!(refused.contains(words), "{refused}");
    }
    world.must(put(AccessOffer { for_ms_max: APPROVED_GRANT_MS_MAX, ..offer() }));
    world.must(put(AccessOffer { for_ms_max: BREAK_GLASS_MS_MAX, ..glass() }));
    world.must(put_role("acme", "lead", &["RoleAssign", "ToolExecute(vault__read)"], &[]));
    let mut by_boss = |offer: AccessOffer| world.submit(&by("boss"), put(offer)).outcome.map(drop);
    assert!(by_boss(glass()).unwrap_err().to_string().contains("GlobalAdmin"));
    assert!(
        by_boss(AccessOffer { roles: Vec::new(), ..offer() }).unwrap_err().to_string().contains("vault__*")
    );
    by_boss(AccessOffer { roles: Vec::new(), tools: vec![glob("vault__read")], ..offer() }).unwrap();
    let early = put(AccessOffer { approvers: Approvers::default(), ..offer() });
    assert!(at_level(RELEASE_17 - 1).refused(early).to_string().contains("level"));
}

#[test]
fn only_what_is_offered_can_be_asked_for() {
    let mut world = offered();
    for (who, wanted) in [
        ("eve", auditor()),
        ("eve", admin_at_once()),
        ("dev", ApprovalSubject::Role(role_id("admin"))),
        ("dev", ApprovalSubject::BreakGlass(role_id("auditor"))),
        ("dev", tool("files__read")),
    ] {
        assert_refused(ask(&mut world, who, "a1", wanted, HOUR_MS), "NOT_FOUND", "offer");
    }
    for name in ["vault__*", "standing"] {
        assert_refused(ask(&mut world, "dev", "a1", tool(name), HOUR_MS), "INVALID", "one tool");
    }
    for for_ms in [0, 2 * HOUR_MS + 1] {
        assert_refused(ask(&mut world, "dev", "a1", auditor(), for_ms), "INVALID", "for_ms");
        assert_refused(ask(&mut world, "dev", "a1", admin_at_once(), for_ms), "INVALID", "for_ms");
    }
    for reason in [String::new(), "x".repeat(APPROVAL_REASON_BYTES_MAX + 1)] {
        let step = ApprovalStep::Ask { wanted: admin_at_once(), for_ms: 1, reason };
        assert_refused(take(&mut world, &by("dev"), "a1", step), "INVALID", "reason");
    }
    let step = ApprovalStep::Ask {
        wanted: auditor(),
        for_ms: 2 * HOUR_MS,
        reason: "x".repeat(APPROVAL_REASON_BYTES_MAX),
    };
    take(&mut world, &by("dev"), "a1", step.clone()).unwrap();
    assert_refused(ask(&mut world, "dev", "a2", auditor(), 1), "ALREADY_EXISTS", "a1");
    take(&mut world, &by("boss"), "a1", answer(false, "say why", 0, None)).unwrap();
    ask(&mut world, "dev", "a2", auditor(), 1).unwrap();
    assert!(!has(&world, "dev", "auditor"));
    world.must(put(AccessOffer { askers: Vec::new(), ..offer() }));
    assert_ended(&world, "a2", "rule_changed");
    assert_refused(take(&mut world, &operator(), "a3", step), "FORBIDDEN", "member of acme");
    ask(&mut world, "eve", "a3", auditor(), 1).unwrap();
}

#[test]
fn a_role_lasts_from_its_approval_and_no_longer_than_asked() {
    let mut world = offered();
    ask(&mut world, "dev", "a1", auditor(), HOUR_MS).unwrap();
    pass_ms(&mut world, APPROVAL_MS - 1);
    assert_refused(
        take(&mut world, &by("boss"), "a1", answer(true, "", HOUR_MS + 1, None)),
        "INVALID",
        "standing_ms",
    );
    let mut demoted = world.clone();
    demoted.must(delete("grant", "g-dev"));
    assert_refused(take(&mut demoted, &by("boss"), "a1", yes()), "INVALID", "no longer ask");
    for (standing_ms, lasts_ms) in [(0, HOUR_MS), (HOUR_MS, HOUR_MS), (60_000, 60_000)] {
        let mut world = world.clone();
        take(&mut world, &by("boss"), "a1", answer(true, "", standing_ms, None)).unwrap();
        world.must(delete("access_offer", "more"));
        pass_ms(&mut world, lasts_ms - 1);
        assert!(has(&world, "dev", "auditor"));
        pass_ms(&mut world, 1);
        assert!(!has(&world, "dev", "auditor"));
        assert_ended(&world, "a1", "expired");
    }
}

#[test]
fn a_tool_gets_a_role_that_goes_with_the_last_approval() {
    let mut world = offered();
    add_person(&mut world, "joe", Some("developer"));
    let made = (tenant_id("acme"), role_id("approved:vault__read"));
    for (who, of) in [("dev", "a1"), ("joe", "a2")] {
        ask(&mut world, who, of, tool("vault__read"), HOUR_MS).unwrap();
        take(&mut world, &by("eve"), of, yes()).unwrap();
    }
    assert_eq!(world.state.roles[&made].value.permissions, [Permission::ToolExecute(glob("vault__read"))]);
    world.must(delete("grant", "approved:a1"));
    assert_ended(&world, "a1", "grant_revoked");
    assert!(has(&world, "joe", "approved:vault__read"));
    take(&mut world, &by("joe"), "a2", ApprovalStep::End).unwrap();
    assert!(!world.state.roles.contains_key(&made));

    world.must(put_role("acme", "approved:vault__read", &["GlobalAdmin"], &[]));
    ask(&mut world, "dev", "a3", tool("vault__read"), HOUR_MS).unwrap();
    assert_refused(take(&mut world, &by("eve"), "a3", yes()), "INVALID", "something else");
}

#[test]
fn a_grant_that_an_administrator_has_made_longer_stays() {
    let mut world = offered();
    ask(&mut world, "dev", "a1", auditor(), HOUR_MS).unwrap();
    take(&mut world, &by("eve"), "a1", yes()).unwrap();
    let expires_at = Some(TimestampMs(START_MS + 2 * HOUR_MS));
    world.must(put(Grant { expires_at, ..grant("acme", "approved:a1", "dev", "auditor") }));
    pass_ms(&mut world, HOUR_MS);
    assert!(find(&world, "a1").is_none() && has(&world, "dev", "auditor"));
}

#[test]
fn break_glass_is_given_at_once_is_critical_and_ends_by_itself() {
    let mut world = offered();
    let administers =
        |world: &World| world.clone().submit(&by("dev"), put_role("acme", "new", &[], &[])).outcome.is_ok();
    assert!(!administers(&world));
    ask(&mut world, "dev", "a1", admin_at_once(), HOUR_MS).unwrap();
    let reported = world.last_event();
    assert_eq!(
        (&*reported.action, reported.kind, reported.severity),
        ("approval.break_glass", EventKind::SecurityAlert, Severity::Critical)
    );
    assert_eq!(
        (&*reported.actor.id, reported.detail("name"), reported.detail("why")),
        ("dev", Some("admin"), Some("incident 7"))
    );
    assert_refused(take(&mut world, &by("boss"), "a1", yes()), "INVALID", "granted already");
    for who in ["dev", "boss"] {
        let mut world = world.clone();
        take(&mut world, &by(who), "a1", ApprovalStep::End).unwrap();
        assert!(!administers(&world));
    }
    pass_ms(&mut world, HOUR_MS - 1);
    assert!(administers(&world));
    pass_ms(&mut world, 1);
    assert!(!administers(&world) && !has(&world, "dev", "admin"));
    assert_ended(&world, "a1", "expired");
}

#[test]
fn break_glass_does_not_renew_itself() {
    let mut world = offered();
    world.must(put_role("acme", "rescuer", &["ServerModify"], &["developer"]));
    world.must(put(AccessOffer { roles: vec![role_id("rescuer")], ..glass() }));
    let wanted = ApprovalSubject::BreakGlass(role_id("rescuer"));
    ask(&mut world, "dev", "a1", wanted.clone(), HOUR_MS).unwrap();
    world.must(delete("grant", "g-dev"));
    assert_refused(ask(&mut world, "dev", "a2", wanted, HOUR_MS), "NOT_FOUND", "offer");
}

/// EARLIER_GRANTS_PER_PRINCIPAL_MAX
#[test]
fn waiting_calls_keep_nobody_from_the_glass() {
    let mut world = offered();
    for number in 0..APPROVALS_PER_PRINCIPAL_MAX {
        park(&mut world, "dev", &format!("c{number}"), number as u8).unwrap();
    }
    assert_refused(ask(&mut world, "dev", "a", auditor(), 1), "LIMIT_REACHED", "one principal");
    for number in 1..EARLIER_GRANTS_PER_PRINCIPAL_MAX {
        ask(&mut world, "dev", &format!("b{number}"), admin_at_once(), HOUR_MS).unwrap();
    }
    assert_refused(ask(&mut world, "dev", "a", admin_at_once(), HOUR_MS), "LIMIT_REACHED", "grants");
}

/// From feature level 19 only the approvals that a change affects are checked.
#[test]
fn voided_approvals_end_the_same_at_every_level() {
    let mut before = offered();
    ask(&mut before, "dev", "granted", auditor(), HOUR_MS).unwrap();
    take(&mut before, &by("boss"), "granted", yes()).unwrap();
    ask(&mut before, "dev", "asked", tool("vault__read"), HOUR_MS).unwrap();
    park(&mut before, "dev", "parked", 4).unwrap();
    let grant = find(&before, "granted").unwrap().grant.clone().unwrap();
    let changes = [
        (delete("principal", "dev"), 3),
        (delete("grant", grant.as_str()), 1),
        (delete("restriction", "careful"), 1),
        (put(offer()), 1),
        (put(principal("acme", "dev")), 0),
    ];
    for (change, count) in changes {
        let ended = [release_24::INTEROP, release_24::GROWTH].map(|level| {
            let mut world = before.clone();
            crate::logins::set_level(&mut world, level);
            world.must(change.clone());
            let ends = world.events.into_iter().filter(|event| event.action == "approval.end");
            ends.map(|event| (event.resource.id, event.reason)).collect::<Vec<_>>()
        });
        assert!(ended[0] == ended[1] && ended[0].len() == count, "{ended:?}");
    }
}

#[test]
fn role_of_an_extended_grant_is_swept_with_it() {
    let mut world = offered();
    crate::logins::set_level(&mut world, release_24::GROWTH);
    let roles = world.state.roles.len();
    ask(&mut world, "dev", "a1", tool("vault__read"), HOUR_MS).unwrap();
    take(&mut world, &by("boss"), "a1", yes()).unwrap();
    let id = find(&world, "a1").unwrap().grant.clone().unwrap();
    let given = world.state.grants[&(tenant_id("acme"), id)].value.clone();
    world.must(put(Grant { expires_at: given.expires_at.map(|at| at.plus_ms(HOUR_MS)), ..given }));
    pass_ms(&mut world, HOUR_MS);
    assert_eq!(world.state.roles.len(), roles + 1);
    pass_ms(&mut world, HOUR_MS + ENDED_RECORD_AGE_MS);
    assert_eq!(world.state.roles.len(), roles);
    world.assert_mirrored();
}

#[test]
fn requested_uri_is_in_no_event_and_goes_with_its_requester() {
    use only1mcp_domain::command::Command;

    for (level, is_kept) in [(release_35::DELEGATION, true), (release_35::SUCCESSION, false)] {
        let mut world = world();
        crate::logins::set_level(&mut world, level);
        world.must(put(offer()));
        let wanted = ApprovalSubject::Tool("vault__file:///marker".to_owned());
        let ask = ApprovalStep::Ask { wanted, for_ms: HOUR_MS, reason: "incident 7".to_owned() };
        let encrypted_item = Some(format!("vault__[encrypted:14:{}]", "A".repeat(EVENT_TEXT_BYTES_MAX)));
        let change = ApprovalChange { tenant: tenant_id("acme"), id: id("a1"), encrypted_item, step: ask };
        world.submit(&by("dev"), Command::Approval(Box::new(change))).outcome.unwrap();
        take(&mut world, &by("boss"), "a1", yes()).unwrap();
        assert_eq!(has(&world, "dev", "approved:item:a1"), !is_kept);
        assert_eq!(format!("{:?}", world.last_event()).contains("marker"), is_kept);

        world.must(Command::EraseSubject { tenant: tenant_id("acme"), principal: principal_id("dev") });
        assert!(find(&world, "a1").is_none());
        assert_eq!(format!("{:?}", world.last_event()).contains("marker"), is_kept);
        assert_eq!(format!("{:?}", world.state.roles).contains("marker"), is_kept);
        assert_eq!(format!("{:?}", world.state.past).contains("marker"), is_kept);
        world.assert_mirrored();
    }
}
