//! Advice for a node whose Raft log is damaged. Waiting, or starting a majority, is not enough for it.

/// Returns the remedy, if the reason why a node is not ready is damage to its log.
pub fn log_damage_advice(why_not_ready: &str) -> Option<&'static str> {
    if why_not_ready.contains("COMMITTED_ENTRIES_OVERWRITTEN") {
        return Some("it does not recover: run `only1mcp cluster lost-events` on its host, then replace it");
    }
    why_not_ready.contains("LOG_INCOMPLETE").then_some(
        "start every other voter: no timeout ends this wait. `only1mcp cluster accept-log-loss` does, and may lose \
         acknowledged writes",
    )
}
