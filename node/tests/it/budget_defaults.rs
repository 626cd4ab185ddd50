//! Budgets as a new customer sets them: earlier spend, time zones, projects, tiers, and asking for more.

use hyper::Method;
use serde_json::{Value, json};

use crate::cluster::{Cluster, eventually};
use crate::http;
use crate::mcp::Client;

async fn ctl(cluster: &Cluster, line: &str) -> Value {
    cluster.ctl(1, &line.split(' ').chain(["--tenant", "shop"]).collect::<Vec<_>>()).await
}

async fn apply(cluster: &Cluster, records: Value) {
    let file = cluster.path("records.json");
    std::fs::write(&file, records.to_string()).unwrap();
    cluster.ctl(1, &["apply", "-f", file.to_str().unwrap(), "--tenant", "shop", "--yes", "--wait"]).await;
}

/// Calls until the budget refuses. Returns the number of calls, and the refusal.
async fn spend_all(client: &mut Client) -> (usize, String) {
    for calls in 0..20 {
        let exchange = client.call("shared__echo", json!({"text": "a"})).await;
        if exchange.receipt().is_none() {
            assert_eq!(exchange.refusal(), Some("budget_exceeded"), "{exchange:?}");
            return (calls, exchange.answer["error"]["message"].as_str().unwrap().to_owned());
        }
    }
    panic!("no budget refuses");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn budgets_count_their_period_and_give_the_highest_tier() {
    let cluster = Cluster::start_at(7_300, &["--nodes", "1"], &[]).await;
    let monthly = |id: &str| json!({"id": id, "measure": "cost", "period": "month", "amount": 1000});
    apply(
        &cluster,
        json!({
            "tenants": [{"id": "shop", "name": "Shop", "reporting_zone": "Asia/Tokyo"}],
            "upstreams": [{"id": "shared", "transport": {"http": "http://127.0.0.1:7300/mcp"}}],
            "principals": [{"id": "ann", "projects": ["web"]}, {"id": "bob", "projects": ["web", "app"]}],
            "grants": [{"principal": "ann", "role": "developer"}, {"principal": "bob", "role": "developer"}],
            "prices": [{"id": "all", "tools": "shared__*", "lines": [{"meter": "call", "price": 1}]}],
            "budgets": [monthly("first")],
        }),
    )
    .await;
    cluster.ctl_text("tenant update shop --reporting-zone Europe/Berlin").await;
    apply(&cluster, json!({"budgets": [monthly("first"), monthly("second")]})).await;
    let zones = ctl(&cluster, "budget list").await;
    assert_eq!([&zones[0]["zone"], &zones[1]["zone"]], ["Asia/Tokyo", "Europe/Berlin"]);

    let person = async |id: &str| {
        let key = ctl(&cluster, &format!("key create --principal {id} --wait")).await["key"].clone();
        let key = key.as_str().unwrap().to_owned();
        let mut client = cluster.client(1, &key).await;
        for _ in 0..3 {
            client.call_until_sealed("shared__echo", json!({"text": "a"})).await;
        }
        (client, key)
    };
    let ((mut ann, anns_key), (mut bob, bobs_key)) = (person("ann").await, person("bob").await);
    let posted = async |id: &str| ctl(&cluster, &format!("budget show {id}")).await[0]["posted"].clone();
    eventually("all calls are posted", async || posted("first").await == "6").await;
    ctl(&cluster, "budget set web --amount 99USD --per-period month --project web --wait").await;
    ctl(&cluster, "budget set ever --amount 99USD --per-period total --wait").await;
    assert_eq!([posted("web").await, posted("ever").await], [json!("3"), Value::Null]);

    let each = "budget set each --amount 2USD --per-period month --each principal";
    let preview = ctl(&cluster, &format!("{each} --dry-run")).await.to_string();
    assert!(preview.contains("2 principals (ann with 3 USD, bob with 3 USD)"), "{preview}");
    ctl(&cluster, &format!("{each} --wait")).await;
    ctl(&cluster, "budget set ml --amount 5USD --per-period month --each principal --group ml --wait").await;
    assert_eq!(spend_all(&mut ann).await.0, 0);
    ctl(&cluster, "group update ml --add-member ann --wait").await;
    assert_eq!(spend_all(&mut ann).await.0, 2, "the higher tier includes what she had spent");

    // Without a tier for everybody, the one that she has left still knows what she has spent.
    ctl(&cluster, "budget set junior --amount 1calls --per-period total --each principal --group junior")
        .await;
    ctl(&cluster, "budget set senior --amount 3calls --per-period total --each principal --group senior")
        .await;
    ctl(&cluster, "budget override set ml ann --amount 20USD").await;
    ctl(&cluster, "group update junior --add-member ann --wait").await;
    assert_eq!(spend_all(&mut ann).await.0, 1);
    ctl(&cluster, "group update senior --add-member ann").await;
    ctl(&cluster, "group update junior --remove-member ann --wait").await;
    let (calls, refusal) = spend_all(&mut ann).await;
    assert!(
        calls == 2 && refusal.contains("(limit budget/senior of ann) (0 calls left"),
        "{calls} {refusal}"
    );
    assert_eq!(posted("senior").await, "3");
    let own = cluster.try_ctl(1, &anns_key, &["budget", "mine"]).await.unwrap().to_string();
    assert!(own.contains("senior") && !own.contains("junior"), "{own}");

    let (calls, refusal) = spend_all(&mut bob).await;
    let link = refusal.split(' ').find(|word| word.ends_with("/t/shop/approvals/new?budget=each"));
    let path = link.and_then(|link| link.split_once("/t/")).unwrap_or_else(|| panic!("{refusal}")).1;
    let page = http::get(&format!("{}/t/{path}", cluster.http_url(1)), None).await.unwrap().text();
    assert!(calls == 0 && page.contains("only1 approval ask --budget each"), "{calls} {page}");
    let bearer = format!("Bearer {bobs_key}");
    let headers = [("content-type", "application/json"), ("authorization", bearer.as_str())];
    let request =
        json!({"increase": {"budget": "each", "amount": "4USD"}, "reason": "a deadline"}).to_string();
    let url = format!("{}/t/shop/api/Approvals/AskForAccess", cluster.http_url(1));
    let asked = http::send(Method::POST, &url, &headers, request).await.unwrap().json();
    assert_eq!(asked["approval"]["wanted"], "4 USD on each", "{asked}");
    ctl(&cluster, &format!("approval approve {} --wait", asked["id"].as_str().unwrap())).await;
    assert_eq!([spend_all(&mut bob).await.0, spend_all(&mut ann).await.0], [3, 0]);
}
