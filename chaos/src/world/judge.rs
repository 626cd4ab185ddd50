//! Judges the end of a world: compares what the nodes hold with what clients were promised.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use only1mcp_domain::State;
use only1mcp_domain::audit::decode;

use super::{World, read_back};
use crate::invariants::{
    Final, admin, calls, chain, charged_once, cost_records, crossing, escrow, linearizable, model_calls,
    refusals, sealed_answers, spendable, steps, within_limit,
};
use crate::node::SimHost;
use crate::oracle::{Life, Oracle};
use crate::shared::{Shared, locked};

/// Checks the invariants of the product. All nodes must be up and at the same entry.
pub fn judge(world: &World) {
    let shared = &world.shared;
    let members: Vec<Arc<SimHost>> = world.members().cloned().collect();
    let end = match gather(&members) {
        Ok(end) => end,
        Err(why) => return shared.violated("the harness", why),
    };
    let living: BTreeSet<Life> =
        members.iter().filter_map(|host| host.running()).map(|running| running.life).collect();
    let mut oracle = locked(&shared.oracle);
    shared.check("P3 one chain", chain::check(&end));
    shared.check("P1 no overspend", escrow::check(&end));
    shared.check("P1 truth", within_limit::check(&end.events));
    shared.check("P1 charged once", charged_once::check(&end.events, &oracle));
    if !shared.budgets.is_empty() {
        shared.check("P1 crossing accounts", crossing::check(&end.events));
    }
    shared.check("P1 spendable", spendable::check(end.states.values(), &oracle.binding_budget));
    replay(shared, &end, &members, &mut oracle);
    shared.check("P2 sealed answers", sealed_answers::check(&end, &oracle));
    shared.check("P3 each call once", calls::check(&end, &oracle));
    match refusals::check(&end, &oracle, &living) {
        Ok(lost) => oracle.refusals_lost = lost,
        Err(what) => shared.violated("P3 each refusal once", what),
    }
    shared.check("P8 linearizability", linearizable::check(&locked(&shared.registers)));
    shared.check("P8 administration", admin::check(&end, &oracle));
    let states: Vec<_> = members.iter().filter_map(|host| host.running()).collect();
    for running in states {
        let digest = running.handle.state_digest();
        let same = locked(&shared.watch).digests.seen(running.life.node, digest);
        shared.check("state machine safety", same);
    }
    shared.trace.line("--", format_args!("judged {} events", end.events.len()));
}

/// Replays the log entry by entry, and compares the result with the nodes' state.
fn replay(shared: &Shared, end: &Final, members: &[Arc<SimHost>], oracle: &mut Oracle) {
    let last = end.states.values().map(|state| state.last_applied).max().unwrap_or(0);
    let entries = match locked(&shared.history).committed(last) {
        Ok(entries) => entries,
        Err(why) => return shared.violated("the harness", why),
    };
    let cut_off_at = |index| {
        let when = locked(&shared.watch).committed.when(index);
        when.map(|ms| oracle.partitions.at(ms)).unwrap_or_default()
    };
    let replayed = steps::check_entries(&entries, cut_off_at);
    let same =
        |state: &Arc<State>| state.ledger == replayed.state.ledger && state.chain == replayed.state.chain;
    if !end.states.values().all(same) {
        shared.violated(
            "state machine safety",
            "the log replayed gives another ledger or chain than nodes hold",
        );
    }
    for running in members.iter().filter_map(|host| host.running()) {
        let stored = read_back::cost_records(&running.handle);
        let same = stored.and_then(|stored| cost_records::check_stored(&replayed.cost_records, &stored));
        shared.check("P1 stored cost records", same.map_err(|what| format!("{}: {what}", running.life)));
    }
    if shared.shape.has_models {
        model_calls::check(shared, end, &replayed.cost_records, oracle);
    }
    for (name, what) in &replayed.broken {
        shared.violated(name, what);
    }
    for (kind, count) in replayed.coincidences {
        let sum = oracle.coincidences.entry(kind).or_default();
        *sum = sum.saturating_add(count);
    }
    shared.trace.line("--", format_args!("replayed {} entries: {}", entries.len(), replayed.usage));
}

fn gather(hosts: &[Arc<SimHost>]) -> Result<Final, String> {
    let mut chains = BTreeMap::new();
    let mut states = BTreeMap::new();
    for host in hosts {
        let running = host.running().ok_or_else(|| format!("{} is down", host.name))?;
        let chain = read_back::events(&running.handle).map_err(|error| format!("{}: {error}", host.name))?;
        chains.insert(host.node, chain);
        states.insert(host.node, running.handle.state());
    }
    let longest = chains.values().max_by_key(|chain| chain.len()).cloned().unwrap_or_default();
    let events: Result<Vec<_>, _> = longest.iter().map(|event| decode(&event.bytes)).collect();
    Ok(Final { chains, events: events.map_err(|error| error.to_string())?, states })
}

pub fn summary(shared: &Shared) -> String {
    let oracle = locked(&shared.oracle);
    let watch = locked(&shared.watch);
    let (operations, unknown, [reads, leases, locals]) = locked(&shared.registers).counts();
    format!(
        "{} ms; {} crashes; calls: {} admitted, {} answered, {} refused ({} of them lost in crashes; \
         {} exceeded, {} unavailable); writes: {} done, \
         {} retried, {} read back; registers: {operations} operations, {unknown} of unknown end, reads: {reads} \
         linearizable, {leases} from a lease, {locals} local; {} digests compared",
        shared.time.ms(),
        oracle.crashes,
        oracle.calls.len(),
        oracle.answered_calls,
        oracle.refused.len(),
        oracle.refusals_lost,
        oracle.exceeded,
        oracle.unavailable,
        oracle.writes_done,
        oracle.writes_retried,
        oracle.reads_done,
        watch.digests.compared
    )
}

/// Returns the counts by kind of faults, of damage that nodes noticed, and of rare situations.
pub fn faults(shared: &Shared) -> [String; 3] {
    let oracle = locked(&shared.oracle);
    [&oracle.faults, &oracle.noticed, &oracle.coincidences].map(|counts| {
        let parts: Vec<String> = counts.iter().map(|(kind, count)| format!("{kind} {count}")).collect();
        parts.join(", ")
    })
}
