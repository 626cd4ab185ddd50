//! Judges one member. Names and bounds are those of the alerts in `deploy/monitoring/alerts.yaml`.

use only1mcp_proto::admin as pb;

use super::checks::Member;
use super::findings::{Findings, Verdict};
use super::metrics::{Metrics, MetricsUnread};

/// A certificate with fewer days left is reported.
pub const CERTIFICATE_DAYS_MIN: f64 = 14.0;
const DISK_FREE_BYTES_MIN: u64 = 2 << 30;
const CLOCK_OFFSET_SECONDS_MAX: f64 = 0.5;
const LAG_ENTRIES_MAX: u64 = 10_000;

/// A metric that must not be above a value.
struct Bound {
    metric: &'static str,
    max: f64,
    problem: (Verdict, &'static str),
    detail: &'static str,
    advice: &'static str,
}

const BOUNDS: &[Bound] = &[
    Bound {
        metric: "raft_overwritten_members",
        max: 0.0,
        problem: (Verdict::Wrong, "EntriesOverwritten"),
        detail: "another member has stopped with acknowledged writes that the cluster lost",
        advice: "keep the stopped node's data, and run `only1mcp cluster lost-events` on its host",
    },
    Bound {
        metric: "disk_low",
        max: 0.0,
        problem: (Verdict::Wrong, "DiskFills"),
        detail: "calls are refused because disk space is low",
        advice: "free space on the disk of its data_dir",
    },
    Bound {
        metric: "tasks_failing",
        max: 0.0,
        problem: (Verdict::Wrong, "TaskFailing"),
        detail: "a background task died in the last ten minutes",
        advice: "this is a defect: find TASK_RESTARTED in its log, and report it",
    },
    Bound {
        metric: "scrub_faults_total",
        max: 0.0,
        problem: (Verdict::Wrong, "DiskDamaged"),
        detail: "damage was found in the data directory",
        advice: "its log says where; replace the disk if it repeats",
    },
    Bound {
        metric: "ledger_broken_total",
        max: 0.0,
        problem: (Verdict::Wrong, "LedgerBroken"),
        detail: "the accounting of a limit is inconsistent",
        advice: "this is a defect: keep the log and a backup, and report it",
    },
    Bound {
        metric: "tenant_keys_locked",
        max: 0.0,
        problem: (Verdict::Wrong, "TenantKeyLocked"),
        detail: "a tenant's key cannot be decrypted, and its calls are refused",
        advice: "the log names the key: give the node access to it",
    },
    Bound {
        metric: "tenant_keys_previous",
        max: 0.0,
        problem: (Verdict::Soon, "PreviousKeysInUse"),
        detail: "a tenant's key may still need keys.previous; the log names the tenant (PREVIOUS_KEYS_IN_USE)",
        advice: "keep keys.previous, and run `ctl tenant update --encryption-key` with a key of another name",
    },
    Bound {
        metric: "backup_keys_previous",
        max: 0.0,
        problem: (Verdict::Soon, "PreviousKeysInUse"),
        detail: "the last scheduled backup needed keys.previous to open its location",
        advice: "keep keys.previous, and run `ctl backup rewrap`",
    },
    Bound {
        metric: "backup_unreadable",
        max: 0.0,
        problem: (Verdict::Soon, "BackupFailing"),
        detail: "the schedule cannot read the manifest of a backup (BACKUP_UNREADABLE)",
        advice: "find it with `ctl backup verify`, and remove it with `ctl backup delete`",
    },
    Bound {
        metric: "files_repaired_total",
        max: 0.0,
        problem: (Verdict::Soon, "DiskDamaged"),
        detail: "a file that the next start needs was damaged, and the node has rewritten it",
        advice: "its log names the file; replace the disk if it repeats",
    },
    Bound {
        metric: "generations_locked",
        max: 0.0,
        problem: (Verdict::Wrong, "GenerationLocked"),
        detail: "the key file is an older copy, and no member has sent the key to personal data",
        advice: "start a member that has it, or run `only1mcp keys restore-generation` with the key table",
    },
    Bound {
        metric: "folder_failed",
        max: 0.0,
        problem: (Verdict::Wrong, "FolderNotApplied"),
        detail: "the followed directory is not applied",
        advice: "its log names file and line",
    },
    Bound {
        metric: "folder_differences",
        max: 0.0,
        problem: (Verdict::Soon, "FolderNotApplied"),
        detail: "records differ from the followed directory",
        advice: "`ctl diff -f DIR` shows how",
    },
    Bound {
        metric: "audit_checkpoint_age_seconds",
        max: 10.0,
        problem: (Verdict::Wrong, "CheckpointsLate"),
        detail: "audit events are waiting for a majority's signatures",
        advice: "bring voters back; if all are running: `ctl audit verify` on each",
    },
    Bound {
        metric: "audit_segments_lacking",
        max: 0.0,
        problem: (Verdict::Soon, "SegmentsLacking"),
        detail: "parts of the audit trail are still to be fetched",
        advice: "remove no other node until they are here; if no member has them: `only1mcp cluster import-segments`",
    },
    Bound {
        metric: "keys_not_renewed_total",
        max: 0.0,
        problem: (Verdict::Soon, "KeysNotRenewed"),
        detail: "a key that was due for renewal could not be obtained since the node started",
        advice: "check the key service: the next start needs it",
    },
    Bound {
        metric: "sink_lag",
        max: 100_000.0,
        problem: (Verdict::Soon, "SinkBehind"),
        detail: "a sink is more than 100,000 events behind",
        advice: "`ctl sink list` of each tenant shows which; give its receiver more capacity",
    },
];

/// Returns the names of the metrics that have a bound.
pub(super) fn bounded_metrics() -> impl Iterator<Item = &'static str> {
    BOUNDS.iter().map(|bound| bound.metric)
}

pub(super) fn check(member: &Member<'_>, has_quorum: bool, found: &mut Findings) {
    let pb::MemberStatus { id, name, peer_address, .. } = member.status;
    if member.why_not.is_some() || member.value("ready") == Some(0.0) {
        let why = member.why_not.as_deref().unwrap_or("/health on its HTTP port says why");
        let advice =
            if has_quorum { "remove that cause; its log says more" } else { "restore the quorum first" };
        let advice = super::log_damage_advice(why).unwrap_or(advice);
        found.wrong("NodeNotReady", name, format!("not ready: {why}"), advice);
    } else if !member.status.reachable() {
        let advice = if member.metrics.is_ok() {
            "it is running: check the network between the peer ports, and their certificates".to_owned()
        } else if has_quorum {
            format!("start it, or repair its network; if it is permanently lost: `ctl cluster replace {id}`")
        } else {
            "start it on its own data directory, or repair its network".to_owned()
        };
        found.wrong("NodeDown", name, format!("no answer at {peer_address}"), &advice);
    } else if let Err(MetricsUnread { why, advice }) = &member.metrics {
        found.put((Verdict::Unknown, "NotExamined"), name, format!("metrics not read: {why}"), advice);
    }
    host(member, found);
    super::derived::check(member.status, found);
    if let Ok(metrics) = &member.metrics {
        for bound in BOUNDS.iter().filter(|bound| metrics.value(bound.metric) > Some(bound.max)) {
            found.put(bound.problem, name, bound.detail.to_owned(), bound.advice);
        }
        certificates(name, metrics, found);
        super::network::check(name, metrics, found);
        super::next_start::check(name, metrics, found);
        failing(name, metrics, found);
        super::secrets::check(name, metrics, found);
        super::sandbox::check(name, metrics, found);
        super::not_checked::check(metrics, found);
    }
}

fn host(member: &Member<'_>, found: &mut Findings) {
    let (status, name) = (member.status, &member.status.name);
    if let Some(bytes) = status.disk_free_bytes.filter(|bytes| *bytes < DISK_FREE_BYTES_MIN) {
        found.soon(
            "DiskFills",
            name,
            format!("{} MiB are free", bytes >> 20),
            "enlarge the disk of its data_dir",
        );
    }
    if let Some(offset) =
        member.value("clock_offset_seconds").filter(|own| own.abs() > CLOCK_OFFSET_SECONDS_MAX)
    {
        let detail = format!(
            "the clock is {offset:+.1} s off log time; a node that differs from most voters by a second is not ready"
        );
        found.soon("ClockStrays", name, detail, "repair the host's time synchronisation");
    }
    if let Some(entries) = status.lag_entries.filter(|entries| *entries > LAG_ENTRIES_MAX) {
        let advice = "a new node catches up by itself; otherwise check its disk and network";
        found.soon("NodeBehind", name, format!("{entries} entries behind"), advice);
    }
}

fn certificates(name: &str, metrics: &Metrics, found: &mut Findings) {
    for sample in metrics.samples("certificate_left_seconds") {
        let (days, port) = (sample.value / 86_400.0, format!("{name} {}", sample.label("port")));
        let (what, advice) = match sample.label("kind") {
            "ca" => ("the authority", "replace it: `only1mcp pki rotate start`"),
            _ => ("the certificate", "renew it at its issuer, as by `only1mcp pki node NAME --force`"),
        };
        if days < 0.0 {
            found.wrong("CertificateEnds", &port, format!("{what} has expired"), advice);
        } else if days < CERTIFICATE_DAYS_MIN {
            found.soon("CertificateEnds", &port, format!("{what} expires in {days:.1} days"), advice);
        }
    }
}

fn failing(name: &str, metrics: &Metrics, found: &mut Findings) {
    for sample in metrics.samples("task_hung") {
        let detail = format!("the background task {} makes no progress", sample.label("task"));
        found.wrong("TaskHung", name, detail, "check the node's mounts, then restart it");
    }
    for sample in metrics.samples("upstream_failing") {
        let [tenant, id] = ["tenant", "upstream"].map(|label| sample.label(label));
        let advice = format!("`ctl upstream show {id} --tenant {tenant}` at that node says why");
        found.wrong(
            "UpstreamFailing",
            name,
            format!("upstream {tenant}/{id} failed when last used"),
            &advice,
        );
    }
    for sample in metrics.samples("delivery_failing") {
        let [kind, tenant, id] = ["kind", "tenant", "id"].map(|label| sample.label(label));
        let advice = format!("`ctl {kind} show {id} --tenant {tenant}` says why");
        found.wrong("DeliveryFailing", &format!("{kind} {tenant}/{id}"), "its events are queued", &advice);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn use_of_previous_keys_warns() {
        for (metric, value) in [("tenant", 0), ("tenant", 2), ("backup", 0), ("backup", 1)] {
            let (status, mut found) = (pb::MemberStatus::default(), Findings::new(String::new()));
            let metrics = Ok(Metrics(format!("only1mcp_{metric}_keys_previous {value}.0\n")));
            check(&Member { status: &status, metrics, why_not: None }, true, &mut found);
            let warns = found.in_order().any(|(problem, _)| *problem == (Verdict::Soon, "PreviousKeysInUse"));
            assert_eq!(warns, value > 0, "{metric}");
        }
    }
}
