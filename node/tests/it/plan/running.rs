//! Planned clusters do behind HAProxy what their plans say.

use std::collections::BTreeSet;

use serde_json::{Value, json};
use tokio::time::Instant;

use super::site::{HAPROXY_TLS, Site};
use super::{Planned, SPECIFICATION};
use crate::cluster::eventually;
use crate::mcp::Client;
use crate::runbooks::Runbook;

/// Two active voters, one on standby, and a learner in another region.
const TOPOLOGY: &str = "
high_availability:
  topology:
    regions:
      - {name: x, primary: true, availability_zones: [a: {nodes: 1}, b: {nodes: 1}, c: {nodes: 1, role: standby}]}
      - {name: y, availability_zones: [a: {nodes: 1}]}
";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_haproxy_keeps_sessions_and_passes_over_a_killed_node() {
    let rest = &SPECIFICATION[SPECIFICATION.find("  load_balancing").unwrap()..];
    let rest = rest.replace("interval: 10s", "interval: 5s").replace("timeout: 5s", "timeout: 4s");
    let mut site = Site::start(&(TOPOLOGY.to_owned() + &rest), 13_400).await;
    assert!(site.is_healthy(site.base + HAPROXY_TLS).await.unwrap());
    let archive = format!("ctl apply --tenant system --dry-run -f {}", site.plan.path("archive.yaml"));
    assert!(site.run(&archive).await.unwrap().contains("archive"));

    let (mut clients, mut homes) = (Vec::new(), BTreeSet::new());
    for _ in 0..4 {
        let mut client = site.client().await;
        homes.insert(site.answering(&mut client).await.join(" "));
        clients.push(client);
    }
    assert_eq!(Vec::from_iter(homes), ["x-a-0", "x-b-0"], "each session stays on one active node");
    site.kill(&["x-b-0".to_owned()]).await;
    for client in &mut clients {
        assert_eq!(site.answering(client).await, ["x-a-0"]);
    }
    let log = site.plan.read("haproxy.log");
    assert!(!log.contains("config :"), "HAProxy warns of its configuration: {log}");
}

async fn is_answered(client: &mut Client) -> bool {
    let exchange = client.try_call("demo__echo", json!({ "text": "hi" })).await;
    exchange.is_ok_and(|exchange| exchange.receipt().is_some())
}

async fn time_until_answered(client: &mut Client, what: &str, since: Instant) {
    eventually(what, async || is_answered(client).await).await;
    println!("{what}: answers after {:.1?}", since.elapsed());
}

fn nodes_in(site: &Site, scope: &str, name: &str) -> Vec<String> {
    site.plan.names("nodes", |node| node[scope] == name).into_iter().map(str::to_owned).collect()
}

fn empty_disk(site: &Site, node: &str) {
    std::fs::remove_dir_all(site.plan.path(&format!("{node}/data"))).unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "seven nodes, for minutes"]
async fn faults_soak_each_loss_of_the_specification_goes_as_planned() {
    // The same zones and voters. Each zone has a node fewer, so that two cores can carry them.
    let smaller = SPECIFICATION.replace("nodes: 2", "nodes: 1").replace("nodes: 3", "nodes: 2");
    let mut site = Site::start(&smaller, 13_000).await;
    assert_eq!(site.plan.voters(), Planned::new(SPECIFICATION, &[]).unwrap().voters());
    let (voters, mut client) = (site.plan.voters(), site.client().await);
    site.run("ctl tenant create before --wait").await.unwrap();
    for loss in site.plan.report["losses"].as_array().unwrap().clone() {
        let (scope, name) = (loss["scope"].as_str().unwrap(), loss["name"].as_str().unwrap());
        let lost = nodes_in(&site, scope, name);
        assert_eq!(loss["nodes_left"], site.names.len() - lost.len());
        site.kill(&lost).await;
        if loss["outcome"] == "goes_on" {
            time_until_answered(&mut client, &format!("without {name}"), Instant::now()).await;
            lost.iter().for_each(|node| empty_disk(&site, node));
        } else {
            eventually("health checks drop the nodes that are left", async || {
                site.nodes_with("status", |status| status.starts_with("DOWN")).await == site.names
            })
            .await;
            assert_eq!(loss["nodes_left"], site.nodes_with("check_code", |code| code == "503").await.len());
            assert!(!is_answered(&mut client).await);
        }
        let began = Instant::now();
        lost.iter().for_each(|node| site.serve(node));
        site.wait_for_haproxy().await;
        site.wait_for_members(&voters).await;
        time_until_answered(&mut client, &format!("{name} is back, and in HAProxy"), began).await;
    }
    go_on_without_the_primary_region(&mut site).await;
}

async fn go_on_without_the_primary_region(site: &mut Site) {
    let (lost, left) = (nodes_in(site, "region", "us-east-1"), nodes_in(site, "region", "eu-west-1"));
    let survivor = &left[0];
    site.kill(&lost).await;
    site.stop(&left).await;
    let (began, file) = (Instant::now(), format!("{survivor}/node.yaml"));
    let runbook = Runbook("operations/cluster-planning.md", "Losing the primary region");
    let recover = runbook.line("cluster recover").replace("only1mcp ", "");
    let recover = recover.replace("/etc/only1mcp/node.yaml", &site.plan.path(&file));
    let said = site.run(&format!("{recover} --yes-i-lost-the-majority --output json")).await.unwrap();
    let recovered = serde_json::Deserializer::from_str(&said).into_iter::<Value>().next().unwrap().unwrap();
    let [voter, readmit] = ["voter", "readmit"].map(|word| runbook.cluster_field(word));
    let readmit = format!("{voter}\n  {readmit}: {}", recovered["removed"]);
    site.plan.write(&file, &site.plan.read(&file).replace("voter: false", &readmit));
    site.serve(survivor);
    let mut client = site.client().await;
    time_until_answered(&mut client, "from `cluster recover`, through HAProxy", began).await;
    site.run("ctl tenant show before").await.unwrap();

    // HAProxy prefers its own region, and there active nodes.
    for (zone, preferred) in
        [("eu-west-1b", "eu-"), ("us-east-1c", "us-east-1c"), ("us-east-1a", "us-east-1a")]
    {
        for node in nodes_in(site, "zone", zone) {
            empty_disk(site, &node);
            site.serve(&node);
            eventually("HAProxy takes it back", async || {
                site.nodes_with("status", |status| status.starts_with("UP")).await.contains(&node)
            })
            .await;
        }
        let answering = site.answering(&mut client).await;
        assert!(
            !answering.is_empty() && answering.iter().all(|node| node.starts_with(preferred)),
            "{answering:?}"
        );
    }
}
