//! `ctl sql` on a real node, with the engine in its own process.

use only1mcp_domain::limits::{SQL_MEMORY_BYTES_MAX, SQL_ROW_BYTES_MAX};
use only1mcp_test_support::specified_queries;
use rustix::process::{Pid, Signal, kill_process};
use serde_json::{Value, json};

use crate::cluster::{Cluster, eventually};
use crate::steps::{Steps, step};

const MAIL: &str = "ann.sample@example.com";
/// Runs far longer than any test.
const ENDLESS: &str = "WITH d (n) AS (VALUES (0), (1), (2), (3), (4), (5), (6), (7), (8), (9)),
    k AS (SELECT a.n * 100 + b.n * 10 + c.n AS n FROM d a, d b, d c)
    SELECT max(a.n % 7 + b.n % 5 + c.n % 3 + e.n) FROM k a, k b, k c, k e";

async fn try_sql(cluster: &Cluster, key: &str, args: &[&str]) -> Result<Value, String> {
    let parameters = ["sql", "--param", "user_id=ann", "--param", "project_id=alpha"];
    cluster.try_ctl(1, key, &[&parameters[..], args].concat()).await
}

/// Runs a query as the administrator of acme.
async fn sql(cluster: &Cluster, query: &str) -> Value {
    try_sql(cluster, &cluster.key("admin"), &[query]).await.unwrap_or_else(|error| panic!("{query}: {error}"))
}

async fn assert_fails(cluster: &Cluster, role: &str, args: &[&str], expected: &str) {
    let error = try_sql(cluster, &cluster.key(role), args).await.map(drop).expect_err(args[0]);
    assert!(error.contains(expected), "{args:?}: {error}");
}

/// Ann makes three calls of two cents each in the project alpha.
async fn make_calls(cluster: &Cluster) {
    let mut created = Value::Null;
    for line in [
        "price set echo --tools demo__echo --line call=0.02",
        "price metering set echo --tools demo__echo --model demo/echo --usage call --bound call=1",
        &format!("principal create ann --display-name Ann --email {MAIL} --project alpha"),
        "grant create --principal ann --role developer",
        "key create --principal ann --wait",
    ] {
        created = cluster.ctl(1, &line.split(' ').chain(["--tenant", "acme"]).collect::<Vec<_>>()).await;
    }
    let key = created["key"].as_str().or(created["secret"].as_str()).unwrap();
    let client = cluster.client(1, key).await;
    let bearer = client.bearer();
    let headers = [client.headers(&bearer), vec![("x-only1mcp-project", "alpha")]].concat();
    for id in 10..13 {
        let params = json!({"name": "demo__echo", "arguments": {"text": "x"}});
        let body = json!({"jsonrpc": "2.0", "id": id, "method": "tools/call", "params": params});
        crate::http::send(hyper::Method::POST, &cluster.mcp_url(1), &headers, body.to_string())
            .await
            .unwrap();
    }
    eventually("the calls have cost records", async || {
        sql(cluster, "SELECT count(*) AS records FROM cost_records").await == json!([{"records": 3}])
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_queries_run_on_a_node() {
    let cluster = Cluster::start_with(98, &["--nodes", "1"]).await;
    make_calls(&cluster).await;
    let mut steps = Steps::default();
    step!(steps, queries_of_the_specification_find_the_calls(&cluster));
    step!(steps, http_answers_with_plain_documents(&cluster));
    step!(steps, queries_are_authorized_and_audited(&cluster));
    step!(steps, process_is_confined_and_ends_with_its_query(&cluster));
    step!(steps, spare_process_serves_one_query_and_is_replaced(&cluster));
    step!(steps, memory_and_size_are_limited(&cluster));
    step!(steps, personal_columns_follow_erasure(&cluster));
}

async fn queries_of_the_specification_find_the_calls(cluster: &Cluster) {
    let run = async |name| sql(cluster, specified_queries::query(name)).await;
    assert_eq!(run("total_spend_mtd").await, json!([{"spend": "0.06"}]));
    assert_eq!(
        run("team_spend").await,
        json!([{"user_id": "ann", "requests": 3, "tokens": "0", "cost": "0.06"}])
    );
    assert_eq!(run("model_usage").await, json!([{"model_name": "echo", "calls": 3, "cost": "0.06"}]));
    let accesses = run("data_access").await;
    let tools: Vec<_> = accesses.as_array().unwrap().iter().map(|event| &event["resource_id"]).collect();
    assert_eq!(tools, ["demo__echo"; 3]);
    let review = run("access_review").await;
    let used = review.as_array().unwrap().iter().filter(|row| !row["last_access"].is_null());
    let used: Vec<_> = used.map(|row| [&row["user_id"], &row["role"], &row["permissions_used"]]).collect();
    assert_eq!(used, [["ann", "developer", "demo__echo"]], "{review}");
}

async fn http_answers_with_plain_documents(cluster: &Cluster) {
    let ask = async |format: &str, query: &str| {
        let url = format!(
            "https://127.0.0.1:{}/only1mcp.admin.v1.Sql/RunQuery?format={format}",
            cluster.http_port(1) + 2
        );
        let mut curl = tokio::process::Command::new("curl");
        curl.args([
            "-s",
            "--noproxy",
            "*",
            "-w",
            "%{http_code}",
            "--json",
            &json!({"query": query}).to_string(),
            &url,
        ]);
        curl.args(["--oauth2-bearer", &cluster.key("admin"), "--cacert"]).arg(cluster.path("pki/ca.pem"));
        let output = curl.output().await.unwrap();
        (output.status.success(), String::from_utf8(output.stdout).unwrap())
    };
    let query = "SELECT '=' || user_id AS who, count(*) AS calls, sum(total_cost) AS cost FROM cost_records GROUP BY 1";
    assert_eq!(ask("csv", query).await.1, "who,calls,cost\n'=ann,3,0.06\n200");
    assert_eq!(
        ask("json", query).await.1,
        "[\n  {\"who\": \"=ann\", \"calls\": 3, \"cost\": \"0.06\"}\n]\n200"
    );
    assert_eq!(ask("json", "SELECT 1 WHERE false").await.1, "[]\n200");
    assert!(ask("csv", "SELECT 1 / (n - 2) FROM generate_series(1, 3) n").await.1.ends_with("}409"));
    assert!(ask("xml", "SELECT 1").await.1.ends_with("}400"));
    let fails_late = "SELECT repeat('x', 100), 1 / (n - 99000) FROM generate_series(1, 100) a, generate_series(a * 1000 - 999, a * 1000) n";
    let (is_complete, text) = ask("csv", fails_late).await;
    assert!(!is_complete || text.ends_with("}409"));
}

async fn queries_are_authorized_and_audited(cluster: &Cluster) {
    let count =
        "SELECT count(*) AS audited FROM cost_records JOIN calls USING (call_id) WHERE outcome = 'success'";
    assert_eq!(try_sql(cluster, &cluster.key("auditor"), &[count]).await, Ok(json!([{"audited": 3}])));
    assert_fails(cluster, "developer", &[count], "needs AuditView").await;
    assert_fails(cluster, "viewer", &["SELECT 1"], "NO_PERMISSION").await;
    assert_fails(cluster, "admin", &[count, "--tenant", "globex"], "CROSS_TENANT").await;
    assert_fails(cluster, "admin", &["DELETE FROM audit_log"], "SQL_INVALID").await;
    assert_eq!(cluster.ctl(1, &["sql", count, "--tenant", "globex"]).await, json!([{"audited": 0}]));
    let events = "SELECT operation FROM audit_log WHERE actor_id = 'auditor' AND details ->> 'asked' LIKE '%AS audited%' ORDER BY 1";
    let expected = json!([{"operation": "audit.export"}, {"operation": "cost.export"}]);
    eventually("the query is in the trail", async || sql(cluster, events).await == expected).await;
}

/// Returns the directories in /proc of the node's engine processes.
fn engines(cluster: &Cluster) -> Vec<std::path::PathBuf> {
    let parent = format!("PPid:\t{}\n", cluster.pid(1));
    let directories = std::fs::read_dir("/proc").unwrap().flatten().map(|entry| entry.path());
    let has = |directory: &std::path::Path, file, text: &str| {
        std::fs::read_to_string(directory.join(file)).is_ok_and(|content| content.contains(text))
    };
    directories
        .filter(|directory| has(directory, "status", &parent) && has(directory, "cmdline", "sql-engine"))
        .collect()
}

fn limits(process: &std::path::Path) -> String {
    let limits = std::fs::read_to_string(process.join("limits")).unwrap_or_default();
    limits.split_whitespace().collect::<Vec<_>>().join(" ")
}

/// Waits until the only engine process is a confined one without a query, other than `previous`.
async fn spare(cluster: &Cluster, previous: Option<&std::path::PathBuf>) -> std::path::PathBuf {
    eventually("only a new spare process is left", async || match engines(cluster).as_slice() {
        [only] if Some(only) != previous => {
            ["Max cpu time unlimited", "Max open files 0 0"].iter().all(|limit| limits(only).contains(limit))
        }
        _ => false,
    })
    .await;
    engines(cluster).remove(0)
}

async fn spare_process_serves_one_query_and_is_replaced(cluster: &Cluster) {
    let kill = |process: &std::path::Path| {
        let id = process.file_name().unwrap().to_str().unwrap().parse().unwrap();
        kill_process(Pid::from_raw(id).unwrap(), Signal::KILL).unwrap();
    };
    let first = spare(cluster, None).await;
    assert_eq!(sql(cluster, "SELECT 1 AS n").await, json!([{"n": 1}]));
    let second = spare(cluster, Some(&first)).await;
    kill(&second);
    let third = spare(cluster, Some(&second)).await;
    kill(&third);
    assert_eq!(sql(cluster, "SELECT 2 AS n").await, json!([{"n": 2}]));
}

async fn process_is_confined_and_ends_with_its_query(cluster: &Cluster) {
    let expected = [
        "Max cpu time 602 603".to_owned(),
        "Max open files 0 0".to_owned(),
        "Max file size 0 0".to_owned(),
        "Max core file size 0 0".to_owned(),
        format!("Max data size {SQL_MEMORY_BYTES_MAX} {SQL_MEMORY_BYTES_MAX}"),
    ];
    let is_confined = |process: &std::path::PathBuf| {
        let limits = limits(process);
        // Entering the sandbox sets both.
        let status = std::fs::read_to_string(process.join("status")).unwrap_or_default();
        let is_sandboxed = status.contains("NoNewPrivs:\t1") && status.contains("CapPrm:\t0000000000000000");
        is_sandboxed && expected.iter().all(|limit| limits.contains(limit))
    };
    // The caller goes away as soon as the process has been seen.
    let key = cluster.key("admin");
    tokio::select! {
        result = try_sql(cluster, &key, &[ENDLESS, "--timeout", "10m"]) => panic!("it ended: {result:?}"),
        () = eventually("the process is confined", async || engines(cluster).iter().any(is_confined)) => {}
    }
    assert_fails(cluster, "admin", &[ENDLESS, "--timeout", "400ms"], "SQL_TIMEOUT").await;
    spare(cluster, None).await;
}

async fn memory_and_size_are_limited(cluster: &Cluster) {
    let length = |bytes: u64| {
        format!("SELECT octet_length(repeat(tool_name, {})) AS bytes FROM cost_records LIMIT 1", bytes / 10)
    };
    assert_eq!(sql(cluster, &length(20_000_000)).await, json!([{"bytes": 20_000_000}]));
    assert_fails(cluster, "admin", &[&length(SQL_MEMORY_BYTES_MAX + 10)], "SQL_MEMORY").await;
    assert_fails(
        cluster,
        "admin",
        &[&format!("SELECT repeat('x', {}) AS x", SQL_ROW_BYTES_MAX + 1)],
        "SQL_TOO_LARGE",
    )
    .await;
}

async fn personal_columns_follow_erasure(cluster: &Cluster) {
    let query = "SELECT DISTINCT ip_address, email FROM audit_log LEFT JOIN principals ON user_id = actor_id
                 WHERE actor_id = 'ann' AND operation = 'tools/call'";
    assert_eq!(sql(cluster, query).await, json!([{"ip_address": "127.0.0.1", "email": MAIL}]));
    cluster.ctl(1, &["subject", "erase", "ann", "--tenant", "acme", "--wait"]).await;
    assert_eq!(sql(cluster, query).await, json!([{"ip_address": null, "email": null}]));
}
