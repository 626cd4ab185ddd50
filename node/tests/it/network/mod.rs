//! True client addresses behind real proxies, and network rules on running nodes. Each party has a loopback address of
//! its own, which only Linux offers without setup.

mod addresses;
mod client;
mod countries;
mod proxies;
mod rules;

use only1mcp_test_support::country_database;
use serde_json::{Value, json};

use crate::cluster::Cluster;
use proxies::{HTTP_PROXIES, Proxies, TCP_PROXIES};

/// The only address from which the person `ann` may call.
const OFFICE: &str = "127.0.0.9";
const STRANGER: &str = "127.0.0.8";
/// An address that the test's database places in a blocked country.
const ABROAD: &str = "127.0.0.7";

/// Restarts a node with more settings in the sections `http` and `admin`.
async fn reconfigure(cluster: &mut Cluster, number: usize, settings: &[(&str, &str, Value)]) {
    let path = cluster.path(&format!("node-{number}.yaml"));
    let mut config: Value = serde_norway::from_slice(&std::fs::read(&path).unwrap()).unwrap();
    for (section, name, value) in settings {
        config[*section][*name] = value.clone();
    }
    std::fs::write(path, config.to_string()).unwrap();
    cluster.kill(number);
    cluster.restart(number).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_clients_are_known_and_limited_behind_haproxy_and_nginx() {
    let mut cluster = Cluster::start_at(17_600, &[], &[]).await;
    let database = country_database::bytes(&[(format!("{ABROAD}/32").as_str(), "country", "KP")]);
    std::fs::write(cluster.path("countries.mmdb"), database).unwrap();
    let trusted = json!({"x_forwarded_for": [HTTP_PROXIES], "proxy_protocol": [TCP_PROXIES]});
    let settings = [
        ("http", "trusted_proxies", trusted.clone()),
        ("admin", "trusted_proxies", trusted),
        ("http", "country_database", json!("countries.mmdb")),
    ];
    reconfigure(&mut cluster, 3, &settings).await;
    let proxies = Proxies::start(&cluster, 3).await;
    addresses::conditions_and_the_trail_see_the_client(&cluster, &proxies).await;
    addresses::admin_port_sees_the_client(&cluster, &proxies).await;
    countries::trail_has_the_country_until_erasure(&cluster).await;
    rules::specification_has_its_effects(&cluster, &proxies).await;
    rules::flood_leaves_one_event(&cluster).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_dedicated_cluster_sees_the_client() {
    let one = ["--nodes", "1"];
    let (front, mut own) =
        tokio::join!(Cluster::start_at(17_700, &one, &[]), Cluster::start_at(17_800, &one, &[]));
    own.keep_demo();
    reconfigure(&mut own, 1, &[("http", "trusted_proxies", json!({"x_forwarded_for": ["127.0.0.1"]}))]).await;
    front.ctl(1, &["tenant", "update", "acme", "--dedicated-cluster", &own.http_url(1), "--wait"]).await;
    let key = addresses::person(&own, "ann", OFFICE).await;
    let url = format!("{}/t/acme/mcp", front.http_url(1));
    let session = client::Session::open(OFFICE, &url, &key).await;
    addresses::assert_only_the_office_may_call(&session, &url).await;
}
