//! Cost centers, teams and groups on a real node: from SCIM and `ctl` to reports, exports and a person's own costs.

use hyper::Method;
use serde_json::{Value, json};

use crate::cluster::{Cluster, eventually};
use crate::http;

const ENTERPRISE: &str = "urn:ietf:params:scim:schemas:extension:enterprise:2.0:User";

/// Runs `ctl` as the operator in the tenant `acme`. `line` is split at spaces.
async fn ctl(cluster: &Cluster, line: &str) -> Value {
    cluster.ctl(1, &line.split(' ').chain(["--tenant", "acme"]).collect::<Vec<_>>()).await
}

async fn create_key(cluster: &Cluster, principal: &str) -> String {
    let created = ctl(cluster, &format!("key create --wait --principal {principal}")).await;
    created["key"].as_str().unwrap_or_else(|| panic!("{created}")).to_owned()
}

/// Creates or replaces the SCIM user Ann, and returns her id.
async fn provision(cluster: &Cluster, key: &str, id: Option<&str>, department: &str) -> String {
    let user = json!({
        "schemas": ["urn:ietf:params:scim:schemas:core:2.0:User", ENTERPRISE],
        "userName": "ann@acme.example",
        ENTERPRISE: {"costCenter": "4711", "department": department},
    });
    let users = format!("{}/t/acme/scim/sso/Users", cluster.http_url(1));
    let (method, url) = id.map_or((Method::POST, users.clone()), |id| (Method::PUT, format!("{users}/{id}")));
    let headers = [("authorization", &*format!("Bearer {key}")), ("content-type", "application/scim+json")];
    let answer = http::send(method, &url, &headers, user.to_string()).await.unwrap().json();
    answer["id"].as_str().unwrap_or_else(|| panic!("{answer}")).to_owned()
}

async fn call(cluster: &Cluster, key: &str) {
    let exchange = cluster.client(1, key).await.call("demo__echo", json!({"text": "x"})).await;
    assert!(exchange.refusal().is_none(), "{}", exchange.answer);
}

fn groups(report: &Value) -> Vec<String> {
    let text = |group: &Value| {
        format!("{} {}", group["name"].as_str().unwrap(), group["cost_usd"].as_str().unwrap())
    };
    report["groups"].as_array().unwrap().iter().map(text).collect()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_costs_stay_with_the_team_that_made_the_call() {
    let cluster = Cluster::start_with(122, &["--nodes", "1"]).await;
    let address = cluster.http_url(1);
    let records = json!({
        "principals": [{"id": "directory", "kind": "service"}],
        "roles": [{"id": "staff", "permissions": ["ToolAll", "CostViewOwn"]}],
        "providers": [{
            "id": "sso", "issuer": address, "client_id": "gateway", "address": address, "roles": {"*": "staff"},
            "scim_principal": "directory", "attribute_mapping": {"cost_center": "costCenter", "team": "department"},
        }],
        "attributions": [{"id": "tenant", "cost_center_attribute": "cost_center", "team_attribute": "team"}],
    });
    let file = cluster.path("records.json");
    std::fs::write(&file, records.to_string()).unwrap();
    cluster.ctl(1, &["apply", "--tenant", "acme", "--wait", "-f", file.to_str().unwrap()]).await;
    ctl(&cluster, "price set echo --tools demo__echo --line call=1 --wait").await;
    let directory = create_key(&cluster, "directory").await;
    let id = provision(&cluster, &directory, None, "search").await;
    let ann = create_key(&cluster, &id).await;
    call(&cluster, &ann).await;
    provision(&cluster, &directory, Some(&id), "ads").await;
    ctl(&cluster, "cost attribution set principal/developer --cost-center 4800 --wait").await;
    ctl(&cluster, "cost attribution set principal/developer --team ads --wait").await;
    call(&cluster, &ann).await;
    call(&cluster, &cluster.key("developer")).await;
    ctl(&cluster, "cost attribution set principal/ann@acme.example --team lab --wait").await;
    call(&cluster, &ann).await;

    let report = async || ctl(&cluster, "cost report --by cost-center,team --period 1d --compare").await;
    eventually("all calls have cost records", async || report().await["total"]["records"] == 4).await;
    let report = report().await;
    assert_eq!(groups(&report), ["4711 / ads 1", "4711 / lab 1", "4711 / search 1", "4800 / ads 1"]);
    assert_eq!((&report["groups"][0]["team"], &report["total"]["change_usd"]), (&json!("ads"), &json!("4")));
    let exported = ctl(&cluster, "cost export --period 1d --where team=search").await;
    assert_eq!((&exported["principal"], &exported["team"]), (&json!(id), &json!("search")));

    let long = format!("project/{}", "p".repeat(128));
    ctl(&cluster, &format!("cost attribution set {long} --team lab")).await;
    ctl(&cluster, &format!("cost attribution delete {long}")).await;

    let own = cluster.try_ctl(1, &ann, &["cost", "report", "--period", "1d", "--mine"]).await.unwrap();
    assert_eq!(groups(&own), [format!("{id} 3")]);
    let refused = cluster.try_ctl(1, &ann, &["cost", "report"]).await.unwrap_err();
    assert!(refused.contains("NO_PERMISSION") && refused.contains("--mine"), "{refused}");
    let forecast = cluster.try_ctl(1, &ann, &["cost", "forecast", "--mine"]).await.unwrap();
    assert_eq!((&forecast["method"], &forecast["forecast_usd"]), (&json!("none"), &Value::Null));
    costs_stay_with_groups(&cluster).await;
}

/// The developer has spent 1 USD in no group, and spends one each in payroll, in payroll and sales, and in sales.
async fn costs_stay_with_groups(cluster: &Cluster) {
    for change in [
        "create payroll --no-provider --add-member developer",
        "create sales --no-provider --add-member developer",
        "update payroll --remove-member developer --rename Wages",
    ] {
        ctl(cluster, &format!("group {change} --wait")).await;
        call(cluster, &cluster.key("developer")).await;
    }
    let report =
        async || ctl(cluster, "cost report --by group --period 1d --where principal=developer").await;
    eventually("all calls have cost records", async || report().await["total"]["records"] == 4).await;
    let of_payroll = ctl(cluster, "cost report --period 1d --where group=Wages").await;
    assert_eq!(groups(&of_payroll), ["developer 2"]);
    let table = cluster.ctl_text("cost report --by group --period 1d --tenant acme").await;
    assert!(table.contains("payroll (Wages)"), "{table}");

    let shared = ctl(cluster, "cost export --period 1d --where group=payroll --where group=sales").await;
    assert_eq!(shared["groups"], json!(["payroll", "sales"]));
    ctl(cluster, &format!("cost correct {} --refund 0.25 --reason outage", shared["id"].as_str().unwrap()))
        .await;
    ctl(cluster, "group delete sales --wait").await;
    let report = report().await;
    assert_eq!(groups(&report), ["payroll 1.75", "sales 1.75", " 1"]);
    assert_eq!(report["total"]["cost_usd"], "3.75");
    let page = include_str!("../../../deploy/manual/guides/sql.md");
    let example = page.lines().find(|line| line.contains("_text(groups)")).unwrap().trim_end_matches(';');
    let query = format!("SELECT group_id FROM ({example}) AS costs WHERE cost = 1.75 ORDER BY 1");
    let rows = cluster.ctl(1, &["sql", query.as_str(), "--tenant", "acme"]).await;
    assert_eq!(rows, json!([{"group_id": "payroll"}, {"group_id": "sales"}]));
    let preview = ctl(cluster, "statement preview this-month").await;
    let payroll = json!({"id": "payroll", "name": "Wages", "cost_usd": "1.75"});
    assert_eq!(preview["statements"][1]["groups"][0], payroll, "{preview}");
}
