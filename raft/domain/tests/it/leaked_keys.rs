//! Revoking a leaked key ends all that it has produced, and nothing else.

use only1mcp_domain::command::Command;
use only1mcp_domain::limits::*;
use only1mcp_domain::model::ApiKey;
use only1mcp_domain::time::TimestampMs;

use crate::apply_world::*;
use crate::escalation::*;
use crate::escalation_keys::{rotate, using};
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
    refused(&company(FEATURE_LEVEL_TRANSPARENCY - 1), &by("ann"), leak("key-dana", TimestampMs(0)), "36");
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
