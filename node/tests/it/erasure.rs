//! Erasing a person on real nodes. Their data is hidden at once, while the chain stays valid, and is unrecoverable when
//! no node holds the generation any more. It does not return when an older backup is restored.

use serde_json::Value;

use crate::cluster::{Cluster, eventually, run};

const NAME: &str = "Wilhelmina Erasable";
const MAIL: &str = "wilhelmina.erasable@example.com";

/// Creates a person who may call tools. Returns the person's key.
async fn person(cluster: &Cluster, id: &str, name: &str, mail: &str) -> String {
    let create = ["principal", "create", id, "--display-name", name, "--email", mail, "--tenant", "acme"];
    cluster.ctl(1, &create).await;
    let grant = ["grant", "create", "--principal", id, "--role", "developer", "--tenant", "acme", "--wait"];
    cluster.ctl(1, &grant).await;
    // Its first use may be on another node.
    let made = cluster.ctl(1, &["key", "create", "--principal", id, "--tenant", "acme", "--wait"]).await;
    made["key"].as_str().or(made["secret"].as_str()).unwrap_or_else(|| panic!("{made}")).to_owned()
}

async fn call(cluster: &Cluster, number: usize, key: &str) {
    let mut client = cluster.client(number, key).await;
    let answer = client.call("demo__echo", serde_json::json!({"text": "x"})).await;
    assert!(answer.receipt().is_some(), "{answer:?}");
    client.delete().await;
}

/// The sealed parts of all events of a person, as a node shows them.
async fn parts(cluster: &Cluster, number: usize, id: &str) -> Vec<Value> {
    let events = cluster.ctl(number, &["audit", "query", "--principal", id, "--tenant", "acme"]).await;
    let events = events.as_array().unwrap();
    assert!(!events.is_empty());
    events.iter().flat_map(|event| event["personal"].as_array().cloned().unwrap_or_default()).collect()
}

async fn subject(cluster: &Cluster, number: usize, id: &str) -> Value {
    cluster.ctl(number, &["subject", "show", id, "--tenant", "acme"]).await
}

async fn export(cluster: &Cluster, number: usize) -> String {
    let path = cluster.path("export.jsonl");
    let file = path.to_str().unwrap();
    cluster.ctl(number, &["audit", "export", "--all-tenants", "--file", file]).await;
    let (valid, output) = run(&["audit", "verify", "--file", file]).await;
    assert!(valid, "{output}");
    std::fs::read_to_string(path).unwrap()
}

async fn key_table(cluster: &Cluster, name: &str) -> String {
    let path = cluster.path(name).to_str().unwrap().to_owned();
    let public = cluster.path("recovery.pub");
    cluster.ctl(1, &["backup", "keys", "--to", &path, "--recovery", public.to_str().unwrap()]).await;
    path
}

fn all(parts: &[Value], status: &str) -> bool {
    !parts.is_empty() && parts.iter().all(|part| part["status"] == status)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_erased_person_disappears_from_trail_and_backups() {
    let mut cluster = Cluster::start(115).await;
    let ann = person(&cluster, "ann", NAME, MAIL).await;
    let bob = person(&cluster, "bob", "Robert Staying", "robert.staying@example.com").await;
    for number in 1..=3 {
        call(&cluster, number, &ann).await;
        call(&cluster, number, &bob).await;
    }
    let shown = cluster.ctl(2, &["principal", "show", "ann", "--tenant", "acme"]).await;
    assert_eq!(
        (shown["display_name"].as_str(), shown["email"].as_str()),
        (Some(NAME), Some(MAIL)),
        "{shown}"
    );
    for number in 1..=3 {
        let read = parts(&cluster, number, "ann").await;
        assert!(all(&read, "open") && read.iter().any(|part| part["ip_address"] == "127.0.0.1"), "{read:?}");
    }
    cluster
        .ctl(1, &["principal", "update", "ann", "--display-name", "Mina Erasable", "--tenant", "acme"])
        .await;
    let events = cluster.ctl(1, &["audit", "query", "--item", "ann", "--tenant", "acme"]).await;
    let sealed = events.as_array().unwrap().iter().flat_map(|event| event["personal"].as_array().unwrap());
    let earlier: Vec<&Value> = sealed.filter(|part| part["of"] == "before").collect();
    assert!(
        earlier.iter().any(|part| part["display_name"] == NAME),
        "the event reveals the earlier name: {events}"
    );
    let trail = export(&cluster, 1).await;
    assert!(trail.contains(MAIL), "the export has the address, outside of the event's bytes");
    let closed = cluster.ctl(1, &["audit", "query", "--principal", "ann", "--tenant", "acme"]).await;
    let in_clear = |event: &&Value| event["event"]["ip_address"].as_str().is_some_and(|ip| !ip.is_empty());
    let in_clear: Vec<_> = closed.as_array().unwrap().iter().filter(in_clear).collect();
    assert!(in_clear.is_empty(), "events have an address in the clear: {in_clear:?}");
    assert!(!trail.lines().any(|line| line.split("\"personal\"").next().unwrap().contains(MAIL)));
    let file = cluster.path("ann.json");
    let file = file.to_str().unwrap();
    cluster.ctl(1, &["subject", "export", "ann", "--tenant", "acme", "--file", file]).await;
    let own = std::fs::read_to_string(file).unwrap();
    assert!(own.contains(MAIL) && own.contains("tools/call") && !own.contains("Robert"));

    let directory = tempfile::tempdir().unwrap();
    let at = directory.path().to_str().unwrap();
    let config = cluster.path("node-1.yaml");
    cluster.ctl(1, &["backup", "create", "--to", at, "--keys", config.to_str().unwrap()]).await;
    let (private, public) = (cluster.path("recovery.key"), cluster.path("recovery.pub"));
    let pair = ["--private", private.to_str().unwrap(), "--public", public.to_str().unwrap()];
    let (made, output) = run(&[&["keys", "recovery-init"], &pair[..]].concat()).await;
    assert!(made, "{output}");

    let hold = ["subject", "hold", "ann", "--tenant", "acme", "--reason", "case 7"];
    cluster.ctl(1, &hold).await;
    let erase = ["subject", "erase", "ann", "--tenant", "acme", "--wait"];
    let refused = cluster.try_ctl(1, &cluster.root_key(), &erase).await.unwrap_err();
    assert!(refused.contains("case 7"), "{refused}");
    cluster.ctl(1, &["subject", "release", "ann", "--tenant", "acme"]).await;
    cluster.ctl(1, &erase).await;
    for number in 1..=3 {
        let read = parts(&cluster, number, "ann").await;
        assert!(all(&read, "erased") && !format!("{read:?}").contains("127.0.0.1"), "{read:?}");
        assert!(all(&parts(&cluster, number, "bob").await, "open"));
        assert_eq!(subject(&cluster, number, "ann").await["status"], "erased");
    }
    let trail = export(&cluster, 2).await;
    assert!(!trail.contains(MAIL) && !trail.contains(NAME) && trail.contains("\"erased\""));
    assert_eq!(subject(&cluster, 1, "ann").await["unrecoverable_since"], Value::Null);

    cluster.ctl(1, &["erasure", "renew"]).await;
    eventually("every node destroys the old generation", async || {
        subject(&cluster, 1, "ann").await["unrecoverable_since"].is_string()
    })
    .await;
    let status = cluster.ctl(1, &["erasure", "status"]).await;
    let held = status["held"].as_array().unwrap();
    assert_eq!((status["generation"].as_u64(), held.len()), (Some(2), 3), "{status}");
    assert!(held.iter().all(|held| held["oldest"] == 2), "{status}");
    for number in 1..=3 {
        let ring = std::fs::read_to_string(cluster.path(&format!("node-{number}/key-ring"))).unwrap();
        assert_eq!(ring.matches("\"generation\": ").count(), 1, "node {number} still has the old generation");
        let keys = std::fs::read_to_string(cluster.path(&format!("keys/node-{number}.json"))).unwrap();
        assert_eq!(keys.matches("\"own-").count(), 1, "the key that wrapped it is still in the key file");
    }
    // A restarted node can read the other persons' data.
    cluster.kill(2);
    cluster.restart(2).await;
    assert!(all(&parts(&cluster, 2, "bob").await, "open"));
    let table = key_table(&cluster, "keys.json").await;

    for number in 1..=3 {
        cluster.kill(number);
        std::fs::remove_dir_all(cluster.path(&format!("node-{number}"))).unwrap();
    }
    cluster.restart_demo().await;
    let args = ["restore", "--from", at, "--config", config.to_str().unwrap()];
    let with_keys = ["--key-table", &table, "--recovery-private", private.to_str().unwrap()];
    let (restored, output) = run(&[&args[..], &with_keys[..]].concat()).await;
    assert!(restored, "{output}");
    cluster.restart(1).await;
    assert!(all(&parts(&cluster, 1, "bob").await, "open"), "the table has bob's key");
    let read = parts(&cluster, 1, "ann").await;
    assert!(all(&read, "erased"), "the backup is older than the erasure: {read:?}");
    assert_eq!(subject(&cluster, 1, "ann").await["status"], "erased");
    let trail = export(&cluster, 1).await;
    assert!(trail.contains("robert.staying") && !trail.contains(MAIL) && !trail.contains(NAME));
    let shown_again =
        cluster.try_ctl(1, &cluster.root_key(), &["principal", "show", "ann", "--tenant", "acme"]).await;
    assert!(shown_again.is_err(), "the erased principal came back");

    // Without the key table the old backup reveals no person's data, because the keys that wrapped theirs are
    // destroyed.
    cluster.kill(1);
    std::fs::remove_dir_all(cluster.path("node-1")).unwrap();
    let (restored, output) = run(&args).await;
    assert!(restored, "{output}");
    cluster.restart(1).await;
    for id in ["ann", "bob"] {
        let read = parts(&cluster, 1, id).await;
        assert!(!read.is_empty() && !read.iter().any(|part| part["status"] == "open"), "{id}: {read:?}");
    }
    let trail = export(&cluster, 1).await;
    assert!(![NAME, MAIL, "Robert Staying", "robert.staying"].iter().any(|word| trail.contains(word)));
}

/// The recovery key opens the data directory, although it was added after the node's first keys. The generation's key
/// comes from another member.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_recovered_node_reads_personal_data_again() {
    let mut cluster = Cluster::start(124).await;
    let ann = person(&cluster, "ann", NAME, MAIL).await;
    call(&cluster, 2, &ann).await;
    let (private, public) = (cluster.path("recovery.key"), cluster.path("recovery.pub"));
    let (private, public) = (private.to_str().unwrap(), public.to_str().unwrap());
    let (made, output) = run(&["keys", "recovery-init", "--private", private, "--public", public]).await;
    assert!(made, "{output}");
    let config = cluster.path("node-2.yaml");
    let text = std::fs::read_to_string(&config).unwrap();
    let with = text.replace("keys:\n", &format!("keys:\n  recovery: {public}\n"));
    assert_ne!(with, text);
    std::fs::write(&config, with).unwrap();
    cluster.kill(2);
    cluster.restart(2).await;
    cluster.kill(2);

    let file = cluster.path("keys/node-2.json");
    std::fs::remove_file(&file).unwrap();
    let (made, output) = run(&["keys", "init", "--file", file.to_str().unwrap()]).await;
    assert!(made, "{output}");
    let config = config.to_str().unwrap();
    let (done, output) = run(&["keys", "recover", "--config", config, "--private", private]).await;
    assert!(done && output.contains("once another member sends this node the current"), "{output}");
    let ring = std::fs::read_to_string(cluster.path("node-2/key-ring")).unwrap();
    assert!(!ring.contains("\"generation\": "), "the ring still has a generation: {ring}");
    cluster.restart(2).await;
    eventually("node 2 has the generation from another", async || {
        let read = parts(&cluster, 2, "ann").await;
        all(&read, "open") && read.iter().any(|part| part["ip_address"] == "127.0.0.1")
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_purged_tenant_does_not_return_with_an_older_backup() {
    let mut cluster = Cluster::start_at(12_300, &[], &[]).await;
    cluster.ctl(1, &["tenant", "create", "gone", "--name", NAME]).await;
    let [at, config, private, public] = ["backup", "node-1.yaml", "recovery.key", "recovery.pub"]
        .map(|name| cluster.path(name).to_str().unwrap().to_owned());
    cluster.ctl(1, &["backup", "create", "--to", &at, "--keys", &config]).await;
    let (made, output) = run(&["keys", "recovery-init", "--private", &private, "--public", &public]).await;
    assert!(made, "{output}");
    cluster.ctl(1, &["tenant", "close", "gone", "--wait"]).await;
    cluster.ctl(1, &["tenant", "purge", "gone", "--yes", "--wait"]).await;
    let table = key_table(&cluster, "keys.json").await;

    for number in 1..=3 {
        cluster.kill(number);
    }
    std::fs::remove_dir_all(cluster.path("node-1")).unwrap();
    let (restored, output) = run(&[
        "restore",
        "--from",
        &at,
        "--config",
        &config,
        "--key-table",
        &table,
        "--recovery-private",
        &private,
    ])
    .await;
    assert!(restored, "{output}");
    cluster.restart(1).await;
    let is_done = async || cluster.ctl(1, &["tenant", "show", "gone"]).await["purge"] == "done";
    eventually("the tenant is purged again", is_done).await;
    assert!(!export(&cluster, 1).await.contains(NAME));
}
