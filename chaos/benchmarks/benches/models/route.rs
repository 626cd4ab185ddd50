//! The routes from the client to the provider that are compared.

use std::cell::Cell;
use std::net::SocketAddr;
use std::path::Path;
use std::time::Duration;

use serde_json::Value;

use super::litellm;
use super::namespace::LoopbackOnly;
use super::prompt::MODEL;
use crate::common::cluster::{Cluster, Encryption};
use crate::common::nginx::Nginx;
use crate::common::{Guard, echo};

const UNBUFFERED: &str =
    "proxy_buffering off; proxy_request_buffering off; client_max_body_size 0; proxy_read_timeout 600s;";
/// Makes each answer cost 3 USD.
const PRICE: &str = "--line uncached_input=100/1M --line output=1000/1M";
const CALL_USD: u64 = 3;

pub enum Server {
    Direct,
    Nginx(Nginx),
    LiteLlm(Guard),
    Node(Box<Cluster>),
}

pub struct Route {
    pub name: String,
    pub address: SocketAddr,
    pub key: String,
    pub server: Server,
    /// The verified answers.
    pub calls: Cell<u64>,
}

impl Route {
    fn new(name: &str, address: SocketAddr, key: &str, server: Server) -> Self {
        Self { name: name.to_owned(), address, key: key.to_owned(), server, calls: Cell::new(0) }
    }

    pub fn direct(provider: SocketAddr) -> Self {
        Self::new("direct", provider, "unused", Server::Direct)
    }

    pub async fn nginx(directory: &Path, provider: SocketAddr) -> Self {
        let nginx = Nginx::start_with(directory, provider, UNBUFFERED).await;
        Self::new("nginx", nginx.address, "unused", Server::Nginx(nginx))
    }

    pub async fn litellm(confined: &LoopbackOnly, directory: &Path, provider: SocketAddr) -> Self {
        let (address, process) = litellm::start(confined, directory, provider).await;
        Self::new("LiteLLM", address, litellm::KEY, Server::LiteLlm(process))
    }

    /// Starts a node with a price and a hard budget.
    pub async fn node(name: &str, program: &str, directory: &Path, provider: SocketAddr) -> Self {
        std::fs::create_dir(directory).unwrap();
        let cluster =
            Cluster::start_with(program, directory, 1, echo::start().await, 0, Encryption::On).await;
        let tenant = cluster.about["tenants"][0].clone();
        let id = tenant["id"].as_str().unwrap();
        for command in [
            format!(
                "model provider add mock --tenant {id} --preset compatible --url http://{provider}/v1 --no-test \
                 --model {MODEL} --context-tokens 2000000 --output-tokens 4096"
            ),
            format!("price set mock --tenant {id} --model mock/{MODEL} {PRICE}"),
            format!(
                "tenant update {id} --seal-mode sealed --quota max_tokens_per_day=unlimited \
                 --quota max_requests_per_minute=100000000 --quota max_concurrent_requests=100000"
            ),
            format!("budget set bench --tenant {id} --amount 10000000USD --per-period month --wait"),
        ] {
            cluster.ctl(&command.split(' ').collect::<Vec<_>>());
        }
        let key = tenant["keys"]["admin"].as_str().unwrap();
        Self::new(name, cluster.addresses[0], key, Server::Node(Box::new(cluster)))
    }

    pub fn apply_recommended_rules(&self, directory: &Path) {
        let Server::Node(cluster) = &self.server else { return };
        cluster.apply_recommended_rules(directory);
    }

    pub fn pid(&self) -> Option<u32> {
        match &self.server {
            Server::Direct => None,
            Server::Nginx(nginx) => Some(nginx.pid()),
            Server::LiteLlm(process) => Some(process.pid()),
            Server::Node(cluster) => Some(cluster.pids()[0]),
        }
    }

    /// Checks that a node has charged its hard budget exactly the price of its answers.
    pub async fn verify_charges(&self) {
        let Server::Node(cluster) = &self.server else { return };
        let tenant = cluster.about["tenants"][0]["id"].as_str().unwrap();
        let (expected, mut shown) = ((self.calls.get() * CALL_USD).to_string(), String::new());
        for _ in 0..50 {
            shown = cluster.ctl_output(&["budget", "show", "bench", "--tenant", tenant, "--output", "json"]);
            let accounts: Value = serde_json::from_str(&shown).unwrap();
            if accounts[0]["posted"] == expected.as_str() && accounts[0]["hard"] == true {
                return;
            }
            tokio::time::sleep(Duration::from_millis(200)).await;
        }
        panic!("{} has not charged {expected} USD: {shown}", self.name);
    }
}
