//! The tenant that asks for ten times one of its quotas. Its other quotas are lifted, so that they do not help.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use bytes::Bytes;
use tokio::task::JoinSet;
use tokio::time::{Duration, Instant, sleep, sleep_until, timeout_at};

use crate::common::cluster::Cluster;
use crate::common::load::{Client, Target};

const TENANT: usize = 1;
const LIFTED: [&str; 4] =
    ["max_requests_per_minute", "max_concurrent_requests", "bandwidth_mbps", "max_connections"];

#[derive(Clone, Copy, PartialEq)]
pub enum Abuse {
    Calls,
    Bandwidth,
    Processes,
    Connections,
}

impl Abuse {
    pub const ALL: [Self; 4] = [Self::Calls, Self::Bandwidth, Self::Processes, Self::Connections];

    pub fn quota(self) -> &'static str {
        match self {
            Self::Calls => "max_requests_per_minute=1000",
            Self::Bandwidth => "bandwidth_mbps=10",
            Self::Processes => "cpu_millicores=500",
            Self::Connections => "max_connections=20",
        }
    }

    /// How many clients there are, how often each sends, and the bytes of a call's text.
    fn load(self) -> (u32, Duration, usize) {
        match self {
            // 10,000 a minute.
            Self::Calls => (30, Duration::from_millis(180), 60),
            // 100 Mbit a second, there and back together.
            Self::Bandwidth => (125, Duration::from_secs(1), 50_000),
            // One session, whose upstream keeps five processes busy.
            Self::Processes => (1, Duration::from_secs(1), 60),
            // Each connects and opens a session, again and again until it has one.
            Self::Connections => (200, Duration::from_secs(1), 60),
        }
    }
}

pub struct Abuser {
    abuse: Abuse,
    targets: Vec<Target>,
    lasts: Duration,
    /// Served and refused.
    counts: Arc<[AtomicU64; 2]>,
}

impl Abuser {
    pub async fn prepare(cluster: &Cluster, abuse: Abuse, program: &str, lasts: Duration) -> Self {
        let tenant = cluster.about["tenants"][TENANT]["id"].as_str().unwrap();
        let set = |quota: &str| cluster.ctl(&["tenant", "update", tenant, "--quota", quota, "--wait"]);
        LIFTED.iter().for_each(|quota| set(&format!("{quota}=unlimited")));
        let mut targets = cluster.sessions_of(TENANT, cluster.addresses.len()).await;
        set(abuse.quota());
        if abuse == Abuse::Processes {
            let busy = format!("timeout {} sh -c 'while :; do :; done' & ", lasts.as_secs_f64()).repeat(5);
            let script = format!("{busy}exec '{program}' demo --stdio");
            let program =
                ["--command", "/bin/sh", "--arg=-c", "--arg", &script, "--allow-read", program, "--wait"];
            cluster.ctl(&[&["upstream", "add", "busy", "--tenant", tenant], program.as_slice()].concat());
            // Its trial has started them.
            sleep(lasts).await;
        }
        for target in targets.iter_mut().filter(|_| matches!(abuse, Abuse::Processes | Abuse::Connections)) {
            target.session = None;
            target.tool = if abuse == Abuse::Processes { "busy__echo" } else { target.tool };
        }
        Self { abuse, targets, lasts, counts: Arc::default() }
    }

    pub fn counts(&self) -> (u64, u64) {
        (self.counts[0].load(Ordering::Relaxed), self.counts[1].load(Ordering::Relaxed))
    }

    /// A client that is made to wait sends its next request as soon as it can.
    pub async fn run(&self) {
        let ((clients, every, bytes), began) = (self.abuse.load(), Instant::now());
        let mut tasks = JoinSet::new();
        for (number, target) in (0..clients).zip(self.targets.iter().cycle().cloned()) {
            let (counts, text, first) =
                (self.counts.clone(), "x".repeat(bytes), began + every * number / clients);
            tasks.spawn(timeout_at(began + self.lasts, async move {
                let mut open = None;
                for turn in 0.. {
                    sleep_until(first + every * turn).await;
                    if open.is_none() {
                        let mut client = Client::connect(target.clone()).await;
                        let has_session =
                            target.session.is_some() || matches!(client.initialize().await, Ok(Some(_)));
                        open = has_session.then_some(client);
                    }
                    let answer = match &mut open {
                        Some(client) => client.post(call(target.tool, &text)).await.ok(),
                        None => None,
                    };
                    let is_served = answer.is_some_and(|(_, _, body)| is_result(&body));
                    counts[usize::from(!is_served)].fetch_add(1, Ordering::Relaxed);
                }
            }));
        }
        tasks.join_all().await;
    }
}

fn call(tool: &str, text: &str) -> String {
    static NEXT_ID: AtomicU64 = AtomicU64::new(1);
    let id = NEXT_ID.fetch_add(1, Ordering::Relaxed);
    format!(
        r#"{{"jsonrpc":"2.0","id":{id},"method":"tools/call","params":{{"name":"{tool}","arguments":{{"text":"{text}"}}}}}}"#
    )
}

fn is_result(body: &Bytes) -> bool {
    memchr::memmem::find(body, b"\"result\"").is_some()
}
