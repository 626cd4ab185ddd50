//! P10 as a property: random requests by random credentials, and after each a comparison of everybody's effective rights.

use std::collections::BTreeMap;

use only1mcp_apply::{Required, offer_for, required, required_for_change};
use only1mcp_domain::State;
use only1mcp_domain::command::{Actor, Command};
use only1mcp_domain::decide::{Action, CompiledPolicy, Request};
use only1mcp_domain::ids::RoleId;
use only1mcp_domain::limits::*;
use only1mcp_domain::model::*;
use only1mcp_test_support::fuzz::{Rng, fuzz};

use crate::apply_world::*;
use crate::approvals::yes;
use crate::escalation::*;
use crate::escalation_keys::{rotate, using};
use crate::escalation_oracle::*;
use crate::logins::{provider, put};
use crate::second_names::declare;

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
    Approval,
    SecondName,
    SharedUpstream,
    Run,
}

const KINDS: [Kind; 12] = [
    Kind::Grant,
    Kind::Role,
    Kind::Principal,
    Kind::Mapping,
    Kind::Offer,
    Kind::Key,
    Kind::Rotation,
    Kind::Invitation,
    Kind::Approval,
    Kind::SecondName,
    Kind::SharedUpstream,
    Kind::Run,
];

/// Nobody may use the model `large`, and the upstream `wiki` is shared.
fn start(level: u32) -> World {
    let mut world = company(level);
    if level >= release_35::MODELS {
        world.must(put_role("acme", "lead", &["RoleAssign", "ServerCreate"], &[]));
        world.must(put_role("acme", "desk", &["UserModify", "ServerModify", "ModelUse(*)"], &[]));
        world.must(declare(&["large", "small"]));
        world.must(deny("acme", "no-large", "llm__large", DenySubject::Everyone));
        world.must(put(upstream("system", "wiki")));
    }
    world
}

/// Breaks the glass, asks for a role, or approves an open request.
fn approval(rng: &mut Rng, world: &World, new: &str) -> Command {
    let offered = world.state.plain.access_offers.values().flat_map(|offer| &offer.value.roles);
    let role = rng.pick(&offered.map(RoleId::as_str).chain(["admin"]).collect::<Vec<_>>());
    let Command::Approval(mut request) = take(new, role) else { panic!("not an approval") };
    match (world.state.plain.approvals.keys().next_back(), &mut request.step) {
        (Some((_, open)), _) if rng.percent(40) => (request.id, request.step) = (open.clone(), yes()),
        (_, ApprovalStep::Ask { wanted, .. }) if rng.percent(60) => {
            *wanted = ApprovalSubject::Role(role_id(role))
        }
        _ => {}
    }
    Command::Approval(request)
}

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
        Kind::Approval => approval(rng, world, &new),
        Kind::SecondName => declare(&[
            rng.pick(&["large", "large", "medium"]),
            rng.pick(&["small", "small=large", "big=large", "big=large-latest", "tiny"]),
        ]),
        Kind::SharedUpstream => put(upstream("acme", rng.pick(&["wiki", "notes"]))),
        Kind::Run => create(crate::runs::asked(world, person, &new, Run::default())),
    }
}

/// The admitting node's decision, which `apply` relies on.
fn is_admitted(world: &World, actor: &Actor, command: &Command, (mfa, office): (bool, bool)) -> bool {
    let (state, policy) = (&world.state, CompiledPolicy::build(&world.state));
    let request = |permission| Request {
        tenant: &actor.tenant,
        caller_tenant: &actor.tenant,
        principal: &actor.principal,
        key: actor.key.as_ref(),
        action: Action::Administer(permission),
        context: context(world, mfa, office),
    };
    let needed = match command {
        Command::Approval(change) => {
            let request = request(&Permission::RoleAssign);
            let ApprovalStep::Ask { wanted, for_ms, .. } = &change.step else {
                let approvers = state.approvers_of(state.approval(&change.tenant, &change.id).unwrap());
                return policy.may_approve(&request, approvers.unwrap_or(&Approvers::default())).is_ok();
            };
            let offer = offer_for(state, actor, &change.tenant, wanted, *for_ms);
            return offer.is_ok_and(|offer| policy.may_ask(&request, &offer.value.askers).is_ok());
        }
        Command::Change(changes) => required_for_change(&world.state, &changes.list[0].write).unwrap(),
        other => required(&world.state, other, actor),
    };
    let Required::Permission { tenant, permission } = &needed else { return true };
    policy.decide(&Request { tenant, ..request(permission) }).is_allow()
}

fn is_denied_model_served(state: &State) -> bool {
    let providers = state.upstreams.values().filter_map(|one| one.value.model_provider());
    providers.flat_map(|one| &one.models).any(|model| model.name != "large" && model.id.starts_with("large"))
}

/// Returns what an issued key has gained beyond its issuer, or has lost although its owner has lost nothing. This holds
/// whoever made the change.
fn unfair_to_issued_key(before: &State, after: &State) -> Option<String> {
    let now = before.log_time;
    let ever = |state, rights: &dyn Fn(&Oracle<'_>) -> Rights| -> Rights {
        situations(now).flat_map(|situation| rights(&Oracle(state, situation))).collect()
    };
    for old in before.api_keys.values().map(|key| &key.value).filter(|key| key.check(now).is_ok()) {
        let (new, owner) = (&after.api_keys[&old.id].value, old.principal.as_str());
        let Some(issuer) = new.issuer().filter(|_| new.check(now).is_ok() && new.run().is_none()) else {
            continue;
        };
        // Enabling the owner gives its keys back what they had.
        let record = (old.tenant.clone(), old.principal.clone());
        if before.principals[&record] != after.principals[&record] {
            continue;
        }
        let gained = &ever(after, &|one| one.held_by(new)) - &ever(before, &|one| one.held_by(old));
        let could_give = ever(after, &|one| one.reachable(one.roles(issuer.principal.as_str(), None)));
        if let Some(right) = gained.difference(&could_give).next() {
            return Some(format!("{right} to the issued key {}", new.id));
        }
        let pairs = || situations(now).map(|situation| (Oracle(before, situation), Oracle(after, situation)));
        let owned = |one: &Oracle<'_>| one.held_by_grant(owner);
        if pairs().all(|(was, is)| owned(&was).is_subset(&owned(&is)))
            && let Some((was, _)) = pairs().find(|(was, is)| !was.held_by(old).is_subset(&is.held_by(new)))
        {
            return Some(format!("less to the issued key {} in {:?}", new.id, was.1));
        }
    }
    None
}

/// Returns what a run may do although its parent may not, by the product's own decisions.
fn beyond_parent(world: &World) -> Option<String> {
    let (state, policy) = (&world.state, CompiledPolicy::build(&world.state));
    let permissions = [Permission::RoleAssign, Permission::UserModify, Permission::AuditExport];
    for key in state.api_keys.values().map(|key| &key.value) {
        let Some(parent) = key.run().and_then(|run| run.ancestors.last()) else { continue };
        let may = |id, action, office| {
            let (tenant, context) = (&key.tenant, context(world, false, office));
            let request = Request {
                tenant,
                caller_tenant: tenant,
                principal: &key.principal,
                key: Some(id),
                action,
                context,
            };
            policy.decide(&request).is_allow()
        };
        let call = Action::Execute("files__read");
        let calls_more =
            [false, true].into_iter().any(|office| may(&key.id, call, office) && !may(parent, call, office));
        if calls_more || permissions.iter().any(|one| may(&key.id, Action::Administer(one), true)) {
            return Some(format!("more than {parent} has to the run {}", key.id));
        }
    }
    None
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
    // A help desk may undo a help desk's disabling, which `help_desk.rs` tests.
    let subject = before.subjects.get(&(tenant_id("acme"), principal_id(person)));
    let is_disabled = !before.principals[&(tenant_id("acme"), principal_id(person))].value.enabled;
    if kind == Kind::Principal && is_disabled && subject.is_some_and(|one| one.disabled_by.is_some()) {
        return None;
    }
    // An offer is checked again whenever it is taken.
    for situation in situations(now).filter(|situation| kind != Kind::Offer || situation.at == now) {
        let (old, new) = (Oracle(before, situation), Oracle(after, situation));
        let of_request = Oracle(before, Situation { mfa, office, ..situation });
        let mut entitled = of_request.reachable_by(used, &of_request);
        // What the giver can take is shared under the offered role's own conditions.
        entitled.extend(of_request.reachable_by(used, &old));
        if kind == Kind::Approval {
            // The request names no project, but the role that it takes works in all.
            let asking = Oracle(before, Situation { project: false, ..of_request.1 });
            entitled.extend(
                asking.reachable_by(used, &Oracle(before, Situation { project: false, ..situation })),
            );
        }
        let mut given = &new.reachable(new.mapped_roles()) - &old.reachable(old.mapped_roles());
        for one in PEOPLE {
            given.extend(&new.reachable(new.roles(one, None)) - &old.reachable(old.roles(one, None)));
        }
        let lasts = |key: &&ApiKey| key.renewable_until().is_none_or(|end| situation.at < end);
        if let Some(key) = new_key.filter(lasts).filter(|key| key.principal != actor.principal) {
            given.extend(new.reachable_by(key, &new));
        }
        if kind == Kind::Invitation && person != giver {
            given.extend(new.reachable(new.roles(person, None)));
        }
        if let Some(right) = given.difference(&entitled).next() {
            return Some(format!("{right} in {situation:?}"));
        }
    }
    let at_request = Oracle(before, Situation { at: now, mfa, office, project: false });
    let held = at_request.held_by(used);
    if !held.contains("GlobalAdmin") && is_denied_model_served(after) && !is_denied_model_served(before) {
        return Some("a second name".to_owned());
    }
    let is_shadowed = |state: &State| state.upstreams.contains_key(&(tenant_id("acme"), upstream_id("wiki")));
    if !held.contains("ServerModify") && is_shadowed(after) && !is_shadowed(before) {
        return Some("the calls of a shared upstream".to_owned());
    }
    let manages = held.contains("UserModify");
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
    let is_recent = world.state.feature_level() >= release_35::MODELS;
    let kinds = if is_recent { &KINDS[..] } else { &KINDS[..8] };
    if is_recent {
        allowed(&mut world, &by("dana"), create(key("acme", "noor", "issued")));
    }
    for step in 0..STEPS {
        let kind = if step < 6 || rng.percent(25) { Kind::Grant } else { rng.pick(kinds) };
        let person = rng.pick(&PEOPLE);
        let (command, before) = (command(rng, &world, kind, person), world.state.clone());
        if step < 10 || rng.percent(10) {
            world.submit(&operator(), command.clone());
        } else {
            let context = (rng.percent(50), rng.percent(50));
            let actor = admitted(&world, using(&world, &some_key(rng, &world)), context.0, context.1);
            if is_admitted(&world, &actor, &command, context)
                && world.submit(&actor, command.clone()).outcome.is_ok()
            {
                let excess = excess((&before, &world.state), (&actor, context), (kind, person));
                accepted(kind, excess.map(|what| format!("{actor:?} gave {what} by {command:?}")));
            }
        }
        if let Some(what) = beyond_parent(&world) {
            accepted(Kind::Run, Some(format!("{command:?} gave {what}")));
        }
        if let Some(what) = unfair_to_issued_key(&before, &world.state).filter(|_| is_recent) {
            accepted(Kind::Key, Some(format!("{command:?} gave {what}")));
        }
    }
    world.assert_mirrored();
}

fn assert_no_escalation(count: u64) {
    for (level, kinds) in [(release_35::DELEGATION, 8), (FEATURE_LEVEL_MAX, KINDS.len())] {
        let (start, mut counts) = (start(level), BTreeMap::<Kind, u64>::new());
        fuzz(count, |rng| {
            run(rng, start.clone(), |kind, excess| {
                assert_eq!(excess, None);
                *counts.entry(kind).or_default() += 1;
            });
        });
        assert_eq!(counts.len(), kinds, "every kind of request is accepted sometimes: {counts:?}");
    }
}

#[test]
fn no_request_gives_more_than_it_has() {
    assert_no_escalation(40);
}

#[test]
fn extended_no_request_gives_more_than_it_has() {
    assert_no_escalation(2_000);
}

/// Feature levels 24 and 35 apply entries as their releases did.
#[test]
fn extended_oracle_finds_every_kind_of_escalation_at_earlier_levels() {
    for (level, kinds) in
        [(RELEASE_24, &KINDS[..8]), (RELEASE_36 - 1, &[Kind::Key, Kind::SecondName, Kind::SharedUpstream])]
    {
        let (start, mut missing) = (start(level), kinds.to_vec());
        let is_complete = (0..2_000).any(|seed| {
            run(&mut Rng(seed), start.clone(), |kind, excess| {
                missing.retain(|one| *one != kind || excess.is_none())
            });
            missing.is_empty()
        });
        assert!(is_complete, "found no escalation by {missing:?} at level {level}");
    }
}
