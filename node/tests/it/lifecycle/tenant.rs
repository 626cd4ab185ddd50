//! Text in every kind of record of a tenant, and the tenant's purge.

use only1mcp_files::editor::Control;
use only1mcp_files::{groups, kind_named};
use serde_json::json;

use super::site::Site;
use crate::cluster::eventually;
use crate::console::browser::Browser;

const MARKER: &str = "okonedo";
const RECORDS: &str = include_str!("records.yaml");
/// Only operators have the first three, and a link holds nothing but ids.
const UNMARKED: [&str; 4] = ["exchange_rates", "network_rules", "retention_policies", "links"];

fn line_of(group: &str) -> Option<&'static str> {
    RECORDS.lines().find(|line| line.starts_with(&format!("{group}:")))
}

pub async fn mark_records(site: &Site) {
    for group in groups().into_iter().filter(|group| !UNMARKED.contains(group)) {
        assert!(line_of(group).is_some(), "add {group} to records.yaml");
    }
    site.apply(&RECORDS.replace("MARK", MARKER)).await.unwrap();
    site.ctl("price set echo --tools demo__echo --line call=0.25 --wait").await;
    let mut client = site.cluster.client(1, &site.cluster.key("developer")).await;
    client.call_until_sealed("demo__echo", json!({"text": MARKER})).await;
    let is_charged = async || site.ctl("cost export --period this-month").await.to_string().contains(MARKER);
    eventually("the call is charged", is_charged).await;
}

/// Tries the marker in each field that the file leaves out. A refusal is a case too, because it may quote the value.
pub async fn mark_other_fields(site: &Site) {
    for kind in groups().into_iter().map(|group| kind_named(group).unwrap()) {
        let Some(line) = line_of(&kind.group).and_then(|line| line.strip_suffix("}]")) else { continue };
        let is_new = |name: &str| !name.ends_with("tenant") && !line.contains(&format!("{name}:"));
        for field in kind.fields().iter().filter(|field| is_new(&field.name)) {
            let value = match field.control {
                Control::Scalar(_) => "MARK",
                Control::List { .. } => "[MARK]",
                Control::Map(_) => "{MARK: MARK}",
                Control::Group(_) | Control::OneOf { .. } => continue,
            };
            let _ = site.apply(&format!("{line}, {}: {value}}}]", field.name).replace("MARK", MARKER)).await;
        }
    }
}

pub async fn purge_leaves_no_marker(site: &Site) {
    let (cluster, root) = (&site.cluster, site.cluster.root_key());
    let purge = async || cluster.try_ctl(1, &root, &["tenant", "purge", "acme", "--yes", "--wait"]).await;
    cluster.ctl_text("tenant create other --name Untouched").await;
    cluster.ctl_text("tenant close acme --wait").await;
    site.ctl("subject erase viewer").await;
    assert!(purge().await.unwrap_err().contains("open incident"));
    site.ctl(&format!("compliance incident close leak --resolution {MARKER}")).await;

    let mut browser = Browser::with_key(cluster, &root).await;
    for (typed, status) in [("other", 422), ("acme", 303)] {
        let form = format!("confirmation={typed}");
        assert_eq!(browser.post("/console/system/tenants/acme/purge", &form, &[]).await.status, status);
    }
    let is_done = async || cluster.ctl(1, &["tenant", "show", "acme"]).await["purge"] == "done";
    eventually("the purge is done", is_done).await;
    assert_eq!(purge().await.unwrap()["purge"], "done");

    let found = site.search(MARKER, "developer").await;
    assert!(found.is_empty(), "{found:#?}");
    assert_eq!(site.ctl("cost report --period this-month").await["total"]["records"], 0);
    assert!(cluster.ctl(1, &["audit", "query", "--tenant", "other"]).await.to_string().contains("Untouched"));
    node_has_the_rewritten_segments(site, 1).await;
}

pub async fn node_has_the_rewritten_segments(site: &Site, number: usize) {
    let query = ["audit", "query", "--tenant", "system", "--where", "action=audit.drop_payloads"];
    let drops = site.cluster.ctl(number, &query).await;
    assert_ne!(drops, json!([]));
    let has_file = |address: &str| site.cluster.path(&format!("node-{number}/segments/{address}")).exists();
    for drop in drops.as_array().unwrap() {
        let details = drop["event"]["details"].as_array().unwrap();
        let [old, new] = ["segment_before", "segment"]
            .map(|name| details.iter().find(|pair| pair[0] == name).unwrap()[1].as_str().unwrap());
        eventually("the segment is replaced", async || has_file(new) && !has_file(old)).await;
    }
    site.cluster.ctl(number, &["audit", "verify"]).await;
}
