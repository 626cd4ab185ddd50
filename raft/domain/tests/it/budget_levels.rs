//! Reports of budgets. From feature level 6 on, a budget reports each level it passes once a period, whatever filled
//! it. From level 7 on, each call that used more than its hold is reported.

use only1mcp_domain::activity::{ItemKind, Record, Refusal, Return};
use only1mcp_domain::audit::{AuditEvent, EventKind};
use only1mcp_domain::command::Command;
use only1mcp_domain::decide::Reason;
use only1mcp_domain::ids::*;
use only1mcp_domain::ledger::{Account, AccountKey, AskPart, Level};
use only1mcp_domain::limits::{LEVELS_REPORTED_MAX, RELEASE_7, release_7};
use only1mcp_domain::model::*;
use only1mcp_domain::outcome::Effect;
use only1mcp_domain::row::RowValue;
use only1mcp_domain::time::TimestampMs;

use crate::apply_world::*;
use crate::ledger::{Books, account, ask, budget, ended, ended_beyond, part, put};
use crate::limits::with_rows;

const ALL: [Level; 3] = Level::ALL;

fn books(level: u32, budgets: &[Budget]) -> Books {
    let mut books = Books::new(budgets);
    let settings = ClusterSettings { feature_level: level, ..ClusterSettings::new("test") };
    books.world.must(Command::SetSettings { settings, if_revision: None });
    books
}

fn reported_levels(effects: &[Effect]) -> Vec<Level> {
    let level = |effect: &Effect| match effect {
        Effect::BudgetLevel { level, .. } => Some(*level),
        _ => None,
    };
    effects.iter().filter_map(level).collect()
}

/// The events of budget levels from index `from` on. They correspond to the effects.
fn level_events(world: &World, from: usize) -> Vec<&AuditEvent> {
    let level =
        |event: &&AuditEvent| ALL.iter().any(|level| event.action == format!("budget.{}", level.text()));
    world.events[from..].iter().filter(level).collect()
}

#[test]
fn call_passing_several_budget_levels_reports_each() {
    let mut books = books(release_7::BUDGET_LEVELS, &[budget("b", 100)]);
    books.post(1, vec![ask(true, 1, vec![part(account("b"), 100, 100)])]);
    assert_eq!(reported_levels(&books.post(1, vec![ended(1, account("b"), 70, true)])), []);
    let from = books.world.events.len();
    assert_eq!(reported_levels(&books.post(1, vec![ended(2, account("b"), 25, true)])), ALL[..2]);
    let events = level_events(&books.world, from);
    assert!(events.iter().all(|event| event.call == Some(CallId([2; 16]))), "{events:?}");
    assert_eq!(reported_levels(&books.post(1, vec![ended(3, account("b"), 4, true)])), []);
    assert_eq!(reported_levels(&books.post(1, vec![ended(4, account("b"), 1, true)])), ALL[2..]);
}

/// Commands that post 96 of 100 at once, which a budget has lent to node 2.
fn commands_that_fill() -> Vec<(&'static str, Command)> {
    vec![
        ("force-close of all", Command::ForceClose { node: NodeId(2), account: None }),
        ("force-close of one", Command::ForceClose { node: NodeId(2), account: Some(account("b")) }),
        ("removal", Command::RemoveNode { node: NodeId(2), lose_journal: true, voters: 0 }),
    ]
}

#[test]
fn levels_are_reported_once_whatever_fills_the_budget() {
    for (way, command) in commands_that_fill() {
        for level in [release_7::BUDGET_LEVELS - 1, release_7::BUDGET_LEVELS] {
            let mut books = books(level, &[budget("b", 100)]);
            books.post(2, vec![ask(true, 1, vec![part(account("b"), 96, 96)])]);
            let from = books.world.events.len();
            let applied = books.world.submit(&operator(), command.clone());
            assert!(applied.outcome.is_ok(), "{way}: {:?}", applied.outcome);
            books.world.assert_mirrored();
            assert_eq!(books.account("b").posted, 96, "{way}");
            let expected = if level < release_7::BUDGET_LEVELS { &[][..] } else { &ALL[..2] };
            assert_eq!(reported_levels(&applied.effects), expected, "{way} at level {level}");
            let events = level_events(&books.world, from);
            assert_eq!(events.len(), expected.len(), "{way}");
            for (event, level) in events.iter().zip(expected) {
                assert_eq!((event.kind, event.reason.as_str()), (EventKind::PolicyViolation, level.text()));
                assert_eq!((event.tenant.as_str(), event.call), ("acme", None), "{way}");
                assert!(event.details.contains(&("posted".to_owned(), "96".to_owned())), "{event:?}");
            }
            // The command's own event comes first.
            assert!(!books.world.events[from].action.ends_with("notice"), "{way}");
            // Node 1 spends the rest: levels reported before are not reported again.
            let last = books
                .post(1, vec![ask(true, 2, vec![part(account("b"), 4, 4)]), ended(2, account("b"), 4, true)]);
            assert_eq!(reported_levels(&last), ALL[2..], "{way} at level {level}");
        }
    }
}

#[test]
fn unattributed_restart_reports_budget_levels() {
    let mut books = books(release_7::BUDGET_LEVELS, &[budget("b", 100)]);
    books.post(1, vec![ask(true, 1, vec![part(account("b"), 100, 100)])]);
    books.reopen(1);
    let from = books.world.events.len();
    assert_eq!(reported_levels(&books.post(1, vec![Record::Restarted { complete: false }])), ALL);
    assert_eq!(books.world.events[from].action, "budget.unattributed_restart");
    assert_eq!(level_events(&books.world, from).len(), 3);
}

#[test]
fn lowering_a_budget_reports_the_levels_it_reaches() {
    for level in [release_7::BUDGET_LEVELS - 1, release_7::BUDGET_LEVELS] {
        let mut books = books(level, &[budget("b", 100)]);
        books.post(1, vec![ask(true, 1, vec![part(account("b"), 50, 50)]), ended(1, account("b"), 50, true)]);
        let lower = |books: &mut Books, amount| {
            let applied = books.world.submit(&operator(), put(budget("b", amount)));
            assert!(applied.outcome.is_ok());
            books.world.assert_mirrored();
            reported_levels(&applied.effects)
        };
        assert_eq!(lower(&mut books, 67), [], "74 %");
        let at = |levels: &'static [Level]| if level < release_7::BUDGET_LEVELS { &[][..] } else { levels };
        assert_eq!(lower(&mut books, 60), at(&ALL[..1]), "83 %");
        assert_eq!(lower(&mut books, 50), at(&ALL[1..]));
        assert_eq!(lower(&mut books, 200), []);
        assert_eq!(
            lower(&mut books, 40),
            [],
            "each level is reported once a period, whatever the limit does"
        );
    }
}

/// Allowances of an ended minute may return later. They were not spent, so the new limit reports no level for it.
#[test]
fn changed_limit_reports_nothing_for_ended_periods() {
    const MINUTE: u64 = 60_000;
    let minute = |amount| Budget { period: PeriodKind::Minute, ..budget("m", amount) };
    let mut books = books(release_7::BUDGET_LEVELS, &[minute(100)]);
    let start = TimestampMs(START_MS - START_MS % MINUTE);
    let key = AccountKey { start, ..account("m") };
    let of = |need| AskPart { account: key.clone(), end: start.plus_ms(MINUTE), need, want: need };
    books.post(1, vec![ask(true, 1, vec![of(60)]), ended(1, key.clone(), 50, true)]);
    books.world.now_ms = start.0 + MINUTE;
    books.world.tick();
    let applied = books.world.submit(&operator(), put(minute(50)));
    assert_eq!(reported_levels(&applied.effects), []);
    let back = Record::Return(vec![Return { account: key.clone(), amount: 5 }]);
    assert_eq!(reported_levels(&books.post(1, vec![back])), []);
    // An allowance posted as spent after the period still counts in that period.
    books.world.must(Command::ForceClose { node: NodeId(1), account: Some(key) });
    assert_eq!(level_events(&books.world, 0).len(), 3);
}

/// Up to the bound all accounts are reported. Beyond it the event says how many were not, and the next change reports
/// them.
#[test]
fn levels_reported_max() {
    let each = |amount| Budget { per: Some(Dimension::Tool), ..budget("each", amount) };
    for more in [0, 1] {
        let books = books(release_7::BUDGET_LEVELS, &[each(100)]);
        let of = |n: usize| AccountKey { subject: format!("t{n:05}").into(), ..account("each") };
        let mut full = with_rows(
            &books.world,
            (0..LEVELS_REPORTED_MAX + more).map(|n| {
                let account =
                    Account { posted: 80, ceiling: 100, level: 75, ..Account::new(TimestampMs(u64::MAX)) };
                RowValue::Account { key: of(n), account }
            }),
        );
        let applied = full.submit(&operator(), put(each(80)));
        assert_eq!(
            reported_levels(&applied.effects).len(),
            2 * LEVELS_REPORTED_MAX,
            "a warning and an exceeded level each"
        );
        let event = full.events.iter().rfind(|event| event.action == "budget.put").unwrap();
        let left = event.details.iter().find(|(name, _)| name == "levels_not_told").map(|(_, n)| n.as_str());
        assert_eq!(left, (more > 0).then_some("1"));
        let again = full.submit(&operator(), put(each(80)));
        assert_eq!(reported_levels(&again.effects).len(), 2 * more, "the accounts left out before");
    }
}

/// RELEASE_7: below it, only usage beyond the node's whole allowance is reported.
#[test]
fn each_call_that_exceeds_its_hold_is_reported() {
    for level in [RELEASE_7 - 1, RELEASE_7] {
        let mut books = books(level, &[budget("b", 1_000), Budget { hard: false, ..budget("soft", 1_000) }]);
        books.post(1, vec![ask(true, 1, vec![part(account("b"), 10, 10)])]);
        let overruns = |effects: &[Effect], events: &[AuditEvent]| {
            let overrun = |effect: &Effect| match effect {
                Effect::Overrun { amount, .. } => Some(*amount),
                _ => None,
            };
            let amounts: Vec<i128> = effects.iter().filter_map(overrun).collect();
            let event = events.iter().rfind(|event| event.action == "budget.overrun");
            assert_eq!(event.is_some(), !amounts.is_empty());
            let details = event.map_or(&[][..], |event| &event.details);
            let detail =
                |name: &str| details.iter().find(|(key, _)| key == name).map(|(_, value)| value.clone());
            (amounts, detail("beyond_the_hold"), detail("beyond_what_was_lent"))
        };
        let mut post = |record: Record| {
            let from = books.world.events.len();
            let effects = books.post(1, vec![record]);
            overruns(&effects, &books.world.events[from..])
        };
        let text = |amount: i128| Some(amount.to_string());
        let every = level >= RELEASE_7;
        // 5 were held and 6 used. The node's allowance has 4 left.
        let small = post(ended_beyond(1, account("b"), (6, 1), true));
        assert_eq!(small, if every { (vec![1], text(1), text(0)) } else { (vec![], None, None) });
        let large = post(ended_beyond(2, account("b"), (7, 5), true));
        assert_eq!(large, if every { (vec![5], text(5), text(3)) } else { (vec![3], text(3), None) });
        assert_eq!(post(ended_beyond(3, account("soft"), (9, 0), false)), (vec![], None, None));
        assert_eq!((books.account("b").posted, books.account("b").overrun), (13, 3));
    }
}

/// RELEASE_7.
#[test]
fn refusal_event_names_the_exhausted_limit() {
    for level in [RELEASE_7 - 1, RELEASE_7] {
        let mut books = books(level, &[budget("b", 1)]);
        for (resets_at, times) in [(TimestampMs(7), 1), (TimestampMs(u64::MAX), 0)] {
            let refusal = Refusal {
                decision: DecisionId([3; 16]),
                caller: caller("acme", "dev"),
                tenant: tenant_id("acme"),
                kind: ItemKind::Tool,
                item: "files__read".to_owned(),
                reason: Reason::BudgetExceeded,
                limit: Some((account("b"), resets_at)),
                revision: Revision(2),
                count: 1,
                first_at: TimestampMs(START_MS),
                last_at: TimestampMs(START_MS),
                findings: Vec::new(),
            };
            books.post(1, vec![Record::Refusal(Box::new(refusal))]);
            let event = books.world.last_event();
            let count_of = |name: &str| event.details.iter().filter(|(key, _)| key == name).count();
            let expected = usize::from(level >= RELEASE_7);
            assert_eq!(
                (count_of("limit"), count_of("resets_at_ms")),
                (expected, expected * times),
                "{event:?}"
            );
        }
    }
}
