//! The cluster's part of a support bundle. Only listed fields and labels are copied, so a new one cannot leak.

use std::collections::BTreeMap;
use std::pin::Pin;

use only1mcp_client::doctor::Member;
use only1mcp_proto::admin as pb;
use serde_json::{Value, json};

use super::doctor::examine;
use crate::client::session::Connection;

/// The labels whose values no user chooses.
const FIXED_LABELS: [&str; 13] = [
    "action", "bound", "cause", "check", "field", "kind", "le", "mode", "outcome", "place", "port", "reason",
    "task",
];

/// Replaces each name by a number, which is the same throughout one bundle.
#[derive(Default)]
struct Aliases(BTreeMap<String, String>);

impl Aliases {
    fn of(&mut self, name: &str) -> String {
        let next = self.0.len();
        self.0.entry(name.to_owned()).or_insert_with(|| format!("name-{next}")).clone()
    }

    fn sample(&mut self, line: &str) -> Option<String> {
        let (series, value) = line.rsplit_once(' ').filter(|_| line.starts_with("only1mcp_"))?;
        let Some((name, labels)) = series.split_once('{') else { return Some(line.to_owned()) };
        let labels = labels.strip_suffix("\"}")?.split("\",").map(|pair| {
            let (label, text) = pair.split_once("=\"")?;
            let is_kept = text.is_empty() || FIXED_LABELS.contains(&label);
            Some(format!("{label}=\"{}\"", if is_kept { text.to_owned() } else { self.of(text) }))
        });
        Some(format!("{name}{{{}}} {value}", labels.collect::<Option<Vec<_>>>()?.join(",")))
    }

    fn member(&mut self, member: &Member<'_>) -> Value {
        let (own, text) = (member.status, member.metrics.as_ref().map_or("", |metrics| metrics.0.as_str()));
        self.0.insert(own.name.clone(), own.name.clone());
        let metrics = Vec::from_iter(text.lines().filter_map(|line| self.sample(line)));
        json!({
            "id": own.id, "name": own.name, "role": own.role, "version": own.version,
            "region": own.region, "zone": own.zone, "reachable": own.reachable,
            "lag_entries": own.lag_entries, "why_not_ready": member.why_not, "metrics": metrics,
        })
    }

    fn status(&mut self, status: &pb::StatusResponse, members: &[Member<'_>]) -> Value {
        let members = Vec::from_iter(members.iter().map(|member| self.member(member)));
        json!({
            "leader": status.leader, "term": status.term, "epoch": status.epoch,
            "feature_level": status.feature_level, "log_time_ms": status.log_time_ms, "members": members,
        })
    }
}

impl Connection {
    /// Returns the cluster's status, metrics and findings, without names that users chose.
    pub fn describe_for_support(&self) -> Pin<Box<dyn Future<Output = anyhow::Result<Value>> + '_>> {
        Box::pin(async move {
            let (mut aliases, mut described) = (Aliases::default(), Value::Null);
            aliases.0.insert("cluster".to_owned(), "cluster".to_owned());
            let found =
                examine(self, &mut |status, members| described = aliases.status(status, members)).await?;
            let mut findings = Vec::new();
            for ((verdict, problem), all) in found.in_order() {
                let subjects = all.iter().flat_map(|one| &one.subjects);
                let subjects = Vec::from_iter(subjects.map(|subject| aliases.of(subject)));
                findings.push(json!({ "verdict": verdict, "problem": problem, "subjects": subjects }));
            }
            Ok(json!({ "findings": findings, "status": described }))
        })
    }
}
