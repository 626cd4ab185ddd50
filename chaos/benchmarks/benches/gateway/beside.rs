//! Another gateway for comparison, started by a command of the user's.

use std::net::SocketAddr;
use std::os::unix::process::CommandExt as _;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use crate::common::load::{Client, Target};
use crate::common::{Guard, pick_ports};

const READY: Duration = Duration::from_secs(120);
/// The bearer token of every request, so that the other gateway can authenticate calls as ours does.
const KEY: &str = "bench-key";

pub struct Beside {
    address: SocketAddr,
    process: Guard,
}

impl Beside {
    /// Runs `command` in a shell, and waits until it listens.
    pub async fn start(command: &str, directory: &Path, upstream: SocketAddr) -> Self {
        let address = SocketAddr::from(([127, 0, 0, 1], pick_ports(1)));
        let log = directory.join("beside.log");
        let file = std::fs::File::create(&log).unwrap();
        let process = Guard::start(
            Command::new("sh")
                .args(["-c", command])
                // Cargo runs benchmarks in their package's directory.
                .current_dir(Path::new(env!("CARGO_MANIFEST_DIR")).join("../.."))
                .env("UPSTREAM", format!("http://{upstream}/mcp"))
                .env("PORT", address.port().to_string())
                .env("KEY", KEY)
                .process_group(0)
                .stdin(Stdio::null())
                .stdout(file.try_clone().unwrap())
                .stderr(file),
        );
        let (mut beside, until) = (Self { address, process }, Instant::now() + READY);
        while tokio::net::TcpStream::connect(address).await.is_err() {
            let output = || std::fs::read_to_string(&log).unwrap_or_default();
            assert!(!beside.process.ended(), "--beside: the command ended: {}", output());
            assert!(Instant::now() < until, "--beside: nothing listens on {address} ($PORT): {}", output());
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
        beside
    }

    /// Opens an MCP session for each client, and finds the name under which the gateway offers the echo tool.
    pub async fn targets(&self, count: usize) -> Vec<Target> {
        let mut target = Target { key: Some(KEY.to_owned()), ..Target::new(self.address, "") };
        let mut client = Client::connect(target.clone()).await;
        client.initialize().await.unwrap();
        let list = r#"{"jsonrpc":"2.0","id":"list","method":"tools/list"}"#;
        let (_, _, list) = client.post(list.to_owned()).await.unwrap();
        let list: &'static str = String::from_utf8_lossy(&list).into_owned().leak();
        let tool = list.split('"').find(|text| text.ends_with("echo"));
        target.tool = tool.unwrap_or_else(|| panic!("--beside: no tool's name ends with `echo`: {list}"));
        let mut targets = Vec::new();
        for _ in 0..count {
            let session = Client::connect(target.clone()).await.initialize().await.unwrap();
            targets.push(Target { session, ..target.clone() });
        }
        targets
    }

    /// Returns all processes that the command started.
    pub fn pids(&self) -> Vec<u32> {
        let group = |pid: &u32| {
            let stat = std::fs::read_to_string(format!("/proc/{pid}/stat")).ok()?;
            stat.rsplit_once(')')?.1.split_whitespace().nth(2)?.parse().ok()
        };
        let all = std::fs::read_dir("/proc").unwrap().flatten();
        let all = all.filter_map(|entry| entry.file_name().to_str()?.parse().ok());
        all.filter(|pid| group(pid) == Some(self.process.pid())).collect()
    }
}

impl Drop for Beside {
    fn drop(&mut self) {
        let group = format!("-{}", self.process.pid());
        let _ = Command::new("kill").args(["-TERM", "--", &group]).stderr(Stdio::null()).status();
    }
}
