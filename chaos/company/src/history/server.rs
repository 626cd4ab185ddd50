//! A process of `only1mcp serve`, and `ctl` commands against it.

use std::io::{Read as _, Write as _};
use std::net::TcpStream;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use only1mcp_node::config::NodeConfig;
use only1mcp_test_support::process::Guard;
use serde_json::Value;

use crate::Site;

/// The longest that a step may take.
const STEP_SECONDS: u64 = 3_600;

pub struct Server<'a> {
    program: &'a Path,
    site: &'a Site,
    key: &'a str,
    config: NodeConfig,
    log: PathBuf,
    process: Guard,
}

impl<'a> Server<'a> {
    /// Starts a node of the site, and returns when it is ready.
    pub fn start(program: &'a Path, site: &'a Site, number: u16, key: &'a str) -> Result<Self, String> {
        let file = site.config_file(number);
        let log = file.with_extension("log");
        let output = std::fs::File::create(&log).unwrap();
        let process = Guard::start(
            Command::new(program)
                .args(["serve", "--config"])
                .arg(&file)
                .stdin(Stdio::null())
                .stdout(output.try_clone().unwrap())
                .stderr(output),
        );
        let mut server = Self { program, site, key, config: NodeConfig::read(&file).unwrap(), log, process };
        server.wait_until("it is ready", |server| server.get("/health/ready").is_some())?;
        Ok(server)
    }

    pub fn pid(&self) -> u32 {
        self.process.pid()
    }

    pub fn wait_until(&mut self, what: &str, done: impl Fn(&Self) -> bool) -> Result<(), String> {
        let began = Instant::now();
        while !done(self) {
            if self.process.ended() || began.elapsed().as_secs() > STEP_SECONDS {
                let log = std::fs::read_to_string(&self.log).unwrap_or_default();
                let last = log.lines().last().unwrap_or_default();
                return Err(format!("{} ended or timed out before {what}: {last}", self.config.name));
            }
            std::thread::sleep(Duration::from_millis(25));
        }
        Ok(())
    }

    /// Returns the response from the HTTP port if its status is 200.
    fn get(&self, path: &str) -> Option<String> {
        self.get_as(self.key, path)
    }

    /// Like `Server::get`, with another key. It follows one redirect.
    pub fn get_as(&self, key: &str, path: &str) -> Option<String> {
        let mut response = self.respond(key, path)?;
        let mut headers = response.lines().take_while(|line| !line.is_empty());
        if let Some(location) = headers.find_map(|line| line.strip_prefix("location: ")) {
            response = self.respond(key, location)?;
        }
        (response.split(' ').nth(1) == Some("200")).then_some(response)
    }

    fn respond(&self, key: &str, path: &str) -> Option<String> {
        let address = self.config.http_address();
        let mut stream = TcpStream::connect(&address).ok()?;
        stream.set_read_timeout(Some(Duration::from_secs(120))).ok()?;
        let request =
            format!("GET {path} HTTP/1.0\r\nhost: {address}\r\nauthorization: Bearer {key}\r\n\r\n");
        stream.write_all(request.as_bytes()).ok()?;
        let mut response = String::new();
        stream.read_to_string(&mut response).ok()?;
        Some(response)
    }

    /// Returns the value of a metric without labels.
    pub fn metric(&self, name: &str) -> Option<f64> {
        self.get("/metrics")?
            .lines()
            .find_map(|line| line.strip_prefix(name)?.strip_prefix(' ')?.parse().ok())
    }

    /// Whether every kind of derived data is complete. A kind has no count until it has listed its files.
    pub fn has_caught_up(&self) -> bool {
        let Some(metrics) = self.get("/metrics") else { return false };
        let series = |name: &'static str| metrics.lines().filter(move |line| line.starts_with(name));
        let is_zero = |line: &&str| line.rsplit(' ').next().is_some_and(|value| value.parse() == Ok(0.0));
        series("only1mcp_derived_pending{").filter(is_zero).count()
            == series("only1mcp_derived_failing{").count()
    }

    /// Runs a `ctl` command in the site's directory, and returns its JSON output.
    pub fn ctl(&self, line: &str) -> Result<Value, String> {
        self.ctl_words(&line.split(' ').collect::<Vec<_>>(), STEP_SECONDS)
    }

    pub fn mcp_url(&self) -> String {
        format!("http://{}/mcp", self.config.http_address())
    }

    pub fn ctl_words(&self, words: &[&str], timeout_seconds: u64) -> Result<Value, String> {
        let output = Command::new(self.program)
            .arg("ctl")
            .args(words)
            .args(["--output", "json", "--timeout", &format!("{timeout_seconds}s")])
            .env("ONLY1MCP_ENDPOINT", format!("https://{}", self.config.admin_address()))
            .env("ONLY1MCP_CA", self.site.ca_file())
            .env("ONLY1MCP_KEY", self.key)
            .current_dir(self.site.root())
            .stdin(Stdio::null())
            .output()
            .unwrap();
        let failure = |why: &dyn std::fmt::Display| format!("ctl {}: {why}", words.join(" "));
        if !output.status.success() {
            return Err(failure(&String::from_utf8_lossy(&output.stderr).trim()));
        }
        serde_json::from_slice(&output.stdout).map_err(|error| failure(&error))
    }
}
