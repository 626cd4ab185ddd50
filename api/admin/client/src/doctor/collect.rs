//! Collects what the checks need through one node, for a client that cannot reach the others.

use only1mcp_proto::admin as pb;
use tonic::Status;

use super::checks::Member;
use super::member_checks::bounded_metrics;
use super::metrics::{Metrics, MetricsUnread};
use crate::AdminClient;

/// The metrics that the checks read, apart from those with a bound.
const METRICS: [&str; 9] = [
    "ready",
    "raft_leader",
    "tenant_ready",
    "backup_timestamp_seconds",
    "clock_offset_seconds",
    "certificate_left_seconds",
    "upstream_failing",
    "delivery_failing",
    "task_hung",
];

/// A cluster as one node sees it.
pub struct Observation {
    pub status: pb::StatusResponse,
    metrics: Vec<pb::MemberMetrics>,
}

impl Observation {
    /// Reads the status, the metrics that the checks need, and `more_metrics`.
    pub async fn read(admin: &AdminClient, more_metrics: &[&'static str]) -> Result<Self, Status> {
        let mut names: Vec<String> = bounded_metrics().chain(METRICS).map(str::to_owned).collect();
        names.push(super::secrets::METRIC.to_owned());
        names.push(super::left_out::METRIC.to_owned());
        names.extend(super::sandbox::METRICS.map(str::to_owned));
        names.extend(more_metrics.iter().map(|name| (*name).to_owned()));
        names.extend(super::network::METRICS.map(str::to_owned));
        names.extend(super::next_start::METRICS.map(str::to_owned));
        names.extend(super::not_checked::METRICS.map(str::to_owned));
        let (status, metrics) = tokio::try_join!(
            admin.call_once(pb::StatusRequest {}),
            admin.call_once(pb::ReadMetricsRequest { names })
        )?;
        Ok(Self { status, metrics: metrics.members })
    }

    /// Returns the members that are not removed.
    pub fn members(&self) -> Vec<Member<'_>> {
        let current = self.status.members.iter().filter(|status| status.role != "removed");
        current.map(|status| self.member(status)).collect()
    }

    fn member<'s>(&self, status: &'s pb::MemberStatus) -> Member<'s> {
        let reported = self.metrics.iter().find(|metrics| metrics.node == status.id);
        let advice = "`only1mcp doctor` reads them from each node directly";
        let metrics = match reported {
            Some(reported) if reported.problem.is_empty() => Ok(Metrics(reported.samples.clone())),
            Some(reported) => Err(MetricsUnread { why: reported.problem.clone(), advice }),
            None => Err(MetricsUnread { why: "it has just joined".to_owned(), advice }),
        };
        let why_not = reported.map(|reported| reported.why_not_ready.clone()).filter(|why| !why.is_empty());
        Member { status, metrics, why_not }
    }
}
