//! Nodes with one list of peers form one cluster, once, and heal it without a person where that is safe. INVARIANT: P6

mod site;
mod stalled_disk;

use std::os::unix::fs::PermissionsExt as _;

use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::time::{Duration, Instant, sleep};

use crate::cluster::{BINARY, eventually, run};
use crate::runbooks::{BACK_UP, LOST_MAJORITY, RESTORE, Runbook};
use site::Site;

async fn formed(mut site: Site) -> (Site, [u64; 3]) {
    (1..=3).for_each(|node| site.start(node));
    let ids = site.whole().await;
    (site, ids)
}

async fn lose_disk(site: &mut Site, node: usize) {
    site.kill(node);
    site.empty_disk(node).await;
}

/// Has `member` readmit the other two nodes, which show their former `ids`.
async fn readmit(site: &Site, member: usize, ids: [u64; 3]) {
    let field = Runbook("operations/nodes.md", "Lost disk").cluster_field("readmit");
    let mut removed = Vec::new();
    for (node, id) in (1..).zip(ids).filter(|(node, _)| *node != member) {
        site.waits(node, &format!("add {id} to a member's cluster.{field}")).await;
        removed.push(id);
    }
    site.configure(member, "127.0.0.1", &format!("{field}: {removed:?}"));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_cluster_forms_heals_and_never_begins_anew() {
    let mut site = Site::new(14_400, false).await;
    let (checked, report) = run(&["serve", "--check", "--config", &site.file("node-1.yaml")]).await;
    assert!(checked && report.contains("among 3 peers"), "{report}");
    site.start(1);
    site.start(2);
    site.waits(1, &site.peer(3)).await;
    assert!(!site.path("root.key").exists(), "a majority of empty nodes must not form a cluster");
    site.start(3);
    assert_eq!(site.whole().await[0], 1);
    let key = site.read("root.key");
    assert_eq!(site.path("root.key").metadata().unwrap().permissions().mode() & 0o777, 0o600);
    assert!(!site.read("node-1.log").contains(key.trim()));
    site.ctl(2, &["tenant", "create", "acme"]).await.unwrap();
    site.ctl(2, &["principal", "create", "ann", "--tenant", "acme", "--display-name", "Ann Example"])
        .await
        .unwrap();

    // The founder was interrupted after it had stored the key.
    site.kill(1);
    let directory = only1mcp_storage::DataDirectory::open(site.path("disk-1/data")).unwrap();
    let mut identity: serde_json::Value =
        serde_json::from_slice(&directory.identity().unwrap().unwrap()).unwrap();
    identity["took_part"] = false.into();
    directory.write_identity(identity.to_string().as_bytes()).unwrap();
    drop(directory);
    site.start(1);
    site.whole().await;
    site.ctl(1, &["tenant", "show", "acme"]).await.unwrap();

    // The one that formed the cluster is the one that would form another.
    lose_disk(&mut site, 1).await;
    site.start(1);
    let ids = site.whole().await;
    assert_eq!(ids[0], 4);
    let ann = site.ctl(1, &["principal", "show", "ann", "--tenant", "acme"]).await.unwrap();
    assert!(ann.to_string().contains("Ann Example"), "the successor lacks the keys to persons' data: {ann}");
    let export = site.file("export.jsonl");
    site.ctl(1, &["audit", "export", "--all-tenants", "--file", &export]).await.unwrap();
    let (valid, output) = run(&["audit", "verify", "--file", &export]).await;
    assert!(valid, "{output}");
    let lost = ["audit", "query", "--all-tenants", "--where", "action=node.remove"];
    let lost = site.ctl(1, &lost).await.unwrap().to_string();
    assert!(["node-1", "last_sequence", "successor"].iter().all(|part| lost.contains(part)), "{lost}");

    // Two disks of three: neither beside the last member, nor without it.
    lose_disk(&mut site, 1).await;
    lose_disk(&mut site, 2).await;
    site.start(1);
    site.start(2);
    site.waits(1, "cluster recover").await;
    site.kill(3);
    site.start(1);
    site.waits(1, &site.peer(3)).await;
    let recover = LOST_MAJORITY.line("cluster recover").replace("node-1", "node-3");
    site.terminal().attempt(&recover, &LOST_MAJORITY.line("--yes")).await.unwrap();
    site.start(3);
    readmit(&site, 3, ids).await;
    assert_eq!(site.whole().await[2], ids[2]);
    site.ctl(2, &["tenant", "show", "acme"]).await.unwrap();

    // No disk is mounted.
    for node in 1..=3 {
        lose_disk(&mut site, node).await;
    }
    (1..=3).for_each(|node| site.start(node));
    site.waits(1, "the first administrator's key").await;
    assert!(site.read("node-1.log").contains("has the key of an earlier cluster"));
    assert_eq!(site.read("root.key"), key);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn another_secret_or_list_forms_nothing() {
    let mut site = Site::new(14_450, false).await;
    let (config, file) = (site.read("node-3.yaml"), site.path("node-3.yaml"));
    std::fs::write(site.path("other.secret"), run(&["pki", "secret"]).await.1).unwrap();
    std::fs::write(&file, config.replace("join.secret", "other.secret")).unwrap();
    (1..=3).for_each(|node| site.start(node));
    site.waits(1, "certificate").await;
    std::fs::write(&file, config.replace(&format!("\"{}\", ", site.peer(2)), "")).unwrap();
    site.start(3);
    site.waits(1, "the same list of peers").await;
    assert!(!site.path("root.key").exists());

    let many = |count| (0..count).map(|port| format!("'h:{port}', ")).collect::<String>();
    for (from, to, problem) in [
        ("peers: [", format!("peers: [{}", many(13)), None),
        ("peers: [", format!("peers: [{}", many(14)), Some("at most 16")),
        ("peers: [", "peers: ['h:1', 'h:1', ".to_owned(), Some("twice")),
        ("peers: [", "peers: ['https://h:1', ".to_owned(), Some("HOST:PORT")),
        ("advertise: 'localhost", "advertise: 'other".to_owned(), Some("lacks this node's address")),
        ("certificate_dir: pki-3,", "hosts: [],".to_owned(), Some("certificate_dir")),
    ] {
        site.kill(3);
        std::fs::write(&file, config.replace(from, &to)).unwrap();
        let (checked, report) = run(&["serve", "--check", "--config", file.to_str().unwrap()]).await;
        assert!(problem.map_or(checked, |problem| !checked && report.contains(problem)), "{to}: {report}");
    }
}

/// A package's upgrade replaces the file, and leaves the node running.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_node_whose_program_was_replaced_restarts_with_new_times() {
    let mut site = Site::new(14_800, false).await;
    let alone = site.read("node-1.yaml").replace(&format!(", {:?}, {:?}", site.peer(2), site.peer(3)), "");
    std::fs::write(site.path("node-1.yaml"), alone).unwrap();
    let installed = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap();
    site.program = format!("{}/only1mcp", installed.path().display());
    std::fs::hard_link(BINARY, &site.program).unwrap();
    site.start(1);
    eventually("it serves", async || site.ctl(1, &["whoami"]).await.is_ok()).await;
    drop(installed);
    let starts = || site.read("node-1.log").matches("serving").count();
    let before = starts();
    // The restart may come before the answer.
    let _ = site.ctl(1, &["cluster", "settings", "set", "--preset", "regions"]).await;
    eventually("it serves again", async || starts() > before && site.ctl(1, &["whoami"]).await.is_ok()).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs root: cargo xtask test --faults"]
async fn faults_peers_are_found_under_new_addresses() {
    let site = Site::new(14_500, true).await;
    let place = |site: &Site, net: usize| {
        let ip = |node| format!("127.22.{}.{node}", if node == 1 { 0 } else { net });
        (1..=3).for_each(|node| site.configure(node, &ip(node), ""));
        let hosts: String = (1..=3).map(|node| format!("{} node-{node}.test\n", ip(node))).collect();
        std::fs::write(site.path("hosts"), hosts).unwrap();
    };
    place(&site, 0);
    let (mut site, before) = formed(site).await;
    place(&site, 1);
    site.start(2);
    lose_disk(&mut site, 3).await;
    site.start(3);
    assert_eq!(site.whole().await, [1, before[1], 4]);
}

/// Also measures the time to heal.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "long: cargo xtask soak --faults"]
async fn faults_soak_one_cluster_whatever_starts_when() {
    let mut healed = Vec::new();
    for round in 0..10_usize {
        let mut site = Site::new(14_550, false).await;
        // Starting a node kills it first, so kills fall into every step of forming and joining.
        for step in 0..12 {
            site.start(1 + (round + step * (1 + round % 2)) % 3);
            sleep(Duration::from_millis(((round * 131 + step * 197) % 900) as u64)).await;
        }
        let before = site.whole().await;
        let lost = 1 + round % 3;
        lose_disk(&mut site, lost).await;
        let began = Instant::now();
        site.start(lost);
        let after = site.whole().await;
        healed.push(began.elapsed());
        assert!((0..3).all(|at| (before[at] == after[at]) != (at + 1 == lost)), "{before:?} {after:?}");
    }
    healed.sort();
    eprintln!(
        "from the start on an empty disk to three voters: median {:?}, most {:?}",
        healed[5], healed[9]
    );
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_former_names_need_readmission_after_a_restore() {
    let (mut site, ids) = formed(Site::new(14_850, false).await).await;
    let create = ["principal", "create", "ann", "--tenant", "system", "--display-name", "Annabel", "--wait"];
    site.ctl(1, &create).await.unwrap();
    for words in ["keys init", "echo", "recovery-init", "backup create", "backup keys"] {
        site.terminal().run(&BACK_UP.line(words)).await;
    }
    for node in 1..=3 {
        lose_disk(&mut site, node).await;
    }
    site.terminal().run(&RESTORE.line("only1mcp restore")).await;
    (1..=3).for_each(|node| site.start(node));
    readmit(&site, 1, ids).await;
    site.whole().await;
    let show = ["principal", "show", "ann", "--tenant", "system"];
    eventually("a readmitted node reads names", async || {
        site.ctl(3, &show).await.is_ok_and(|ann| ann["display_name"] == "Annabel")
    })
    .await;
}

/// A load balancer reuses connections that have been idle for longer than the default of ten seconds.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_idle_connection_stays_open_as_configured() {
    let mut site = Site::new(14_750, false).await;
    let alone = site.read("node-1.yaml").replace(&format!(", {:?}, {:?}", site.peer(2), site.peer(3)), "");
    let config = alone.replace("http: { ", "http: { idle_timeout_ms: 600000, ");
    std::fs::write(site.path("node-1.yaml"), config).unwrap();
    site.start(1);
    eventually("it serves", async || site.ctl(1, &["whoami"]).await.is_ok()).await;
    let mut connection = tokio::net::TcpStream::connect("127.0.0.1:14760").await.unwrap();
    sleep(Duration::from_secs(12)).await;
    connection
        .write_all(b"GET /health/live HTTP/1.1\r\nHost: 127.0.0.1\r\nConnection: close\r\n\r\n")
        .await
        .unwrap();
    let mut response = String::new();
    connection.read_to_string(&mut response).await.unwrap();
    assert!(response.starts_with("HTTP/1.1 200"), "{response}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_cluster_recovers_after_all_peer_addresses_have_changed() {
    let (mut site, ids) = formed(Site::new(13_850, false).await).await;
    for node in 1..=3 {
        site.kill(node);
        let name = format!("node-{node}.yaml");
        let moved = [13_861, 13_871, 13_881]
            .iter()
            .fold(site.read(&name), |text, port| text.replace(&port.to_string(), &(port + 4).to_string()));
        std::fs::write(site.path(&name), moved).unwrap();
    }
    site.start(1);
    let unreachable = format!("cannot reach node-2 at {}", site.peer(2));
    eventually("it names the old address", async || site.read("node-1.log").contains(&unreachable)).await;
    site.start(2);
    eventually("two nodes serve", async || site.ctl(2, &["tenant", "list"]).await.is_ok()).await;
    site.start(3);
    assert_eq!(site.whole().await, ids);
}
