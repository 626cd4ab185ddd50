//! One cluster goes through ever worse days. After each, its trail verifies, names are readable, and the statement bills
//! exactly the calls.

use std::net::TcpListener;
use std::path::PathBuf;

use only1mcp_domain::ids::Digest;
use only1mcp_keys::KeyFile;
use only1mcp_storage::DataDirectory;
use only1mcp_storage::blob::BlobKind;
use serde_json::{Value, json};

use super::operator::{
    BACK_UP, BACKUPS, ENVIRONMENT, LOST_MAJORITY, RESTORE, Runbook, Terminal, edit, new_volume, start, stop,
};
use crate::cluster::{Cluster, eventually};
use crate::doctor::is_segment;
use crate::joining::{is_voter, prepare};

const BASE_PORT: u16 = 19_700;
const CALLS: usize = 24;

/// Each step needs the one before it, so the first failure ends the test.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_recovery_runbooks_work_as_written() {
    let mut cluster = Cluster::start_at(BASE_PORT, &[], &ENVIRONMENT).await;
    assert!(cluster.path("node-1/key-ring").exists(), "the nodes must be encrypted");
    let sink = TcpListener::bind("127.0.0.1:0").unwrap();
    cluster.keep_demo();
    Box::pin(set_up(&cluster, &sink)).await;
    Box::pin(lost_node(&mut cluster)).await;
    Box::pin(lost_key_file(&mut cluster)).await;
    Box::pin(leaked_key_file(&cluster)).await;
    Box::pin(call_and_back_up(&mut cluster)).await;
    Box::pin(lost_majority(&mut cluster)).await;
    Box::pin(lost_segments(&mut cluster)).await;
    cluster.kill(1);
    Box::pin(drill(&cluster, &sink)).await;
    Box::pin(lost_cluster(&mut cluster)).await;
    Box::pin(leaked_api_key(&cluster)).await;
    Box::pin(lost_administrator_key(&cluster)).await;
    Box::pin(empty_cluster_in_the_same_location(&mut cluster)).await;
}

async fn ctl(cluster: &Cluster, line: &str) -> Value {
    cluster.ctl(1, &line.split(' ').collect::<Vec<_>>()).await
}

async fn set_up(cluster: &Cluster, sink: &TcpListener) {
    ctl(cluster, "principal create ann --display-name Annabel --tenant acme").await;
    ctl(cluster, "price set echo --tools demo__echo --line call=1 --tenant acme").await;
    ctl(cluster, "budget set all --amount 100000usd --per-period total --tenant acme --wait").await;
    let (url, file) = (format!("http://{}", sink.local_addr().unwrap()), cluster.path("sink.yaml"));
    std::fs::write(
        &file,
        json!({"sinks": [{"id": "siem", "type": "splunk", "url": url, "secret": "token"}]}).to_string(),
    )
    .unwrap();
    cluster.ctl(1, &["apply", "--tenant", "system", "-f", file.to_str().unwrap()]).await;
    ctl(cluster, &format!("upstream add watched --tenant system --url {url}/mcp")).await;
    for words in ["keys init", "echo", "recovery-init"] {
        BACK_UP.run(cluster, words).await;
    }
}

async fn assert_names_are_readable(cluster: &Cluster) {
    let name = async || ctl(cluster, "principal show ann --tenant acme").await["display_name"].take();
    eventually("names are readable", async || name().await == "Annabel").await;
}

async fn billed(cluster: &Cluster) -> Value {
    ctl(cluster, "statement preview this-month --tenant acme").await["cost_usd"].take()
}

/// `kind`: that of the cost records of the allowances that were counted as spent.
async fn assert_recovered(cluster: &Cluster, kind: &str) {
    assert_eq!(ctl(cluster, "audit verify").await["valid"], true);
    assert_names_are_readable(cluster).await;
    let report = ctl(cluster, "cost report --by kind --tenant acme").await;
    assert!(
        report["groups"]
            .as_array()
            .unwrap()
            .iter()
            .any(|group| group["name"] == kind && group["cost_usd"] != "0"),
        "{report}"
    );
    assert_eq!(billed(cluster).await, CALLS.to_string());
}

async fn lost_node(cluster: &mut Cluster) {
    let runbook = Runbook("operations/nodes.md", "Replace or remove a node");
    cluster.kill(3);
    cluster.leader().await;
    runbook.run(cluster, "cluster replace").await;
    prepare(cluster, 4, "node-4", "pki", &cluster.log("node-4.token")).await;
    edit(cluster, "node-4.yaml", "keys/node-1.json", "keys/node-3.json");
    new_volume(cluster, "data-4");
    runbook.serve(cluster, 4).await;
    eventually("the replacement votes", async || is_voter(cluster, 1, "node-4").await).await;
}

async fn lost_key_file(cluster: &mut Cluster) {
    let runbook = Runbook("security/encryption-at-rest.md", "Recovery key");
    stop(cluster, 1).await;
    edit(cluster, "node-1.yaml", "keys/node-1.json", "keys/node-1.json\n  recovery: recovery-public.pem");
    start(cluster, 1).await;
    stop(cluster, 1).await;
    std::fs::remove_file(cluster.path("keys/node-1.json")).unwrap();
    edit(cluster, "node-1.yaml", "keys/node-1.json", "keys/node-1.keys");
    runbook.run(cluster, "keys init").await;
    runbook.run(cluster, "keys recover ").await;
    start(cluster, 1).await;
    assert_names_are_readable(cluster).await;
}

/// Later steps restart the node without the old key.
async fn leaked_key_file(cluster: &Cluster) {
    let runbook = Runbook("security/encryption-at-rest.md", "Replace key-encryption keys");
    let leaked = KeyFile::open(&cluster.path("keys/node-1.keys")).unwrap().current();
    runbook.run(cluster, "keys add").await;
    runbook.run(cluster, "keys rewrap").await;
    Terminal::of(cluster).run(&runbook.line("keys remove").replace("2ba8a851c5791f9a", &leaked)).await;
    Runbook(runbook.0, "Rotate data keys").run(cluster, "keys rotate").await;
    assert!(!cluster.log("node-1/key-ring").contains(&leaked));
}

/// Node 2 is killed at once, so that it cannot return its allowance.
async fn call_and_back_up(cluster: &mut Cluster) {
    let mut client = cluster.client(2, &cluster.key("admin")).await;
    for _ in 0..CALLS {
        client.call_until_sealed("demo__echo", json!({"text": "x"})).await;
    }
    let expected = CALLS.to_string();
    eventually("the calls are charged", async || billed(cluster).await == expected).await;
    cluster.kill(2);
    cluster.leader().await;
    BACK_UP.run(cluster, "backup create").await;
    BACK_UP.run(cluster, "backup keys").await;
    Runbook(BACKUPS, "Verify backups").run(cluster, "backup verify").await;
}

async fn lost_majority(cluster: &mut Cluster) {
    cluster.kill(4);
    cluster.kill(1);
    LOST_MAJORITY.attempt(cluster, "cluster recover", "--yes-i-lost-the-majority").await.unwrap();
    start(cluster, 1).await;
    assert_recovered(cluster, "node_removed").await;
}

fn files_in(cluster: &Cluster, directory: &str) -> Vec<PathBuf> {
    cluster.path(directory).read_dir().unwrap().map(|entry| entry.unwrap().path()).collect()
}

async fn lost_segments(cluster: &mut Cluster) {
    let (inspect, import) = (Runbook(BACKUPS, "Damaged disks"), Runbook(BACKUPS, "Import segments"));
    import.fails_with(cluster, "import-segments", "DATA_DIRECTORY_IN_USE").await;
    stop(cluster, 1).await;
    let backed_up = files_in(cluster, "backups/segments");
    let name = |path: &PathBuf| path.file_name().unwrap().to_str().unwrap().to_owned();
    let is_costs = |path: &&PathBuf| {
        BlobKind::of(&Digest::parse_hex(&name(path)).unwrap())
            .is_some_and(|(kind, _)| kind == BlobKind::Costs)
    };
    let segment = backed_up.iter().find(|path| is_segment(path)).unwrap();
    let costs = backed_up.iter().find(is_costs).unwrap();
    // The backup's file has the right name, but other keys.
    std::fs::copy(segment, cluster.path("node-1/segments").join(name(segment))).unwrap();
    std::fs::remove_file(cluster.path("node-1/segments").join(name(costs))).unwrap();
    inspect.fails_with(cluster, "doctor", "only1mcp cluster import-segments").await;

    std::fs::rename(costs, cluster.path("aside")).unwrap();
    import.fails_with(cluster, "import-segments", "SEGMENT_NOT_IMPORTED").await;
    std::fs::rename(cluster.path("aside"), costs).unwrap();
    assert!(import.run(cluster, "import-segments").await.contains("imported 1."));
    inspect.run(cluster, "doctor").await;
    import.serve(cluster, 1).await;
    import.run(cluster, "audit verify").await;
    assert_recovered(cluster, "node_removed").await;
}

/// No node runs, so any connection to `outside`, the address of a sink and an upstream, would be the drill's.
async fn drill(cluster: &Cluster, outside: &TcpListener) {
    let runbook = Runbook(BACKUPS, "Rehearse a restore");
    outside.set_nonblocking(true).unwrap();
    while outside.accept().is_ok() {}
    let files = ["keys/node-1.keys", "backup.keys", "backups/key-ring", "node-1/key-ring", "node-1/identity"];
    let contents = || files.map(|file| std::fs::read(cluster.path(file)).unwrap());
    let (before, _as_if_running) = (contents(), DataDirectory::existing(cluster.path("node-1")).unwrap());
    std::fs::create_dir(cluster.path("scratch")).unwrap();
    let output = runbook.attempt(cluster, "--drill", "--scratch scratch").await.unwrap();
    assert!(output.contains("drill passed"), "{output}");
    assert!(outside.accept().is_err() && contents() == before && files_in(cluster, "scratch").is_empty());

    edit(cluster, "key-table", r#""wrapped":""#, r#""wrapped":"00"#);
    runbook.fails_with(cluster, "--drill", "KEY_TABLE_DAMAGED").await;
    edit(cluster, "key-table", r#""wrapped":"00"#, r#""wrapped":""#);
}

async fn lost_cluster(cluster: &mut Cluster) {
    RESTORE.fails_with(cluster, "only1mcp restore", "is not empty").await;
    new_volume(cluster, "node-1");
    RESTORE.run(cluster, "only1mcp restore").await;
    RESTORE.serve(cluster, 1).await;
    assert_recovered(cluster, "unattributed_restart").await;
    let mut client = cluster.client(1, &cluster.key("admin")).await;
    client.call_until_sealed("demo__echo", json!({"text": "x"})).await;
}

async fn leaked_api_key(cluster: &Cluster) {
    let (runbook, key) = (Runbook("operations/runbooks.md", "Intrusion alerts"), cluster.key("admin"));
    let [revoke, query] = ["key revoke", "audit query"]
        .map(|words| runbook.line(words).replace("KEY_ID", key.split('_').nth(1).unwrap()));
    Terminal::of(cluster).run(&revoke).await;
    assert!(cluster.try_ctl(1, &key, &["whoami"]).await.is_err());
    let events = Terminal::of(cluster).run(&query).await;
    assert!(events.contains("demo__echo"), "{events}");
}

async fn lost_administrator_key(cluster: &Cluster) {
    Runbook("operations/key-rotation.md", "Lost administrator key").run(cluster, "recover-admin").await;
    cluster.try_ctl(1, cluster.log("root.key").trim(), &["cluster", "status"]).await.unwrap();
}

/// Older versions let any cluster write into a location, so the test hides the first one's backup meanwhile.
async fn empty_cluster_in_the_same_location(cluster: &mut Cluster) {
    cluster.kill(1);
    new_volume(cluster, "node-1");
    let original: Vec<PathBuf> = [
        files_in(cluster, "backups/manifests"),
        files_in(cluster, "backups/images"),
        vec![cluster.path("key-table")],
    ]
    .concat();
    let contents: Vec<Vec<u8>> = original.iter().map(|file| std::fs::read(file).unwrap()).collect();
    original.iter().for_each(|file| std::fs::remove_file(file).unwrap());
    cluster.spawn(1);
    eventually("the node listens", async || cluster.path("node-1/control.sock").exists()).await;
    let (_, output) = cluster.run(&["init", "--config", cluster.path("node-1.yaml").to_str().unwrap()]).await;
    cluster.file["root_key"] = output.lines().next().into();
    cluster.wait_ready(1).await;
    BACK_UP.run(cluster, "backup create").await;
    cluster.kill(1);
    new_volume(cluster, "node-1");
    let put_back = |at: usize| std::fs::write(&original[at], &contents[at]).unwrap();
    put_back(2);
    RESTORE.fails_with(cluster, "only1mcp restore", "KEY_TABLE_OF_OTHER_CLUSTER").await;
    (0..2).for_each(put_back);
    RESTORE.fails_with(cluster, "only1mcp restore", "BACKUP_CLUSTER_AMBIGUOUS").await;
    // A node that only waited on the new volume leaves this behind.
    drop(DataDirectory::open(cluster.path("node-1")).unwrap());
    let name = original[0].file_stem().unwrap().to_str().unwrap();
    let output = RESTORE.attempt(cluster, "only1mcp restore", &format!("--cluster {name:.8}")).await.unwrap();
    assert!(output.contains(&format!("restored backup {name}")), "{output}");
}
