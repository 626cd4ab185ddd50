//! Permits for concurrent calls and sessions, which are lent like money but never spent.

use only1mcp_domain::activity::*;
use only1mcp_domain::command::{Command, RecordCommand};
use only1mcp_domain::ids::*;
use only1mcp_domain::ledger::*;
use only1mcp_domain::model::*;

use crate::apply_world::*;
use crate::ledger::{Books, account, ask, budget, ended, part};

fn permits() -> AccountKey {
    AccountKey { limit: LimitId::QuotaConcurrency, ..account("any") }
}

/// Sets how many calls the tenant `acme` may run at once.
fn allow(books: &mut Books, max: Quota) {
    let mut tenant = books.world.state.tenants[&tenant_id("acme")].value.clone();
    tenant.quotas.max_concurrent_requests = max;
    books
        .world
        .must(Command::Record(RecordCommand::UpdateTenant { tenant: Box::new(tenant), if_revision: None }));
}

fn in_hand(books: &Books, node: u64) -> i128 {
    books
        .world
        .state
        .ledger
        .accounts
        .get(&permits())
        .map_or(0, |account| account.lent_to(NodeId(node)).outstanding)
}

fn posted(books: &Books) -> i128 {
    books.world.state.ledger.accounts.get(&permits()).map_or(0, |account| account.posted)
}

#[test]
fn permits_are_lent_returned_and_never_posted() {
    let mut books = Books::new(&[]);
    allow(&mut books, Quota::AtMost(10));
    books.post(1, vec![ask(false, 1, vec![part(permits(), 7, 7)])]);
    books.post(2, vec![ask(true, 2, vec![part(permits(), 4, 4)])]);
    assert_eq!((in_hand(&books, 1), in_hand(&books, 2)), (7, 0), "7 and 4 are more than 10");
    // A charge to permits has no effect.
    books.post(1, vec![ended(1, permits(), 3, true)]);
    assert_eq!((in_hand(&books, 1), posted(&books)), (7, 0));
    books.post(1, vec![Record::Return(vec![Return { account: permits(), amount: 1 }])]);
    assert_eq!((in_hand(&books, 1), in_hand(&books, 2)), (6, 4), "the waiting call is served");
    books.world.now_ms = START_MS + 40 * 24 * 3_600_000;
    books.world.tick();
    assert_eq!(in_hand(&books, 1), 6, "permits have no period that ends");
    assert!(!books.world.state.ledger.accounts[&permits()].is_exhausted_for(10, 10));
}

#[test]
fn sessions_have_permits_of_their_own() {
    let mut books = Books::new(&[]);
    let acme = tenant_id("acme");
    for tier in [TenantTier::Starter, TenantTier::Professional, TenantTier::Enterprise] {
        assert_eq!(ResourceQuotas::template(tier).max_connections, Quota::Unlimited, "no tier bounds them");
    }
    assert_eq!(session_limit(&books.world.state, &acme), None);
    let mut tenant = books.world.state.tenants[&acme].value.clone();
    tenant.quotas.max_concurrent_requests = Quota::AtMost(1);
    tenant.quotas.max_connections = Quota::AtMost(5);
    books
        .world
        .must(Command::Record(RecordCommand::UpdateTenant { tenant: Box::new(tenant), if_revision: None }));
    let TouchedLimit { account, limit } = session_limit(&books.world.state, &acme).unwrap();
    assert_eq!((account.limit.to_string().as_str(), limit.amount), ("quota/connections", 5));
    assert_eq!((limit.measure, limit.period, limit.hard), (Measure::Calls, PeriodKind::Total, true));
    assert!(account.limit.counts_permits());
    books.post(1, vec![ask(true, 1, vec![part(account.clone(), 5, 5)])]);
    books.post(2, vec![ask(true, 2, vec![part(account.clone(), 1, 1)])]);
    let lent = |books: &Books, node| books.world.state.ledger.accounts[&account].lent_to(NodeId(node));
    assert_eq!((lent(&books, 1).outstanding, lent(&books, 2).outstanding), (5, 0));
    books.journals[0] = (1, books.world.open(1), 0);
    assert_eq!(
        (lent(&books, 1).outstanding, lent(&books, 2).outstanding),
        (0, 1),
        "the permits of the fenced incarnation are returned"
    );
    books.world.assert_mirrored();
}

#[test]
fn lowered_permit_limit_lends_none_until_enough_return() {
    let mut books = Books::new(&[]);
    allow(&mut books, Quota::AtMost(10));
    books.post(1, vec![ask(true, 1, vec![part(permits(), 8, 8)])]);
    allow(&mut books, Quota::AtMost(4));
    assert_eq!(books.world.state.ledger.accounts[&permits()].excess(4), 4);
    books.post(2, vec![ask(true, 2, vec![part(permits(), 1, 1)])]);
    books.post(1, vec![Record::Return(vec![Return { account: permits(), amount: 4 }])]);
    assert_eq!((in_hand(&books, 1), in_hand(&books, 2)), (4, 0));
    books.post(1, vec![Record::Return(vec![Return { account: permits(), amount: 1 }])]);
    assert_eq!((in_hand(&books, 1), in_hand(&books, 2)), (3, 1));
}

#[test]
fn permits_of_a_fenced_incarnation_are_returned() {
    let mut books = Books::new(&[budget("b", 100)]);
    allow(&mut books, Quota::AtMost(10));
    books.post(1, vec![ask(true, 1, vec![part(permits(), 10, 10), part(account("b"), 5, 5)])]);
    books.post(2, vec![ask(true, 2, vec![part(permits(), 6, 6)])]);
    books.journals[0] = (1, books.world.open(1), 0);
    books.world.assert_mirrored();
    assert_eq!(
        (in_hand(&books, 1), in_hand(&books, 2)),
        (0, 6),
        "permits return as soon as the next incarnation opens"
    );
    assert_eq!(books.lent("b", 1), 5, "other allowances stay lent until the journal has been read");
    // A restart with an incomplete journal posts budgets in full, but no permits.
    books.post(1, vec![Record::Restarted { complete: false }]);
    assert_eq!((posted(&books), books.account("b").posted), (0, 5));
}

#[test]
fn permits_of_a_lost_node_return_without_charge() {
    for closed in [true, false] {
        let mut books = Books::new(&[]);
        allow(&mut books, Quota::AtMost(10));
        books.post(2, vec![ask(true, 1, vec![part(permits(), 9, 9)])]);
        books.post(1, vec![ask(true, 2, vec![part(permits(), 5, 5)])]);
        let lost = if closed {
            Command::ForceClose { node: NodeId(2), account: None }
        } else {
            Command::RemoveNode { node: NodeId(2), lose_journal: true, voters: 0 }
        };
        books.world.must(lost);
        books.world.assert_mirrored();
        assert_eq!((in_hand(&books, 2), in_hand(&books, 1), posted(&books)), (0, 5, 0), "closed: {closed}");
        let details = &books.world.last_event().details;
        assert!(!details.iter().any(|(name, _)| name.starts_with("posted_in_full")), "{details:?}");
    }
}
