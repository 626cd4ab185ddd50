//! Follows `deploy/manual/security/personal-data.md` on a real node: exports, a customer's access report, and both reports.

use serde_json::{Value, json};

use crate::cluster::{Cluster, eventually};
use crate::console::browser::{Browser, header};
use crate::mail_addresses::{create_caller, in_acme};
use crate::steps::{Steps, step};

const ADDRESS: &str = "maria@example.com";
const RECORDS: &str = "
recording_rules:
  - {id: echo, tools: demo__echo}
data_declarations:
  - {id: customers, tools: [demo__echo], data_class: personal_data, subject_arguments: [/text], purposes: [support]}
processing_activities:
  - {id: support, purpose: Answer <customers>, upstreams: [demo]}
";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_requests_of_data_subjects_and_privacy_reports() {
    let cluster = Cluster::start_at(18_700, &["--nodes", "1"], &[]).await;
    let file = cluster.path("privacy.yaml");
    std::fs::write(&file, RECORDS).unwrap();
    in_acme(&cluster, "price set echo --tools demo__echo --line call=0.25").await.unwrap();
    in_acme(&cluster, &format!("apply --wait -f {}", file.display())).await.unwrap();
    let [id, _, key] = create_caller(&cluster, ADDRESS).await;
    let mut other = cluster.client(1, &cluster.key("admin")).await;
    other.call_until_sealed("demo__echo", json!({"text": "C-2002"})).await;
    let call = json!({"name": "demo__echo", "arguments": {"text": "C-1001"}, "_meta": {"only1mcp/purpose": "support"}});
    let mut client = cluster.client(1, &key).await;
    let mut call_id = None;
    eventually("the call is admitted", async || {
        call_id = client.request("tools/call", call.clone()).await.receipt().map(|receipt| receipt.call);
        call_id.is_some()
    })
    .await;
    let query = format!("audit query --where call={}", call_id.unwrap());
    eventually("the call has ended", async || {
        in_acme(&cluster, &query).await.unwrap().to_string().contains("call.complete")
    })
    .await;

    let mut steps = Steps::default();
    step!(steps, administrator_exports_everything(&cluster));
    step!(steps, auditor_is_told_what_is_left_out(&cluster, &id));
    step!(steps, person_downloads_only_their_own_data(&cluster, &key));
    step!(steps, access_report_names_who_looked_up_a_customer(&cluster, &id));
    step!(steps, reports_are_files_and_pages(&cluster));
    step!(steps, only_the_requester_exports_parked_arguments(&cluster, &key));
}

fn read(cluster: &Cluster, name: &str) -> String {
    std::fs::read_to_string(cluster.path(name)).unwrap()
}

async fn administrator_exports_everything(cluster: &Cluster) {
    let [json, html] = ["maria.json", "maria.html"].map(|name| cluster.path(name).display().to_string());
    let command = format!("subject export {ADDRESS} --file {json} --html {html}");
    // Recordings are stored in the background.
    eventually("the export has the result", async || {
        in_acme(cluster, &command).await.unwrap();
        let all: Value = serde_json::from_str(&read(cluster, "maria.json")).unwrap();
        all["recordings"][0]["result"]["proof"] == "verified"
    })
    .await;
    let text = read(cluster, "maria.json");
    let all: Value = serde_json::from_str(&text).unwrap();
    assert_eq!(all["principal"]["email"], ADDRESS);
    assert_eq!(all["grants"][0]["role"], "developer");
    assert!(all["costs"][0]["cost_usd"].as_str().unwrap().starts_with("0.25"), "{all}");
    assert!(text.contains("\"called_item\": \"demo__echo\"") && !text.contains("C-2002"), "{text}");
    // The operator who created the person has an address too.
    let mut created =
        all["events"].as_array().unwrap().iter().filter(|event| event["action"] == "grant.create");
    assert_eq!(created.next().unwrap()["personal"][0], json!({"of": "context", "status": "withheld"}));
    let page = read(cluster, "maria.html");
    assert!([ADDRESS, "demo__echo", "C-1001", "0.25"].iter().all(|part| page.contains(part)), "{page}");
}

async fn auditor_is_told_what_is_left_out(cluster: &Cluster, id: &str) {
    let file = cluster.path("audited.json").display().to_string();
    let command = ["subject", "export", id, "--file", &file];
    let summary = cluster.try_ctl(1, &cluster.key("auditor"), &command).await.unwrap();
    assert!(summary["omitted"].to_string().contains("RecordingView"), "{summary}");
    let text = read(cluster, "audited.json");
    assert!(text.contains("\"recordings_omitted\": 1") && !text.contains("C-1001"), "{text}");
    assert!(
        cluster.try_ctl(1, &cluster.key("developer"), &command).await.unwrap_err().contains("GlobalRead")
    );
    let reads = "audit query --principal auditor --kind AuditLogExport";
    eventually("the export is an event", async || {
        in_acme(cluster, reads).await.unwrap().to_string().contains(&format!("subject={id}"))
    })
    .await;
}

async fn person_downloads_only_their_own_data(cluster: &Cluster, key: &str) {
    let mut browser = Browser::with_key(cluster, key).await;
    assert_eq!(browser.get("/console/acme/me/data").await.status, 200);
    let download = browser.post("/console/acme/me/data", "format=json&principal=admin", &[]).await;
    assert!(header(&download, "content-disposition").starts_with("attachment"));
    let all: Value = serde_json::from_str(&download.text()).unwrap();
    assert_eq!(all["principal"]["email"], ADDRESS);
    assert_eq!(all["recordings"][0]["arguments"]["text"], json!({"text": "C-1001"}).to_string());
    assert_eq!(all["recordings"][0]["result"]["status"], "withheld");
    assert!(browser.post("/console/acme/me/data", "format=html", &[]).await.text().contains(ADDRESS));
    assert_eq!(browser.post("/console/acme/compliance/privacy", "principal=admin", &[]).await.status, 403);

    let file = cluster.path("me.html").display().to_string();
    cluster.try_ctl(1, key, &["subject", "export", "--me", "--html", &file]).await.unwrap();
    assert!(read(cluster, "me.html").contains("C-1001"));
}

async fn only_the_requester_exports_parked_arguments(cluster: &Cluster, key: &str) {
    let rule = "restriction put ask --tools demo__echo --everyone --require-approval --approver admin --wait";
    in_acme(cluster, rule).await.unwrap();
    let refused =
        cluster.try_ctl(1, key, &["call", "demo__echo", r#"{"text": "C-3003"}"#]).await.unwrap_err();
    assert!(refused.contains("approval_required"), "{refused}");
    let file = cluster.path("parked.json").display().to_string();
    in_acme(cluster, &format!("subject export {ADDRESS} --file {file}")).await.unwrap();
    let all: Value = serde_json::from_str(&read(cluster, "parked.json")).unwrap();
    assert_eq!(all["approvals"][0]["arguments"], json!({"status": "withheld"}));
    assert!(!all.to_string().contains("C-3003"), "{all}");
    cluster.try_ctl(1, key, &["subject", "export", "--me", "--file", &file]).await.unwrap();
    assert!(read(cluster, "parked.json").contains("C-3003"));
}

async fn access_report_names_who_looked_up_a_customer(cluster: &Cluster, id: &str) {
    let rows = in_acme(cluster, "compliance data-access --customer C-1001").await.unwrap();
    assert_eq!(rows.as_array().unwrap().len(), 1, "{rows}");
    assert_eq!((&rows[0]["actor"], &rows[0]["purpose"]), (&json!(format!("acme/{id}")), &json!("support")));
    assert_eq!(in_acme(cluster, "compliance data-access --patient C-1001").await.unwrap(), json!([]));

    let mut browser = Browser::with_key(cluster, &cluster.key("admin")).await;
    let requests = browser.get("/console/acme/compliance/privacy").await.text();
    assert!(requests.contains("compliance/data-access?class=personal_data"), "{requests}");
    let form = "class=personal_data&subject=C-1001";
    let page = browser.post("/console/acme/compliance/data-access", form, &[]).await.text();
    assert!(page.contains("demo__echo") && page.contains("support"), "{page}");
}

async fn reports_are_files_and_pages(cluster: &Cluster) {
    let record = in_acme(cluster, "compliance processing").await.unwrap();
    assert_eq!(record["activities"][0]["declared_data"], "personal data", "{record}");
    eventually("the calls are counted", async || {
        in_acme(cluster, "compliance impact").await.unwrap()["tools"][0]["calls"] == "2"
    })
    .await;
    let risks = in_acme(cluster, "compliance impact").await.unwrap()["risks"].to_string();
    assert!(risks.contains("copied into recordings"), "{risks}");
    let file = cluster.path("impact.pdf");
    in_acme(cluster, &format!("compliance impact --file {}", file.display())).await.unwrap();
    assert!(std::fs::read(file).unwrap().starts_with(b"%PDF"));
    assert!(in_acme(cluster, "compliance impact --file impact.doc").await.unwrap_err().contains(".pdf"));

    let mut browser = Browser::with_key(cluster, &cluster.key("admin")).await;
    for path in ["processing", "impact", "processing?format=html"] {
        let page = browser.get(&format!("/console/acme/compliance/privacy/{path}")).await.text();
        assert!(page.contains("Answer &lt;customers&gt;"), "{path}: {page}");
    }
}
