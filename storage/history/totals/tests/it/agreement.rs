//! A report from totals equals one that is computed naively from the records, for all dimensions, zones and periods.

use std::collections::BTreeMap;

use jiff::tz::TimeZone;
use jiff::{Span, Timestamp};
use only1mcp_domain::activity::ItemKind;
use only1mcp_domain::cost::{Adjustment, AdjustmentKind, CostBasis, CostKind, CostPosition, CostRecord};
use only1mcp_domain::groups::{CallGroups, GroupResolver};
use only1mcp_domain::ledger::Period;
use only1mcp_domain::model::{Measure, PeriodKind};
use only1mcp_domain::money::PicoUsd;
use only1mcp_domain::time::{DAY_MS, HOUR_MS, LocalTime, TimestampMs, Zones};
use only1mcp_totals::{
    Attribute, Bounds, Breakdown, Condition, Dimension, Listing, Query, ReportCache, Sums, is_obsolete,
};
use proptest::prelude::*;

use crate::world::{APRIL, World, acme, call, charge};

const ZONES: [&str; 7] = [
    "UTC",
    "Europe/Berlin",
    "Asia/Kathmandu",
    "America/St_Johns",
    "Australia/Lord_Howe",
    "Pacific/Kiritimati",
    "Etc/GMT+12",
];
const LIMITS: [Option<&str>; 5] = [None, None, Some("budget/a"), Some("budget/b"), Some("budget/tokens")];

struct Iana;

impl Zones for Iana {
    fn local(&self, _: &str, _: TimestampMs) -> Option<LocalTime> {
        None
    }

    fn period(&self, zone: &str, kind: PeriodKind, at: TimestampMs) -> Option<Period> {
        let zone = TimeZone::get(zone).unwrap();
        let date = Timestamp::from_millisecond(at.0 as i64).unwrap().to_zoned_datetime(zone.clone()).date();
        let (first, length) = match kind {
            PeriodKind::Month => (date.first_of_month(), Span::new().try_months(1).unwrap()),
            _ => (date, Span::new().try_days(1).unwrap()),
        };
        let [start, end] = [first, first.checked_add(length).unwrap()].map(|date| {
            TimestampMs(date.to_zoned_datetime(zone.clone()).unwrap().timestamp().as_millisecond() as u64)
        });
        Some(Period { start, end })
    }
}

fn dimensions(zone: &str) -> Vec<Dimension<'_>> {
    let mut all = vec![Dimension::None, Dimension::Kind, Dimension::Basis];
    all.extend([PeriodKind::Day, PeriodKind::Month].map(|kind| Dimension::Period {
        zones: &Iana,
        zone,
        kind,
    }));
    all.extend(["team", "ticket", "unused"].map(Dimension::Tag));
    all.extend(Attribute::ALL.map(Dimension::Attribute));
    all.extend([Attribute::Session, Attribute::Run, Attribute::RunChain].map(Dimension::Attribute));
    all
}

/// A time within five days of the start of April, often at or next to the start of a day, hour or quarter hour.
fn time() -> impl Strategy<Value = u64> {
    let step = prop::sample::select(vec![1, HOUR_MS / 4, HOUR_MS, DAY_MS]);
    (APRIL - 5 * DAY_MS..APRIL + 5 * DAY_MS, step, prop::sample::select(vec![0, 0, 0, 1]))
        .prop_map(|(at, step, before)| at - at % step - before)
}

/// A time within an hour of the start of April, often a whole minute.
fn time_near_midnight() -> impl Strategy<Value = u64> {
    (0..120_u64, 0..2_u64).prop_map(|(minute, ms)| APRIL - HOUR_MS + minute * 60_000 + ms)
}

fn records(time: impl Strategy<Value = u64>) -> impl Strategy<Value = Vec<CostRecord>> {
    prop::collection::vec((time, any::<u64>(), 0..8), 0..80).prop_map(|mut drawn| {
        drawn.sort_unstable();
        let mut records: Vec<CostRecord> = Vec::new();
        for (index, (at, seed, kind)) in (1..).zip(drawn) {
            let mut record = call(at, index, seed);
            if kind % 4 == 0 && !records.is_empty() {
                record.corrects = Some(CostPosition::of(&records[seed as usize % records.len()]));
                record.charges =
                    vec![charge("budget/a", Measure::Cost, -5), charge("budget/b", Measure::Cost, -3)];
                (record.kind, record.cost) = (CostKind::Correction, None);
                record.adjustment = (kind == 4).then(|| {
                    Box::new(Adjustment {
                        amount: PicoUsd(i128::from(seed % 7) - 3),
                        calls: [-1, 0, 1][seed as usize % 3],
                        ..Adjustment::new(AdjustmentKind::Reprice, CostBasis::ALL[(seed >> 32) as usize % 4])
                    })
                });
            } else if kind == 1 {
                (record.kind, record.cost) = (CostKind::ForceClosed, None);
                records.push(record.clone());
                record.part = 1;
            }
            records.push(record);
        }
        records
    })
}

fn naive_key(kept: &[&CostRecord], record: &CostRecord, by: Dimension<'_>) -> String {
    let original = kept.iter().find(|other| Some(CostPosition::of(other)) == record.corrects);
    match (by, original.copied().unwrap_or(record).cost.as_deref()) {
        (Dimension::Basis, _) if record.adjustment.is_some() => record.basis().code().to_owned(),
        (Dimension::Basis, _) => original.copied().unwrap_or(record).basis().code().to_owned(),
        (Dimension::Kind, _) => record.kind.text().to_owned(),
        (Dimension::Period { zone, kind, .. }, _) => {
            Iana.period(zone, kind, record.log_time).unwrap().start.0.to_string()
        }
        (Dimension::None, _) | (_, None) => String::new(),
        (Dimension::CallerGroup(_), Some(cost)) => CallGroups::text(cost.groups.as_ref()).to_owned(),
        (Dimension::Tag(tag), Some(cost)) => cost.tags.get(tag).cloned().unwrap_or_default(),
        (Dimension::Attribute(attribute), Some(cost)) => match attribute {
            Attribute::Principal if cost.caller_tenant == acme() => cost.principal.to_string(),
            Attribute::Principal => format!("other/{}", cost.principal),
            Attribute::Project => cost.project.iter().map(ToString::to_string).collect(),
            Attribute::Tool => cost.item.clone(),
            Attribute::Upstream => cost.upstream.to_string(),
            Attribute::Model if cost.model.is_empty() => String::new(),
            Attribute::Model => format!("{}/{}", cost.provider, cost.model),
            Attribute::Provider => cost.provider.clone(),
            Attribute::CostCenter => cost.cost_center.clone(),
            Attribute::Team => cost.team.clone(),
            Attribute::Session if cost.agent_session.is_empty() => String::new(),
            Attribute::Session => format!(
                "{}/{}",
                naive_key(kept, record, Dimension::Attribute(Attribute::Principal)),
                cost.agent_session
            ),
            Attribute::Run => cost.runs.first().map(ToString::to_string).unwrap_or_default(),
            Attribute::RunChain => cost.runs.iter().map(ToString::to_string).collect::<Vec<_>>().join("/"),
            Attribute::Agent => cost.agent.as_ref().map(ToString::to_string).unwrap_or_default(),
            Attribute::RequestType => if cost.kind == ItemKind::Tool { "tool" } else { "prompt" }.to_owned(),
        },
    }
}

/// Returns by how much the record changes the calls of its group.
fn naive_calls(kept: &[&CostRecord], record: &CostRecord, from: TimestampMs, by: &[Dimension<'_>]) -> i8 {
    let Some(call) = kept.iter().find(|other| Some(CostPosition::of(other)) == record.corrects) else {
        return (record.kind == CostKind::Call).into();
    };
    let is_apart = |by: &Dimension<'_>| {
        !matches!(by, Dimension::Basis) && naive_key(kept, call, *by) != naive_key(kept, record, *by)
    };
    match &record.adjustment {
        _ if call.kind != CostKind::Call || call.log_time < from || by.iter().any(is_apart) => 0,
        Some(adjustment) => adjustment.calls,
        None => -i8::from(call.amount().unwrap().0 <= 5),
    }
}

fn naive_report(world: &World, query: &Breakdown<'_>) -> (Listing, u64) {
    let visible = world.state.retention.costs_expired_before..=world.state.log_time;
    let kept: Vec<_> = world.records.iter().filter(|record| visible.contains(&record.log_time)).collect();
    let (mut groups, mut rest, mut total) = (BTreeMap::<String, Sums>::new(), None, Sums::default());
    let mut records = 0;
    for record in kept.iter().filter(|record| (query.from..query.to).contains(&record.log_time)) {
        records += 1;
        let posted =
            record.usd_charges().filter(|charge| Some(&charge.account.limit) == query.limit.as_ref());
        let amount = match query.limit {
            None => Some(record.amount().unwrap().0),
            Some(_) => posted.map(|charge| charge.amount).reduce(|a, b| a + b),
        };
        let Some(amount) = amount else { continue };
        if query.filter.iter().any(|one| naive_key(&kept, record, one.dimension) != one.value) {
            continue;
        }
        let key = query.by.iter().map(|by| naive_key(&kept, record, *by)).collect::<Vec<_>>().join("\0");
        let has_room = groups.keys().filter(|key| !key.is_empty()).count() < world.bounds.groups_max;
        let group = match key.is_empty() || has_room || groups.contains_key(&key) {
            true => groups.entry(key).or_default(),
            false => rest.get_or_insert_with(Sums::default),
        };
        let basis = naive_key(&kept, record, Dimension::Basis);
        let basis = CostBasis::ALL.iter().position(|known| known.code() == basis).unwrap();
        for (sums, by) in [(group, query.by), (&mut total, &[][..])] {
            let (share, calls) = (&mut sums.shares.0[basis], naive_calls(&kept, record, query.from, by));
            share.cost.0 += amount;
            share.added += u64::from(calls > 0);
            share.withdrawn += u64::from(calls < 0);
            sums.records += 1;
            sums.cost.0 += amount;
            sums.corrected.0 += if record.kind == CostKind::Correction { amount } else { 0 };
            for line in record.cost.iter().flat_map(|cost| &cost.lines) {
                sums.units.set(line.meter, sums.units.get(line.meter).unwrap_or(0) + line.units);
            }
        }
    }
    let (groups, too_many) = (groups.into_iter().collect(), rest.is_some());
    (Listing { groups, rest, rest_groups: too_many.into(), too_many, total }, records)
}

fn bounds() -> impl Strategy<Value = Bounds> {
    let small = (1..12_usize, 1..20_000_usize, 1..9_u64, 0..3_u64).prop_map(
        |(groups_max, part_bytes_max, part_records_max, hour_records_min)| Bounds {
            groups_max,
            part_bytes_max,
            part_records_max,
            hour_records_min,
            page_records_read_max: groups_max,
            ..Bounds::default()
        },
    );
    prop_oneof![Just(Bounds::default()), small]
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    /// Parts grow between the reports, and a report's state may be older or newer than they are.
    #[test]
    fn extended_report_from_growing_totals_equals_report_from_records(
        records in records(time_near_midnight()),
        bounds in bounds(),
        by in prop::collection::vec(any::<prop::sample::Index>(), 0..3),
        mut steps in prop::collection::vec(prop::array::uniform4(time_near_midnight()), 1..5),
    ) {
        let bounds = Bounds { hour_records_min: bounds.hour_records_min.min(2), ..bounds };
        let mut world = World { bounds, ..World::new(records, 0) };
        let all = dimensions("Asia/Kathmandu");
        let by: Vec<_> = by.iter().map(|index| *index.get(&all)).collect();
        steps.sort_unstable();
        for [built, seen, from, to] in steps {
            world.set_time(built);
            world.build_ahead().unwrap();
            world.set_time(seen);
            for period in [[APRIL - DAY_MS, u64::MAX], [from.min(to), from.max(to) + 1]] {
                let [from, to] = period.map(TimestampMs);
                let query = Breakdown { from, to, by: &by, filter: &[], limit: None };
                prop_assert_eq!(world.breakdown(&query), naive_report(&world, &query));
            }
        }
    }

    #[test]
    fn record_counts_under_each_of_its_groups_and_once_in_the_total(
        records in records(time()),
        from in time(),
        part_records_max in 1..9_u64,
    ) {
        let bounds = Bounds { part_records_max, hour_records_min: 1, ..Bounds::default() };
        let (world, resolver) = (World { bounds, ..World::new(records, APRIL + 2 * DAY_MS) }, GroupResolver::default());
        let (group, team) = (Dimension::CallerGroup(&resolver), Dimension::Attribute(Attribute::Team));
        let whole = Breakdown { from: TimestampMs(from), to: TimestampMs(u64::MAX), by: &[group], filter: &[], limit: None };
        let sets = naive_report(&world, &whole).0;
        let rows = world.breakdown(&Breakdown { by: &[team, group], ..whole.clone() }).0;
        prop_assert_eq!(rows.total, sets.total);
        for (id, keys) in [("ml", &["ml", "ml ops"][..]), ("ops", &["ml ops", "ops #1f"]), ("?", &["?"]), ("", &[""])] {
            let cost = |of: &Listing, has: &dyn Fn(&str) -> bool| -> i128 {
                of.groups.iter().filter(|(key, _)| has(key)).map(|(_, sums)| sums.cost.0).sum()
            };
            let expected = cost(&sets, &|key| keys.contains(&key));
            prop_assert_eq!(cost(&rows, &|key| key.ends_with(&format!("\0{id}"))), expected);
            let query = Breakdown { by: &[], filter: &[Condition { dimension: group, value: id }], ..whole.clone() };
            prop_assert_eq!(world.breakdown(&query).0.total.cost.0, expected);
            prop_assert_eq!(world.list(&query, false).iter().sum::<i128>(), expected);
        }
    }

    /// Time passes and records expire between the reports, so later ones use totals and reports from another state.
    #[test]
    fn extended_report_from_totals_equals_report_from_records(
        records in records(time()),
        bounds in bounds(),
        has_cache in any::<bool>(),
        combination in prop::collection::vec(any::<prop::sample::Index>(), 0..5),
        steps in prop::collection::vec((0..5 * DAY_MS, time(), time(), 0..ZONES.len(), 0..LIMITS.len(), 0..6), 1..5),
    ) {
        let cache = has_cache.then(|| ReportCache::new(0));
        let mut world = World { bounds, cache, ..World::new(records, APRIL - DAY_MS) };
        for (elapsed_ms, one, other, zone, limit, event) in steps {
            world.set_time(world.state.log_time.0 + elapsed_ms);
            let (mut from, mut to) = (TimestampMs(one.min(other)), TimestampMs(one.max(other) + 1));
            match event {
                0 => world.build_ahead().unwrap(),
                1 => {
                    let expired_before = &mut world.state.retention.costs_expired_before;
                    *expired_before = TimestampMs(expired_before.0.max(APRIL - 5 * DAY_MS) + DAY_MS);
                    world.stored.lock().retain(|key, _| !is_obsolete(key, &world.state));
                    (from, to) = (TimestampMs(0), TimestampMs(u64::MAX));
                }
                2 => (from, to) = (TimestampMs(0), TimestampMs(u64::MAX)),
                3 => Period { start: from, end: to } = Iana.period(ZONES[zone], PeriodKind::Month, from).unwrap(),
                _ => {}
            }
            let (all, limit) = (dimensions(ZONES[zone]), LIMITS[limit].map(|limit| limit.parse().unwrap()));
            let whole = Breakdown { from, to, by: &[], filter: &[], limit };
            for by in &all {
                let query = Query { from, to, by: *by, limit: whole.limit.clone() };
                let expected = naive_report(&world, &Breakdown { by: &[*by], ..whole.clone() });
                prop_assert_eq!(world.report(&query).unwrap(), expected);
            }
            let by: Vec<_> = combination.iter().map(|index| *index.get(&all)).collect();
            let team = Condition { dimension: Dimension::Attribute(Attribute::Team), value: "ads" };
            let untagged = Condition { dimension: Dimension::Tag("team"), value: "" };
            let held = Condition { dimension: Dimension::Basis, value: "hold" };
            for filter in [&[][..], &[held], &[team], &[untagged], &[untagged, team]] {
                let query = Breakdown { by: &by, filter, ..whole.clone() };
                let expected = naive_report(&world, &query);
                let (listed, total) = (world.list(&query, false), expected.0.total);
                prop_assert_eq!((listed.len() as u64, listed.iter().sum::<i128>()), (total.records, total.cost.0));
                let calls = [filter, &[Condition { dimension: Dimension::Kind, value: "call" }]].concat();
                let calls = naive_report(&world, &Breakdown { filter: &calls, ..query.clone() }).0.total;
                prop_assert_eq!(world.list(&query, true).len() as u64, calls.shares.get(CostBasis::Unpriced).calls());
                prop_assert_eq!(world.breakdown(&query), expected);
            }
        }
    }
}

#[test]
fn repair_of_an_earlier_call_does_not_hide_an_unpriced_one() {
    let unpriced = |at, index| CostRecord { cost: None, ..call(at, index, 0) };
    let mut records = vec![unpriced(APRIL + 10, 1), unpriced(APRIL + 20, 2)];
    for (index, basis, calls, pico) in [(3, CostBasis::Unpriced, -1, 0), (4, CostBasis::Reported, 1, 9)] {
        let adjustment =
            Adjustment { calls, amount: PicoUsd(pico), ..Adjustment::new(AdjustmentKind::Reprice, basis) };
        records.push(CostRecord {
            kind: CostKind::Correction,
            corrects: Some(CostPosition::of(&records[0])),
            adjustment: Some(Box::new(adjustment)),
            ..unpriced(APRIL + 2 * DAY_MS, index)
        });
    }
    let world = World::new(records, APRIL + 9 * DAY_MS);
    for (from, reported_calls) in [(APRIL, 1), (APRIL + 10, 1), (APRIL + 11, 0)] {
        let query =
            Query { from: TimestampMs(from), to: TimestampMs(u64::MAX), by: Dimension::None, limit: None };
        let shares = world.report(&query).unwrap().0.total.shares;
        let shares: Vec<_> =
            shares.iter().map(|(basis, share)| (basis.code(), share.calls(), share.cost.0)).collect();
        assert_eq!(shares, [("reported", reported_calls, 9), ("unpriced", 1, 0)]);
    }
}

#[test]
fn list_reads_only_the_days_that_have_its_records() {
    let mut records: Vec<_> =
        (0..240).map(|hour| call(APRIL + hour * HOUR_MS, hour + 1, hour * 7_919)).collect();
    records[100].cost.as_mut().unwrap().team = "rare".into();
    let world = World::new(records, APRIL + 30 * DAY_MS);
    let filter = [Condition { dimension: Dimension::Attribute(Attribute::Team), value: "rare" }];
    let (from, to) = (TimestampMs(APRIL), TimestampMs(APRIL + 10 * DAY_MS));
    let query = Breakdown { from, to, by: &[], filter: &filter, limit: None };
    world.breakdown(&query);
    world.take_reads();
    assert_eq!(world.list(&query, false).len(), 1);
    assert!(world.take_reads() < 2 * 24);
}

#[test]
fn days_of_another_zone_are_combined_without_searching_empty_years() {
    let records = (0..96).map(|hour| call(APRIL + hour * HOUR_MS, hour + 1, hour * 7_919)).collect();
    let world = World::new(records, APRIL + 60 * DAY_MS);
    let day = Dimension::Period { zones: &Iana, zone: "Asia/Kathmandu", kind: PeriodKind::Day };
    let by = [day, Dimension::Attribute(Attribute::Team)];
    let query =
        Breakdown { from: TimestampMs(0), to: TimestampMs(u64::MAX), by: &by, filter: &[], limit: None };
    assert_eq!(world.breakdown(&query), naive_report(&world, &query));
    assert!(world.stored.lock().len() < 40);
}
