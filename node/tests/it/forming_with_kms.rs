//! Forming a cluster with AWS KMS, which may not find a key for a while after creating it.

use std::path::Path;
use std::process::{Child, Command, Stdio};

use aws_sdk_kms::Client;
use only1mcp_keys_test_support::moto::{Fault, Moto, Proxy, REGION};
use tempfile::TempDir;

use crate::cluster::{BINARY, eventually, run, run_in};

const PORT: u16 = 25_710;
const SECRETS: [(&str, &str); 3] = [
    ("AWS_ACCESS_KEY_ID", "AKIATEST"),
    ("AWS_SECRET_ACCESS_KEY", "the-secret-of-the-test"),
    ("AWS_EC2_METADATA_DISABLED", "true"),
];

/// A single node, which is killed when dropped.
struct Node {
    directory: TempDir,
    child: Option<Child>,
}

impl Node {
    async fn prepare(keys: &str) -> Self {
        let directory = tempfile::tempdir().unwrap();
        let pki = directory.path().join("pki");
        let pki = pki.to_str().unwrap();
        let (made, output) = run(&["pki", "ca", "--dir", pki]).await;
        assert!(made, "{output}");
        let (made, output) =
            run(&["pki", "node", "node-1", "--ip", "127.0.0.1", "--dir", pki, "--out", pki]).await;
        assert!(made, "{output}");
        let tls = format!("{{ cert: {pki}/node-1.pem, key: {pki}/node-1-key.pem, ca: {pki}/ca.pem }}");
        let config = format!(
            "name: node-1\ndata_dir: data\npeer: {{ listen: '127.0.0.1:{}', tls: {tls} }}\n\
             admin: {{ listen: '127.0.0.1:{}', tls: {tls} }}\nhttp: {{ listen: '127.0.0.1:{PORT}' }}\n{keys}\n",
            PORT + 1,
            PORT + 2,
        );
        std::fs::write(directory.path().join("node.yaml"), config).unwrap();
        Self { directory, child: None }
    }

    fn path(&self, name: &str) -> String {
        self.directory.path().join(name).to_str().unwrap().to_owned()
    }

    fn start(&mut self) {
        let log = std::fs::OpenOptions::new().create(true).append(true).open(self.path("log")).unwrap();
        let child = Command::new(BINARY)
            .args(["serve", "--until-stdin-closes", "--config", &self.path("node.yaml")])
            .envs(SECRETS)
            .stdin(Stdio::piped())
            .stdout(log.try_clone().unwrap())
            .stderr(log)
            .spawn();
        self.child = Some(child.unwrap());
    }

    fn end(&mut self) {
        if let Some(mut child) = self.child.take() {
            let _ = child.kill();
            let _ = child.wait();
        }
    }

    fn log(&self) -> String {
        std::fs::read_to_string(self.path("log")).unwrap_or_default()
    }

    async fn is_ready(&self) -> bool {
        let url = format!("http://127.0.0.1:{PORT}/health/ready");
        crate::http::get(&url, None).await.is_ok_and(|answer| answer.status == 200)
    }

    async fn ctl(&self, key: &str, args: &[&str]) -> (bool, String) {
        let (endpoint, ca) = (format!("https://127.0.0.1:{}", PORT + 2), self.path("pki/ca.pem"));
        let environment =
            [("ONLY1MCP_ENDPOINT", endpoint.as_str()), ("ONLY1MCP_CA", ca.as_str()), ("ONLY1MCP_KEY", key)];
        run_in(&[&["ctl", "--output", "json"], args].concat(), &environment).await
    }
}

impl Drop for Node {
    fn drop(&mut self) {
        self.end();
        if std::thread::panicking() {
            eprintln!("{}", self.log());
        }
    }
}

/// The number of keys in KMS.
async fn key_count(client: &Client) -> usize {
    client.list_keys().send().await.unwrap().keys().len()
}

/// The administrator's key among what `init` printed.
fn key_in(output: &str) -> String {
    let mut words = output.split_whitespace();
    words.find(|word| word.starts_with("o1_")).unwrap_or_else(|| panic!("no key in: {output}")).to_owned()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_init_succeeds_while_the_generation_waits_for_kms() {
    let moto = Moto::start().await;
    let kms = Proxy::start(&moto).await;
    let (arn, client) = (moto.key(REGION).await, moto.client(REGION));
    let place = format!("key_id: '{arn}', region: {REGION}, endpoint: 'http://127.0.0.1:{}'", kms.port);
    let mut node = Node::prepare(&format!("keys: {{ aws_kms: {{ {place} }} }}")).await;
    kms.set(Fault::unknown_key().at("Encrypt"));
    node.start();
    let config = node.path("node.yaml");
    let socket = Path::new(&node.path("data")).to_owned();
    eventually("the node waits to be formed", async || {
        socket.join("key-ring").exists() && node.log().contains("the data directory is open")
    })
    .await;
    let (formed, output) = run(&["init", "--config", &config, "--administrator", "root"]).await;
    assert!(formed, "{output}");
    let key = key_in(&output);
    eventually("it serves", async || node.is_ready().await).await;
    assert_eq!(key_count(&client).await, 2, "one key for data keys, one for the generation");
    // Until the generation has its key, principals with personal data are refused, and others are accepted.
    let (_, listed) = node.ctl(&key, &["cluster", "status"]).await;
    assert!(listed.contains("node-1"), "{listed}");
    let named = ["principal", "create", "ann", "--tenant", "system", "--email", "ann@example.org"];
    let (made, output) = node.ctl(&key, &named).await;
    assert!(!made && output.contains("GENERATION_WAITS"), "{output}");
    let (made, output) = node.ctl(&key, &["principal", "create", "robot", "--tenant", "system"]).await;
    assert!(made, "{output}");

    // After a restart the node continues with the same key.
    node.end();
    let waits = |node: &Node| node.log().matches("GENERATION_WAITS").count();
    let before = waits(&node);
    node.start();
    eventually("it serves again", async || node.is_ready().await).await;
    eventually("it tries again", async || waits(&node) > before).await;
    assert_eq!(key_count(&client).await, 2);
    kms.set(Fault::None);
    eventually("principals with personal data can be created", async || node.ctl(&key, &named).await.0).await;
    assert_eq!((key_count(&client).await, kms.count("CreateKey")), (2, 1));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn cluster_name_that_is_no_valid_tag_is_refused() {
    let place = "{ key_id: alias/x, region: eu-central-1, endpoint: 'http://127.0.0.1:9' }";
    let node = Node::prepare(&format!("keys: {{ aws_kms: {place}, cluster: 'prod,eu' }}")).await;
    let (started, output) = run_in(&["serve", "--config", &node.path("node.yaml")], &SECRETS).await;
    assert!(!started && output.contains("keys.cluster") && output.contains("_ . : / = + - @"), "{output}");
}
