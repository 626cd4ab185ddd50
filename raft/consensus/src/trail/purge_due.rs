//! Finds the next segment with events or cost records of purged tenants, for the node that owns the retention job.

use only1mcp_cluster::RetentionDue;
use only1mcp_domain::audit::DropRule;
use only1mcp_domain::ids::{AuditIndex, TenantId};
use only1mcp_index::{Probe, Selector, Span};
use tokio::task::yield_now;

use super::catalog::Location;
use super::error::TrailError;
use super::retention_due::plan_drop;
use crate::handle::Handle;

impl Handle {
    /// Returns the first such segment that begins at or after `from`. `purges` has each tenant with its last event, and
    /// must be the same for a whole pass. A pass ends at a segment that is not ready, because the drop in a purge's last
    /// segment completes that purge.
    /// Errors: a segment cannot be read here at the moment.
    pub async fn purge_due(
        &self,
        purges: &[(TenantId, AuditIndex)],
        mut from: AuditIndex,
    ) -> Result<Option<RetentionDue>, TrailError> {
        let (trail, state) = (self.trail(), self.state());
        while let Some(segment) =
            trail.next_segment(from).filter(|_| purges.iter().any(|(_, last)| from <= *last))
        {
            let name = segment.name;
            from = AuditIndex(name.last.0.saturating_add(1));
            let span = Span { from: name.first.0, to: name.last.0 };
            let mut purged = Vec::new();
            for (tenant, last) in purges {
                let is_done = *last < name.first
                    || state.drops_of(name.first).any(|dropped| dropped.drop.rule.purged.contains(tenant));
                if !is_done
                    && (*last <= name.last
                        || self.may_have_events(tenant, span)
                        || self.with_archive(|| trail.has_costs_of(name.first, tenant)).await?)
                {
                    purged.push(tenant.clone());
                }
            }
            if purged.is_empty() {
                yield_now().await;
                continue;
            }
            let before = state.drops_of(name.first).next_back().map(|dropped| &dropped.drop);
            let is_lacking = trail
                .locate(name.first, &name.address)
                .is_none_or(|(_, location)| location == Location::Lacking);
            let is_rewriting = state
                .drops_of(name.first)
                .filter_map(|dropped| dropped.drop.costs)
                .any(|costs| trail.locate(name.first, &costs.from).is_some());
            if is_lacking || is_rewriting || before.is_some_and(|drop| drop.address != name.address) {
                break;
            }
            let (number, newest) = before.map(|drop| (drop.number, drop.newest)).unwrap_or_default();
            self.download(name.first, name.address).await?;
            let rule = DropRule { purged, ..state.exemptions() };
            let mut due = plan_drop(&trail, &state, segment, number.saturating_add(1), rule, newest).await?;
            let costs = self.with_archive(|| trail.costs_without(name.first, &due.drop.rule.purged)).await?;
            due.drop.costs = costs.map(|(rewrite, _)| rewrite);
            return Ok(Some(due));
        }
        Ok(None)
    }

    fn may_have_events(&self, tenant: &TenantId, span: Span) -> bool {
        !self.audit_seek(&Probe::from(Selector::tenants([tenant])), span, false).left.is_empty()
    }
}
