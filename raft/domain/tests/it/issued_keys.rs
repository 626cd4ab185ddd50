//! A key that somebody else has issued keeps what it had, and gets only what its issuer could give.

use only1mcp_domain::command::Command;
use only1mcp_domain::decide::{Action, Reason};
use only1mcp_domain::limits::*;
use only1mcp_domain::model::*;

use crate::apply_world::*;
use crate::endings::assert_closed_from;
use crate::escalation::*;
use crate::escalation_keys::{refusal, rotate, using};
use crate::login_policy::pass_ms;
use crate::logins::{is_good, put};

const READ: Action<'static> = Action::Execute("files__read");
const WRITE: Action<'static> = Action::Execute("files__write");
const EXPORT: Action<'static> = Action::Administer(&Permission::AuditExport);

/// `dana` has issued the key `seen` to `noor`. Both can read files, by different roles.
fn issued(level: u32) -> World {
    let mut world = company(level);
    world.must(put_role("acme", "reader", &["ToolExecute(files__read)"], &[]));
    world.must(put(role_for("dana", "reader")));
    world.must(put(role_for("noor", "payroll")));
    allowed(&mut world, &by("dana"), create(key("acme", "noor", "seen")));
    world
}

fn can(world: &World, key: &str) -> [bool; 3] {
    [READ, WRITE, EXPORT].map(|action| refusal(world, key, action).is_none())
}

#[test]
fn widened_role_gives_the_key_nothing_and_takes_nothing() {
    for widened in [
        put_role("acme", "payroll", &["ToolExecute(files__read)", "AuditExport"], &[]),
        put_role("acme", "payroll", &["ToolExecute(files__*)", "AuditExport"], &[]),
        put_role("acme", "payroll", &["ToolExecute(files__read)"], &["admin"]),
    ] {
        assert_closed_from(RELEASE_36, &issued(RELEASE_36 - 1), |world| {
            world.must(widened.clone());
            assert_eq!(refusal(world, "key-noor", EXPORT), None);
            can(world, "seen") != [true, false, false]
        });
    }
}

#[test]
fn promotion_that_replaces_a_grant_leaves_the_key_what_it_had() {
    assert_closed_from(RELEASE_36, &issued(RELEASE_36 - 1), |world| {
        world.must(put(role_for("noor", "admin")));
        world.must(revoke_grant("noor-payroll"));
        can(world, "seen") != [true, false, false]
    });
}

#[test]
fn key_gets_the_part_that_its_issuer_could_give_and_loses_what_its_owner_loses() {
    let mut world = issued(FEATURE_LEVEL_MAX);
    world.must(put_role("acme", "reader", &["ToolExecute(files__*)"], &[]));
    world.must(put_role("acme", "payroll", &["ToolExecute(files__*)", "AuditExport"], &[]));
    assert_eq!(can(&world, "seen"), [true, true, false]);
    assert_eq!(refusal(&world, "seen", EXPORT), Some(Reason::KeyScope));
    let (holder, successor) = (using(&world, "seen"), rotate(&world, "seen", "next", None));
    allowed(&mut world, &holder, successor);
    assert_eq!(can(&world, "next"), [true, true, false]);
    world.must(put_role("acme", "payroll", &["ToolExecute(files__write)", "AuditExport"], &[]));
    assert_eq!(can(&world, "next"), [false, true, false]);
    world.must(put_role("acme", "payroll", &["ToolExecute(files__write)"], &[]));
    assert!(world.state.api_keys[&key_id("next")].value.withheld_grants().is_empty());
    world.assert_mirrored();
}

#[test]
fn run_as_key_lasts_through_a_promotion_and_does_not_follow_it() {
    let mut world = issued(FEATURE_LEVEL_MAX);
    world.must(put_role("acme", "desk", &["UserImpersonate"], &[]));
    let by_dana =
        RunAs { tenant: tenant_id("acme"), principal: principal_id("dana"), reason: "ticket".into() };
    let key = ApiKey { run_as: Some(Box::new(by_dana)), expires_at: hours(1), ..key("acme", "noor", "as") };
    allowed(&mut world, &by("dana"), create(key));
    world.must(put_role("acme", "payroll", &["ToolExecute(files__read)", "AuditExport"], &[]));
    assert_eq!(can(&world, "as"), [true, false, false]);
}

#[test]
fn key_that_somebody_else_has_seen_is_not_its_person() {
    let mut world = issued(FEATURE_LEVEL_MAX);
    allowed(&mut world, &by("dana"), create(key("acme", "bot", "service")));
    let (holder, successor) = (using(&world, "seen"), rotate(&world, "seen", "next", None));
    allowed(&mut world, &holder, successor);
    let is_owner = |id| world.state.is_owner(&world.state.api_keys[&key_id(id)].value);
    assert_eq!(["key-noor", "service", "seen", "next"].map(is_owner), [true, true, false, false]);
    let revoke = |id| Command::RevokeApiKey { tenant: tenant_id("acme"), key: key_id(id) };
    let holder = using(&world, "next");
    refused(&world, &holder, revoke("key-noor"), "UserModify");
    allowed(&mut world, &holder, revoke("seen"));
    assert!(!is_good(&world, "seen"));
}

#[test]
fn key_uses_an_offer_that_its_issuer_could_make_after_its_owner_got_more() {
    let mut world = issued(FEATURE_LEVEL_MAX);
    world.must(put(role_for("noor", "on-call")));
    world.must(put(break_glass("reader")));
    world.must(put(role_for("noor", "auditor")));
    let holder = using(&world, "seen");
    allowed(&mut world.clone(), &holder, take("a", "reader"));
    world.must(put(break_glass("admin")));
    refused(&world, &holder, take("a", "admin"), "issued your key");
}

#[test]
fn void_offer_hides_no_valid_one() {
    let mut world = company(RELEASE_36 - 1);
    world.must(put(role_for("noor", "on-call")));
    world.must(put(role_for("lena", "payroll")));
    allowed(&mut world, &by("lena"), put(break_glass("payroll")));
    world.must(put(AccessOffer { id: crate::approvals::id("second"), ..break_glass("payroll") }));
    world.must(revoke_grant("lena-payroll"));
    assert_closed_from(RELEASE_36, &world, |world| {
        world.submit(&by("noor"), take("a", "payroll")).outcome.is_err()
    });
}

#[test]
fn void_offer_opens_none_that_is_closed_to_a_key() {
    let mut world = company(FEATURE_LEVEL_MAX);
    world.must(put(role_for("noor", "on-call")));
    world.must(put(role_for("dana", "payroll")));
    allowed(&mut world, &by("dana"), create(key("acme", "noor", "seen")));
    world.must(put(role_for("noor", "auditor")));
    world.must(put(role_for("lena", "payroll")));
    allowed(&mut world, &by("lena"), put(break_glass("payroll")));
    let askers = vec![role_id("auditor")];
    world.must(put(AccessOffer { id: crate::approvals::id("audit"), askers, ..break_glass("payroll") }));
    world.must(revoke_grant("lena-payroll"));
    refused(&world, &using(&world, "seen"), take("a", "payroll"), "wrote the offer emergency");
}

#[test]
fn request_under_a_void_offer_is_refused_at_once() {
    let mut world = company(FEATURE_LEVEL_MAX);
    world.must(put(role_for("lena", "payroll")));
    allowed(&mut world, &by("lena"), put(on_approval("payroll", &["approver"])));
    world.must(revoke_grant("lena-payroll"));
    let Command::Approval(mut request) = take("a", "payroll") else { panic!("not an approval") };
    let wanted = ApprovalSubject::Role(role_id("payroll"));
    request.step = ApprovalStep::Ask { wanted, for_ms: HOUR_MS, reason: "audit".into() };
    refused(&world, &by("noor"), Command::Approval(request), "wrote the offer request");
}

#[test]
fn key_from_a_lead_joins_no_role_that_the_lead_could_not_give() {
    let mut world = company(FEATURE_LEVEL_MAX);
    world.must(put_role("acme", "lead", &["RoleAssign", "UserModify"], &["payroll"]));
    world.must(put_role("acme", "finance", &["AuditExport"], &[]));
    world.must(put(role_for("noor", "payroll")));
    allowed(&mut world, &by("lena"), create(key("acme", "noor", "seen")));
    world.must(restriction("acme", "r", "files__read", &["finance"]));
    world.must(put(role_for("noor", "finance")));
    assert_eq!(["key-noor", "seen"].map(|key| refusal(&world, key, READ)), [None, Some(Reason::KeyScope)]);
}

#[test]
fn withheld_renewal_of_an_expired_grant_is_named_as_the_cause() {
    let mut world = issued(FEATURE_LEVEL_MAX);
    world.must(put(Grant { expires_at: hours(1), ..role_for("noor", "payroll") }));
    world.must(revoke_grant("dana-reader"));
    pass_ms(&mut world, HOUR_MS);
    assert_eq!(refusal(&world, "seen", READ), Some(Reason::GrantExpired));
    world.must(put(grant("acme", "renewed", "noor", "payroll")));
    assert_eq!(refusal(&world, "seen", READ), Some(Reason::KeyScope));
}
