//! The ledger of limits, entry by entry: allowances lent and returned, charges posted, calls that wait, periods.

use only1mcp_domain::activity::*;
use only1mcp_domain::audit::{EventKind, Severity};
use only1mcp_domain::command::{Command, RecordCommand};
use only1mcp_domain::ids::*;
use only1mcp_domain::ledger::*;
use only1mcp_domain::limits::*;
use only1mcp_domain::model::*;
use only1mcp_domain::time::TimestampMs;
use only1mcp_domain::{Outcome, Rejection, outcome::Effect};

use crate::apply_world::*;
use crate::limits::assert_maximum;

const FOREVER: TimestampMs = TimestampMs(u64::MAX);

pub fn budget(id: &str, amount: i128) -> Budget {
    Budget {
        tenant: tenant_id("acme"),
        id: BudgetId::new(id).unwrap(),
        scope: BudgetScope::default(),
        per: None,
        measure: Measure::Calls,
        period: PeriodKind::Total,
        zone: String::new(),
        amount,
        hard: true,
        description: String::new(),
        created_at: TimestampMs(START_MS),
        created_by: "root".to_owned(),
        earlier: None,
        is_tier: false,
    }
}

pub fn put(budget: Budget) -> Command {
    Command::Record(RecordCommand::PutBudget { budget: Box::new(budget), if_revision: None })
}

pub fn account(id: &str) -> AccountKey {
    AccountKey {
        tenant: tenant_id("acme"),
        limit: LimitId::Budget(BudgetId::new(id).unwrap()),
        subject: "".into(),
        start: TimestampMs(0),
    }
}

pub fn part(account: AccountKey, need: i128, want: i128) -> AskPart {
    AskPart { account, end: FOREVER, need, want }
}

pub fn ask(direct: bool, call: u8, parts: Vec<AskPart>) -> Record {
    let until = TimestampMs(START_MS + 5_000);
    let call = CallId([call; 16]);
    Record::Ask(Box::new(Ask { call, direct, until, parts, low_priority: false, replaces: false }))
}

/// A completion that charges `amount` to the account.
pub fn ended(call: u8, account: AccountKey, amount: i128, held: bool) -> Record {
    ended_beyond(call, account, (amount, 0), held)
}

/// A completion of which `beyond` is the part of the amount that the call did not hold.
pub fn ended_beyond(call: u8, account: AccountKey, (amount, beyond): (i128, i128), held: bool) -> Record {
    Record::Completion(Completion {
        call: CallId([call; 16]),
        tenant: tenant_id("acme"),
        outcome: CallOutcome::Success,
        result_digest: Digest::default(),
        result_bytes: 0,
        duration_ms: 0,
        observed_at: TimestampMs(START_MS),
        charges: vec![Charge { account, end: FOREVER, amount, held, beyond }],
        cost: None,
        taken_out: Vec::new(),
        tokens: None,
        findings: Vec::new(),
        data: None,
        model: None,
    })
}

/// A world of two nodes with budgets, and the open journals of its nodes.
pub struct Books {
    pub world: World,
    /// Node, incarnation and last sequence.
    pub journals: Vec<(u64, Incarnation, u64)>,
}

impl Books {
    pub fn new(budgets: &[Budget]) -> Self {
        let mut world = World::with_acme();
        world.join("two");
        for budget in budgets {
            world.must(put(budget.clone()));
        }
        let journals = [1, 2].map(|node| (node, world.open(node), 0)).to_vec();
        Self { world, journals }
    }

    /// Applies the records as the node's next batch, which must be accepted.
    pub fn post(&mut self, node_id: u64, records: Vec<Record>) -> Vec<Effect> {
        let journal = self.journals.iter_mut().find(|(node, ..)| *node == node_id).unwrap();
        journal.2 += 1;
        let batch = batch(node_id, journal.1, journal.2, records);
        let applied = self.world.submit(&node(node_id), Command::Activity(batch));
        assert!(matches!(applied.outcome, Ok(Outcome::BatchApplied { .. })), "{:?}", applied.outcome);
        self.world.assert_mirrored();
        for (key, account) in &self.world.state.ledger.accounts {
            assert!(account.is_escrowed(), "{key}: {account:?}");
        }
        applied.effects
    }

    /// Opens the node's next incarnation.
    pub fn reopen(&mut self, node: u64) {
        let incarnation = self.world.open(node);
        let journal = self.journals.iter_mut().find(|(of, ..)| *of == node).unwrap();
        *journal = (node, incarnation, 0);
    }

    /// The account of the budget.
    pub fn account(&self, id: &str) -> Account {
        self.world.state.ledger.accounts.get(&account(id)).cloned().unwrap_or(Account::new(FOREVER))
    }

    pub fn lent(&self, id: &str, node: u64) -> i128 {
        self.account(id).lent_to(NodeId(node)).outstanding
    }
}

/// An allowance is a multiple of one call's cost. When its node dies, no fraction is lost that could complete a call
/// elsewhere.
#[test]
fn allowance_covers_whole_calls() {
    let mut books = Books::new(&[budget("b", 100)]);
    books.post(1, vec![ask(false, 1, vec![part(account("b"), 7, 1_000)])]);
    assert_eq!(books.lent("b", 1), 21, "a quarter of 100, rounded down to three whole calls");
    books.post(2, vec![ask(false, 2, vec![part(account("b"), 50, 1_000)])]);
    assert_eq!(books.lent("b", 2), 50, "at least one call, if that much is left");
}

#[test]
fn allowance_is_a_share_of_what_is_left() {
    let mut books = Books::new(&[budget("b", 100)]);
    books.post(1, vec![ask(false, 1, vec![part(account("b"), 1, 1_000)])]);
    assert_eq!(books.lent("b", 1), 25, "two members: a quarter of a hundred");
    books.post(2, vec![ask(false, 2, vec![part(account("b"), 1, 4)])]);
    assert_eq!(books.lent("b", 2), 4, "no more than is wanted");
    books.post(2, vec![ask(false, 2, vec![part(account("b"), 60, 60)])]);
    assert_eq!(books.lent("b", 2), 64, "at least what is needed");
    books.post(1, vec![ask(false, 3, vec![part(account("b"), 12, 12)])]);
    assert_eq!(books.lent("b", 1), 25, "more than the rest is not lent");
    books.post(1, vec![ask(false, 3, vec![part(account("b"), 0, 5), part(account("b"), -5, 5)])]);
    assert_eq!(books.account("b").taken(), 89);
}

#[test]
fn lowered_limit_lends_nothing_until_enough_is_returned() {
    let mut books = Books::new(&[budget("b", 100)]);
    books.post(1, vec![ask(false, 1, vec![part(account("b"), 50, 50)])]);
    books.world.must(put(budget("b", 40)));
    books.post(2, vec![ask(false, 2, vec![part(account("b"), 1, 1)])]);
    assert_eq!(books.lent("b", 2), 0);
    books.post(1, vec![Record::Return(vec![Return { account: account("b"), amount: 20 }])]);
    books.post(2, vec![ask(false, 2, vec![part(account("b"), 11, 11)])]);
    assert_eq!(books.lent("b", 2), 0);
    books.post(2, vec![ask(false, 2, vec![part(account("b"), 10, 10)])]);
    assert_eq!((books.lent("b", 1), books.lent("b", 2)), (30, 10));
}

#[test]
fn waiting_calls_get_all_or_nothing_in_order() {
    let mut books = Books::new(&[budget("a", 10), budget("b", 10)]);
    books.post(1, vec![ask(false, 1, vec![part(account("a"), 8, 8)])]);
    let both = |call, amount| {
        ask(true, call, vec![part(account("a"), amount, amount), part(account("b"), amount, amount)])
    };
    books.post(2, vec![both(2, 5), ask(true, 3, vec![part(account("a"), 1, 1)])]);
    assert_eq!(
        books.world.state.ledger.waiters.len(),
        2,
        "the second waits behind the first, though enough is left for it"
    );
    assert_eq!((books.lent("a", 2), books.lent("b", 2)), (0, 0));
    books.post(2, vec![ask(false, 4, vec![part(account("b"), 1, 1)])]);
    assert_eq!(books.lent("b", 2), 0, "nothing is lent from an account that a call waits for");
    books.post(1, vec![Record::Return(vec![Return { account: account("a"), amount: 5 }])]);
    assert!(books.world.state.ledger.waiters.is_empty());
    assert_eq!((books.lent("a", 2), books.lent("b", 2)), (6, 5), "the first, then the second");
}

#[test]
fn waiting_call_is_dropped_when_expired_or_impossible() {
    let mut books = Books::new(&[budget("a", 10)]);
    books.post(1, vec![ask(false, 1, vec![part(account("a"), 8, 8)])]);
    books.post(2, vec![ask(true, 2, vec![part(account("a"), 5, 5)])]);
    assert_eq!(books.world.state.ledger.waiters.len(), 1);
    books.post(1, vec![ended(1, account("a"), 8, true)]);
    assert!(books.world.state.ledger.waiters.is_empty(), "8 of 10 are posted, so 5 can never be lent");
    books.post(2, vec![ask(true, 3, vec![part(account("a"), 11, 11)])]);
    assert!(books.world.state.ledger.waiters.is_empty());

    books.world.must(put(budget("a", 16)));
    books.post(1, vec![ask(false, 1, vec![part(account("a"), 6, 6)])]);
    books.post(2, vec![ask(true, 4, vec![part(account("a"), 5, 5)])]);
    assert_eq!(books.world.state.ledger.waiters.len(), 1);
    books.world.now_ms = START_MS + 5_000;
    books.world.tick();
    assert!(books.world.state.ledger.waiters.is_empty());
    books.post(2, vec![ask(true, 5, vec![part(account("a"), 1, 1)])]);
    assert_eq!(books.lent("a", 2), 0, "the request has expired");
}

#[test]
fn overrun_is_posted_in_full_and_reported() {
    let mut books = Books::new(&[budget("b", 100)]);
    books.post(1, vec![ask(false, 1, vec![part(account("b"), 10, 10)])]);
    let effects = books.post(1, vec![ended(1, account("b"), 14, true)]);
    assert_eq!((books.account("b").posted, books.account("b").overrun, books.lent("b", 1)), (14, 4, 0));
    assert!(effects.contains(&Effect::Overrun { account: account("b"), amount: 4 }));
    let event = books.world.last_event();
    assert_eq!((event.kind, event.reason.as_str()), (EventKind::AnomalyDetected, "overrun"));
}

#[test]
fn budget_level_is_reported_once_a_period() {
    let mut books = Books::new(&[budget("b", 100), Budget { hard: false, ..budget("soft", 10) }]);
    books.post(1, vec![ask(true, 1, vec![part(account("b"), 100, 100)])]);
    let mut reported = Vec::new();
    for (call, amount) in [(1, 74), (2, 1), (3, 1), (4, 14), (5, 10)] {
        let effects = books.post(1, vec![ended(call, account("b"), amount, true)]);
        reported.extend(effects.into_iter().filter_map(|effect| match effect {
            Effect::BudgetLevel { level, posted, .. } => Some((level, posted)),
            _ => None,
        }));
    }
    assert_eq!(reported, [(Level::Notice, 75), (Level::Warning, 90), (Level::Exceeded, 100)]);
    let last = books.world.last_event();
    assert_eq!((last.kind, last.severity), (EventKind::PolicyViolation, Severity::Critical));
    // The event names everything, because its later readers cannot look up the account.
    for (name, value) in [
        ("account_limit", "budget/b"),
        ("measure", "calls"),
        ("period_start_ms", "0"),
        ("posted", "100"),
        ("limit", "100"),
    ] {
        assert!(last.details.contains(&(name.to_owned(), value.to_owned())), "{name}: {:?}", last.details);
    }

    // A soft budget refuses nothing, but reports the highest level reached.
    let effects = books.post(1, vec![ended(9, account("soft"), 25, false)]);
    assert!(matches!(
        effects[..],
        [Effect::BudgetLevel { level: Level::Exceeded, posted: 25, limit: 10, .. }]
    ));
    assert_eq!(books.account("soft").posted, 25);
}

#[test]
fn removing_a_node_posts_its_allowances_as_spent() {
    let mut books = Books::new(&[budget("b", 100)]);
    books.post(2, vec![ask(false, 1, vec![part(account("b"), 10, 10)])]);
    books.world.must(Command::RemoveNode { node: NodeId(2), lose_journal: true, voters: 0 });
    assert_eq!((books.account("b").posted, books.lent("b", 2)), (10, 0));
    let details = &books.world.last_event().details;
    assert!(details.contains(&("posted_in_full_calls".to_owned(), "10".to_owned())), "{details:?}");
    books.world.assert_mirrored();
}

#[test]
fn restart_with_complete_journal_returns_unspent_allowances() {
    for (complete, posted) in [(true, 3), (false, 10)] {
        let mut books = Books::new(&[budget("b", 100)]);
        books.post(1, vec![ask(false, 1, vec![part(account("b"), 10, 10)])]);
        books.journals[0] = (1, books.world.open(1), 0);
        books.post(1, vec![ended(1, account("b"), 3, true), Record::Restarted { complete }]);
        assert_eq!((books.account("b").posted, books.lent("b", 1)), (posted, 0), "complete: {complete}");
        assert_eq!(books.world.last_event().action == "budget.unattributed_restart", !complete);
    }
}

#[test]
fn force_closed_amount_covers_charges_posted_later() {
    let mut books = Books::new(&[budget("b", 100)]);
    books.post(1, vec![ask(false, 1, vec![part(account("b"), 10, 10)])]);
    let close = Command::ForceClose { node: NodeId(1), account: Some(account("b")) };
    assert!(matches!(
        books.world.submit(&by_key("acme", "ann"), close.clone()).outcome,
        Err(Rejection::Forbidden { .. })
    ));
    books.world.must(close);
    assert_eq!((books.account("b").posted, books.lent("b", 1)), (10, 0));
    books.post(1, vec![ended(1, account("b"), 4, true)]);
    assert_eq!(books.account("b").posted, 10, "the charge is part of the amount posted before");
    books.post(1, vec![ended(2, account("b"), 9, true)]);
    assert_eq!((books.account("b").posted, books.account("b").overrun), (13, 3), "3 more than the allowance");
    let unknown = Command::ForceClose { node: NodeId(9), account: None };
    assert!(matches!(books.world.refused(unknown), Rejection::NotFound { .. }));
}

#[test]
fn account_periods_must_be_current_and_not_overlap() {
    const MINUTE: u64 = 60_000;
    let mut books = Books::new(&[Budget { period: PeriodKind::Minute, ..budget("m", 10) }]);
    let now = START_MS - START_MS % MINUTE;
    let mut is_accepted = |start: u64, end: u64| {
        let key = AccountKey { start: TimestampMs(start), ..account("m") };
        let part = AskPart { account: key.clone(), end: TimestampMs(end), need: 1, want: 1 };
        books.post(1, vec![ask(false, 1, vec![part])]);
        books.world.state.ledger.accounts.contains_key(&key)
    };
    assert!(!is_accepted(now, now + MINUTE + 1), "longer than a minute");
    assert!(!is_accepted(now, now), "empty");
    assert!(!is_accepted(now - MINUTE, now), "in the past");
    assert!(!is_accepted(now + MINUTE, now + 2 * MINUTE), "further ahead than half its length");
    assert!(is_accepted(now, now + MINUTE));
    assert!(!is_accepted(now - 1, now + 1), "overlaps the beginning of the account's period");
    assert!(!is_accepted(now + MINUTE - 1, now + MINUTE + 10), "overlaps the end");
    assert!(!is_accepted(now + 1, now + 2), "lies inside the period");
}

#[test]
fn accounts_are_deleted_once_old_and_settled_everywhere() {
    const MINUTE: u64 = 60_000;
    let mut books = Books::new(&[Budget { period: PeriodKind::Minute, ..budget("m", 10) }]);
    let start = START_MS - START_MS % MINUTE;
    let key = AccountKey { start: TimestampMs(start), ..account("m") };
    let end = TimestampMs(start + MINUTE);
    books.post(1, vec![ask(false, 1, vec![AskPart { account: key.clone(), end, need: 1, want: 1 }])]);
    let age = start + MINUTE + SHORT_ACCOUNT_AGE_MS;
    books.post(1, vec![Record::SettledThrough(end)]);
    let account = books.world.state.ledger.accounts[&key].clone();
    let members = || [NodeId(1), NodeId(2)].into_iter();
    assert!(books.world.state.ledger.is_provisional(&account, members()));
    books.world.now_ms = age;
    books.world.tick();
    assert!(books.world.state.ledger.accounts.contains_key(&key), "node 2 may have open calls");
    books.world.now_ms = age - 1;
    books.post(2, vec![Record::SettledThrough(end), Record::SettledThrough(TimestampMs(1))]);
    assert_eq!(books.world.state.ledger.settled_through[&NodeId(2)], end, "settled_through never goes back");
    assert!(!books.world.state.ledger.is_provisional(&account, members()));
    assert!(!books.world.state.ledger.accounts.contains_key(&key), "log time does not go back");
    books.world.assert_mirrored();
}

#[test]
fn call_touches_each_limit_whose_scope_matches() {
    let mut world = World::with_acme();
    let rule = ToolRestriction {
        tenant: tenant_id("acme"),
        id: RuleId::new("slow").unwrap(),
        tools: Glob::new("files__*").unwrap(),
        allowed_roles: vec![role_id("developer")],
        rate_limit: Some(RateLimit { count: 10, per: RatePeriod::Hour }),
        require_approval: false,
        description: String::new(),
        when: None,
        everyone: false,
        approvers: Default::default(),
        approval_ms: 0,
        observe: false,
    };
    world.must(Command::Record(RecordCommand::PutRestriction { rule, if_revision: None }));
    let scope = |change: &dyn Fn(&mut BudgetScope)| {
        let mut scope = BudgetScope::default();
        change(&mut scope);
        scope
    };
    let each = Budget { per: Some(Dimension::Principal), ..budget("each", 5) };
    let of_ann = Budget { scope: scope(&|s| s.principal = Some(principal_id("ann"))), ..budget("ann", 5) };
    let tools = Budget { scope: scope(&|s| s.tools = Glob::new("mail__*").ok()), ..budget("mail", 5) };
    let project = Budget { scope: scope(&|s| s.project = ProjectId::new("p").ok()), ..budget("p", 5) };
    for budget in [each, of_ann, tools, project] {
        world.must(put(budget));
    }
    let path =
        only1mcp_domain::decide::RolePath { grant: grant_id("g-dev"), roles: vec![role_id("developer")] };
    let (acme, dev, files, p) =
        (tenant_id("acme"), principal_id("dev"), upstream_id("files"), ProjectId::new("p").unwrap());
    let call = CallUse {
        tenant: &acme,
        caller_tenant: &acme,
        principal: &dev,
        project: None,
        item: "files__read",
        upstream: &files,
        model: "",
        owner: &Default::default(),
        groups: &[],
        path: &path,
    };
    let touched = |call: &CallUse<'_>| -> Vec<String> {
        let mut all: Vec<String> = uses(&world.state, call)
            .iter()
            .map(|limit| format!("{} {}", limit.account.limit, limit.account.subject))
            .collect();
        all.sort();
        all
    };
    let own = ["budget/each dev", "quota/concurrent ", "quota/requests ", "quota/tokens "];
    let of_role = ["role-cost/developer dev", "role-requests/developer dev", "rule-rate/slow "];
    let own: Vec<&str> = own.into_iter().chain(of_role).collect();
    assert_eq!(touched(&call), own);
    let mut in_project: Vec<&str> = own.iter().copied().chain(["budget/p "]).collect();
    in_project.sort_unstable();
    assert_eq!(touched(&CallUse { project: Some(&p), ..call }), in_project);
    // A principal of `system` with the same name has an account of its own.
    let system = TenantId::system();
    let by_operator = touched(&CallUse { caller_tenant: &system, ..call });
    assert!(by_operator.contains(&"budget/each system/dev".to_owned()), "{by_operator:?}");
}

#[test]
fn budget_amount_max() {
    let world = World::with_acme();
    let amounts = |amount| world.clone().submit(&operator(), put(budget("b", amount))).outcome;
    assert!(amounts(BUDGET_AMOUNT_MAX).is_ok());
    for bad in [BUDGET_AMOUNT_MAX + 1, i128::MAX, 0, -1, i128::MIN] {
        assert!(matches!(amounts(bad), Err(Rejection::Invalid { .. })), "{bad}");
    }
}

#[test]
fn budgets_per_tenant_max() {
    let mut world = World::with_acme();
    for number in 0..EARLIER_BUDGETS_PER_TENANT_MAX {
        world.must(put(budget(&format!("b{number}"), 1)));
    }
    assert!(matches!(world.refused(put(budget("more", 1))), Rejection::LimitReached { .. }));
    world.must(put(budget("b0", 2)));
}

#[test]
fn budget_texts_are_bounded_and_its_zone_checked() {
    let world = World::with_acme();
    assert_maximum(&world, LABEL_BYTES_MAX, |n| {
        let scope = BudgetScope { cost_center: Some("x".repeat(n)), ..BudgetScope::default() };
        put(Budget { scope, ..budget("b", 1) })
    });
    assert_maximum(&world, DESCRIPTION_BYTES_MAX, |n| {
        put(Budget { description: "x".repeat(n), ..budget("b", 1) })
    });
    let day = |zone: &str| put(Budget { period: PeriodKind::Day, zone: zone.to_owned(), ..budget("b", 1) });
    assert!(world.clone().submit(&operator(), day("Europe/Berlin")).outcome.is_ok());
    for bad in ["", "9/9", "Europe/Ber lin"] {
        assert!(world.clone().submit(&operator(), day(bad)).outcome.is_err(), "{bad:?}");
    }
}

#[test]
fn budget_measure_period_and_scope_cannot_change() {
    let mut world = World::with_acme();
    world.must(put(budget("b", 10)));
    for changed in [
        Budget { measure: Measure::Cost, ..budget("b", 10) },
        Budget { period: PeriodKind::Hour, ..budget("b", 10) },
        Budget { per: Some(Dimension::Tool), ..budget("b", 10) },
        Budget {
            scope: BudgetScope { model: Some("m".to_owned()), ..BudgetScope::default() },
            ..budget("b", 10)
        },
    ] {
        assert!(matches!(world.refused(put(changed)), Rejection::Invalid { .. }));
    }
    world.must(put(Budget { hard: false, description: "now soft".to_owned(), ..budget("b", 20) }));
    let dev = world.submit(&by_key("acme", "dev"), put(budget("c", 1))).outcome;
    assert!(matches!(dev, Err(Rejection::Forbidden { .. })));
    assert!(world.submit(&by_key("acme", "ann"), put(budget("c", 1))).outcome.is_ok());
    world.must(Command::Record(RecordCommand::DeleteBudget {
        tenant: tenant_id("acme"),
        budget: BudgetId::new("b").unwrap(),
    }));
    world.assert_mirrored();
}

#[test]
fn waiters_max() {
    let mut books = Books::new(&[budget("a", 1_000_000)]);
    books.post(1, vec![ask(true, 1, vec![part(account("a"), 999_999, 1)])]);
    let waiting = |count: usize| -> Vec<Record> {
        (0..count).map(|_| ask(true, 2, vec![part(account("a"), 2, 2)])).collect()
    };
    books.post(2, waiting(WAITERS_MAX - 1));
    assert_eq!(books.world.state.ledger.waiters.len(), WAITERS_MAX - 1);
    books.post(2, waiting(2));
    assert_eq!(books.world.state.ledger.waiters.len(), WAITERS_MAX, "one more is not queued");
}

#[test]
fn ask_parts_max() {
    let mut books = Books::new(&[budget("a", 1_000)]);
    let parts = |count: usize| vec![part(account("a"), 1, 1); count];
    books.post(1, vec![ask(false, 1, parts(ASK_PARTS_MAX))]);
    let (incarnation, sequence) = (books.journals[0].1, books.journals[0].2 + 1);
    let returned = vec![Return { account: account("a"), amount: 1 }; ASK_PARTS_MAX + 1];
    for record in [ask(false, 1, parts(ASK_PARTS_MAX + 1)), Record::Return(returned)] {
        let batch = batch(1, incarnation, sequence, vec![record]);
        let refused = books.world.submit(&node(1), Command::Activity(batch)).outcome;
        assert!(matches!(refused, Err(Rejection::Invalid { .. })));
    }
}

#[test]
fn call_accounts_max() {
    let mut books = Books::new(&[budget("a", 1_000)]);
    let charges = |count: usize| {
        let charge = Charge { account: account("a"), end: FOREVER, amount: 1, held: false, beyond: 0 };
        match ended(1, account("a"), 1, false) {
            Record::Completion(completion) => {
                Record::Completion(Completion { charges: vec![charge; count], ..completion })
            }
            other => other,
        }
    };
    books.post(1, vec![charges(CALL_ACCOUNTS_MAX)]);
    let (incarnation, sequence) = (books.journals[0].1, books.journals[0].2 + 1);
    let hold = Hold { account: account("a"), end: FOREVER, amount: 1 };
    let revision = books.world.state.policy_revision;
    let admitted = Admission { holds: vec![hold; CALL_ACCOUNTS_MAX + 1], ..admission(revision) };
    for record in [charges(CALL_ACCOUNTS_MAX + 1), Record::Admission(Box::new(admitted))] {
        let batch = batch(1, incarnation, sequence, vec![record]);
        let refused = books.world.submit(&node(1), Command::Activity(batch)).outcome;
        assert!(matches!(refused, Err(Rejection::Invalid { .. })));
    }
}

#[test]
fn request_naming_an_account_twice_gets_nothing() {
    let mut books = Books::new(&[budget("a", 100)]);
    books.post(1, vec![ask(true, 1, vec![part(account("a"), 60, 60), part(account("a"), 60, 60)])]);
    assert_eq!((books.lent("a", 1), books.world.state.ledger.waiters.len()), (0, 0));
}

#[test]
fn account_of_a_uri_has_a_pseudonym_unless_it_was_open_before() {
    use only1mcp_domain::limits::release_35;

    let mut world = crate::logins::at_level(release_35::DELEGATION);
    world.must(put(Budget { per: Some(Dimension::Tool), ..budget("each", 5) }));
    let path = only1mcp_domain::decide::RolePath { grant: grant_id("g-dev"), roles: Vec::new() };
    let (acme, dev, files) = (tenant_id("acme"), principal_id("dev"), upstream_id("files"));
    let account_of = |world: &World, item: &str| {
        let call = CallUse {
            tenant: &acme,
            caller_tenant: &acme,
            principal: &dev,
            project: None,
            item,
            upstream: &files,
            model: "",
            owner: &Default::default(),
            groups: &[],
            path: &path,
        };
        uses(&world.state, &call).pop().unwrap().account
    };
    let old = account_of(&world, "files__file:///old");
    assert_eq!(&*old.subject, "files__file:///old");
    crate::logins::set_level(&mut world, release_35::SUCCESSION);
    let end = world.state.log_time.plus_ms(1);
    world.state.ledger.accounts.insert(old.clone(), only1mcp_domain::ledger::Account::new(end));
    assert_eq!(account_of(&world, "files__file:///old"), old);

    world.state.log_time = end;
    let [one, other, tool] = ["files__file:///old", "files__file:///new", "files__read"]
        .map(|item| account_of(&world, item).subject);
    assert!(one.starts_with("files__#") && other.starts_with("files__#") && one != other, "{one} {other}");
    assert_eq!(&*tool, "files__read");
    for spelling in ["localhost/new", "host/new", "/new#1", "/new?2", "/new;3", "/new/", "/NEW", "/%6eew"] {
        assert_eq!(account_of(&world, &format!("files__file://{spelling}")).subject, other, "{spelling}");
    }
}
