//! What holds of all decisions, in random worlds: what changes no verdict, and how questions that leave something open
//! relate to calls.

use std::sync::Arc;

use only1mcp_domain::decide::{Action, Decision, Reason, Request};
use only1mcp_domain::ids::{GrantId, RecordId, RoleId, RuleId, TenantId};
use only1mcp_domain::model::{
    CallConditions, DenyRule, DenySubject, Environment, Glob, Permission, ToolRestriction,
};
use only1mcp_test_support::fuzz::Rng;

use crate::oracle::in_oracle_form;
use crate::oracle_agreement::REQUESTS_PER_WORLD;
use crate::oracle_records::{role, upstream};
use crate::oracle_requests::OwnedRequest;
use crate::oracle_rule_records::{mask, project};
use crate::oracle_world::{TENANTS, World, random_deny, random_restriction};

/// Lets `compare` see the decisions on random requests before and after a random world is changed.
fn before_and_after(
    first_seed: u64,
    change: fn(&mut Rng, &mut World),
    mut compare: impl FnMut(u64, Decision, Decision),
) {
    for seed in first_seed..first_seed + 300 {
        let rng = &mut Rng(seed);
        let mut world = World::random(rng);
        let before = world.compiled();
        change(rng, &mut world);
        let after = world.compiled();
        for _ in 0..REQUESTS_PER_WORLD {
            let owned = OwnedRequest::random(rng);
            compare(seed, before.decide(&owned.request()), after.decide(&owned.request()));
        }
    }
}

fn shuffle_conditions(rng: &mut Rng, calls: &mut Option<Arc<CallConditions>>) {
    let Some(calls) = calls.as_mut().map(Arc::make_mut) else { return };
    calls.upstreams.reverse();
    calls.servers.reverse();
    calls.environments.reverse();
    calls.arguments.reverse();
    calls.arguments.iter_mut().for_each(|one| rng.shuffle(&mut one.one_of));
}

#[test]
fn order_within_records_changes_no_decision() {
    let shuffle = |rng: &mut Rng, world: &mut World| {
        for role in &mut world.roles {
            rng.shuffle(&mut role.permissions);
            rng.shuffle(&mut role.inherits_from);
            shuffle_conditions(rng, &mut role.constraints.calls);
        }
        for grant in &mut world.grants {
            rng.shuffle(&mut grant.projects);
            shuffle_conditions(rng, &mut grant.conditions.calls);
        }
        for rule in &mut world.restrictions {
            rng.shuffle(&mut rule.allowed_roles);
            shuffle_conditions(rng, &mut rule.when);
        }
        world.denies.iter_mut().for_each(|rule| shuffle_conditions(rng, &mut rule.when));
        world.tenants.iter_mut().for_each(|tenant| shuffle_conditions(rng, &mut tenant.constraints.calls));
        world.principals.iter_mut().for_each(|principal| rng.shuffle(&mut principal.projects));
        world.masks.iter_mut().for_each(|mask| rng.shuffle(&mut mask.except_roles));
    };
    before_and_after(1_000_000, shuffle, |seed, before, after| {
        assert_eq!(in_oracle_form(&before), in_oracle_form(&after), "seed {seed}");
    });
}

/// Records are walked in the order of their ids, so this turns the order of grants, roles, rules and masks around.
fn renamed(id: &str) -> String {
    id.chars()
        .map(|c| c.to_digit(10).and_then(|digit| char::from_digit(9 - digit, 10)).unwrap_or(c))
        .collect()
}

fn rename(world: &mut World) {
    let role = |id: &mut RoleId| *id = RoleId::new(renamed(id.as_str())).unwrap();
    let rule = |id: &mut RuleId| *id = RuleId::new(renamed(id.as_str())).unwrap();
    for record in &mut world.roles {
        record.inherits_from.iter_mut().chain([&mut record.id]).for_each(role);
    }
    for grant in &mut world.grants {
        grant.id = GrantId::new(renamed(grant.id.as_str())).unwrap();
        role(&mut grant.role);
        grant.approves.iter_mut().for_each(|of| rule(&mut of.rule));
    }
    for restriction in &mut world.restrictions {
        rule(&mut restriction.id);
        restriction.allowed_roles.iter_mut().for_each(role);
    }
    for deny in &mut world.denies {
        rule(&mut deny.id);
        if let DenySubject::Role(id) = &mut deny.subject {
            role(id);
        }
    }
    for mask in &mut world.masks {
        mask.id = RecordId::new(renamed(mask.id.as_str())).unwrap();
        mask.roles.iter_mut().chain(&mut mask.except_roles).for_each(role);
    }
    world.keys.iter_mut().flat_map(|key| &mut key.login).flat_map(|login| &mut login.roles).for_each(role);
    world.login_policies.iter_mut().flat_map(|policy| &mut policy.mfa_roles).for_each(|id| *id = renamed(id));
}

#[test]
fn names_and_order_of_records_change_no_verdict() {
    // Of several rules that refuse, the first is named. Without a rule, the reason stays too.
    let verdict = |decision: Decision| match decision {
        Decision::Allow(found) => {
            Ok((found.mfa_waived, found.masks.len(), found.conditional.len(), found.observed.len()))
        }
        Decision::Deny(denial) => Err(denial.rule.is_none().then_some(denial.reason)),
    };
    for seed in 2_000_000..2_000_400 {
        let rng = &mut Rng(seed);
        let mut world = World::random(rng);
        let before = world.compiled();
        rename(&mut world);
        let after = world.compiled();
        for _ in 0..REQUESTS_PER_WORLD {
            let mut owned = OwnedRequest::random(rng);
            let was = verdict(before.decide(&owned.request()));
            owned.approved.iter_mut().for_each(|id| *id = RuleId::new(renamed(id.as_str())).unwrap());
            assert_eq!(verdict(after.decide(&owned.request())), was, "seed {seed}");
        }
    }
}

#[test]
fn unrelated_records_change_no_decision() {
    let add = |rng: &mut Rng, world: &mut World| {
        world.add_tenant(rng, &TenantId::new("another").unwrap());
        for tenant in &TENANTS.map(|id| TenantId::new(id).unwrap()) {
            let tools = Glob::new(rng.pick(&["demo__echo2", "other__*", "*__other"])).unwrap();
            world.add_principal(rng, tenant, "another");
            world.roles.push(role(tenant, "another", vec![Permission::GlobalAdmin], Vec::new()));
            world.upstreams.push(upstream(tenant, "other"));
            world.projects.push(project(tenant, "another", Environment::Development));
            world.masks.push(mask(tenant, "another", tools.as_str()));
            world.denies.push(DenyRule { tools: tools.clone(), ..random_deny(rng, tenant, "another") });
            world
                .restrictions
                .push(ToolRestriction { tools, ..random_restriction(rng, tenant, "another", &["r0"]) });
        }
    };
    before_and_after(3_000_000, add, |seed, before, after| assert_eq!(before, after, "seed {seed}"));
}

#[test]
fn further_rules_never_allow_more() {
    let add = |rng: &mut Rng, world: &mut World| {
        for tenant in &TENANTS.map(|id| TenantId::new(id).unwrap()) {
            world.denies.push(random_deny(rng, tenant, "one-more"));
            world.restrictions.push(random_restriction(rng, tenant, "one-more", &["r0", "admin"]));
        }
    };
    let mut newly_denied = 0;
    before_and_after(4_000_000, add, |seed, before, after| match (before, after) {
        (Decision::Allow(was), Decision::Allow(is)) => {
            assert_eq!((was.path, was.masks), (is.path, is.masks), "seed {seed}")
        }
        (Decision::Allow(_), Decision::Deny(denial)) => {
            assert_eq!(denial.rule.unwrap().as_str(), "one-more", "seed {seed}");
            newly_denied += 1;
        }
        (Decision::Deny(_), after) => assert!(!after.is_allow(), "seed {seed}"),
    });
    assert!(newly_denied > 100, "too few requests were denied by the new rules: {newly_denied}");
}

#[test]
fn observing_rules_name_exactly_the_calls_that_they_would_refuse() {
    let mut named = 0;
    for seed in 5_000_000..5_000_400 {
        let rng = &mut Rng(seed);
        let mut world = World::random(rng);
        let observing = world.compiled();
        world.denies.iter_mut().for_each(|rule| rule.observe = false);
        world.restrictions.iter_mut().for_each(|rule| rule.observe = false);
        let enforcing = world.compiled();
        for _ in 0..REQUESTS_PER_WORLD {
            let owned = OwnedRequest::call(rng);
            let Decision::Allow(evidence) = observing.decide(&owned.request()) else { continue };
            match enforcing.decide(&owned.request()) {
                Decision::Allow(_) => assert_eq!(evidence.observed, [], "seed {seed}"),
                Decision::Deny(denial) => {
                    assert!(evidence.observed.contains(&denial.rule.unwrap()), "seed {seed}")
                }
            }
            named += evidence.observed.len();
        }
    }
    assert!(named > 100, "{named}");
}

#[test]
fn item_is_listed_whenever_some_arguments_are_allowed_or_can_be_approved() {
    let mut refused_for_others = 0;
    for seed in 6_000_000..6_000_400 {
        let rng = &mut Rng(seed);
        let policy = World::random(rng).compiled();
        for _ in 0..REQUESTS_PER_WORLD {
            let owned = OwnedRequest::call(rng);
            let mut request = owned.request();
            if !matches!(in_oracle_form(&policy.decide(&request)), Ok(_) | Err((Reason::ApprovalRequired, _)))
            {
                continue;
            }
            request.context.call.arguments = None;
            refused_for_others += usize::from(matches!(
                in_oracle_form(&policy.decide(&request)),
                Err((Reason::ArgumentMissing, _))
            ));
            let listed = Request { action: Action::View(request.action.item().unwrap()), ..request };
            assert!(policy.decide(&listed).is_allow(), "seed {seed}");
        }
    }
    assert!(refused_for_others > 100, "{refused_for_others}");
}

/// So a question that leaves something open is decided wherever both ways of asking agree.
#[test]
fn what_is_allowed_strictly_is_allowed_and_what_is_allowed_is_allowed_leniently() {
    compare_strict_and_lenient(300);
}

#[test]
fn extended_what_is_allowed_strictly_is_allowed_and_what_is_allowed_is_allowed_leniently() {
    compare_strict_and_lenient(1_000);
}

fn compare_strict_and_lenient(worlds: usize) {
    let (mut below, mut above) = (0, 0);
    for seed in (7_000_000..).take(worlds) {
        let rng = &mut Rng(seed);
        let mut world = World::random(rng);
        // A project that is not the caller's is none that a question leaves open.
        let all: Vec<_> = world.principals.iter().flat_map(|principal| principal.projects.clone()).collect();
        world.principals.iter_mut().for_each(|principal| principal.projects.clone_from(&all));
        let policy = world.compiled();
        for _ in 0..REQUESTS_PER_WORLD {
            let mut owned = OwnedRequest::call(rng);
            if owned.request().context.project.is_some_and(|project| !all.contains(project)) {
                continue;
            }
            let real = policy.decide(&owned.request()).is_allow();
            owned.forget(rng);
            let mut request = owned.request();
            let strict = policy.decide(&request).is_allow();
            request.context.call.lenient = true;
            let lenient = policy.decide(&request).is_allow();
            assert!(strict <= real && real <= lenient, "seed {seed}: {strict}, {real}, {lenient}");
            (below, above) = (below + usize::from(strict != real), above + usize::from(real != lenient));
        }
    }
    assert!(below > worlds / 2 && above > worlds / 2, "{below}, {above}");
}
