//! `ctl cluster`, and in its modules the examination of a running cluster.

use anyhow::Context as _;
use clap::{Args, Subcommand};
use only1mcp_domain::hex;
use only1mcp_proto::admin as pb;
use pb::watch_configuration_response::Kind;
use serde_json::{Value, json};

use super::capacity;
use super::clock;
use super::member::Member;
use super::replace;
use crate::client::session::Session;
use crate::client::write::{ConditionalArgs, WriteArgs};
use crate::output::line;
use crate::parse::{duration_or_ms, duration_text, lifetime_ms, time_text};

#[derive(Subcommand, Debug)]
pub(crate) enum Command {
    /// Shows members, leader, indexes, freshness, disks and clocks, as the connected node sees them.
    Status,
    /// Creates a token with which one node can join. It is shown only once.
    JoinToken {
        /// How long the token is valid, such as 1h, or the time at which it expires.
        #[arg(long, value_parser = lifetime_ms, default_value = "1h")]
        ttl: u64,
        #[command(flatten)]
        write: WriteArgs,
    },
    /// Permanently removes a node and rejects its certificate. Refused if the rest would lack a majority.
    Remove {
        /// The node's name or id, as `ctl cluster status` shows them.
        node: String,
        /// Remove the node even if the cluster lacks the end of its journal. Events that exist only on its disk are
        /// lost, and the audit trail records the loss.
        #[arg(long)]
        lose_journal: bool,
        #[command(flatten)]
        write: WriteArgs,
    },
    /// Transfers leadership to a voter.
    Transfer {
        /// The node's name or id, as `ctl cluster status` shows them.
        node: String,
    },
    /// Promotes a learner to voter.
    Promote {
        /// The node's name or id, as `ctl cluster status` shows them.
        node: String,
        #[command(flatten)]
        write: WriteArgs,
    },
    /// Removes a node that is permanently lost, with everything that only its disk held, and creates the join token for
    /// its replacement, which joins under a new name.
    Replace(replace::Args),
    /// Upgrade to a new version: once every node runs it, `finish` turns on its features.
    #[command(subcommand)]
    Upgrade(Upgrade),
    /// Log time after a downtime or a jump of the clocks.
    #[command(subcommand)]
    Clock(clock::Command),
    /// Cluster-wide settings.
    #[command(subcommand)]
    Settings(Settings),
    /// Prints which records change, until stopped.
    Watch {
        /// Print changes after this log index; 0 prints every existing record first.
        #[arg(long, default_value_t = 0)]
        from: u64,
        /// Only this tenant's records.
        #[arg(long, default_value = "")]
        tenant: String,
    },
}

#[derive(Subcommand, Debug)]
pub(crate) enum Settings {
    /// Shows the settings.
    Show,
    /// Changes the settings that are given, and keeps the others.
    Set(Box<SetArgs>),
}

#[derive(Subcommand, Debug)]
pub(crate) enum Upgrade {
    /// Turns on the features that all nodes support. It cannot be undone: no node can be rolled back afterward.
    Finish {
        #[command(flatten)]
        write: WriteArgs,
    },
}

#[derive(clap::ValueEnum, Clone, Copy, Debug)]
pub(crate) enum Preset {
    /// Nodes in one region: a failover takes two seconds.
    Near,
    /// Voters with round trips of 80 to 200 ms: a failover takes six seconds.
    Regions,
}

impl Preset {
    /// Returns heartbeat, shortest and longest election timeout, and staleness bound. Units: milliseconds.
    fn times(self) -> [u64; 4] {
        match self {
            Self::Near => [100, 500, 1_000, 2_000],
            Self::Regions => [300, 1_500, 3_000, 5_000],
        }
    }
}

#[derive(Args, Debug)]
pub(crate) struct SetArgs {
    /// Sets all timing options at once; an explicit option takes precedence.
    #[arg(long, value_enum)]
    preset: Option<Preset>,
    /// How often the leader sends heartbeats. A plain number is milliseconds, here and below; 100ms or 2s work, too.
    #[arg(long, value_parser = duration_or_ms)]
    heartbeat_ms: Option<u64>,
    /// The minimum election timeout.
    #[arg(long, value_parser = duration_or_ms)]
    election_ms_min: Option<u64>,
    /// The maximum election timeout.
    #[arg(long, value_parser = duration_or_ms)]
    election_ms_max: Option<u64>,
    /// The maximum staleness of the state on which a node admits calls.
    #[arg(long, value_parser = duration_or_ms)]
    staleness_ms_max: Option<u64>,
    /// How long a call waits for a stale node to catch up before it is refused.
    #[arg(long, value_parser = duration_or_ms)]
    stale_wait_ms_max: Option<u64>,
    /// How long a member must have kept up before it becomes a voter, or the leader by preference.
    #[arg(long, value_parser = duration_or_ms)]
    stable_ms: Option<u64>,
    /// Preferred region of the leader; empty for none.
    #[arg(long)]
    leader_region: Option<String>,
    /// Preferred zone of the leader; empty for none.
    #[arg(long)]
    leader_zone: Option<String>,
    /// The cluster's name.
    #[arg(long)]
    cluster_name: Option<String>,
    #[command(flatten)]
    write: ConditionalArgs,
}

pub(crate) async fn run(session: &Session, command: Command) -> anyhow::Result<()> {
    match command {
        Command::Status => status(session).await,
        Command::JoinToken { ttl, write } => join_token(session, ttl, write).await,
        Command::Remove { node, lose_journal, write } => {
            let node = Member::find(session, &node).await?;
            let request = pb::RemoveNodeRequest { options: write.options(), node: node.id, lose_journal };
            let result =
                session.send(request).await.inspect_err(|_| eprintln!("cannot remove {node}"))?.result;
            session.report_write(&format!("{node} is removed"), result, json!({"node": node.id}))
        }
        Command::Transfer { node } => {
            let node = Member::find(session, &node).await?.id;
            let answer = session.call_once(pb::TransferLeaderRequest { node }).await?;
            session.printer.done(&format!("node {} leads", answer.leader), &json!({"leader": answer.leader}))
        }
        Command::Promote { node, write } => {
            let node = Member::find(session, &node).await?.id;
            let request = pb::PromoteNodeRequest { options: write.options(), node };
            session.report_write(
                &format!("node {node} is a voter"),
                session.send(request).await?.result,
                json!({"node": node}),
            )
        }
        Command::Clock(command) => clock::run(session, command).await,
        Command::Replace(args) => replace::run(session, args).await,
        Command::Upgrade(Upgrade::Finish { write }) => finish_upgrade(session, write).await,
        Command::Settings(Settings::Show) => show_settings(session).await,
        Command::Settings(Settings::Set(args)) => set_settings(session, *args).await,
        Command::Watch { from, tenant } => watch(session, from, tenant).await,
    }
}

async fn status(session: &Session) -> anyhow::Result<()> {
    let answer = session.call_once(pb::StatusRequest {}).await?;
    let members: Vec<Value> = answer.members.iter().map(member).collect();
    if !session.printer.is_table() {
        return session.printer.record(&json!({
            "cluster_id": hex::encode(&answer.cluster_id),
            "cluster_name": answer.cluster_name,
            "epoch": answer.epoch,
            "node": answer.node,
            "leader": answer.leader,
            "term": answer.term,
            "applied_index": answer.applied_index,
            "committed_index": answer.committed_index,
            "log_time": time_text(answer.log_time_ms),
            "clock": clock::to_json(&answer),
            "audit_index": answer.audit_index,
            "audit_hash": hex::encode(&answer.audit_hash),
            "policy_revision": answer.policy_revision,
            "feature_level": answer.feature_level,
            "agreed_index": answer.agreed_index,
            "backups": answer.backups.as_ref().map(crate::backup::status::to_json),
            "scrub": answer.scrub.as_ref().map(|scrub| json!({
                "rounds": scrub.rounds, "bytes": scrub.bytes, "faults": scrub.faults, "part": scrub.part,
            })),
            "members": members,
            "capacity": capacity::to_json(&answer.capacity),
        }));
    }
    let leader = answer.leader.map_or_else(|| "none known".to_owned(), |leader| format!("node {leader}"));
    line(&format!(
        "cluster {} ({}), epoch {}, feature level {}",
        answer.cluster_name,
        hex::encode(&answer.cluster_id),
        answer.epoch,
        answer.feature_level
    ))?;
    line(&format!(
        "leader {leader}, term {}, applied {}, committed {}, policy revision {}, audit index {}; as node {} sees it",
        answer.term,
        answer.applied_index,
        answer.committed_index,
        answer.policy_revision,
        answer.audit_index,
        answer.node
    ))?;
    let columns = [
        ("ID", "id"),
        ("NAME", "name"),
        ("ROLE", "role"),
        ("LEADER", "leader"),
        ("REGION", "region"),
        ("ZONE", "zone"),
        ("REACHABLE", "reachable"),
        ("APPLIED", "applied_index"),
        ("LAG", "lag_entries"),
        ("FRESH", "freshness"),
        ("DISK FREE", "disk_free"),
        ("CLOCK", "clock_offset"),
        ("CERTIFICATE", "certificate"),
        ("VERSION", "version"),
        ("LEVEL", "feature_level_max"),
    ];
    session.printer.list(&columns, members)?;
    if let Some(warning) = clock::warning(&answer) {
        line(&format!("warning: {warning}"))?;
    }
    super::derived::lines(&answer.members).iter().try_for_each(|text| line(text))?;
    line(&crate::backup::status::to_text(answer.backups.as_ref()))?;
    only1mcp_client::doctor::capacity_warnings(&answer)
        .try_for_each(|(owner, usage)| line(&format!("warning: {owner}: {}", usage.summary)))
}

fn member(member: &pb::MemberStatus) -> Value {
    json!({
        "id": member.id,
        "name": member.name,
        "role": member.role,
        "leader": member.leader,
        "region": member.region,
        "zone": member.zone,
        "reachable": member.reachable,
        "applied_index": member.applied_index,
        "lag_entries": member.lag_entries,
        "freshness": member.freshness_ms.map(duration_text),
        "freshness_ms": member.freshness_ms,
        "disk_free": member.disk_free_bytes.map(|bytes| format!("{} MiB", bytes >> 20)),
        "disk_free_bytes": member.disk_free_bytes,
        "clock_offset": member.clock_offset_ms.map(|ms| format!("{ms:+}ms")),
        "clock_offset_ms": member.clock_offset_ms,
        "certificate": member.certificate_days_left.map(certificate_text),
        "certificate_days_left": member.certificate_days_left,
        "version": member.version,
        "feature_level_max": member.feature_level_max,
        "timed": member.timed,
        "capacity": capacity::to_json(&member.capacity),
        "derived": member.derived.as_ref().map(super::derived::to_json),
        "peer_address": member.peer_address,
        "admin_address": member.admin_address,
        "http_address": member.http_address,
        "joined_at": time_text(member.joined_at_ms),
    })
}

fn certificate_text(days_left: i64) -> String {
    match days_left {
        1 => "1 day".to_owned(),
        days if days < 0 => "expired".to_owned(),
        days => format!("{days} days"),
    }
}

async fn join_token(session: &Session, ttl_ms: u64, write: WriteArgs) -> anyhow::Result<()> {
    let request = pb::CreateJoinTokenRequest { options: write.options(), ttl_ms };
    let answer = session.send(request).await?;
    let until = time_text(answer.expires_at_ms);
    let record = json!({"token_id": answer.token_id, "token": answer.token, "expires_at": until});
    session.report_write(
        &format!("a join token valid until {until} is created and shown only once\n{}", answer.token),
        answer.result,
        record,
    )
}

async fn finish_upgrade(session: &Session, write: WriteArgs) -> anyhow::Result<()> {
    let request = pb::FinishUpgradeRequest { options: write.options() };
    let answer = session.send(request).await?;
    let text = format!("the cluster is at feature level {}", answer.feature_level);
    session.report_write(&text, answer.result, json!({"feature_level": answer.feature_level}))
}

async fn settings(session: &Session) -> anyhow::Result<pb::GetSettingsResponse> {
    let request = pb::GetSettingsRequest { consistency: session.consistency() };
    Ok(session.call_once(request).await?)
}

async fn show_settings(session: &Session) -> anyhow::Result<()> {
    let answer = settings(session).await?;
    let settings = answer.settings.context("the node's answer is incomplete")?;
    session.printer.record(&json!({
        "cluster_name": settings.cluster_name,
        "heartbeat_ms": settings.heartbeat_ms,
        "election_ms_min": settings.election_ms_min,
        "election_ms_max": settings.election_ms_max,
        "staleness_ms_max": settings.staleness_ms_max,
        "stale_wait_ms_max": settings.stale_wait_ms_max,
        "feature_level": settings.feature_level,
        "stable_ms": if settings.stable_ms == 0 { only1mcp_domain::limits::STABLE_MS_DEFAULT } else { settings.stable_ms },
        "leader_region": settings.leader_region,
        "leader_zone": settings.leader_zone,
        "revision": answer.revision,
    }))
}

async fn set_settings(session: &Session, args: SetArgs) -> anyhow::Result<()> {
    let present = settings(session).await?;
    let mut settings = present.settings.context("the node's answer is incomplete")?;
    if let Some([heartbeat_ms, election_ms_min, election_ms_max, staleness_ms_max]) =
        args.preset.map(Preset::times)
    {
        (settings.heartbeat_ms, settings.election_ms_min) = (heartbeat_ms, election_ms_min);
        (settings.election_ms_max, settings.staleness_ms_max) = (election_ms_max, staleness_ms_max);
    }
    macro_rules! take {
        ($($field:ident)*) => {$(if let Some(value) = args.$field { settings.$field = value; })*};
    }
    take! { heartbeat_ms election_ms_min election_ms_max staleness_ms_max stale_wait_ms_max cluster_name stable_ms leader_region leader_zone }
    let options = args.write.options_or(present.revision);
    let request = pb::SetSettingsRequest { options, settings: Some(settings) };
    session.report_write("the settings are changed", session.send(request).await?.result, json!({}))
}

async fn watch(session: &Session, from_revision: u64, tenant: String) -> anyhow::Result<()> {
    let request = crate::audit::without_deadline(pb::WatchConfigurationRequest { from_revision, tenant });
    let mut changes = session.call_once(request).await?;
    while let Some(change) = changes.message().await? {
        let kind = match change.kind() {
            Kind::Reset => "reset",
            Kind::Tenant => "tenant",
            Kind::Principal => "principal",
            Kind::ApiKey => "api_key",
            Kind::Role => "role",
            Kind::Grant => "grant",
            Kind::Restriction => "restriction",
            Kind::Deny => "deny",
            Kind::Upstream => "upstream",
            Kind::Node => "node",
            Kind::Settings => "settings",
            Kind::Synced => "synced",
        };
        let record = json!({
            "kind": kind, "log_index": change.log_index, "tenant": change.tenant, "id": change.id,
            "revision": change.revision, "deleted": change.deleted,
        });
        let text = || match change.kind() {
            Kind::Reset => "current state:".to_owned(),
            Kind::Synced => format!("up to date at log index {}", change.log_index),
            _ if change.deleted => format!("{kind} {}/{} is deleted", change.tenant, change.id),
            _ => format!("{kind} {}/{} at revision {}", change.tenant, change.id, change.revision),
        };
        session.printer.event(text, &record)?;
    }
    Ok(())
}
