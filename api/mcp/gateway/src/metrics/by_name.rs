//! Counts calls by tenant, upstream and tool. The number of names is bounded, and what has no room is counted under
//! [`OTHER`], so that sums stay right. Only the first call of a name allocates.

use std::collections::BTreeMap;
use std::time::Duration;

use only1mcp_domain::activity::CallOutcome;
use only1mcp_domain::decide::Reason;
use only1mcp_domain::inspection::Finding;
use only1mcp_inspection::Cause;
use only1mcp_services::{ModelCalls, ModelUsage, OUTCOMES};
use tokio::time::Instant;

use super::LATENCY_BUCKETS_MS;

/// No id and no counted tool has this name.
const OTHER: &str = "(other)";
const TENANTS_MAX: usize = 500;
/// Pairs of tenant and upstream.
const UPSTREAMS_MAX: usize = 500;
const UPSTREAMS_PER_TENANT_MAX: usize = 50;
const TOOLS_MAX: usize = 2_000;
const TOOLS_PER_TENANT_MAX: usize = 200;
const MODELS_MAX: usize = 500;
const MODELS_PER_TENANT_MAX: usize = 50;
const TOOL_BYTES_MAX: usize = 128;

/// Totals since the node's start.
#[derive(Clone, Debug, Default)]
pub struct CallsByName {
    pub tenants: BTreeMap<String, TenantCalls>,
    upstreams: usize,
    models: usize,
    tools: usize,
}

#[derive(Clone, Debug, Default)]
pub struct TenantCalls {
    /// Refused by a rule or a limit.
    pub denied: u64,
    /// Refused because the cluster could not serve them.
    pub unavailable: u64,
    /// Admitted, and then not served by the cluster.
    failed_after_admission: u64,
    /// Requests that the cluster failed before they reached admission, or while it forwarded them.
    failed_requests: u64,
    /// Findings of inspection rules, by action and place.
    pub findings: BTreeMap<(&'static str, &'static str), u64>,
    /// Checks that could not be done, by action and cause: how many, and when the last was.
    pub not_checked: BTreeMap<(&'static str, &'static str), (u64, Instant)>,
    /// Checks by external checkers, by outcome.
    pub checks: BTreeMap<&'static str, u64>,
    pub upstreams: BTreeMap<String, UpstreamCalls>,
    models: usize,
    tools: usize,
}

#[derive(Clone, Debug, Default)]
pub struct UpstreamCalls {
    outcomes: [u64; OUTCOMES.len()],
    /// Not cumulative; see [`LATENCY_BUCKETS_MS`].
    pub latency_buckets: [u64; LATENCY_BUCKETS_MS.len() + 1],
    pub latency_sum_us: u64,
    pub tools: BTreeMap<String, ToolCalls>,
    pub models: BTreeMap<String, ModelCalls>,
}

#[derive(Clone, Debug, Default)]
pub struct ToolCalls {
    pub calls: u64,
    /// Calls that neither succeeded nor were cancelled.
    pub failures: u64,
    pub latency_sum_us: u64,
}

/// What an admitted call is counted under.
#[derive(Clone, Copy)]
pub(crate) struct Names<'a> {
    pub(crate) tenant: &'a str,
    pub(crate) upstream: &'a str,
    /// `None` for prompts and resources.
    pub(crate) tool: Option<&'a str>,
}

impl TenantCalls {
    /// Returns the number of calls that have ended in any way.
    pub fn total(&self) -> u64 {
        let admitted: u64 = self.upstreams.values().flat_map(|upstream| upstream.outcomes).sum();
        admitted + self.denied + self.unavailable + self.failed_requests
    }

    /// Returns the number of calls that failed because of the cluster, and not of a rule, the caller or an upstream.
    pub fn failures(&self) -> u64 {
        self.unavailable + self.failed_after_admission + self.failed_requests
    }
}

fn is_unavailability(reason: Reason) -> bool {
    matches!(
        reason,
        Reason::Stale
            | Reason::Draining
            | Reason::Overloaded
            | Reason::AuditUnavailable
            | Reason::BudgetUnavailable
            | Reason::TenantKeyLocked
            | Reason::DiskLow
    )
}

impl UpstreamCalls {
    pub fn outcomes(&self) -> impl Iterator<Item = (&'static str, u64)> {
        OUTCOMES.iter().map(|(_, name)| *name).zip(self.outcomes)
    }
}

/// Returns the counts of `name`, or of [`OTHER`] for a new name without room, and whether `name` was added.
fn slot<'m, T: Default>(
    all: &'m mut BTreeMap<String, T>,
    name: &str,
    has_room: impl FnOnce() -> bool,
) -> Option<(&'m mut T, bool)> {
    if all.contains_key(name) {
        return Some((all.get_mut(name)?, false));
    }
    let is_added = has_room();
    let name = if is_added { name } else { OTHER };
    if !all.contains_key(name) {
        all.insert(name.to_owned(), T::default());
    }
    Some((all.get_mut(name)?, is_added))
}

/// Whether the name can be a label as it is.
fn is_plain(tool: &str) -> bool {
    (1..=TOOL_BYTES_MAX).contains(&tool.len())
        && tool.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"_-./:".contains(&byte))
}

impl CallsByName {
    pub(super) fn refused(&mut self, tenant: &str, reason: Reason) {
        let has_room = self.tenants.len() < TENANTS_MAX;
        let Some((tenant, _)) = slot(&mut self.tenants, tenant, || has_room) else { return };
        if is_unavailability(reason) {
            tenant.unavailable += 1;
        } else {
            tenant.denied += 1;
        }
    }

    pub(crate) fn refused_after_admission(&mut self, tenant: &str, reason: Reason) {
        let has_room = self.tenants.len() < TENANTS_MAX;
        let Some((tenant, _)) = slot(&mut self.tenants, tenant, || has_room) else { return };
        tenant.failed_after_admission += u64::from(is_unavailability(reason));
    }

    pub(crate) fn request_failed(&mut self, tenant: &str) {
        let has_room = self.tenants.len() < TENANTS_MAX;
        let Some((tenant, _)) = slot(&mut self.tenants, tenant, || has_room) else { return };
        tenant.failed_requests += 1;
    }

    pub(super) fn found(&mut self, tenant: &str, findings: &[Finding]) {
        let has_room = self.tenants.len() < TENANTS_MAX;
        let Some((tenant, _)) = slot(&mut self.tenants, tenant, || has_room) else { return };
        for finding in findings {
            if let Some(cause) = finding.cause() {
                let key = (finding.action.name(), Cause::parse(cause).map_or(OTHER, Cause::name));
                let before = tenant.not_checked.get(&key).map_or(0, |(count, _)| *count);
                tenant.not_checked.insert(key, (before + 1, Instant::now()));
            }
            *tenant.findings.entry((finding.action.name(), finding.place.name())).or_default() += 1;
        }
    }

    pub(super) fn checked(&mut self, tenant: &str, outcome: &'static str) {
        let has_room = self.tenants.len() < TENANTS_MAX;
        let Some((tenant, _)) = slot(&mut self.tenants, tenant, || has_room) else { return };
        *tenant.checks.entry(outcome).or_default() += 1;
    }

    pub(super) fn ended(&mut self, names: Names<'_>, outcome: CallOutcome, took: Duration) {
        let has_room = self.tenants.len() < TENANTS_MAX;
        let Some((tenant, _)) = slot(&mut self.tenants, names.tenant, || has_room) else { return };
        let has_room = self.upstreams < UPSTREAMS_MAX && tenant.upstreams.len() < UPSTREAMS_PER_TENANT_MAX;
        let Some((upstream, is_added)) = slot(&mut tenant.upstreams, names.upstream, || has_room) else {
            return;
        };
        self.upstreams += usize::from(is_added);
        let us = u64::try_from(took.as_micros()).unwrap_or(u64::MAX);
        let at = OUTCOMES.iter().position(|(known, _)| *known == outcome);
        let bucket = LATENCY_BUCKETS_MS.partition_point(|max| max * 1_000 < us);
        let counts =
            [at.and_then(|at| upstream.outcomes.get_mut(at)), upstream.latency_buckets.get_mut(bucket)];
        counts.into_iter().flatten().for_each(|count| *count += 1);
        upstream.latency_sum_us = upstream.latency_sum_us.saturating_add(us);

        let Some(name) = names.tool else { return };
        // Callers choose the name. Only a success shows that there is such a tool.
        let has_room =
            outcome == CallOutcome::Success && self.tools < TOOLS_MAX && tenant.tools < TOOLS_PER_TENANT_MAX;
        let Some((tool, is_added)) = slot(&mut upstream.tools, name, || has_room && is_plain(name)) else {
            return;
        };
        self.tools += usize::from(is_added);
        tenant.tools += usize::from(is_added);
        tool.calls += 1;
        tool.failures += u64::from(!matches!(outcome, CallOutcome::Success | CallOutcome::Cancelled));
        tool.latency_sum_us = tool.latency_sum_us.saturating_add(us);
    }

    /// Follows [`Self::ended`], which has added the tenant and the upstream if there was room.
    pub(crate) fn used_model(&mut self, names: Names<'_>, usage: &ModelUsage) {
        let Some((tenant, _)) = slot(&mut self.tenants, names.tenant, || false) else { return };
        let Some((upstream, _)) = slot(&mut tenant.upstreams, names.upstream, || false) else { return };
        let name = names.tool.unwrap_or_default();
        let has_room = self.models < MODELS_MAX && tenant.models < MODELS_PER_TENANT_MAX;
        let Some((model, is_added)) = slot(&mut upstream.models, name, || has_room && is_plain(name)) else {
            return;
        };
        self.models += usize::from(is_added);
        tenant.models += usize::from(is_added);
        model.add(usage);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_failures_of_the_cluster_count_against_availability() {
        let (mut counted, names) = (CallsByName::default(), Names { tenant: "t", upstream: "u", tool: None });
        counted.ended(names, CallOutcome::UpstreamFailed, Duration::ZERO);
        for reason in [Reason::AuditUnavailable, Reason::ContentNotAllowed] {
            counted.refused("t", reason);
            counted.refused_after_admission("t", reason);
            counted.ended(names, CallOutcome::Withheld, Duration::ZERO);
        }
        counted.request_failed("t");
        assert_eq!((counted.tenants["t"].total(), counted.tenants["t"].failures()), (6, 3));
    }

    #[test]
    fn names_are_bounded_and_no_call_is_lost() {
        let mut counted = CallsByName::default();
        for number in 0..600 * 300 {
            let [tenant, upstream, tool] = [number / 300, number % 60, number].map(|id| id.to_string());
            let names = Names { tenant: &tenant, upstream: &upstream, tool: Some(&tool) };
            counted.ended(names, CallOutcome::Success, Duration::ZERO);
        }
        let upstreams = || counted.tenants.values().flat_map(|tenant| &tenant.upstreams);
        let tools = || upstreams().flat_map(|(_, upstream)| &upstream.tools);
        assert_eq!(counted.tenants.len(), TENANTS_MAX + 1);
        assert_eq!(upstreams().filter(|(name, _)| *name != OTHER).count(), UPSTREAMS_MAX);
        assert_eq!(tools().filter(|(name, _)| *name != OTHER).count(), TOOLS_MAX);
        assert_eq!(tools().map(|(_, tool)| tool.calls).sum::<u64>(), 600 * 300);
        let first = &counted.tenants["0"];
        assert_eq!(
            (first.upstreams.len(), first.tools),
            (UPSTREAMS_PER_TENANT_MAX + 1, TOOLS_PER_TENANT_MAX)
        );
    }

    #[test]
    fn models_are_bounded_and_no_token_is_lost() {
        let mut counted = CallsByName::default();
        let usage = ModelUsage { tokens: [2, 0, 0, 0, 0], first_token: Some(Duration::from_millis(100)) };
        for number in 0..20 * 60 {
            let [tenant, model] = [number / 60, number].map(|id| id.to_string());
            let names = Names { tenant: &tenant, upstream: "u", tool: Some(&model) };
            counted.ended(names, CallOutcome::Success, Duration::ZERO);
            counted.used_model(names, &usage);
        }
        let models = || counted.tenants.values().flat_map(|tenant| &tenant.upstreams["u"].models);
        assert_eq!(models().filter(|(name, _)| *name != OTHER).count(), MODELS_MAX);
        assert_eq!(counted.tenants["0"].models, MODELS_PER_TENANT_MAX);
        assert_eq!(models().map(|(_, model)| model.tokens[0]).sum::<u64>(), 2_400);
        assert_eq!(models().map(|(_, model)| model.first_token_buckets[1]).sum::<u64>(), 1_200);
    }

    #[test]
    fn unchecked_content_counts_as_a_finding_and_by_its_cause() {
        use only1mcp_domain::ids::RecordId;
        use only1mcp_domain::model::Place;

        let mut counted = CallsByName::default();
        counted.found("t", &[Finding::not_checked(RecordId::new("r").unwrap(), Place::Results, "too_large")]);
        let tenant = &counted.tenants["t"];
        assert_eq!(tenant.findings[&("observe", "results")], 1);
        assert_eq!(tenant.not_checked[&("observe", "too_large")].0, 1);
    }

    #[test]
    fn a_tool_is_named_once_it_succeeds_and_only_by_a_plain_name() {
        let mut counted = CallsByName::default();
        let [longest, too_long] = [TOOL_BYTES_MAX, TOOL_BYTES_MAX + 1].map(|bytes| "a".repeat(bytes));
        let mut call = |tool, outcome| {
            counted.ended(Names { tenant: "t", upstream: "u", tool: Some(tool) }, outcome, Duration::ZERO);
        };
        for tool in [longest.as_str(), &too_long, "", "a\"b", "a,b", "a\nb", OTHER] {
            call(tool, CallOutcome::Success);
        }
        call("made-up", CallOutcome::UpstreamError);
        call(&longest, CallOutcome::TimedOut);
        let tools = counted.tenants["t"].upstreams["u"].tools.iter();
        let tools: Vec<_> = tools.map(|(name, tool)| (name.as_str(), tool.calls, tool.failures)).collect();
        assert_eq!(tools, [(OTHER, 7, 1), (longest.as_str(), 2, 1)]);
    }
}
