//! Guards on the source code of a serving node: no task escapes supervision, and nothing bypasses the log's queue.

use std::collections::BTreeMap;
use std::path::Path;

/// Directories and files that a serving node does not run.
const NOT_SERVING: &str = "
    node/ctl node/only1 node/dev/demo node/plan storage/history/sql node/src/accelerated node/src/cli.rs node/src/confine.rs node/src/dev
    node/src/doctor node/src/keys node/src/log_loss node/src/offline node/src/print.rs node/src/serve/check/mod.rs
    node/src/sql_engine.rs node/src/witness node/tls/src/pki/command.rs raft/consensus/src/openraft_suite.rs
";

/// The direct spawns in each file, and why they need no `Tasks`.
const DIRECT_SPAWNS: &str = "
    api/admin/src/budgets/earlier.rs 1 one count, repeated by a supervised task
    api/admin/src/costs/upkeep.rs 1 one turn of a tenant, repeated by a supervised task
    api/admin/src/health.rs 1 one request or stream
    api/admin/src/long_read.rs 1 one request or stream
    api/admin/src/principals/mail.rs 1 one request or stream
    api/admin/src/read_ahead.rs 1 one unit of a scan
    api/admin/src/watch.rs 1 one request or stream
    api/mcp/gateway/src/call/conclude.rs 1 one call or session
    api/mcp/gateway/src/catalog/review.rs 3 one review of tools
    api/mcp/gateway/src/probe.rs 1 one call or session
    api/mcp/gateway/src/reconciler.rs 1 one answer to an upstream
    api/mcp/gateway/src/request/running.rs 1 one call or session
    api/mcp/gateway/src/sessionless/listen.rs 1 one call or session
    api/mcp/gateway/src/tasks/run.rs 1 one call or session
    api/mcp/runtime/src/lifecycle.rs 1 spawns supervised tasks
    api/mcp/sessions/src/pool/answers.rs 1 one call or session
    api/mcp/sessions/src/pool/connections.rs 2 one listing or connection
    api/mcp/sessions/src/pool/listing.rs 1 one listing or connection
    api/mcp/sessions/src/pool/recovery.rs 1 one listing or connection
    api/mcp/sessions/src/pool/shared_listing.rs 1 one listing or connection
    api/mcp/sessions/src/pool/trial.rs 1 one listing or connection
    api/mcp/sessions/src/pool/warm.rs 1 one listing or connection
    api/mcp/sessions/src/session/slot.rs 1 one listing or connection
    api/mcp/sessions/src/store/named_links.rs 1 one request or stream
    api/mcp/upstreams/src/connection/health.rs 1 one exchange or connection
    api/mcp/upstreams/src/exchange/context.rs 3 one exchange or connection
    api/mcp/upstreams/src/homes/hosted.rs 2 one process; one grace period after an answer
    api/mcp/upstreams/src/homes/remote.rs 1 one process
    api/mcp/upstreams/src/http/link.rs 1 one exchange or connection
    api/mcp/upstreams/src/http/openapi.rs 1 one exchange or connection
    api/mcp/upstreams/src/http/sse_link.rs 1 one exchange or connection
    api/mcp/upstreams/src/http/wire.rs 1 one exchange or connection
    api/mcp/upstreams/src/install.rs 1 one exchange or connection
    api/mcp/upstreams/src/link.rs 1 one exchange or connection
    api/mcp/upstreams/src/modern/link.rs 1 one exchange or connection
    api/mcp/upstreams/src/modern/listen.rs 2 one exchange or connection
    api/mcp/upstreams/src/process/child.rs 1 one process
    api/mcp/upstreams/src/process/stdio.rs 1 one exchange or connection
    api/mcp/upstreams/src/state/health_check.rs 1 the checks of one replica while it is used
    api/models/proxy/src/exchange.rs 1 one call
    node/outbound/src/http/keep_alive.rs 1 one exchange or connection
    api/identity/src/issuers.rs 1 one fetch
    api/identity/ldap/src/connection.rs 1 one connection
    api/identity/login/src/console/renewal.rs 1 one renewal
    api/identity/login/src/lease/check.rs 1 one renewal
    api/identity/login/src/lease/job.rs 1 one provider, started again by a supervised task
    api/identity/login/src/upstream/tokens.rs 1 one renewal
    api/delivery/sinks/src/receiver/postgres.rs 1 one connection
    api/protection/sandbox/src/watch.rs 1 in ESSENTIAL_THREADS
    node/ports/src/front.rs 1 awaited by the caller
    node/ports/src/threads.rs 1 awaited by the caller
    node/src/serve/backup/job.rs 1 one backup, awaited by a supervised task
    node/src/serve/control.rs 1 one request
    node/src/serve/http/front.rs 1 spawns a supervised task
    node/protocols/src/listed/seek.rs 1 awaited before the node is a member
    node/src/serve/run.rs 2 one request
    node/src/telemetry/logging.rs 1 in ESSENTIAL_THREADS
    node/tls/src/tls/accept.rs 2 one handshake; the accept loop, whose end also ends its port's essential task
    node/tls/src/tls/http.rs 1 one connection
    raft/cluster/src/derived/worker.rs 1 one unit, awaited by a supervised task
    raft/cluster/src/tasks.rs 3 spawns supervised tasks
    raft/enforcer/src/delivered_tokens.rs 1 the pending tokens of one key
    raft/consensus/src/snapshot.rs 1 one snapshot
    raft/proofs/src/exported/read.rs 1 joined by the caller
    storage/backup/src/bucket.rs 2 the thread of one open bucket; one request, awaited by the caller
    storage/keys/src/pkcs11/module.rs 1 started again by the next request
    storage/src/file_journal.rs 1 in ESSENTIAL_THREADS
    storage/src/wal/log.rs 1 in ESSENTIAL_THREADS
";

/// Counts the lines outside tests that `matches` accepts, by file.
fn count_lines(matches: impl Fn(&str) -> bool) -> BTreeMap<String, usize> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).parent().unwrap();
    let mut left = Vec::from(
        ["api", "node", "proto/files", "proto/src", "proto/text", "raft", "storage"].map(str::to_owned),
    );
    let mut counts = BTreeMap::new();
    while let Some(path) = left.pop() {
        let is_test = ["tests", "tests.rs", "test-support", "benches", "examples", "build.rs"]
            .iter()
            .any(|end| path.ends_with(end));
        if is_test || NOT_SERVING.split_whitespace().any(|skipped| skipped == path) {
            continue;
        }
        if let Ok(entries) = std::fs::read_dir(root.join(&path)) {
            left.extend(entries.map(|entry| format!("{path}/{}", entry.unwrap().file_name().display())));
        } else if path.ends_with(".rs") {
            let text = std::fs::read_to_string(root.join(&path)).unwrap();
            let product = text.lines().take_while(|line| !line.ends_with("mod tests {"));
            counts.insert(path, product.filter(|line| matches(line)).count());
        }
    }
    counts.retain(|_, count| *count > 0);
    counts
}

#[test]
fn every_long_lived_task_is_supervised() {
    // Without an argument, `spawn` starts a process.
    let mut found = count_lines(|line| {
        line.contains("spawn")
            && !line.contains("spawn()")
            && ["spawn(", "spawn_on(", "spawn_local("].iter().any(|call| line.contains(call))
    });
    for line in DIRECT_SPAWNS.trim().lines() {
        let words: Vec<_> = line.split_whitespace().collect();
        let count = found.remove(words[0]).unwrap_or(0);
        assert_eq!(count.to_string(), words[1], "the spawns in {} have changed", words[0]);
    }
    assert!(
        found.is_empty(),
        "use `only1mcp_cluster::Tasks`, or list short-lived work in DIRECT_SPAWNS: {found:?}"
    );
}

#[test]
fn serving_node_prints_only_through_its_log() {
    let direct = ["print!", "println!", "io::stdout", "io::stderr", "Stdio::inherit"];
    let found =
        count_lines(|line| !line.contains("is_terminal") && direct.iter().any(|text| line.contains(text)));
    // The log's own output, the message before an abort, and a warning in a process without a log.
    let allowed = ["node/src/telemetry/logging.rs", "node/tls/src/host.rs", "storage/backup/src/warning.rs"];
    assert_eq!(found, BTreeMap::from(allowed.map(|file| (file.to_owned(), 1))), "use `tracing`");
}
