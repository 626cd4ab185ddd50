//! Clients that keep calling while the cluster is broken, and remember the answers.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use parking_lot::Mutex;
use serde_json::json;
use tokio::task::JoinSet;
use tokio::time::{Duration, Instant};

use crate::cluster::{Cluster, PATIENCE};
use crate::mcp::Receipt;

/// The pause after a refusal or a broken connection.
const PAUSE: Duration = Duration::from_millis(50);

#[derive(Default)]
struct Shared {
    stop: AtomicBool,
    answered: AtomicU64,
    receipts: Mutex<Vec<Receipt>>,
    refused: Mutex<Vec<String>>,
}

pub struct Load {
    shared: Arc<Shared>,
    clients: JoinSet<()>,
}

/// All answers that the clients got.
pub struct Answers {
    pub receipts: Vec<Receipt>,
    /// Every response that was not a sealed answer. Broken connections are not counted.
    pub refused: Vec<String>,
}

impl Load {
    /// Starts `clients` on each of `nodes`, each with a session of its own.
    pub async fn start(cluster: &Cluster, nodes: &[usize], clients: usize) -> Self {
        let shared = Arc::new(Shared::default());
        // Quotas are tested elsewhere (`quotas.rs`).
        let lifted = ["tenant", "update", "acme", "--quota", "max_requests_per_minute=unlimited"];
        cluster.ctl(nodes[0], &lifted).await;
        let mut tasks = JoinSet::new();
        for node in nodes {
            for number in 0..clients {
                let mut client = cluster.client(*node, &cluster.key("admin")).await;
                let shared = shared.clone();
                let node = *node;
                tasks.spawn(async move {
                    let mut count = 0;
                    while !shared.stop.load(Ordering::Relaxed) {
                        count += 1;
                        let text = format!("node {node}, client {number}, call {count}");
                        // A broken connection gives no result.
                        let Ok(exchange) = client.try_call("demo__echo", json!({"text": text})).await else {
                            tokio::time::sleep(PAUSE).await;
                            continue;
                        };
                        match exchange.receipt() {
                            Some(receipt) => {
                                assert_eq!(exchange.text(), Some(text.as_str()), "another call's answer");
                                shared.answered.fetch_add(1, Ordering::Relaxed);
                                shared.receipts.lock().push(receipt);
                            }
                            None => {
                                let what = format!("node {node}: {} {}", exchange.status, exchange.answer);
                                shared.refused.lock().push(what);
                                // Repeating at once would take CPU time from the nodes.
                                tokio::time::sleep(PAUSE).await;
                            }
                        }
                    }
                });
            }
        }
        Self { shared, clients: tasks }
    }

    /// Waits until `calls` more calls are answered.
    pub async fn more(&self, calls: u64) {
        let goal = self.shared.answered.load(Ordering::Relaxed) + calls;
        let until = Instant::now() + PATIENCE;
        while self.shared.answered.load(Ordering::Relaxed) < goal {
            if Instant::now() >= until {
                let left = goal - self.shared.answered.load(Ordering::Relaxed);
                let refused = self.shared.refused.lock();
                panic!(
                    "{left} of {calls} more calls are not answered; refused {}, at last {:?}",
                    refused.len(),
                    refused.last()
                );
            }
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    }

    pub async fn end(mut self) -> Answers {
        self.shared.stop.store(true, Ordering::Relaxed);
        while let Some(ended) = self.clients.join_next().await {
            ended.unwrap();
        }
        Answers {
            receipts: std::mem::take(&mut self.shared.receipts.lock()),
            refused: std::mem::take(&mut self.shared.refused.lock()),
        }
    }
}
