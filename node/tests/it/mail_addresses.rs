//! A mail address names a person wherever an id does, and stays out of ids. Steps of a shared cluster.

use serde_json::{Value, json};

use crate::cluster::{Cluster, eventually, run};

const ADDRESS: &str = "maria.garcia@example.com";

/// Runs `ctl` for the tenant `acme` as the operator. `line` is split at spaces.
pub async fn in_acme(cluster: &Cluster, line: &str) -> Result<Value, String> {
    let args: Vec<&str> = line.split(' ').chain(["--tenant", "acme"]).collect();
    cluster.try_ctl(1, &cluster.root_key(), &args).await
}

/// Creates a person who may call tools. Returns the id, the key's id and the key.
pub async fn create_caller(cluster: &Cluster, address: &str) -> [String; 3] {
    let ctl = async |line: String| in_acme(cluster, &line).await.unwrap();
    let person = ctl(format!("principal create {address} --display-name Maria")).await;
    ctl(format!("grant create --principal {} --role developer", address.to_uppercase())).await;
    let key = ctl(format!("key create --principal {address} --wait")).await;
    [&person["principal"], &key["id"], &key["key"]].map(|text| text.as_str().unwrap().to_owned())
}

pub async fn address_names_a_person_and_is_gone_after_erasure(cluster: &Cluster) {
    let ctl = async |line: String| in_acme(cluster, &line).await.unwrap();
    let [id, key_id, key] = create_caller(cluster, ADDRESS).await;
    assert!(id.starts_with("person-") && !id.contains("maria"), "{id}");
    let shown = ctl(format!("principal show {ADDRESS}")).await;
    assert_eq!((&shown["id"], &shown["email"]), (&json!(id), &json!(ADDRESS)));
    let again = in_acme(cluster, &format!("principal create {ADDRESS}")).await.unwrap_err();
    assert!(again.contains("ALREADY_EXISTS"), "{again}");
    let call = cluster.client(1, &key).await.call_until_sealed("demo__echo", json!({"text": "a"})).await;
    let call = call.receipt().unwrap().call;

    for filter in [
        format!("--principal {ADDRESS}"),
        format!("--principal acme/{id}"),
        format!("--where actor={ADDRESS}"),
        format!("--where email={}", ADDRESS.to_uppercase()),
        format!("--where via={key_id}"),
    ] {
        assert!(ctl(format!("audit query {filter}")).await.to_string().contains(&call), "{filter}");
    }
    for list in ["key list", "grant list"] {
        assert_eq!(ctl(format!("{list} --principal {ADDRESS}")).await[0]["principal"], id, "{list}");
        let table = cluster.ctl_text(&format!("{list} --principal {ADDRESS} --tenant acme")).await;
        assert!(table.contains(&format!("{id} (Maria)")), "{table}");
    }
    let decided = ctl(format!("decide what-can --principal {ADDRESS}")).await;
    assert!(decided.to_string().contains("demo__echo"), "{decided}");

    // The address names nobody afterwards, and a repetition is still recognized.
    let erase = format!("subject erase {ADDRESS} --command-id {}", "5a".repeat(16));
    let (first, second) = (ctl(erase.clone()).await, ctl(erase).await);
    assert!(first["log_index"].is_u64() && first["log_index"] == second["log_index"], "{first} {second}");
    let export = cluster.path("erased.jsonl").display().to_string();
    cluster.ctl(1, &["audit", "export", "--all-tenants", "--file", &export]).await;
    let trail = std::fs::read_to_string(&export).unwrap().to_lowercase();
    assert!(trail.contains(&id) && !trail.contains("maria"));
    let (valid, output) = run(&["audit", "verify", "--file", &export]).await;
    assert!(valid, "{output}");
    assert_ne!(ctl(format!("principal create {ADDRESS}")).await["principal"], id, "an id is not given again");
}

pub async fn unknown_or_shared_address_is_an_error(cluster: &Cluster) {
    for command in ["audit query", "key list", "grant list", "key create"] {
        for name in ["nobody@example.com", "nobody"] {
            let refused = in_acme(cluster, &format!("{command} --principal {name}")).await.unwrap_err();
            assert!(refused.contains("NOT_FOUND") && refused.contains(name), "{command}: {refused}");
        }
    }
    for line in ["principal create twin-1 --email twins@example.com", "principal create twin-2"] {
        in_acme(cluster, line).await.unwrap();
    }
    for command in ["create twin-3", "update twin-2"] {
        let refused =
            in_acme(cluster, &format!("principal {command} --email Twins@example.com")).await.unwrap_err();
        assert!(refused.contains("belongs to twin-1"), "{refused}");
    }

    // A caller without permission cannot tell an address that exists from one that does not.
    for name in ["twins@example.com", "nobody@example.com"] {
        let args = ["key", "create", "--principal", name];
        let refused = cluster.try_ctl(1, &cluster.key("viewer"), &args).await.unwrap_err();
        assert!(refused.contains("NO_PERMISSION") && !refused.contains("twin-"), "{refused}");
    }
}

pub async fn file_with_addresses_is_applied_once(cluster: &Cluster) {
    let file = cluster.path("people.json");
    let records = json!({
        "tenant": "acme",
        "principals": [{"id": "li.wei@example.com"}, {"id": "e1042", "email": "noor@example.com"}],
        "grants": [
            {"principal": "li.wei@example.com", "role": "viewer"}, {"principal": "noor@example.com", "role": "viewer"},
        ],
    });
    std::fs::write(&file, records.to_string()).unwrap();
    let apply = format!("apply -f {} --wait", file.display());
    cluster.ctl_text(&apply).await;
    let grants = async || in_acme(cluster, "grant list --principal li.wei@example.com").await.unwrap();
    eventually("the grant is listed", async || grants().await[0]["role"] == "viewer").await;
    let before = grants().await;
    assert!(
        before[0]["principal"].as_str().unwrap().starts_with("person-")
            && !before.to_string().contains("wei")
    );
    cluster.ctl_text(&apply).await;
    assert_eq!(grants().await, before);

    std::fs::write(&file, "# The download failed.\n").unwrap();
    let args = ["apply", "-f", file.to_str().unwrap(), "--prune", "--source", "people", "--tenant", "acme"];
    let refused = cluster.try_ctl(1, &cluster.root_key(), &args).await.unwrap_err();
    assert!(refused.contains("PRUNE_EMPTY"), "{refused}");
}
