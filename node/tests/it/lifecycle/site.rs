//! A cluster with a receiver of notifications, and the search of its outputs.

use std::collections::BTreeSet;
use std::sync::Arc;

use axum::Router;
use parking_lot::Mutex;
use serde_json::Value;
use tokio::net::TcpListener;

use crate::cluster::{BINARY, Cluster};

/// Commands that print stored data. Their arguments are separated as in [`Site::try_as`].
const READS: [&str; 9] = [
    "audit query --limit 10000",
    "export",
    "key list",
    "approval list",
    "schedule list",
    "get schedule_state",
    "get matter",
    "cost export --period this-month",
    "sql|SELECT * FROM audit_log",
];

pub struct Site {
    pub cluster: Cluster,
    /// The bodies of all requests to the receiver.
    pub received: Arc<Mutex<String>>,
    receiver: String,
}

impl Site {
    pub async fn start(base_port: u16, nodes: &str, variables: &[(&str, &str)]) -> Self {
        let program = std::env::var("ONLY1MCP_BIN").unwrap_or_else(|_| BINARY.to_owned());
        let cluster = Cluster::start_program(&program, base_port, &["--nodes", nodes], variables).await;
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let receiver = format!("http://{}", listener.local_addr().unwrap());
        let received = Arc::<Mutex<String>>::default();
        let bodies = received.clone();
        let router = Router::new().fallback(move |body: String| {
            bodies.lock().push_str(&body);
            std::future::ready("ok")
        });
        tokio::spawn(async { axum::serve(listener, router).await });
        Self { cluster, received, receiver }
    }

    /// Runs `ctl` in `acme`. The line is split at spaces, and what follows a `|` is one argument.
    pub async fn try_as(&self, key: &str, line: &str) -> Result<Value, String> {
        let mut parts = line.split('|');
        let args: Vec<&str> =
            parts.next().unwrap().split(' ').chain(parts).chain(["--tenant", "acme"]).collect();
        self.cluster.try_ctl(1, key, &args).await
    }

    pub async fn try_ctl(&self, line: &str) -> Result<Value, String> {
        self.try_as(&self.cluster.root_key(), line).await
    }

    pub async fn ctl(&self, line: &str) -> Value {
        self.try_ctl(line).await.unwrap_or_else(|error| panic!("{line}: {error}"))
    }

    pub async fn key_of(&self, principal: &str) -> String {
        self.ctl(&format!("key create --wait --principal {principal}")).await["key"]
            .as_str()
            .unwrap()
            .to_owned()
    }

    pub fn file(&self, name: &str) -> String {
        self.cluster.path(name).display().to_string()
    }

    pub async fn apply(&self, records: &str) -> Result<Value, String> {
        std::fs::write(self.file("marked.yaml"), records.replace("RECEIVER", &self.receiver)).unwrap();
        self.try_ctl(&format!("apply --yes --wait -f {}", self.file("marked.yaml"))).await
    }

    /// Returns each word that begins with `marker`, after the output that has it. It also verifies the exported chain.
    pub async fn search(&self, marker: &str, person: &str) -> BTreeSet<String> {
        let (chain, subject) = (self.file("chain.jsonl"), self.file("subject.json"));
        self.cluster.ctl(1, &["audit", "export", "--all-tenants", "--file", &chain]).await;
        let (is_valid, report) = self.cluster.run(&["audit", "verify", "--file", &chain]).await;
        assert!(is_valid, "{report}");
        self.ctl(&format!("subject export {person} --file {subject}")).await;
        let files = ["chain.jsonl", "subject.json", "node-1.log"];
        let mut outputs =
            files.map(|name| (name, std::fs::read_to_string(self.file(name)).unwrap())).to_vec();
        [chain, subject].iter().for_each(|file| std::fs::remove_file(file).unwrap());
        outputs
            .push(("metrics", self.cluster.get(1, "/metrics", Some(&self.cluster.root_key())).await.text()));
        outputs.push(("tenant list", self.cluster.ctl(1, &["tenant", "list"]).await.to_string()));
        for line in READS.into_iter().filter(|line| cfg!(feature = "sql") || !line.starts_with("sql")) {
            outputs.push((line, self.ctl(line).await.to_string()));
        }
        let found = outputs.iter().flat_map(|(name, text)| {
            let words = text
                .match_indices(marker)
                .filter_map(move |(at, _)| text[at..].split(|c: char| !c.is_alphanumeric()).next());
            words.map(move |word| format!("{name}: {word}"))
        });
        found.collect()
    }
}
