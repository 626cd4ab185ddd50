//! The manual's page on frameworks and reports, followed on a real node with `ctl` and the console.

use serde_json::{Value, json};

use crate::cluster::{Cluster, eventually};
use crate::console::browser::Browser;
use crate::steps::{Steps, step};

const REPORTS: &str =
    concat!(env!("CARGO_MANIFEST_DIR"), "/../deploy/manual/compliance/compliance-reports.yaml");
const CONTROLS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../deploy/manual/compliance/soc2-controls.yaml");
const HEALTH_DATA: &str = "
data_declarations: [{id: echo, tools: [demo__echo], data_class: phi_data, subject_arguments: [/text]}]
agreements: [{id: demo, party: Demo, reference: BAA-1, upstreams: [demo]}]
";

/// Runs `ctl compliance report run` as the auditor of acme.
async fn report(cluster: &Cluster, args: &[&str]) -> Result<Vec<Value>, String> {
    let command = [&["compliance", "report", "run"][..], args].concat();
    let rows = cluster.try_ctl(1, &cluster.key("auditor"), &command).await?;
    Ok(rows.as_array().unwrap().clone())
}

async fn authentication_days(cluster: &Cluster) -> Value {
    cluster.ctl(1, &["audit", "retention", "show"]).await["authentication"].clone()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_compliance_files_apply_and_their_reports_return_rows() {
    let cluster = Cluster::start_with(67, &["--nodes", "1"]).await;
    let file = cluster.path("health-data.yaml");
    std::fs::write(&file, HEALTH_DATA).unwrap();
    let files = ["-f", REPORTS, "-f", CONTROLS, "-f", file.to_str().unwrap()];
    cluster.ctl(1, &[&["apply", "--tenant", "acme", "--wait"][..], &files[..]].concat()).await;
    let mut client = cluster.client(1, &cluster.key("developer")).await;
    let exchange = client.call("demo__echo", json!({"text": "patient-1"})).await;
    assert_eq!(exchange.refusal(), None, "{}", exchange.answer);

    let mut steps = Steps::default();
    step!(steps, reports_find_the_call(&cluster));
    step!(steps, console_lists_and_runs_reports(&cluster));
    step!(steps, shorter_retention_needs_confirmation(&cluster));
}

async fn reports_find_the_call(cluster: &Cluster) {
    let is_the_call = |row: &Value| row["actor_id"] == "developer" && row["resource_id"] == "demo__echo";
    eventually("the call has completed", async || {
        report(cluster, &["data_access", "--param", "user_id=developer"])
            .await
            .unwrap()
            .iter()
            .any(is_the_call)
    })
    .await;
    assert!(report(cluster, &["phi_access"]).await.unwrap().iter().any(is_the_call));
    let review = report(cluster, &["access_review"]).await.unwrap();
    let is_used = |row: &Value| row["user_id"] == "developer" && row["permissions_used"] == "demo__echo";
    assert!(review.iter().any(is_used), "{review:?}");

    assert_eq!(report(cluster, &["data_access", "--param", "user_id=x' OR ''='"]).await, Ok(Vec::new()));
    assert!(report(cluster, &["data_access"]).await.unwrap_err().contains("needs a value for $user_id"));
    let ignored = report(cluster, &["access_review", "--period", "last-month"]).await.unwrap_err();
    assert!(ignored.contains("no query uses $period_"), "{ignored}");
    let refused = cluster.try_ctl(1, &cluster.key("developer"), &["compliance", "report", "list"]).await;
    assert!(refused.unwrap_err().contains("NO_PERMISSION"));

    let listed = cluster.ctl_text("compliance report list --tenant acme").await;
    assert!(listed.contains("monthly") && listed.contains("the sink compliance is disabled"), "{listed}");
    let controls = cluster.ctl_text("compliance frameworks --tenant acme").await;
    assert!(controls.lines().any(|line| line.contains("CC1.2") && line.contains("CC6.4")), "{controls}");
}

async fn console_lists_and_runs_reports(cluster: &Cluster) {
    let mut browser = Browser::with_key(cluster, &cluster.key("admin")).await;
    let page = browser.get("/console/acme/compliance/reports").await.text();
    for text in ["phi_access", "CC1.1 (CC6.1)", "MFA enrollment reports", "Big 4 Firm"] {
        assert!(page.contains(text), "the page lacks {text}");
    }
    for action in ["", "/csv"] {
        let url = format!("/console/acme/compliance/reports/data_access{action}");
        let answer = browser.post(&url, "param.user_id=developer", &[]).await;
        assert!(answer.status == 200 && answer.text().contains("demo__echo"), "{url}: {}", answer.text());
    }
}

async fn shorter_retention_needs_confirmation(cluster: &Cluster) {
    let mut browser = Browser::with_key(cluster, &cluster.root_key()).await;
    let (url, form) = ("/console/system/new/retention_policy", "id=default&authentication_days=300");
    let review = browser.post(url, &format!("{form}&_op=review"), &[]).await.text();
    assert!(review.contains("from 365 to 300 days") && review.contains("name=\"_shorten\""), "{review}");
    assert_ne!(browser.post(url, &format!("{form}&_op=save"), &[]).await.status, 303);
    assert_eq!(browser.post(url, &format!("{form}&_op=save&_shorten=true"), &[]).await.status, 303);
    assert_eq!(authentication_days(cluster).await, 300);

    let set = cluster.ctl_text("audit retention set authentication=400").await;
    assert!(set.contains("HIPAA"), "{set}");
    let apply = ["apply", "--tenant", "acme", "--yes", "-f", REPORTS];
    let refusal = cluster.try_ctl(1, &cluster.root_key(), &apply).await.unwrap_err();
    assert!(refusal.contains("RETENTION_SHORTENED") && refusal.contains("from 400 to 365"), "{refusal}");
    cluster.ctl(1, &[&apply[..], &["--allow-shorter-retention"][..]].concat()).await;
    assert_eq!(authentication_days(cluster).await, 365);
}
