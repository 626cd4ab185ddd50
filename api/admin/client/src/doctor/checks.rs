//! Judges a cluster as a whole: quorum, placement, versions, tenants, backups.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use only1mcp_domain::limits;
use only1mcp_proto::admin as pb;

use super::findings::Findings;
use super::metrics::{Metrics, MetricsUnread, milliseconds};
use super::{capacity, member_checks};

const CLUSTER: &str = "cluster";

/// The observed state of one member.
pub struct Member<'s> {
    /// As the asked node sees it.
    pub status: &'s pb::MemberStatus,
    pub metrics: Result<Metrics, MetricsUnread>,
    /// Why it is not ready, in its own words.
    pub why_not: Option<String>,
}

impl Member<'_> {
    pub fn value(&self, name: &'static str) -> Option<f64> {
        self.metrics.as_ref().ok()?.value(name)
    }

    /// When the member last served a complete backup; `None` if it never did, or its metrics were not read.
    pub fn last_backup_ms(&self) -> Option<u64> {
        self.value("backup_timestamp_seconds").map(milliseconds).filter(|ms| *ms > 0)
    }
}

/// Judges a cluster by its status, and by the metrics of its members that are not removed.
pub fn check(status: &pb::StatusResponse, members: &[Member<'_>]) -> Findings {
    let asked = members.iter().find(|member| member.status.id == status.node);
    let mut found = Findings::new(format!(
        "cluster {}: {} reaches {} of {} members",
        status.cluster_name,
        asked.map_or("the queried node", |member| &member.status.name),
        members.iter().filter(|member| member.status.reachable()).count(),
        members.len(),
    ));
    let has_quorum = quorum(status, members, &mut found);
    if let Some(problem) = crate::clock::ClockProblem::of(status).filter(|_| has_quorum) {
        found.soon(problem.name(), CLUSTER, problem.detail(), problem.advice());
    }
    placement(members, &mut found);
    versions(status, members, &mut found);
    capacity::check_capacity(status, &mut found);
    for member in members {
        member_checks::check(member, has_quorum, &mut found);
    }
    super::left_out::check(members, &mut found);
    // A member that runs and was not read may serve the tenant, and any member may have given the last backup.
    if has_quorum && members.iter().all(|member| member.metrics.is_ok() || !member.status.reachable()) {
        tenants(members, &mut found);
    }
    if let Some(schedule) = &status.backups {
        super::recovery_point::check(schedule, &mut found);
    } else if members.iter().all(|member| member.metrics.is_ok()) {
        backups(status, members, &mut found);
    }
    found
}

fn voters<'m>(members: &'m [Member<'m>]) -> impl Iterator<Item = &'m Member<'m>> {
    members.iter().filter(|member| member.status.role == "voter")
}

fn quorum(status: &pb::StatusResponse, members: &[Member<'_>], found: &mut Findings) -> bool {
    // The asked node may be the one that is cut off.
    let takes_part = |member: &&Member<'_>| member.status.reachable() || member.value("ready") == Some(1.0);
    let (all, there) = (voters(members).count(), voters(members).filter(takes_part).count());
    let is_led =
        status.leader.is_some() || members.iter().any(|member| member.value("raft_leader") == Some(1.0));
    let needed = all / 2 + 1;
    if there < needed {
        let detail =
            format!("no quorum: {there} of {all} voters answer, {needed} are needed; calls are refused");
        let advice =
            "bring the voters back; only if they are permanently lost: `only1mcp cluster recover --unsafe`";
        found.wrong("NoQuorum", CLUSTER, detail, advice);
    } else if !is_led {
        let advice = "an election takes seconds: ask again, then check peer ports, clocks and disks";
        found.wrong("NoQuorum", CLUSTER, "there is no leader", advice);
    } else if there == needed {
        let detail = format!("{there} of {all} voters answer: the next loss stops all calls");
        found.soon("QuorumAtRisk", CLUSTER, detail, "have three or five voters running before you stop one");
    }
    there >= needed && is_led
}

fn placement(members: &[Member<'_>], found: &mut Findings) {
    let mut zones: BTreeMap<(&str, &str), usize> = BTreeMap::new();
    for voter in voters(members).filter(|voter| !voter.status.zone.is_empty()) {
        *zones.entry((&voter.status.region, &voter.status.zone)).or_default() += 1;
    }
    let all = voters(members).count();
    for ((_, zone), count) in zones.into_iter().filter(|(_, count)| all > 2 && count * 2 >= all) {
        let detail = format!("zone {zone} has {count} of {all} voters: its loss stops all calls");
        found.soon("QuorumAtRisk", CLUSTER, detail, "spread the voters over three zones");
    }
}

/// Returns the feature level to which finishing the upgrade would raise the cluster; `None` if there is no higher one that
/// every member is known to support.
pub fn pending_feature_level(status: &pb::StatusResponse) -> Option<u32> {
    let members = status.members.iter().filter(|member| member.role != "removed");
    members.map(pb::MemberStatus::feature_level_max).min().filter(|common| *common > status.feature_level)
}

fn versions(status: &pb::StatusResponse, members: &[Member<'_>], found: &mut Findings) {
    let versions: BTreeSet<&str> = members.iter().map(|member| member.status.version.as_str()).collect();
    if versions.len() > 1 {
        let detail = format!("members run the versions {}", Vec::from_iter(versions).join(", "));
        found.soon("UpgradeUnfinished", CLUSTER, detail, "upgrade the older nodes, one at a time");
    } else if let Some(common) = pending_feature_level(status) {
        let detail = format!("feature level {}, while all members support {common}", status.feature_level);
        found.soon(
            "UpgradeUnfinished",
            CLUSTER,
            detail,
            "once you no longer need to roll back: `ctl cluster upgrade finish`",
        );
    }
}

fn tenants(members: &[Member<'_>], found: &mut Findings) {
    let mut served: BTreeMap<&str, bool> = BTreeMap::new();
    for sample in
        members.iter().flat_map(|member| &member.metrics).flat_map(|all| all.samples("tenant_ready"))
    {
        *served.entry(sample.label("tenant")).or_default() |= sample.value > 0.0;
    }
    for (tenant, _) in served.into_iter().filter(|(_, is_served)| !is_served) {
        let advice = "bring back a node of its region, or one dedicated to it: `ctl tenant show` names them";
        found.wrong("TenantUnavailable", tenant, "no ready node runs this tenant's calls", advice);
    }
}

fn backups(status: &pb::StatusResponse, members: &[Member<'_>], found: &mut Findings) {
    let last_ms = members.iter().filter_map(Member::last_backup_ms).max();
    let age = Duration::from_millis(status.log_time_ms.saturating_sub(last_ms.unwrap_or(0)));
    let hours = age.as_secs_f64() / 3_600.0;
    let advice = "add a `backup` section to each node's configuration, or run `ctl backup create` daily";
    if last_ms.is_none() {
        found.soon("BackupOld", CLUSTER, "no member has a record of a backup", advice);
    } else if age > Duration::from_millis(limits::BACKUP_AGE_MS_MAX) {
        found.soon("BackupOld", CLUSTER, format!("the last backup was taken {hours:.0} hours ago"), advice);
    }
}
