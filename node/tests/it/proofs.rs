//! P3 for a verifier that trusts no node. Receipts can be proved, checkpoints stay consistent over restarts and a new
//! signing key, and a witness signs them. The Rust and the Python verifier must accept and refuse the same files.

use std::io::{BufRead as _, BufReader};
use std::process::{Child, Command, Stdio};

use serde_json::{Value, json};

use crate::audit::Export;
use crate::cluster::{BINARY, Cluster, eventually, run};
use crate::peers::peer;

/// The output of the Python verifier for these arguments.
fn python(args: &[&str]) -> String {
    let script = concat!(env!("CARGO_MANIFEST_DIR"), "/../raft/proofs/verify/verify.py");
    let output = Command::new(peer("mcp-python")).arg(script).args(args).output().unwrap();
    String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned()
}

/// Runs `audit verify`, which must succeed. Returns its output.
async fn verify(args: &[&str]) -> String {
    let (valid, output) = run(&[&["audit", "verify"], args].concat()).await;
    assert!(valid, "{args:?}: {output}");
    output
}

/// A witness process, which is killed when dropped.
struct Witness(Child);

impl Drop for Witness {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

impl Witness {
    /// Starts a witness. Returns it with its address and its key.
    fn start(cluster: &Cluster, keys: &str) -> (Self, String, String) {
        let mut child = Command::new(BINARY)
            .args(["witness", "--until-stdin-closes", "--name", "witness.test/w", "--listen", "127.0.0.1:0"])
            .args(["--keys", keys, "--dir"])
            .arg(cluster.path("witness"))
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        let mut lines = BufReader::new(child.stdout.take().unwrap()).lines();
        let (url, key) = (lines.next().unwrap().unwrap(), lines.next().unwrap().unwrap());
        (Self(child), url, key)
    }
}

/// Small segments, and a clock that is 40 days ahead, which only the restarted nodes use.
const AGED: [(&str, &str); 2] = [("ONLY1MCP_TEST_SEGMENT_EVENTS", "8"), ("ONLY1MCP_TEST_DAYS_AHEAD", "40")];

/// Waits until a run of retention has ended after the one of `last_run`. Returns its time.
async fn next_retention_run(cluster: &Cluster, last_run: &Value) -> Value {
    let mut ended = Value::Null;
    eventually("the day's run of retention has ended", async || {
        ended = cluster.ctl(2, &["audit", "retention", "show"]).await["last_run"].take();
        ended.is_string() && ended != *last_run
    })
    .await;
    ended
}

/// Payloads past their retention are dropped on every node. Both verifiers accept the rest and the record of the drops.
async fn retention(cluster: &Cluster, keys: &str, receipt: &str) {
    cluster
        .ctl(
            1,
            &[
                "audit",
                "retention",
                "set",
                "default=30",
                "configuration=30",
                "data_access=30",
                "--allow-shorter-retention",
            ],
        )
        .await;
    let due = cluster.ctl(2, &["audit", "retention", "run", "--dry-run"]).await;
    let due = due.as_array().unwrap().clone();
    let count = |segment: &Value| {
        let classes = ["default", "configuration", "data_access"];
        classes.iter().filter_map(|class| segment[class].as_u64()).sum::<u64>()
    };
    let due_payloads: u64 = due.iter().map(count).sum();
    assert!(due.len() > 3 && due_payloads > 20, "{due:?}");
    cluster.ctl(3, &["audit", "retention", "run"]).await;
    let mut shown = Value::Null;
    eventually("payloads past their retention are dropped", async || {
        shown = cluster.ctl(2, &["audit", "retention", "show"]).await;
        shown["run_under_way"] == false && shown["payloads_dropped"].as_u64() >= Some(due_payloads)
    })
    .await;
    let dropped = shown["payloads_dropped"].as_u64().unwrap();
    for number in 1..=3 {
        eventually(&format!("node {number} drops them"), async || {
            cluster.metric(number, "only1mcp_audit_payloads_dropped_total").await == dropped as f64
        })
        .await;
        let chain = cluster.ctl(number, &["audit", "verify"]).await;
        assert_eq!(chain["valid"], true, "{chain}");
    }
    let export = cluster.path("expired.jsonl").display().to_string();
    let within = (due[1]["first"].as_u64().unwrap() + 2).to_string();
    for (from, expired) in [("0", Some(dropped)), (within.as_str(), None)] {
        let args = ["audit", "export", "--all-tenants", "--file", &export, "--from-index", from];
        cluster.ctl(1, &args).await;
        let output = verify(&["--file", &export, "--keys", keys, "--json"]).await;
        let report: Value = serde_json::from_str(&output).unwrap();
        assert!(expired.is_none_or(|expired| report["expired"] == expired), "{report}");
        let output = python(&["export", &export, "--keys", keys]);
        assert!(output.starts_with("valid"), "{output}");
    }
    let cut = ["audit", "export", "--all-tenants", "--file", &export, "--to-index", &within];
    let refused = cluster.try_ctl(1, &cluster.root_key(), &cut).await.unwrap_err();
    assert!(refused.contains("RECORD_OUTSIDE"), "{refused}");
    // The receipt can still be proved although its event's payload was dropped.
    let proof = cluster.path("late.json").display().to_string();
    cluster.ctl(2, &["audit", "prove", receipt, "--file", &proof]).await;
    verify(&["--proof", &proof, "--keys", keys, "--receipt", receipt]).await;
    assert!(python(&["proof", &proof, "--keys", keys]).starts_with("valid"));
}

/// The number of signers with a key in a file of `audit keys`.
pub fn signers_with_key(pinned: &str) -> usize {
    let file: Value = serde_json::from_str(pinned).unwrap_or_default();
    let signers = file["signers"].as_array().cloned().unwrap_or_default();
    signers.iter().filter(|signer| signer["key"].is_string()).count()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_receipts_and_checkpoints_satisfy_both_verifiers() {
    let mut cluster = Cluster::start_in(93, &[], &AGED[..1]).await;
    let file = |cluster: &Cluster, name: &str| cluster.path(name).display().to_string();
    let keys = file(&cluster, "keys.json");
    eventually("every voter has a signing key", async || {
        let saved = cluster.try_ctl(1, &cluster.root_key(), &["audit", "keys", "--file", &keys]).await;
        saved.is_ok() && signers_with_key(&std::fs::read_to_string(&keys).unwrap()) == 3
    })
    .await;

    let mut client = cluster.client(2, &cluster.key("developer")).await;
    let answer = client.call_until_sealed("demo__echo", json!({"text": "hello"})).await;
    let receipt = file(&cluster, "answer.json");
    std::fs::write(&receipt, answer.answer.to_string()).unwrap();
    let proof = file(&cluster, "proof.json");
    cluster.ctl(3, &["audit", "prove", &receipt, "--file", &proof]).await;
    let output = verify(&["--proof", &proof, "--keys", &keys, "--receipt", &receipt]).await;
    assert!(output.contains("AccessGranted of acme/developer"), "{output}");
    let output = python(&["proof", &proof, "--keys", &keys]);
    assert!(output.starts_with("valid"), "{output}");

    let mut bundle: Value = serde_json::from_str(&std::fs::read_to_string(&proof).unwrap()).unwrap();
    bundle["path"][0] = json!("ab".repeat(32));
    let forged = file(&cluster, "forged.json");
    std::fs::write(&forged, bundle.to_string()).unwrap();
    let (valid, output) = run(&["audit", "verify", "--proof", &forged, "--keys", &keys]).await;
    assert!(!valid && output.contains("(INCLUSION_INVALID)"), "{output}");
    assert!(python(&["proof", &forged, "--keys", &keys]).starts_with("INCLUSION_INVALID"));

    let first = file(&cluster, "first.note");
    cluster.ctl(1, &["audit", "checkpoint", "--file", &first]).await;
    let last_run = next_retention_run(&cluster, &Value::Null).await;
    // Restart with a witness, a new signing key for node 3, and a clock that is 40 days ahead.
    let (witness, url, vkey) = Witness::start(&cluster, &keys);
    for number in 1..=3 {
        let path = cluster.path(&format!("node-{number}.yaml"));
        let config = std::fs::read_to_string(&path).unwrap();
        std::fs::write(&path, format!("{config}\nwitnesses: [{{ url: '{url}', key: '{vkey}' }}]\n")).unwrap();
        cluster.kill(number);
    }
    std::fs::remove_file(cluster.path("node-3/signing-key")).unwrap();
    for number in 1..=3 {
        cluster.spawn_in(number, &AGED);
    }
    for number in 1..=3 {
        cluster.wait_ready(number).await;
    }
    let consistency = file(&cluster, "consistency.json");
    eventually("the witness has signed", async || {
        let asked = ["audit", "checkpoint", "--since", &first, "--file", &consistency];
        let asked = cluster.try_ctl(1, &cluster.root_key(), &asked).await;
        asked.is_ok() && std::fs::read_to_string(&consistency).unwrap().contains("witness.test/w ")
    })
    .await;
    verify(&["--consistency", &consistency, "--keys", &keys, "--witness", &vkey]).await;
    let changed = file(&cluster, "changed.txt");
    let text = std::fs::read_to_string(&first).unwrap();
    let root = text.lines().nth(2).unwrap();
    let other = if root.starts_with('A') { "B" } else { "A" };
    std::fs::write(&changed, text.replacen(root, &format!("{other}{}", &root[1..]), 1)).unwrap();
    let asked = ["audit", "checkpoint", "--since", &changed];
    let refused = cluster.try_ctl(1, &cluster.root_key(), &asked).await.unwrap_err();
    assert!(refused.contains("CONSISTENCY_INVALID") && refused.contains("changed.txt"), "{refused}");
    let output = python(&["consistency", &consistency, "--keys", &keys, "--witness", &vkey]);
    assert!(output.starts_with("valid"), "{output}");
    drop(witness);

    let renewed = ["audit", "query", "--all-tenants", "--item", "3", "--kind", "ConfigurationChange"];
    eventually("node 3's new key stands in the chain", async || {
        cluster.ctl(2, &renewed).await.to_string().contains("signing_key_before")
    })
    .await;
    let export = file(&cluster, "export.jsonl");
    cluster.ctl(2, &["audit", "export", "--all-tenants", "--file", &export]).await;
    let args = ["--file", &export, "--keys", &keys, "--checkpoint", &first, "--receipt", &receipt, "--json"];
    let report: Value = serde_json::from_str(&verify(&args).await).unwrap();
    assert_eq!(report["exported_by"], 2, "{report}");
    assert!(report["signed_events"].as_u64().unwrap() > 0, "{report}");
    assert!(report["checkpoints"].as_array().unwrap().len() == 2, "{report}");
    let output = python(&["export", &export, "--keys", &keys, "--checkpoint", &first]);
    assert!(output.starts_with("valid"), "{output}");
    // The run that is due once a day would otherwise drop what is to be listed first.
    next_retention_run(&cluster, &last_run).await;
    crate::clocks::confirm(&cluster).await;
    retention(&cluster, &keys, &receipt).await;
    let text = std::fs::read_to_string(&export).unwrap();
    let mut lines: Vec<&str> = text.lines().collect();
    lines.remove(lines.len() / 2);
    std::fs::write(&export, lines.join("\n") + "\n").unwrap();
    let (sound, output) = run(&[&["audit", "verify"], args.as_slice()].concat()).await;
    assert!(!sound && output.contains("DELETED"), "{output}");
    assert!(python(&["export", &export, "--keys", &keys]).starts_with("DELETED"));
}

/// One harmless administrative command of each kind, after the action of its event.
const COMMANDS: &str = "
tenant.create: tenant create beta
tenant.update: tenant update beta --quota max_requests_per_minute=unlimited
tenant.set_status: tenant suspend beta
principal.create: principal create eve --tenant acme
principal.update: principal disable eve --tenant acme
api_key.create: key create --principal eve --tenant acme
role.put: role put caller --tenant acme --permission ToolAll
grant.create: grant create --id late --tenant acme --principal eve --role caller
grant.revoke: grant revoke late --tenant acme
role.delete: role delete caller --tenant acme
restriction.put: restriction put some --tools x__* --tenant acme
restriction.delete: restriction delete some --tenant acme
deny.put: deny put none --tools x__* --everyone --tenant acme
deny.delete: deny delete none --tenant acme
budget.put: budget set few --amount 100calls --per-period hour --tenant acme
budget.delete: budget delete few --tenant acme
price.put: price set some --tools x__* --line call=0.02 --tenant acme
price.delete: price delete some --tenant acme
discount.put: price discount set agreed --commitment 0.85 --tenant acme
exchange_rate.put: price rate set EUR 1.0837
webhook.put: webhook set hook --url http://127.0.0.1:9/hook --tenant acme
webhook.delete: webhook delete hook --tenant acme
upstream.put: upstream add far --url http://127.0.0.1:9/mcp --tenant acme
tool.set_enabled: upstream tool-disable far some --tenant acme
upstream.set_enabled: upstream disable far --tenant acme
upstream.delete: upstream remove far --tenant acme
subject.hold: subject hold eve --reason case --tenant acme
principal.delete: principal delete eve --tenant acme
audit.set_retention: audit retention set authentication=400
audit.run_retention: audit retention run
join_token.create: cluster join-token
cluster.set_settings: cluster settings set --staleness-ms-max 2100
";

/// Keys and checkpoints saved before a cluster lost its majority verify its old and its new events. Every
/// administrative or critical event is signed by the node that proposed it or the command behind it, also during the
/// recovery of a stopped node.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_old_signing_keys_verify_a_recovered_cluster() {
    let mut cluster = Cluster::start(97).await;
    let file = |cluster: &Cluster, name: &str| cluster.path(name).display().to_string();
    let (keys, first) = (file(&cluster, "keys.json"), file(&cluster, "first.note"));
    for number in 1..=3 {
        eventually(&format!("node {number} lists the keys of all voters"), async || {
            let asked = ["audit", "keys", "--file", &keys];
            let saved = cluster.try_ctl(number, &cluster.root_key(), &asked).await;
            saved.is_ok() && signers_with_key(&std::fs::read_to_string(&keys).unwrap()) == 3
        })
        .await;
    }
    let before = cluster.ctl(1, &["audit", "head"]).await["index"].as_u64().unwrap();
    let commands = COMMANDS.trim().lines().map(|line| line.split_once(": ").unwrap());
    let commands: Vec<(&str, Vec<&str>)> =
        commands.map(|(action, command)| (action, command.split(' ').collect())).collect();
    for (place, (_, command)) in commands.iter().enumerate() {
        cluster.ctl(place % 3 + 1, command).await;
    }
    let last = ["budget", "set", "last", "--amount", "1calls", "--per-period", "total", "--tenant", "acme"];
    cluster.ctl(1, &[&last[..], &["--wait"]].concat()).await;
    let mut client = cluster.client(2, &cluster.key("developer")).await;
    client.call_until_sealed("demo__echo", json!({"text": "the last"})).await;
    let exceeded = ["audit", "query", "--tenant", "acme", "--kind", "PolicyViolation"];
    eventually("the budget is exceeded", async || {
        cluster.ctl(1, &exceeded).await.to_string().contains("budget.exceeded")
    })
    .await;
    let refused = ["tenant", "create", "beta"];
    assert!(cluster.try_ctl(2, &cluster.root_key(), &refused).await.is_err(), "the tenant exists already");
    let head = cluster.ctl(1, &["audit", "head"]).await["index"].to_string();
    cluster.ctl(1, &["audit", "checkpoint", "--file", &first, "--size-min", &head]).await;

    for number in 1..=3 {
        cluster.kill(number);
    }
    cluster.restart_demo().await;
    let config = file(&cluster, "node-1.yaml");
    let recover = ["cluster", "recover", "--unsafe", "--yes-i-lost-the-majority", "--config", &config];
    let (done, output) = run(&recover).await;
    assert!(done, "{output}");
    cluster.restart(1).await;
    let both = file(&cluster, "both.json");
    eventually("the new epoch has a checkpoint", async || {
        let asked = ["audit", "checkpoint", "--since", &first, "--file", &both];
        cluster.try_ctl(1, &cluster.root_key(), &asked).await.is_ok()
    })
    .await;

    let export = Export::of(&cluster, 1).await;
    let signed = export.signed_since(before);
    let expected = commands.iter().map(|(action, _)| *action).chain([
        "budget.exceeded",
        "cluster.recover_unsafe",
        "node.lost",
    ]);
    let missing: Vec<&str> = expected.filter(|action| !signed.contains_key(action)).collect();
    assert!(missing.is_empty(), "{missing:?} are not among {signed:?}");
    let path = file(&cluster, "export-1.jsonl");
    let args = ["--file", &path, "--keys", &keys, "--checkpoint", &first, "--json"];
    let report: Value = serde_json::from_str(&verify(&args).await).unwrap();
    assert_eq!(report["epochs"][0]["epoch"], 2, "{report}");
    assert!(report["signed_events"].as_u64() >= Some(signed.values().sum::<usize>() as u64), "{report}");
    let output = python(&["export", &path, "--keys", &keys, "--checkpoint", &first]);
    assert!(output.starts_with("valid"), "{output}");
    verify(&["--consistency", &both, "--keys", &keys, "--since", &path]).await;
    let output = python(&["consistency", &both, "--keys", &keys, "--since", &path]);
    assert!(output.starts_with("valid"), "{output}");
    let (sound, output) = run(&["audit", "verify", "--consistency", &both, "--keys", &keys]).await;
    assert!(!sound && output.contains("OTHER_EPOCH"), "{output}");
}
