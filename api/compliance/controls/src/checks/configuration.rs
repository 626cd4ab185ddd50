//! Checks that the configuration is the approved and documented one.

use std::collections::BTreeSet;

use only1mcp_domain::ids::{TenantId, UpstreamId};
use only1mcp_domain::lookup::of_tenant;
use only1mcp_domain::model::Upstream;

use super::{Subject, Verdict, names};
use crate::nodes::Directory;

/// Tool definitions drift from their pins, and records from the followed directory.
pub(crate) fn drift(subject: &Subject<'_>) -> Verdict {
    let (state, tenant) = (subject.state, subject.tenant);
    let upstreams: Vec<&Upstream> =
        of_tenant(&state.upstreams, tenant).filter(|upstream| upstream.enabled).collect();
    let pinned: Vec<&Upstream> =
        upstreams.iter().copied().filter(|upstream| state.is_pinned(upstream)).collect();
    if pinned.is_empty() && !upstreams.is_empty() {
        let finding = "No upstream is pinned, so changes of their tools go unnoticed.";
        return Verdict::not_met(finding, "Set `pin_tools: true` in the tenant's catalogue record.");
    }
    let changed = pinned
        .iter()
        .filter(|upstream| state.tool_pins(tenant, &upstream.id).iter().any(|pin| !pin.seen.is_empty()));
    if let Some(changed) = names(changed.map(|upstream| &upstream.id)) {
        return Verdict::not_met(
            format!("These upstreams offer definitions that nobody has approved: {changed}."),
            "Review the changes, and accept them with `ctl upstream tools approve UPSTREAM`.",
        );
    }
    let has_files = || state.sources.keys().any(|record| record.tenant == *tenant);
    match &subject.nodes.directory {
        Directory::Differs(tenants) if tenants.contains(tenant.as_str()) => Verdict::not_met(
            "Records differ from the directory that the cluster follows.",
            "See the differences with `ctl diff -f DIR`. Correct the files, or run `ctl apply -f DIR`.",
        ),
        Directory::Failed if tenant.is_system() => Verdict::not_met(
            "The directory that the cluster follows cannot be compared with the records.",
            "Fix the file that FOLDER_NOT_APPLIED names in the leader's log.",
        ),
        Directory::Failed | Directory::Unknown if tenant.is_system() || has_files() => Verdict::unknown(),
        Directory::Differs(_) | Directory::Failed | Directory::Unknown => {
            Verdict::met("No tool differs from its pin, and no record from a followed directory.")
        }
    }
}

/// Shared upstreams that the tenant can see count too, because they receive its data.
pub(crate) fn processing_record(subject: &Subject<'_>) -> Verdict {
    let (state, tenant, system) = (subject.state, subject.tenant, TenantId::system());
    let visible = state.tenants.get(tenant).and_then(|record| record.value.shared_upstreams.as_ref());
    let shared = of_tenant(&state.upstreams, &system)
        .filter(|upstream| visible.is_none_or(|ids| ids.contains(&upstream.id)));
    let enabled = of_tenant(&state.upstreams, tenant).chain(shared).filter(|upstream| upstream.enabled);
    let ids: BTreeSet<&UpstreamId> = enabled.map(|upstream| &upstream.id).collect();
    let is_covered = |id: &UpstreamId| {
        of_tenant(&state.plain.processing_activities, tenant).any(|activity| activity.covers(id))
    };
    match names(ids.into_iter().filter(|id| !is_covered(id))) {
        None => Verdict::met("Every upstream belongs to a processing activity."),
        Some(upstreams) => Verdict::not_met(
            format!("No processing activity states a purpose for these upstreams: {upstreams}."),
            "Name them in a `processing_activity` record.",
        ),
    }
}
