//! Compares a wanted retention with the one in force, and with the minimums that laws set.

use only1mcp_domain::audit::RetentionClass;
use only1mcp_domain::ids::TenantId;
use only1mcp_domain::model::{AnyRecord, Framework, RetentionDays, RetentionPolicy};
use only1mcp_domain::state::State;

pub(super) const KIND: &str = "retention_policy";

/// Gives the classes that a policy leaves out the days that are in force.
pub(super) fn complete(policy: RetentionPolicy, state: &State) -> RetentionPolicy {
    let (wanted, mut days) = (policy.days(0), state.retention.days);
    for class in RetentionClass::ALL.into_iter().filter(|class| wanted.of(*class) > 0) {
        days.set(class, wanted.of(class));
    }
    RetentionPolicy::new(policy.tenant, policy.id, days)
}

/// Whether the record is the cluster's retention policy with the days that are in force.
pub(super) fn is_in_force(state: &State, record: &AnyRecord) -> bool {
    let AnyRecord::RetentionPolicy(policy) = record else { return false };
    let days = state.retention.days;
    policy.tenant.is_system() && policy.id.as_str() == RetentionPolicy::ID && policy.days(days.costs) == days
}

/// Whether the caller's tenant has a HIPAA framework. For operators, any tenant counts. INVARIANT: P7
pub(crate) fn has_hipaa(state: &State, caller: &TenantId) -> bool {
    let mut frameworks = state.plain.frameworks.values().map(|record| &record.value);
    frameworks.any(|one| one.standard() == Framework::HIPAA && (caller.is_system() || one.tenant == *caller))
}

/// Returns a sentence for each class that `after` keeps for less time than `before`.
pub(crate) fn shortenings(before: RetentionDays, after: RetentionDays) -> Vec<String> {
    let shortened = RetentionClass::ALL.into_iter().filter(|class| after.of(*class) < before.of(*class));
    let describe = |class: RetentionClass| {
        let (name, from, to) = (class.name(), before.of(class), after.of(class));
        format!("the retention of {name} events is shortened from {from} to {to} days in all tenants")
    };
    let costs = is_shorter(before.costs, after.costs).then(|| {
        format!("the retention of cost records is shortened to {} days in all tenants", after.costs)
    });
    shortened.map(describe).chain(costs).collect()
}

/// With 0 days, nothing is deleted.
fn is_shorter(from_days: u32, to_days: u32) -> bool {
    to_days > 0 && (from_days == 0 || to_days < from_days)
}

/// Returns a warning if the record is a sink whose receiver would delete its copy of events sooner.
pub(super) fn sink_shortening(state: &State, record: &AnyRecord) -> Option<String> {
    let AnyRecord::Sink(sink) = record else { return None };
    let (from, to) = (state.sink(&sink.tenant, sink.id.as_str())?.value.retention_days, sink.retention_days);
    is_shorter(from, to).then(|| {
        format!(
            "sink {}: its retention is shortened to {to} days, so older events are deleted there",
            sink.id
        )
    })
}

/// Returns a warning for each legal minimum that some class is below. The defaults are below HIPAA's, so it counts only
/// with `is_hipaa`.
pub(crate) fn shortfalls(days: RetentionDays, is_hipaa: bool) -> Vec<String> {
    let minimums = [
        (is_hipaa, RetentionDays::HIPAA_MIN, "six years for which HIPAA requires documentation"),
        (
            true,
            RetentionDays::AI_ACT_MIN,
            "six months for which the EU AI Act requires logs of high-risk systems",
        ),
    ];
    let mut warnings = Vec::new();
    for (applies, min, rule) in minimums {
        let below = days.classes_below(min);
        if applies && !below.is_empty() {
            let classes: Vec<String> =
                below.into_iter().map(|class| format!("{}={}", class.name(), days.of(class))).collect();
            warnings.push(format!("retention is below the {rule} ({min} days): {}", classes.join(", ")));
        }
    }
    warnings
}
