//! Retention: the classes of events, the age at which payloads may be dropped, and the node that may drop them.

use only1mcp_apply::statement;
use only1mcp_domain::audit::{
    AuditEvent, DropRule, EventKind, EventOutcome, EventSet, Expired, Proposed, RetentionClass, Statement,
    decode, encode, stays,
};
use only1mcp_domain::command::{Command, Entry, JobProgress, Signed};
use only1mcp_domain::ids::*;
use only1mcp_domain::limits::*;
use only1mcp_domain::model::*;
use only1mcp_domain::time::TimestampMs;
use only1mcp_domain::{Outcome, Rejection};
use proptest::prelude::*;

use crate::apply_world::*;

const DAY_MS: u64 = 24 * 3_600_000;

/// The specification's classes, with their days and event kinds.
const LISTED: [(RetentionClass, u32, &str); 6] = [
    (
        RetentionClass::Default,
        2_555,
        "AccessGranted AccessDenied PermissionChanged RoleAssigned RoleRevoked SystemStartup SystemShutdown \
         BackupCreated BackupRestored",
    ),
    (
        RetentionClass::Authentication,
        365,
        "LoginSuccess LoginFailure LogoutUser SessionExpired MfaSuccess MfaFailure",
    ),
    (RetentionClass::DataAccess, 2_555, "DataAccess DataModification DataDeletion DataExport DataImport"),
    (RetentionClass::Configuration, 1_095, "ConfigurationChange ServerAdded ServerRemoved ServerModified"),
    (RetentionClass::Security, 2_555, "SecurityAlert PolicyViolation AnomalyDetected"),
    (RetentionClass::Compliance, 3_650, "AuditLogAccess AuditLogExport ComplianceCheck"),
];

#[test]
fn event_classes_match_the_specification() {
    let mut kinds = 0;
    for (class, days, names) in LISTED {
        assert_eq!(RetentionDays::default().of(class), days);
        assert_eq!(RetentionClass::parse(class.name()), Some(class));
        assert_eq!(RetentionClass::from_number(class.number()), Some(class));
        for name in names.split_whitespace() {
            assert_eq!(RetentionClass::of(EventKind::parse(name).unwrap()), class, "{name}");
            kinds += 1;
        }
    }
    assert_eq!(kinds, EventKind::ALL.len());
}

#[test]
fn expiry_mark_cannot_be_read_as_an_event() {
    for class in RetentionClass::ALL {
        let mark = Expired { class, number: 7 };
        assert_eq!(Expired::parse(&mark.bytes()), Some(mark));
        assert!(decode(&mark.bytes()).is_err());
    }
    assert_eq!(Expired { class: RetentionClass::Authentication, number: 1 }.bytes(), [0, 2, 0, 0, 0, 1]);
    for bad in
        [&[][..], &[0], &[0, 2, 0, 0, 0], &[0, 2, 0, 0, 0, 0], &[0, 9, 0, 0, 0, 1], &[1, 2, 0, 0, 0, 1]]
    {
        assert_eq!(Expired::parse(bad), None);
    }
    let mut world = World::with_acme();
    world.tick();
    assert!(world.events.iter().all(|event| Expired::parse(&encode(event)).is_none()));
}

/// A world at the feature level of retention, with the singleton job assigned to node 1.
fn world() -> World {
    let mut world = World::with_acme();
    world.join("two");
    level(&mut world, release_7::RETENTION);
    let assign = Command::AssignJob { job: JobId::Retention, node: NodeId(1), after: 0 };
    world.submit(&node(1), assign).outcome.unwrap();
    world.assert_mirrored();
    world
}

fn level(world: &mut World, feature_level: u32) {
    let settings = ClusterSettings { feature_level, ..ClusterSettings::new("test") };
    world.must(Command::SetSettings { settings, if_revision: None });
}

fn fence(world: &World) -> u64 {
    world.state.singleton_jobs[&JobId::Retention].assigned_at
}

/// Advances log time by days.
fn advance_days(world: &mut World, days: u64) {
    world.now_ms += days * DAY_MS;
    for id in [1, 2] {
        world.submit(&node(id), Command::Tick { node: NodeId(id) }).outcome.unwrap();
    }
}

/// The first drop of payloads from the segment of these events.
fn drop_of(first: u64, last: u64, classes: &[RetentionClass]) -> PayloadDrop {
    PayloadDrop {
        first: AuditIndex(first),
        last: AuditIndex(last),
        number: 1,
        from: Digest([1; 32]),
        address: Digest([2; 32]),
        bytes: 100,
        rule: DropRule { classes: classes.to_vec(), ..DropRule::default() },
        newest: TimestampMs(START_MS),
        dropped: 1,
        digest: Digest([3; 32]),
        costs: None,
    }
}

fn dropping(world: &World, drop: PayloadDrop) -> Command {
    Command::DropPayloads { fence: fence(world), drop: Box::new(drop) }
}

fn submit(world: &mut World, drop: PayloadDrop) -> Result<Outcome, Rejection> {
    let command = dropping(world, drop);
    let outcome = world.submit(&node(1), command).outcome;
    world.assert_mirrored();
    outcome
}

/// RETENTION_DAYS_MIN, RETENTION_DAYS_MAX, release_7::RETENTION.
#[test]
fn only_operators_set_retention_days_within_bounds() {
    let mut world = World::with_acme();
    let set = |class, days| {
        let mut all = RetentionDays::default();
        all.set(class, days);
        Command::SetRetention { days: all, if_revision: None }
    };
    let good = set(RetentionClass::Security, RETENTION_DAYS_MIN);
    level(&mut world, release_7::RETENTION - 1);
    assert!(matches!(world.refused(good.clone()), Rejection::Invalid { .. }));
    assert!(matches!(world.refused(Command::RunRetention), Rejection::Invalid { .. }));
    level(&mut world, release_7::RETENTION);
    for class in RetentionClass::ALL {
        for (days, fits) in [
            (RETENTION_DAYS_MIN - 1, false),
            (RETENTION_DAYS_MIN, true),
            (RETENTION_DAYS_MAX, true),
            (RETENTION_DAYS_MAX + 1, false),
        ] {
            let outcome = world.submit(&operator(), set(class, days)).outcome;
            assert_eq!(outcome.is_ok(), fits, "{class:?} {days}: {outcome:?}");
        }
    }
    world.must(good.clone());
    world.assert_mirrored();
    assert_eq!(world.state.retention.days.security, RETENTION_DAYS_MIN);
    let event = world.last_event();
    assert_eq!((event.kind, event.action.as_str()), (EventKind::ConfigurationChange, "audit.set_retention"));
    assert!(event.after_state.as_ref().unwrap().contains(r#""security":30"#), "{event:?}");
    let stale = Command::SetRetention { days: RetentionDays::default(), if_revision: Some(1) };
    assert!(matches!(world.refused(stale), Rejection::RevisionMismatch { .. }));
    for actor in [by_key("acme", "ann"), node(1)] {
        for command in [good.clone(), Command::RunRetention] {
            let outcome = world.submit(&actor, command).outcome;
            assert!(matches!(outcome, Err(Rejection::Forbidden { .. })), "{outcome:?}");
        }
    }
}

#[test]
fn retention_run_ends_when_the_holder_succeeded() {
    let mut world = world();
    world.must(Command::RunRetention);
    assert!(world.state.retention.wanted);
    assert_eq!(world.last_event().action, "audit.run_retention");
    let progress = |attempts| JobProgress {
        job: JobId::Retention,
        fence: fence(&world),
        cursor: AuditIndex(1),
        attempts,
        last_error: String::new(),
    };
    let (failed, done) = (progress(1), progress(0));
    world.submit(&node(1), Command::AdvanceJob(failed)).outcome.unwrap();
    assert!(world.state.retention.wanted, "the holder did not check everything");
    world.submit(&node(1), Command::AdvanceJob(done)).outcome.unwrap();
    assert!(!world.state.retention.wanted);
    world.assert_mirrored();
}

/// INVARIANT: P6
#[test]
fn payloads_are_never_dropped_early() {
    for class in RetentionClass::ALL {
        let mut world = world();
        let days = u64::from(RetentionDays::default().of(class));
        let early = days * DAY_MS - 1;
        world.now_ms = START_MS + early;
        advance_days(&mut world, 0);
        assert_eq!(world.state.log_time, TimestampMs(START_MS + early));
        let refused = submit(&mut world, drop_of(1, 3, &[class])).unwrap_err();
        let expected = Rejection::RetentionTooEarly { class: class.name().to_owned(), days };
        assert_eq!(refused, expected);
        assert_eq!(refused.code(), "RETENTION_TOO_EARLY");
        assert!(world.state.dropped.is_empty());
        world.now_ms += 1;
        advance_days(&mut world, 0);
        submit(&mut world, drop_of(1, 3, &[class])).unwrap();
        assert_eq!(world.state.dropped.len(), 1);
    }
}

#[test]
fn longest_retention_decides_for_several_classes() {
    let mut world = world();
    advance_days(&mut world, 400);
    let both = [RetentionClass::Authentication, RetentionClass::Compliance];
    assert!(matches!(submit(&mut world, drop_of(1, 3, &both)), Err(Rejection::RetentionTooEarly { .. })));
    submit(&mut world, drop_of(1, 3, &both[..1])).unwrap();
}

#[test]
fn drop_leaves_an_event_that_is_kept() {
    let mut world = world();
    advance_days(&mut world, 366);
    submit(&mut world, drop_of(1, 3, &[RetentionClass::Authentication])).unwrap();
    let event = world.last_event().clone();
    assert_eq!((event.kind, event.action.as_str()), (EventKind::DataDeletion, "audit.drop_payloads"));
    assert!(event.tenant.is_system() && event.outcome == EventOutcome::Success && stays(&event));
    assert_eq!(event.resource.id, "1-3");
    let detail = |name: &str| event.details.iter().find(|(n, _)| n == name).unwrap().1.as_str();
    let details = ["first", "last", "number", "dropped", "classes"].map(detail);
    assert_eq!(details, ["1", "3", "1", "1", "authentication"]);
    assert_eq!(detail("digest"), Digest([3; 32]).to_string());
    let dropped = world.state.drops_of(AuditIndex(1)).next().unwrap();
    assert_eq!(dropped.record, world.state.chain.index);
    for (index, found) in [(0, 0), (1, 1), (3, 1), (4, 0)] {
        assert_eq!(world.state.drops_covering(AuditIndex(index)).count(), found, "{index}");
    }
    // A drop of nothing is stored, so that the segment counts as checked, but leaves no event.
    let head = world.state.chain;
    let none = PayloadDrop {
        dropped: 0,
        address: Digest([1; 32]),
        ..drop_of(4, 6, &[RetentionClass::Authentication])
    };
    submit(&mut world, none).unwrap();
    assert_eq!((world.state.chain, world.state.dropped.len()), (head, 2));
}

#[test]
fn drops_must_not_overlap_and_follow_in_order() {
    let mut world = world();
    advance_days(&mut world, 4_000);
    let one = [RetentionClass::Authentication];
    submit(&mut world, drop_of(4, 6, &one)).unwrap();
    let next =
        PayloadDrop { number: 2, from: Digest([2; 32]), address: Digest([4; 32]), ..drop_of(4, 6, &one) };
    let end = world.state.chain.index.0;
    for bad in [
        drop_of(0, 3, &one),
        drop_of(3, 2, &one),
        drop_of(1, 4, &one),
        drop_of(1, 9, &one),
        drop_of(5, 5, &one),
        drop_of(6, 9, &one),
        drop_of(7, end + 1_000, &one),
        drop_of(4, 6, &one),
        PayloadDrop { number: 2, ..drop_of(7, 9, &one) },
        PayloadDrop { number: 3, ..next.clone() },
        PayloadDrop { from: Digest([9; 32]), ..next.clone() },
        PayloadDrop { dropped: 4, ..next.clone() },
        PayloadDrop { dropped: 0, ..next.clone() },
        PayloadDrop { address: next.from, ..next.clone() },
        drop_of(7, 9, &[]),
        drop_of(7, 9, &[RetentionClass::Security, RetentionClass::Authentication]),
        drop_of(7, 9, &[RetentionClass::Security, RetentionClass::Security]),
    ] {
        let refused = submit(&mut world, bad.clone());
        assert!(matches!(refused, Err(Rejection::Invalid { .. })), "{bad:?}: {refused:?}");
    }
    submit(&mut world, next).unwrap();
    submit(&mut world, drop_of(7, 9, &one)).unwrap();
    submit(&mut world, drop_of(1, 3, &one)).unwrap();
    assert_eq!(world.state.dropped.len(), 4);
}

#[test]
fn only_the_duty_holder_drops_payloads() {
    let mut world = world();
    advance_days(&mut world, 4_000);
    let command = dropping(&world, drop_of(1, 3, &[RetentionClass::Security]));
    for actor in [operator(), by_key("acme", "ann"), local()] {
        let outcome = world.submit(&actor, command.clone()).outcome;
        assert!(matches!(outcome, Err(Rejection::Forbidden { .. })), "{outcome:?}");
    }
    let outcome = world.submit(&node(2), command.clone()).outcome;
    assert!(matches!(outcome, Err(Rejection::JobFenced { .. })));
    let again = Command::AssignJob { job: JobId::Retention, node: NodeId(2), after: fence(&world) };
    world.submit(&node(1), again).outcome.unwrap();
    for id in [1, 2] {
        let outcome = world.submit(&node(id), command.clone()).outcome;
        assert!(matches!(outcome, Err(Rejection::JobFenced { .. })), "the fence of an earlier assignment");
    }
    let command = dropping(&world, drop_of(1, 3, &[RetentionClass::Security]));
    world.submit(&node(2), command).outcome.unwrap();
}

/// RETENTION_HOLDS_MAX: a drop must name exactly the persons who are under a legal hold when it is applied.
#[test]
fn drop_that_misses_a_legal_hold_is_refused() {
    let mut world = world();
    advance_days(&mut world, 4_000);
    let dev = (tenant_id("acme"), principal_id("dev"));
    let hold = |hold: &str| Command::HoldSubject {
        tenant: dev.0.clone(),
        principal: dev.1.clone(),
        hold: hold.to_owned(),
    };
    let sparing_dev = || {
        let held = vec![dev.clone()];
        let drop = drop_of(1, 3, &[RetentionClass::Security]);
        PayloadDrop { rule: DropRule { held, ..drop.rule }, ..drop }
    };
    assert!(submit(&mut world, sparing_dev()).is_err(), "nobody is under a legal hold");
    world.must(hold("a case"));
    assert_eq!(world.state.persons_under_legal_hold(), std::slice::from_ref(&dev));
    assert!(submit(&mut world, drop_of(1, 3, &[RetentionClass::Security])).is_err());
    submit(&mut world, sparing_dev()).unwrap();
    for (count, fits) in [(RETENTION_HOLDS_MAX, true), (RETENTION_HOLDS_MAX + 1, false)] {
        let rows = (1..count).map(|n| only1mcp_domain::row::RowValue::Subject {
            tenant: tenant_id("acme"),
            principal: principal_id(&format!("p{n}")),
            subject: Subject { hold: "x".to_owned(), ..Subject::default() },
        });
        let mut full = crate::limits::with_rows(&world, rows);
        let held = full.state.persons_under_legal_hold();
        assert_eq!(held.len(), count);
        let drop = drop_of(4, 6, &[RetentionClass::Security]);
        let outcome = submit(&mut full, PayloadDrop { rule: DropRule { held, ..drop.rule }, ..drop });
        assert_eq!(outcome.is_ok(), fits, "{count}: {outcome:?}");
    }
}

#[test]
fn retention_drops_per_segment_max() {
    let mut world = world();
    advance_days(&mut world, 4_000);
    for number in 1..=u32::try_from(RETENTION_DROPS_PER_SEGMENT_MAX).unwrap() + 1 {
        let at = |number: u32| Digest([u8::try_from(number).unwrap(); 32]);
        let drop = drop_of(1, 3, &[RetentionClass::Security]);
        let drop = PayloadDrop { number, from: at(number), address: at(number + 1), ..drop };
        let fits = number <= u32::try_from(RETENTION_DROPS_PER_SEGMENT_MAX).unwrap();
        assert_eq!(submit(&mut world, drop).is_ok(), fits, "{number}");
    }
}

fn event(world: &World, action: &str) -> AuditEvent {
    world.events.iter().find(|event| event.action == action).unwrap().clone()
}

#[test]
fn verification_events_and_held_persons_events_are_kept() {
    let mut world = World::with_acme();
    world.must(Command::RevokeApiKey { tenant: tenant_id("acme"), key: key_id("key-dev") });
    let all = DropRule { classes: RetentionClass::ALL.to_vec(), ..DropRule::default() };
    assert_eq!(all.takes(&event(&world, "cluster.form")), None);
    let grant = event(&world, "grant.create");
    assert_eq!(all.takes(&grant), Some(RetentionClass::Default));
    let other = AuditEvent { action: "cluster.form".to_owned(), ..grant.clone() };
    assert!(all.takes(&other).is_some(), "only events of `system` are kept for their action");
    let held = |tenant: &str, id: &str| DropRule {
        held: vec![(tenant_id(tenant), principal_id(id))],
        ..all.clone()
    };
    let of_dev = world.events.iter().filter(|event| {
        format!("{event:?}").contains("\"dev\"") || format!("{event:?}").contains("\\\"dev\\\"")
    });
    let of_dev: Vec<&AuditEvent> = of_dev.collect();
    assert!(of_dev.len() >= 3, "{of_dev:?}");
    for event in of_dev {
        assert_eq!(held("acme", "dev").takes(event), None, "{event:?}");
    }
    assert!(held("acme", "nobody").takes(&grant).is_some());
    assert!(held("other", "ann").takes(&grant).is_some(), "the hold is on another tenant's person");
    let root = event(&world, "tenant.create");
    assert_eq!(held("system", "root").takes(&root), None, "root is the event's actor");
}

proptest! {
    /// An event is past retention only when it is at least that many days old, and a longer retention never drops more.
    #[test]
    fn is_past_is_never_early(days in RETENTION_DAYS_MIN..=RETENTION_DAYS_MAX, at: u64, age: u64) {
        for class in RetentionClass::ALL {
            let mut settings = RetentionDays::default();
            settings.set(class, days);
            let now = at.saturating_add(age);
            let past = settings.is_past(class, TimestampMs(at), TimestampMs(now));
            let kept = u64::from(days) * DAY_MS;
            prop_assert_eq!(past, now - at >= kept && at.checked_add(kept).is_some());
            settings.set(class, days + 1);
            prop_assert!(past || !settings.is_past(class, TimestampMs(at), TimestampMs(now)));
        }
    }
}

/// release_7::SIGNED_RECORD: from there on the signature must cover the event's details. Otherwise the drop is
/// refused.
#[test]
fn drop_signature_covers_the_event_details() {
    let entry = |world: &World, signed: Option<Digest>| Entry {
        actor: node(1),
        command_id: None,
        request_digest: Digest([1; 32]),
        observed_at: TimestampMs(world.now_ms),
        command: dropping(world, drop_of(1, 3, &[RetentionClass::Authentication])),
        signature: signed.map(|content| Signed { node: NodeId(1), content, signature: [7; 64] }),
        origin: None,
    };
    let has_detail = |event: &AuditEvent, name: &str| event.details.iter().any(|(key, _)| key == name);
    let of_command = Digest([5; 32]);
    let mut before = world();
    advance_days(&mut before, 366);
    let mut after = before.clone();

    level(&mut before, release_7::SIGNED_RECORD - 1);
    let signs =
        |world: &World| statement(&world.state, &entry(world, None), NodeId(1), || of_command).unwrap();
    assert_eq!(signs(&before).proposed, Proposed::Command(of_command));
    before.apply_entry(&entry(&before, Some(of_command))).outcome.unwrap();
    let event = before.last_event();
    assert!(has_detail(event, "content") && !has_detail(event, "details"), "{event:?}");

    level(&mut after, release_7::SIGNED_RECORD);
    for wrong in [None, Some(of_command)] {
        let refused = after.apply_entry(&entry(&after, wrong)).outcome;
        assert!(matches!(refused, Err(Rejection::Invalid { .. })), "{refused:?}");
    }
    let signed = signs(&after);
    after.apply_entry(&entry(&after, Some(signed.proposed.digest()))).outcome.unwrap();
    let event = after.last_event();
    assert!(!has_detail(event, "content") && has_detail(event, "details"), "{event:?}");
    assert_eq!(Statement::of(event), Some((signed.clone(), [7; 64])));
    let mut other = event.clone();
    other.details.iter_mut().filter(|(name, _)| name == "last").for_each(|(_, last)| *last = "4".to_owned());
    assert_ne!(Statement::of(&other).unwrap().0, signed, "a changed event does not match the signature");
}

/// A drop that finds nothing, which needs no signature.
fn empty_drop(number: u32, rule: DropRule) -> PayloadDrop {
    let drop = drop_of(1, 3, &[]);
    PayloadDrop { number, rule, dropped: 0, address: drop.from, ..drop }
}

#[test]
fn events_of_held_calls_need_their_level_and_lie_in_the_segment() {
    for (at, first, bytes, is_valid) in [
        (RELEASE_35 - 1, 1, 1, false),
        (RELEASE_35, 1, 1, true),
        (RELEASE_35, 3, 1, true),
        (RELEASE_35, 0, 1, false),
        (RELEASE_35, 4, 1, false),
        (RELEASE_35, 1, 2, false),
    ] {
        let mut world = world();
        level(&mut world, release_35::AUTHORITY);
        advance_days(&mut world, 4_000);
        level(&mut world, at);
        let held_call_events = EventSet { first: AuditIndex(first), bits: vec![1; bytes] };
        let rule =
            DropRule { classes: vec![RetentionClass::Security], held_call_events, ..DropRule::default() };
        let outcome = submit(&mut world, empty_drop(1, rule));
        assert_eq!(outcome.is_ok(), is_valid, "{at} {first} {bytes}: {outcome:?}");
    }
}

#[test]
fn too_many_holds_stop_retention_only_in_their_tenant() {
    let mut world = world();
    level(&mut world, release_35::AUTHORITY);
    advance_days(&mut world, 4_000);
    let own = event(&world, "upstream.put");
    let other = AuditEvent { tenant: tenant_id("globex"), ..own.clone() };
    for (count, is_whole) in [(RETENTION_HOLDS_MAX, false), (RETENTION_HOLDS_MAX + 1, true)] {
        let mut full = crate::limits::with_rows(&world, crate::purge::subjects("acme", count, "x"));
        let rule = DropRule { classes: RetentionClass::ALL.to_vec(), ..full.state.exemptions() };
        assert_eq!((rule.takes(&own).is_none(), rule.takes(&other).is_none()), (is_whole, false));
        let unheld = DropRule { classes: rule.classes.clone(), ..DropRule::default() };
        assert!(submit(&mut full, empty_drop(1, unheld)).is_err());
        submit(&mut full, empty_drop(1, rule)).unwrap();
    }
}

#[test]
fn repeated_drops_do_not_keep_another_class_and_only_purged_tenants_go_early() {
    let mut world = world();
    level(&mut world, release_35::AUTHORITY);
    let early = DropRule { purged: vec![tenant_id("acme")], ..DropRule::default() };
    assert!(submit(&mut world, empty_drop(1, early)).is_err());
    advance_days(&mut world, 4_000);
    let of = |class| DropRule { classes: vec![class], ..DropRule::default() };
    let max = u32::try_from(RETENTION_DROPS_PER_SEGMENT_MAX).unwrap();
    for number in 1..=max + 1 {
        assert_eq!(
            submit(&mut world, empty_drop(number, of(RetentionClass::Security))).is_ok(),
            number <= max
        );
    }
    submit(&mut world, empty_drop(max + 1, of(RetentionClass::Default))).unwrap();
}

#[test]
fn holds_in_many_tenants_do_not_stop_retention_in_another() {
    let many = RETENTION_HOLDS_MAX + 1;
    for (at, count) in
        [(release_35::AUTHORITY, many), (release_35::DELEGATION, many - 1), (release_35::DELEGATION, many)]
    {
        let mut world = world();
        level(&mut world, at);
        advance_days(&mut world, 4_000);
        let tenants: Vec<String> = (0..count).map(|number| format!("t{number}")).collect();
        let rows = tenants.iter().flat_map(|tenant| crate::purge::subjects(tenant, 2, "x"));
        let mut full = crate::limits::with_rows(&world, rows);
        let rule = DropRule { classes: RetentionClass::ALL.to_vec(), ..full.state.exemptions() };
        let free = event(&world, "upstream.put");
        assert!(rule.takes(&free).is_some());
        assert!(
            tenants
                .iter()
                .all(|id| rule.takes(&AuditEvent { tenant: tenant_id(id), ..free.clone() }).is_none())
        );
        let unheld = DropRule { classes: rule.classes.clone(), ..DropRule::default() };
        assert!(rule.keeps_tenants_of(&rule) && !unheld.keeps_tenants_of(&rule));
        assert!(submit(&mut full, empty_drop(1, unheld)).is_err());
        assert_eq!(submit(&mut full, empty_drop(1, rule)).is_ok(), at == release_35::DELEGATION);
    }
}
