//! The compiled evaluator compared with the oracle, and a policy that has followed changes with one that is built anew.

use std::collections::BTreeMap;
use std::sync::Arc;

use only1mcp_domain::State;
use only1mcp_domain::decide::{CompiledPolicy, Reason, Request, explain};
use only1mcp_domain::ids::TenantId;
use only1mcp_domain::state::Versioned;
use only1mcp_test_support::fuzz::{Rng, fuzz};

use crate::oracle::{Case, Expected, SEVERITY, in_oracle_form};
use crate::oracle_requests::OwnedRequest;
use crate::oracle_world::{TENANTS, World};

pub const REQUESTS_PER_WORLD: usize = 100;

/// What an allow can come with, beside the codes of reasons.
const ALLOWS: [&str; 6] = ["plain", "waived", "masked", "conditional", "observed", "leniently"];

/// Compares 100 requests in one world, and counts what came of them.
fn compare(rng: &mut Rng, seen: &mut BTreeMap<&'static str, usize>) {
    let seed = rng.0;
    let state = World::random(rng).state();
    let policy = CompiledPolicy::build(&state);
    for case in 0..REQUESTS_PER_WORLD {
        let owned = OwnedRequest::random(rng);
        let request = owned.request();
        let decision = policy.decide(&request);
        if let Some(item) = request.action.item() {
            let found = policy.find(request.caller(), request.tenant, item);
            assert_eq!(policy.decide_with(&found, &request), decision, "seed {seed}, case {case}");
        }
        let expected = Case { state: &state, request: &request, arguments: owned.arguments() }.expect();
        if in_oracle_form(&decision) != expected {
            report(seed, case, &policy, &state, &request, &expected);
        }
        let mut count = |what: &'static str| *seen.entry(what).or_insert(0) += 1;
        match expected {
            Err((reason, _)) => count(reason.code()),
            Ok(allowed) => {
                let [masked, conditional, observed] =
                    [allowed.masks.len(), allowed.conditional.len(), allowed.observed.len()]
                        .map(|count| count > 0);
                let has =
                    [true, allowed.mfa_waived, masked, conditional, observed, request.context.call.lenient];
                ALLOWS.into_iter().zip(has).filter(|(_, has)| *has).for_each(|(what, _)| count(what));
            }
        }
    }
}

fn report(
    seed: u64,
    case: usize,
    policy: &CompiledPolicy,
    state: &State,
    request: &Request<'_>,
    expected: &Expected,
) -> ! {
    panic!(
        "seed {seed}, case {case}: {:?} by {} of {} in {}\nexpected {expected:?}\nexplained {:#?}",
        request.action,
        request.principal,
        request.caller_tenant,
        request.tenant,
        explain(policy, state, request),
    );
}

/// Compares a quarter of a million cases, so that four parts run in parallel. Each part must have met every reason.
fn agree(part: u64) {
    agree_in_worlds(part * 2_500, 2_500, 200);
}

fn agree_in_worlds(first_seed: u64, worlds: usize, cases_per_reason_min: usize) {
    let mut seen = BTreeMap::new();
    (first_seed..).take(worlds).for_each(|seed| compare(&mut Rng(seed), &mut seen));
    let earlier = Reason::ALL.iter().copied().filter(|reason| *reason <= Reason::BrokenRule);
    let reasons = earlier.chain(SEVERITY).chain([Reason::ApprovalRequired]);
    for what in reasons.map(Reason::code).chain(ALLOWS) {
        let count = seen.get(what).copied().unwrap_or(0);
        assert!(count >= cases_per_reason_min, "too few cases test {what}: {count}; all: {seen:?}");
    }
    let total: usize =
        seen.iter().filter(|(what, _)| !ALLOWS[1..].contains(what)).map(|(_, count)| count).sum();
    assert_eq!(total, worlds * REQUESTS_PER_WORLD);
    println!("{seen:?}");
}

#[test]
fn every_reason_agrees_with_the_oracle() {
    agree_in_worlds(0, 400, 10);
}

#[test]
fn extended_a_million_cases_agree_with_the_oracle_first_quarter() {
    agree(0);
}

#[test]
fn extended_a_million_cases_agree_with_the_oracle_second_quarter() {
    agree(1);
}

#[test]
fn extended_a_million_cases_agree_with_the_oracle_third_quarter() {
    agree(2);
}

#[test]
fn extended_a_million_cases_agree_with_the_oracle_fourth_quarter() {
    agree(3);
}

#[test]
fn fuzz_worlds_agree_with_the_oracle() {
    fuzz(1, |rng| compare(rng, &mut BTreeMap::new()));
}

#[test]
fn partial_rebuild_equals_full_build() {
    for seed in 0..200 {
        let rng = &mut Rng(seed + 4_000_000);
        let (old, new) = (World::random(rng).state(), World::random(rng).state());
        let changed = TenantId::new(rng.pick(&TENANTS[1..])).unwrap();
        let mixed = replace_tenant(&old, &new, &changed);
        let before = CompiledPolicy::build(&old);
        let rebuilt = before.rebuild(&mixed, Some(std::slice::from_ref(&changed)));
        let built = CompiledPolicy::build(&mixed);
        for _ in 0..REQUESTS_PER_WORLD {
            let owned = OwnedRequest::random(rng);
            assert_eq!(rebuilt.decide(&owned.request()), built.decide(&owned.request()), "seed {seed}");
        }
        for id in TENANTS.iter().map(|id| TenantId::new(id).unwrap()).filter(|id| *id != changed) {
            let shared = match (before.tenant(&id), rebuilt.tenant(&id)) {
                (Some(before), Some(rebuilt)) => Arc::ptr_eq(before, rebuilt),
                (before, rebuilt) => before.is_none() && rebuilt.is_none(),
            };
            assert!(shared, "seed {seed}: {id} was compiled again");
        }
    }
}

/// Small changes, each rebuilt from the policy before it, must leave nothing of the older records behind.
#[test]
fn repeated_rebuilds_equal_a_full_build() {
    compare_rebuilds(40);
}

#[test]
fn extended_repeated_rebuilds_equal_a_full_build() {
    compare_rebuilds(150);
}

fn compare_rebuilds(seeds: u64) {
    let all = TENANTS.map(|id| TenantId::new(id).unwrap());
    for seed in 0..seeds {
        let rng = &mut Rng(seed + 6_000_000);
        let mut state = World::random(rng).state();
        let donor = World::random(rng).state();
        let mut policy = CompiledPolicy::build(&state);
        for step in 0..12 {
            for _ in 0..=rng.below(3) {
                change_one(rng, &mut state, &donor);
            }
            policy = policy.rebuild(&state, Some(&all));
            let built = CompiledPolicy::build(&state);
            for _ in 0..REQUESTS_PER_WORLD / 2 {
                let owned = OwnedRequest::random(rng);
                let (rebuilt, built) = (policy.decide(&owned.request()), built.decide(&owned.request()));
                assert_eq!(rebuilt, built, "seed {seed}, step {step}");
            }
        }
    }
}

/// Removes a record, copies one from `donor`, or moves a grant to another principal.
fn change_one(rng: &mut Rng, state: &mut State, donor: &State) {
    fn take<K: Ord + Clone, V: Clone>(rng: &mut Rng, to: &mut imbl::OrdMap<K, V>, from: &imbl::OrdMap<K, V>) {
        let keys: Vec<&K> = to.keys().chain(from.keys()).collect();
        if keys.is_empty() {
            return;
        }
        let key = rng.pick(&keys).clone();
        match from.get(&key).filter(|_| !rng.percent(30)) {
            Some(value) => to.insert(key, value.clone()),
            None => to.remove(&key),
        };
    }
    match rng.below(17) {
        10 => {
            let held: Vec<_> = state.grants.iter().map(|(key, grant)| (key.clone(), grant.clone())).collect();
            let holders: Vec<_> = state.principals.keys().map(|(_, id)| id.clone()).collect();
            if !held.is_empty() && !holders.is_empty() {
                let (key, mut grant) = rng.pick(&held);
                grant.value.principal = rng.pick(&holders);
                state.grants.insert(key, grant);
            }
        }
        0..4 => take(rng, &mut state.grants, &donor.grants),
        4..7 => take(rng, &mut state.principals, &donor.principals),
        7 | 11 | 12 => take(rng, &mut state.roles, &donor.roles),
        13 => take(rng, &mut state.restrictions, &donor.restrictions),
        14 => take(rng, &mut state.plain.masks, &donor.plain.masks),
        15 => take(rng, &mut state.plain.projects, &donor.plain.projects),
        16 => take(rng, &mut state.plain.login_policies, &donor.plain.login_policies),
        8 => take(rng, &mut state.api_keys, &donor.api_keys),
        _ => take(rng, &mut state.denies, &donor.denies),
    }
}

/// A copy of `old` with the records of `tenant` taken from `new`.
fn replace_tenant(old: &State, new: &State, tenant: &TenantId) -> State {
    fn take<I: Ord + Clone, V: Clone>(
        old: &mut imbl::OrdMap<(TenantId, I), Versioned<V>>,
        new: &imbl::OrdMap<(TenantId, I), Versioned<V>>,
        tenant: &TenantId,
    ) {
        let of_others = old.iter().filter(|((owner, _), _)| owner != tenant);
        let of_tenant = new.iter().filter(|((owner, _), _)| owner == tenant);
        *old = of_others.chain(of_tenant).map(|(key, value)| (key.clone(), value.clone())).collect();
    }
    let mut mixed = old.clone();
    match new.tenants.get(tenant) {
        Some(record) => mixed.tenants.insert(tenant.clone(), record.clone()),
        None => mixed.tenants.remove(tenant),
    };
    take(&mut mixed.principals, &new.principals, tenant);
    take(&mut mixed.roles, &new.roles, tenant);
    take(&mut mixed.grants, &new.grants, tenant);
    take(&mut mixed.restrictions, &new.restrictions, tenant);
    take(&mut mixed.denies, &new.denies, tenant);
    take(&mut mixed.upstreams, &new.upstreams, tenant);
    take(&mut mixed.plain.masks, &new.plain.masks, tenant);
    take(&mut mixed.plain.projects, &new.plain.projects, tenant);
    take(&mut mixed.plain.login_policies, &new.plain.login_policies, tenant);
    mixed.api_keys = new.api_keys.clone();
    mixed
}

#[test]
fn explanation_matches_the_decision_and_offers_remedies() {
    for seed in 0..400 {
        let rng = &mut Rng(seed + 5_000_000);
        let state = World::random(rng).state();
        let policy = CompiledPolicy::build(&state);
        for _ in 0..REQUESTS_PER_WORLD {
            let owned = OwnedRequest::random(rng);
            let request = owned.request();
            let explanation = explain(&policy, &state, &request);
            assert_eq!(explanation.decision, policy.decide(&request));
            assert!(!explanation.summary.is_empty());
            assert_eq!(
                explanation.remedies.is_empty(),
                explanation.decision.is_allow(),
                "seed {seed}: {explanation:#?}"
            );
            let allows =
                explanation.paths.iter().any(|path| path.permission.is_some() && path.failed.is_empty());
            assert!(allows || !explanation.decision.is_allow(), "seed {seed}: {explanation:#?}");
        }
    }
}
