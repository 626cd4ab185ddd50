//! Nodes shut down, leave and join by one-time token. Nodes without a valid token or certificate cannot join.

use std::sync::Arc;
use std::time::Duration;

use futures_util::future::BoxFuture;
use only1mcp_consensus::{Connector, PeerIo, PeerTarget, ask_to_join};
use only1mcp_node::tls::{CertificateStore, ExpectedPeer, NodeConnector, TlsFiles};
use only1mcp_proto::peer::{JoinRequest, NodeAddresses};
use serde_json::Value;
use tokio::time::Instant;

use crate::audit::assert_same_chain;
use crate::cluster::{Cluster, eventually, run};
use crate::load::Load;
use crate::runbooks::{Runbook, Terminal};

/// The name and role of each member, as node `asked` lists them.
pub async fn members(cluster: &Cluster, asked: usize) -> Vec<(String, String)> {
    let status = cluster.ctl(asked, &["cluster", "status"]).await;
    let text = |member: &Value, field: &str| member[field].as_str().unwrap().to_owned();
    let members = status["members"].as_array().unwrap().iter();
    members.map(|member| (text(member, "name"), text(member, "role"))).collect()
}

pub async fn is_voter(cluster: &Cluster, asked: usize, name: &str) -> bool {
    members(cluster, asked).await.contains(&(name.to_owned(), "voter".to_owned()))
}

/// Writes the files that node `number` needs to join as `name`: a certificate from the authority in `pki`, the token
/// and the configuration.
pub async fn prepare(cluster: &Cluster, number: usize, name: &str, pki: &str, token: &str) {
    let out = cluster.path(&format!("certificates-{number}"));
    std::fs::create_dir_all(&out).unwrap();
    let (dir, to) = (cluster.path(pki), out.to_str().unwrap().to_owned());
    let dir = dir.to_str().unwrap();
    let (made, output) = run(&["pki", "node", name, "--ip", "127.0.0.1", "--dir", dir, "--out", &to]).await;
    assert!(made, "{output}");
    std::fs::write(cluster.path(&format!("join-{number}.token")), token).unwrap();
    let port = |offset: usize| cluster.http_port(number) + offset;
    let tls = format!("{{ cert: {to}/{name}.pem, key: {to}/{name}-key.pem, ca: {dir}/ca.pem }}");
    let config = format!(
        "name: {name}\ndata_dir: data-{number}\n\
         peer: {{ listen: '127.0.0.1:{}', tls: {tls} }}\n\
         admin: {{ listen: '127.0.0.1:{}', tls: {tls} }}\n\
         http: {{ listen: '127.0.0.1:{}' }}\n\
         keys: {{ file: keys/node-1.json }}\n\
         join: {{ peers: ['127.0.0.1:{}', '127.0.0.1:{}'], token_file: join-{number}.token }}\n",
        port(1),
        port(2),
        port(0),
        cluster.http_port(1) + 1,
        cluster.http_port(2) + 1,
    );
    std::fs::write(cluster.path(&format!("node-{number}.yaml")), config).unwrap();
}

pub async fn token(cluster: &Cluster) -> String {
    cluster.ctl(2, &["cluster", "join-token"]).await["token"].as_str().unwrap().to_owned()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_leader_hands_over_when_it_shuts_down() {
    let mut cluster = Cluster::start(19).await;
    let leader = cluster.leader().await;
    let others: Vec<usize> = (1..=3).filter(|number| *number != leader).collect();
    let load = Load::start(&cluster, &others, 3).await;
    load.more(20).await;
    cluster.signal(leader, "TERM");
    cluster.wait_ended(leader).await;
    load.more(40).await;
    let log = cluster.log(&format!("node-{leader}.log"));
    assert!(log.contains("shutting down") && !log.contains("not handed over"), "{log}");
    // `dev` logs how its child processes ended.
    let ended = format!("node {leader} exited (exit status: 0)");
    eventually("dev logs that the node ended successfully", async || cluster.log("dev.log").contains(&ended))
        .await;
    assert_ne!(cluster.leader().await, leader);
    cluster.restart(leader).await;
    let answers = load.end().await;
    assert_eq!(answers.refused, Vec::<String>::new());
    assert_same_chain(&cluster, &[1, 2, 3], &answers.receipts).await;
    // A node under load finishes its calls and refuses new ones while it shuts down.
    let load = Load::start(&cluster, &[leader], 3).await;
    load.more(20).await;
    assert_eq!(cluster.end(leader).await, Some(0));
    let answers = load.end().await;
    let clear = |refusal: &String| refusal.contains("draining") || refusal.contains("session_closed");
    assert!(answers.refused.iter().all(clear), "{:?}", answers.refused);
    assert_same_chain(&cluster, &others, &answers.receipts).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_join_token_works_once_and_removed_nodes_stay_out() {
    let mut cluster = Cluster::start(20).await;
    let first = token(&cluster).await;
    prepare(&cluster, 4, "node-4", "pki", &first).await;
    cluster.spawn(4);
    cluster.wait_ready(4).await;
    eventually("node 4 votes", async || is_voter(&cluster, 1, "node-4").await).await;
    let load = Load::start(&cluster, &[1, 4], 2).await;
    load.more(20).await;
    let answers = load.end().await;
    assert_eq!(answers.refused, Vec::<String>::new());
    assert_same_chain(&cluster, &[1, 2, 3, 4], &answers.receipts).await;

    // A used token, and one that never existed.
    let last = if first.ends_with('A') { 'B' } else { 'A' };
    for bad in [first.clone(), format!("{}{last}", &first[..first.len() - 1])] {
        prepare_again(&cluster, 5, "node-5", &bad).await;
        assert_refused(&mut cluster, 5, "unknown or used").await;
    }

    let runbook = Runbook("operations/nodes.md", "Replace or remove a node");
    Terminal::of(&cluster).run(&runbook.line("only1mcp leave").replace("node.yaml", "node-3.yaml")).await;
    cluster.wait_ended(3).await;
    assert!(!is_voter(&cluster, 1, "node-3").await);
    let held = |ring: &str| std::fs::read_to_string(cluster.path(ring)).unwrap().contains("\"generation\": ");
    assert_eq!(
        ["node-3/key-ring", "data-4/key-ring"].map(held),
        [false, true],
        "only a member holds the generation's key"
    );
    let wraps = std::fs::read_to_string(cluster.path("keys/node-3.json")).unwrap();
    assert!(!wraps.contains("\"own-"), "the key that wrapped it is still in the key file");
    for number in [1, 2, 4] {
        cluster.wait_ready(number).await;
    }
    let load = Load::start(&cluster, &[1, 2, 4], 1).await;
    load.more(20).await;
    let again = load.end().await;
    assert_eq!(again.refused, Vec::<String>::new());
    let receipts = [answers.receipts, again.receipts].concat();
    assert_same_chain(&cluster, &[1, 2, 4], &receipts).await;

    // The removed node's name is barred, even with a new token.
    let fresh = token(&cluster).await;
    prepare_again(&cluster, 5, "node-3", &fresh).await;
    assert_refused(&mut cluster, 5, "barred").await;
    assert!(!is_voter(&cluster, 1, "node-3").await);

    // A node that was removed while it was stopped deletes its keys, too, but only when two members confirm the
    // removal.
    cluster.kill(4);
    Terminal::of(&cluster).run(&runbook.line("cluster remove").replace(" N ", " 4 ")).await;
    eventually("node 2 knows of the removal", async || !is_voter(&cluster, 2, "node-4").await).await;
    cluster.kill(1);
    cluster.spawn(4);
    let refused = "it was removed";
    eventually("node 2 refuses node 4", async || cluster.log("node-2.log").contains(refused)).await;
    tokio::time::sleep(std::time::Duration::from_secs(6)).await;
    let removed = "this node was removed from its cluster";
    assert!(!cluster.log("node-4.log").contains(removed));
    let ring = std::fs::read_to_string(cluster.path("data-4/key-ring")).unwrap();
    assert!(ring.contains("\"generation\": "), "{ring}");
    cluster.restart(1).await;
    eventually("node 4 ends", async || cluster.log("node-4.log").contains(removed)).await;
    let ring = std::fs::read_to_string(cluster.path("data-4/key-ring")).unwrap();
    assert!(!ring.contains("\"generation\": "), "{ring}");
}

/// Like [`prepare`], after removing the files of an earlier attempt.
async fn prepare_again(cluster: &Cluster, number: usize, name: &str, token: &str) {
    let _ = std::fs::remove_dir_all(cluster.path(&format!("certificates-{number}")));
    let _ = std::fs::remove_dir_all(cluster.path(&format!("data-{number}")));
    let _ = std::fs::remove_file(cluster.path(&format!("node-{number}.log")));
    prepare(cluster, number, name, "pki", token).await;
}

async fn assert_refused(cluster: &mut Cluster, number: usize, why: &str) {
    cluster.spawn(number);
    assert_eq!(cluster.exit_code(number).await, Some(1), "a refused node ends");
    let log = cluster.log(&format!("node-{number}.log"));
    assert!(log.contains("refuses this node") && log.contains(why), "{log}");
}

/// A connector that uses the certificate of a node.
struct AsNode(NodeConnector);

impl Connector for AsNode {
    fn connect(&self, target: PeerTarget) -> BoxFuture<'static, std::io::Result<Box<dyn PeerIo>>> {
        let connector = self.0.clone();
        Box::pin(async move {
            let stream = connector.connect(&target.address, &ExpectedPeer::AnyNode).await;
            Ok(Box::new(stream.map_err(std::io::Error::other)?) as Box<dyn PeerIo>)
        })
    }
}

/// The cluster accepted the node, but the answer was lost. The token is used, and the node does not know its id.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_interrupted_join_is_completed_by_a_retry() {
    let mut cluster = Cluster::start(24).await;
    let used = token(&cluster).await;
    prepare(&cluster, 4, "node-4", "pki", &used).await;
    let file = |name: &str| cluster.path("certificates-4").join(name);
    let cert_store = CertificateStore::load(TlsFiles {
        certificate: file("node-4.pem"),
        key: file("node-4-key.pem"),
        ca: Some(cluster.path("pki/ca.pem")),
    });
    let connector = Arc::new(AsNode(NodeConnector::new(cert_store.unwrap(), 5_000)));
    let peer_port = |number: usize| format!("127.0.0.1:{}", cluster.http_port(number) + 1);
    let request = JoinRequest {
        token: used,
        name: "node-4".to_owned(),
        addresses: Some(NodeAddresses { peer: peer_port(4), ..NodeAddresses::default() }),
        feature_level_max: only1mcp_domain::limits::FEATURE_LEVEL_MAX,
        ..JoinRequest::default()
    };
    let deadline = Instant::now() + Duration::from_secs(30);
    let taken_in = ask_to_join(connector, peer_port(1), request, deadline).await.unwrap();
    cluster.spawn(4);
    cluster.wait_ready(4).await;
    eventually("node 4 votes", async || is_voter(&cluster, 1, "node-4").await).await;
    let status = cluster.ctl(1, &["cluster", "status"]).await;
    let known = status["members"].as_array().unwrap();
    assert_eq!(known.len(), 4, "the node must be listed once: {known:?}");
    assert!(known.iter().any(|member| member["id"] == taken_in.node), "the id must be the same: {known:?}");

    // Later the name is refused as taken.
    prepare_again(&cluster, 5, "node-4", &token(&cluster).await).await;
    assert_refused(&mut cluster, 5, "exists already").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_node_with_a_foreign_certificate_cannot_join() {
    let mut cluster = Cluster::start(21).await;
    let foreign = cluster.path("foreign");
    let (made, output) = run(&["pki", "ca", "--dir", foreign.to_str().unwrap()]).await;
    assert!(made, "{output}");
    let good = token(&cluster).await;
    prepare(&cluster, 4, "node-4", "foreign", &good).await;
    cluster.spawn(4);
    eventually("it has tried both members", async || {
        cluster.log("node-4.log").matches("not admitted yet").count() >= 2
    })
    .await;
    assert_eq!(cluster.get(4, "/health/ready", None).await.status, 503);
    assert_eq!(cluster.get(4, "/mcp", None).await.status, 503, "it must not serve");
    assert_eq!(members(&cluster, 1).await.len(), 3);
    assert_eq!(cluster.end(4).await, Some(0), "it ends on SIGTERM before it is a member");
    // The token is still valid.
    prepare_again(&cluster, 4, "node-4", &good).await;
    cluster.restart(4).await;
    eventually("node 4 votes", async || is_voter(&cluster, 1, "node-4").await).await;
}

pub async fn a_lost_administrator_key_is_replaced_on_the_host(cluster: &Cluster) {
    let old = cluster.root_key();
    let (done, output) =
        run(&["recover-admin", "--config", cluster.path("node-2.yaml").to_str().unwrap()]).await;
    assert!(done, "{output}");
    let new = output.lines().find(|line| line.starts_with("o1_")).expect("a key").to_owned();
    for number in 1..=3 {
        eventually("the old key is refused", async || {
            cluster
                .try_ctl(number, &old, &["whoami"])
                .await
                .is_err_and(|output| output.contains("KEY_REVOKED"))
        })
        .await;
        let who = cluster.try_ctl(number, &new, &["whoami"]).await.unwrap();
        assert_eq!((&who["tenant"], &who["principal"]), (&"system".into(), &"root".into()), "{who}");
    }
    // By its action: each attempt with the old key may have left a later event.
    let asked = ["audit", "query", "--where", "action=principal.recover_admin"];
    let events = cluster.try_ctl(1, &new, &asked).await.unwrap();
    assert!(events.to_string().contains("local_socket"), "the audit trail names the local socket: {events}");
}
