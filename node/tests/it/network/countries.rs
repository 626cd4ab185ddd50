//! Events have the country of their address, under the rules for personal data.

use super::ABROAD;
use super::addresses::person;
use super::client::Session;
use crate::cluster::{Cluster, eventually};

/// Node 3 has the country database.
pub async fn trail_has_the_country_until_erasure(cluster: &Cluster) {
    let (key, url) = (person(cluster, "kim", ABROAD).await, cluster.mcp_url(3));
    assert_eq!(Session::open(ABROAD, &url, &key).await.call(ABROAD, &url, &[]).await, "allowed");
    let query = ["audit", "query", "--tenant", "acme", "--where", "geo_location=KP"];
    let has_call = async || cluster.ctl(1, &query).await.to_string().contains("tools/call");
    eventually("the call has its country", async || has_call().await).await;

    let ctl = async |line: &str| {
        cluster.ctl(1, &line.split(' ').chain(["--tenant", "acme"]).collect::<Vec<_>>()).await
    };
    ctl("role set trail --permission AuditView").await;
    let reader = person(cluster, "rex", "127.0.0.1").await;
    ctl("grant create --principal rex --role trail --wait").await;
    assert!(cluster.try_ctl(1, &reader, &query).await.unwrap_err().contains("AuditExport"));
    let shown =
        cluster.try_ctl(1, &reader, &["audit", "query", "--principal", "kim"]).await.unwrap().to_string();
    assert!(shown.contains("withheld") && !shown.contains("\"KP\""), "{shown}");

    ctl("subject erase kim --wait").await;
    assert!(!has_call().await);
}
