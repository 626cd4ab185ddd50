//! Callers that keep calling during faults, and remember every reply with its node and time.

use std::cell::{Cell, RefCell};
use std::rc::Rc;

use serde_json::json;
use tokio::task::{JoinSet, LocalSet};
use tokio::time::{Duration, Instant, sleep};

use crate::cluster::eventually;
use crate::faults::world::World;
use crate::faults::writer::Writer;
use crate::mcp::{Client, Receipt};

/// A pause after each call, which leaves CPU time to the nodes. Throughput is not tested here.
const PAUSE: Duration = Duration::from_millis(5);
const PAUSE_BROKEN: Duration = Duration::from_millis(50);

/// The refusals that an isolated node may give: its state is too old, an admission was not committed in time, or its
/// allowance is spent.
pub const CUT_OFF: [&str; 3] = ["stale", "audit_unavailable", "budget_unavailable"];

/// The reply to one call.
pub struct Reply {
    pub node: usize,
    pub sent: Instant,
    pub answered: Instant,
    /// The receipt of a sealed answer, or the code of a refusal.
    pub result: Result<Receipt, String>,
}

#[derive(Default)]
struct Shared {
    stop: Cell<bool>,
    replies: RefCell<Vec<Reply>>,
}

pub struct Load {
    shared: Rc<Shared>,
    clients: JoinSet<()>,
    writer: Writer,
}

impl Load {
    /// Starts `clients` on each node, each with a session of its own, and an operator who writes. Call it within a
    /// `LocalSet`.
    pub async fn start(world: &World, key: &str, clients: usize) -> Self {
        let shared = Rc::new(Shared::default());
        let mut tasks = JoinSet::new();
        for node in 1..=world.size() {
            for number in 0..clients {
                let client = world.client(node, key);
                tasks.spawn_local(keep_calling(shared.clone(), client, node, format!("{node}/{number}")));
            }
        }
        let load = Self { shared, clients: tasks, writer: Writer::start(world) };
        let began = Instant::now();
        for node in 1..=world.size() {
            load.sealed(node, began, 10).await;
        }
        load
    }

    /// The times of a node's sealed answers to calls that were sent after `since`.
    fn answer_times(&self, node: usize, since: Instant) -> Vec<Instant> {
        let replies = self.shared.replies.borrow();
        let sealed =
            replies.iter().filter(|reply| reply.node == node && reply.sent >= since && reply.result.is_ok());
        sealed.map(|reply| reply.answered).collect()
    }

    /// Waits for `count` sealed answers of a node to calls that were sent after `since`. Returns the time of the first.
    pub async fn sealed(&self, node: usize, since: Instant, count: usize) -> Instant {
        eventually(&format!("node {node} gives {count} sealed answers"), async || {
            self.answer_times(node, since).len() >= count
        })
        .await;
        *self.answer_times(node, since).iter().min().unwrap()
    }

    pub async fn end(mut self) -> Vec<Reply> {
        self.shared.stop.set(true);
        while let Some(ended) = self.clients.join_next().await {
            ended.unwrap();
        }
        self.writer.end().await;
        self.shared.replies.take()
    }
}

async fn keep_calling(shared: Rc<Shared>, mut client: Client, node: usize, name: String) {
    let mut count = 0;
    while !shared.stop.get() {
        if client.session.is_none() && !client.try_initialize().await.is_ok_and(|answer| answer.status == 200)
        {
            sleep(PAUSE_BROKEN).await;
            continue;
        }
        count += 1;
        let text = format!("{name}, call {count}");
        let sent = Instant::now();
        // A broken connection gives no result.
        let Ok(exchange) = client.try_call("demo__echo", json!({"text": text})).await else {
            client.session = None;
            sleep(PAUSE_BROKEN).await;
            continue;
        };
        let result = match exchange.receipt() {
            Some(receipt) => {
                assert_eq!(exchange.text(), Some(text.as_str()), "another call's answer");
                Ok(receipt)
            }
            None => Err(exchange
                .refusal()
                .map_or_else(|| format!("{} {}", exchange.status, exchange.answer), str::to_owned)),
        };
        shared.replies.borrow_mut().push(Reply { node, sent, answered: Instant::now(), result });
        sleep(PAUSE).await;
    }
}

/// Runs `work` in a `LocalSet`, which the callers need.
pub async fn locally<T>(work: impl Future<Output = T>) -> T {
    LocalSet::new().run_until(work).await
}

pub fn receipts(replies: &[Reply]) -> Vec<Receipt> {
    replies.iter().filter_map(|reply| reply.result.as_ref().ok()).cloned().collect()
}

/// The refusals of these nodes, each kind once.
pub fn refusals(replies: &[Reply], nodes: &[usize]) -> Vec<String> {
    let refused = replies.iter().filter(|reply| nodes.contains(&reply.node));
    let mut kinds: Vec<String> = refused.filter_map(|reply| reply.result.as_ref().err()).cloned().collect();
    kinds.sort();
    kinds.dedup();
    kinds
}
