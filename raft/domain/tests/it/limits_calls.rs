//! Limits on calls: the measure and period of each, the calls that a budget applies to, and the accepted amounts.

use only1mcp_domain::Rejection;
use only1mcp_domain::command::{Command, RecordCommand};
use only1mcp_domain::cost::CostOwner;
use only1mcp_domain::decide::RolePath;
use only1mcp_domain::ids::*;
use only1mcp_domain::ledger::{CallUse, uses};
use only1mcp_domain::model::*;

use only1mcp_domain::limits::{BUDGET_AMOUNT_MAX, RELEASE_7};

use crate::apply_world::*;
use crate::ledger::{budget, put};

const USD: i128 = 1_000_000_000_000;

fn daily(requests: u32, usd: i128) -> Constraints {
    Constraints {
        max_requests_per_hour: Some(requests),
        cost_limit_daily_pico_usd: Some(usd),
        ..Constraints::default()
    }
}

fn update(world: &mut World, change: impl FnOnce(&mut Tenant)) {
    let mut tenant = world.state.tenants[&tenant_id("acme")].value.clone();
    change(&mut tenant);
    world.must(Command::Record(RecordCommand::UpdateTenant { tenant: Box::new(tenant), if_revision: None }));
}

fn rated(id: &str, rate: RateLimit) -> Command {
    let rule = ToolRestriction {
        tenant: tenant_id("acme"),
        id: RuleId::new(id).unwrap(),
        tools: glob("files__*"),
        allowed_roles: Vec::new(),
        rate_limit: Some(rate),
        require_approval: false,
        description: String::new(),
        when: None,
        everyone: false,
        approvers: Default::default(),
        approval_ms: 0,
        observe: false,
    };
    Command::Record(RecordCommand::PutRestriction { rule, if_revision: None })
}

/// A call of `files__read` by `dev`. Tests vary these fields.
struct Call {
    upstream: UpstreamId,
    model: &'static str,
    cost_center: &'static str,
}

fn plain() -> Call {
    Call { upstream: upstream_id("files"), model: "", cost_center: "" }
}

/// Every limit that the call touches: its name, subject, amount, measure and period.
fn touched(world: &World, call: &Call) -> Vec<String> {
    let (acme, dev) = (tenant_id("acme"), principal_id("dev"));
    let path = RolePath { grant: grant_id("limited"), roles: vec![role_id("limited")] };
    let found = uses(
        &world.state,
        &CallUse {
            tenant: &acme,
            caller_tenant: &acme,
            principal: &dev,
            project: None,
            item: "files__read",
            upstream: &call.upstream,
            model: call.model,
            owner: &CostOwner { cost_center: call.cost_center.to_owned(), ..CostOwner::default() },
            groups: &[],
            path: &path,
        },
    );
    let mut all: Vec<String> = found
        .iter()
        .map(|found| {
            let (key, limit) = (&found.account, &found.limit);
            assert!(limit.hard, "{key}");
            let (amount, measure) = (limit.amount, limit.measure.text());
            format!("{} [{}] {amount} {measure} {:?}", key.limit, key.subject, limit.period)
        })
        .collect();
    all.sort();
    all
}

#[test]
fn each_limit_has_its_own_measure_and_period() {
    let mut world = World::with_acme();
    update(&mut world, |tenant| {
        tenant.quotas = ResourceQuotas {
            max_requests_per_minute: Quota::AtMost(11),
            max_tokens_per_day: Quota::AtMost(12),
            max_concurrent_requests: Quota::AtMost(13),
            ..tenant.quotas.clone()
        };
        tenant.constraints = daily(14, 15 * USD);
    });
    let role = Role { constraints: daily(16, 17 * USD), ..role("acme", "limited", &["ToolAll"], &[]) };
    world.must(Command::Record(RecordCommand::PutRole { role, if_revision: None }));
    let grant = Grant { conditions: daily(18, 19 * USD), ..grant("acme", "limited", "dev", "limited") };
    world.must(Command::Record(RecordCommand::CreateGrant(grant)));
    for (id, per) in [("m", RatePeriod::Minute), ("h", RatePeriod::Hour), ("d", RatePeriod::Day)] {
        world.must(rated(id, RateLimit { count: 10, per }));
    }
    let expected = [
        "grant-cost/limited [dev] 19000000000000 cost Day",
        "grant-requests/limited [dev] 18 calls Hour",
        "quota/concurrent [] 13 calls Total",
        "quota/requests [] 11 calls Minute",
        "quota/tokens [] 12 tokens Day",
        "role-cost/limited [dev] 17000000000000 cost Day",
        "role-requests/limited [dev] 16 calls Hour",
        "rule-rate/d [] 10 calls Day",
        "rule-rate/h [] 10 calls Hour",
        "rule-rate/m [] 10 calls Minute",
        "tenant/cost [] 15000000000000 cost Day",
        "tenant/requests [] 14 calls Hour",
    ];
    assert_eq!(touched(&world, &plain()), expected);
}

#[test]
fn budget_applies_only_to_calls_in_its_scope() {
    let mut world = World::with_acme();
    update(&mut world, |tenant| {
        tenant.quotas = ResourceQuotas {
            max_requests_per_minute: Quota::Unlimited,
            max_tokens_per_day: Quota::Unlimited,
            max_concurrent_requests: Quota::Unlimited,
            ..tenant.quotas.clone()
        };
    });
    let none = BudgetScope::default;
    let scopes = [
        ("u", BudgetScope { upstream: Some(upstream_id("files")), ..none() }),
        ("m", BudgetScope { model: Some("m1".to_owned()), ..none() }),
        ("c", BudgetScope { cost_center: Some("cc1".to_owned()), ..none() }),
    ];
    let all = scopes.iter().fold(none(), |all, (_, scope)| BudgetScope {
        upstream: all.upstream.or(scope.upstream.clone()),
        model: all.model.or(scope.model.clone()),
        cost_center: all.cost_center.or(scope.cost_center.clone()),
        ..none()
    });
    for (id, scope) in scopes.into_iter().chain([("all", all)]) {
        world.must(put(Budget { scope, ..budget(id, 5) }));
    }
    let names = |call: Call| -> Vec<String> {
        let names = touched(&world, &call).into_iter();
        names
            .map(|limit| limit.split_once(' ').unwrap().0.strip_prefix("budget/").unwrap().to_owned())
            .collect()
    };
    let other = || upstream_id("mail");
    assert_eq!(names(plain()), ["u"]);
    assert!(names(Call { upstream: other(), ..plain() }).is_empty());
    assert_eq!(names(Call { upstream: other(), model: "m1", ..plain() }), ["m"]);
    assert_eq!(names(Call { upstream: other(), cost_center: "cc1", ..plain() }), ["c"]);
    assert_eq!(names(Call { model: "m2", cost_center: "cc2", ..plain() }), ["u"]);
    assert_eq!(names(Call { model: "m1", cost_center: "cc1", ..plain() }), ["all", "c", "m", "u"]);
}

#[test]
fn budget_per_dimension_has_one_account_per_value() {
    let mut world = World::with_acme();
    for (id, per) in [("u", Dimension::Upstream), ("m", Dimension::Model), ("c", Dimension::CostCenter)] {
        world.must(put(Budget { per: Some(per), ..budget(id, 5) }));
    }
    let limits = touched(&world, &Call { upstream: upstream_id("mail"), model: "m1", cost_center: "cc1" });
    let budgets: Vec<&String> = limits.iter().filter(|limit| limit.starts_with("budget/")).collect();
    let expected =
        ["budget/c [cc1] 5 calls Total", "budget/m [m1] 5 calls Total", "budget/u [mail] 5 calls Total"];
    assert_eq!(budgets, expected);
}

/// RELEASE_7.
#[test]
fn cost_and_rate_limits_must_be_in_range() {
    let mut world = World::with_acme();
    let settings = ClusterSettings { feature_level: RELEASE_7, ..ClusterSettings::new("test") };
    world.must(Command::SetSettings { settings, if_revision: None });
    let assert_refused = |command: Command, field: &str| {
        let refused = world.clone().submit(&operator(), command).outcome;
        assert!(
            matches!(&refused, Err(Rejection::Invalid { field: found, .. }) if found == field),
            "{refused:?}"
        );
    };
    let assert_accepted = |command: Command| {
        let taken = world.clone().submit(&operator(), command).outcome;
        assert!(taken.is_ok(), "{taken:?}");
    };
    let of_tenant = |usd: i128| {
        let mut tenant = world.state.tenants[&tenant_id("acme")].value.clone();
        tenant.constraints = daily(1, usd);
        Command::Record(RecordCommand::UpdateTenant { tenant: Box::new(tenant), if_revision: None })
    };
    let of_role = |usd: i128| {
        let role = Role { constraints: daily(1, usd), ..role("acme", "r", &["ToolAll"], &[]) };
        Command::Record(RecordCommand::PutRole { role, if_revision: None })
    };
    let of_grant = |usd: i128| {
        Command::Record(RecordCommand::CreateGrant(Grant {
            conditions: daily(1, usd),
            ..grant("acme", "g", "dev", "developer")
        }))
    };
    for of in [&of_tenant as &dyn Fn(i128) -> Command, &of_role, &of_grant] {
        assert_accepted(of(0));
        assert_refused(of(-1), "cost_limit_daily");
        assert_refused(of(i128::MIN), "cost_limit_daily");
        assert_accepted(of(BUDGET_AMOUNT_MAX));
        assert_refused(of(BUDGET_AMOUNT_MAX + 1), "cost_limit_daily");
        assert_refused(of(i128::MAX), "cost_limit_daily");
    }
    let rate = |count| rated("r", RateLimit { count, per: RatePeriod::Hour });
    assert_accepted(rate(1));
    assert_refused(rate(0), "rate_limit");
}
