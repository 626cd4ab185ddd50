//! `npx` downloads a server from a registry on loopback, and runs it in the sandbox.

use std::path::Path;
use std::process::Command;

use axum::routing::get;
use axum::{Json, Router};
use serde_json::json;
use tokio::net::TcpListener;

use crate::cluster::Cluster;
use crate::peers::{kit, peer};

/// Serves the package `files-server`, which starts the reference filesystem server. Returns the port.
async fn registry(work: &Path) -> u16 {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let port = listener.local_addr().unwrap().port();
    let mut manifest = json!({"name": "files-server", "version": "1.0.0", "bin": {"files-server": "start"}});
    let start = format!("#!/bin/sh\nexec '{}' \"$@\"\n", peer("mcp-server-filesystem").display());
    std::fs::create_dir(work.join("package")).unwrap();
    std::fs::write(work.join("package/package.json"), manifest.to_string()).unwrap();
    std::fs::write(work.join("package/start"), start).unwrap();
    let packed = Command::new("tar").args(["-czf", "-", "package"]).current_dir(work).output().unwrap();
    assert!(packed.status.success());
    let tarball = packed.stdout;
    manifest["dist"] = json!({"tarball": format!("http://127.0.0.1:{port}/files-server.tgz")});
    let index =
        json!({"name": "files-server", "dist-tags": {"latest": "1.0.0"}, "versions": {"1.0.0": manifest}});
    let routes = Router::new()
        .route("/files-server", get(move || std::future::ready(Json(index.clone()))))
        .route("/files-server.tgz", get(move || std::future::ready(tarball.clone())));
    tokio::spawn(async move { axum::serve(listener, routes).await });
    port
}

pub(super) async fn downloaded_server_writes_only_where_allowed(cluster: &Cluster) {
    let directory = tempfile::tempdir().unwrap();
    let port = registry(directory.path()).await.to_string();
    let [docs, drafts] = ["docs", "drafts"].map(|name| {
        let path = directory.path().canonicalize().unwrap().join(name);
        std::fs::create_dir(&path).unwrap();
        path.display().to_string()
    });
    std::fs::write(format!("{docs}/note.txt"), "a note").unwrap();
    let (dev, kit) = (cluster.path("").display().to_string(), kit().display().to_string());
    let registry = format!("npm_config_registry=http://127.0.0.1:{port}");
    // The server itself would serve all three directories.
    let command = [
        "--command",
        "npx",
        "--arg=-y",
        "--arg=files-server",
        "--arg",
        &docs,
        "--arg",
        &drafts,
        "--arg",
        &dev,
    ];
    let variables =
        ["--env", &registry, "--env", "npm_config_audit=false", "--env", "npm_config_update_notifier=false"];
    let sandbox = ["--allow-connect", &port, "--deny-https", "--allow-read", &kit, "--allow-write", &drafts];
    let add =
        [&["upstream", "add", "files", "--tenant", "system", "--wait"][..], &command, &variables, &sandbox]
            .concat();
    let added = cluster.ctl(1, &add).await;

    let mut client = cluster.client(1, &cluster.key("admin")).await;
    let read =
        client.call_until_sealed("files__read_text_file", json!({"path": format!("{docs}/note.txt")})).await;
    assert_eq!(read.text(), Some("a note"), "{added} {}", read.answer);
    client
        .call_until_sealed("files__write_file", json!({"path": format!("{drafts}/new"), "content": "new"}))
        .await;
    assert_eq!(std::fs::read_to_string(format!("{drafts}/new")).unwrap(), "new");
    for (tool, arguments) in [
        ("files__write_file", json!({"path": format!("{docs}/new"), "content": "new"})),
        ("files__read_text_file", json!({"path": cluster.path("keys/node-1.json")})),
    ] {
        let answer = client.call_until_sealed(tool, arguments).await.answer;
        assert!(answer.to_string().contains("EACCES"), "{tool} was not denied");
    }
    client.delete().await;
}
