//! The everyday commands of `only1` and of `ctl` work with only a login, or with only a key and an address.

use serde_json::Value;

use super::Laptop;
use crate::cluster::Cluster;

/// `variables` precede each command.
async fn commands_work(laptop: &Laptop, variables: &str) {
    let json = async |line: &str| laptop.json(&format!("{variables} {line} -o json")).await;
    let has =
        |rows: &Value, field: &str, name: &str| rows.as_array().unwrap().iter().any(|row| row[field] == name);

    assert_eq!(json("only1mcp ctl whoami").await["principal"], json("only1 status").await["principal"]);
    for program in ["only1", "only1mcp ctl"] {
        let called = json(&format!(r#"{program} call demo__echo '{{"text": "hello"}}'"#)).await;
        assert_eq!(called["result"]["content"][0]["text"], "hello");
        assert_eq!(called["cost"], "0.25");

        let stops_itself = format!(r#"{variables} only1 run -- sh -c '{program} runs stop "$ONLY1MCP_RUN"'"#);
        assert!(laptop.run(&stops_itself).await.ends_with("is stopped"));
        let unknown = laptop.try_run(&format!("{variables} {program} runs stop none")).await.unwrap_err();
        assert!(unknown.contains("runs"), "{unknown}");
    }
    for (own, of_ctl, field, expected) in [
        ("tools", "tools", "name", "demo__echo"),
        ("models", "model list", "model", "demo-model__echo"),
        ("budget", "budget mine", "left", "9.5"),
        ("runs", "runs list", "status", "ended"),
    ] {
        let rows = json(&format!("only1 {own}")).await;
        assert!(has(&rows, field, expected), "{own}: {rows}");
        assert_eq!(json(&format!("only1mcp ctl {of_ctl}")).await, rows);
    }
    assert_eq!(json("only1mcp ctl cost report --mine").await["total"]["cost_usd"], "0.5");
    for line in ["role list", "cost report", "key list", "key create --label laptop"] {
        let refused = laptop.try_run(&format!("{variables} only1mcp ctl {line}")).await.unwrap_err();
        assert!(refused.contains("ADMIN_PORT_ONLY") && refused.contains("--endpoint"), "{line}: {refused}");
    }
}

/// The commands that a refusal names.
async fn approvals_work(cluster: &Cluster, laptop: &Laptop) {
    cluster
        .ctl_text("restriction set risky --tenant acme --tools demo__echo --everyone --require-approval")
        .await;
    let ask = async |text: &str| {
        let refusal =
            laptop.try_run(&format!(r#"only1 call demo__echo '{{"text": "{text}"}}'"#)).await.unwrap_err();
        let command = refusal.split('`').nth(1).unwrap().to_owned();
        (command.rsplit(' ').next().unwrap().to_owned(), command)
    };
    let decide = async |verdict: &str, id: &str| {
        cluster
            .try_ctl(1, &cluster.key("admin"), &["approval", verdict, id, "--reason", "OPS-17"])
            .await
            .unwrap()
    };
    let (id, wait) = ask("approved").await;
    let (waited, _) = tokio::join!(laptop.run(&wait), decide("approve", &id));
    assert_eq!(waited, format!("approval {id} is granted"));
    assert_eq!(laptop.run(r#"only1 call demo__echo '{"text": "approved"}'"#).await, "approved");

    let (id, _) = ask("withdrawn").await;
    assert_eq!(laptop.json("only1 approval list -o json").await[0]["id"], id);
    laptop.run(&format!("only1 approval withdraw {id}")).await;
    assert_eq!(laptop.run("only1 approval").await, "none");

    let (id, wait) = ask("refused").await;
    decide("refuse", &id).await;
    assert!(laptop.try_run(&wait).await.unwrap_err().contains("OPS-17 (APPROVAL_REFUSED)"));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_everyday_commands_need_only_the_public_address() {
    let cluster = Cluster::start_at(7_600, &["--nodes", "1"], &[]).await;
    for line in [
        "price set echo --tools demo__echo --line call=0.25",
        "budget set each --amount 10USD --per-period month --each principal",
        "group update engineering --allow demo-model__echo",
    ] {
        cluster.ctl_text(&format!("{line} --tenant acme")).await;
    }
    let address = format!("{}/t/acme", cluster.http_url(1));
    let pipeline = format!("ONLY1MCP_URL={address} ONLY1MCP_KEY={}", cluster.key("admin"));
    commands_work(&Laptop::new(), &pipeline).await;

    let laptop = Laptop::new();
    laptop.log_in(&address, "Ann").await;
    commands_work(&laptop, "").await;
    approvals_work(&cluster, &laptop).await;
}
