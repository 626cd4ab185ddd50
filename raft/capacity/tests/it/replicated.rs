//! A limit is reported as full exactly when `apply` begins to refuse.

use only1mcp_capacity::{Usage, of_permits, of_state, permit_holders, permits_in_use};
use only1mcp_domain::Rejection;
use only1mcp_domain::command::{Command, RecordCommand};
use only1mcp_domain::ids::NodeId;
use only1mcp_domain::ledger::{Account, AccountKey, Lent, LimitId};
use only1mcp_domain::limits::RELEASE_36;
use only1mcp_domain::model::{ApiKey, ClusterSettings, Quota, ResourceQuotas, Tenant};
use only1mcp_domain::time::TimestampMs;
use only1mcp_domain_test_support::apply_world::*;

fn formed() -> World {
    let mut world = World::with_acme();
    let settings = ClusterSettings { feature_level: RELEASE_36, ..ClusterSettings::new("test") };
    world.must(Command::SetSettings { settings, if_revision: None });
    world
}

fn set_quotas(world: &mut World, change: impl FnOnce(&mut ResourceQuotas)) {
    let mut tenant: Tenant = world.state.tenants[&tenant_id("acme")].value.clone();
    change(&mut tenant.quotas);
    world.must(Command::Record(RecordCommand::UpdateTenant { tenant: Box::new(tenant), if_revision: None }));
}

fn usage(world: &World, bound: &str) -> Option<Usage> {
    let is_own = |usage: &Usage| usage.tenant.as_ref().is_none_or(|tenant| tenant.as_str() == "acme");
    of_state(&world.state).into_iter().find(|usage| usage.bound == bound && is_own(usage))
}

/// Submits commands until a limit refuses one. Returns the usage at that point.
fn fill(world: &mut World, bound: &str, command: impl Fn(String) -> Command) -> Usage {
    let mut outcomes =
        (0..300).map(|number| world.submit(&operator(), command(format!("n{number}"))).outcome);
    let refusal = outcomes.find_map(Result::err);
    let Some(Rejection::LimitReached { max, .. }) = refusal else { panic!("{bound}: {refusal:?}") };
    let full = usage(world, bound).unwrap();
    assert_eq!((full.used, full.limit), (max, max), "{bound}");
    full
}

#[test]
fn limits_are_full_when_apply_refuses() {
    let world = &mut formed();
    set_quotas(world, |quotas| {
        (quotas.max_users, quotas.max_backends) = (Quota::AtMost(10), Quota::AtMost(5))
    });
    assert_eq!(of_state(&world.state).iter().find(|usage| usage.is_warning()), None);
    let record = Command::Record;
    fill(world, "max_users", |id| record(RecordCommand::CreatePrincipal(principal("acme", &id))));
    fill(world, "max_backends", |id| put_upstream(upstream("acme", &id)));
    fill(world, "join_tokens", |id| Command::CreateJoinToken(token(&id)));
    let keys =
        fill(world, "keys_per_principal", |id| record(RecordCommand::CreateApiKey(key("acme", "dev", &id))));
    let grants = |id: String| record(RecordCommand::CreateGrant(grant("acme", &id, "bot", "viewer")));
    assert_eq!(
        (keys.subject.as_str(), fill(world, "grants_per_principal", grants).subject.as_str()),
        ("dev", "bot")
    );
    assert_eq!(usage(world, "principal_records").unwrap().used, 10);
    assert!(usage(world, "policy_history_bytes").unwrap().used > 0);
}

#[test]
fn expired_keys_do_not_count() {
    let mut world = formed();
    let expiring =
        ApiKey { expires_at: Some(TimestampMs(world.now_ms + 60_000)), ..key("acme", "dev", "brief") };
    world.must(Command::Record(RecordCommand::CreateApiKey(expiring)));
    world.now_ms += 120_000;
    world.tick();
    assert_eq!(usage(&world, "keys_per_principal").unwrap().used, 1);
}

#[test]
fn rate_quotas_count_the_current_period_and_the_last_minute() {
    let mut world = formed();
    set_quotas(&mut world, |quotas| {
        (quotas.max_requests_per_minute, quotas.max_tokens_per_day) =
            (Quota::AtMost(100), Quota::AtMost(1_000));
    });
    let now = world.state.log_time.0;
    for (limit, start, length, posted) in [
        (LimitId::QuotaRequests, now - 120_000, 60_000, 99),
        (LimitId::QuotaRequests, now - 60_000, 60_000, 85),
        (LimitId::QuotaRequests, now, 60_000, 3),
        (LimitId::QuotaTokens, now - 86_400_000, 86_400_000, 999),
        (LimitId::QuotaTokens, now, 86_400_000, 500),
    ] {
        let key =
            AccountKey { tenant: tenant_id("acme"), limit, subject: "".into(), start: TimestampMs(start) };
        world
            .state
            .ledger
            .accounts
            .insert(key, Account { posted, ..Account::new(TimestampMs(start + length)) });
    }
    let percent = |bound| usage(&world, bound).unwrap().percent();
    assert_eq!((percent("max_requests_per_minute"), percent("max_tokens_per_day")), (85, 50));
}

#[test]
fn permits_count_while_in_use_or_out_of_reach() {
    let mut world = formed();
    set_quotas(&mut world, |quotas| quotas.max_concurrent_requests = Quota::AtMost(100));
    let limit = LimitId::QuotaConcurrency;
    let key = AccountKey { tenant: tenant_id("acme"), limit, subject: "".into(), start: TimestampMs(0) };
    let lent = [(1, 60), (2, 40), (3, 0)]
        .map(|(node, outstanding)| (NodeId(node), Lent { outstanding, ..Lent::default() }));
    let account = Account { lent: lent.into_iter().collect(), ..Account::new(TimestampMs(u64::MAX)) };
    world.state.ledger.accounts.insert(key.clone(), account);
    assert_eq!(permit_holders(&world.state), [NodeId(1), NodeId(2)].into());

    let measure = |world: &World, in_use: &[(u64, i128)]| {
        let report = |(node, used): &(u64, i128)| {
            let requests = AccountKey { limit: LimitId::QuotaRequests, ..key.clone() };
            (NodeId(*node), permits_in_use(&world.state, &[(key.clone(), *used), (requests, 7)].into()))
        };
        let all = of_permits(&world.state, &in_use.iter().map(report).collect());
        all.iter().map(ToString::to_string).collect::<Vec<_>>()
    };
    assert!(measure(&world, &[(1, 0), (2, 0)]).is_empty(), "all are lent, and none is used");
    assert_eq!(measure(&world, &[(1, 50), (2, 30)]), ["max_concurrent_requests is at 80 %: 80 of 100"]);
    assert_eq!(measure(&world, &[(1, 5)]), ["max_concurrent_requests is at 45 %: 45 of 100"]);
    set_quotas(&mut world, |quotas| quotas.max_concurrent_requests = Quota::Unlimited);
    assert!(measure(&world, &[(1, 50), (2, 30)]).is_empty());
}
