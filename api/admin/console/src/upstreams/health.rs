//! The health of an upstream in the cluster, from what each node knows.

use maud::{Markup, html};
use only1mcp_design::{Card, Table, Tone, badge, format};
use only1mcp_proto::admin as pb;

use crate::visit::Visit;

pub(crate) struct Health<'a> {
    is_enabled: bool,
    healthy: usize,
    failing: Vec<&'a pb::UpstreamHealth>,
}

impl<'a> Health<'a> {
    pub(crate) fn of(record: &'a pb::UpstreamRecord) -> Self {
        let with = |status: &'static str| reports(record).filter(move |health| health.status == status);
        Self {
            is_enabled: record.upstream.as_ref().is_some_and(|upstream| upstream.enabled),
            healthy: with("healthy").count(),
            failing: with("failing").collect(),
        }
    }

    fn status(&self) -> (Tone, &'static str) {
        match (self.healthy, self.failing.len()) {
            _ if !self.is_enabled => (Tone::Neutral, "Disabled"),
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
        let newest = self.failing.iter().max_by_key(|health| health.since_ms).filter(|_| self.is_enabled)?;
        Some(format!("It {}.", newest.detail))
    }
}

fn reports(record: &pb::UpstreamRecord) -> impl Iterator<Item = &pb::UpstreamHealth> {
    record.nodes.iter().filter_map(|node| node.health.as_ref())
}

/// Returns the number of tools in the longest list that a node has seen.
pub(super) fn tool_count(record: &pb::UpstreamRecord) -> Option<u32> {
    reports(record).filter_map(|health| health.tools).max()
}

pub(super) fn by_node(visit: &Visit, record: &pb::UpstreamRecord) -> Card {
    let mut table = Table::new("Health by node").column("Node").column("Status");
    let mut nodes: Vec<_> = record.nodes.iter().collect();
    nodes.sort_by_key(|node| node.node);
    for node in nodes {
        let (tone, label) = match node.health.as_ref().map(|health| health.status.as_str()) {
            Some("healthy") => (Tone::Success, "Healthy"),
            Some("failing") => (Tone::Danger, "Failing"),
            Some(_) => (Tone::Neutral, "Idle"),
            None => (Tone::Warning, "Node did not answer"),
        };
        let since_ms = node.health.as_ref().and_then(|health| health.since_ms);
        let age_ms = since_ms
            .map(|ms| visit.now_ms.saturating_sub(ms))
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
