//! What is stored, and how many records a report still has to read.

use only1mcp_domain::cost::{CostKind, CostPosition, CostRecord};
use only1mcp_domain::ids::TenantId;
use only1mcp_domain::time::{DAY_MS, HOUR_MS, TimestampMs};
use only1mcp_totals::{Attribute, Breakdown, Condition, Dimension, Query, ReportCache, is_obsolete};

use crate::world::{APRIL, Failure, World, call};

const MINUTE_MS: u64 = 60_000;

/// A call every `step_ms` in `from..=now`.
fn busy(from: u64, now: u64, step_ms: u64) -> World {
    let times = (from..=now).step_by(step_ms as usize);
    World::new(times.zip(1..).map(|(at, index)| call(at, index, index * 7_919)).collect(), now)
}

fn by_principal(from: u64, to: u64) -> Query<'static> {
    let by = Dimension::Attribute(Attribute::Principal);
    Query { from: TimestampMs(from), to: TimestampMs(to), by, limit: None }
}

fn stored(world: &World) -> usize {
    world.stored.lock().len()
}

#[test]
fn extended_usual_periods_read_less_than_an_hour_of_records_at_each_edge() {
    let (march, may) = (APRIL - 31 * DAY_MS, APRIL + 30 * DAY_MS);
    let world = busy(march - DAY_MS, may + 14 * DAY_MS + 15 * HOUR_MS + 40 * MINUTE_MS, 30 * MINUTE_MS);
    world.build_ahead().unwrap();
    world.take_reads();
    for (period, from, to, reads) in [
        ("March in UTC", march, APRIL, 0),
        ("March in Berlin", march - HOUR_MS, APRIL - 2 * HOUR_MS, 0),
        ("April in Los Angeles", APRIL + 7 * HOUR_MS, may + 7 * HOUR_MS, 0),
        ("April in Delhi", APRIL - 330 * MINUTE_MS, may - 330 * MINUTE_MS, 2),
        ("May so far in Berlin", may - 2 * HOUR_MS, may + 31 * DAY_MS - 2 * HOUR_MS, 0),
    ] {
        let (_, records) = world.report(&by_principal(from, to)).unwrap();
        let posted = world.records.iter().filter(|record| (from..to).contains(&record.log_time.0));
        assert_eq!((records, world.take_reads()), (posted.count() as u64, reads), "{period}");
    }
}

#[test]
fn extended_report_by_several_dimensions_reads_no_records_of_recent_days() {
    let world = busy(APRIL - DAY_MS, APRIL + 32 * DAY_MS, HOUR_MS);
    world.build_ahead().unwrap();
    world.take_reads();
    let by = [Attribute::CostCenter, Attribute::Team, Attribute::Model].map(Dimension::Attribute);
    let filter = [Condition { dimension: Dimension::Attribute(Attribute::Principal), value: "ann" }];
    // April in Berlin.
    let [from, to] = [APRIL, APRIL + 30 * DAY_MS].map(|at| TimestampMs(at - 2 * HOUR_MS));
    let (listing, records) = world.breakdown(&Breakdown { from, to, by: &by, filter: &filter, limit: None });
    assert!(listing.groups.len() > 5 && listing.total.records < records);
    assert_eq!((records, world.take_reads()), (30 * 24, 0));
}

#[test]
fn report_with_one_condition_needs_no_joint_totals() {
    let world = busy(APRIL, APRIL + DAY_MS, HOUR_MS);
    let Query { from, to, by, .. } = by_principal(APRIL, APRIL + DAY_MS);
    let (all, _) = world.report(&by_principal(APRIL, APRIL + DAY_MS)).unwrap();
    world.take_reads();
    let (name, sums) = &all.groups[0];
    let filter = [Condition { dimension: by, value: name }];
    let (one, _) = world.breakdown(&Breakdown { from, to, by: &[], filter: &filter, limit: None });
    assert_eq!((one.total, world.take_reads(), stored(&world)), (*sums, 0, 1));
}

#[test]
fn cached_report_reads_only_what_was_posted_since() {
    let end = APRIL + DAY_MS + 50 * MINUTE_MS;
    let query = by_principal(APRIL, u64::MAX);
    let mut world = busy(APRIL, end, MINUTE_MS);
    let expected = world.report(&query).unwrap();
    world.cache = Some(ReportCache::new(0));
    world.set_time(end - 10 * MINUTE_MS);
    world.report(&query).unwrap();
    world.stored.lock().clear();
    world.take_reads();
    world.set_time(end);
    assert_eq!((world.report(&query).unwrap(), world.take_reads()), (expected, 11));
    assert_eq!(world.report_for(&TenantId::new("other").unwrap(), &query).unwrap().1, 0);
    assert_eq!(world.report(&by_principal(APRIL, APRIL + MINUTE_MS)).unwrap().1, 1, "a shorter period");
}

#[test]
fn repeated_report_continues_where_it_failed() {
    let mut world = busy(APRIL, APRIL + 10 * DAY_MS, HOUR_MS);
    world.deadline = 48;
    let query = by_principal(APRIL, APRIL + 10 * DAY_MS);
    for _ in 0..4 {
        assert_eq!(world.report(&query), Err(Failure::Deadline));
        world.take_reads();
    }
    assert_eq!(world.report(&query).unwrap().1, 240);
}

#[test]
fn building_ahead_reads_each_record_once_and_a_first_report_only_the_newest() {
    let start = APRIL - 2 * HOUR_MS;
    let [mut world, mut plain] = [(); 2].map(|()| busy(start, APRIL + HOUR_MS, MINUTE_MS));
    let by = [Attribute::Team, Attribute::Model].map(Dimension::Attribute);
    let mut built = 0;
    // Also just after an hour and a day have ended, before anything is built for that.
    for minutes in [10, 30, 59, 70, 119, 125] {
        world.set_time(start + minutes * MINUTE_MS);
        world.build_ahead().unwrap();
        assert_eq!(world.take_reads() as u64, minutes - built);
        built = minutes;
        for world in [&mut world, &mut plain] {
            world.set_time(start + (minutes + 2) * MINUTE_MS);
        }
        let files = world.stored.lock().clone();
        for by in [&by[..1], &by[..]] {
            let query = Breakdown {
                from: TimestampMs(APRIL - DAY_MS),
                to: world.state.log_time.plus_ms(1),
                by,
                filter: &[],
                limit: None,
            };
            assert_eq!(
                (world.breakdown(&query), world.take_reads()),
                (plain.breakdown(&query), 3),
                "{minutes}"
            );
        }
        *world.stored.lock() = files;
    }
    assert_eq!(stored(&world), 3 * 4, "three layers of three hours and a day");
}

#[test]
fn a_malformed_hour_is_not_merged_into_its_day() {
    let [mut world, plain] = [(); 2].map(|()| busy(APRIL, APRIL + DAY_MS, HOUR_MS));
    world.set_time(APRIL + DAY_MS - 1);
    world.build_ahead().unwrap();
    for payload in world.stored.lock().values_mut().skip(30) {
        if let Some(key) = payload.windows(3).position(|bytes| bytes == b"ann") {
            payload[key] = 0xff;
        }
    }
    world.set_time(APRIL + DAY_MS);
    world.build_ahead().unwrap();
    let query = by_principal(APRIL, APRIL + DAY_MS);
    assert_eq!(world.report(&query), plain.report(&query));
}

#[test]
fn cached_report_gives_way_to_totals_after_many_events() {
    for (events, reads) in [(50_000, 41), (50_001, 1)] {
        let mut world =
            World { cache: Some(ReportCache::new(0)), ..busy(APRIL, APRIL + 50 * MINUTE_MS, MINUTE_MS) };
        let query = by_principal(APRIL, u64::MAX);
        world.set_time(APRIL + 10 * MINUTE_MS);
        world.report(&query).unwrap();
        world.state.log_time = TimestampMs(APRIL + 50 * MINUTE_MS);
        world.state.chain.index.0 += events;
        world.build_ahead().unwrap();
        world.take_reads();
        assert_eq!((world.report(&query).unwrap().1, world.take_reads()), (51, reads));
    }
}

#[test]
fn damaged_totals_and_other_versions_are_rebuilt() {
    let world = busy(APRIL, APRIL + DAY_MS, HOUR_MS);
    let query = by_principal(APRIL, APRIL + DAY_MS);
    let expected = world.report(&query).unwrap();
    let intact = world.stored.lock().clone();
    let damages: [fn(&mut Vec<u8>); 5] = [
        |payload| payload[0] += 1,
        |payload| payload.clear(),
        |payload| payload.truncate(1),
        |payload| payload.truncate(payload.len() - 1),
        |payload| {
            let key = payload.windows(3).position(|bytes| bytes == b"ann").unwrap();
            payload[key] = 0xff;
        },
    ];
    for damage in damages {
        world.stored.lock().values_mut().for_each(damage);
        assert_eq!(world.report(&query).unwrap(), expected);
        assert_eq!(*world.stored.lock(), intact);
    }
}

#[test]
fn day_beyond_a_bound_is_stored_in_several_parts() {
    let query = by_principal(APRIL, APRIL + DAY_MS);
    let expected = busy(APRIL, APRIL + DAY_MS, MINUTE_MS).report(&query).unwrap();
    for (records_max, parts) in [(1_441, 1), (1_439, 2), (500, 3)] {
        let mut world = busy(APRIL, APRIL + DAY_MS, MINUTE_MS);
        world.bounds.part_records_max = records_max;
        assert_eq!((world.report(&query).unwrap(), stored(&world)), (expected.clone(), parts));
    }
}

#[test]
fn unique_tag_values_are_exact_in_bounded_parts() {
    let mut world = busy(APRIL, APRIL + DAY_MS, MINUTE_MS);
    for record in &mut world.records {
        let value = format!("{:0>100}", record.audit_index.0);
        record.cost.as_mut().unwrap().tags.insert("request".to_owned(), value);
    }
    world.bounds.part_bytes_max = 200_000;
    let query = Query { by: Dimension::Tag("request"), ..by_principal(APRIL, APRIL + DAY_MS) };
    world.report(&query).unwrap();
    world.take_reads();
    assert_eq!((world.report(&query).unwrap().0.groups.len(), world.take_reads()), (1_440, 0));
    assert!(stored(&world) > 1 && world.stored.lock().values().all(|part| part.len() < 100_000));
}

#[test]
fn quiet_hours_are_not_stored_and_days_without_records_share_one_part() {
    for (hour_records_min, parts) in [(60, 1), (61, 0)] {
        let mut world = busy(APRIL, APRIL + HOUR_MS, MINUTE_MS);
        world.bounds.hour_records_min = hour_records_min;
        world.report(&by_principal(APRIL, APRIL + HOUR_MS)).unwrap();
        assert_eq!(stored(&world), parts);
    }
    let world = World::new(vec![call(APRIL, 1, 0)], APRIL + 900 * DAY_MS);
    assert_eq!(world.report(&by_principal(0, u64::MAX)).unwrap().1, 1);
    assert_eq!(stored(&world), 3, "before, on and after the day of the record");
}

#[test]
fn tenants_do_not_share_totals() {
    let world = busy(APRIL, APRIL + DAY_MS, HOUR_MS);
    let query = by_principal(APRIL, APRIL + DAY_MS);
    assert_eq!(world.report(&query).unwrap().1, 24);
    assert_eq!(world.report_for(&TenantId::new("other").unwrap(), &query).unwrap().1, 0);
}

#[test]
fn expired_days_and_old_hours_are_obsolete() {
    let mut world = busy(APRIL, APRIL + 3 * DAY_MS - 1, HOUR_MS);
    world.set_time(APRIL + 3 * DAY_MS);
    world.build_ahead().unwrap();
    let kept =
        |world: &World| world.stored.lock().keys().filter(|key| !is_obsolete(key, &world.state)).count();
    assert_eq!(kept(&world), 3 * 3 * 25, "three layers");
    world.set_time(APRIL + 40 * DAY_MS);
    assert_eq!(kept(&world), 3 * (3 + 24), "the first day of a month keeps its hours");
    world.state.retention.costs_expired_before = TimestampMs(APRIL + DAY_MS);
    assert_eq!(kept(&world), 3 * 2);
}

#[test]
fn correction_loses_its_group_when_the_corrected_record_expires() {
    let original = call(APRIL, 1, 0);
    let corrects = Some(CostPosition::of(&original));
    let correction =
        CostRecord { kind: CostKind::Correction, cost: None, corrects, ..call(APRIL + DAY_MS, 2, 0) };
    let mut world = World::new(vec![original, correction], APRIL + 2 * DAY_MS);
    let query = by_principal(APRIL + DAY_MS, APRIL + 2 * DAY_MS);
    assert_eq!(world.report(&query).unwrap().0.groups[0].0, "ann");
    world.state.retention.costs_expired_before = TimestampMs(APRIL + DAY_MS);
    assert_eq!(world.report(&query).unwrap().0.groups[0].0, "", "as on a node that builds the totals now");
}

#[test]
fn only_a_report_by_session_stores_totals_of_sessions() {
    let [same, mut world] = [(); 2].map(|()| busy(APRIL, APRIL + DAY_MS, HOUR_MS));
    for (number, record) in world.records.iter_mut().enumerate() {
        record.cost.as_mut().unwrap().agent_session = format!("run-{number}");
    }
    for world in [&same, &world] {
        world.build_ahead().unwrap();
        world.take_reads();
    }
    assert!(*same.stored.lock() == *world.stored.lock());
    let query = Query { by: Dimension::Attribute(Attribute::Session), ..by_principal(APRIL, APRIL + DAY_MS) };
    for reads in [24, 0] {
        let (listing, _) = world.report(&query).unwrap();
        assert_eq!((listing.groups.len() as u64 + listing.rest_groups, world.take_reads()), (24, reads));
    }
}
