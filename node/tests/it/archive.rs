//! The archive in a real S3 server, as an operator uses it: old segments leave the disks, queries, proofs, reports and
//! backups work through it, and an outage stops no call.

use std::io::Write as _;
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};

use hyper::Method;
use serde_json::{Value, json};

use crate::audit::assert_same_chain;
use crate::cluster::{Cluster, eventually, run, run_in};
use crate::http;
use crate::load::Load;
use crate::peers::peer;
use crate::runbooks::documented;

const BASE_PORT: u16 = 15_400;
/// S3, master, volume server and filer, then their gRPC ports.
const STORE_PORTS: u16 = BASE_PORT + 80;
const ENVIRONMENT: [(&str, &str); 8] = [
    ("ONLY1MCP_TEST_SEGMENT_EVENTS", "32"),
    ("ONLY1MCP_TEST_ARCHIVE_INTERVAL_MS", "200"),
    ("AWS_ACCESS_KEY_ID", "archiver"),
    ("AWS_SECRET_ACCESS_KEY", "archiver-secret"),
    ("AWS_REGION", "eu-west-1"),
    ("AWS_ENDPOINT_URL_S3", "http://127.0.0.1:15480"),
    ("AWS_ALLOW_HTTP", "true"),
    ("AWS_EC2_METADATA_DISABLED", "true"),
];

/// SeaweedFS, which checks the signatures of requests.
struct Store(Child);

impl Store {
    async fn start(home: PathBuf) -> Self {
        std::fs::create_dir_all(&home).unwrap();
        let credentials = [json!({"accessKey": "archiver", "secretKey": "archiver-secret"})];
        let identity =
            json!({"name": "archiver", "credentials": credentials, "actions": ["Read", "Write", "List"]});
        std::fs::write(home.join("s3.json"), json!({"identities": [identity]}).to_string()).unwrap();
        let mut command = Command::new(peer("weed"));
        command.current_dir(&home).args(["server", "-dir=.", "-ip=127.0.0.1", "-ip.bind=127.0.0.1"]);
        command.args(["-master.telemetry=false", "-master.peers=none", "-master.volumeSizeLimitMB=64"]);
        command.args(["-volume.max=50", "-volume.minFreeSpace=0", "-filer.localSocket=filer.sock"]);
        command.args(["-s3", "-s3.config=s3.json", "-s3.localSocket=s3.sock"]);
        // Some versions open further services, on fixed ports.
        let help = Command::new(peer("weed")).args(["server", "-h"]).output().unwrap();
        let help = String::from_utf8_lossy(&[help.stdout, help.stderr].concat()).into_owned();
        let unwanted = ["-s3.port.iceberg", "-s3.port.lance"].into_iter().filter(|flag| help.contains(flag));
        command.args(unwanted.map(|flag| format!("{flag}=0")));
        for (port, part) in (STORE_PORTS..).zip(["s3", "master", "volume", "filer"]) {
            command.args([format!("-{part}.port={port}"), format!("-{part}.port.grpc={}", port + 4)]);
        }
        command.env("WEED_MASTER_VOLUME_GROWTH_COPY_1", "1").stdout(Stdio::null()).stderr(Stdio::null());
        let store = Self(command.spawn().unwrap());
        let bucket = format!("http://127.0.0.1:{}/buckets/history/", STORE_PORTS + 3);
        eventually("the bucket exists", async || {
            http::send(Method::POST, &bucket, &[], "").await.is_ok_and(|answer| answer.status == 201)
        })
        .await;
        store
    }

    fn signal(&self, name: &str) {
        assert!(
            Command::new("kill").args(["-s", name, &self.0.id().to_string()]).status().unwrap().success()
        );
    }
}

impl Drop for Store {
    fn drop(&mut self) {
        drop(self.0.kill());
        drop(self.0.wait());
    }
}

async fn restart(cluster: &mut Cluster, number: usize) {
    cluster.kill(number);
    cluster.spawn_in(number, &ENVIRONMENT);
    cluster.wait_ready(number).await;
}

async fn cost_total(cluster: &Cluster, number: usize) -> Value {
    let mut report = cluster.ctl(number, &["cost", "report", "--by", "tool", "--tenant", "acme"]).await;
    report["total"].take()
}

async fn back_up(cluster: &Cluster, name: &str, flags: &[&str]) -> (String, Value) {
    let (to, keys) = (cluster.path(name).display().to_string(), cluster.path("node-1.yaml"));
    let create = ["backup", "create", "--to", &to, "--keys", keys.to_str().unwrap()];
    let made = cluster.ctl(1, &[&create, flags].concat()).await;
    (to, made)
}

/// Restores node 1 as a new cluster. Returns the output of a failure.
async fn restore(cluster: &mut Cluster, from: &str, config: &str) -> Result<(), String> {
    drop(std::fs::remove_dir_all(cluster.path("node-1")));
    let path = cluster.path("node-1.yaml");
    std::fs::write(&path, config).unwrap();
    let (restored, output) = run(&["restore", "--from", from, "--config", path.to_str().unwrap()]).await;
    if !restored {
        return Err(output);
    }
    cluster.spawn_in(1, &ENVIRONMENT);
    cluster.wait_ready(1).await;
    Ok(())
}

async fn lost_cost_file_fails_verification_and_backups(cluster: &Cluster) {
    const COST_FILE_PREFIX: &str = "6f316d6370637374";
    let bucket = format!("http://127.0.0.1:{}/buckets/history/prod/", STORE_PORTS + 3);
    let list = format!("{bucket}?limit=1000");
    let listed = http::send(Method::GET, &list, &[("accept", "application/json")], "").await.unwrap().json();
    let mut names =
        listed["Entries"].as_array().unwrap().iter().filter_map(|entry| entry["FullPath"].as_str());
    let name =
        names.find_map(|path| path.rsplit('/').next().filter(|name| name.starts_with(COST_FILE_PREFIX)));
    let object = format!("{bucket}{}", name.unwrap());
    let content = http::get(&object, None).await.unwrap().body;
    http::send(Method::DELETE, &object, &[], "").await.unwrap();

    let mut backed_up_at = Vec::new();
    for number in 1..=3 {
        let refused = cluster.try_ctl(number, &cluster.root_key(), &["audit", "verify"]).await.unwrap_err();
        assert!(refused.contains("ARCHIVE_OBJECT_MISSING"), "{refused}");
        backed_up_at.push(cluster.metric(number, "only1mcp_backup_timestamp_seconds").await);
    }
    let to = cluster.path("failed").display().to_string();
    cluster
        .try_ctl(1, &cluster.root_key(), &["backup", "create", "--plaintext", "--to", &to])
        .await
        .unwrap_err();
    for (number, before) in (1..).zip(backed_up_at) {
        assert!(cluster.metric(number, "only1mcp_backup_timestamp_seconds").await <= before);
    }
    http::send(Method::PUT, &object, &[], content).await.unwrap();
}

async fn lost_object_fails_a_drill_until_it_is_imported(cluster: &Cluster, referring: &str, full: &str) {
    let manifest = cluster.path("full/manifests").read_dir().unwrap().next().unwrap().unwrap().path();
    let manifest: Value = serde_json::from_slice(&std::fs::read(manifest).unwrap()).unwrap();
    let address = manifest["manifest"]["segments"][0]["address"].as_str().unwrap();
    let object = format!("http://127.0.0.1:{}/buckets/history/prod/{address}", STORE_PORTS + 3);
    http::send(Method::DELETE, &object, &[], "").await.unwrap();
    let config = cluster.path("node-1.yaml").display().to_string();
    let drill = async |from: &str| {
        run_in(&["restore", "--drill", "--from", from, "--config", &config], &ENVIRONMENT).await
    };
    // This one has the file, and must not upload it.
    let (passed, output) = drill(full).await;
    assert!(passed, "{output}");
    let (passed, output) = drill(referring).await;
    assert!(!passed && output.contains("ARCHIVE_OBJECT_MISSING"), "{output}");
    let import = documented("operations/archive.md", "Reading archived history", "import-segments");
    let import =
        Vec::from_iter(import.iter().map(String::as_str).chain(["--from", full, "--config", &config]));
    let (imported, output) = run_in(&import, &ENVIRONMENT).await;
    assert!(imported && output.contains("imported 1."), "{output}");
    let (passed, output) = drill(referring).await;
    assert!(passed, "{output}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_old_segments_move_to_a_bucket_and_stay_usable() {
    let mut cluster = Cluster::start_at(BASE_PORT, &[], &ENVIRONMENT).await;
    let store = Store::start(cluster.path("store")).await;
    cluster.keep_demo();
    let price = [
        "price",
        "set",
        "echo",
        "--tools",
        "demo__echo",
        "--line",
        "call=0.02",
        "--tenant",
        "acme",
        "--wait",
    ];
    cluster.ctl(1, &price).await;
    let load = Load::start(&cluster, &[1, 2, 3], 2).await;
    load.more(200).await;
    let receipts = load.end().await.receipts;
    let total = async || cost_total(&cluster, 1).await["records"].as_u64().unwrap() as usize;
    eventually("every call has a cost record", async || total().await == receipts.len()).await;
    let costs = cost_total(&cluster, 1).await;

    let without_archive = std::fs::read_to_string(cluster.path("node-1.yaml")).unwrap();
    for number in 1..=3 {
        let path = cluster.path(&format!("node-{number}.yaml"));
        let mut config = std::fs::OpenOptions::new().append(true).open(path).unwrap();
        writeln!(config, "archive: {{ url: 's3://history/prod', after_days: 0 }}").unwrap();
        restart(&mut cluster, number).await;
    }
    let with_archive = std::fs::read_to_string(cluster.path("node-1.yaml")).unwrap();
    for number in 1..=3 {
        eventually("all segments but the newest are archived", async || {
            let archived = cluster.metric(number, "only1mcp_audit_segments_archived").await;
            archived >= 10.0 && archived + 1.0 == cluster.metric(number, "only1mcp_audit_segments").await
        })
        .await;
    }

    assert_same_chain(&cluster, &[1, 2, 3], &receipts).await;
    assert_eq!(cost_total(&cluster, 2).await, costs);
    cluster.ctl(3, &["audit", "verify"]).await;
    let proof = cluster.path("proof.json").display().to_string();
    let oldest = receipts[0].audit_index.to_string();
    cluster.ctl(2, &["audit", "prove", "--index", &oldest, "--file", &proof]).await;
    let (full, with_all) = back_up(&cluster, "full", &[]).await;
    let (referring, with_few) = back_up(&cluster, "referring", &["--without-archived"]).await;
    assert_eq!(with_all["segments_sent"], with_all["segments"], "{with_all}");
    assert!(
        with_few["segments_sent"].as_u64() <= Some(3) && with_few["without_archived"] == true,
        "{with_few}"
    );

    lost_cost_file_fails_verification_and_backups(&cluster).await;

    // The store accepts connections and never responds. Verification does not use what it has cached before.
    store.signal("STOP");
    let refused = cluster.try_ctl(3, &cluster.root_key(), &["audit", "verify"]).await.unwrap_err();
    assert!(refused.contains("ARCHIVE_UNREACHABLE"), "{refused}");
    restart(&mut cluster, 3).await;
    let mut client = cluster.client(3, &cluster.key("admin")).await;
    let free = ["price", "delete", "echo", "--tenant", "acme", "--wait"];
    cluster.ctl(1, &free).await;
    assert!(client.call("demo__echo", json!({"text": "during the outage"})).await.receipt().is_some());
    store.signal("CONT");

    (1..=3).for_each(|number| cluster.kill(number));
    lost_object_fails_a_drill_until_it_is_imported(&cluster, &referring, &full).await;
    let refused = restore(&mut cluster, &referring, &without_archive).await.unwrap_err();
    assert!(refused.contains("ARCHIVE_NOT_CONFIGURED"), "{refused}");
    for (backup, config) in [(referring, with_archive), (full, without_archive)] {
        restore(&mut cluster, &backup, &config).await.unwrap();
        let verified = cluster.ctl(1, &["audit", "verify"]).await;
        assert!(verified["events"].as_u64() >= with_all["audit_index"].as_u64(), "{verified}");
        let by_kind = cluster.ctl(1, &["cost", "report", "--by", "kind", "--tenant", "acme"]).await;
        let calls =
            by_kind["groups"].as_array().unwrap().iter().find(|group| group["name"] == "call").unwrap();
        assert_eq!(calls["cost_usd"], costs["cost_usd"], "{by_kind}");
        cluster.kill(1);
    }
}
