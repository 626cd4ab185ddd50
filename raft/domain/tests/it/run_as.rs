//! Somebody acts as another person: who may, for how long, and what the events say.

use only1mcp_domain::Rejection;
use only1mcp_domain::command::{Actor, Command, RecordCommand};
use only1mcp_domain::limits::*;
use only1mcp_domain::model::*;
use only1mcp_domain::time::TimestampMs;

use crate::apply_world::*;
use crate::login_policy::pass_ms;
use crate::logins::*;

fn run_as(world: &mut World, (by, whom): (&str, &str), ms: u64, reason: &str) -> Result<(), Rejection> {
    let run_as = Some(Box::new(RunAs {
        tenant: tenant_id("acme"),
        principal: principal_id(by),
        reason: reason.to_owned(),
    }));
    let key = ApiKey { run_as, expires_at: Some(TimestampMs(START_MS + ms)), ..key("acme", whom, "k1") };
    world.submit(&by_key("acme", by), Command::Record(RecordCommand::CreateApiKey(key))).outcome.map(drop)
}

/// RUN_AS_MS_MAX
#[test]
fn takes_the_permission_a_reason_and_an_end() {
    let mut world = at_level(release_17::PEOPLE);
    world.must(put_role("acme", "support", &["UserModify"], &["developer"]));
    world.must(put(grant("acme", "g", "bot", "support")));
    assert!(matches!(run_as(&mut world, ("bot", "dev"), 1, "why"), Err(Rejection::Forbidden { .. })));
    world.must(put_role("acme", "support", &["UserImpersonate"], &["developer"]));
    assert!(matches!(run_as(&mut world, ("bot", "ann"), 1, "why"), Err(Rejection::Escalation { .. })));
    assert!(run_as(&mut world, ("bot", "dev"), 1, " ").is_err());
    assert!(run_as(&mut world, ("bot", "dev"), RUN_AS_MS_MAX + 1, "why").is_err());
    run_as(&mut world, ("bot", "dev"), RUN_AS_MS_MAX, "why").unwrap();
    world.assert_mirrored();
    for loss in [
        put_role("acme", "support", &[], &["developer"]),
        put(Principal { enabled: false, kind: PrincipalKind::Service, ..principal("acme", "bot") }),
        put(grant("acme", "promoted", "dev", "admin")),
    ] {
        let mut world = world.clone();
        world.must(loss);
        assert!(!is_good(&world, "k1") && world.last_event().reason == "authority_lost");
    }
    pass_ms(&mut world, RUN_AS_MS_MAX - 1);
    assert!(is_good(&world, "k1"));
    pass_ms(&mut world, 1);
    assert!(!is_good(&world, "k1") && world.last_event().impersonator.is_some());
}

#[test]
fn events_name_both_and_no_secret_outlasts_it() {
    let mut world = at_level(release_17::PEOPLE);
    world.must(put(grant("acme", "g", "dev", "admin")));
    run_as(&mut world, ("ann", "dev"), 60_000, "why").unwrap();
    let actor = Actor { key: Some(key_id("k1")), ..by_key("acme", "dev") };
    world.submit(&actor, put_role("acme", "new", &[], &[])).outcome.unwrap();
    let reported = world.last_event();
    assert_eq!((&*reported.actor.id, &*reported.impersonator.as_ref().unwrap().id), ("dev", "ann"));
    let rotate = |old| Command::RotateApiKey {
        old: key_id(old),
        new: key("acme", "dev", "k2"),
        overlap_until: TimestampMs(0),
    };
    for command in
        [put(key("acme", "dev", "k2")), rotate("k1"), rotate("key-dev"), crate::credentials::reset("ann")]
    {
        let refused = world.submit(&actor, command).outcome.unwrap_err().to_string();
        assert!(refused.contains("acts as another person"), "{refused}");
    }
    world.must(crate::credentials::reset("ann"));
    assert!(!is_good(&world, "k1"), "her account may have been stolen");
}
