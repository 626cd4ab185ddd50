//! Text that a caller chooses: resource URIs, unknown tools and the client's name.

use serde_json::json;

use super::site::Site;
use crate::cluster::eventually;
use crate::mcp::Client;

const MARKER: &str = "yusuf";
const ITEM: &str = "demo__file:///yusufUri";
const RECORDS: &str = r"
principals: [{id: p2}]
grants: [{principal: p2, role: developer}]
denies:
  - {id: secrets, subject: {principal: p2}, tools: 'demo__file:///secret/*', description: yusufDeny}
  - {id: guesses, subject: everyone, tools: 'demo__*Guess*'}
budgets: [{id: each, measure: calls, period: month, amount: 1000, per: tool}]
access_offers: [{id: files, tools: ['demo__*'], for_max: 1h}]
sinks: [{id: chat, type: slack, secret: RECEIVER}]
incidents: [{id: leak, principal: p2, title: yusufTitle, description: yusufStory, aware_at: 2025-01-03, sinks: [chat]}]
alerts:
  - {id: reads, sinks: [chat], filter: {item: 'demo__file:///*Uri'}, group_by: [item], threshold: 2}
  - {id: probes, sinks: [chat], watch: refused_tools, threshold: 2}
";

pub async fn erasure_reaches_texts_of_calls(site: &Site) {
    site.apply(RECORDS).await.unwrap();
    assert!(!site.apply(RECORDS).await.unwrap().to_string().contains("leak"), "the incident is unchanged");
    site.ctl("compliance incident close leak --resolution yusufEnd").await;
    site.ctl("price set all --tools demo__file:///* --line call=0.25 --wait").await;
    site.ctl("price set mail --tools demo__*@* --line call=0.25 --wait").await;
    site.ctl("subject hold p2 --reason yusufCase").await;
    site.ctl("subject release p2").await;
    make_calls(site).await;
    for text in [&format!("2 x resources/read in acme {ITEM}"), "yusufOne, yusufTwo", "Incident: yusufTitle"]
    {
        eventually(text, async || site.received.lock().contains(text)).await;
    }
    site.ctl("delete deny secrets").await;

    let (before, pack) = (site.search(MARKER, "p2").await, texts_of_pack(site, "before").await);
    for text in ["Uri", "Refused", "One", "Guess", "Asked", "Client", "Version", "Case", "Title", "End"] {
        let sql = cfg!(feature = "sql").then_some("sql|SELECT * FROM audit_log");
        for output in ["audit query --limit 10000", "subject.json", "chain.jsonl"].into_iter().chain(sql) {
            assert!(before.contains(&format!("{output}: {MARKER}{text}")), "{output}, {text}: {before:#?}");
        }
        assert!(pack.contains(&format!("{MARKER}{text}")), "{text}: {pack}");
    }
    assert!(site.ctl("get incident").await.to_string().contains("yusufStory"));
    assert!(before.contains("approval list: yusufAsked"), "{before:#?}");
    assert!(before.contains("get matter: yusufUri"), "{before:#?}");
    let costs = site.ctl("cost export --period this-month").await.to_string();
    assert!(costs.contains("demo__file:///*") && costs.contains("demo__*@*"), "{costs}");
    for (item, kind) in [(ITEM, "AccessGranted"), (ITEM, "DataAccess"), ("yusufOne", "AccessDenied")] {
        assert_eq!(count(site, &format!("--item {item} --kind {kind}")).await, 2, "{item} {kind}");
    }

    site.ctl("subject erase p2 --wait").await;
    let after = site.search(MARKER, "p2").await;
    assert!(after.is_empty(), "{after:#?}");
    assert_eq!(count(site, "--principal p2 --item demo__* --kind AccessDenied").await, 2);
    assert!(!texts_of_pack(site, "after").await.contains(MARKER));
}

async fn count(site: &Site, filter: &str) -> usize {
    site.ctl(&format!("audit query {filter}")).await.as_array().unwrap().len()
}

async fn make_calls(site: &Site) {
    let key = site.key_of("p2").await;
    let info = json!({"name": format!("{:.<600}", "yusufClient"), "version": "yusufVersion"});
    let params = json!({"protocolVersion": "2025-06-18", "capabilities": {}, "clientInfo": info});
    Client::new(&site.cluster.mcp_url(1), &key).request("initialize", params).await;
    let mut client = site.cluster.client(1, &key).await;
    for path in ["yusufUri", "yusufUri", &format!("{:-<2000}", "secret/yusufRefused")] {
        client.request("resources/read", json!({"uri": format!("demo+file:///{path}")})).await;
    }
    client.call("demo__yusufMail@example.com", json!({})).await;
    for (refused, tool) in (2..).zip(["yusufOne", "yusufOne", "yusufTwo"]) {
        assert_eq!(client.call(tool, json!({})).await.refusal(), Some("upstream_unknown"));
        // Otherwise the refusals could be combined.
        eventually("the refusal is recorded", async || {
            count(site, "--principal p2 --kind AccessDenied").await == refused
        })
        .await;
    }
    assert_eq!(client.call("demo__yusufGuess Demir", json!({})).await.refusal(), Some("explicit_deny"));
    eventually("the guess is recorded", async || count(site, "--item demo__yusufGuess*").await == 1).await;
    let asked =
        site.try_as(&key, "approval ask --tool demo__file:///yusufAsked --reason work").await.unwrap();
    site.ctl(&format!("approval approve {}", asked["id"].as_str().unwrap())).await;
}

/// Somebody who guesses an erased person's URI must not land in that person's alert instance.
pub async fn pseudonyms_end_with_their_generation(site: &Site) {
    site.cluster.ctl(1, &["erasure", "renew"]).await;
    let mut client = site.cluster.client(1, &site.cluster.key("developer")).await;
    eventually("the URI gets a new instance", async || {
        client.request("resources/read", json!({"uri": "demo+file:///yusufUri"})).await;
        site.ctl("get matter").await.to_string().contains("yusufUri")
    })
    .await;
}

async fn texts_of_pack(site: &Site, name: &str) -> String {
    let directory = site.file(name);
    site.ctl(&format!(
        "compliance export --framework soc2 --period last-month..this-month --dir {directory}"
    ))
    .await;
    let paths = std::fs::read_dir(directory).unwrap().map(|entry| entry.unwrap().path());
    paths.filter_map(|path| std::fs::read_to_string(path).ok()).collect()
}
