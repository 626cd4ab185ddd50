//! Records as files: the specification's file applies as it stands, and a node follows a directory.

use std::fs;

use serde_json::{Value, json};

use crate::cluster::{Cluster, eventually};

const RBAC: &str = include_str!("../../../proto/files/tests/it/files/rbac-config.yaml");

/// What `ctl apply` did, as `create role/night`.
fn changes(applied: &Value) -> Vec<String> {
    let text = |change: &Value, field: &str| change[field].as_str().unwrap().to_owned();
    let all = applied["changes"].as_array().unwrap().iter();
    all.map(|one| format!("{} {}/{}", text(one, "action"), text(one, "kind"), text(one, "id"))).collect()
}

pub async fn specification_file_is_applied_and_enforced(cluster: &Cluster) {
    let file = cluster.path("rbac-config.yaml");
    let file = file.to_str().unwrap();
    // As Windows saves it.
    fs::write(file, format!("\u{feff}{}", RBAC.replace('\n', "\r\n"))).unwrap();
    let apply = ["apply", "-f", file, "--tenant", "acme", "--source", "company", "--wait"];
    let applied = cluster.ctl(1, &apply).await;
    assert_eq!(changes(&applied).len(), 8, "{applied}");
    let warnings = applied["warnings"].as_array().unwrap();
    let saying = |words: &str| warnings.iter().filter(|one| one.as_str().unwrap().contains(words)).count();
    assert_eq!(saying("no known tool matches"), 2, "neither tool exists: {applied}");
    assert_eq!(saying("nobody can pass it"), 1, "the file makes nobody a team_lead: {applied}");
    let again = cluster.ctl(2, &apply).await;
    assert_eq!((changes(&again).len(), &again["unchanged"]), (0, &json!(8)), "{again}");

    // A tool that is named without its upstream is meant at every upstream.
    let more = "rbac:\n  tool_permissions:\n    - tool: echo\n      allowed_roles: [developer]\n      \
                require_approval: true\n";
    fs::write(file, more).unwrap();
    cluster.ctl(1, &apply).await;
    for number in 1..=3 {
        let mut developer = cluster.client(number, &cluster.key("developer")).await;
        let exchange = developer.call("demo__echo", json!({"text": "x"})).await;
        assert_eq!(exchange.refusal(), Some("approval_required"), "{}", exchange.answer);
    }

    // Pruning leaves the rest of the tenant alone.
    let grants = cluster.ctl(1, &["grant", "list", "--tenant", "acme"]).await.as_array().unwrap().len();
    let pruned = cluster.ctl(1, &[&apply[..], &["--prune"]].concat()).await;
    assert!(changes(&pruned).iter().all(|change| change.starts_with("delete")), "{pruned}");
    assert_eq!(changes(&pruned).len(), 8);
    let left = cluster.ctl(1, &["grant", "list", "--tenant", "acme"]).await.as_array().unwrap().len();
    assert_eq!(left, grants - 2);

    fs::write(file, "roles:\n  - id: r\n    permision: [ServerView]\n").unwrap();
    let wrong = cluster.try_ctl(1, &cluster.root_key(), &apply).await.unwrap_err();
    assert!(
        wrong.contains("rbac-config.yaml:3:5: \"permision\" is not a known field (did you mean"),
        "{wrong}"
    );
    fs::write(file, "grants:\n  - {principal: nobody, role: viewer}\n").unwrap();
    let wrong = cluster.try_ctl(1, &cluster.root_key(), &apply).await.unwrap_err();
    assert!(wrong.contains("rbac-config.yaml:2:5: grant \"nobody/viewer\""), "{wrong}");
}

pub async fn records_are_exported_edited_and_deleted(cluster: &Cluster) {
    let admin = cluster.key("admin");
    let ctl = async |args: &[&str]| cluster.try_ctl(1, &admin, args).await.unwrap();
    let exported = ctl(&["export"]).await.as_str().unwrap().to_owned();
    assert!(
        exported.starts_with("tenant: acme\n") && exported.contains("\nroles:")
            || exported.contains("\ngrants:")
    );
    let file = cluster.path("all.yaml");
    fs::write(&file, &exported).unwrap();
    let same = ctl(&["diff", "--exit-code", "-f", file.to_str().unwrap()]).await;
    assert_eq!(changes(&same).len(), 0, "{same}");

    fs::write(&file, "notes: [{id: contact, title: Platform team}]").unwrap();
    ctl(&["apply", "-f", file.to_str().unwrap()]).await;
    // An editor that changes one word.
    let editor = cluster.path("editor.sh");
    fs::write(&editor, "sed -i s/Platform/Gateway/ \"$1\"").unwrap();
    let editor = format!("sh {}", editor.display());
    let edit = ["edit", "note", "contact"];
    cluster.try_ctl_in(1, &admin, &edit, &[("EDITOR", &editor), ("VISUAL", "")]).await.unwrap();
    let note = ctl(&["get", "note", "contact"]).await;
    assert_eq!(note["record"]["title"], "Gateway team", "{note}");
    ctl(&["delete", "note", "contact"]).await;
    assert_eq!(ctl(&["get", "notes"]).await, json!([]));
    let schema = ctl(&["schema"]).await;
    assert!(schema["properties"]["notes"].is_object());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_followed_directory_applies_changes_and_reports_drift() {
    let mut cluster = Cluster::start_with(127, &["--nodes", "1"]).await;
    let directory = cluster.path("followed");
    fs::create_dir(&directory).unwrap();
    let write = |text: &str| fs::write(directory.join("notes.yaml"), text).unwrap();
    write("notes: [{id: a, title: one}, {id: b, title: one}]");
    fs::write(cluster.path("follower.key"), cluster.key("admin")).unwrap();
    let config = cluster.path("node-1.yaml");
    let text = fs::read_to_string(&config).unwrap();
    fs::write(&config, text + "\napply: {folder: followed, key_file: follower.key, prune: true}\n").unwrap();
    cluster.signal(1, "TERM");
    cluster.wait_ended(1).await;
    cluster.restart(1).await;
    let titles = async |cluster: &Cluster| {
        let notes = cluster.ctl(1, &["get", "notes", "--tenant", "acme"]).await;
        let notes = notes.as_array().unwrap().iter();
        notes.map(|note| note["record"]["title"].as_str().unwrap_or("").to_owned()).collect::<Vec<_>>()
    };
    eventually("the directory is applied for the first time", async || {
        titles(&cluster).await == ["one", "one"]
    })
    .await;

    // What was changed by hand is reported after a restart, and not undone.
    cluster.ctl(1, &["delete", "note", "a", "--tenant", "acme"]).await;
    assert_eq!(cluster.end(1).await, Some(0));
    cluster.restart(1).await;
    eventually("the difference is reported", async || {
        cluster.metric(1, "only1mcp_folder_differences").await == 1.0
    })
    .await;
    assert_eq!(titles(&cluster).await, ["one"]);

    write("notes: [{id: a, title: two}]");
    eventually("the change is applied", async || titles(&cluster).await == ["two"]).await;
    write("notes: [{id: a, titel: three}]");
    eventually("the fault is reported", async || cluster.metric(1, "only1mcp_folder_failed").await == 1.0)
        .await;
    assert!(cluster.log("node-1.log").contains("did you mean \\\"title\\\""), "the log names the word");
    assert_eq!(titles(&cluster).await, ["two"]);
}
