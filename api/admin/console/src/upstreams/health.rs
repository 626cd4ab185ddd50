//! The health of an upstream in the cluster, from what each node knows.

use maud::{Markup, html};
use only1mcp_design::{Card, Table, Tone, badge, format};
use only1mcp_proto::admin as pb;

use crate::context::Context;

pub(crate) struct Health<'a> {
    is_enabled: bool,
    failing_model: Option<&'a pb::ModelHealth>,
    healthy: usize,
    failing_replica: Option<&'a pb::ReplicaHealth>,
    failing: Vec<&'a pb::UpstreamHealth>,
}

impl<'a> Health<'a> {
    pub(crate) fn of(record: &'a pb::UpstreamRecord) -> Self {
        let with = |status: &'static str| reports(record).filter(move |health| health.status == status);
        Self {
            is_enabled: record.upstream.as_ref().is_some_and(|upstream| upstream.enabled),
            failing_model: reports(record)
                .flat_map(|health| &health.models)
                .find(|model| model.status == "failing"),
            healthy: with("healthy").count(),
            failing_replica: reports(record)
                .flat_map(|health| &health.replicas)
                .find(|replica| replica.status == "failing"),
            failing: with("failing").collect(),
        }
    }

    fn status(&self) -> (Tone, &'static str) {
        match (self.healthy, self.failing.len()) {
            _ if !self.is_enabled => (Tone::Neutral, "Disabled"),
            (_, 0) if self.failing_model.is_some() => (Tone::Warning, "Model failing"),
            (_, 0) if self.failing_replica.is_some() => (Tone::Warning, "Replica failing"),
            (0, 0) => (Tone::Neutral, "Idle"),
            (_, 0) => (Tone::Success, "Healthy"),
            (0, _) => (Tone::Danger, "Failing"),
            _ => (Tone::Warning, "Failing on some nodes"),
        }
    }

    pub(crate) fn tone(&self) -> Tone {
        self.status().0
    }

    pub(crate) fn label(&self) -> &'static str {
        self.status().1
    }

    pub(super) fn badge(&self) -> Markup {
        badge(self.tone(), self.label())
    }

    /// Returns the newest failure as a sentence.
    pub(crate) fn failure(&self) -> Option<String> {
        let newest = self.failing.iter().max_by_key(|health| health.since_ms);
        let of_replica =
            || self.failing_replica.map(|replica| format!("{} {}.", replica.url, replica.detail));
        let of_model = || self.failing_model.map(|model| format!("{} {}.", model.model, model.detail));
        newest
            .map(|newest| format!("It {}.", newest.detail))
            .or_else(of_replica)
            .or_else(of_model)
            .filter(|_| self.is_enabled)
    }
}

fn reports(record: &pb::UpstreamRecord) -> impl Iterator<Item = &pb::UpstreamHealth> {
    record.nodes.iter().filter_map(|node| node.health.as_ref())
}

/// Returns the number of tools in the longest list that a node has seen.
pub(super) fn tool_count(record: &pb::UpstreamRecord) -> Option<u32> {
    reports(record).filter_map(|health| health.tools).max()
}

pub(crate) fn tone_and_label(status: &str) -> (Tone, &'static str) {
    match status {
        "healthy" => (Tone::Success, "Healthy"),
        "failing" => (Tone::Danger, "Failing"),
        "rate_limited" => (Tone::Warning, "Rate limited"),
        _ => (Tone::Neutral, "Idle"),
    }
}

/// Shows each replica as the nodes that have used the upstream see it.
pub(super) fn replicas(record: &pb::UpstreamRecord) -> Markup {
    if reports(record).all(|health| health.replicas.is_empty()) {
        return Markup::default();
    }
    let mut table =
        Table::new("Health by replica").column("Replica").column("Node").column("Status").column("In flight");
    for node in &record.nodes {
        for replica in node.health.iter().flat_map(|health| &health.replicas) {
            let (tone, label) = tone_and_label(&replica.status);
            table.push([
                html! { code { (replica.url) } },
                html! { (node.node_name) },
                html! { (badge(tone, label)) " " span.muted { (replica.detail) } },
                html! { (format::count(replica.in_flight)) },
            ]);
        }
    }
    html! { (Card::new("Replicas").flush(table)) }
}

pub(super) fn by_node(ctx: &Context, record: &pb::UpstreamRecord) -> Card {
    let mut table = Table::new("Health by node").column("Node").column("Status");
    let mut nodes: Vec<_> = record.nodes.iter().collect();
    nodes.sort_by_key(|node| node.node);
    for node in nodes {
        let (tone, label) = node
            .health
            .as_ref()
            .map_or((Tone::Warning, "Node did not answer"), |health| tone_and_label(&health.status));
        let since_ms = node.health.as_ref().and_then(|health| health.since_ms);
        let age_ms = since_ms
            .map(|ms| ctx.now_ms.saturating_sub(ms))
            .filter(|ms| *ms >= 60_000 && tone != Tone::Neutral);
        table.push([
            html! { (node.node_name) },
            html! {
                (badge(tone, label))
                @if let Some(age_ms) = age_ms { span.muted { " for " (format::duration(age_ms)) } }
            },
        ]);
    }
    Card::new("Health")
        .note("As of each node's last connection. An idle node has made none since it started.")
        .flush(table)
}

#[cfg(test)]
mod tests {
    use only1mcp_proto::model::Upstream;

    use super::*;

    #[test]
    fn failing_replica_is_shown() {
        let replica = pb::ReplicaHealth {
            url: "https://b.test".into(),
            status: "failing".into(),
            ..Default::default()
        };
        let health = Some(pb::UpstreamHealth {
            status: "healthy".into(),
            replicas: vec![replica],
            ..Default::default()
        });
        let nodes = vec![pb::NodeUpstreamHealth { health, ..Default::default() }];
        let upstream = Some(Upstream { enabled: true, ..Default::default() });
        let record = pb::UpstreamRecord { upstream, nodes, ..Default::default() };
        assert_eq!(Health::of(&record).label(), "Replica failing");
        assert!(replicas(&record).into_string().contains("https://b.test"));
    }

    #[test]
    fn idle_nodes_do_not_count() {
        for (statuses, label) in [
            (["unused", "unused"], "Idle"),
            (["unused", "healthy"], "Healthy"),
            (["unused", "failing"], "Failing"),
            (["healthy", "failing"], "Failing on some nodes"),
        ] {
            let nodes = statuses.map(|status| pb::NodeUpstreamHealth {
                health: Some(pb::UpstreamHealth { status: status.to_owned(), ..Default::default() }),
                ..Default::default()
            });
            let upstream = Some(Upstream { enabled: true, ..Default::default() });
            let record = pb::UpstreamRecord { upstream, nodes: nodes.into(), ..Default::default() };
            assert_eq!(Health::of(&record).label(), label);
        }
    }
}
