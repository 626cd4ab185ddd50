//! Revoking a leaked key ends all that it has produced, and nothing else.

use only1mcp_domain::command::Command;
use only1mcp_domain::limits::*;
use only1mcp_domain::model::{ApiKey, KeyTerms};
use only1mcp_domain::state::Versioned;
use only1mcp_domain::time::TimestampMs;

use crate::apply_world::*;
use crate::escalation::*;
use crate::escalation_keys::{rotate, using};
use crate::help_desk::invite;
use crate::login_policy::pass_ms;
use crate::logins::{is_good, provider, put};

fn leak(id: &str, since: TimestampMs) -> Command {
    Command::RevokeLeakedKey { tenant: tenant_id("acme"), key: key_id(id), since }
}

fn issue(world: &mut World, with: &str, owner: &str, id: &str) {
    let actor = using(world, with);
    let created_at = world.state.log_time;
    allowed(world, &actor, create(ApiKey { created_at, ..key("acme", owner, id) }));
}

fn rotate_itself(world: &mut World, old: &str, new: &str) {
    let (actor, command) = (using(world, old), rotate(world, old, new, None));
    allowed(world, &actor, command);
}

#[test]
fn leak_ends_successors_and_their_products_but_a_plain_revocation_does_not() {
    let mut world = company(FEATURE_LEVEL_MAX);
    rotate_itself(&mut world, "key-dana", "second");
    issue(&mut world, "second", "noor", "backdoor");
    rotate_itself(&mut world, "second", "third");
    rotate_itself(&mut world, "backdoor", "hidden");
    world.must(rotate(&world, "third", "replacement", None));
    let keys = ["key-dana", "third", "hidden", "replacement", "key-noor"];
    let mut plain = world.clone();
    plain.must(Command::RevokeApiKey { tenant: tenant_id("acme"), key: key_id("key-dana") });
    assert_eq!(keys.map(|id| is_good(&plain, id)), [false, true, true, true, true]);
    for mut world in [world, plain] {
        world.must(leak("key-dana", TimestampMs(0)));
        assert_eq!(keys.map(|id| is_good(&world, id)), [false, false, false, true, true]);
        assert_eq!(world.last_event().detail("produced_keys"), Some("backdoor hidden second third"));
        world.assert_mirrored();
    }
}

#[test]
fn products_from_before_the_leak_stay_with_their_successors() {
    let mut world = company(FEATURE_LEVEL_MAX);
    issue(&mut world, "key-dana", "noor", "onboarded");
    pass_ms(&mut world, HOUR_MS);
    rotate_itself(&mut world, "onboarded", "renewed");
    issue(&mut world, "key-dana", "noor", "backdoor");
    world.must(leak("key-dana", world.state.log_time));
    assert_eq!(["renewed", "backdoor"].map(|id| is_good(&world, id)), [true, false]);
}

#[test]
fn leak_ends_invitations_and_the_passwords_that_were_set_by_them() {
    let mut world = company(FEATURE_LEVEL_MAX);
    world.must(put(provider()));
    world.must(put(principal("acme", "new")));
    for person in ["noor", "new"] {
        allowed(&mut world, &by("dana"), reset(person, true));
    }
    let accepted = accept(&world, "noor");
    allowed(&mut world, &node(1), accepted);
    world.must(leak("key-dana", TimestampMs(0)));
    assert_eq!(world.last_event().detail("ended_invitations"), Some("noor new"));
    for person in ["noor", "new"] {
        let credential = world.state.credential(&tenant_id("acme"), &principal_id(person));
        assert!(credential.accepted_invitation.is_none() && !credential.is_invited(world.state.log_time));
    }
    world.assert_mirrored();
}

#[test]
fn owner_contains_a_leak_with_a_successor_but_ends_nobody_elses_key_without_the_permission() {
    let mut world = company(FEATURE_LEVEL_MAX);
    rotate_itself(&mut world, "key-noor", "next");
    let owner = using(&world, "next");
    allowed(&mut world, &owner, leak("key-noor", TimestampMs(0)));
    assert_eq!(["key-noor", "next"].map(|id| is_good(&world, id)), [false, true]);

    issue(&mut world, "key-dana", "noor", "issued");
    world.must(revoke_grant("dana-desk"));
    refused(&world, &by("dana"), leak("key-dana", TimestampMs(0)), "UserModify");
    refused(&company(RELEASE_36 - 1), &by("ann"), leak("key-dana", TimestampMs(0)), "36");
}

#[test]
fn leak_is_contained_after_the_owner_was_deleted() {
    let mut world = company(FEATURE_LEVEL_MAX);
    issue(&mut world, "key-dana", "noor", "backdoor");
    world.must(delete("principal", "dana"));
    refused(&world, &by("ann"), leak("key-unknown", TimestampMs(0)), "no api");
    allowed(&mut world, &by("ann"), leak("key-dana", TimestampMs(0)));
    assert!(!is_good(&world, "backdoor"));
}

#[test]
fn quick_rotations_do_not_hide_a_successor() {
    let mut world = company(FEATURE_LEVEL_MAX);
    pass_ms(&mut world, HOUR_MS);
    let mut newest = "key-noor".to_owned();
    for number in 0..4 * KEYS_PER_PRINCIPAL_MAX {
        let (actor, next) = (using(&world, &newest), format!("next-{number}"));
        let new = ApiKey { created_at: TimestampMs(world.now_ms), ..key("acme", "noor", &next) };
        let command = Command::RotateApiKey { old: key_id(&newest), new, overlap_until: TimestampMs(0) };
        allowed(&mut world, &actor, command);
        newest = next;
    }
    assert!(world.state.api_keys[&key_id(&newest)].value.made_with().count() < 2 * KEYS_PER_PRINCIPAL_MAX);
    world.must(leak("key-noor", TimestampMs(0)));
    assert!(!is_good(&world, &newest));
}

#[test]
fn key_whose_origins_do_not_fit_into_its_row_is_refused() {
    let mut world = company(FEATURE_LEVEL_MAX);
    let mut issuer = world.state.api_keys[&key_id("key-dana")].clone();
    let made_with: Vec<_> =
        (0..ROW_BYTES_MAX / 8).map(|number| key_id(&format!("origin-{number}"))).collect();
    for id in &made_with {
        let value = ApiKey { id: id.clone(), ..key("acme", "ann", "any") };
        world.state.api_keys.insert(id.clone(), Versioned { revision: 1, value });
    }
    issuer.value.terms = KeyTerms { made_with, ..KeyTerms::default() }.boxed();
    world.state.api_keys.insert(key_id("key-dana"), issuer);
    refused(&world, &by("dana"), create(key("acme", "noor", "next")), "bytes in one record");
}

#[test]
fn mailed_reset_keeps_a_password_among_the_products_of_a_key() {
    let mut world = company(FEATURE_LEVEL_MAX);
    world.must(put(provider()));
    allowed(&mut world, &by("ann"), invite("noor", false, false));
    pass_ms(&mut world, HOUR_MS);
    allowed(&mut world, &by("dana"), invite("noor", true, false));
    let accepted = accept(&world, "noor");
    allowed(&mut world, &node(1), accepted);
    let ended = |since| world.state.products(&key_id("key-ann"), since, None).accounts.len();
    assert_eq!([ended(TimestampMs(0)), ended(world.state.log_time)], [1, 0]);
}
