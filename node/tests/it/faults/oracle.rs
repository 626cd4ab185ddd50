//! P1, P3, P6, P8: after any fault, all nodes must have the same chain with every receipt once, every acknowledged
//! write, and a ledger that counts exactly the calls in the chain.

use std::collections::{BTreeMap, BTreeSet};

use crate::audit::Export;
use crate::cluster::eventually;
use crate::faults::load::{Reply, receipts};
use crate::faults::world::{BUDGET, TENANT, World};
use crate::ledger::Account;

/// Asserts that all nodes agree with each other and with the replies. Call it when all faults and callers have ended.
pub async fn assert_consistent(world: &World, replies: &[Reply]) {
    let receipts = receipts(replies);
    assert!(!receipts.is_empty());
    // Completions are recorded after their answers.
    let (mut posted, mut all) = (0, Vec::new());
    eventually("the ledger counts just the calls in the chain", async || {
        posted = settled(world).await;
        all = exports(world).await;
        // INVARIANT: P1 (nothing is spent twice or forgotten, whoever died meanwhile)
        all.iter().all(|export| charged(export) == posted)
    })
    .await;
    all.iter().for_each(|export| export.assert_holds(&receipts));
    // INVARIANT: P6, P8
    let written = world.written.borrow().clone();
    for number in 1..=world.size() {
        let listed = world.ctl(number, &["principal", "list", "--tenant", TENANT]).await.to_string();
        let recorded = successes(&all[number - 1]);
        for name in &written {
            assert!(listed.contains(&format!("\"{name}\"")), "node {number} lost the acknowledged {name}");
            assert_eq!(recorded.get(name.as_str()), Some(&1), "node {number}'s chain and {name}");
        }
    }
    eprintln!("{} receipts, {} writes and {posted} calls agree", receipts.len(), written.len());
}

/// The number of successful events of each resource, by its id. Counted once for all, because chains may be long.
fn successes(export: &Export) -> BTreeMap<&str, usize> {
    let mut found = BTreeMap::new();
    for event in export.events.iter().map(|line| &line["event"]) {
        if let (Some(id), "success") =
            (event["resource"]["id"].as_str(), event["outcome"].as_str().unwrap_or(""))
        {
            *found.entry(id).or_default() += 1;
        }
    }
    found
}

/// Waits until no call is under way, and returns the amount posted to the budget that counts every call.
async fn settled(world: &World) -> usize {
    let mut posted = BTreeSet::new();
    eventually("every node reports the same amount, and no call is under way", async || {
        posted.clear();
        let mut open = 0;
        for number in 1..=world.size() {
            let shown = world.try_ctl(number, &["budget", "show", BUDGET, "--tenant", TENANT]).await;
            let Ok(shown) = shown else { return false };
            posted.insert(Account::of(&shown).posted);
            open += world.metric(number, "only1mcp_requests_in_flight").await.unwrap_or(1);
        }
        posted.len() == 1 && open == 0
    })
    .await;
    posted.into_iter().next().unwrap()
}

/// The number of the tenant's calls that the chain charges.
fn charged(export: &Export) -> usize {
    let of_tenant = |line: &&serde_json::Value| line["event"]["tenant"] == TENANT;
    let ends =
        export.events.iter().filter(of_tenant).filter(|line| line["event"]["action"] == "call.complete");
    ends.count() + export.unattributed(BUDGET)
}

/// The verified chain of every node. Asserts that they are the same chain.
pub async fn exports(world: &World) -> Vec<Export> {
    let mut exports: Vec<Export> = Vec::new();
    for number in 1..=world.size() {
        world.wait_ready(number).await;
        let path = world.path(&format!("export-{number}.jsonl"));
        let file = path.to_str().unwrap();
        world.ctl(number, &["audit", "export", "--all-tenants", "--file", file]).await;
        world.run(&["audit", "verify", "--file", file]).await;
        let online = world.ctl(number, &["audit", "verify"]).await;
        assert_eq!((&online["valid"], &online["node"]), (&true.into(), &number.into()), "{online}");
        let text = std::fs::read_to_string(&path).unwrap();
        let lines: Vec<&str> = text.lines().collect();
        // Between the header and the node's signature.
        let events = &lines[1..lines.len() - 1];
        let events = events.iter().map(|line| serde_json::from_str(line).unwrap()).collect();
        exports.push(Export { events });
    }
    for export in &exports {
        let common = export.events.len().min(exports[0].events.len());
        assert!(export.events[..common] == exports[0].events[..common], "the chains differ");
    }
    exports
}
