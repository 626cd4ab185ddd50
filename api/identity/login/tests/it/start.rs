//! The page for developers, and its installer in a real shell.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::PathBuf;
use std::sync::Arc;

use axum::Router;
use axum::body::{Body, to_bytes};
use axum::response::Response;
use futures_util::future::BoxFuture;
use http::{Request, StatusCode};
use http_body_util::BodyExt as _;
use only1mcp_domain::command::{Command, RecordCommand};
use only1mcp_domain::hex;
use only1mcp_domain::ids::{RecordId, TenantId};
use only1mcp_domain::model::{Provider, Tenant, TenantStatus};
use only1mcp_identity::Fetch;
use only1mcp_login::StartOptions;
use sha2::{Digest as _, Sha256};
use tempfile::TempDir;
use tokio::time::Instant;
use tower::ServiceExt as _;

use crate::records;
use crate::world::{ISSUER, World, logins};

const LINUX: &str = "only1-linux-x86_64";

struct NoNetwork;

impl Fetch for NoNetwork {
    fn send(&self, _: Request<Vec<u8>>) -> BoxFuture<'static, Result<http::Response<Vec<u8>>, String>> {
        panic!("the page asks no other host")
    }
}

struct Node {
    world: World,
    router: Router,
    directory: TempDir,
}

impl Node {
    fn new() -> Self {
        let (world, directory) = (World::new(), tempfile::tempdir().unwrap());
        for name in ["clients", "home", "bin"] {
            fs::create_dir(directory.path().join(name)).unwrap();
        }
        let options = StartOptions { clients_dir: Some(directory.path().join("clients")), has_tls: false };
        let router = logins(&world.cluster, Arc::new(NoNetwork)).start_router(options);
        Self { world, router, directory }
    }

    fn path(&self, name: &str) -> PathBuf {
        self.directory.path().join(name)
    }

    /// Replaces a client, as a package does.
    fn put_client(&self, name: &str, content: impl AsRef<[u8]>) {
        fs::write(self.path("new"), content).unwrap();
        fs::rename(self.path("new"), self.path("clients").join(name)).unwrap();
    }

    fn add_tenant(&self, id: &str, domain: Option<&str>) {
        let (name, custom_domain) = ("<b>Initech</b>".to_owned(), domain.map(str::to_owned));
        let tenant = Tenant { name, custom_domain, data_region: String::new(), ..records::tenant(id) };
        let command = Command::Record(RecordCommand::CreateTenant(Box::new(tenant)));
        self.world.cluster.command(records::operator(), command);
    }

    fn suspend(&self, id: &str) {
        let (tenant, status) = (records::tenant_id(id), TenantStatus::Suspended);
        let command = Command::SetTenantStatus { tenant, status, if_revision: None };
        self.world.cluster.command(records::operator(), command);
    }

    async fn open(&self, host: &str, path: &str) -> Response {
        let request = Request::get(path).header("host", host).body(Body::empty()).unwrap();
        self.router.clone().oneshot(request).await.unwrap()
    }

    async fn get(&self, host: &str, path: &str) -> (StatusCode, String) {
        let (head, body) = self.open(host, path).await.into_parts();
        (head.status, String::from_utf8(to_bytes(body, usize::MAX).await.unwrap().into()).unwrap())
    }

    /// Runs a line on a machine whose `uname` prints `system` and `processor`. Returns all output.
    async fn shell(&self, [system, processor]: [&str; 2], line: &str) -> Result<String, String> {
        let uname = self.path("bin/uname");
        fs::write(&uname, format!("#!/bin/sh\n[ $1 = -s ] && echo {system} || echo {processor}")).unwrap();
        fs::set_permissions(uname, fs::Permissions::from_mode(0o755)).unwrap();
        let mut command = tokio::process::Command::new("sh");
        command.env_clear().env("HOME", self.path("home")).env("SHELL", "/bin/zsh");
        command.env("PATH", format!("{}:/usr/bin:/bin", self.path("bin").display()));
        let output = command.args(["-c", line]).output().await.unwrap();
        let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
        if output.status.success() { Ok(text) } else { Err(text) }
    }
}

#[tokio::test]
async fn the_address_comes_from_configuration_and_is_never_code() {
    let node = Node::new();
    node.put_client(LINUX, "");
    for path in ["start", "install.sh", "install.ps1"] {
        let (status, text) = node.get("other.example", &format!("/t/system/{path}")).await;
        assert!(status == 200 && text.contains(ISSUER) && !text.contains("other.example"), "{text}");
        for host in ["a$(id)", "a';id;'", "a\"><b>", "a`id`", "a b", "a/b", ""] {
            assert_eq!(node.get(host, &format!("/t/plain/{path}")).await.0, 400, "{host}");
        }
        assert_eq!(node.get("a", &format!("/t/a%27b/{path}")).await.0, 404);
    }
    assert!(node.get("a", "/t/system/start").await.1.contains(&format!("only1 login {ISSUER}<")));
    for (host, url) in [
        ("mcp.example.com", "https://mcp.example.com/t/plain/install.sh"),
        ("localhost:7110", "http://localhost:7110/t/plain/install.sh"),
        ("[::1]:7110", "'http://[::1]:7110/t/plain/install.sh'"),
    ] {
        assert!(node.get(host, "/t/plain/start").await.1.contains(&format!("curl -fsSL {url} |")), "{host}");
    }

    let provider = Provider::new(TenantId::system(), RecordId::new("company").unwrap());
    let [issuer, client_id, address] = ["https://id.example", "gateway", "https://a';id"].map(str::to_owned);
    node.world.cluster.put(Provider { issuer, client_id, address, ..provider });
    assert_eq!(node.get("a", "/t/system/install.sh").await.0, 400);
}

#[tokio::test]
async fn only_a_tenant_with_a_public_address_is_revealed() {
    let node = Node::new();
    let unknown = node.get("mcp.example.com", "/t/hidden/start").await;
    assert!(unknown.1.contains("ONLY1MCP_KEY='YOUR-KEY'") && !unknown.1.contains("only1 login"));
    node.add_tenant("hidden", None);
    assert_eq!(node.get("mcp.example.com", "/t/hidden/start").await, unknown);
    node.suspend("hidden");
    assert_eq!(node.get("mcp.example.com", "/t/hidden/start").await, unknown);

    node.add_tenant("initech", Some("mcp.initech.example"));
    let page = node.get("mcp.example.com", "/t/initech/start").await.1;
    assert!(page.contains("&lt;b&gt;Initech"), "{page}");
    assert!(page.contains("ONLY1MCP_URL='https://mcp.initech.example/t/initech'"), "{page}");
    for path in ["/start", "/t/initech", "/t/initech/", "/t/initech/start/"] {
        let answer = node.open("mcp.initech.example:443", path).await;
        assert_eq!(answer.headers()["location"], "/t/initech/start");
    }
    node.suspend("initech");
    let (status, page) = node.get("mcp.example.com", "/t/initech/start").await;
    assert!(status == 403 && page.contains("tenant_suspended"), "{page}");
}

#[tokio::test]
async fn a_system_without_a_client_gets_the_line_for_cargo() {
    let node = Node::new();
    let lines = async || {
        let page = node.get("a", "/t/system/start").await.1;
        ["install.sh", "install.ps1", "cargo install"].map(|line| page.contains(line))
    };
    assert_eq!(lines().await, [false, false, true]);
    node.put_client("only1-windows-x86_64.exe", "");
    assert_eq!(lines().await, [false, true, true]);
    node.put_client(LINUX, "");
    node.put_client("only1-macos-aarch64", "");
    assert_eq!(lines().await, [true, true, false]);
    node.put_client("THIRD-PARTY", "notices");
    assert!(node.get("a", "/t/system/start").await.1.contains("href=\"clients/THIRD-PARTY\""));
    assert_eq!(node.get("a", "/t/system/clients/THIRD-PARTY").await.1, "notices");
}

#[tokio::test(start_paused = true)]
async fn downloads_share_one_rate_and_keep_their_version() {
    let node = Node::new();
    let content: Vec<u8> = (0..250_000_u32).flat_map(u32::to_le_bytes).collect();
    node.put_client(LINUX, &content);
    node.put_client("notes", "private");
    let sums = node.get("a", "/t/system/clients/SHA256SUMS").await.1;
    assert_eq!(sums, format!("{}  {LINUX}\n", hex::encode(&Sha256::digest(&content))));
    for name in ["notes", "..%2Fclients%2Fnotes", "only1-macos-x86_64"] {
        assert_eq!(node.get("a", &format!("/t/system/clients/{name}")).await.0, 404);
    }

    let path = format!("/t/system/clients/{LINUX}");
    let mut bodies = Vec::new();
    for _ in 0..8 {
        bodies.push(node.open("a", &path).await.into_body().collect());
    }
    node.put_client(LINUX, "new");
    let start = Instant::now();
    for body in futures_util::future::join_all(bodies).await {
        assert!(body.unwrap().to_bytes() == content);
    }
    // In simulated time. Each alone would take 68 ms.
    assert!(start.elapsed().as_millis() > 400, "{:?}", start.elapsed());
    assert_eq!(node.get("a", &path).await.1, "new");
}

#[tokio::test]
async fn the_install_line_verifies_installs_and_upgrades() {
    let node = Node::new();
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let host = listener.local_addr().unwrap().to_string();
    tokio::spawn(axum::serve(listener, node.router.clone()).into_future());
    let put = |name, version: &str| node.put_client(name, format!("#!/bin/sh\necho only1 {version}"));
    put(LINUX, "for Linux");
    put("only1-macos-aarch64", "for a Mac");
    let page = node.get(&host, "/t/plain/start").await.1.replace("&amp;", "&").replace("&quot;", "\"");
    let line = page.split(['<', '>']).find(|text| text.starts_with("curl ")).unwrap();
    let line = format!("{line} && only1");
    let (linux, mac) = (["Linux", "x86_64"], ["Darwin", "arm64"]);

    assert!(node.shell(mac, &line).await.unwrap().ends_with("\nonly1 for a Mac\n"));
    assert!(node.shell(linux, &line).await.unwrap().ends_with("\nonly1 for Linux\n"));
    assert!(node.shell(["Linux", "riscv64"], &line).await.unwrap_err().contains("cargo install"));

    let script = node.get(&host, "/t/plain/install.sh").await.1;
    put(LINUX, "that the script does not name");
    assert!(node.shell(linux, &script).await.unwrap_err().contains("its checksum is wrong"));
    assert_eq!(node.shell(linux, ". ~/.zshrc; only1").await.unwrap(), "only1 for Linux\n");
    assert_eq!(fs::read_dir(node.path("home/.local/bin")).unwrap().count(), 1);
    assert_eq!(fs::read_to_string(node.path("home/.zshrc")).unwrap().matches("export").count(), 1);
}
