//! The past of the policy: it answers as the policy of the time did, keeps no secret, is bounded, and knows its holes.

use std::sync::Arc;

use only1mcp_domain::State;
use only1mcp_domain::command::{BeginEpoch, Command, EpochCause, RecordCommand, Restored, Secret32};
use only1mcp_domain::decide::{Ability, CompiledPolicy, could_during, principals_during};
use only1mcp_domain::ids::{Digest, RecordId};
use only1mcp_domain::limits::{EARLIER_PAST_BYTES_PER_TENANT_MAX, PAST_MS_MAX, PAST_VERSION_BYTES};
use only1mcp_domain::limits::{FORGET_PER_ENTRY_MAX, RELEASE_17};
use only1mcp_domain::model::*;
use only1mcp_domain::model::{
    AnyRecord, Catalog, HistoryUnavailable, LoginPolicy, PolicyHistoryRow, PreviousRecord, Project, Version,
};
use only1mcp_domain::row::RowValue;
use only1mcp_domain::time::TimestampMs;

use crate::apply_world::*;
use crate::login_policy::pass_ms;
use crate::logins::{at_level, put};
use crate::survey::{can, deny_rule, only, open};

const PEOPLE: [&str; 3] = ["p0", "p1", "p2"];

fn past_rows(state: &State) -> Vec<PolicyHistoryRow> {
    let values = state.each_row().filter_map(|row| row.value);
    values.filter_map(|value| if let RowValue::Past(row) = value { Some(row) } else { None }).collect()
}

fn as_of(state: &State, at: TimestampMs) -> Result<State, HistoryUnavailable> {
    let mut rewind = state.rewind(&[&tenant_id("acme")], at, at)?;
    rewind.finish();
    Ok(rewind.state().clone())
}

/// Makes one change of a kind that decides. Some are refused, which is part of a history too.
fn change_something(world: &mut World, mut below: impl FnMut(usize) -> usize) {
    let (acme, who, flag) = (tenant_id("acme"), PEOPLE[below(3)], below(2) == 0);
    let (own, id) = (format!("r{}", below(2)), format!("g{}", below(5)));
    let soon = |ms: usize| Some(TimestampMs(world.now_ms + 1_000 * ms as u64));
    let environment = if flag { Environment::Staging } else { Environment::Production };
    let default = RecordId::new("default").unwrap();
    let command = match below(16) {
        0..=2 => put(Principal { enabled: below(5) > 0, ..principal("acme", who) }),
        3 if flag => Command::Record(RecordCommand::DeletePrincipal {
            tenant: acme,
            principal: principal_id(who),
            if_revision: None,
        }),
        3..=7 => put(Grant {
            starts_at: soon(below(3)).filter(|_| flag),
            expires_at: soon(3 + below(9)).filter(|_| below(2) == 0),
            ..grant("acme", &id, who, &own)
        }),
        8 => Command::Record(RecordCommand::RevokeGrant { tenant: acme, grant: grant_id(&id) }),
        9 | 10 => {
            let calls = match below(4) {
                0 => CallConditions { environments: vec![Environment::Staging], ..Default::default() },
                1 => CallConditions { read_only: Some(true), ..Default::default() },
                _ => CallConditions::default(),
            };
            put(Role { constraints: only(calls), ..role("acme", &own, &["ToolExecute(*)"], &[]) })
        }
        11 => put(DenyRule {
            starts_at: soon(1),
            expires_at: soon(2 + below(3)),
            ..deny_rule("d", "*", DenySubject::Principal(principal_id(who)))
        }),
        12 => put(Upstream { environment, enabled: below(6) > 0, ..upstream("system", "shared") }),
        13 => {
            let mfa_roles = if flag { vec![own] } else { Vec::new() };
            put(LoginPolicy { mfa_roles, ..LoginPolicy::new(acme, default) })
        }
        14 if flag => restriction("acme", "only", "shared__*", &[&own]),
        14 => Command::Record(RecordCommand::DeleteRestriction { tenant: acme, rule: rule_id("only") }),
        _ => {
            let definition = format!(r#"{{"annotations":{{"readOnlyHint":{}}}}}"#, below(2) == 0);
            let tools = vec![ObservedTool { name: "t".to_owned(), definition, marks: Vec::new() }];
            let (tenant, upstream) = (tenant_id("system"), upstream_id("shared"));
            world.submit(
                &node(1),
                Command::RecordTools(ToolObservation {
                    tenant,
                    upstream,
                    kind: PinKind::Tool,
                    look: Look::First,
                    tools,
                }),
            );
            put(Catalog { pin_tools: Some(flag), ..Catalog::new(tenant_id("system"), default) })
        }
    };
    world.submit(&operator(), command);
}

fn abilities(policy: &CompiledPolicy, state: &State, at: TimestampMs) -> [Option<Ability>; 3] {
    PEOPLE.map(|who| can(policy, state, who, "shared__t", at))
}

#[test]
fn past_moments_and_spans_are_answered_as_they_were_then() {
    let mut allowed = 0;
    for mut seed in [1u64, 2, 3] {
        let mut world = at_level(RELEASE_17);
        world.must(put(upstream("system", "shared")));
        let mut then = Vec::new();
        for _ in 0..60 {
            pass_ms(&mut world, 1_000);
            for _ in 0..2 {
                change_something(&mut world, |bound| {
                    seed =
                        seed.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
                    (seed >> 33) as usize % bound
                });
            }
            let now = world.state.log_time;
            then.push((now, abilities(&CompiledPolicy::build(&world.state), &world.state, now)));
        }
        world.assert_mirrored();
        let (present, acme) = (CompiledPolicy::build(&world.state), tenant_id("acme"));
        let span = then[10].0..then[50].0;
        let rewind = world.state.rewind(&[&acme], span.start, span.end).unwrap();
        let (tenants, ids) = (rewind.tenants().to_vec(), principals_during(&rewind, &acme, None));
        let could = open("ann", "shared__t", span.end, |request| {
            could_during(&present, rewind, &request, &ids, span.clone(), &|| true).unwrap()
        });
        assert!(could.values().flatten().all(|period| span.start <= period.from && period.to <= span.end));
        for (at, expected) in then {
            let state = as_of(&world.state, at).unwrap();
            assert_eq!(abilities(&present.rebuild(&state, Some(&tenants)), &state, at), expected, "{at:?}");
            for (who, expected) in PEOPLE.into_iter().zip(expected).filter(|_| span.contains(&at)) {
                let mut periods = could.get(who).into_iter().flatten();
                let found = periods.find(|period| (period.from..period.to).contains(&at));
                allowed += usize::from(found.is_some());
                assert_eq!(found.map(|period| period.ability.clone()), expected, "{who} at {at:?}");
            }
        }
    }
    assert!((36..324).contains(&allowed), "the histories have both answers: {allowed} of 360");
}

#[test]
fn span_shows_a_grant_that_log_time_did_not_see_and_is_never_answered_in_part() {
    let (mut world, acme) = (at_level(RELEASE_17), tenant_id("acme"));
    let from = world.state.log_time;
    pass_ms(&mut world, 1_000);
    world.must(put(grant("acme", "quick", "bot", "developer")));
    world
        .must(Command::Record(RecordCommand::RevokeGrant { tenant: acme.clone(), grant: grant_id("quick") }));
    let (policy, span) = (CompiledPolicy::build(&world.state), from..from.plus_ms(2_000));
    let ask = |is_wanted: bool| {
        let rewind = world.state.rewind(&[&acme], span.start, span.end).unwrap();
        open("ann", "files__read", from, |request| {
            could_during(&policy, rewind, &request, &[principal_id("bot")], span.clone(), &|| is_wanted)
        })
    };
    let times: Vec<_> = ask(true).unwrap()["bot"].iter().map(|period| (period.from, period.to)).collect();
    assert_eq!(times, [(from.plus_ms(1_000), from.plus_ms(1_000))]);
    assert_eq!(ask(false), None);
}

#[test]
fn past_begins_with_its_feature_level() {
    let mut world = at_level(RELEASE_17 - 1);
    world.must(put(grant("acme", "g", "bot", "viewer")));
    assert_eq!(past_rows(&world.state), []);
    assert_eq!(as_of(&world.state, world.state.log_time).err(), Some(HistoryUnavailable::NotBegun));
    pass_ms(&mut world, 5_000);
    let settings = ClusterSettings { feature_level: RELEASE_17, ..ClusterSettings::new("test") };
    world.must(Command::SetSettings { settings, if_revision: None });
    let since = world.state.log_time;
    assert!(as_of(&world.state, since).is_ok());
    assert_eq!(as_of(&world.state, TimestampMs(since.0 - 1)).err(), Some(HistoryUnavailable::Before(since)));
}

#[test]
fn only_what_decides_is_kept() {
    let (mut world, acme) = (at_level(RELEASE_17), tenant_id("acme"));
    let hush = || "hush-hush-hush-hush-hush-hush-hush".to_owned();
    let files = Upstream {
        transport: Transport::Http { url: "https://example.com/hush".to_owned() },
        headers: vec![HeaderSecret { name: "x-key".to_owned(), value: hush() }],
        ..upstream("acme", "files")
    };
    let attributes = [("room".to_owned(), hush())].into();
    let dev = Principal { display_name: hush(), attributes, ..principal("acme", "dev") };
    let login =
        LoginPolicy { jwt_secret: hush(), ..LoginPolicy::new(acme.clone(), RecordId::new("l").unwrap()) };
    for command in [put(files.clone()), put(dev.clone()), put(login.clone())] {
        world.must(command);
    }
    assert_eq!(past_rows(&world.state).len(), 1, "nothing that decides has changed");
    let project = Project {
        tenant: acme,
        id: login.id.clone(),
        environment: Environment::Staging,
        description: hush(),
    };
    world.must(put(project.clone()));
    world.must(put(Project { environment: Environment::Production, ..project }));
    world.must(put(LoginPolicy { mfa_roles: vec!["viewer".to_owned()], ..login.clone() }));
    world.must(put(login));
    world.must(put(Upstream { enabled: false, ..files }));
    world.must(put(Principal { enabled: false, ..dev }));
    let rows = past_rows(&world.state);
    assert_eq!(rows.len(), 7);
    assert!(
        !format!("{rows:?}").contains("hush") && !format!("{rows:?}").contains("example.com"),
        "{rows:?}"
    );
    // `Debug` would hide the secrets of these two.
    for row in rows {
        let PolicyHistoryRow::Version(version) = row else { continue };
        let PreviousRecord::Record(record) = &version.was else { continue };
        match &**record {
            AnyRecord::Upstream(old) => {
                assert_eq!((old.headers.len(), &old.transport), (0, &Transport::Http { url: String::new() }));
            }
            AnyRecord::LoginPolicy(old) => assert_eq!(old.jwt_secret, ""),
            _ => {}
        }
    }
}

#[test]
fn past_ms_max() {
    let mut world = at_level(RELEASE_17);
    let before = world.state.log_time;
    pass_ms(&mut world, 1_000);
    world.must(put(grant("acme", "g", "bot", "viewer")));
    pass_ms(&mut world, PAST_MS_MAX);
    assert_eq!(as_of(&world.state, before).unwrap().grants.len(), world.state.grants.len() - 1);
    pass_ms(&mut world, 1);
    assert_eq!(as_of(&world.state, before).err(), Some(HistoryUnavailable::Before(before.plus_ms(1_000))));
    assert_eq!(as_of(&world.state, before.plus_ms(1_000)).unwrap().grants, world.state.grants);
    assert!(world.state.rewind(&[&tenant_id("other")], before, before).is_ok(), "each tenant has its own");
    world.assert_mirrored();
}

#[test]
fn past_bytes_per_tenant_max() {
    const EACH: usize = 32 << 10;
    let (mut world, acme) = (at_level(RELEASE_17), tenant_id("acme"));
    let (since, stored) = (world.state.log_time, world.state.storage_bytes(&acme));
    // Texts count with 16 bytes more than they have.
    let description = "x".repeat(EACH - PAST_VERSION_BYTES - "acmep".len() - 3 * 16);
    let id = RecordId::new("p").unwrap();
    let large = Project { tenant: acme.clone(), id, environment: Environment::Staging, description };
    for ordinal in 0..(EARLIER_PAST_BYTES_PER_TENANT_MAX / EACH) as u32 {
        let (until, was) =
            (since.plus_ms(1 + u64::from(ordinal)), PreviousRecord::Record(Box::new(large.clone().into())));
        let version = Version { tenant: acme.clone(), log_index: 1, ordinal, until, was };
        let row = RowValue::Past(PolicyHistoryRow::Version(Arc::new(version)));
        world.mirror.insert(row.key(), row);
    }
    world.state = State::from_rows(world.mirror.values().cloned()).unwrap();
    assert_eq!(world.state.storage_bytes(&acme), stored, "no quota counts it");
    pass_ms(&mut world, 10_000);
    assert!(world.state.rewind(&[&acme], since, since).is_ok());
    let rows = world.mirror.len();
    world.must(put(grant("acme", "g", "bot", "viewer")));
    assert_eq!(as_of(&world.state, since).err(), Some(HistoryUnavailable::Before(since.plus_ms(1))));
    assert!(world.mirror.len() > rows, "no more goes than must");
    let rows = world.mirror.len();
    pass_ms(&mut world, 2 * PAST_MS_MAX);
    assert!((rows - FORGET_PER_ENTRY_MAX - 8..rows).contains(&world.mirror.len()), "a few for each entry");
    world.assert_mirrored();
}

#[test]
fn time_between_a_backup_and_its_restore_is_not_known() {
    let (mut world, acme) = (at_level(RELEASE_17), tenant_id("acme"));
    let from = world.state.log_time;
    world.now_ms += 60_000;
    let cause = EpochCause::Restored(Box::new(Restored {
        cluster_id: Digest([70; 32]),
        session_key: Secret32([90; 32]),
        node: register("n1"),
        backup: Digest([71; 32]),
    }));
    world.submit(&local(), Command::BeginEpoch(Box::new(BeginEpoch { epoch: 2, cause }))).outcome.unwrap();
    let to = TimestampMs(world.now_ms);
    let known = |begin, end| world.state.rewind(&[&acme], begin, end).map(drop);
    assert_eq!((known(from, from), known(to, to.plus_ms(5))), (Ok(()), Ok(())));
    for (begin, end) in [(from.plus_ms(1), from.plus_ms(1)), (from, to.plus_ms(5))] {
        assert_eq!(known(begin, end), Err(HistoryUnavailable::Gap { from, to }));
    }
    world.assert_mirrored();
}
