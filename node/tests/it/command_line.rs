//! `ctl` as people type it: outputs that the next command can read, helpful errors, and several endpoints.

mod conventions;
mod tree;

use std::process::Output;

use crate::cluster::{BINARY, Cluster};

/// Runs `ctl` with plain output, and returns both streams separately.
async fn typed(cluster: &Cluster, args: &[&str], environment: &[(&str, &str)]) -> Output {
    let mut command = tokio::process::Command::new(BINARY);
    command.arg("ctl").args(args).env("ONLY1MCP_CA", cluster.path("pki/ca.pem"));
    command.env("ONLY1MCP_KEY", cluster.root_key()).envs(environment.iter().copied());
    command.kill_on_drop(true).output().await.unwrap()
}

fn text(bytes: &[u8]) -> String {
    String::from_utf8(bytes.to_vec()).unwrap()
}

fn admin(cluster: &Cluster, number: usize) -> String {
    format!("https://127.0.0.1:{}", cluster.http_port(number) + 2)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_command_output_can_be_used_as_input() {
    let mut cluster = Cluster::start(47).await;
    let endpoint = admin(&cluster, 2);
    let at = [("ONLY1MCP_ENDPOINT", endpoint.as_str())];

    // A secret or a new id is the only line on standard output. Explanations go to standard error.
    let acme = ["--tenant", "acme"];
    for (args, words) in [
        (&["key", "create", "--principal", "admin", "--ttl", "2099-12-31"][..], "shown only once"),
        (
            &["grant", "create", "--principal", "viewer", "--role", "developer", "--expires", "30d"],
            "by grant g",
        ),
        (&["webhook", "set", "hook", "--url", "http://127.0.0.1:9/x"], "shown only once"),
    ] {
        let output = typed(&cluster, &[args, &acme].concat(), &at).await;
        let (out, err) = (text(&output.stdout), text(&output.stderr));
        assert!(output.status.success() && err.contains(words), "{args:?}: {err}");
        assert!(out.lines().count() == 1 && !out.trim().contains(' '), "{args:?}: {out:?}");
        if args[0] == "key" {
            std::fs::write(cluster.path("admin.key"), out).unwrap();
        }
    }
    let token = typed(&cluster, &["cluster", "join-token", "--ttl", "1w"], &at).await;
    assert_eq!(text(&token.stdout).lines().count(), 1);
    let file = cluster.path("admin.key");
    let empty = [("ONLY1MCP_KEY", ""), ("ONLY1MCP_CERT", ""), ("ONLY1MCP_CERT_KEY", ""), at[0]];
    let who = typed(&cluster, &["whoami", "--key-file", file.to_str().unwrap()], &empty).await;
    assert!(who.status.success() && text(&who.stdout).contains("acme"), "{}", text(&who.stderr));
    // The file takes precedence over a key in the environment.
    let other = [("ONLY1MCP_KEY", "another key"), empty[1], empty[2], at[0]];
    let who = typed(&cluster, &["whoami", "--key-file", file.to_str().unwrap()], &other).await;
    assert!(who.status.success() && text(&who.stdout).contains("acme"), "{}", text(&who.stderr));

    // Errors say what to do.
    for (args, expected) in [
        (&["price", "show", "lost"][..], "there is no price \"lost\" in tenant acme"),
        (&["price", "delete", "lost"], "there is no price \"lost\" in tenant acme"),
        (
            &["role", "put", "auditor-2", "--name", "A", "--permission", "AuditVeiw"],
            "the nearest is AuditView",
        ),
    ] {
        let output = typed(&cluster, &[args, &acme].concat(), &at).await;
        assert!(
            !output.status.success() && text(&output.stderr).contains(expected),
            "{}",
            text(&output.stderr)
        );
    }
    let (http, peer) = (cluster.http_port(2), cluster.http_port(2) + 1);
    for (wrong, expected) in [
        (format!("http://127.0.0.1:{http}"), "is a node's HTTP port"),
        (format!("https://127.0.0.1:{http}"), "is a node's HTTP port"),
        (cluster.mcp_url(2), "is a node's HTTP port"),
        (format!("https://127.0.0.1:{peer}"), "is a node's peer port"),
    ] {
        let output = typed(&cluster, &["whoami", "--endpoint", &wrong], &[]).await;
        let err = text(&output.stderr);
        assert!(
            !output.status.success() && err.contains(expected) && err.contains(&endpoint),
            "{wrong}: {err}"
        );
    }

    // Reads and writes skip a dead node.
    cluster.kill(1);
    let both = format!("{},{endpoint}", admin(&cluster, 1));
    let answer = typed(&cluster, &["whoami"], &[("ONLY1MCP_ENDPOINT", &both)]).await;
    assert!(
        answer.status.success() && text(&answer.stderr).contains("; trying "),
        "{}",
        text(&answer.stderr)
    );
    let (dead, args) = (admin(&cluster, 1), ["tenant", "create", "later", "--name", "Later"]);
    let made =
        typed(&cluster, &[&["--endpoint", &dead, "--endpoint", &endpoint][..], &args].concat(), &[]).await;
    assert!(made.status.success(), "{}", text(&made.stderr));
}
