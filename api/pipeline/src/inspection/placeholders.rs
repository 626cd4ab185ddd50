//! Keeps placeholders from reaching tools, in the tenants that mask or did so recently.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bytestring::ByteString;
use only1mcp_domain::decide::{ActiveRule, Reason};
use only1mcp_domain::ids::{RecordId, TenantId};
use only1mcp_inspection::{FoundPlaceholders, Placeholders};
use parking_lot::RwLock;
use tokio::time::{Duration, Instant};

use super::examine::{SCAN_IN_PLACE_BYTES_MAX, on_other_thread};
use crate::Pipeline;
use crate::admit::quotes_credential;
use crate::ports::{CallerInfo, Refused};

/// Agents still hold placeholders after the rule that produced them is deleted.
const REMEMBERED_FOR: Duration = Duration::from_secs(24 * 3_600);

/// When this node last saw each tenant with a masking rule, with one that masks more than secrets, and with a response mask.
#[derive(Default)]
pub(crate) struct RecentMasking(RwLock<BTreeMap<TenantId, [Option<Instant>; 3]>>);

impl RecentMasking {
    fn record(&self, tenant: &TenantId, current: Placeholders) {
        if !current.is_empty() {
            let mut all = self.0.write();
            let [rules, kinds, masks] = all.entry(tenant.clone()).or_default();
            *rules = current.of_rules.then(Instant::now).or(*rules);
            *kinds = current.of_any_kind.then(Instant::now).or(*kinds);
            *masks = current.of_masks.then(Instant::now).or(*masks);
        }
    }

    fn add_to(&self, tenant: &TenantId, current: Placeholders) -> Placeholders {
        let all = self.0.read();
        let [rules, kinds, masks] = all.get(tenant).copied().unwrap_or_default();
        Placeholders {
            of_rules: current.of_rules || is_recent(rules),
            of_any_kind: current.of_any_kind || is_recent(kinds),
            of_masks: current.of_masks || is_recent(masks),
        }
    }

    fn remove_old(&self, exists: impl Fn(&TenantId) -> bool) {
        let mut all = self.0.write();
        all.retain(|tenant, seen| exists(tenant) && seen.iter().copied().any(is_recent));
    }
}

fn is_recent(seen: Option<Instant>) -> bool {
    seen.is_some_and(|at| at.elapsed() < REMEMBERED_FOR)
}

impl Pipeline {
    /// Remembers whether the tenant masks. Call it when its policy changes, and periodically with `None` for all tenants.
    pub fn track_masking(&self, tenant: Option<&TenantId>) {
        let state = self.host.state();
        let record = |tenant: &TenantId| self.recent_masking.record(tenant, Placeholders::of(&state, tenant));
        if let Some(tenant) = tenant {
            return record(tenant);
        }
        let keys = state.plain.inspection_rules.keys().chain(state.plain.masks.keys());
        keys.map(|(tenant, _)| tenant).collect::<BTreeSet<_>>().into_iter().for_each(record);
        self.recent_masking.remove_old(|tenant| state.tenants.contains_key(tenant));
    }

    /// Checks what a client sends to the tool `item` besides arguments, such as its answer to a question.
    /// `rules`: the inspection rules for the caller's calls of that tool.
    /// Errors: it must not be sent. The refusal is recorded.
    pub async fn check_input(
        &self,
        caller: &CallerInfo,
        item: &str,
        rules: &[Arc<ActiveRule>],
        json: &ByteString,
    ) -> Result<(), Refused> {
        if caller.quotes_credential {
            let refused = self.policy.refuse_input(caller, item, Reason::ContentNotAllowed, Vec::new()).await;
            return Err(quotes_credential(refused));
        }
        match self.find_placeholders(&caller.tenant, rules, json).await {
            Some(FoundPlaceholders { findings, objection: Some(objection) }) => {
                let refused = self.policy.refuse_input(caller, item, objection.reason, findings).await;
                Err(Refused { message: format!("{} ({})", refused.message, objection.detail), ..refused })
            }
            Some(_) | None => Ok(()),
        }
    }

    pub(crate) async fn find_placeholders(
        &self,
        tenant: &TenantId,
        rules: &[Arc<ActiveRule>],
        json: &ByteString,
    ) -> Option<FoundPlaceholders> {
        let wanted = self.recent_masking.add_to(tenant, Placeholders::of(&self.host.state(), tenant));
        if wanted.is_empty() {
            return None;
        }
        let allowed_by: Option<&RecordId> =
            rules.iter().find(|rule| rule.record.allow_placeholders).map(|rule| &rule.record.id);
        let searched = if json.len() > SCAN_IN_PLACE_BYTES_MAX {
            let (json, allowed_by) = (json.clone(), allowed_by.cloned());
            Box::pin(on_other_thread(move || wanted.find(&json, allowed_by.as_ref()))).await
        } else {
            None
        };
        let found = searched.unwrap_or_else(|| wanted.find(json, allowed_by))?;
        self.host.count_findings(tenant, &found.findings);
        Some(found)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_deleted_rule_is_remembered_for_a_day() {
        let (recent, none) = (RecentMasking::default(), Placeholders::default());
        let [tenant, other] = ["acme", "other"].map(|id| TenantId::new(id).unwrap());
        let masking = Placeholders { of_rules: true, of_any_kind: true, of_masks: false };
        recent.record(&tenant, masking);
        tokio::time::advance(REMEMBERED_FOR - Duration::from_secs(1)).await;
        recent.record(&tenant, none);
        recent.remove_old(|_| true);
        assert_eq!([recent.add_to(&tenant, none), recent.add_to(&other, none)], [masking, none]);
        tokio::time::advance(Duration::from_secs(1)).await;
        assert_eq!(recent.add_to(&tenant, none), none);
        recent.remove_old(|_| true);
        assert!(recent.0.read().is_empty());
    }
}
