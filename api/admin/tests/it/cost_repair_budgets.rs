//! Budgets that count what was spent before they were set.

use only1mcp_domain::activity::Record;
use only1mcp_domain::command::Command;
use only1mcp_domain::ids::CallId;
use only1mcp_domain::ledger::{Ask, AskPart, OpeningBalances};
use only1mcp_domain::limits::CORRECTIONS_PER_ENTRY_MAX;
use only1mcp_proto::admin as pb;
use only1mcp_proto::model::{BudgetScope, Dimension, Measure};
use pb::CostRepair::Refund;

use crate::cost_repair_world::{Books, FOREVER, USD, account, budget, call, estimated_call, request};

fn counting(id: &str, measure: Measure, principal: Option<&str>) -> pb::Budget {
    let scope = Some(BudgetScope { principal: principal.map(Into::into), ..Default::default() });
    pb::Budget { count_earlier: true, scope, ..budget(id, measure) }
}

async fn count(books: &Books) {
    let task = tokio::spawn(only1mcp_admin::count_earlier_usage(books.0.ports.clone()));
    let mut applied = books.0.ports.cluster.applied();
    while books.0.memory.state().counting_budgets().next().is_some() {
        applied.changed().await.unwrap();
    }
    task.abort();
}

/// Asks for an allowance, and returns all that is lent.
fn ask(books: &Books, need: i128) -> i128 {
    let parts = vec![AskPart { account: account("usd", ""), end: FOREVER, need, want: need }];
    books.report(Record::Ask(Box::new(Ask {
        call: CallId([2; 16]),
        direct: false,
        until: FOREVER,
        parts,
        low_priority: false,
        replaces: false,
    })));
    books.0.memory.state().ledger.accounts[&account("usd", "")].outstanding()
}

#[tokio::test]
async fn each_call_counts_once_and_level_36_lends_nothing_meanwhile() {
    let books = Books::new().await;
    let first = books.end(call("ann", 900, &[]));
    books.end(call("bob", 7, &[]));
    books.refund_one(&first, "100").await.unwrap();
    books.set(counting("usd", Measure::Cost, Some("ann"))).await.unwrap();
    books.set(counting("tokens", Measure::Tokens, None)).await.unwrap();
    books.set(budget("later", Measure::Cost)).await.unwrap();
    assert_eq!(ask(&books, USD), 0);
    assert!(books.send(request(Refund, &[])).await.unwrap_err().message().contains("still counting"));
    // Two calls were running when the budgets were set. The third began afterward.
    books.end(call("ann", 50, &[]));
    count(&books).await;
    books.end(call("ann", 40, &[]));
    books.end(call("ann", 10, &[("usd", 10 * USD), ("tokens", 10)]));
    assert_eq!(["usd", "tokens", "later"].map(|id| books.posted(id)), [900 * USD, 50, 0]);
    assert_eq!((books.total("budget/usd").await.0, books.total("").await.0), ("900".into(), "907".into()));
    assert_eq!((ask(&books, 101 * USD), ask(&books, 100 * USD)), (0, 100 * USD));
    books.end(call("ann", 1, &[]));
    assert_eq!(books.events("budget.overrun"), 1);
    assert_eq!(books.repair(Refund, &[]).await, "6 by -908");
    assert_eq!(["usd", "tokens"].map(|id| books.posted(id)), [0, 0]);
}

#[tokio::test]
async fn budget_lends_while_it_counts() {
    let books = Books::new().await;
    crate::retention::set_level(&books.0, only1mcp_domain::limits::FEATURE_LEVEL_DEFAULTS);
    books.end(call("ann", 1_000, &[]));
    books.set(counting("usd", Measure::Cost, None)).await.unwrap();
    assert_eq!(ask(&books, USD), USD);
    count(&books).await;
    assert_eq!((books.posted("usd"), ask(&books, USD)), (1_000 * USD, USD));
    assert!(books.0.memory.state().ledger.accounts[&account("usd", "")].is_escrowed());
}

#[tokio::test]
async fn existing_and_recreated_budgets_count_only_their_scope() {
    let books = Books::new().await;
    books.end(call("ann", 1, &[]));
    books.set(budget("usd", Measure::Cost)).await.unwrap();
    books.end(call("bob", 2, &[("usd", 2 * USD)]));
    for _ in 0..2 {
        books.set(counting("usd", Measure::Cost, None)).await.unwrap();
        count(&books).await;
        assert_eq!(books.posted("usd"), 3 * USD);
    }
    books.set(budget("usd", Measure::Cost)).await.unwrap();
    assert!(books.0.memory.state().budgets.values().all(|kept| kept.value.earlier.is_some()));
    let delete = pb::DeleteBudgetRequest { budget: "usd".into(), ..Default::default() };
    books.0.budgets(books.key()).delete_budget(delete).await.unwrap();
    books.set(counting("usd", Measure::Cost, Some("ann"))).await.unwrap();
    count(&books).await;
    assert_eq!(books.repair(Refund, &[(pb::CostDimension::Principal, "bob")]).await, "1 by -2");
    assert_eq!(books.posted("usd"), USD);
    assert!(
        books
            .set(counting("calls", Measure::Calls, None))
            .await
            .unwrap_err()
            .message()
            .contains("money or tokens")
    );
}

#[tokio::test]
async fn undeclared_and_unknown_models_count_as_they_do_live() {
    let books = Books::new().await;
    let mut metering = crate::samples::metering("acme", "llm");
    metering.other_models.push(pb::ModelName { provider: "maker".into(), model: "x".into() });
    let held = metering.model.clone();
    let request = pb::PutMeteringRequest { options: None, metering: Some(metering) };
    books.0.prices(books.key()).put_metering(request).await.unwrap();
    let mut served = call("ann", 1, &[]);
    let cost = served.cost.as_mut().unwrap();
    (cost.model, cost.model_answered) = ("huge".into(), "huge".into());
    cost.budget_models = vec![held.clone(), "huge".into()];
    books.end(served);
    let mut unknown = call("ann", 2, &[]);
    let cost = unknown.cost.as_mut().unwrap();
    (cost.model, cost.at_hold) = (held.clone(), true);
    books.end(unknown);
    let scopes =
        [("held", Some(held)), ("served", Some("huge".into())), ("other", Some("x".into())), ("all", None)];
    for (id, model) in scopes.clone() {
        let scope = Some(BudgetScope { model, ..Default::default() });
        books.set(pb::Budget { scope, ..counting(id, Measure::Cost, None) }).await.unwrap();
    }
    count(&books).await;
    assert_eq!(scopes.map(|(id, _)| books.posted(id)), [3 * USD, USD, 2 * USD, 3 * USD]);
}

#[tokio::test]
async fn budget_names_a_model_with_or_without_its_provider() {
    let books = Books::new().await;
    let mut metering = crate::samples::metering("acme", "llm");
    (metering.tools, metering.provider, metering.model) = ("*".into(), "maker".into(), "lab/x".into());
    let request = pb::PutMeteringRequest { options: None, metering: Some(metering) };
    books.0.prices(books.key()).put_metering(request).await.unwrap();
    let mut served = call("ann", 1, &[]);
    served.cost.as_mut().unwrap().model = "lab/x".into();
    books.end(served);
    let scopes = [("full", "maker/lab/x"), ("bare", "lab/x"), ("other", "other/lab/x"), ("part", "x")];
    for (id, model) in scopes {
        let scope = Some(BudgetScope { model: Some(model.into()), ..Default::default() });
        books.set(pb::Budget { scope, ..counting(id, Measure::Cost, None) }).await.unwrap();
    }
    count(&books).await;
    assert_eq!(scopes.map(|(id, _)| books.posted(id)), [USD, USD, 0, 0]);
}

#[tokio::test]
async fn interrupted_count_continues_with_the_next_balance() {
    let books = Books::new().await;
    let name = |number: usize| format!("p{number:04}");
    for number in 0..CORRECTIONS_PER_ENTRY_MAX + 2 {
        books.end(call(&name(number), 1, &[]));
    }
    books
        .set(pb::Budget { per: Some(Dimension::Principal.into()), ..counting("each", Measure::Cost, None) })
        .await
        .unwrap();
    let stored = books.0.memory.state().counting_budgets().next().cloned().unwrap();
    let post = |count: usize| {
        books.apply(Command::PostOpeningBalances(Box::new(OpeningBalances {
            tenant: stored.tenant.clone(),
            budget: stored.id.clone(),
            earlier: stored.earlier.unwrap(),
            balances: (0..count).map(|number| (name(number).into(), USD)).collect(),
            is_last: false,
            shares: Vec::new(),
        })))
    };
    assert_eq!([CORRECTIONS_PER_ENTRY_MAX + 1, 1, 1].map(post), [false, true, false]);
    count(&books).await;
    let posted: Vec<_> =
        books.0.memory.state().ledger.accounts.values().map(|account| account.posted).collect();
    assert_eq!(posted, [USD; CORRECTIONS_PER_ENTRY_MAX + 2]);
}

#[tokio::test]
async fn estimated_tokens_without_a_price_stay_counted() {
    let books = Books::new().await;
    books.set(budget("old", Measure::Tokens)).await.unwrap();
    books.end(estimated_call(0, &[("old", 300)]));
    books.end(estimated_call(1, &[("old", 14)]));
    for id in ["old", "new"] {
        books.set(counting(id, Measure::Tokens, None)).await.unwrap();
    }
    count(&books).await;
    assert_eq!(["old", "new"].map(|id| books.posted(id)), [314, 314]);
    assert_eq!(books.send(request(Refund, &[])).await.unwrap().posted.unwrap().tokens, "-314");
    assert_eq!(["old", "new"].map(|id| books.posted(id)), [0, 0]);
}

#[tokio::test]
async fn running_call_adds_its_estimate_unless_tokens_are_reported() {
    let books = Books::new().await;
    books.set(counting("new", Measure::Tokens, None)).await.unwrap();
    count(&books).await;
    for (mut running, total) in
        [(estimated_call(0, &[]), 300), (estimated_call(1, &[]), 600), (call("ann", 1, &[]), 610)]
    {
        running.tokens = Some(only1mcp_domain::tokens::TokenEstimate { arguments: 290, result: 10 });
        books.end(running);
        assert_eq!(books.posted("new"), total);
    }
}

#[tokio::test]
async fn opening_balance_keeps_the_basis_of_its_calls() {
    let books = Books::new().await;
    for (usd, at_hold) in [(1, false), (20, true), (20, true), (0, false)] {
        let mut earlier = call("ann", usd, &[]);
        earlier.cost.as_mut().unwrap().at_hold = at_hold;
        books.end(earlier);
    }
    let expected = ["hold hold 2 40", "reported reported 1 1", "unpriced unpriced 1 0"];
    for _ in 0..2 {
        books.set(counting("usd", Measure::Cost, None)).await.unwrap();
        count(&books).await;
        for limit in ["budget/usd", ""] {
            assert_eq!(books.shares(pb::CostDimension::Basis, limit).await, expected);
        }
        assert_eq!((books.posted("usd"), books.events("ledger.broken")), (41 * USD, 0));
        let delete = pb::DeleteBudgetRequest { budget: "usd".into(), ..Default::default() };
        books.0.budgets(books.key()).delete_budget(delete).await.unwrap();
    }
}
