//! P10 as a property: random requests by random credentials, and after each a comparison of everybody's effective rights.

use std::collections::BTreeMap;

use only1mcp_apply::{Required, required, required_for_change};
use only1mcp_domain::State;
use only1mcp_domain::command::{Actor, Command};
use only1mcp_domain::decide::{Action, CompiledPolicy, Request};
use only1mcp_domain::limits::*;
use only1mcp_domain::model::*;
use only1mcp_test_support::fuzz::{Rng, fuzz};

use crate::apply_world::*;
use crate::escalation::*;
use crate::escalation_keys::{rotate, using};
use crate::escalation_oracle::*;
use crate::logins::{provider, put};

const PEOPLE: [&str; 3] = ["lena", "dana", "noor"];
const ROLES: [&str; 6] = ["lead", "desk", "payroll", "on-call", "approver", "admin"];
const STEPS: usize = 40;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Kind {
    Grant,
    Role,
    Principal,
    Mapping,
    Offer,
    Key,
    Rotation,
    Invitation,
}

const KINDS: [Kind; 8] = [
    Kind::Grant,
    Kind::Role,
    Kind::Principal,
    Kind::Mapping,
    Kind::Offer,
    Kind::Key,
    Kind::Rotation,
    Kind::Invitation,
];

fn some_key(rng: &mut Rng, world: &World) -> String {
    let keys = world.state.api_keys.values().filter(|key| PEOPLE.contains(&key.value.principal.as_str()));
    rng.pick(&keys.map(|key| key.value.id.to_string()).collect::<Vec<_>>())
}

fn command(rng: &mut Rng, world: &World, kind: Kind, person: &str) -> Command {
    let (some_role, new) = (rng.pick(&ROLES), format!("n{}", world.state.last_applied));
    let expires_at = rng.pick(&[None, None, hours(48), hours(480)]);
    let conditions = rng.pick(&[Constraints::default(), Constraints::default(), with_mfa(), in_office()]);
    let projects = if rng.percent(25) { billing() } else { Vec::new() };
    match kind {
        Kind::Grant => put(Grant { expires_at, conditions, projects, ..role_for(person, some_role) }),
        Kind::Role => {
            let role = role("acme", rng.pick(&ROLES[..5]), &rng.some(&PERMISSIONS, 2), &rng.some(&ROLES, 1));
            put(Role { constraints: conditions, ..role })
        }
        Kind::Principal => put(Principal { enabled: rng.percent(70), projects, ..principal("acme", person) }),
        Kind::Mapping => {
            put(Provider { roles: [("staff".to_owned(), some_role.to_owned())].into(), ..provider() })
        }
        Kind::Offer => put(rng.pick(&[break_glass(some_role), on_approval(some_role, &["approver"])])),
        Kind::Key => create(ApiKey { expires_at, ..key("acme", person, &new) }),
        Kind::Rotation => rotate(world, &some_key(rng, world), &new, expires_at),
        Kind::Invitation => reset(person, true),
    }
}

/// The admitting node's decision, which `apply` relies on.
fn is_admitted(world: &World, actor: &Actor, command: &Command, (mfa, office): (bool, bool)) -> bool {
    let needed = match command {
        Command::Change(changes) => required_for_change(&world.state, &changes.list[0].write).unwrap(),
        other => required(&world.state, other, actor),
    };
    let Required::Permission { tenant, permission } = &needed else { return true };
    let (action, context) = (Action::Administer(permission), context(world, mfa, office));
    let (principal, key) = (&actor.principal, actor.key.as_ref());
    let request = Request { tenant, caller_tenant: tenant, principal, key, action, context };
    CompiledPolicy::build(&world.state).decide(&request).is_allow()
}

/// Returns a right that the accepted request has given to somebody, although it had no such right at that time.
fn excess(
    (before, after): (&State, &State),
    (actor, (mfa, office)): (&Actor, (bool, bool)),
    (kind, person): (Kind, &str),
) -> Option<String> {
    let (now, used) = (before.log_time, &before.api_keys[actor.key.as_ref().unwrap()].value);
    let new_key =
        after.api_keys.values().map(|key| &key.value).find(|key| !before.api_keys.contains_key(&key.id));
    let giver = actor.principal.as_str();
    // An offer is checked again whenever it is taken.
    for situation in situations(now).filter(|situation| kind != Kind::Offer || situation.at == now) {
        let (old, new) = (Oracle(before, situation), Oracle(after, situation));
        let of_request = Oracle(before, Situation { mfa, office, ..situation });
        let mut entitled = of_request.reachable(of_request.roles(giver, Some(used)));
        // What the giver can take is shared under the offered role's own conditions.
        entitled.extend(old.reachable(of_request.roles(giver, Some(used))));
        let mut given = &new.reachable(new.mapped_roles()) - &old.reachable(old.mapped_roles());
        for one in PEOPLE {
            given.extend(&new.reachable(new.roles(one, None)) - &old.reachable(old.roles(one, None)));
        }
        let lasts = |key: &&ApiKey| key.renewable_until().is_none_or(|end| situation.at < end);
        if let Some(key) = new_key.filter(lasts).filter(|key| key.principal != actor.principal) {
            given.extend(new.reachable(new.roles(key.principal.as_str(), Some(key))));
        }
        if kind == Kind::Invitation && person != giver {
            given.extend(new.reachable(new.roles(person, None)));
        }
        if let Some(right) = given.difference(&entitled).next() {
            return Some(format!("{right} in {situation:?}"));
        }
    }
    let at_request = Oracle(before, Situation { at: now, mfa, office, project: false });
    let manages = at_request.held(&at_request.roles(giver, Some(used))).contains("UserModify");
    let duration = |key: &ApiKey| key.lifetime_ms().unwrap_or(u64::MAX);
    let key = new_key?;
    let siblings = after.api_keys.values().filter(|one| one.value.rotated_from == key.rotated_from);
    let is_fork =
        key.rotated_from.is_some() && siblings.filter(|one| one.value.check(now).is_ok()).count() > 1;
    let is_unbounded_own = key.principal == used.principal && used.renewable_until().is_none();
    (is_fork || ((!manages || is_unbounded_own) && duration(key) > duration(used)))
        .then(|| "a longer or a second key".to_owned())
}

/// Calls `accepted` with each accepted request, and with what it gave in excess.
fn run(rng: &mut Rng, mut world: World, mut accepted: impl FnMut(Kind, Option<String>)) {
    for step in 0..STEPS {
        let kind = if step < 6 || rng.percent(25) { Kind::Grant } else { rng.pick(&KINDS) };
        let person = rng.pick(&PEOPLE);
        let command = command(rng, &world, kind, person);
        if step < 10 || rng.percent(10) {
            world.submit(&operator(), command);
            continue;
        }
        let context = (rng.percent(50), rng.percent(50));
        let actor = admitted(&world, using(&world, &some_key(rng, &world)), context.0, context.1);
        let before = world.state.clone();
        if is_admitted(&world, &actor, &command, context)
            && world.submit(&actor, command.clone()).outcome.is_ok()
        {
            let excess = excess((&before, &world.state), (&actor, context), (kind, person));
            accepted(kind, excess.map(|what| format!("{actor:?} gave {what} by {command:?}")));
        }
    }
    world.assert_mirrored();
}

fn assert_no_escalation(count: u64) {
    let (start, mut counts) = (world(), BTreeMap::<Kind, u64>::new());
    fuzz(count, |rng| {
        run(rng, start.clone(), |kind, excess| {
            assert_eq!(excess, None);
            *counts.entry(kind).or_default() += 1;
        });
    });
    assert_eq!(counts.len(), KINDS.len(), "every kind of request is accepted sometimes: {counts:?}");
}

#[test]
fn no_request_gives_more_than_it_has() {
    assert_no_escalation(40);
}

#[test]
fn extended_no_request_gives_more_than_it_has() {
    assert_no_escalation(2_000);
}

/// Feature level 24 applies entries as its release did.
#[test]
fn extended_oracle_finds_every_kind_of_escalation_at_the_previous_level() {
    let (start, mut missing) = (company(FEATURE_LEVEL_COMPLIANCE), KINDS.to_vec());
    for seed in 0..2_000 {
        run(&mut Rng(seed), start.clone(), |kind, excess| {
            missing.retain(|one| *one != kind || excess.is_none())
        });
        if missing.is_empty() {
            return;
        }
    }
    panic!("found no escalation by {missing:?}");
}
