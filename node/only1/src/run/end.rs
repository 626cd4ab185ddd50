//! Ends a run through any node that answers, even if `only1 run` is killed, and describes what it has used.

use std::io::{self, Write as _};
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use rust_decimal::Decimal;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::child::detach;
use crate::login::now_ms;
use crate::own::spend_text;
use crate::{Address, Failure, Gateway, text_of};

/// How often each address is tried: enough to outlast an election, and to get past a bad node behind a balancer.
const ROUNDS: usize = 12;
const PAUSE: Duration = Duration::from_millis(500);
/// A node waits up to 3 seconds for the cost of the last calls.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(6);
const TRYING_MS_MAX: u64 = 45_000;

/// What is needed to end a run.
#[derive(Serialize, Deserialize)]
pub(super) struct LiveRun {
    pub(super) credential: String,
    /// The gateway's address, and then that of each node.
    pub(super) addresses: Vec<Address>,
    pub(super) ca: Option<PathBuf>,
    pub(super) directory: Option<PathBuf>,
}

impl LiveRun {
    /// Starts this program again, to end the run if this process dies first. `command` leads to its `run` command.
    pub(super) fn start_watcher(&self, command: &[&str]) -> io::Result<Child> {
        let mut watcher = Command::new(std::env::current_exe()?);
        watcher
            .args(command)
            .arg("--watch")
            .stdin(Stdio::piped())
            .stdout(Stdio::null())
            .stderr(Stdio::null());
        let watcher = detach(&mut watcher).spawn()?;
        watcher.stdin.as_ref().ok_or(io::ErrorKind::BrokenPipe)?.write_all(&serde_json::to_vec(self)?)?;
        Ok(watcher)
    }

    /// The input ends when the process that wrote it does.
    pub(super) fn watch() -> anyhow::Result<()> {
        let run: Self = serde_json::from_reader(io::stdin().lock())?;
        let first = run.addresses.first().ok_or(io::Error::from(io::ErrorKind::InvalidInput))?;
        Ok(run.end(&Gateway::new(first.clone(), run.ca.as_deref())?).map(drop)?)
    }

    /// Returns the run's summary.
    /// Errors: the last failure at the gateway's own address.
    pub(super) fn end(&self, gateway: &Gateway) -> Result<Value, Failure> {
        if let Some(directory) = &self.directory {
            let _ = std::fs::remove_dir_all(directory);
        }
        let (deadline, mut round) = (now_ms().saturating_add(TRYING_MS_MAX), 0);
        let revoke = |address: &Address, round| {
            let mut node = gateway.with_timeout(ANSWER_TIMEOUT).rotated(round);
            node.address = address.clone();
            node.post_form("revoke", &[("token", &self.credential)])
        };
        loop {
            let failure = match revoke(&gateway.address, round) {
                Err(failure) if failure.is_temporary() => failure,
                outcome => return outcome,
            };
            // Only a node that reports the run has ended it: the address may lead elsewhere from this network.
            let nodes = self.addresses.iter().filter(|node| **node != gateway.address && now_ms() < deadline);
            let mut summaries = nodes.filter_map(|node| revoke(node, round).ok());
            if let Some(summary) = summaries.find(|summary| summary.get("run").is_some()) {
                return Ok(summary);
            }
            round += 1;
            if round == ROUNDS || now_ms() >= deadline {
                return Err(failure);
            }
            std::thread::sleep(PAUSE);
        }
    }
}

/// Returns the gateway's address, and those of the nodes that a token exchange has listed.
pub(super) fn addresses(gateway: &Address, started: &Value) -> Vec<Address> {
    let scheme = gateway.origin().split(':').next().unwrap_or_default();
    // A node's loopback address would lead to this machine.
    let is_loopback = |host: &str| ["127.", "[::1]", "localhost"].iter().any(|start| host.starts_with(start));
    let is_local = gateway.origin().rsplit('/').next().is_some_and(is_loopback);
    let nodes =
        started.get("nodes").and_then(Value::as_array).into_iter().flatten().filter_map(Value::as_str);
    let nodes = nodes.filter(|node| is_local || !is_loopback(node));
    let nodes = nodes.filter_map(|node| format!("{scheme}://{node}/t/{}", gateway.tenant()).parse().ok());
    [gateway.clone()].into_iter().chain(nodes).collect()
}

pub(super) fn describe(id: &str, summary: &Value) -> String {
    let usd = |name| text_of(summary, name)?.parse::<Decimal>().ok();
    let Some(cost) = usd("cost_usd") else {
        return format!("it is no longer listed; see `only1mcp ctl cost report --where run={id}`");
    };
    let number = |name| summary.get(name).and_then(Value::as_u64).unwrap_or_default();
    let count = |name, noun| format!("{} {noun}{}", number(name), if number(name) == 1 { "" } else { "s" });
    let mut parts = vec![
        spend_text(cost, usd("budget_usd"), number("open_calls") + number("unpriced_calls") > 0),
        count("model_calls", "model call"),
        count("tool_calls", "tool call"),
    ];
    let notes =
        [("refusals", "refused"), ("open_calls", "not settled yet"), ("unpriced_calls", "without a price")];
    parts.extend(
        notes
            .iter()
            .filter(|(name, _)| number(name) > 0)
            .map(|(name, note)| format!("{} {note}", number(name))),
    );
    parts.join(", ")
}
