//! The released clients of other systems: Windows under Wine, and Linux on arm64 under qemu. Those for macOS cannot run
//! here, so only their files are checked.

use std::fs;
use std::path::{Path, PathBuf};

use aws_lc_rs::digest::{SHA256, digest};
use only1mcp_test_support::peers::peer;
use serde_json::Value;
use tokio::process::Command;

use super::Laptop;
use super::network::{HOST, balancer, proxy};
use crate::cluster::{BINARY, Cluster};
use crate::mcp::Client;

const CALL: [&str; 3] = ["call", "demo__echo", r#"{"text":"from afar"}"#];

/// Builds a client as a release does, which takes minutes the first time.
async fn build(file: &str, directory: &Path) -> PathBuf {
    output(
        Command::new(Path::new(BINARY).with_file_name("xtask"))
            .args(["clients", file, "--out"])
            .arg(directory),
    )
    .await;
    let path = directory.join(file);
    assert!(path.metadata().unwrap().len() < 10_000_000, "{file} is too large");
    path
}

async fn output(command: &mut Command) -> String {
    let output = command.output().await.unwrap();
    let text = String::from_utf8_lossy(&output.stdout).trim().to_owned();
    assert!(output.status.success(), "{command:?}: {text}\n{}", String::from_utf8_lossy(&output.stderr));
    text
}

/// Logs in, calls a tool, and then does that with TLS through a proxy. Returns the gateway's address.
async fn log_in_and_call(cluster: &Cluster, laptop: &Laptop, only1: impl Fn() -> Command) -> String {
    let address = format!("{}/t/acme", cluster.http_url(1));
    Laptop::complete_login(only1().args(["login", &address]), "Ann").await;
    assert!(output(only1().args(CALL)).await.contains("from afar"));

    let (port, certificate) = balancer(format!("127.0.0.1:{}", cluster.http_port(1))).await;
    let (proxy_port, requests) = proxy(port).await;
    fs::write(laptop.home.path().join("ca.pem"), certificate).unwrap();
    let mut job = only1();
    job.env("ONLY1MCP_URL", format!("https://{HOST}:{port}/t/acme"))
        .env("ONLY1MCP_KEY", cluster.key("developer"));
    job.env("HTTPS_PROXY", format!("http://127.0.0.1:{proxy_port}")).args(CALL);
    assert!(String::from_utf8_lossy(&job.output().await.unwrap().stderr).contains("UNTRUSTED_CERTIFICATE"));
    assert!(output(job.env("ONLY1MCP_CA", "ca.pem")).await.contains("from afar"));
    assert!(requests.lock().concat().starts_with(&format!("CONNECT {HOST}:{port} ")));
    address
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_the_static_linux_clients_log_in_and_call_a_tool() {
    let directory = tempfile::tempdir().unwrap();
    let arm = build("only1-linux-aarch64", directory.path()).await;
    let intel = build("only1-linux-x86_64", directory.path()).await;
    let cluster = Cluster::start_at(8_700, &["--nodes", "1"], &[]).await;
    for (runner, client) in [(peer("qemu-aarch64"), arm), (PathBuf::from("env"), intel)] {
        let headers = output(Command::new("readelf").arg("--program-headers").arg(&client)).await;
        assert!(headers.contains("LOAD") && !headers.contains("INTERP"), "it needs a C library: {headers}");
        let laptop = Laptop::new();
        let only1 = || {
            let mut command = laptop.command(&runner);
            command.arg(&client);
            command
        };
        log_in_and_call(&cluster, &laptop, only1).await;
        assert_eq!(laptop.run("cd .config; stat -c %a only1mcp only1mcp/*.json").await, "700\n600");
    }
}

/// A Windows machine, whose background processes end with the test.
struct Wine(Laptop);

impl Wine {
    fn command(&self, program: &str) -> Command {
        let mut command = self.0.command(peer("wine"));
        command.env("WINEDEBUG", "-all").env("WINEDLLOVERRIDES", "mscoree,mshtml,winemenubuilder.exe=");
        command.env("WINEPATH", r"C:\Program Files\npm").arg(program);
        command
    }

    /// Returns the local path of a file on drive C.
    fn file(&self, path: &str) -> PathBuf {
        self.0.home.path().join(".wine/drive_c").join(path.trim_start_matches(r"C:\").replace('\\', "/"))
    }
}

impl Drop for Wine {
    fn drop(&mut self) {
        let _ = self.0.command(peer("wineserver")).arg("--kill").as_std_mut().status();
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_the_windows_client_logs_in_connects_and_runs_an_agent() {
    let wine = Wine(Laptop::new());
    let built = build("only1-windows-x86_64.exe", wine.0.home.path()).await;
    // The background processes inherit the streams of the first command, so these must not be pipes.
    assert!(wine.command("wineboot").stderr(std::process::Stdio::null()).status().await.unwrap().success());
    let profile = wine.file(&output(wine.command("cmd").args(["/c", "echo %USERPROFILE%"])).await);
    let programs = wine.file(r"C:\Program Files\npm");
    fs::create_dir(&programs).unwrap();
    fs::rename(built, programs.join("only1.exe")).unwrap();
    // npm installs an agent as a batch file.
    fs::write(programs.join("claude.cmd"), "@only1 token\r\n@exit /b 7\r\n").unwrap();
    let only1 = || wine.command("only1");
    let cluster = Cluster::start_at(8_800, &["--nodes", "1"], &[]).await;
    let address = log_in_and_call(&cluster, &wine.0, only1).await;
    let status = async |token: &str| Client::new(&format!("{address}/mcp"), token).initialize().await.status;

    // Wine does not enforce access control lists. Windows keeps other users out of this directory.
    let saved = wine.0.run("find . -name 'login*.json' -printf '%h\\n'").await;
    assert_eq!(wine.0.home.path().join(saved), profile.join("AppData/Local/only1mcp"));

    output(only1().arg("connect")).await;
    let settings: Value = serde_json::from_slice(&fs::read(profile.join(".claude.json")).unwrap()).unwrap();
    let helper = settings["mcpServers"]["only1mcp"]["headersHelper"].as_str().unwrap();
    fs::write(programs.join("helper.cmd"), format!("@{helper}\r\n")).unwrap();
    let headers: Value =
        serde_json::from_str(&output(wine.command("cmd").args(["/c", "helper"])).await).unwrap();
    let token = headers["Authorization"].as_str().unwrap().strip_prefix("Bearer ").unwrap();
    assert_eq!(status(token).await, 200);

    let run = only1().args(["run", "--budget", "1USD", "--", "claude"]).output().await.unwrap();
    let [credential, report] = [run.stdout, run.stderr].map(|bytes| String::from_utf8(bytes).unwrap());
    assert!(run.status.code() == Some(7) && report.contains(" ended: "), "{}: {report}", run.status);
    assert!(!["", token].contains(&credential.trim()));
    assert_eq!(status(credential.trim()).await, 401);
}

#[tokio::test]
async fn extended_the_macos_clients_have_their_architecture_and_a_valid_signature_on_arm64() {
    const EXECUTABLE: usize = 2;
    const LOAD_DYLIB: usize = 0xc;
    const CODE_SIGNATURE: usize = 0x1d;
    const BUILD_VERSION: usize = 0x32;
    let directory = tempfile::tempdir().unwrap();
    for (name, cpu) in [("only1-macos-aarch64", 0x0100_000c), ("only1-macos-x86_64", 0x0100_0007)] {
        let file = fs::read(build(name, directory.path()).await).unwrap();
        let word = |at: usize| u32::from_le_bytes(*file[at..].first_chunk().unwrap()) as usize;
        assert_eq!([word(0), word(4), word(12)], [0xfeed_facf, cpu, EXECUTABLE], "{name}");
        let commands = |kind| {
            let all = std::iter::successors(Some(32_usize), |at| Some(at + word(at + 4))).take(word(16));
            all.filter(move |at| word(*at) == kind)
        };
        assert_eq!(commands(BUILD_VERSION).map(|at| word(at + 12) >> 16).collect::<Vec<_>>(), [11], "{name}");
        assert!(commands(LOAD_DYLIB).all(|at| file[at + word(at + 8)..].starts_with(b"/usr/lib/")), "{name}");
        if name.ends_with("aarch64") {
            let (code, signature) = file.split_at(word(commands(CODE_SIGNATURE).next().unwrap() + 8));
            assert_is_signed(code, signature);
        }
    }
}

/// macOS on arm64 kills a process unless each page has the hash that the signature's code directory lists.
fn assert_is_signed(code: &[u8], signature: &[u8]) {
    let word = |bytes: &[u8], at: usize| u32::from_be_bytes(*bytes[at..].first_chunk().unwrap()) as usize;
    let directory = &signature[word(signature, 16)..];
    assert_eq!(
        [word(signature, 0), word(directory, 0), word(directory, 32)],
        [0xfade_0cc0, 0xfade_0c02, code.len()]
    );
    let hashes: Vec<u8> =
        code.chunks(1 << directory[39]).flat_map(|page| digest(&SHA256, page).as_ref().to_vec()).collect();
    assert!(directory[word(directory, 16)..].starts_with(&hashes));
}
