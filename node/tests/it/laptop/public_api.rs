//! The public port serves a fixed list of methods, and with them only the caller's own data.

use hyper::Method;
use only1mcp_proto::admin::RPC_NAMES;
use serde_json::{Value, json};

use crate::cluster::{Cluster, eventually};
use crate::http::{self, Answer};
use crate::steps::{Steps, step};

const WHO_AM_I: &str = "Principals/WhoAmI";
const JSON: (&str, &str) = ("content-type", "application/json");

async fn post(cluster: &Cluster, path: &str, headers: &[(&str, &str)], body: String) -> Answer {
    http::send(Method::POST, &format!("{}{path}", cluster.http_url(1)), headers, body).await.unwrap()
}

/// Returns the response, or the status and code of the error.
async fn api(cluster: &Cluster, key: &str, method: &str, request: Value) -> Result<Value, String> {
    let (path, bearer) = (format!("/t/acme/api/{method}"), format!("Bearer {key}"));
    let answer = post(cluster, &path, &[JSON, ("authorization", &bearer)], request.to_string()).await;
    let body = answer.json();
    if answer.status == 200 { Ok(body) } else { Err(format!("{} {}", answer.status, text(&body["reason"]))) }
}

fn text(value: &Value) -> String {
    value.as_str().unwrap().to_owned()
}

fn admin_port_only() -> Result<Value, String> {
    Err("403 ADMIN_PORT_ONLY".to_owned())
}

async fn ctl(cluster: &Cluster, line: &str) -> Value {
    cluster.try_ctl(1, &cluster.key("admin"), &line.split(' ').collect::<Vec<_>>()).await.unwrap()
}

/// Returns the id and the credential of a new run.
async fn start_run(cluster: &Cluster, parent: &str, budget: &str) -> (String, String) {
    let form = format!(
        "grant_type=urn:ietf:params:oauth:grant-type:token-exchange&subject_token={parent}&budget_usd={budget}\
         &subject_token_type=urn:ietf:params:oauth:token-type:access_token"
    );
    let headers = [("content-type", "application/x-www-form-urlencoded")];
    let run = post(cluster, "/t/acme/token", &headers, form).await.json();
    (text(&run["run"]), text(&run["access_token"]))
}

async fn only_the_list_answers(cluster: &Cluster) {
    let listed = [
        ("Approvals/AskForAccess", json!({"increase": {"budget": "none", "amount": "1"}, "reason": "a"})),
        ("Approvals/EndApproval", json!({"id": "none"})),
        ("Approvals/GetApproval", json!({"id": "none"})),
        ("Approvals/ListApprovals", json!({})),
        ("Costs/ReportCosts", json!({"own": true, "period": "today"})),
        ("Principals/RevokeKey", json!({"keyId": start_run(cluster, &cluster.key("admin"), "1").await.0})),
        (WHO_AM_I, json!({})),
        ("SelfService/GetOwnEndpoints", json!({})),
        ("SelfService/ListOwnKeys", json!({"runs": true})),
        ("SelfService/ListOwnLimits", json!({})),
        ("SelfService/ListOwnModels", json!({})),
        ("Tools/CallTool", json!({"name": "demo__echo", "argumentsJson": r#"{"text": "a"}"#})),
        ("Tools/ListTools", json!({})),
    ];
    for method in RPC_NAMES.iter().chain(&["Principals/Unknown"]) {
        let request = listed.iter().find(|(name, _)| name == method).map(|(_, request)| request.clone());
        let answer = api(cluster, &cluster.key("admin"), method, request.clone().unwrap_or(json!({}))).await;
        match request {
            None => assert_eq!(answer, admin_port_only(), "{method}"),
            Some(_) if method.ends_with("Approval") => assert_eq!(answer.unwrap_err(), "404 NOT_FOUND"),
            Some(_) if method.ends_with("Access") => assert_eq!(answer.unwrap_err(), "400 INVALID"),
            Some(_) => assert!(answer.is_ok(), "{method}: {answer:?}"),
        }
        assert_eq!(
            api(cluster, "wrong", method, json!({})).await.unwrap_err(),
            "401 KEY_UNKNOWN",
            "{method}"
        );
    }
    let who = api(cluster, &cluster.key("admin"), WHO_AM_I, json!({})).await.unwrap();
    assert_eq!(who["methods"].as_array().unwrap().len(), listed.len());
    assert_eq!(who["permissions"], json!([]));
}

async fn administrator_reaches_nobody_else(cluster: &Cluster) {
    let (admin, developer) = (cluster.key("admin"), cluster.key("developer"));
    let (run, _) = start_run(cluster, &developer, "1").await;
    let own_key = api(cluster, &admin, WHO_AM_I, json!({})).await.unwrap()["keyId"].clone();
    for (method, request) in [
        ("Approvals/AskForAccess", json!({"role": "admin", "reason": "a"})),
        ("Costs/ReportCosts", json!({"period": "today"})),
        ("Principals/RevokeKey", json!({"keyId": run})),
        ("Principals/RevokeKey", json!({"keyId": own_key})),
        ("SelfService/ListOwnKeys", json!({})),
        ("Tools/ListTools", json!({"upstream": "demo", "includeHidden": true})),
    ] {
        assert_eq!(api(cluster, &admin, method, request.clone()).await, admin_port_only(), "{request}");
    }
    let elsewhere = json!({"tenant": "globex", "own": true, "period": "today"});
    assert_eq!(api(cluster, &admin, "Costs/ReportCosts", elsewhere).await.unwrap_err(), "403 CROSS_TENANT");
    let of_globex = text(&cluster.file["tenants"][1]["keys"]["admin"]);
    for key in [of_globex, cluster.root_key()] {
        assert_eq!(api(cluster, &key, WHO_AM_I, json!({})).await.unwrap_err(), "401 CROSS_TENANT");
    }

    let call = json!({"name": "demo__echo", "argumentsJson": r#"{"text": "a"}"#});
    ctl(cluster, "restriction set risky --tools demo__echo --everyone --require-approval --wait").await;
    api(cluster, &developer, "Tools/CallTool", call).await.unwrap();
    let asked = api(cluster, &developer, "Approvals/ListApprovals", json!({})).await.unwrap();
    let named = json!({"id": text(&asked["approvals"][0]["id"])});
    let (_, run) = start_run(cluster, &developer, "1").await;
    let in_run = api(cluster, &run, "Approvals/ListApprovals", json!({})).await.unwrap();
    assert_eq!(in_run["approvals"][0]["id"], named["id"]);
    let listed = api(cluster, &admin, "Approvals/ListApprovals", json!({})).await.unwrap();
    assert_eq!(listed["approvals"], json!([]));
    for method in ["Approvals/GetApproval", "Approvals/EndApproval"] {
        assert_eq!(api(cluster, &admin, method, named.clone()).await.unwrap_err(), "404 NOT_FOUND");
        api(cluster, &developer, method, named.clone()).await.unwrap();
    }
    ctl(cluster, "restriction delete risky --wait").await;
}

async fn own_data_needs_no_role(cluster: &Cluster) {
    ctl(cluster, "principal create nobody --kind service").await;
    let key = text(&ctl(cluster, "key create --principal nobody --ttl 1d").await["key"]);
    let report = json!({"own": true, "period": "today", "by": "COST_DIMENSION_PRINCIPAL"});
    assert_eq!(api(cluster, &key, "Costs/ReportCosts", report.clone()).await.unwrap()["groups"], json!([]));
    assert_eq!(api(cluster, &key, "Tools/ListTools", json!({})).await.unwrap()["tools"], json!([]));
    assert!(api(cluster, &key, WHO_AM_I, json!({})).await.unwrap()["endsAtMs"].is_string());

    let limited = text(&ctl(cluster, "key create --principal developer --tool demo__echo").await["key"]);
    let tools = api(cluster, &limited, "Tools/ListTools", json!({})).await.unwrap();
    assert_eq!((&tools["total"], &tools["tools"][0]["name"]), (&json!(1), &json!("demo__echo")));
    assert_eq!(api(cluster, &limited, "Costs/ReportCosts", report).await.unwrap_err(), "403 KEY_SCOPE");
}

async fn run_reaches_only_itself_and_those_below(cluster: &Cluster) {
    let (sibling, _) = start_run(cluster, &cluster.key("admin"), "9").await;
    let (outer, outer_key) = start_run(cluster, &cluster.key("admin"), "5").await;
    let (own, key) = start_run(cluster, &outer_key, "3").await;
    let (child, child_key) = start_run(cluster, &key, "2").await;
    let (grandchild, grandchild_key) = start_run(cluster, &child_key, "1").await;

    let runs = api(cluster, &key, "SelfService/ListOwnKeys", json!({"runs": true})).await.unwrap();
    let mut seen: Vec<_> =
        runs["records"].as_array().unwrap().iter().map(|run| text(&run["key"]["id"])).collect();
    let mut expected = [own.clone(), child, grandchild.clone()];
    seen.sort();
    expected.sort();
    assert_eq!(seen, expected);
    let limits = api(cluster, &key, "SelfService/ListOwnLimits", json!({})).await.unwrap();
    let limits =
        limits["limits"].as_array().unwrap().iter().map(|one| [&one["amount"], &one["left"]].map(text));
    assert_eq!(limits.collect::<Vec<_>>(), [["3", "3"], ["", "5"]]);

    let stop = async |id: &str| api(cluster, &key, "Principals/RevokeKey", json!({"keyId": id})).await;
    for other in [sibling, outer] {
        assert_eq!(stop(&other).await.unwrap_err(), "403 KEY_SCOPE");
    }
    for (id, credential) in [(&grandchild, &grandchild_key), (&own, &key)] {
        stop(id).await.unwrap();
        assert_eq!(api(cluster, credential, WHO_AM_I, json!({})).await.unwrap_err(), "401 KEY_REVOKED");
    }
}

async fn conditions_and_limits_count_the_forwarded_address(cluster: &Cluster) {
    let rules = json!({
        "tenant": "system",
        "network_rules": [{"id": "guessing", "limits": ["3/hour"], "unauthenticated_only": true, "exempt": ["127.0.0.1/32"]}],
    });
    std::fs::write(cluster.path("rules.json"), rules.to_string()).unwrap();
    cluster.ctl(1, &["apply", "-f", cluster.path("rules.json").to_str().unwrap(), "--wait"]).await;
    cluster.ctl_text("tenant update acme --network 192.0.2.0/24 --wait").await;
    let status = async |key: &str, client: &str, content_type: &str| {
        let headers = [("content-type", content_type), ("x-api-key", key), ("x-forwarded-for", client)];
        post(cluster, "/t/acme/api/Principals/WhoAmI", &headers, String::new()).await.status
    };
    let key = cluster.key("developer");
    assert_eq!(status(&key, "198.51.100.1", "application/proto").await, 403);
    let mut statuses = Vec::new();
    for content_type in
        ["application/json", "application/grpc", "application/connect+json", "application/json"]
    {
        statuses.push(status("wrong", "192.0.2.1", content_type).await);
    }
    assert_eq!(statuses, [401, 401, 401, 429]);
    assert_eq!(status(&key, "192.0.2.1", "application/proto").await, 200);
}

async fn checking_a_credential_is_no_activity(cluster: &Cluster) {
    ctl(cluster, "principal create idle").await;
    for method in [WHO_AM_I, "SelfService/ListOwnLimits"] {
        let key = text(&ctl(cluster, &format!("key create --principal idle --label {method}")).await["key"]);
        api(cluster, &key, method, json!({})).await.unwrap();
    }
    let used = async || -> Vec<String> {
        let keys = ctl(cluster, "key list --principal idle").await;
        let used = keys.as_array().unwrap().iter().filter(|key| !key["last_used_at"].is_null());
        used.map(|key| text(&key["label"])).collect()
    };
    eventually("a use is recorded", async || !used().await.is_empty()).await;
    assert_eq!(used().await, ["SelfService/ListOwnLimits"]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn public_port_serves_only_own_data() {
    let mut cluster = Cluster::start_at(7_500, &["--nodes", "1"], &[]).await;
    cluster.keep_demo();
    cluster
        .restart_with_edit(1, "http:\n", "http:\n  trusted_proxies: {x_forwarded_for: [127.0.0.1/32]}\n")
        .await;
    let mut steps = Steps::default();
    step!(steps, only_the_list_answers(&cluster));
    step!(steps, administrator_reaches_nobody_else(&cluster));
    step!(steps, own_data_needs_no_role(&cluster));
    step!(steps, run_reaches_only_itself_and_those_below(&cluster));
    step!(steps, checking_a_credential_is_no_activity(&cluster));
    step!(steps, conditions_and_limits_count_the_forwarded_address(&cluster));
}
