//! An operator who types the manual's commands into a shell in a cluster's directory.

use std::path::PathBuf;
use std::process::Stdio;

use super::documented;
use super::manual::shell_line;
use crate::cluster::{BINARY, Cluster};

/// Small segments, so that few calls close some.
pub const ENVIRONMENT: [(&str, &str); 1] = [("ONLY1MCP_TEST_SEGMENT_EVENTS", "16")];

/// The manual's example paths, and those of this cluster.
const PATHS: [(&str, &str); 5] = [
    ("/backups/only1mcp", "backups"),
    ("/var/lib/only1mcp", "node-1"),
    // Changing a key file locks its directory, and `dev` holds the lock of its own.
    ("node-1.keys", "keys/node-1.keys"),
    ("node-r.yaml", "node-1.yaml"),
    ("node-5.yaml", "node-1.yaml"),
];

/// A page, and a heading on it.
#[derive(Clone, Copy)]
pub struct Runbook(pub &'static str, pub &'static str);

pub const BACKUPS: &str = "operations/backup-and-restore.md";
pub const BACK_UP: Runbook = Runbook(BACKUPS, "Create backups");
pub const RESTORE: Runbook = Runbook(BACKUPS, "Restore");
pub const LOST_MAJORITY: Runbook = Runbook(BACKUPS, "Lost majority");

/// The working directory of the operator's shell, and its credentials for `ctl`.
pub struct Terminal {
    pub directory: PathBuf,
    pub endpoint: String,
    pub ca: &'static str,
    pub key: String,
}

impl Terminal {
    pub fn of(cluster: &Cluster) -> Self {
        Self {
            directory: cluster.path(""),
            endpoint: format!("https://127.0.0.1:{}", cluster.http_port(1) + 2),
            ca: "pki/ca.pem",
            key: cluster.root_key(),
        }
    }

    /// Runs a shell line, with `flags` added to `only1mcp`. Returns both output streams.
    pub async fn attempt(&self, line: &str, flags: &str) -> Result<String, String> {
        assert!(!line.contains(" /"), "a path is outside the cluster's directory: {line}");
        let output = tokio::process::Command::new("sh")
            .args(["-c", &format!("only1mcp() {{ \"$0\" \"$@\" {flags}; }}\n{line}"), BINARY])
            .current_dir(&self.directory)
            .env("ONLY1MCP_ENDPOINT", &self.endpoint)
            .env("ONLY1MCP_CA", self.ca)
            .env("ONLY1MCP_KEY", &self.key)
            .stdin(Stdio::null())
            .kill_on_drop(true)
            .output()
            .await
            .unwrap();
        let text = format!("$ {line}\n{}", String::from_utf8_lossy(&[output.stdout, output.stderr].concat()));
        if output.status.success() { Ok(text) } else { Err(text) }
    }

    pub async fn run(&self, line: &str) -> String {
        self.attempt(line, "").await.unwrap_or_else(|output| panic!("{output}"))
    }
}

fn localize(text: &str) -> String {
    PATHS.iter().fold(text.to_owned(), |text, (example, own)| text.replace(example, own))
}

impl Runbook {
    /// Returns the command that contains `words`.
    pub fn line(self, words: &str) -> String {
        localize(&shell_line(self.0, self.1, words))
    }

    /// Returns the setting under `cluster` that the procedure names with `word`.
    pub fn cluster_field(self, word: &str) -> String {
        self.line(word).strip_prefix("cluster.").unwrap().to_owned()
    }

    /// Runs the command that contains `words`, with `flags` added. Returns both output streams.
    pub async fn attempt(self, cluster: &Cluster, words: &str, flags: &str) -> Result<String, String> {
        Terminal::of(cluster).attempt(&self.line(words), flags).await
    }

    pub async fn run(self, cluster: &Cluster, words: &str) -> String {
        Terminal::of(cluster).run(&self.line(words)).await
    }

    pub async fn fails_with(self, cluster: &Cluster, words: &str, expected: &str) {
        let output = self.attempt(cluster, words, "").await.unwrap_err();
        assert!(output.contains(expected), "{output}");
    }

    /// Follows the procedure's `serve` command. The cluster starts the process, so that it ends with the test.
    pub async fn serve(self, cluster: &mut Cluster, number: usize) {
        let command = localize(&documented(self.0, self.1, "only1mcp serve").join(" "));
        assert_eq!(command, format!("serve --config node-{number}.yaml"));
        start(cluster, number).await;
    }
}

pub async fn start(cluster: &mut Cluster, number: usize) {
    cluster.spawn_in(number, &ENVIRONMENT);
    cluster.wait_ready(number).await;
}

pub async fn stop(cluster: &mut Cluster, number: usize) {
    cluster.signal(number, "TERM");
    cluster.wait_ended(number).await;
}

pub fn edit(cluster: &Cluster, file: &str, old: &str, new: &str) {
    let text = std::fs::read_to_string(cluster.path(file)).unwrap();
    assert!(text.contains(old), "{text}");
    std::fs::write(cluster.path(file), text.replace(old, new)).unwrap();
}

/// Replaces a data directory by what a new ext4 volume holds.
pub fn new_volume(cluster: &Cluster, directory: &str) {
    drop(std::fs::remove_dir_all(cluster.path(directory)));
    std::fs::create_dir_all(cluster.path(directory).join("lost+found")).unwrap();
}
