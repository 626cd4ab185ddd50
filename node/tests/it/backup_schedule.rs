//! Scheduled backups on real, encrypted nodes: failures, failover, the loss of all nodes, and other clusters.

use only1mcp_keys_test_support::moto::{Moto, REGION};
use serde_json::{Value, json};

use crate::cluster::{Cluster, eventually, run, run_in};
use crate::console::browser::Browser;
use crate::mail_addresses::{create_caller, in_acme};

const FAST: (&str, &str) = ("ONLY1MCP_TEST_BACKUP_INTERVAL_MS", "1500");

fn path(cluster: &Cluster, name: &str) -> String {
    cluster.path(name).display().to_string()
}

/// Creates the keys, and returns a `backup` section that keeps only what it must.
async fn section(cluster: &Cluster, to: &str, table: &str) -> String {
    let [keys, file, private, public] =
        ["backup.keys", "backup.yaml", "private.pem", "public.pem"].map(|name| path(cluster, name));
    assert!(run(&["keys", "init", "--file", &keys]).await.0);
    assert!(run(&["keys", "recovery-init", "--private", &private, "--public", &public]).await.0);
    std::fs::write(&file, "keys: { file: backup.keys }").unwrap();
    let fields = json!({
        "to": to, "keys_file": file, "key_table": {"to": table, "recovery": public},
        "interval_minutes": 1, "keep_hours": 0, "keep_days": 0, "recordings": true,
    });
    format!("\nbackup: {fields}\n")
}

async fn configure(cluster: &mut Cluster, number: usize, section: &str, environment: &[(&str, &str)]) {
    let file = cluster.path(&format!("node-{number}.yaml"));
    let text = std::fs::read_to_string(&file).unwrap();
    std::fs::write(file, text.split("\nbackup:").next().unwrap().to_owned() + section).unwrap();
    cluster.kill(number);
    cluster.spawn_in(number, environment);
    cluster.wait_ready(number).await;
}

async fn status_when(cluster: &Cluster, number: usize, what: &str, holds: impl Fn(&Value) -> bool) -> Value {
    let mut status = Value::Null;
    eventually(what, async || {
        let now = cluster.ctl(number, &["cluster", "status"]).await["backups"].take();
        if now["last_error"] != status["last_error"] {
            eprintln!("{now}");
        }
        status = now;
        holds(&status)
    })
    .await;
    status
}

async fn next_backup(cluster: &Cluster, number: usize) -> Value {
    let before = status_when(cluster, number, "the node answers", |_| true).await;
    let is_next = |now: &Value| {
        now["failures"] == 0 && now["current"] == true && now["recovery_backup"] != before["recovery_backup"]
    };
    status_when(cluster, number, "the recovery point advances", is_next).await
}

fn fails_with(status: &Value, text: &str) -> bool {
    status["last_error"].as_str().is_some_and(|error| error.contains(text))
}

/// Restores node 1, which is not running, and starts it.
async fn restore(cluster: &mut Cluster, from: &str, table: Option<&str>, environment: &[(&str, &str)]) {
    std::fs::remove_dir_all(cluster.path("node-1")).unwrap();
    let [keys, config, private] =
        ["backup.yaml", "node-1.yaml", "private.pem"].map(|name| path(cluster, name));
    let mut args = vec!["restore", "--from", from, "--keys", &keys, "--config", &config];
    if let Some(table) = table {
        args.extend(["--key-table", table, "--recovery-private", &private]);
    }
    let (is_restored, output) = run_in(&args, environment).await;
    assert!(is_restored, "{output}");
    cluster.spawn_in(1, environment);
    cluster.wait_ready(1).await;
}

/// Makes a recorded call, and returns its id and the key of an analyst.
async fn recorded_call(cluster: &Cluster) -> (String, String) {
    let records = json!({
        "roles": [{"id": "analyst", "permissions": ["AuditView", "RecordingView"]}],
        "principals": [{"id": "analyst"}],
        "grants": [{"principal": "analyst", "role": "analyst"}],
        "recording_rules": [{"id": "demo", "tools": "demo__*", "bytes_max": 1000}],
    });
    let file = path(cluster, "recording.json");
    std::fs::write(&file, records.to_string()).unwrap();
    in_acme(cluster, &format!("apply --wait -f {file}")).await.unwrap();
    let analyst = in_acme(cluster, "key create --wait --principal analyst").await.unwrap();
    let [_, _, key] = create_caller(cluster, "recorded@example.com").await;
    let answer = cluster.client(1, &key).await.call_until_sealed("demo__echo", json!({"text": "kept"})).await;
    (answer.receipt().unwrap().call, analyst["key"].as_str().unwrap().to_owned())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_schedule_in_a_bucket_survives_a_failover_and_the_loss_of_all_nodes() {
    let moto = Moto::start().await;
    let endpoint = format!("http://127.0.0.1:{}", moto.port);
    crate::http::send(hyper::Method::PUT, &format!("{endpoint}/backups"), &[], "").await.unwrap();
    let environment = [
        FAST,
        ("ONLY1MCP_TEST_SEGMENT_EVENTS", "32"),
        ("AWS_ACCESS_KEY_ID", "AKIATEST"),
        ("AWS_SECRET_ACCESS_KEY", "the-secret-of-the-test"),
        ("AWS_ENDPOINT_URL", endpoint.as_str()),
        ("AWS_ALLOW_HTTP", "true"),
        ("AWS_EC2_METADATA_DISABLED", "true"),
        ("AWS_REGION", REGION),
    ];
    let (to, table) = ("s3://backups/all", "s3://backups/keys/table");
    let mut cluster = Cluster::start_at(10_700, &[], &environment).await;
    let (call, analyst) = recorded_call(&cluster).await;
    let (section, keys) = (section(&cluster, to, table).await, path(&cluster, "backup.yaml"));
    let create = ["backup", "create", "--here", "--recordings", "--to", to, "--keys", &keys];
    let manual = cluster.try_ctl_in(1, &cluster.root_key(), &create, &environment).await.unwrap();
    assert!(manual["recording_files"].as_u64() > Some(0), "{manual}");

    // Node 2 has no schedule, and must neither end it nor keep it from node 1.
    configure(&mut cluster, 3, &section, &environment).await;
    let first = next_backup(&cluster, 2).await;
    configure(&mut cluster, 1, &section, &environment).await;
    cluster.kill(3);
    status_when(&cluster, 2, "node 1 takes over", |now| now["node"] == 1).await;
    next_backup(&cluster, 2).await;
    assert!(cluster.metric(2, "only1mcp_backup_recovery_point_age_seconds").await >= 0.0);
    cluster.kill(1);
    cluster.kill(2);

    restore(&mut cluster, to, Some(table), &environment).await;
    let shown = cluster.try_ctl(1, &analyst, &["recording", "show", &call, "--raw", "arguments"]).await;
    assert_eq!(shown.unwrap(), json!({"text": "kept"}));
    next_backup(&cluster, 1).await;
    let (is_valid, listed) =
        run_in(&["ctl", "backup", "verify", "--from", to, "--keys", &keys], &environment).await;
    assert!(is_valid && listed.contains(manual["name"].as_str().unwrap()), "{listed}");
    assert!(!listed.contains(first["recovery_backup"].as_str().unwrap()), "it was pruned: {listed}");
    assert!(listed.matches("-1-0000").count() >= 2, "the predecessor's last backup stays: {listed}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_recovery_point_needs_the_key_table_and_other_clusters_harm_neither() {
    let mut cluster = Cluster::start_at(10_800, &["--nodes", "1"], &[]).await;
    create_caller(&cluster, "person@example.com").await;
    let [to, table] = ["backups", "apart/table"].map(|name| path(&cluster, name));
    let section = section(&cluster, &to, &table).await;
    configure(&mut cluster, 1, &section, &[FAST]).await;
    let failed = status_when(&cluster, 1, "the key table fails", |now| fails_with(now, "key table")).await;
    assert!(failed["backup_verified"].is_string() && failed["recovery_point"].is_null(), "{failed}");
    assert!(cluster.ctl_text("cluster status").await.contains("warning: recovery point unknown"));
    let metrics = cluster.get(1, "/metrics", Some(&cluster.root_key())).await.text();
    assert!(
        metrics.contains("\nonly1mcp_backup_interval_seconds 60")
            && !metrics.contains("\nonly1mcp_backup_recovery")
    );
    let mut browser = Browser::with_key(&cluster, &cluster.root_key()).await;
    assert!(browser.get("/console/system/cluster/backups").await.text().contains("No complete backup yet"));
    std::fs::create_dir(cluster.path("apart")).unwrap();
    let original = next_backup(&cluster, 1).await;
    let original = &original["recovery_backup"].as_str().unwrap()[..8];
    assert!(browser.get("/console/system/cluster/backups").await.text().contains("On schedule"));
    Box::pin(doctor_reports_an_unreadable_manifest(&cluster, original)).await;
    configure(&mut cluster, 1, "", &[]).await;
    status_when(&cluster, 1, "the schedule ends", Value::is_null).await;
    cluster.kill(1);

    let list = ["ctl", "backup", "list", "--from", &to];
    let (saved, listed) = (std::fs::read(&table).unwrap(), run(&list).await);
    let mut other = Cluster::start_at(10_900, &["--nodes", "1"], &[]).await;
    configure(&mut other, 1, &section, &[FAST]).await;
    status_when(&other, 1, "it is refused", |now| fails_with(now, "BACKUP_OF_OTHER_CLUSTER")).await;
    other.kill(1);
    assert_eq!(run(&list).await, listed);

    restore(&mut cluster, &to, None, &[]).await;
    configure(&mut cluster, 1, &section, &[FAST]).await;
    status_when(&cluster, 1, "it lacks the keys", |now| fails_with(now, "KEY_TABLE_OF_OTHER_CLUSTER")).await;
    assert_eq!(std::fs::read(&table).unwrap(), saved);
    cluster.kill(1);
    Box::pin(last_backup_goes_only_if_superseded_or_abandoned(&cluster, original)).await;
}

async fn doctor_reports_an_unreadable_manifest(cluster: &Cluster, id: &str) {
    let endpoint = format!("https://127.0.0.1:{}", cluster.http_port(1) + 2);
    let (ca, key) = (path(cluster, "pki/ca.pem"), cluster.root_key());
    let doctor = ["doctor", "--endpoint", &endpoint, "--ca", &ca, "--key", &key];
    let manifest = cluster.path(&format!("backups/manifests/{id}-1-000000000001.json"));
    std::fs::write(&manifest, "x").unwrap();
    eventually("doctor reports it", async || run(&doctor).await.1.contains("BACKUP_UNREADABLE")).await;
    std::fs::remove_file(manifest).unwrap();
    eventually("the finding ends", async || !run(&doctor).await.1.contains("BACKUP_UNREADABLE")).await;
}

/// The location has backups of `original`, and of one cluster that was restored from it.
async fn last_backup_goes_only_if_superseded_or_abandoned(cluster: &Cluster, original: &str) {
    let [to, copy, keys] = ["backups", "copy", "backup.yaml"].map(|name| path(cluster, name));
    assert!(std::process::Command::new("cp").args(["-a", &to, &copy]).status().unwrap().success());
    let files = std::fs::read_dir(cluster.path("backups/manifests")).unwrap();
    let mut names = files.map(|file| file.unwrap().file_name().into_string().unwrap());
    let restored = names.find(|name| name.get(8..11) == Some("-2-")).unwrap();
    let (restored, abandon) = (&restored[..8], Some("--abandon-cluster"));
    for (from, id, flag, expected) in [
        (&to, restored, None, "LAST_BACKUP"),
        (&to, original, None, "deleted"),
        (&to, restored, abandon, "LAST_BACKUP"),
        (&copy, restored, abandon, "deleted"),
    ] {
        let mut args = vec!["ctl", "backup", "delete", "--from", from, "--keys", &keys, "--cluster", id];
        args.extend(flag);
        let (_, output) = run(&args).await;
        assert!(output.contains(expected), "{args:?}: {output}");
    }
}
