//! A running node notices what would prevent its next start, and survives SIGHUP.

use std::fs::{self, Permissions};
use std::os::unix::fs::{FileExt as _, PermissionsExt as _};

use rustix::process::{Pid, Signal, kill_process};

use super::{BASE_PORT, doctor_says, file};
use crate::cluster::{Cluster, eventually, run};

async fn blocked(cluster: &Cluster, text: &str) {
    cluster.signal(1, "HUP");
    eventually(text, async || doctor_says(cluster, text).await).await;
}

async fn unblocked(cluster: &Cluster) {
    cluster.signal(1, "HUP");
    eventually("no check fails", async || cluster.metric(1, "only1mcp_restart_blocked").await < 1.0).await;
}

#[tokio::test]
async fn extended_doctor_reports_what_would_prevent_a_start() {
    let cluster = Cluster::start_at(BASE_PORT, &["--nodes", "1"], &[]).await;
    let config = file(&cluster, "node-1.yaml");
    let (can_start, output) = run(&["doctor", "--config", &config]).await;
    assert!(can_start, "{output}");
    for (name, finding) in [
        ("node-1.yaml", "its configuration file"),
        ("keys/node-1.json", "its key file"),
        ("pki/node-1-key.pem", "`peer.tls`"),
    ] {
        fs::rename(cluster.path(name), cluster.path("away")).unwrap();
        blocked(&cluster, finding).await;
        assert!(!run(&["doctor", "--config", &config]).await.0, "{name}");
        fs::rename(cluster.path("away"), cluster.path(name)).unwrap();
        unblocked(&cluster).await;
    }
    let (text, taken) = (cluster.log("node-1.yaml"), std::net::TcpListener::bind("127.0.0.1:0").unwrap());
    let http = format!("127.0.0.1:{}", cluster.http_port(1));
    for (edited, finding) in [
        (text.replace(&http, &taken.local_addr().unwrap().to_string()), "`http.listen`"),
        (text.replace("data_dir: ", "data_dir: other-"), "its data directory"),
        (
            text.clone() + "timing: { heartbeat_ms: 11, election_ms_min: 55, election_ms_max: 99 }\n",
            "`timing`",
        ),
    ] {
        fs::write(&config, edited).unwrap();
        blocked(&cluster, finding).await;
    }
    fs::write(&config, text).unwrap();
    unblocked(&cluster).await;

    fs::set_permissions(cluster.path("keys/node-1.json"), Permissions::from_mode(0o644)).unwrap();
    eventually("found without a signal", async || doctor_says(&cluster, "its key file").await).await;
    fs::set_permissions(cluster.path("keys/node-1.json"), Permissions::from_mode(0o600)).unwrap();
    for directory in ["node-1/journal", "node-1/log/wal"] {
        let paths = fs::read_dir(cluster.path(directory)).unwrap().map(|entry| entry.unwrap().path());
        let largest = paths.max_by_key(|path| path.metadata().unwrap().len()).unwrap();
        let (byte, file) = (fs::read(&largest).unwrap()[2], fs::File::options().write(true).open(largest));
        let file = file.unwrap();
        file.write_all_at(&[byte ^ 4], 2).unwrap();
        blocked(&cluster, "its Raft log or journal").await;
        file.write_all_at(&[byte], 2).unwrap();
        unblocked(&cluster).await;
    }
}

#[tokio::test]
async fn extended_damaged_startup_files_are_rewritten() {
    let mut cluster = Cluster::start_at(BASE_PORT + 100, &["--nodes", "1"], &[]).await;
    cluster.kill(1);
    cluster.restart(1).await;
    for name in ["key-ring", "signing-key", "format", "log/format", "journal/format"] {
        fs::write(cluster.path(&format!("node-1/{name}")), "damage").unwrap();
    }
    blocked(&cluster, "has rewritten it").await;
    fs::remove_file(cluster.path("node-1/identity")).unwrap();
    assert_eq!(cluster.end(1).await, Some(0));
    let (can_start, output) = run(&["doctor", "--config", &file(&cluster, "node-1.yaml")]).await;
    assert!(can_start, "{output}");
    cluster.restart(1).await;
    cluster.kill(1);
    fs::remove_dir_all(cluster.path("node-1/log/wal")).unwrap();
    let (can_start, output) = run(&["doctor", "--config", &file(&cluster, "node-1.yaml")]).await;
    assert!(!can_start && output.contains("Raft log"), "{output}");
}

#[tokio::test]
async fn extended_hangup_reloads_the_log_filter_and_reports_the_rest() {
    let cluster = Cluster::start_at(BASE_PORT + 200, &["--nodes", "1"], &[]).await;
    let mut config: serde_json::Value = serde_norway::from_str(&cluster.log("node-1.yaml")).unwrap();
    config["log"] = serde_json::json!({ "filter": "warn" });
    config["shutdown_ms"] = 4_321.into();
    for (text, code) in [(config.to_string(), "RESTART_NEEDED"), ("{".to_owned(), "RELOAD_FAILED")] {
        fs::write(cluster.path("node-1.yaml"), text).unwrap();
        cluster.signal(1, "HUP");
        eventually(code, async || cluster.log("node-1.log").contains(code)).await;
    }
    assert!(!cluster.log("node-1.log").contains("RELOADED"), "the new filter hides that line");
    assert!(doctor_says(&cluster, "need a restart: shutdown_ms\n").await);
    let status = fs::read_to_string(format!("/proc/{}/status", cluster.pid(1))).unwrap();
    let dev = status.lines().find_map(|line| line.strip_prefix("PPid:")?.trim().parse().ok()).unwrap();
    kill_process(Pid::from_raw(dev).unwrap(), Signal::HUP).unwrap();
    eventually("dev survives", async || cluster.log("dev.log").contains("nothing to reload")).await;
    cluster.wait_ready(1).await;
}
