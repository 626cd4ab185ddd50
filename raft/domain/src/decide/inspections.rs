//! Selects the inspection rules for a call. The gateway applies them, before it asks for the decision.

use std::any::Any;
use std::collections::BTreeMap;
use std::fmt;
use std::sync::{Arc, OnceLock};

use crate::decide::evaluate::IdentifiedCaller;
use crate::decide::guard::{Facts, sorted};
use crate::decide::index::Hashed;
use crate::decide::rules::Rules;
use crate::decide::{CompiledPolicy, ItemClass, Request, ResolvedRequest};
use crate::hash::sha256;
use crate::ids::{RoleId, RuleId, TenantId};
use crate::lookup::records_of_tenant;
use crate::model::{InspectedCalls, InspectionExemption, InspectionRule};
use crate::state::{State, Versioned};

/// An inspection rule of the compiled policy. It is replaced when its tenant's rules, exemptions or upstreams change.
pub struct ActiveRule {
    pub record: InspectionRule,
    /// Differs whenever the rule or its exemptions do. Only equality has a meaning.
    pub revision: u64,
    /// Expired ones included.
    pub exemptions: Vec<Arc<InspectionExemption>>,
    /// Sorted.
    except_roles: Box<[RoleId]>,
    prepared: OnceLock<Box<dyn Any + Send + Sync>>,
}

impl ActiveRule {
    pub fn new(record: InspectionRule, revision: u64) -> Self {
        Self {
            except_roles: sorted(&record.except_roles),
            record,
            revision,
            exemptions: Vec::new(),
            prepared: OnceLock::new(),
        }
    }

    fn with_exemption(mut self, exemption: &Versioned<InspectionExemption>) -> Self {
        let Versioned { revision, value } = exemption;
        let digest =
            sha256(&[&self.revision.to_be_bytes(), &revision.to_be_bytes(), value.id.as_str().as_bytes()]);
        self.revision = u64::from_be_bytes(digest.0.first_chunk().copied().unwrap_or_default());
        self.exemptions.push(Arc::new(value.clone()));
        self
    }

    /// Returns the form in which the rule is applied, which the first caller prepares. Its type belongs to a crate
    /// above this one. `None` if it was prepared as another type.
    pub fn prepared<T: Any + Send + Sync>(&self, prepare: impl FnOnce(&InspectionRule) -> T) -> Option<&T> {
        self.prepared.get_or_init(|| Box::new(prepare(&self.record))).downcast_ref()
    }
}

impl PartialEq for ActiveRule {
    fn eq(&self, other: &Self) -> bool {
        self.record == other.record && self.exemptions == other.exemptions
    }
}

impl Eq for ActiveRule {}

impl fmt::Debug for ActiveRule {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(&self.record, f)
    }
}

pub(super) type InspectionRules = Rules<Arc<ActiveRule>>;

pub(super) fn compile(state: &State, tenant: &TenantId) -> InspectionRules {
    let mut exemptions: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for (_, one) in records_of_tenant(&state.plain.inspection_exemptions, tenant) {
        exemptions.entry(&one.value.rule).or_default().push(one);
    }
    Rules::new(records_of_tenant(&state.plain.inspection_rules, tenant).map(|((_, id), rule)| {
        let own = exemptions.remove(id).unwrap_or_default().into_iter();
        let active = Arc::new(
            own.fold(ActiveRule::new(rule.value.clone(), rule.revision), ActiveRule::with_exemption),
        );
        (RuleId::from(id), rule.value.tools.clone(), active)
    }))
}

impl IdentifiedCaller<'_> {
    /// Returns the `wanted` rules for the caller's calls of `item`, in the order in which they run.
    pub(super) fn inspection_rules(
        &self,
        item: Hashed<'_>,
        class: ItemClass,
        facts: &Facts<'_>,
        wanted: fn(&InspectionRule) -> bool,
    ) -> Vec<Arc<ActiveRule>> {
        let calls = match class {
            ItemClass::Mcp => InspectedCalls::Mcp,
            ItemClass::Model | ItemClass::ProviderTool => InspectedCalls::Models,
        };
        let meant = self.target.inspections.matching(item).map(|(_, rule)| rule).filter(|rule| {
            let roles = &rule.record.roles;
            wanted(&rule.record)
                && rule.record.covers(calls)
                && (roles.is_empty() || roles.iter().any(|role| self.is_member(role, facts)))
                && (rule.except_roles.is_empty() || self.membership(&rule.except_roles, facts).is_none())
        });
        let mut rules: Vec<Arc<ActiveRule>> = meant.cloned().collect();
        rules.sort_unstable_by(|a, b| {
            (a.record.priority, &a.record.id).cmp(&(b.record.priority, &b.record.id))
        });
        rules
    }
}

impl CompiledPolicy {
    /// Returns the inspection rules for a call, in the order in which they run. There are none for a caller that is not
    /// valid. `found` is for the request's caller, tenant and item.
    pub fn inspection_rules(&self, found: &ResolvedRequest, request: &Request<'_>) -> Vec<Arc<ActiveRule>> {
        let named = self.named_in(found, request);
        let facts = named.facts(request);
        match (named.identify(request, &facts), request.action.item()) {
            (Ok(caller), Some(item)) => {
                caller.inspection_rules(Hashed::new(item), named.offered.class, &facts, |_| true)
            }
            _ => Vec::new(),
        }
    }

    /// Whether the call has an approval under `rule`, of its own or a standing one.
    pub fn is_approved(&self, request: &Request<'_>, rule: &RuleId) -> bool {
        let named = self.named_by(request);
        let facts = named.facts(request);
        named.identify(request, &facts).is_ok_and(|caller| !caller.lacks_approval(rule, &facts))
    }
}
