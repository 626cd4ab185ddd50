//! Runs: within their parent, bounded, and gone after their end.

use only1mcp_apply::Apply as _;
use only1mcp_domain::Rejection;
use only1mcp_domain::activity::{Admission, Caller, Record};
use only1mcp_domain::command::{Actor, Command, Entry, RecordCommand};
use only1mcp_domain::decide::Action;
use only1mcp_domain::ids::{CommandId, Digest, NodeId, Revision};
use only1mcp_domain::limits::*;
use only1mcp_domain::model::*;
use only1mcp_domain::time::TimestampMs;

use crate::apply_world::*;
use crate::login_policy::{pass_ms, policy};
use crate::logins::{at_level, put, set_level};
use crate::own_keys::is_allowed;

const HOUR_MS: u64 = 3_600_000;
const ROOT: &str = "key-dev";

fn world() -> World {
    at_level(FEATURE_LEVEL_MAX)
}

/// Returns the record of a run of an hour, as a node proposes it.
pub fn asked(world: &World, person: &str, id: &str, run: Run) -> ApiKey {
    let origin = SelfService { run: Some(Box::new(run)), ..SelfService::default() };
    let created_at = TimestampMs(world.now_ms);
    let expires_at = Some(created_at.plus_ms(HOUR_MS));
    ApiKey { self_service: Some(Box::new(origin)), created_at, expires_at, ..key("acme", person, id) }
}

fn using(parent: &str) -> Actor {
    Actor { key: Some(key_id(parent)), ..by_key("acme", "dev") }
}

fn submit(world: &mut World, parent: &str, key: ApiKey) -> Result<(), Rejection> {
    world.submit(&using(parent), Command::Record(RecordCommand::CreateApiKey(key))).outcome.map(drop)
}

pub fn start(world: &mut World, parent: &str, id: &str, run: Run) -> Result<(), Rejection> {
    submit(world, parent, asked(world, "dev", id, run))
}

fn with_tools(patterns: &[&str]) -> Run {
    let scope =
        RunScope { tools: patterns.iter().map(|pattern| glob(pattern)).collect(), models: Vec::new() };
    Run { scopes: vec![scope], ..Run::default() }
}

/// Returns a world with the runs `a`, `ab` and `abc`, each the parent of the next.
fn nested() -> World {
    let mut world = world();
    for (parent, id) in [(ROOT, "a"), ("a", "ab"), ("ab", "abc")] {
        start(&mut world, parent, id, Run::default()).unwrap();
    }
    world
}

fn may_call(world: &World, key: &str, tool: &str) -> bool {
    is_allowed(world, "dev", key, Action::Execute(tool))
}

fn revoke(id: &str) -> Command {
    Command::RevokeApiKey { tenant: tenant_id("acme"), key: key_id(id) }
}

#[test]
fn anybody_starts_a_run_unless_the_tenant_forbids_it() {
    assert!(start(&mut at_level(RELEASE_36 - 1), ROOT, "a", Run::default()).is_err());
    let mut world = world();
    start(&mut world, ROOT, "a", Run::default()).unwrap();
    assert_eq!(world.last_event().action, "run.start");
    let of_another = asked(&world, "ann", "b", Run::default());
    assert!(submit(&mut world, ROOT, of_another).is_err());
    world.must(put(LoginPolicy { runs_disabled: true, ..policy() }));
    assert!(start(&mut world, ROOT, "b", Run::default()).is_err());
    assert!(!may_call(&world, "a", "files__read"));
}

#[test]
fn forbidden_runs_end_only_from_level_37() {
    let mut world = at_level(FEATURE_LEVEL_DEFAULTS - 1);
    start(&mut world, ROOT, "a", Run::default()).unwrap();
    world.must(put(LoginPolicy { runs_disabled: true, ..policy() }));
    assert!(may_call(&world, "a", "files__read"));
    set_level(&mut world, FEATURE_LEVEL_DEFAULTS);
    assert!(!may_call(&world, "a", "files__read"));
}

#[test]
fn child_cannot_widen_its_scope_or_claim_a_second_factor() {
    let mut world = world();
    start(&mut world, ROOT, "a", with_tools(&["files__r*"])).unwrap();
    let claimed = Run { second_factor: true, ancestors: vec![key_id(ROOT)], ..with_tools(&["*d"]) };
    start(&mut world, "a", "ab", claimed).unwrap();
    let allowed = |key| ["files__read", "files__rm", "files__add"].map(|tool| may_call(&world, key, tool));
    assert_eq!([ROOT, "a", "ab"].map(allowed), [[true; 3], [true, true, false], [true, false, false]]);
    assert!(!world.state.api_keys[&key_id("ab")].value.shows_second_factor());
    assert_eq!(world.state.runs_of_call(Some(&key_id("ab"))), [key_id("a"), key_id("ab")]);
}

#[test]
fn run_makes_no_lasting_key() {
    let mut world = nested();
    world.must(put(LoginPolicy { own_keys_max: 5, ..policy() }));
    let own = ApiKey { self_service: Some(Box::default()), ..asked(&world, "dev", "own", Run::default()) };
    assert!(submit(&mut world, "a", own.clone()).is_err());
    let rotate = Command::RotateApiKey {
        old: key_id("a"),
        new: key("acme", "dev", "new"),
        overlap_until: TimestampMs(0),
    };
    assert!(world.submit(&using("a"), rotate.clone()).outcome.is_err());
    world.refused(rotate);
    submit(&mut world, ROOT, own).unwrap();
}

#[test]
fn every_end_of_a_parent_ends_its_descendants() {
    let rotate = Command::RotateApiKey {
        old: key_id(ROOT),
        new: key("acme", "dev", "new"),
        overlap_until: TimestampMs(0),
    };
    let disable = put(Principal { enabled: false, ..principal("acme", "dev") });
    for (end, expected) in [
        (revoke("ab"), [true, false, false]),
        (revoke("a"), [false; 3]),
        (revoke(ROOT), [false; 3]),
        (rotate, [false; 3]),
        (disable, [false; 3]),
    ] {
        let mut world = nested();
        world.must(end.clone());
        assert_eq!(["a", "ab", "abc"].map(|key| may_call(&world, key, "files__read")), expected, "{end:?}");
        assert!(start(&mut world, "abc", "abcd", Run::default()).is_err());
        world.assert_mirrored();
    }
}

#[test]
fn start_and_end_make_no_client_list_again() {
    let mut world = nested();
    let start = Command::Record(RecordCommand::CreateApiKey(asked(&world, "dev", "b", Run::default())));
    for command in [start, revoke("a")] {
        let effects = world.submit(&using(ROOT), command).effects;
        assert_eq!(effects, [only1mcp_domain::outcome::Effect::RunsChanged { tenant: tenant_id("acme") }]);
    }
}

/// RUN_MS_MAX, RUN_DEPTH_MAX, RUN_PATTERNS_MAX
#[test]
fn lifetime_depth_and_scope_are_bounded() {
    let mut world = world();
    let lasting = |world: &World, id, ms| ApiKey {
        expires_at: Some(TimestampMs(world.now_ms + ms)),
        ..asked(world, "dev", id, Run::default())
    };
    let (longer, longest) = (lasting(&world, "week", RUN_MS_MAX + 1), lasting(&world, "week", RUN_MS_MAX));
    assert!(submit(&mut world, ROOT, longer).is_err());
    submit(&mut world, ROOT, longest.clone()).unwrap();
    start(&mut world, ROOT, "r1", Run::default()).unwrap();
    submit(&mut world, "r1", ApiKey { id: key_id("child"), ..longest }).unwrap();
    let end = |id| world.state.api_keys[&key_id(id)].value.expires_at;
    assert_eq!(end("child"), end("r1"));

    for depth in 1..=RUN_DEPTH_MAX {
        let started = start(&mut world, &format!("r{depth}"), &format!("r{}", depth + 1), Run::default());
        assert_eq!(started.is_ok(), depth < RUN_DEPTH_MAX, "{depth}");
    }
    let tools: Vec<String> = (0..=RUN_PATTERNS_MAX).map(|number| format!("files__tool_{number}")).collect();
    let tools: Vec<&str> = tools.iter().map(String::as_str).collect();
    assert!(start(&mut world, ROOT, "wide", with_tools(&tools)).is_err());
    start(&mut world, ROOT, "wide", with_tools(&tools[1..])).unwrap();
}

/// RUNS_PER_PRINCIPAL_MAX
#[test]
fn ended_run_makes_room_for_a_new_one() {
    let mut world = world();
    for number in 0..RUNS_PER_PRINCIPAL_MAX {
        start(&mut world, ROOT, &format!("r{number}"), Run::default()).unwrap();
    }
    assert!(matches!(start(&mut world, ROOT, "more", Run::default()), Err(Rejection::LimitReached { .. })));
    world.must(revoke("r7"));
    start(&mut world, ROOT, "more", Run::default()).unwrap();
    assert!(!world.state.api_keys.contains_key(&key_id("r7")));
}

/// ENDED_RUN_AGE_MS
#[test]
fn ended_run_leaves_the_state_and_its_parent_keeps_its_usage() {
    let mut world = nested();
    let incarnation = world.open(1);
    let caller = Caller { key: Some(key_id("abc")), ..caller("acme", "dev") };
    let admitted = Admission { caller, ..admission(Revision(0)) };
    world.submit(
        &node(1),
        Command::Activity(batch(1, incarnation, 1, vec![Record::Admission(Box::new(admitted))])),
    );
    assert_eq!(world.last_event().detail(RUN_CHAIN_DETAIL), Some("a/ab/abc"));
    world.must(revoke("ab"));
    for (ms, count) in [(ENDED_RUN_AGE_MS - 1, 3), (1, 1)] {
        pass_ms(&mut world, ms);
        assert_eq!(world.state.runs_in(&tenant_id("acme")), count);
        assert_eq!(world.state.run_usage(&world.state.api_keys[&key_id("a")].value).tool_calls, 1);
    }
    pass_ms(&mut world, HOUR_MS);
    pass_ms(&mut world, ENDED_RUN_AGE_MS);
    assert!(world.state.api_keys.values().all(|key| key.value.run().is_none()));
    assert!(world.state.lookup.runs_by_parent.is_empty() && world.state.lookup.ended_runs.is_empty());
    world.assert_mirrored();
}

/// Applies a command without the checks and copies of [`World`], which are too slow for a day's runs.
fn apply_quickly(world: &mut World, actor: Actor, command: Command) -> Result<(), Rejection> {
    let index = world.state.last_applied + 1;
    let entry = Entry {
        actor,
        command_id: Some(CommandId((u128::from(index) << 64).to_be_bytes())),
        request_digest: Digest([1; 32]),
        observed_at: TimestampMs(world.now_ms),
        command,
        signature: None,
        origin: None,
    };
    world.state.apply(index, &entry).outcome.map(drop)
}

/// RUNS_PER_TENANT_MAX
#[test]
fn extended_runs_of_a_tenant_are_bounded() {
    let mut world = world();
    let people: Vec<String> = (0..50).map(|number| format!("p{number}")).collect();
    for person in &people {
        world.must(put(principal("acme", person)));
        world.must(Command::Record(RecordCommand::CreateApiKey(key(
            "acme",
            person,
            &format!("key-{person}"),
        ))));
    }
    for (number, person) in (0..=RUNS_PER_TENANT_MAX).zip(people.iter().cycle()) {
        world.now_ms += 50;
        let run = RecordCommand::CreateApiKey(asked(&world, person, &format!("r{number}"), Run::default()));
        let started = apply_quickly(&mut world, by_key("acme", person), Command::Record(run));
        assert_eq!(started.is_ok(), number < RUNS_PER_TENANT_MAX, "{number}: {started:?}");
    }
}

/// 100,000 runs a day, of which a tenth are never ended. `RUN_DAYS` sets the number of days.
#[test]
fn extended_state_stays_flat() {
    const RUNS_PER_DAY: u64 = 100_000;
    let days: u64 = std::env::var("RUN_DAYS").map_or(2, |days| days.parse().unwrap());
    let (mut world, mut sizes) = (world(), Vec::new());
    for number in 1..=days * RUNS_PER_DAY {
        world.now_ms += 24 * HOUR_MS / RUNS_PER_DAY;
        apply_quickly(&mut world, node(1), Command::Tick { node: NodeId(1) }).unwrap();
        let id = format!("r{number}");
        let run = RecordCommand::CreateApiKey(asked(&world, "dev", &id, Run::default()));
        apply_quickly(&mut world, using(ROOT), Command::Record(run)).unwrap();
        if number % 10 != 0 {
            apply_quickly(&mut world, using(&id), revoke(&id)).unwrap();
        }
        if number % (RUNS_PER_DAY / 2) == 0 {
            sizes.push(world.state.each_row().count());
        }
    }
    println!("rows after each half day: {sizes:?}");
    let last = &sizes[1..];
    assert!(last.iter().all(|rows| *rows <= last[0] + last[0] / 100), "{sizes:?}");
}
