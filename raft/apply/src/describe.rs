//! Describes records of the cluster as JSON for audit events, and the parts that several kinds of records share. Secrets
//! never appear here: no MAC, no value of a header or an environment variable, no query of an address.

use only1mcp_domain::audit::RetentionClass;
use only1mcp_domain::model::{
    ClusterSettings, Constraints, JoinToken, NodeRecord, NodeRole, RetentionDays, SealMode, Tags, TimeWindow,
};

use crate::json::Object;

pub(super) fn settings(settings: &ClusterSettings) -> String {
    let fields = Object::new()
        .text("cluster_name", &settings.cluster_name)
        .number("heartbeat_ms", settings.heartbeat_ms)
        .number("election_ms_min", settings.election_ms_min)
        .number("election_ms_max", settings.election_ms_max)
        .number("staleness_ms_max", settings.staleness_ms_max)
        .number("stale_wait_ms_max", settings.stale_wait_ms_max)
        .number("feature_level", settings.feature_level);
    // The first level describes settings without these fields, and its events must stay as they are.
    if settings.feature_level < 2 {
        return fields.bounded();
    }
    fields
        .number("stable_ms", settings.stable_ms)
        .text("leader_region", &settings.leader_region)
        .text("leader_zone", &settings.leader_zone)
        .bounded()
}

/// The days of each class.
pub(super) fn retention(days: &RetentionDays) -> String {
    let each = RetentionClass::ALL.into_iter();
    each.fold(Object::new(), |fields, class| fields.number(class.name(), days.of(class)))
        .optional_number(RetentionDays::COSTS, Some(days.costs).filter(|days| *days > 0))
        .bounded()
}

pub(super) fn node(node: &NodeRecord) -> String {
    Object::new()
        .number("id", node.id.0)
        .text("name", &node.name)
        .text("peer_address", &node.peer_address)
        .text("admin_address", &node.admin_address)
        .text("http_address", &node.http_address)
        .text("region", &node.region)
        .text("zone", &node.zone)
        .text("version", &node.version)
        .text("role", node_role(node.role))
        .bounded()
}

pub(super) fn node_role(role: NodeRole) -> &'static str {
    match role {
        NodeRole::Learner => "learner",
        NodeRole::Voter => "voter",
        NodeRole::Removed => "removed",
    }
}

pub(super) fn join_token(token: &JoinToken) -> String {
    Object::new().text("id", &token.id).number("expires_at_ms", token.expires_at.0).bounded()
}

pub(super) fn seal_mode(mode: SealMode) -> &'static str {
    match mode {
        SealMode::Journaled => "journaled",
        SealMode::Sealed => "sealed",
        SealMode::BeforeDispatch => "before_dispatch",
        SealMode::Completion => "completion",
    }
}

pub(super) fn texts_by_name(texts: &Tags) -> Object {
    texts.iter().fold(Object::new(), |object, (name, value)| object.text(name, value))
}

/// The constraints that are set.
pub(super) fn described_constraints(constraints: &Constraints) -> Object {
    let mut object = Object::new();
    if let Some(TimeWindow { zone, days, start_minute, end_minute }) = &constraints.time_window {
        let window = Object::new()
            .text("zone", zone)
            .number("days", days.0)
            .number("start_minute", *start_minute)
            .number("end_minute", *end_minute);
        object = object.object("time_window", window);
    }
    if let Some(networks) = &constraints.ip_allowlist {
        object = object.texts("ip_allowlist", networks.iter().map(ToString::to_string));
    }
    if constraints.mfa_required {
        object = object.flag("mfa_required", true);
    }
    if let Some(servers) = &constraints.allowed_servers {
        object = object.texts("allowed_servers", servers);
    }
    if let Some(projects) = &constraints.allowed_projects {
        object = object.texts("allowed_projects", projects);
    }
    object
        .object("calls", super::call_conditions::describe(constraints.calls.as_deref()))
        .optional_number("max_requests_per_hour", constraints.max_requests_per_hour)
        .optional_number("cost_limit_daily_pico_usd", constraints.cost_limit_daily_pico_usd)
}

/// Removes the query of an address, which may hold a token.
pub(super) fn without_query(url: &str) -> String {
    match url.split_once('?') {
        Some((before, _)) => format!("{before}?[redacted]"),
        None => url.to_owned(),
    }
}
