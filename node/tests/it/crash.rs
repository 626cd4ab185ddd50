//! P3, P6: `kill -9` under load loses no answered call, records none twice, and leaves the same chain on all nodes.

use crate::audit::assert_same_chain;
use crate::cluster::Cluster;
use crate::load::Load;

/// Kills one node while clients of the others go on, starts it again, and compares all chains.
async fn one_dies(cluster: &mut Cluster, victim: usize) {
    let survivors: Vec<usize> = (1..=3).filter(|number| *number != victim).collect();
    let load = Load::start(cluster, &survivors, 4).await;
    let doomed = Load::start(cluster, &[victim], 2).await;
    load.more(40).await;
    doomed.more(5).await;
    cluster.kill(victim);
    // INVARIANT: P4 (a failover delays, it does not refuse).
    load.more(60).await;
    cluster.restart(victim).await;
    load.more(20).await;
    let answers = load.end().await;
    assert_eq!(answers.refused, Vec::<String>::new(), "a failover delays, it does not refuse");
    let mut receipts = answers.receipts;
    receipts.extend(doomed.end().await.receipts);
    assert_same_chain(cluster, &[1, 2, 3], &receipts).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_leader_death_loses_or_doubles_no_call() {
    let mut cluster = Cluster::start(2).await;
    let leader = cluster.leader().await;
    one_dies(&mut cluster, leader).await;
    let next = cluster.leader().await;
    // The next leader may die as well.
    one_dies(&mut cluster, next).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_follower_death_loses_or_doubles_no_call() {
    let mut cluster = Cluster::start(3).await;
    let follower = cluster.leader().await % 3 + 1;
    one_dies(&mut cluster, follower).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_death_of_all_nodes_loses_or_doubles_no_call() {
    let mut cluster = Cluster::start(4).await;
    let load = Load::start(&cluster, &[1, 2, 3], 3).await;
    load.more(60).await;
    for number in 1..=3 {
        cluster.kill(number);
    }
    let mut receipts = load.end().await.receipts;
    cluster.restart_demo().await;
    for number in 1..=3 {
        cluster.spawn(number);
    }
    for number in 1..=3 {
        cluster.wait_ready(number).await;
    }
    let load = Load::start(&cluster, &[1, 2, 3], 1).await;
    load.more(10).await;
    receipts.extend(load.end().await.receipts);
    assert_same_chain(&cluster, &[1, 2, 3], &receipts).await;
}
