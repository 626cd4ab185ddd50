//! A tenant's quotas other than calls and money: input size, storage, bandwidth, and the memory and processors of child
//! processes. Also the tags of its cost records.

use serde_json::{Value, json};

use crate::cluster::{BINARY, Cluster, eventually};

const TENANT: [&str; 2] = ["--tenant", "acme"];

async fn update(cluster: &Cluster, args: &[&str]) {
    cluster.ctl(1, &[&["tenant", "update", "acme"][..], args, &["--wait"]].concat()).await;
}

async fn shown(cluster: &Cluster) -> Value {
    cluster.ctl(2, &["tenant", "show", "acme"]).await
}

/// Echoes the text. Returns the answer's text, or the code of the refusal.
async fn echo(cluster: &Cluster, node: usize, text: &str) -> Result<String, String> {
    let mut client = cluster.client(node, &cluster.key("developer")).await;
    let exchange = client.call("demo__echo", json!({"text": text})).await;
    match exchange.refusal() {
        Some(code) => Err(code.to_owned()),
        None => Ok(exchange.text().unwrap_or_else(|| panic!("{}", exchange.answer)).to_owned()),
    }
}

pub async fn tenant_quotas_limit_input_storage_and_processes(cluster: &Cluster) {
    let root = cluster.root_key();
    assert_eq!(shown(cluster).await["not_enforced"], json!([]));

    // Input: ten tokens allow forty bytes of arguments.
    update(cluster, &["--quota", "max_context_size=10"]).await;
    let fits = "x".repeat(40 - r#"{"text":""}"#.len());
    for node in 1..=3 {
        assert_eq!(echo(cluster, node, &fits).await.as_deref(), Ok(fits.as_str()));
        assert_eq!(echo(cluster, node, &format!("{fits}y")).await, Err("context_exceeded".to_owned()));
    }
    update(cluster, &["--quota", "max_context_size=unlimited"]).await;

    // Storage: existing records stay, and can be deleted.
    let stored = shown(cluster).await["storage_bytes"].as_u64().unwrap();
    assert!(stored > 0);
    let create = |id: &'static str| [&["principal", "create", id][..], &TENANT].concat();
    cluster.ctl(1, &create("before")).await;
    assert!(shown(cluster).await["storage_bytes"].as_u64().unwrap() > stored);
    update(cluster, &["--quota", "storage_mib=0"]).await;
    let refused = cluster.try_ctl(3, &root, &create("after")).await.unwrap_err();
    assert!(refused.contains("QUOTA_EXCEEDED"), "{refused}");
    cluster.ctl(2, &[&["principal", "delete", "before"][..], &TENANT].concat()).await;
    assert_eq!(shown(cluster).await["storage_bytes"].as_u64(), Some(stored));
    update(cluster, &["--quota", "storage_mib=unlimited"]).await;

    // Bandwidth: a node's share is a third of a megabit per second, so the answer is delayed, but complete.
    update(cluster, &["--quota", "bandwidth_mbps=1"]).await;
    let long = "z".repeat(30_000);
    for node in 1..=2 {
        assert_eq!(echo(cluster, node, &long).await.as_deref(), Ok(long.as_str()));
    }
    update(cluster, &["--quota", "bandwidth_mbps=unlimited"]).await;

    // Child processes.
    update(cluster, &["--quota", "memory_mib=256", "--quota", "cpu_millicores=500"]).await;
    let limits_file = cluster.path("limits");
    let script = format!(
        "grep -E 'Max data size' /proc/self/limits >{0}; grep Cpus_allowed_list /proc/self/status >>{0}; \
         echo Nice $(nice) >>{0}; exec {BINARY} demo --stdio",
        limits_file.display()
    );
    let add = ["upstream", "add", "--tenant", "acme", "child", "--command", "/bin/sh"];
    std::fs::write(&limits_file, "").unwrap();
    let sandbox =
        ["--allow-read", BINARY, "--allow-read", "/proc", "--allow-write", limits_file.to_str().unwrap()];
    cluster.ctl(1, &[&add[..], &sandbox, &["--arg", "-c", "--arg", &script, "--wait"]].concat()).await;
    let mut client = cluster.client(2, &cluster.key("developer")).await;
    let exchange = client.call("child__echo", json!({"text": "bounded"})).await;
    assert_eq!(exchange.text(), Some("bounded"), "{}", exchange.answer);
    let limits = std::fs::read_to_string(&limits_file).unwrap();
    let bytes = (256_u64 << 20).to_string();
    assert!(limits.lines().any(|line| line.matches(&bytes).count() == 2), "soft and hard limit: {limits}");
    let cpus = limits.lines().find_map(|line| line.strip_prefix("Cpus_allowed_list:")).unwrap().trim();
    assert!(cpus.parse::<usize>().is_ok(), "more than one CPU: {cpus}");
    let own = format!("Nice {}", rustix::process::getpriority_process(None).unwrap());
    assert!(limits.lines().any(|line| line == own), "other tests can starve the process: {limits}");
}

pub async fn cost_records_carry_the_allowed_tags(cluster: &Cluster) {
    let price = ["price", "set", "echo", "--tools", "demo__echo", "--line", "call=0.02"];
    cluster.ctl(1, &[&price[..], &TENANT].concat()).await;
    let metering = ["price", "metering", "set", "echo", "--tools", "demo__echo", "--model", "demo/echo"];
    let usage = ["--usage", "call", "--bound", "call=1", "--tag", "kind=test", "--tag", "env=metered"];
    cluster.ctl(1, &[&metering[..], &usage, &TENANT].concat()).await;
    let attributes = ["--attribute", "team=search", "--attribute", "floor=3"];
    cluster.ctl(1, &[&["principal", "update", "developer"][..], &attributes, &TENANT].concat()).await;
    let tags = ["--cost-tag", "env=prod", "--cost-tag", "region=eu"];
    let sources = ["--tag-from-attribute", "team", "--tag-from-call", "ticket"];
    update(cluster, &[&tags[..], &sources].concat()).await;
    let mut client = cluster.client(2, &cluster.key("developer")).await;
    for ticket in ["T-1", "T-2"] {
        let tags_meta = json!({"only1mcp/tags": {"ticket": ticket, "team": "mine", "other": "x"}});
        let params = json!({"name": "demo__echo", "arguments": {"text": "x"}, "_meta": tags_meta});
        let exchange = client.request("tools/call", params).await;
        assert!(exchange.receipt().is_some(), "{}", exchange.answer);
    }
    let report = async |node: usize, by: &str| {
        let by_tag = cluster.ctl(node, &[&["cost", "report", "--by", by][..], &TENANT].concat()).await;
        let groups = by_tag["groups"].as_array().unwrap().iter();
        groups.map(|group| format!("{} {}", group["name"].as_str().unwrap(), group["records"])).collect()
    };
    let two = |names: [&str; 2]| names.map(|name| format!("{name} 1")).to_vec();
    eventually("both calls are in the report", async || {
        let by_tag: Vec<String> = report(3, "tag:ticket").await;
        by_tag == two(["T-1", "T-2"])
    })
    .await;
    for (key, expected) in [("team", "search 2"), ("env", "metered 2"), ("region", "eu 2"), ("other", " 2")] {
        assert_eq!(report(1, &format!("tag:{key}")).await, [expected], "{key}");
    }
    let exported = cluster.ctl(1, &[&["cost", "export"][..], &TENANT].concat()).await;
    let first: Value = serde_json::from_str(exported.as_str().unwrap().lines().next().unwrap()).unwrap();
    let tags = json!({"env": "metered", "kind": "test", "region": "eu", "team": "search", "ticket": "T-1"});
    assert_eq!((&first["tags"], &first["request_type"]), (&tags, &json!("tool")), "{first}");
    assert_eq!(first["storage_usd"], "0");
    // The audit trail records who read the reports.
    let query = ["audit", "query", "--kind", "DataAccess"];
    eventually("the reports are on record", async || {
        let events = cluster.ctl(2, &[&query[..], &TENANT].concat()).await;
        events.to_string().contains("cost.report")
    })
    .await;
}
