//! An access review as the manual describes it: managers without a role decide in the console and with `ctl`, and the
//! report finds the use of a role that an administrator has given back.

use serde_json::{Value, json};

use crate::cluster::Cluster;
use crate::console::browser::{Browser, values};
use crate::mail_addresses::in_acme;

async fn key_of(cluster: &Cluster, principal: &str) -> String {
    let created = in_acme(cluster, &format!("key create --wait --principal {principal}")).await.unwrap();
    created["key"].as_str().unwrap().to_owned()
}

/// `line` is split at spaces.
async fn review(cluster: &Cluster, key: &str, line: &str) -> Result<Value, String> {
    let args: Vec<&str> = ["compliance", "review"].into_iter().chain(line.split(' ')).collect();
    cluster.try_ctl(1, key, &args).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_managers_review_grants_and_the_report_finds_later_use() {
    let cluster = Cluster::start_at(18_900, &["--nodes", "1"], &[]).await;
    let records = json!({
        "roles": [{"id": "echo", "permissions": ["ToolExecute(demo__echo)", "ToolExecute(demo__slow)"]}],
        "principals": [{"id": "lead"}, {"id": "deputy"}, {"id": "worker", "display_name": "<b>Worker</b>"}],
        "grants": [
            {"id": "of-worker", "principal": "worker", "role": "echo"},
            {"id": "of-lead", "principal": "lead", "role": "echo"},
        ],
    });
    let file = cluster.path("people.json");
    std::fs::write(&file, records.to_string()).unwrap();
    let apply = format!("apply --wait -f {}", file.display());
    in_acme(&cluster, &apply).await.unwrap();
    let (admin, lead) = (cluster.key("admin"), key_of(&cluster, "lead").await);
    let (deputy, worker) = (key_of(&cluster, "deputy").await, key_of(&cluster, "worker").await);

    cluster.client(1, &worker).await.call_until_sealed("demo__echo", json!({"text": "before"})).await;
    let listed = in_acme(&cluster, "grant list --principal worker").await.unwrap();
    assert!(listed[0]["last_used_at"].is_string(), "{listed}");
    assert_eq!(listed[0]["unused_permissions"], json!(["ToolExecute(demo__slow)"]));

    review(&cluster, &admin, "create echo --role echo --reviewer lead --reviewer deputy").await.unwrap();
    let started = review(&cluster, &admin, "start echo").await.unwrap();
    let id = started["campaign"].as_str().unwrap();
    assert_eq!(started["grants"], 2);
    let unfiltered = review(&cluster, &lead, &format!("revoke {id} --all")).await.unwrap_err();
    assert!(unfiltered.contains("add --role or --unused-days"), "{unfiltered}");
    let idle = review(&cluster, &deputy, &format!("pending {id} --unused-days 1")).await.unwrap();
    assert_eq!(idle, json!([]), "a new grant is not idle");
    let outsider = review(&cluster, &worker, &format!("pending {id}")).await.unwrap_err();
    let own = review(&cluster, &lead, &format!("keep {id} of-lead")).await.unwrap_err();
    assert!(outsider.contains("NO_PERMISSION") && own.contains("FORBIDDEN"), "{outsider} {own}");

    let (mut browser, url) =
        (Browser::with_key(&cluster, &lead).await, format!("/console/acme/compliance/reviews/{id}"));
    let page = browser.get(&url).await.text();
    assert_eq!(values(&page, "name=\"selected\" value=\"").collect::<Vec<_>>(), ["of-worker"]);
    assert!(page.contains("&lt;b&gt;Worker") && page.contains("ToolExecute(demo__slow)"), "{page}");
    assert_eq!(browser.post(&url, "decision=revoke", &[]).await.status, 400);
    assert_eq!(
        browser.post(&url, "decision=revoke&selected=of-worker&reason=%3DLeft", &[]).await.status,
        303
    );
    assert_eq!(browser.get(&format!("{url}/report")).await.status, 403);
    let after = cluster.client(1, &worker).await.call("demo__echo", json!({"text": "after"})).await;
    assert!(after.receipt().is_none(), "{}", after.answer);

    let path = |extension: &str| cluster.path(&format!("review.{extension}")).display().to_string();
    let interim = review(&cluster, &admin, &format!("report {id} --file {}", path("csv"))).await.unwrap();
    assert_eq!(interim["gaps"], json!(["Grants without an outcome so far: 1."]));
    let csv = std::fs::read_to_string(path("csv")).unwrap();
    let pending = csv.lines().find(|line| line.contains(",of-lead,"));
    assert!(csv.lines().count() == 3 && pending.unwrap().ends_with(",pending,,,,,,"), "{csv}");

    review(&cluster, &deputy, &format!("keep {id} --all")).await.unwrap();
    let report = review(&cluster, &admin, &format!("report {id} --file {}", path("pdf"))).await.unwrap();
    assert!(
        report["closed_at"].is_string() && report["kept"] == 1 && report["gaps"] == json!([]),
        "{report}"
    );
    assert!(report["finding"].as_str().unwrap().starts_with("No revoked grant was used"), "{report}");
    assert!(std::fs::read(path("pdf")).unwrap().starts_with(b"%PDF"));

    in_acme(&cluster, &apply).await.unwrap();
    assert_eq!(in_acme(&cluster, "grant list --principal worker").await.unwrap(), json!([]));
    in_acme(&cluster, "grant create --wait --principal worker --role echo").await.unwrap();
    cluster.client(1, &worker).await.call_until_sealed("demo__echo", json!({"text": "again"})).await;
    let report = review(&cluster, &admin, &format!("report {id} --file {}", path("csv"))).await.unwrap();
    assert!(
        report["calls_after_revocation"] == 1 && report["revoked_grants"][0]["holds_role_now"] == true,
        "{report}"
    );
    assert_eq!(report["revoked_grants"][0]["used_again"], true, "{report}");
    let csv = std::fs::read_to_string(path("csv")).unwrap();
    assert!(csv.lines().count() == 3 && csv.contains(",revoked,lead,'=Left,"), "{csv}");
    let page = Browser::with_key(&cluster, &admin).await.get(&format!("{url}/report")).await.text();
    assert!(page.contains("Revoked grants were used afterward: 1 of 1"), "{page}");
}
