//! There is one saved login for each gateway, and a token goes only to its own.

use std::os::unix::fs::PermissionsExt as _;

use super::Laptop;
use crate::cluster::{BINARY, Cluster};
use crate::mcp::Client;

async fn accepts(address: &str, token: &str) -> bool {
    Client::new(&format!("{address}/mcp"), token).initialize().await.status == 200
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_each_gateway_has_its_own_login() {
    let clusters = [Cluster::start_at(9_800, &[], &[]).await, Cluster::start_at(9_900, &[], &[]).await];
    let [trial, production] = clusters.each_ref().map(|cluster| format!("{}/t/acme", cluster.http_url(1)));
    let laptop = Laptop::new();
    laptop.log_in(&format!("{trial}/mcp"), "Ann").await;
    assert!(accepts(&trial, &laptop.run("only1 token").await).await);
    Laptop::complete_login(laptop.command(BINARY).args(["ctl", "login", &production]), "Ann").await;

    for (own, other) in [(&trial, &production), (&production, &trial)] {
        for line in [
            format!("only1 token --url {own}"),
            format!("only1mcp ctl token --url {own}"),
            format!("CLAUDE_CODE_MCP_SERVER_URL={own}/mcp only1mcp ctl token"),
        ] {
            let token = laptop.run(&line).await;
            assert!(accepts(own, &token).await && !accepts(other, &token).await, "{line}");
        }
    }
    assert!(laptop.try_run("only1 token").await.unwrap_err().contains("NO_ADDRESS"));
    let status = laptop.json("only1 status -o json").await;
    assert_eq!(status["gateway"], production);
    assert_eq!(status["saved_logins"], serde_json::json!([production, trial]));

    let directory = laptop.home.path().join(".config/only1mcp");
    for path in std::fs::read_dir(&directory).unwrap().map(|entry| entry.unwrap().path()).chain([directory]) {
        assert_eq!(path.metadata().unwrap().permissions().mode() & 0o077, 0, "{}", path.display());
    }

    let token = laptop.run(&format!("only1 token --url {trial}")).await;
    // A new login leaves the earlier one to its runs, up to a bound, and a logout ends them all.
    laptop.log_in(&trial, "Ann").await;
    let second = laptop.run(&format!("only1 token --url {trial}")).await;
    for _ in 1..16 {
        laptop.log_in(&trial, "Ann").await;
    }
    assert!(accepts(&trial, &token).await);
    laptop.log_in(&trial, "Ann").await;
    assert!(!accepts(&trial, &token).await && accepts(&trial, &second).await);
    laptop.run(&format!("only1 logout --url {trial}")).await;
    assert!(!accepts(&trial, &second).await);
    assert!(
        laptop.try_run(&format!("only1 token --url {trial}")).await.unwrap_err().contains("NOT_LOGGED_IN")
    );

    // The saved token has not expired when an administrator ends its login.
    let key = laptop.json("only1mcp ctl whoami -o json").await["key"].as_str().unwrap().to_owned();
    clusters[1].ctl(1, &["key", "revoke", &key, "--tenant", "acme", "--wait"]).await;
    let ended = laptop.try_run("only1 token").await.unwrap_err();
    assert!(ended.contains(&format!("login {production}`")) && ended.contains("LOGIN_ENDED"), "{ended}");
}
