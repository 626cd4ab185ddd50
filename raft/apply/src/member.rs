//! Registers members of the cluster by a join token or a list of peers, and promotes, updates and removes them.

use only1mcp_domain::audit::{SIGNER_DETAIL, SIGNER_NONE, Severity};
use only1mcp_domain::command::{Command, RegisterNode};
use only1mcp_domain::ids::{NodeId, PrincipalId, PublicKey};
use only1mcp_domain::limits;
use only1mcp_domain::model::{NodeRecord, NodeRole};
use only1mcp_domain::outcome::{Effect, Outcome, Rejection};
use only1mcp_domain::state::Cluster;
use only1mcp_domain::state::State;

use crate::audit::Report;
use crate::change::Change;
use crate::validate::{Check, at_most, ensure, filled, invalid, text};
use crate::{describe, ledger, singleton_job, subject};

pub(super) fn check(node: &RegisterNode) -> Check {
    let named = PrincipalId::new(&node.name).map(drop);
    named.map_err(|error| invalid("name", error.to_string()))?;
    check_details([
        &node.peer_address,
        &node.admin_address,
        &node.http_address,
        &node.region,
        &node.zone,
        &node.version,
    ])
}

fn check_details([peer, admin, http, region, zone, version]: [&String; 6]) -> Check {
    filled("peer_address", peer, limits::LABEL_BYTES_MAX)?;
    text("admin_address", admin, limits::LABEL_BYTES_MAX)?;
    text("http_address", http, limits::LABEL_BYTES_MAX)?;
    text("region", region, limits::NAME_BYTES_MAX)?;
    text("zone", zone, limits::NAME_BYTES_MAX)?;
    text("version", version, limits::NAME_BYTES_MAX)
}

pub(super) fn record(change: &Change<'_>, id: NodeId, role: NodeRole, node: &RegisterNode) -> NodeRecord {
    NodeRecord {
        id,
        name: node.name.clone(),
        peer_address: node.peer_address.clone(),
        admin_address: node.admin_address.clone(),
        http_address: node.http_address.clone(),
        region: node.region.clone(),
        zone: node.zone.clone(),
        version: node.version.clone(),
        role,
        joined_at: change.now(),
        signing_key: None,
    }
}

/// Registers a node and uses up its join token, whose MAC the proposer has checked. The new member is a learner until
/// it is promoted.
pub(super) fn register(change: &mut Change<'_>, node: &RegisterNode) -> Result<Report, Rejection> {
    check(node)?;
    let cluster = change.state.cluster.clone().ok_or(Rejection::NotFormed {})?;
    let token = node.token.as_ref().and_then(|id| change.state.join_tokens.get(id)).cloned();
    let token = token.filter(|token| token.expires_at > change.now()).ok_or(Rejection::TokenInvalid {})?;
    ensure_name_is_free(change, &node.name)?;
    check_capacity(change)?;
    let (id, after) = add_learner(change, cluster, node);
    change.remove_join_token(&token.id);
    let report = Report::changed(None, Some(after)).detail("join_token", token.id.as_str());
    Ok(report.answering(Outcome::NodeRegistered { node: id }))
}

/// Registers a listed peer. The member that it `replaces` is removed in the same entry, so its name is never barred in
/// between, and a proposal that comes late cannot remove the successor. INVARIANT: P3, P6
pub(super) fn admit_listed(
    change: &mut Change<'_>,
    node: &RegisterNode,
    replaces: Option<NodeId>,
) -> Result<Report, Rejection> {
    let is_understood = change.state.feature_level() >= limits::release_17::LISTED;
    ensure(is_understood, "feature_level", "is below 16, which a list of peers needs")?;
    check(node)?;
    let cluster = change.state.cluster.clone().ok_or(Rejection::NotFormed {})?;
    let member = change.state.last_node_named(&node.name).filter(|known| known.role != NodeRole::Removed);
    ensure(member.map(|known| known.id) == replaces, "replaces", "is not the member of that name")?;
    let removed = match replaces {
        Some(lost) => Some(remove(change, lost, true)?),
        None => check_capacity(change).map(|()| None)?,
    };
    let (id, after) = add_learner(change, cluster, node);
    let report = match removed {
        Some(report) => report.detail("successor", after),
        None => Report::changed(None, Some(after)),
    };
    Ok(report.detail("admitted_by", "list of peers").answering(Outcome::NodeRegistered { node: id }))
}

fn check_capacity(change: &Change<'_>) -> Check {
    let members = change.state.nodes.values().filter(|record| record.value.role != NodeRole::Removed).count();
    at_most(members + 1, limits::NODES_MAX, "nodes")
}

/// Returns the new member's id and description.
fn add_learner(change: &mut Change<'_>, cluster: Cluster, node: &RegisterNode) -> (NodeId, String) {
    let id = cluster.next_node;
    let record = record(change, id, NodeRole::Learner, node);
    let after = describe::node(&record);
    change.put_cluster(Cluster { next_node: NodeId(id.0.saturating_add(1)), ..cluster });
    change.put_node(record);
    change.effect(Effect::NodesChanged);
    (id, after)
}

/// Refuses the name of a member, and that of a removed node: its certificate is barred forever.
fn ensure_name_is_free(change: &Change<'_>, name: &str) -> Check {
    match change.state.last_node_named(name).map(|known| known.role) {
        None => Ok(()),
        Some(NodeRole::Removed) => Err(Rejection::NodeBarred { name: name.to_owned() }),
        Some(NodeRole::Learner | NodeRole::Voter) => {
            Err(Rejection::AlreadyExists { kind: "node".to_owned(), id: name.to_owned() })
        }
    }
}

pub(super) fn set_role(change: &mut Change<'_>, node: NodeId, role: NodeRole) -> Result<Report, Rejection> {
    ensure(role != NodeRole::Removed, "role", "is not set but follows from removal")?;
    let old = find_member(change, node)?;
    if role == NodeRole::Learner {
        ensure_voter_remains(change, &old)?;
    }
    let new = NodeRecord { role, ..old.clone() };
    let report = Report::changed(Some(describe::node(&old)), Some(describe::node(&new)));
    change.put_node(new);
    change.effect(Effect::NodesChanged);
    Ok(with_signers(change, report))
}

/// Adds the voters' signing keys to the report of an event that changes them. So a verifier that trusts one set of keys
/// can follow the chain to every later set. INVARIANT: P3
pub(super) fn with_signers(change: &Change<'_>, report: Report) -> Report {
    if !is_signing_enabled(change) {
        return report;
    }
    let voters = change.state.nodes.values().map(|record| &record.value);
    voters.filter(|node| node.role == NodeRole::Voter).fold(report, |report, node| {
        let key = node.signing_key.map_or_else(|| SIGNER_NONE.to_owned(), |key| key.to_string());
        report.detail(&format!("{SIGNER_DETAIL}{}", node.id), key)
    })
}

pub(super) fn is_signing_enabled(change: &Change<'_>) -> bool {
    change.state.feature_level() >= limits::release_7::SIGNING
}

pub(super) fn set_signing_key(
    change: &mut Change<'_>,
    node: NodeId,
    key: PublicKey,
) -> Result<Report, Rejection> {
    ensure(is_signing_enabled(change), "feature_level", "is below 3, which signing keys need")?;
    let old = find_member(change, node)?;
    if old.signing_key == Some(key) {
        return Ok(Report::silent());
    }
    let mut others = change.state.nodes.values().map(|record| &record.value);
    ensure(!others.any(|other| other.signing_key == Some(key)), "key", "is another node's")?;
    let mut report = Report::changed(None, None).detail("signing_key", key.to_string());
    if let Some(before) = old.signing_key {
        report = report.detail("signing_key_before", before.to_string());
    }
    change.put_node(NodeRecord { signing_key: Some(key), ..old });
    change.effect(Effect::NodesChanged);
    Ok(with_signers(change, report))
}

/// Updates a node's addresses, place and version. No event is left if nothing changed.
pub(super) fn update(change: &mut Change<'_>, node: NodeId, command: &Command) -> Result<Report, Rejection> {
    let Command::UpdateNode { peer_address, admin_address, http_address, region, zone, version, .. } =
        command
    else {
        return Err(invalid("command", "is not an update of a node"));
    };
    let old = find_member(change, node)?;
    check_details([peer_address, admin_address, http_address, region, zone, version])?;
    let new = NodeRecord {
        peer_address: peer_address.clone(),
        admin_address: admin_address.clone(),
        http_address: http_address.clone(),
        region: region.clone(),
        zone: zone.clone(),
        version: version.clone(),
        ..old.clone()
    };
    if new == old {
        return Ok(Report::silent());
    }
    let report = Report::changed(Some(describe::node(&old)), Some(describe::node(&new)));
    change.put_node(new);
    change.effect(Effect::NodesChanged);
    Ok(report)
}

/// Two removals at once would each pass the proposer's check of the quorum.
pub(super) fn check_voters(state: &State, counted: u32) -> Check {
    let voters = state.nodes.values().filter(|record| record.value.role == NodeRole::Voter).count();
    let is_current = counted == 0 || u32::try_from(voters) == Ok(counted);
    ensure(
        is_current,
        "node",
        "was not removed, because the voters changed meanwhile: check them, and try again",
    )
}

/// Removes a node. INVARIANT: P3 (a journal that was not handed in is lost only if the command says so)
pub(super) fn remove(change: &mut Change<'_>, node: NodeId, lose_journal: bool) -> Result<Report, Rejection> {
    let old = find_member(change, node)?;
    ensure_voter_remains(change, &old)?;
    let activity = change.state.activity.get(&node);
    let last_sequence = activity.map_or(0, |activity| activity.last_sequence);
    let unposted = activity.is_some_and(|activity| !activity.journal_closed);
    if unposted && !lose_journal {
        return Err(Rejection::JournalUnposted { node: node.0, last_sequence });
    }
    let new = NodeRecord { role: NodeRole::Removed, ..old.clone() };
    let mut report = Report::changed(Some(describe::node(&old)), Some(describe::node(&new)))
        .detail("name", &old.name)
        .detail("last_sequence", last_sequence.to_string());
    if unposted {
        report = report.detail("journal", "lost").severity(Severity::Critical);
    }
    report = ledger::forfeit_of_removed(change, node, report);
    singleton_job::release_node(change, node);
    change.put_node(new);
    subject::release_node(change, node);
    change.remove_clock(node);
    change.remove_activity(node);
    change.effect(Effect::NodesChanged);
    Ok(with_signers(change, report))
}

fn find_member(change: &Change<'_>, node: NodeId) -> Result<NodeRecord, Rejection> {
    let record = change.state.nodes.get(&node).map(|record| record.value.clone());
    let record = record.ok_or_else(|| not_found(node))?;
    if record.role == NodeRole::Removed {
        Err(Rejection::NodeBarred { name: record.name })
    } else {
        Ok(record)
    }
}

pub(super) fn not_found(node: NodeId) -> Rejection {
    Rejection::NotFound { kind: "node".to_owned(), id: node.to_string() }
}

/// Refuses to lose the last voter: without one there is no log time and no cluster.
fn ensure_voter_remains(change: &Change<'_>, node: &NodeRecord) -> Check {
    let voters = change.state.nodes.values().filter(|record| record.value.role == NodeRole::Voter).count();
    if node.role == NodeRole::Voter && voters <= 1 {
        let by = "the cluster as its only voter".to_owned();
        return Err(Rejection::InUse { kind: "node".to_owned(), id: node.name.clone(), by });
    }
    Ok(())
}
