//! Creates and destroys key generations. Each member stores the keys that the log names. The leader starts the next
//! generation when it is due, creates personal keys, and rewraps those of persons who are not erased. A generation
//! that no longer wraps any key is destroyed.

use std::sync::Arc;

use anyhow::Context as _;
use only1mcp_consensus::{Handle, Role};
use only1mcp_domain::State;
use only1mcp_domain::backoff::Backoff;
use only1mcp_domain::command::Command;
use only1mcp_domain::ids::{NodeId, TenantId};
use only1mcp_domain::limits;
use only1mcp_domain::model::{GenerationOffer, NodeRole, Principal, SubjectKey};
use only1mcp_keys::{RingError, generation_check, new_generation_key};
use tokio::time::{Duration, sleep, timeout};

use super::keys::PersonalKeys;
use super::peers;
use super::residents::Residence;
use crate::members::own::propose_own;

/// How often this node checks whether there is something to do.
const CHECK_INTERVAL: Duration = Duration::from_millis(500);
const BACKOFF: Backoff = Backoff::new(CHECK_INTERVAL, Duration::from_secs(60));
const PROPOSE_TIMEOUT: Duration = Duration::from_secs(5);
/// The longest that forming a cluster waits for the first generation, because the answer with the administrator's key
/// has to arrive in time.
const FIRST_GENERATION_WAIT: Duration = Duration::from_secs(15);
/// How long after a person's erasure the next generation begins. It leaves a day for the generation to end, and the
/// time until the key that wrapped it can no longer be restored, all within the bound.
const ERASURE_DUE_MS: u64 = limits::ERASURE_MS_MAX - limits::DELETION_MS_MAX - 24 * 3_600_000;
/// The maximum number of keys made or rewrapped in one entry.
const KEYS_PER_ENTRY: usize = 200;

/// Runs until the node stops.
pub async fn run(handle: Handle, keys: Arc<PersonalKeys>) {
    let mut pause = CHECK_INTERVAL;
    loop {
        if let Err(error) = keys.follow_key_file().await.and(keys.wrap_lost_keys().await) {
            log_waiting(&error);
        }
        pause = match next_step(&handle, &keys).await {
            Ok(true) => {
                pause = CHECK_INTERVAL;
                continue;
            }
            Ok(false) => CHECK_INTERVAL,
            Err(error) => {
                log_waiting(&error);
                // Back off from a provider that refuses.
                BACKOFF.after(pause)
            }
        };
        sleep(pause).await;
    }
}

/// Logs why generations cannot proceed. Key problems are warnings, because an operator has to act. A missing leader is
/// not: the cluster elects one.
fn log_waiting(error: &anyhow::Error) {
    if error.is::<RingError>() {
        tracing::warn!(
            code = "GENERATION_WAITS",
            error = format!("{error:#}"),
            "cannot store a generation key yet; retrying"
        );
    } else {
        tracing::info!(%error, "cannot advance personal key management yet; retrying");
    }
}

/// Starts the first generation of a new cluster, before any personal data is stored. If its key cannot be stored yet,
/// `run` retries, and personal data is refused until then.
pub async fn first_generation(handle: &Handle, keys: &PersonalKeys) {
    let begun = async {
        while is_first_generation_pending(&handle.state()) {
            match next_step(handle, keys).await {
                Ok(true) => continue,
                Ok(false) => {}
                Err(error) => log_waiting(&error),
            }
            sleep(CHECK_INTERVAL).await;
        }
    };
    if timeout(FIRST_GENERATION_WAIT, begun).await.is_err() {
        tracing::warn!(
            code = "GENERATION_WAITS",
            "the cluster is formed; personal data cannot be stored until the first generation key exists"
        );
    }
}

/// Whether personal data has to be encrypted while no generation exists yet.
pub(super) fn is_first_generation_pending(state: &State) -> bool {
    state.cluster.is_some() && state.erasure.generation == 0
}

/// Does the next pending step. Returns false if there is none.
pub async fn next_step(handle: &Handle, keys: &PersonalKeys) -> anyhow::Result<bool> {
    let state = handle.state();
    if !state.is_member(handle.node()) {
        return Ok(false);
    }
    keys.forget_erased(&state);
    // A provider that fails to destroy a key must not delay the other steps.
    let destroyed = destroy(keys, &state).await;
    if obtain(handle, keys, &state).await?
        || destroyed.as_ref().is_ok_and(|destroyed| *destroyed)
        || report_held(handle, keys, &state).await?
    {
        return Ok(true);
    }
    let next = match handle.status().role {
        Role::Leader => leader_command(handle.node(), keys, &state).await?,
        // A leader in another region cannot make keys for tenants of this region.
        _ => make_missing_keys(keys, &state, |tenant| {
            matches!(keys.residents().of(&state, tenant), Residence::InRegion(..))
        })?,
    };
    if let Some(command) = next {
        propose(handle, command).await?;
        return Ok(true);
    }
    destroyed.context("a past generation could not be destroyed")
}

async fn propose(handle: &Handle, command: Command) -> anyhow::Result<()> {
    let committed = propose_own(handle, command, PROPOSE_TIMEOUT).await?;
    committed.outcome.map_err(|rejection| anyhow::anyhow!("{rejection}"))?;
    handle.wait_applied(committed.log_index, tokio::time::Instant::now() + PROPOSE_TIMEOUT).await?;
    Ok(())
}

fn members(state: &State) -> impl Iterator<Item = NodeId> + '_ {
    let members = state.nodes.values().filter(|node| node.value.role != NodeRole::Removed);
    members.map(|node| node.value.id)
}

/// Fetches a generation's key that the log names and this node lacks.
async fn obtain(handle: &Handle, keys: &PersonalKeys, state: &State) -> anyhow::Result<bool> {
    let erasure = &state.erasure;
    let offered = erasure.offer.map(|offer| (offer.generation, offer.check));
    let in_force = erasure.check.map(|check| (erasure.generation, check));
    let lacking = in_force.into_iter().chain(offered).find(|(number, check)| !keys.has(*number, check));
    let Some((generation, check)) = lacking else { return Ok(false) };
    let offerer = erasure.offer.filter(|offer| offer.generation == generation).map(|offer| offer.node);
    let nodes = offerer.into_iter().chain(members(state));
    let Some(key) = peers::fetch(handle, nodes, generation, &check).await else { return Ok(false) };
    keys.keep(generation, key).await?;
    tracing::info!(generation, "this node holds the key of a generation");
    Ok(true)
}

/// Destroys the generation keys that wrap no person's key anymore.
async fn destroy(keys: &PersonalKeys, state: &State) -> anyhow::Result<bool> {
    let erasure = &state.erasure;
    let (Some(held), Some(check)) = (keys.held(state), &erasure.check) else { return Ok(false) };
    if keys.is_destruction_pending() {
        keys.forget(held.oldest).await?;
        return Ok(true);
    }
    if held.oldest >= erasure.generation || !keys.has(erasure.generation, check) {
        return Ok(false);
    }
    let wrapped = state.subjects.values().filter_map(|subject| subject.key.as_ref());
    let oldest = wrapped.map(|key| key.generation).chain([erasure.generation]).min().unwrap_or_default();
    if oldest <= held.oldest {
        return Ok(false);
    }
    keys.forget(oldest).await?;
    tracing::warn!(code = "GENERATION_DESTROYED", before = oldest, "destroyed the keys of older generations");
    Ok(true)
}

/// Reports to the cluster which generations this node holds, if that changed.
async fn report_held(handle: &Handle, keys: &PersonalKeys, state: &State) -> anyhow::Result<bool> {
    let Some(held) = keys.held(state) else { return Ok(false) };
    if state.erasure.held.get(&handle.node()) == Some(&held) {
        return Ok(false);
    }
    propose(handle, Command::ReportGenerations { node: handle.node(), held }).await?;
    Ok(true)
}

/// Returns the leader's next command, if any.
async fn leader_command(own: NodeId, keys: &PersonalKeys, state: &State) -> anyhow::Result<Option<Command>> {
    let erasure = &state.erasure;
    if keys.locked_generations().contains(&erasure.generation) {
        // This leader could not rewrap personal keys, and members send only the newest generation.
        return Ok(None);
    }
    if let Some(offer) = &erasure.offer {
        let voters = state.nodes.values().filter(|node| node.value.role == NodeRole::Voter);
        let voters: Vec<NodeId> = voters.map(|node| node.value.id).collect();
        if holders(state, &voters, offer) > voters.len() / 2 {
            return Ok(Some(Command::BeginGeneration { generation: offer.generation }));
        }
        if state.is_member(offer.node) && keys.has(offer.generation, &offer.check) {
            return Ok(None);
        }
        // The node that offered the key may be lost, so this leader makes another key in its place.
    } else if !is_due(state) {
        return maintain(keys, state);
    }
    let generation = erasure.generation.saturating_add(1);
    // A key that was kept but not offered yet is offered now. Its provider already made a wrapping key for it, and
    // would make another one.
    let key = match keys.generation(generation).filter(|_| erasure.offer.is_none()) {
        Some(kept) => kept,
        None => {
            let key = new_generation_key()?;
            keys.keep(generation, key.clone()).await?;
            key
        }
    };
    let check = generation_check(&key);
    tracing::info!(generation, "the key of a new generation is offered to the members");
    Ok(Some(Command::OfferGeneration(GenerationOffer { generation, check, node: own })))
}

fn holders(state: &State, voters: &[NodeId], offer: &GenerationOffer) -> usize {
    let holds = |node: &&NodeId| {
        let held = state.erasure.held.get(*node);
        held.is_some_and(|held| (held.newest, held.check) == (offer.generation, offer.check))
    };
    voters.iter().filter(holds).count()
}

/// Whether a new generation is due: none exists, no node has its key, one was requested, or an erasure deadline is
/// near.
fn is_due(state: &State) -> bool {
    let erasure = &state.erasure;
    let waited = state.subjects.values().filter_map(|subject| subject.erased).any(|erased| {
        erased.unrecoverable_since.is_none()
            && erased.generation >= erasure.generation
            && state.log_time.0.saturating_sub(erased.at.0) >= ERASURE_DUE_MS
    });
    erasure.check.is_none() || erasure.wanted || waited
}

/// Creates keys for the persons of the selected tenants that have no usable key.
fn make_missing_keys(
    keys: &PersonalKeys,
    state: &State,
    tenants: impl Fn(&TenantId) -> bool,
) -> anyhow::Result<Option<Command>> {
    if keys.in_force(state).is_none() {
        return Ok(None);
    }
    let oldest = state.oldest_generation_held();
    let keyless = |principal: &&Principal| {
        let subject = state.subjects.get(&(principal.tenant.clone(), principal.id.clone()));
        let key = subject.and_then(|subject| subject.key.as_ref());
        key.is_none_or(|key| key.generation < oldest)
    };
    let mut given = Vec::new();
    for tenant in state.tenants.keys().filter(|tenant| tenants(tenant)) {
        let capacity = KEYS_PER_ENTRY.saturating_sub(given.len());
        for Principal { id, .. } in state.principals_of(tenant).filter(keyless).take(capacity) {
            let (_, key) = keys.make(state, (tenant, id))?;
            given.push(SubjectKey { tenant: tenant.clone(), principal: id.clone(), key });
        }
    }
    Ok((!given.is_empty()).then_some(Command::AddSubjectKeys(given)))
}

/// Creates missing keys first, then rewraps keys of older generations.
fn maintain(keys: &PersonalKeys, state: &State) -> anyhow::Result<Option<Command>> {
    let Some((generation, by)) = keys.in_force(state) else { return Ok(None) };
    let oldest = state.oldest_generation_held();
    let can = |tenant: &TenantId| {
        matches!(keys.residents().of(state, tenant), Residence::Anywhere | Residence::InRegion(..))
    };
    if let Some(given) = make_missing_keys(keys, state, can)? {
        return Ok(Some(given));
    }
    let mut rewrapped = Vec::new();
    for ((tenant, principal), subject) in &state.subjects {
        let behind =
            subject.key.as_ref().filter(|key| key.generation < generation && key.generation >= oldest);
        let Some(old) = behind else { continue };
        let key = keys.rewrapped((generation, &by), (tenant, principal), old)?;
        rewrapped.push(SubjectKey { tenant: tenant.clone(), principal: principal.clone(), key });
        if rewrapped.len() >= KEYS_PER_ENTRY {
            break;
        }
    }
    Ok((!rewrapped.is_empty()).then_some(Command::RewrapSubjects(rewrapped)))
}

#[cfg(test)]
mod tests {
    use only1mcp_domain::ids::{Digest, PrincipalId, TenantId};
    use only1mcp_domain::model::{Erased, Subject};
    use only1mcp_domain::time::TimestampMs;

    use super::*;

    /// The next generation has a day to take over, and the key that wrapped the last one has a week until it cannot be
    /// restored: all within the bound.
    #[test]
    fn erasure_begins_one_new_generation_in_time() {
        let erased_at = 1_800_000_000_000;
        let due = |after_ms: u64, erased_in: u32, gone: bool| {
            let mut state = State::default();
            (state.erasure.generation, state.erasure.check) = (3, Some(Digest([3; 32])));
            let erased = Erased {
                at: TimestampMs(erased_at),
                generation: erased_in,
                unrecoverable_since: gone.then_some(TimestampMs(erased_at)),
            };
            let whose = (TenantId::new("acme").unwrap(), PrincipalId::new("ann").unwrap());
            state.subjects.insert(whose, Subject { erased: Some(erased), ..Subject::default() });
            state.log_time = TimestampMs(erased_at + after_ms);
            is_due(&state)
        };
        const DAY_MS: u64 = 24 * 3_600_000;
        let at = ERASURE_DUE_MS;
        assert_eq!(at + DAY_MS + limits::DELETION_MS_MAX, 30 * DAY_MS);
        assert!(!due(at - 1, 3, false));
        assert!(due(at, 3, false));
        assert!(!due(at, 2, false), "the next one has begun already");
        assert!(!due(at, 3, true), "nobody can read it any more");
    }
}
