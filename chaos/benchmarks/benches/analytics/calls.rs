//! One client's calls through the node, alone or while queries run.

use std::path::Path;
use std::process::Command;
use std::time::{Duration, Instant};

use only1mcp_company::history::server::Server;
use only1mcp_node::dev::mcp_client::McpClient;
use serde_json::json;

use crate::common::{Guard, Latencies, pick_ports};

pub struct Caller {
    key: String,
    _upstream: Guard,
}

impl Caller {
    /// Starts the demo server, and creates a key for its tool.
    pub fn prepare(program: &Path, server: &Server<'_>) -> Self {
        let port = pick_ports(1);
        let upstream = Guard::start(Command::new(program).args(["demo", "--port", &port.to_string()]));
        while std::net::TcpStream::connect(("127.0.0.1", port)).is_err() {
            std::thread::sleep(Duration::from_millis(20));
        }
        let ctl = |line: &str| server.ctl(&format!("{line} --tenant bench --wait")).unwrap();
        server
            .ctl("tenant create bench --tier enterprise --quota max_requests_per_minute=unlimited")
            .unwrap();
        ctl(&format!("upstream add demo --url http://127.0.0.1:{port}/mcp"));
        ctl("principal create caller");
        ctl("grant create --principal caller --role admin");
        let key = ctl("key create --principal caller")["key"].as_str().unwrap().to_owned();
        Self { key, _upstream: upstream }
    }

    /// Calls one at a time for `length`, while `query` runs again and again.
    pub fn latencies(&self, server: &Server<'_>, length: Duration, query: Option<&str>) -> Latencies {
        let mut latencies = Latencies::default();
        let calling = async {
            let mut client = McpClient::new(&server.mcp_url(), &self.key);
            client.initialize().await.unwrap();
            let until = Instant::now() + length;
            while Instant::now() < until {
                let began = Instant::now();
                let answer = client.call("demo__echo", json!({"text": "x"})).await.unwrap().answer;
                latencies.add(began.elapsed());
                assert!(
                    answer["result"]["content"].is_array() && answer["result"]["isError"] != true,
                    "{answer}"
                );
            }
        };
        std::thread::scope(|scope| {
            let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
            let calls = scope.spawn(move || runtime.block_on(calling));
            while let Some(query) = query.filter(|_| !calls.is_finished()) {
                super::queries::sql(server, query);
            }
        });
        latencies
    }
}
