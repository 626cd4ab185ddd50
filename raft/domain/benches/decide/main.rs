//! What one decision costs in a large tenant, without and with conditions, and what a change of its records costs. With
//! `--features bench-peers`, `cedar-policy` and `casbin` get equal policies and the same questions in the same run, and
//! every verdict of theirs must be ours.
//!
//! `cargo xtask bench decide`. Times include reading the clock twice, which the first line shows.

#![allow(
    clippy::unwrap_used,
    clippy::indexing_slicing,
    clippy::cast_possible_truncation,
    clippy::disallowed_types,
    reason = "a benchmark may fail loudly, and measures real time"
)]

#[cfg(feature = "bench-peers")]
mod casbin;
#[cfg(feature = "bench-peers")]
mod cedar;
mod changes;
mod conditions;
#[cfg(feature = "bench-peers")]
mod facts;
mod measured;
mod world;

use std::time::{Duration, Instant};

use only1mcp_domain::decide::{CompiledPolicy, ResolvedRequest};
use only1mcp_domain::standing::CallerId;

use crate::measured::Measured;
use crate::world::{PERSONS, Question, ROLES, World};

/// That of a node.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

const DECISIONS: usize = 50_000;
/// So many calls, each of another caller and tool, are repeated where few are at work. Their records stay in the
/// CPU caches, which those of all persons do not.
const FEW: usize = 200;

fn row(world: &World, engine: &str, callers: &str, build: Duration, measured: &Measured) {
    let conditions = if world.has_conditions { "all" } else { "none" };
    let (roles, build) = (world.roles.len(), build.as_secs_f64() * 1e3);
    println!("{roles:>6} {conditions:<10} {engine:<20} {callers:<7} {build:>8.0} {}", measured.row());
}

/// Measures the evaluator, and returns its verdicts.
fn ours(world: &World, questions: &[Question]) -> Vec<bool> {
    let state = world.state();
    let start = Instant::now();
    let policy = CompiledPolicy::build(&state);
    let build = start.elapsed();
    // A node looks up the records of a caller and a tool at their first call, and keeps them with the route.
    let route = |Question { principal, key, item, .. }: &Question| -> ResolvedRequest {
        policy.find(CallerId { tenant: &world.tenant, principal, key: Some(key) }, &world.tenant, item)
    };
    let routes: Vec<ResolvedRequest> = questions.iter().map(route).collect();
    let measure = |callers: &str, distinct: usize| {
        let calls = || (0..DECISIONS).map(|n| (questions[n % distinct].received(), &routes[n % distinct]));
        let anew =
            Measured::quietest(calls, |(question, _)| world.ask(question, |request| policy.decide(request)));
        row(world, "only1mcp", callers, build, &anew);
        let routed = Measured::quietest(calls, |(question, found)| {
            world.ask(question, |request| policy.decide_with(found, request))
        });
        row(world, "only1mcp, on a route", callers, build, &routed);
        assert_eq!(routed.verdicts, anew.verdicts);
        anew.verdicts
    };
    measure("few", FEW);
    measure("all", DECISIONS)
}

#[cfg(feature = "bench-peers")]
fn peers(world: &World, questions: &[Question], verdicts: &[bool]) {
    type Peer = fn(&World, &[Question]) -> (Duration, Measured);
    for (engine, measure) in [("cedar-policy", cedar::measure as Peer), ("casbin", casbin::measure)] {
        let (build, theirs) = measure(world, questions);
        for ((theirs, ours), question) in theirs.verdicts.iter().zip(verdicts).zip(questions) {
            assert_eq!(theirs, ours, "{engine} and only1mcp differ on {question:?}");
        }
        row(world, engine, "all", build, &theirs);
    }
}

#[cfg(not(feature = "bench-peers"))]
fn peers(_: &World, _: &[Question], _: &[bool]) {}

fn main() {
    let nothing = Measured::quietest(|| 0..DECISIONS, |_| true);
    println!("reading the clock twice: p50 {} ns, p99 {} ns", nothing.nanos(50), nothing.nanos(99));
    println!("{}", world::SIZES);
    println!(" roles conditions {:<20} callers build ms {}", "engine", Measured::head());
    for (roles, has_conditions) in [(ROLES, false), (ROLES, true), (ROLES / 10, false), (ROLES * 10, false)] {
        let world = World::new(roles, PERSONS, has_conditions);
        let questions = world.questions(DECISIONS);
        let verdicts = ours(&world, &questions);
        if roles == ROLES {
            peers(&world, &questions, &verdicts);
        }
    }
    let world = World::new(ROLES, PERSONS, true);
    changes::measure(&world, &world.questions(DECISIONS));
}
