//! Changes of voters, learners, leaders and election times in a cluster of real processes.

use crate::audit::assert_same_chain;
use crate::cluster::{Cluster, eventually, run};
use crate::joining::{is_voter, members, prepare, token};
use crate::load::Load;

/// Joins node `number` and waits until it votes.
async fn join(cluster: &mut Cluster, number: usize) {
    let fresh = token(cluster).await;
    let name = format!("node-{number}");
    prepare(cluster, number, &name, "pki", &fresh).await;
    cluster.spawn(number);
    cluster.wait_ready(number).await;
    eventually(&format!("{name} votes"), async || is_voter(cluster, 1, &name).await).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_dead_node_is_replaced_and_lost_log_prevents_start() {
    let mut cluster = Cluster::start(110).await;
    let refused = cluster.try_ctl(1, &cluster.root_key(), &["cluster", "replace", "3"]).await;
    assert!(refused.unwrap_err().contains("answers"), "a running node was replaced");
    cluster.kill(3);
    let replaced = cluster.ctl(1, &["cluster", "replace", "3"]).await;
    prepare(&cluster, 4, "node-4", "pki", replaced["token"].as_str().unwrap()).await;
    cluster.spawn(4);
    cluster.wait_ready(4).await;
    eventually("node 4 votes", async || is_voter(&cluster, 1, "node-4").await).await;
    let known = members(&cluster, 2).await;
    assert!(known.contains(&("node-3".to_owned(), "removed".to_owned())), "{known:?}");
    let status = cluster.ctl(2, &["cluster", "status"]).await;
    let ids: Vec<u64> =
        status["members"].as_array().unwrap().iter().map(|member| member["id"].as_u64().unwrap()).collect();
    assert_eq!(ids, [1, 2, 3, 4], "an id was used again");

    // Without its log the node cannot know its votes and acknowledgements, so it must not start.
    assert_eq!(cluster.end(4).await, Some(0));
    std::fs::remove_dir_all(cluster.path("data-4/log")).unwrap();
    cluster.spawn(4);
    assert_eq!(cluster.exit_code(4).await, Some(1));
    let log = cluster.log("node-4.log");
    assert!(log.contains("the Raft log of node 4 is lost"), "{log}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_cluster_grows_and_shrinks_under_load() {
    let mut cluster = Cluster::start(111).await;
    let load = Load::start(&cluster, &[1, 2], 2).await;
    load.more(20).await;
    for number in [4, 5] {
        join(&mut cluster, number).await;
        load.more(20).await;
    }
    let config = cluster.path("node-3.yaml");
    let (left, output) = run(&["leave", "--config", config.to_str().unwrap()]).await;
    assert!(left, "{output}");
    cluster.wait_ended(3).await;
    load.more(20).await;
    cluster.kill(4);
    cluster.ctl(1, &["cluster", "remove", "4", "--lose-journal"]).await;
    load.more(20).await;
    let answers = load.end().await;
    assert_eq!(answers.refused, Vec::<String>::new());
    assert_same_chain(&cluster, &[1, 2, 5], &answers.receipts).await;
}

/// A learner reads at each consistency like the others, and the leader moves to the preferred zone.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_members_read_consistently_and_leader_follows_its_preference() {
    let mut cluster = Cluster::start(112).await;
    let fresh = token(&cluster).await;
    prepare(&cluster, 4, "node-4", "pki", &fresh).await;
    let config = cluster.path("node-4.yaml");
    let text = std::fs::read_to_string(&config).unwrap();
    std::fs::write(&config, text.replace("token_file:", "voter: false, token_file:")).unwrap();
    cluster.spawn(4);
    cluster.wait_ready(4).await;

    let leader = cluster.leader().await;
    let follower = if leader == 2 { 3 } else { 2 };
    for (number, asked) in [leader, follower, 4].into_iter().enumerate() {
        for (other, level) in ["linearizable", "lease", "local"].into_iter().enumerate() {
            let written = (2_500 + 10 * number + other).to_string();
            cluster.ctl(1, &["cluster", "settings", "set", "--staleness-ms-max", &written, "--wait"]).await;
            let read = ["cluster", "settings", "show", "--consistency", level];
            let shown = cluster.ctl(asked, &read).await;
            assert_eq!(shown["staleness_ms_max"].to_string(), written, "{level} on node {asked}");
        }
    }
    assert!(!is_voter(&cluster, 1, "node-4").await, "a learner became a voter");

    let wanted = if leader == 2 { ("zone-c", 3) } else { ("zone-b", 2) };
    cluster.ctl(1, &["cluster", "settings", "set", "--leader-zone", wanted.0]).await;
    eventually("the leader is in the preferred zone", async || cluster.leader().await == wanted.1).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_restart_updates_the_zone_unless_it_is_too_long() {
    let mut cluster = Cluster::start(126).await;
    let zone =
        async |cluster: &Cluster| cluster.ctl(1, &["cluster", "status"]).await["members"][2]["zone"].clone();
    let rejections = |cluster: &Cluster| cluster.log("node-3.log").matches("NODE_UPDATE_REJECTED").count();
    let config = cluster.path("node-3.yaml");
    let check = async || run(&["serve", "--check", "--config", config.to_str().unwrap()]).await;
    let (longest, too_long) = ("z".repeat(128), "z".repeat(129));

    cluster.restart_with_edit(3, "zone-c", &too_long).await;
    eventually("the rejection is logged", async || rejections(&cluster) > 0).await;
    assert_eq!(zone(&cluster).await, "zone-c");
    let (passed, report) = check().await;
    assert!(!passed && report.contains("would reject") && report.contains("zone"), "{report}");

    cluster.restart_with_edit(3, &too_long, &longest).await;
    eventually("the cluster has the new zone", async || zone(&cluster).await == longest).await;
    assert_eq!(rejections(&cluster), 1, "the rejected update was retried");
    let (_, report) = check().await;
    assert!(report.contains("membership") && !report.contains("would reject"), "{report}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_last_voter_continues_after_its_leader_is_removed() {
    let cluster = Cluster::start(105).await;
    cluster.ctl(1, &["cluster", "transfer", "2"]).await;
    for removed in ["3", "2"] {
        cluster.ctl(1, &["cluster", "remove", removed, "--lose-journal"]).await;
    }
    cluster.ctl(1, &["principal", "create", "later", "--tenant", "acme"]).await;
    let status = cluster.ctl_text("cluster status").await;
    assert!(status.contains("leader node 1,"), "{status}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_no_removal_takes_the_quorum_away() {
    let mut cluster = Cluster::start(62).await;
    cluster.ctl(1, &["cluster", "transfer", "node-1"]).await;
    cluster.kill(3);
    for line in ["cluster remove node-2 --lose-journal", "cluster replace node-2 --although-it-answers"] {
        let refused =
            cluster.try_ctl(1, &cluster.root_key(), &Vec::from_iter(line.split(' '))).await.unwrap_err();
        assert!(
            refused.contains("MEMBERSHIP_REFUSED") && refused.contains("majority without node-3"),
            "{refused}"
        );
    }
    let (left, output) = run(&["leave", "--config", cluster.path("node-2.yaml").to_str().unwrap()]).await;
    assert!(!left && output.contains("(node-2) would stop the cluster"), "{output}");
    let removed = cluster.ctl_text("cluster remove node-3 --lose-journal").await;
    assert!(removed.contains("(node-3) is removed"), "{removed}");
    cluster.ctl(2, &["principal", "create", "later", "--tenant", "acme"]).await;

    // Whichever is refused, before or after it has drained, keeps serving.
    let leave = async |number: usize| {
        run(&["leave", "--config", cluster.path(&format!("node-{number}.yaml")).to_str().unwrap()]).await
    };
    let outputs: [_; 2] = tokio::join!(leave(1), leave(2)).into();
    for (number, (_, output)) in (1..).zip(&outputs).filter(|(_, (left, _))| !left) {
        assert!(output.contains("MEMBERSHIP_REFUSED") || output.contains("restarts"), "{output}");
        cluster.wait_ready(number).await;
    }
    assert!(outputs.iter().any(|(left, _)| !left), "{outputs:?}");
}

/// The nodes restart one after the other with the new times. Only a restarting node refuses calls.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_election_times_change_while_the_cluster_runs() {
    let mut cluster = Cluster::start(113).await;
    cluster.restart_with_long_drain().await;
    let load = Load::start(&cluster, &[1, 2, 3], 1).await;
    load.more(20).await;
    let times = ["--heartbeat-ms", "120", "--election-ms-min", "600", "--election-ms-max", "1200"];
    cluster.ctl(1, &[&["cluster", "settings", "set"][..], &times].concat()).await;
    let timed = async || {
        let status = cluster.try_ctl(1, &cluster.root_key(), &["cluster", "status"]).await;
        status.is_ok_and(|status| {
            let members = status["members"].as_array().unwrap();
            members.iter().all(|member| member["timed"] == true)
        })
    };
    eventually("all run with the new times", timed).await;
    for number in 1..=3 {
        cluster.wait_ready(number).await;
    }
    let answers = load.end().await;
    // A restarting node answers 503.
    let waits = ["draining", "session_closed", ": 503 "];
    let wait = |refusal: &String| waits.iter().any(|wait| refusal.contains(wait));
    assert!(answers.refused.iter().all(wait), "{:?}", answers.refused.iter().find(|refusal| !wait(refusal)));
    // A restart closes the node's sessions, so open new ones.
    let load = Load::start(&cluster, &[1, 2, 3], 1).await;
    load.more(20).await;
    let again = load.end().await;
    assert_eq!(again.refused, Vec::<String>::new());
    assert_same_chain(&cluster, &[1, 2, 3], &[answers.receipts, again.receipts].concat()).await;
    let lease = cluster.ctl(2, &["cluster", "settings", "show", "--consistency", "lease"]).await;
    assert_eq!(lease["election_ms_max"], 1_200);
    // Each leader handed over before its restart.
    for number in 1..=3 {
        let log = cluster.log(&format!("node-{number}.log"));
        assert!(!log.contains("not handed over"), "node {number}: {log}");
    }

    // A node configured with other times does not start.
    cluster.kill(3);
    let config = cluster.path("node-3.yaml");
    let text = std::fs::read_to_string(&config).unwrap();
    let other = "timing: { heartbeat_ms: 100, election_ms_min: 500, election_ms_max: 1000 }\n";
    std::fs::write(&config, format!("{text}{other}")).unwrap();
    cluster.spawn(3);
    assert_eq!(cluster.exit_code(3).await, Some(1));
    let log = cluster.log("node-3.log");
    assert!(log.contains("with different timing break each other's leases"), "{log}");
    std::fs::write(&config, text).unwrap();
    cluster.restart(3).await;
}
