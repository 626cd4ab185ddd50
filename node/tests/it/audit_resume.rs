//! Verifications and exports that continue where an earlier run stopped.

use serde_json::Value;

use crate::cluster::{BINARY, Cluster, eventually};
use crate::proofs::signers_with_key;

/// Events come from applying records, one each.
async fn add_events(cluster: &Cluster, count: usize) {
    let roles = (0..count).map(|number| format!("  - {{id: r{number}, permissions: [ServerView]}}\n"));
    let file = cluster.path("roles.yaml");
    std::fs::write(&file, format!("tenant: acme\nroles:\n{}", roles.collect::<String>())).unwrap();
    cluster.ctl(1, &["apply", "-f", file.to_str().unwrap(), "--yes"]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_verification_and_export_resume() {
    let cluster = Cluster::start_at(16_600, &[], &[]).await;
    let path = |name: &str| cluster.path(name).display().to_string();
    let [keys, note, state, file] = ["keys.json", "first.note", "verify.state", "trail.jsonl"].map(path);
    let number = |value: &Value, name: &str| value[name].as_u64().unwrap();
    let refusal =
        async |node, args: &[&str]| cluster.try_ctl(node, &cluster.root_key(), args).await.unwrap_err();
    eventually("every voter has a signing key", async || {
        let saved = cluster.try_ctl(1, &cluster.root_key(), &["audit", "keys", "--file", &keys]).await;
        saved.is_ok() && signers_with_key(&std::fs::read_to_string(&keys).unwrap()) == 3
    })
    .await;
    // An earlier checkpoint may be from when the first node was the only voter.
    let head = number(&cluster.ctl(1, &["audit", "verify"]).await, "to_index").to_string();
    cluster.ctl(1, &["audit", "checkpoint", "--size-min", &head, "--file", &note]).await;
    let size: u64 = std::fs::read_to_string(&note).unwrap().lines().nth(1).unwrap().parse().unwrap();
    add_events(&cluster, 3_000).await;

    let whole = cluster.ctl(1, &["audit", "verify"]).await;
    assert!(number(&whole, "events") > 3_000 && whole["events"] == whole["to_index"], "{whole}");
    assert_eq!(number(&cluster.ctl(2, &["audit", "verify", "--since", &note]).await, "from_index"), size + 1);
    cluster.ctl(1, &["audit", "verify", "--state", &state, "--to-index", "2500"]).await;
    assert_eq!(number(&cluster.ctl(1, &["audit", "verify", "--state", &state]).await, "from_index"), 2_501);
    assert!(refusal(2, &["audit", "verify", "--state", &state]).await.contains("NODE_CHANGED"));
    // A checkpoint is checked even if a saved state exists.
    let (forked, text) = (path("forked.note"), std::fs::read_to_string(&note).unwrap());
    let other_chain = format!("chain {}", "ab".repeat(32));
    std::fs::write(&forked, text.replace(text.lines().nth(3).unwrap(), &other_chain)).unwrap();
    assert!(
        refusal(1, &["audit", "verify", "--state", &state, "--since", &forked])
            .await
            .contains("is not valid")
    );
    cluster.ctl(1, &["audit", "verify", "--state", &state, "--since", &note]).await;
    for (index, expected) in [(7, "forked"), (9_000_000, "9000000 was promised")] {
        let other = format!(r#"{{"node":1,"verified":{{"index":{index},"hash":"{}"}}}}"#, "ab".repeat(32));
        std::fs::write(&state, other).unwrap();
        assert!(refusal(1, &["audit", "verify", "--state", &state]).await.contains(expected));
    }
    std::fs::write(&state, "{").unwrap();
    assert!(refusal(1, &["audit", "verify", "--state", &state]).await.contains("CANNOT_RESUME"));

    // A limit on the size of files interrupts the export in its last batch, as a full disk would.
    let export = ["audit", "export", "--all-tenants", "--file", &file, "--to-index", "3000", "--resume"];
    cluster.ctl(1, &export).await;
    let complete = std::fs::read_to_string(&file).unwrap();
    std::fs::remove_file(&file).unwrap();
    let limited =
        format!("trap '' XFSZ; ulimit -f {}; exec \"$0\" ctl \"$@\"", complete.len() * 9 / 10 / 512);
    let interrupted = std::process::Command::new("sh")
        .args(["-c", &limited, BINARY])
        .args(export)
        .env("ONLY1MCP_ENDPOINT", format!("https://127.0.0.1:{}", cluster.http_port(1) + 2))
        .env("ONLY1MCP_CA", cluster.path("pki/ca.pem"))
        .env("ONLY1MCP_KEY", cluster.root_key())
        .output()
        .unwrap();
    assert!(String::from_utf8_lossy(&interrupted.stderr).contains("--resume"), "{interrupted:?}");
    assert_eq!(cluster.ctl(2, &export).await["events"], 3_000);
    let resumed = std::fs::read_to_string(&file).unwrap();
    assert!(resumed.lines().skip(1).take(3_000).eq(complete.lines().skip(1).take(3_000)));
    let (valid, output) = cluster.run(&["audit", "verify", "--file", &file, "--keys", &keys]).await;
    assert!(valid && output.contains("signed by node 2"), "{output}");

    // Offline, from a verified checkpoint on.
    let from = (size + 1).to_string();
    cluster.ctl(1, &["audit", "export", "--all-tenants", "--file", &file, "--from-index", &from]).await;
    let verify =
        ["audit", "verify", "--file", &file, "--keys", &keys, "--checkpoint", &note, "--state", &state];
    assert!(cluster.run(&verify).await.1.contains("CANNOT_RESUME"));
    std::fs::remove_file(&state).unwrap();
    let (valid, output) = cluster.run(&verify).await;
    assert!(valid, "{output}");
}
