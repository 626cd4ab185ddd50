//! Event fields by their user-facing names, shared by queries, sinks, alerts and templates.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Deref;

use super::{AuditEvent, EventKind, EventOutcome, Severity};
use crate::inspection::Finding;
use crate::limits;
use crate::model::Glob;

/// Beside these, `details.NAME` is one of the event's details.
pub const FIELDS: [&str; 20] = [
    "kind",
    "severity",
    "tenant",
    "actor",
    "actor_tenant",
    "via",
    "impersonator",
    "action",
    "resource_kind",
    "item",
    "outcome",
    "reason",
    "call",
    "decision",
    "revision",
    "node",
    "request_id",
    "session_id",
    "before_state",
    "after_state",
];
/// Fields that are encrypted for a user.
pub const PERSONAL_FIELDS: [&str; 5] = ["ip_address", "user_agent", "geo_location", "email", "display_name"];
/// The personal fields that say where a request came from.
pub const CONTEXT_FIELDS: [&str; 3] = ["ip_address", "user_agent", "geo_location"];
/// Fields that only queries can match.
pub const QUERY_FIELDS: [&str; 7] =
    ["ip_address", "user_agent", "geo_location", "email", "display_name", "diff", "agent"];

/// What only the admission of a call says about it. A filter with one of [`OUTCOME_FIELDS`] tests these for the call's
/// later events too. Other filters do not, so that a list of what somebody did holds each call once.
pub const CALLER_FIELDS: [&str; 6] = ["actor", "actor_tenant", "via", "item", "agent", "details.agent"];

pub const OUTCOME_FIELDS: [&str; 3] = ["kind", "outcome", "reason"];

pub fn is_field(name: &str) -> bool {
    FIELDS.contains(&name)
        || name
            .strip_prefix("details.")
            .is_some_and(|name| (1..=limits::NAME_BYTES_MAX).contains(&name.len()))
}

impl<T: Deref<Target = str>> AuditEvent<T> {
    /// Whether it is a later event of a call.
    pub fn follows_admission(&self) -> bool {
        self.call.is_some() && self.kind != EventKind::AccessGranted
    }

    pub fn detail(&self, name: &str) -> Option<&str> {
        self.details.iter().find(|(known, _)| **known == *name).map(|(_, value)| &**value)
    }

    /// Returns a field as text; empty if it is not set, or encrypted.
    pub fn field(&self, name: &str) -> Cow<'_, str> {
        let written = |text: Option<String>| Cow::Owned(text.unwrap_or_default());
        Cow::Borrowed(match name {
            "kind" => self.kind.name(),
            "severity" => self.severity.name(),
            "tenant" => self.tenant.as_str(),
            "actor" => &self.actor.id,
            "actor_tenant" => &self.actor.tenant,
            "via" => &self.actor.via,
            "impersonator" => self.impersonator.as_ref().map_or("", |by| &by.id),
            "action" => &self.action,
            "resource_kind" => &self.resource.kind,
            "item" => &self.resource.id,
            "outcome" => self.outcome.name(),
            "reason" => &self.reason,
            "call" => return written(self.call.map(|id| id.to_string())),
            "decision" => return written(self.decision.map(|id| id.to_string())),
            "revision" => return written(self.revision.map(|revision| revision.0.to_string())),
            "node" => return self.node.to_string().into(),
            "request_id" => &self.request_id,
            "session_id" => &self.session_id,
            "before_state" => self.before_state.as_deref().unwrap_or_default(),
            "after_state" => self.after_state.as_deref().unwrap_or_default(),
            "diff" => self.diff.as_deref().unwrap_or_default(),
            "geo_location" => self.geo_location.as_deref().unwrap_or_default(),
            "ip_address" => return written(self.ip_address.map(|ip| ip.to_string())),
            "user_agent" => &self.user_agent,
            "agent" => self.detail(crate::agent::AGENT_DETAIL).unwrap_or_default(),
            "details.findings" if self.detail("findings").is_none() => return self.findings().into(),
            other => other.strip_prefix("details.").and_then(|name| self.detail(name)).unwrap_or_default(),
        })
    }

    /// Lists the matches of inspection rules as `RULE:KIND`, because a filter cannot know the number of a finding.
    fn findings(&self) -> String {
        let all = self.details.iter().filter_map(|(name, value)| Finding::of_detail(name, value));
        let matches = all.filter(|one| one.cause().is_none());
        let distinct: BTreeSet<_> = matches.map(|one| format!("{}:{}", one.rule, one.kind)).collect();
        Vec::from_iter(distinct).join(", ")
    }
}

/// Conditions on fields, all of which must hold. In each, `*` matches anything, `|` separates alternatives, and a
/// leading `!` negates it.
#[derive(Clone, Debug, Default)]
pub struct FieldFilter(Vec<Condition>);

#[derive(Clone, Debug)]
struct Condition {
    field: String,
    is_negated: bool,
    patterns: Vec<Glob>,
}

impl FieldFilter {
    /// `more`: names beside those of [`FIELDS`]. Errors: what is wrong, to follow the filter's name.
    pub fn parse(conditions: &BTreeMap<String, String>, more: &[&str]) -> Result<Self, String> {
        let patterns: usize = conditions.values().map(|text| text.split('|').count()).sum();
        if patterns > limits::LIST_MAX {
            return Err(format!("has more than {} patterns", limits::LIST_MAX));
        }
        let condition = |(field, text): (&String, &String)| {
            if !is_field(field) && !more.contains(&field.as_str()) {
                return Err(format!(
                    "names an unknown field; there are {}, details.NAME",
                    [more, &FIELDS].concat().join(", ")
                ));
            }
            let patterns =
                text.strip_prefix('!').unwrap_or(text).split('|').map(|text| pattern(field, text.trim()));
            Ok(Condition {
                field: field.clone(),
                is_negated: text.starts_with('!'),
                patterns: patterns.collect::<Result<_, _>>()?,
            })
        };
        conditions.iter().map(condition).collect::<Result<_, _>>().map(Self)
    }

    pub fn holds<'v>(&self, field: impl Fn(&str) -> Cow<'v, str>) -> bool {
        self.0.iter().all(|condition| {
            let value = field(&condition.field);
            condition.patterns.iter().any(|pattern| pattern.matches(&value)) != condition.is_negated
        })
    }

    /// Works as [`Self::holds`] for fields with two values: a pattern matches if it matches either.
    pub fn holds_for_either<'v>(&self, field: impl Fn(&str) -> [Cow<'v, str>; 2]) -> bool {
        self.0.iter().all(|condition| {
            let matches =
                |value: &Cow<'_, str>| condition.patterns.iter().any(|pattern| pattern.matches(value));
            field(&condition.field).iter().any(matches) != condition.is_negated
        })
    }

    pub fn has_negation(&self) -> bool {
        self.0.iter().any(|condition| condition.is_negated)
    }
}

/// A misspelled kind would match nothing, and nobody would notice.
fn pattern(field: &str, text: &str) -> Result<Glob, String> {
    // Events name a key as `key:ID`.
    let is_key_id =
        field == "via" && text.len() > 8 && crate::secret::looks_like_key_id(text.trim_end_matches('*'));
    let glob = is_key_id
        .then(|| Glob::new(format!("key:{text}")).ok())
        .flatten()
        .map_or_else(|| Glob::new(text), Ok)
        .map_err(|_| format!("has a pattern for {field} that is empty, too long, or no plain text"))?;
    let values: Vec<&str> = match field {
        "kind" => EventKind::ALL.iter().map(|kind| kind.name()).collect(),
        "severity" => Severity::ALL.map(Severity::name).into(),
        "outcome" => EventOutcome::ALL.map(EventOutcome::name).into(),
        _ => return Ok(glob),
    };
    if values.iter().any(|value| glob.matches(value)) {
        Ok(glob)
    } else {
        Err(format!("has a {field} that is none of {}", values.join(", ")))
    }
}
