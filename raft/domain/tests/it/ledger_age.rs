//! How long the accounts of limits are remembered after their period.

use only1mcp_domain::activity::Record;
use only1mcp_domain::command::Command;
use only1mcp_domain::ledger::{AccountKey, AskPart};
use only1mcp_domain::limits::{EACH_ACCOUNT_AGE_MS, LONG_ACCOUNT_AGE_MS, SHORT_ACCOUNT_AGE_MS, release_17};
use only1mcp_domain::model::{Budget, ClusterSettings, Dimension, PeriodKind};
use only1mcp_domain::time::TimestampMs;

use crate::apply_world::START_MS;
use crate::ledger::{Books, account, ask, budget};

/// An account is kept until its age and deleted when it reaches it.
#[test]
fn long_account_age_ms() {
    const HOUR: u64 = 3_600_000;
    for (kind, length, age) in
        [(PeriodKind::Hour, HOUR, SHORT_ACCOUNT_AGE_MS), (PeriodKind::Day, HOUR + 1, LONG_ACCOUNT_AGE_MS)]
    {
        let zone = if kind == PeriodKind::Day { "UTC" } else { "" };
        let mut books = Books::new(&[Budget { period: kind, zone: zone.to_owned(), ..budget("m", 10) }]);
        let key = AccountKey { start: TimestampMs(START_MS), ..account("m") };
        let end = TimestampMs(START_MS + length);
        books.post(1, vec![ask(false, 1, vec![AskPart { account: key.clone(), end, need: 1, want: 1 }])]);
        books.post(1, vec![Record::SettledThrough(end)]);
        books.post(2, vec![Record::SettledThrough(end)]);
        books.world.now_ms = end.0 + age - 1;
        books.world.tick();
        assert!(books.world.state.ledger.accounts.contains_key(&key), "{kind:?}");
        books.world.now_ms = end.0 + age;
        books.world.tick();
        assert!(!books.world.state.ledger.accounts.contains_key(&key), "{kind:?}");
        books.world.assert_mirrored();
    }
}

/// Accounts of single subjects would fill a tenant within weeks if they were kept as long as those of the whole tenant.
#[test]
fn each_account_age_ms() {
    const DAY: u64 = 24 * 3_600_000;
    for (level, age) in
        [(release_17::RECORDS, EACH_ACCOUNT_AGE_MS), (release_17::RECORDS - 1, LONG_ACCOUNT_AGE_MS)]
    {
        let each = Budget { period: PeriodKind::Day, per: Some(Dimension::Principal), ..budget("m", 10) };
        let mut books = Books::new(&[Budget { zone: "UTC".to_owned(), ..each }]);
        let settings = ClusterSettings { feature_level: level, ..ClusterSettings::new("test") };
        books.world.must(Command::SetSettings { settings, if_revision: None });
        let key = AccountKey { start: TimestampMs(START_MS), subject: "ann".into(), ..account("m") };
        let end = TimestampMs(START_MS + DAY);
        books.post(1, vec![ask(false, 1, vec![AskPart { account: key.clone(), end, need: 1, want: 1 }])]);
        books.post(1, vec![Record::SettledThrough(end)]);
        books.post(2, vec![Record::SettledThrough(end)]);
        for (now_ms, is_kept) in [(end.0 + age - 1, true), (end.0 + age, false)] {
            books.world.now_ms = now_ms;
            books.world.tick();
            assert_eq!(books.world.state.ledger.accounts.contains_key(&key), is_kept, "level {level}");
        }
        books.world.assert_mirrored();
    }
}
