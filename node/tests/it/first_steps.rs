//! First steps with a node: errors are reported before anything is written, and interrupted steps can be continued.

use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

use only1mcp_storage::DataDirectory;
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::cluster::{BINARY, eventually, run};

/// A host with one node on three ports from `port` on. Each test has ports of its own.
pub struct Host {
    directory: TempDir,
    pub port: u16,
    pub node: Option<Child>,
}

impl Host {
    pub async fn new(port: u16) -> Self {
        let host = Self { directory: tempfile::tempdir().unwrap(), port, node: None };
        host.pki(&["ca"], "pki").await;
        host.pki(&["node", "node-1", "--ip", "127.0.0.1"], "pki").await;
        host.only1mcp(&["keys", "init", "--file", &host.text("node.keys")]).await.unwrap();
        host.configure("node-1", "");
        host
    }

    pub fn path(&self, name: &str) -> PathBuf {
        self.directory.path().join(name)
    }

    pub fn text(&self, name: &str) -> String {
        self.path(name).to_str().unwrap().to_owned()
    }

    pub fn configure(&self, name: &str, more: &str) {
        let listen = |offset| format!("'127.0.0.1:{}'", self.port + offset);
        let tls = "tls: { cert: pki/node-1.pem, key: pki/node-1-key.pem, ca: pki/ca.pem }";
        let text = format!(
            "name: {name}\ndata_dir: data\nkeys:\n  file: node.keys\npeer: {{ listen: {}, {tls} }}\n\
             admin: {{ listen: {}, {tls} }}\nhttp: {{ listen: {} }}\n{more}",
            listen(1),
            listen(2),
            listen(0)
        );
        std::fs::write(self.path("node.yaml"), text).unwrap();
    }

    /// Runs `only1mcp` and returns its output as success or error.
    async fn only1mcp(&self, args: &[&str]) -> Result<String, String> {
        let (succeeded, output) = run(args).await;
        if succeeded { Ok(output) } else { Err(output) }
    }

    pub async fn pki(&self, args: &[&str], directory: &str) {
        let directory = self.text(directory);
        self.only1mcp(&[&["pki"][..], args, &["--dir", directory.as_str()]].concat()).await.unwrap();
    }

    pub async fn with_config(&self, args: &[&str]) -> Result<String, String> {
        self.only1mcp(&[args, &["--config", self.text("node.yaml").as_str()]].concat()).await
    }

    async fn check(&self) -> Result<String, String> {
        self.with_config(&["serve", "--check"]).await
    }

    pub fn start(&mut self) {
        let log = std::fs::File::create(self.path("node.log")).unwrap();
        self.start_with(log.into(), &[]);
    }

    pub fn start_with(&mut self, log: Stdio, environment: &[(&str, &str)]) {
        let mut command = Command::new(BINARY);
        command.envs(environment.iter().copied());
        command.args(["serve", "--until-stdin-closes", "--config"]).arg(self.path("node.yaml"));
        let node = command.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(log).spawn().unwrap();
        self.node = Some(node);
    }

    pub fn kill(&mut self) {
        if let Some(mut node) = self.node.take() {
            let _ = node.kill();
            node.wait().unwrap();
        }
    }

    pub async fn waits_for_init(&self) {
        let socket = self.path("data/control.sock");
        eventually("the node waits for init", async || {
            let answer = crate::http::get(&format!("http://127.0.0.1:{}/health", self.port), None).await;
            socket.exists() && answer.is_ok_and(|answer| answer.text().contains("only1mcp init"))
        })
        .await;
    }

    pub async fn is_ready(&self) {
        let url = format!("http://127.0.0.1:{}/health/ready", self.port);
        eventually("the node is ready", async || {
            crate::http::get(&url, None).await.is_ok_and(|answer| answer.status == 200)
        })
        .await;
    }
}

impl Drop for Host {
    fn drop(&mut self) {
        self.kill();
        if std::thread::panicking() {
            eprintln!("{}", std::fs::read_to_string(self.path("node.log")).unwrap_or_default());
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn refused_init_changes_nothing_and_can_be_repeated() {
    let mut host = Host::new(27_700).await;
    host.start();
    host.waits_for_init().await;
    let refused = host.with_config(&["init", "--administrator", "Mara Muster"]).await.unwrap_err();
    assert!(refused.contains("\"Mara Muster\" cannot be the administrator's id"), "{refused}");
    assert!(!host.path("data/identity").exists());
    host.with_config(&["init", "--administrator", "mara"]).await.unwrap();
    let ready = crate::http::get("http://127.0.0.1:27700/health/ready", None).await.unwrap();
    assert_eq!(ready.status, 200, "the next command finds a node that answers");
    let again = host.with_config(&["init"]).await.unwrap_err();
    assert!(again.contains("recover-admin"), "{again}");
    // Without the administrator's id, the error lists the administrators.
    let unknown = host.with_config(&["recover-admin"]).await.unwrap_err();
    assert!(unknown.contains("mara"), "{unknown}");
    host.with_config(&["recover-admin", "--administrator", "mara"]).await.unwrap();
}

/// The node has an identity and no cluster. Earlier versions left that state after a refused `init`.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn node_interrupted_during_init_waits_for_init_again() {
    let mut host = Host::new(27_710).await;
    let identity = json!({
        "format": 1, "node": 1, "cluster_name": "only1mcp", "heartbeat_ms": 100, "election_ms_min": 500,
        "election_ms_max": 1_000, "seeds": [], "promised_ms_max": 1_000, "took_part": false,
    });
    DataDirectory::open(host.path("data")).unwrap().write_identity(identity.to_string().as_bytes()).unwrap();
    host.start();
    host.waits_for_init().await;
    host.with_config(&["init"]).await.unwrap();
    host.is_ready().await;
    host.kill();
    host.start();
    host.is_ready().await;
}

fn files(directory: &Path) -> Vec<PathBuf> {
    let mut found: Vec<PathBuf> =
        std::fs::read_dir(directory).unwrap().map(|entry| entry.unwrap().path()).collect();
    found.sort();
    found
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn check_finds_the_errors_that_prevent_a_start() {
    let host = Host::new(27_720).await;
    let before = files(host.directory.path());
    let good = host.check().await.unwrap();
    assert!(good.contains("The node can start.") && !good.contains("WRONG"), "{good}");
    assert_eq!(files(host.directory.path()), before, "the check wrote a file");

    host.configure("node-2", "");
    let wrong = [host.check().await.unwrap_err(), host.with_config(&["serve"]).await.unwrap_err()];
    for output in wrong {
        assert!(
            output.contains("`name: node-2`") && output.contains("the certificate of node node-1"),
            "{output}"
        );
    }
    host.configure("node-1", "");
    host.pki(&["ca"], "other").await;
    let own = std::fs::read(host.path("pki/ca.pem")).unwrap();
    std::fs::copy(host.path("other/ca.pem"), host.path("pki/ca.pem")).unwrap();
    let wrong = [host.check().await.unwrap_err(), host.with_config(&["serve"]).await.unwrap_err()];
    for output in wrong {
        assert!(output.contains("it was issued by another authority"), "{output}");
    }
    std::fs::write(host.path("pki/ca.pem"), own).unwrap();
    let key = std::fs::read(host.path("pki/node-1-key.pem")).unwrap();
    std::fs::copy(host.path("other/ca-key.pem"), host.path("pki/node-1-key.pem")).unwrap();
    let wrong = [host.check().await.unwrap_err(), host.with_config(&["serve"]).await.unwrap_err()];
    for output in wrong {
        assert!(output.contains("does not belong to the certificate"), "{output}");
    }
    std::fs::write(host.path("pki/node-1-key.pem"), key).unwrap();

    // Several errors are all reported.
    let taken = std::net::TcpListener::bind(("127.0.0.1", host.port)).unwrap();
    host.configure("node-1", "disk_low_bytes: 1\njoin: { peers: ['10.0.0.1'], token_file: none.token }\n");
    let output = host.check().await.unwrap_err();
    for named in ["disk_low_bytes", "none.token", "is taken", "3 problems found"] {
        assert!(output.contains(named), "{named}:\n{output}");
    }
    drop(taken);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_data_directory_of_another_node_is_refused() {
    let mut host = Host::new(27_730).await;
    host.start();
    host.waits_for_init().await;
    host.with_config(&["init"]).await.unwrap();
    host.is_ready().await;
    let running = host.check().await.unwrap();
    assert!(running.contains("on which a node is running"), "{running}");
    host.kill();
    host.pki(&["node", "node-2"], "pki").await;
    host.configure("node-2", "");
    let text = std::fs::read_to_string(host.path("node.yaml")).unwrap();
    std::fs::write(host.path("node.yaml"), text.replace("pki/node-1", "pki/node-2")).unwrap();
    let recover = ["cluster", "recover", "--unsafe", "--yes-i-lost-the-majority"];
    for args in [&["serve", "--check"][..], &["serve"], &recover] {
        let output = host.with_config(args).await.unwrap_err();
        assert!(output.contains("is the data directory of node-1"), "{args:?}: {output}");
    }
}

/// Saves the file again as Notepad would.
fn as_windows(path: &Path, encode: impl Fn(&str) -> Vec<u8>) {
    let text = std::fs::read_to_string(path).unwrap();
    std::fs::write(path, encode(&text.replace('\n', "\r\n"))).unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn node_files_may_have_any_text_encoding() {
    let host = Host::new(27_740).await;
    let marked = |text: &str| format!("\u{feff}{text}").into_bytes();
    let utf16 = |text: &str| -> Vec<u8> {
        std::iter::once(0xfeff).chain(text.encode_utf16()).flat_map(u16::to_le_bytes).collect()
    };
    let names =
        ["node.yaml", "node.keys", "pki/node-1.pem", "pki/node-1-key.pem", "pki/ca.pem", "pki/ca-key.pem"];
    for name in names {
        let clean = std::fs::read(host.path(name)).unwrap();
        as_windows(&host.path(name), marked);
        host.check().await.unwrap();
        std::fs::write(host.path(name), clean).unwrap();
        as_windows(&host.path(name), utf16);
        host.check().await.unwrap();
    }
    host.pki(&["node", "node-2"], "pki").await;
    std::fs::write(host.path("node.yaml"), "name: node-1\ndata_dir: data\nkeys:\n\tfile: node.keys\n")
        .unwrap();
    let output = host.check().await.unwrap_err();
    assert!(output.contains("line 4 is indented with a tab"), "{output}");
}

/// A run of `only1mcp dev` in a temporary directory.
struct Dev {
    directory: TempDir,
    child: Option<Child>,
}

impl Dev {
    fn start(&mut self, args: &[&str]) {
        // The file of an earlier run would look like that of this one.
        let _ = std::fs::remove_file(self.path("dev.json"));
        let log = std::fs::OpenOptions::new().create(true).append(true).open(self.path("dev.log")).unwrap();
        let mut command = Command::new(BINARY);
        command.args(["dev", "--dir"]).arg(self.directory.path()).args(args);
        command.stdin(Stdio::null()).stdout(log.try_clone().unwrap()).stderr(log);
        self.child = Some(command.spawn().unwrap());
    }

    fn path(&self, name: &str) -> PathBuf {
        self.directory.path().join(name)
    }

    async fn wait(&mut self, what: &str, holds: impl Fn(&Self) -> bool) {
        eventually(what, async || {
            let ended = self.child.as_mut().unwrap().try_wait().unwrap();
            let log = || std::fs::read_to_string(self.path("dev.log")).unwrap();
            assert!(ended.is_none(), "dev ended before {what}:\n{}", log());
            holds(self)
        })
        .await;
    }

    /// Waits until the cluster is ready. Returns its keys and addresses.
    async fn ready(&mut self) -> Value {
        self.wait("dev is ready", |dev| dev.path("dev.json").exists()).await;
        serde_json::from_slice(&std::fs::read(self.path("dev.json")).unwrap()).unwrap()
    }

    fn end(&mut self, signal: &str) {
        let mut child = self.child.take().unwrap();
        Command::new("kill").args([signal, &child.id().to_string()]).status().unwrap();
        child.wait().unwrap();
    }

    async fn refused(&self, args: &[&str]) -> String {
        let dir = self.directory.path().to_str().unwrap();
        let (succeeded, output) = run(&[&["dev", "--dir", dir][..], args].concat()).await;
        assert!(!succeeded, "{args:?}: {output}");
        output
    }
}

impl Drop for Dev {
    fn drop(&mut self) {
        if self.child.is_some() {
            self.end("-TERM");
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_interrupted_dev_continues_with_its_cluster() {
    let mut dev = Dev { directory: tempfile::tempdir().unwrap(), child: None };
    let port = ["--base-port", "27800"];
    let has_key = |dev: &Dev, what: &str| {
        std::fs::read_to_string(dev.path("dev-keys.json")).is_ok_and(|text| text.contains(what))
    };
    // Each condition is the first sign of a further step.
    type Trace<'a> = (&'a str, &'a dyn Fn(&Dev) -> bool);
    let traces: [Trace<'_>; 7] = [
        ("the authority has its key", &|dev| dev.path("pki/ca-key.pem").exists()),
        ("node 1 has a directory", &|dev| dev.path("node-1/lock").exists()),
        ("node 1 has an identity", &|dev| dev.path("node-1/identity").exists()),
        ("the cluster is formed", &|dev| has_key(dev, "\"root_key\": \"o")),
        ("node 2 has a directory", &|dev| dev.path("node-2/lock").exists()),
        ("node 3 has an identity", &|dev| dev.path("node-3/identity").exists()),
        ("a tenant exists", &|dev| has_key(dev, "acme")),
    ];
    for (what, trace) in traces {
        dev.start(&port);
        dev.wait(what, trace).await;
        dev.end("-KILL");
    }
    dev.start(&port);
    let first = dev.ready().await;
    let another = dev.refused(&port).await;
    assert!(another.contains("another `only1mcp dev` runs"), "{another}");
    assert!(dev.path("dev.json").exists(), "a second start removed dev.json");
    dev.end("-TERM");

    let taken = std::net::TcpListener::bind("127.0.0.1:27811").unwrap();
    let refused = dev.refused(&[]).await;
    assert!(refused.contains("port 27811, which node 1 needs, is taken"), "{refused}");
    drop(taken);
    for (args, expected) in
        [(["--base-port", "27850"], "omit --base-port"), (["--nodes", "5"], "omit --nodes")]
    {
        let refused = dev.refused(&args).await;
        assert!(refused.contains(expected), "{refused}");
    }
    dev.start(&[]);
    let second = dev.ready().await;
    assert_eq!((&first["root_key"], &first["tenants"]), (&second["root_key"], &second["tenants"]));
    let key = second["tenants"][1]["keys"]["developer"].as_str().unwrap();
    let mut client = crate::mcp::Client::new(second["nodes"][2]["mcp_url"].as_str().unwrap(), key);
    assert_eq!(client.initialize().await.status, 200);
    assert_eq!(client.call("demo__echo", json!({"text": "still here"})).await.text(), Some("still here"));
}

#[tokio::test]
async fn dev_refuses_a_foreign_certificate_authority() {
    let dev = Dev { directory: tempfile::tempdir().unwrap(), child: None };
    let dir = dev.path("pki");
    let (made, output) = run(&["pki", "ca", "--dir", dir.to_str().unwrap()]).await;
    assert!(made, "{output}");
    let refused = dev.refused(&["--base-port", "27850"]).await;
    assert!(refused.contains("did not make them"), "{refused}");
    assert_eq!(files(&dir).len(), 2);
}
