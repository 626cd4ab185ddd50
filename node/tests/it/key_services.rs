//! A cluster moves from key files to a real Vault and SoftHSM, rotates, erases and restarts.

use only1mcp_keys_test_support::softhsm;
use only1mcp_keys_test_support::vault_server::Vault;
use serde_json::{Value, json};

use crate::cluster::{Cluster, eventually, run_in};

struct Site {
    cluster: Cluster,
    softhsm_conf: String,
}

impl Site {
    fn path(&self, name: &str) -> String {
        self.cluster.path(name).display().to_string()
    }

    async fn try_run(&self, number: usize, command: &str) -> (bool, String) {
        let config = self.path(&format!("node-{number}.yaml"));
        let args = Vec::from_iter(command.split(' ').chain(["--config", &config]));
        run_in(&args, &[("SOFTHSM2_CONF", &self.softhsm_conf)]).await
    }

    async fn run(&self, number: usize, command: &str) -> String {
        let (done, output) = self.try_run(number, command).await;
        assert!(done, "{command}: {output}");
        output
    }

    async fn ctl(&self, number: usize, command: &str) -> Value {
        self.cluster.ctl(number, &Vec::from_iter(command.split(' '))).await
    }

    /// Replaces a node's section `keys:`, and returns its former configuration.
    fn set_keys(&self, number: usize, keys: &Value) -> String {
        let file = self.path(&format!("node-{number}.yaml"));
        let text = std::fs::read_to_string(&file).unwrap();
        let mut config: Value = serde_norway::from_str(&text).unwrap();
        config["keys"] = keys.clone();
        std::fs::write(file, serde_norway::to_string(&config).unwrap()).unwrap();
        text
    }

    async fn stop(&mut self, number: usize) {
        self.cluster.signal(number, "TERM");
        self.cluster.wait_ended(number).await;
    }

    fn spawn(&mut self, number: usize) {
        self.cluster.spawn_in(number, &[("SOFTHSM2_CONF", &self.softhsm_conf)]);
    }

    async fn migrate(&mut self, number: usize, mut keys: Value) {
        let previous = self.path(&format!("previous-{number}.yaml"));
        keys["previous"] = json!(previous);
        std::fs::write(previous, self.set_keys(number, &keys)).unwrap();
        self.run(number, "keys init --if-missing").await;
        assert!(self.try_run(number, "keys rewrap").await.1.contains("stop the node first"));
        self.stop(number).await;
        self.run(number, "keys rewrap").await;
        self.spawn(number);
        self.cluster.wait_ready(number).await;
    }

    async fn wait_sealed(&self, number: usize, why: &str) {
        let url = format!("{}/health", self.cluster.http_url(number));
        eventually(why, async || {
            crate::http::get(&url, None).await.is_ok_and(|health| health.text().contains(why))
        })
        .await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_cluster_moves_to_vault_and_an_hsm() {
    let (vault, cluster) = (Vault::start(), Cluster::start_at(18_400, &[], &[]).await);
    cluster.keep_demo();
    let token = cluster.path("hsm");
    let mut site = Site { cluster, softhsm_conf: softhsm::create_token(&token) };
    let sections = [vault.keys_section(), vault.keys_section(), softhsm::keys_section(&token)];
    for name in ["kept", "erased"] {
        site.ctl(1, &format!("principal create {name} --tenant acme --email {name}@example.org")).await;
    }
    let backups = format!("{} --keys {}", site.path("backups"), site.path("node-1.yaml"));
    site.ctl(1, &format!("backup create --to {backups}")).await;

    for (number, keys) in (1..).zip(&sections) {
        site.migrate(number, keys.clone()).await;
    }
    site.ctl(1, &format!("backup verify --from {backups}")).await;
    assert_eq!(
        site.ctl(1, &format!("backup rewrap --from {backups}")).await["wrapped_by"],
        json!(["only1mcp"])
    );
    for (number, keys) in (1..).zip(&sections) {
        site.set_keys(number, keys);
    }
    std::fs::remove_dir_all(site.path("keys")).unwrap();

    for number in [1, 3] {
        for command in ["keys add", "keys rewrap", "keys rotate"] {
            site.run(number, command).await;
        }
        assert!(site.run(number, "keys show").await.contains("seals, wrapped by only1mcp:v2"));
    }
    assert!(site.run(2, "keys rotate --archive").await.contains("archive key 2"));
    site.ctl(1, &format!("backup verify --from {backups}")).await;

    let dedicated = || Vec::from_iter(vault.transit_keys().into_iter().filter(|key| key.contains("-own-")));
    let before = dedicated();
    site.ctl(1, "subject erase erased --tenant acme").await;
    site.ctl(1, "erasure renew").await;
    eventually("the erasure is final", async || {
        site.ctl(1, "subject show erased --tenant acme").await["unrecoverable_since"]
            .as_str()
            .is_some_and(|at| !at.is_empty())
    })
    .await;
    let after = dedicated();
    assert!(
        before.len() == 2 && after.len() == 2 && after.iter().all(|key| !before.contains(key)),
        "{after:?}"
    );

    // Somebody tidies up in Vault. SIGHUP runs the checks for the next start.
    for key in &after {
        vault.root("POST", &format!("transit/keys/{key}/config"), json!({"deletion_allowed": true}));
        vault.root("DELETE", &format!("transit/keys/{key}"), Value::Null);
    }
    for number in [1, 2] {
        site.cluster.signal(number, "HUP");
        let log = format!("node-{number}.log");
        eventually("the lost key is replaced", async || site.cluster.log(&log).contains("KEY_WRAPPED_AGAIN"))
            .await;
    }
    assert_eq!(dedicated().len(), 2);

    vault.seal();
    site.cluster.end(1).await;
    site.spawn(1);
    site.wait_sealed(1, "Vault is sealed").await;
    let mut client = site.cluster.client(2, &site.cluster.key("developer")).await;
    assert!(client.call("demo__echo", json!({"text": "x"})).await.receipt().is_some());
    vault.unseal();
    site.cluster.wait_ready(1).await;

    assert_eq!(site.cluster.end(3).await, Some(0));
    site.run(3, "doctor").await;
    std::fs::write(token.join("pin"), "wrong-pin").unwrap();
    assert!(site.try_run(3, "serve --check").await.1.contains("PinIncorrect"));
    site.spawn(3);
    site.wait_sealed(3, "PIN_REJECTED").await;
    assert!(!site.cluster.log("node-3.log").contains("PinIncorrect"), "the next process tried it again");
    std::fs::write(token.join("pin"), softhsm::PIN).unwrap();
    site.cluster.wait_ready(3).await;
    for number in [1, 3] {
        assert!(
            site.ctl(number, "principal show kept --tenant acme")
                .await
                .to_string()
                .contains("kept@example.org")
        );
    }
}
