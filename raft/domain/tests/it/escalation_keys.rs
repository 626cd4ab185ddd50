//! P10 for keys: neither issuing nor rotating one gives its holder more rights or more time.

use only1mcp_domain::activity::Record;
use only1mcp_domain::command::{Actor, Command};
use only1mcp_domain::decide::{Action, CompiledPolicy, Decision, Reason, Request};
use only1mcp_domain::model::*;
use only1mcp_domain::time::TimestampMs;

use crate::apply_world::*;
use crate::escalation::*;
use crate::login_policy::pass_ms;
use crate::logins::{is_good, put};

pub fn using(world: &World, id: &str) -> Actor {
    Actor { key: Some(key_id(id)), ..by(world.state.api_keys[&key_id(id)].value.principal.as_str()) }
}

/// With an overlap of an hour.
pub fn rotate(world: &World, old: &str, new: &str, expires_at: Option<TimestampMs>) -> Command {
    let now = world.state.log_time;
    let new = ApiKey { created_at: now, expires_at, ..key("acme", "noor", new) };
    Command::RotateApiKey { old: key_id(old), new, overlap_until: now.plus_ms(HOUR_MS) }
}

#[track_caller]
fn rotate_itself(world: &mut World, old: &str, new: &str, expires_at: Option<TimestampMs>) {
    let (actor, command) = (using(world, old), rotate(world, old, new, expires_at));
    allowed(world, &actor, command);
}

pub fn refusal(world: &World, id: &str, action: Action<'_>) -> Option<Reason> {
    let ApiKey { id, tenant, principal, .. } = &world.state.api_keys[&key_id(id)].value;
    let context = context(world, false, false);
    let request = Request { tenant, caller_tenant: tenant, principal, key: Some(id), action, context };
    match CompiledPolicy::build(&world.state).decide(&request) {
        Decision::Allow(_) => None,
        Decision::Deny(denial) => Some(denial.reason),
    }
}

#[test]
fn key_renews_itself_for_its_duration_until_its_final_date() {
    let mut world = world();
    let terms = KeyTerms { renewable_until: hours(7), ..KeyTerms::default() }.boxed();
    world.must(create(ApiKey { expires_at: hours(4), terms, ..key("acme", "noor", "k0") }));
    for (old, new, latest) in [("k0", "k1", 6), ("k1", "k2", 7)] {
        pass_ms(&mut world, 2 * HOUR_MS);
        for too_late in [None, hours(latest).map(|at| at.plus_ms(1))] {
            refused(&world, &using(&world, old), rotate(&world, old, new, too_late), "ttl");
        }
        rotate_itself(&mut world, old, new, hours(latest));
    }
    world.assert_mirrored();
}

#[test]
fn short_key_takes_over_no_longer_one_and_expired_key_is_not_revived() {
    let mut world = world();
    world.must(create(ApiKey { expires_at: hours(1), ..key("acme", "noor", "short") }));
    refused(&world, &using(&world, "short"), rotate(&world, "key-noor", "new", None), "UserModify");
    allowed(&mut world.clone(), &by("noor"), rotate(&world, "short", "new", hours(1)));
    pass_ms(&mut world, HOUR_MS);
    refused(&world, &by("noor"), rotate(&world, "short", "new", hours(2)), "has expired");
    allowed(&mut world.clone(), &by("ann"), rotate(&world, "short", "new", None));
}

#[test]
fn key_has_one_successor_and_replaces_only_an_unused_one_of_its_own() {
    let mut world = world();
    let again = rotate(&world, "key-noor", "fork", None);
    let mut by_administrator = world.clone();
    allowed(&mut by_administrator, &by("ann"), rotate(&world, "key-noor", "next", None));
    refused(&by_administrator, &by("noor"), again.clone(), "already rotated");
    refused(&by_administrator, &by("noor"), rotate(&world, "next", "fork", None), "UserModify");

    rotate_itself(&mut world, "key-noor", "lost", None);
    rotate_itself(&mut world, "key-noor", "next", None);
    assert!(!is_good(&world, "lost") && is_good(&world, "next"));
    let [mut used, mut revoked, mut rotated] = [world.clone(), world.clone(), world];
    let (incarnation, record) =
        (used.open(1), Record::KeyUsed { key: key_id("next"), at: TimestampMs(START_MS) });
    allowed(&mut used, &node(1), Command::Activity(batch(1, incarnation, 1, vec![record])));
    revoked.must(Command::RevokeApiKey { tenant: tenant_id("acme"), key: key_id("next") });
    rotate_itself(&mut rotated, "next", "third", None);
    for world in [used, revoked, rotated] {
        refused(&world, &by("noor"), again.clone(), "already rotated");
    }
}

#[test]
fn key_from_the_help_desk_does_not_follow_a_promotion() {
    let mut world = world();
    world.must(put(role_for("dana", "payroll")));
    allowed(&mut world, &by("dana"), create(key("acme", "noor", "first")));
    rotate_itself(&mut world, "first", "seen", None);
    world.must(put(role_for("noor", "payroll")));
    world.must(put(role_for("noor", "admin")));
    assert_eq!(world.last_event().action, "api_key.withhold_grant");
    let administer = Action::Administer(&Permission::GlobalAdmin);
    assert_eq!(refusal(&world, "seen", administer), Some(Reason::KeyScope));
    assert_eq!(refusal(&world, "seen", Action::Execute("files__read")), None);
    assert_eq!(refusal(&world, "key-noor", administer), None);
    refused(&world, &using(&world, "seen"), create(key("acme", "noor", "full")), "GlobalAdmin");
    rotate_itself(&mut world, "seen", "own", None);
    assert_eq!(refusal(&world, "own", administer), Some(Reason::KeyScope));
    world.must(rotate(&world, "own", "reissued", None));
    assert_eq!(refusal(&world, "reissued", administer), None);
    world.must(revoke_grant("noor-admin"));
    assert!(world.state.api_keys[&key_id("own")].value.withheld_grants().is_empty());
    world.assert_mirrored();
}

#[test]
fn key_from_the_help_desk_takes_no_later_offer() {
    let mut world = world();
    world.must(put(role_for("noor", "on-call")));
    allowed(&mut world, &by("dana"), create(key("acme", "noor", "seen")));
    world.must(put(break_glass("admin")));
    refused(&world, &using(&world, "seen"), take("a", "admin"), "issued your key");
    allowed(&mut world, &by("noor"), take("a", "admin"));
}

#[test]
fn key_of_a_colleague_is_no_way_around_rules() {
    let mut world = world();
    world.must(put(role_for("dana", "developer")));
    world.must(put(role_for("dev", "on-call")));
    let issue = || create(key("acme", "dev", "new"));
    allowed(&mut world.clone(), &by("dana"), issue());
    let approvers = Approvers { principals: vec![principal_id("dev")], ..Approvers::default() };
    for (rule, why) in [
        (restriction("acme", "r", "files__*", &["on-call"]), "exception for the role on-call"),
        (deny("acme", "d", "files__*", DenySubject::Role(role_id("desk"))), "deny d limits it for dana"),
        (put(AccessOffer { approvers, ..on_approval("admin", &[]) }), "approver of request"),
    ] {
        let mut world = world.clone();
        world.must(rule);
        refused(&world, &by("dana"), issue(), why);
    }
}

#[test]
fn key_with_a_final_date_creates_no_credential_beyond_it() {
    let mut world = world();
    let terms = KeyTerms { renewable_until: hours(2), ..KeyTerms::default() }.boxed();
    world.must(create(ApiKey { expires_at: hours(1), terms, ..key("acme", "dana", "short") }));
    let short = using(&world, "short");
    refused(&world, &short, create(key("acme", "dana", "new")), "expiry");
    refused(&world, &short, reset("dana", true), "expiry");
    refused(&world, &short, rotate(&world, "key-dana", "new", None), "lasts as long");
    allowed(&mut world, &short, create(ApiKey { expires_at: hours(2), ..key("acme", "dana", "new") }));
}

#[test]
fn key_from_a_temporary_administrator_ends_with_their_rights() {
    let mut world = world();
    let temporary = |count| put(Grant { expires_at: hours(count), ..role_for("noor", "admin") });
    world.must(temporary(8));
    allowed(&mut world, &by("noor"), create(ApiKey { expires_at: hours(2), ..key("acme", "ann", "short") }));
    for (command, lasts) in [
        (temporary(2), true),
        (temporary(1), false),
        (revoke_grant("noor-admin"), false),
        (put(principal("acme", "noor")), true),
        (put(Principal { enabled: false, ..principal("acme", "noor") }), false),
    ] {
        let mut world = world.clone();
        world.must(command.clone());
        assert_eq!(is_good(&world, "short"), lasts, "{command:?}");
        world.assert_mirrored();
    }
}
